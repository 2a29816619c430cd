# SPDX-License-Identifier: Apache-2.0
unit_test(allocator_test operator_core)
unit_test(allocator_limits_test operator_core)
unit_test(allocator_rules_test operator_core)
