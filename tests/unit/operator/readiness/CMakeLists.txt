# SPDX-License-Identifier: Apache-2.0
unit_test(pod_readiness_test mesh down_reporter_core readiness_core)
target_link_options(pod_readiness_test PRIVATE -Wl,--wrap=slice_read)
unit_test(readiness_controller_test cache_core base_shell ev)
target_sources(readiness_controller_test PRIVATE
  ${PROJECT_SOURCE_DIR}/operator/readiness/controller.c)
target_link_options(readiness_controller_test PRIVATE -Wl,--wrap=kube_store_count)
