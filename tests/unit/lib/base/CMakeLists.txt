# SPDX-License-Identifier: Apache-2.0
unit_test(base_test base_shell)
# With a sanitizer, arena.c adds red zones, so this test gets a copy with the layout of a release.
target_sources(base_test PRIVATE ${PROJECT_SOURCE_DIR}/lib/base/arena.c)
set_source_files_properties(${PROJECT_SOURCE_DIR}/lib/base/arena.c PROPERTIES COMPILE_OPTIONS
  -fno-sanitize=address)
if(METALLB_SANITIZE)
  unit_test(asan_test base)
endif()
unit_test(json_test base)
unit_test(log_test base_shell PkgConfig::JSONC)
unit_test(sandbox_test base_shell helper_io sandbox_attacks)
unit_test(sandbox_rules_test base_shell)
# With a sanitizer, sandbox.c only drops capabilities, so this test gets its own copy.
target_sources(sandbox_rules_test PRIVATE ${PROJECT_SOURCE_DIR}/lib/base/sandbox.c)
set_source_files_properties(${PROJECT_SOURCE_DIR}/lib/base/sandbox.c PROPERTIES COMPILE_OPTIONS
  -fno-sanitize=all)
unit_test(yaml_test yaml PkgConfig::JSONC)
unit_test(promtool_test base_shell)
