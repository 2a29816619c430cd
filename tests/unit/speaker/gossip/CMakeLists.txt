# SPDX-License-Identifier: Apache-2.0
unit_test(gossip_codec_test gossip_core PkgConfig::JSONC PkgConfig::CRYPTO)
unit_test(gossip_hostile_test gossip_core)
unit_test(gossip_queue_test gossip_core)
unit_test(gossip_auth_test gossip_core)
unit_test(gossip_keys_test gossip_core)
unit_test(gossip_sides_test gossip_core)
unit_test(gossip_swim_test gossip_core PkgConfig::JSONC)
unit_test(gossip_settings_test gossip_core)
