unit_test(announce_test announce yaml PkgConfig::JSONC)
