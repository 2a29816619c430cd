# SPDX-License-Identifier: Apache-2.0
unit_test(workload_test coexist_core)
