# SPDX-License-Identifier: Apache-2.0
unit_test(ownership_test operator_core PkgConfig::JSONC)
unit_test(protections_test operator_core PkgConfig::JSONC)
unit_test(tenants_test reconcile_core PkgConfig::JSONC)
unit_test(service_reverts_test reconcile_core PkgConfig::JSONC)
unit_test(reconcile_test reconcile_core PkgConfig::JSONC)
unit_test(services_compare_test reconcile_core PkgConfig::JSONC)
unit_test(revocation_test reconcile_core PkgConfig::JSONC)
