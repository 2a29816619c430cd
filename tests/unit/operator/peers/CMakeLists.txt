unit_test(peer_status_test peers_core PkgConfig::JSONC)
