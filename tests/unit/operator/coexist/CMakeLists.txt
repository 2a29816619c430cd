unit_test(workload_test coexist_core)
