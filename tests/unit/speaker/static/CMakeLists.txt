# SPDX-License-Identifier: Apache-2.0
unit_test(static_test static_core)
unit_test(static_plan_test mesh static_core)
