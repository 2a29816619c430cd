# SPDX-License-Identifier: Apache-2.0
unit_test(api_test api)
unit_test(crd_test api yaml)
unit_test(crd_fields_test plan_core bfd_core bgp_core frrk8s_core operator_core admit_core yaml
  base_shell)
unit_test(selector_test api)
unit_test(schema_test api)
unit_test(settings_test config)
