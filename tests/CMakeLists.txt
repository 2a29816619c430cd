# SPDX-License-Identifier: Apache-2.0
add_library(mesh STATIC sim/mesh.c)
target_link_libraries(mesh PUBLIC health_core PRIVATE warnings)

if(BUILD_TESTING)
  pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka>=1.1.5)
  # cmocka 2 deprecates assertions whose replacements 1.1 lacks.
  if(CMOCKA_VERSION VERSION_GREATER_EQUAL 2)
    target_compile_options(PkgConfig::CMOCKA INTERFACE -Wno-deprecated-declarations)
  endif()

  add_library(leak_check OBJECT unit/support/leak_check.c)
  target_link_libraries(leak_check PRIVATE warnings PkgConfig::CMOCKA)
  target_link_options(leak_check INTERFACE -Wl,--wrap=_cmocka_run_group_tests)

  # unit_test(NAME LIB...): tests/<dir>/NAME.c, linked with LIB..., run by ctest.
  function(unit_test name)
    add_executable(${name} ${name}.c)
    target_link_libraries(${name} PRIVATE ${ARGN} warnings PkgConfig::CMOCKA)
    if(METALLB_SANITIZE)
      target_link_libraries(${name} PRIVATE leak_check)
    endif()
    target_compile_definitions(${name} PRIVATE SOURCE_DIR="${PROJECT_SOURCE_DIR}")
    add_test(NAME ${name} COMMAND ${name})
    set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 240 SKIP_RETURN_CODE 77)
  endfunction()
  add_subdirectory(unit)
  add_subdirectory(sim)
endif()

# fuzz_target(NAME LIB...): tests/fuzz/NAME.c. With METALLB_FUZZ it is a libFuzzer program; in the
# test build it replays its corpus under ctest.
function(fuzz_target name)
  if(METALLB_FUZZ)
    add_executable(${name} ${name}.c)
    target_link_libraries(${name} PRIVATE ${ARGN} warnings)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  elseif(BUILD_TESTING)
    add_executable(${name} ${name}.c replay.c)
    target_link_libraries(${name} PRIVATE ${ARGN} warnings)
    string(REPLACE "fuzz_" "" corpus ${name})
    add_test(NAME ${name} COMMAND ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${corpus})
    set_tests_properties(${name} PROPERTIES LABELS fuzz TIMEOUT 240)
  endif()
endfunction()
add_subdirectory(fuzz)

foreach(dir kube kernel conformance bench support/gossip support/bgp support/bfd support/clock
    support/flows support/sandbox)
  add_subdirectory(${dir})
endforeach()
