# SPDX-License-Identifier: Apache-2.0
unit_test(health_status_test health_status_core)
unit_test(session_status_test plan_core PkgConfig::JSONC)
