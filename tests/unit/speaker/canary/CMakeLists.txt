unit_test(canary_test canary)
