unit_test(owner_test owner_core base_shell)
