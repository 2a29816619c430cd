unit_test(frrk8s_test frrk8s_core yaml)
