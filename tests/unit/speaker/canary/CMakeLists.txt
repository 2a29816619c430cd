# SPDX-License-Identifier: Apache-2.0
unit_test(canary_test canary)
