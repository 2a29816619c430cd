# SPDX-License-Identifier: Apache-2.0
# Parses YAML into JSON values; the only user of libyaml.
add_library(yaml STATIC yaml.c yaml_manifests.c yaml_scalar.c)
target_link_libraries(yaml PUBLIC base PkgConfig::JSONC PRIVATE PkgConfig::YAML m)
# Kinds, their decoders and label selectors. No I/O.
add_library(api STATIC check.c check_meta.c check_rules.c condition.c core.c decode.c
  endpoints.c endpoints_packed.c health_report.c kinds.c metallb.c operator_kind.c pattern.c podspec.c
  selector.c service.c speaker_settings.c status_kinds.c)
target_link_libraries(api PUBLIC base PkgConfig::JSONC PRIVATE PkgConfig::PCRE2 m)
