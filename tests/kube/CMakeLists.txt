# SPDX-License-Identifier: Apache-2.0
# The API client against a server that misbehaves: kube_probe is driven by pytest.
# `hack/test client` also builds it with the image's libraries, which do not include cmocka.
add_executable(kube_probe kube_probe.c)
target_link_libraries(kube_probe PRIVATE kube warnings PkgConfig::JSONC)
if(NOT BUILD_TESTING)
  set_target_properties(kube_probe PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
add_test(NAME kube_faults
  COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}
    --ignore ${CMAKE_CURRENT_SOURCE_DIR}/test_shared_connection.py
    --ignore ${CMAKE_CURRENT_SOURCE_DIR}/test_ping.py)
# Start it first, because it mostly waits.
set_tests_properties(kube_faults PROPERTIES
  LABELS "kube;slow" TIMEOUT 300 COST 2000 ENVIRONMENT "KUBE_PROBE=$<TARGET_FILE:kube_probe>")
