# SPDX-License-Identifier: Apache-2.0
unit_test(peer_status_test peers_core PkgConfig::JSONC)
