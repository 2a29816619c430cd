# SPDX-License-Identifier: Apache-2.0
unit_test(owner_test owner_core base_shell)
