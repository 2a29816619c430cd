# SPDX-License-Identifier: Apache-2.0
unit_test(frrk8s_test frrk8s_core yaml)
