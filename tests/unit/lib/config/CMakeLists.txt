# SPDX-License-Identifier: Apache-2.0
unit_test(config_equal_test announce bfd_core)
unit_test(config_test config)
unit_test(config_cases_test config base_shell yaml PkgConfig::JSONC)
unit_test(config_model_test config)
unit_test(passwords_test config PkgConfig::JSONC)
unit_test(config_history_test announce cache_core yaml)
