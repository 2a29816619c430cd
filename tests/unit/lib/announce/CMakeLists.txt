# SPDX-License-Identifier: Apache-2.0
unit_test(announce_test announce yaml PkgConfig::JSONC)
unit_test(announce_cost_test announce PkgConfig::JSONC)
