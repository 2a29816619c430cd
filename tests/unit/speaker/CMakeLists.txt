# SPDX-License-Identifier: Apache-2.0
unit_test(speaker_test speaker_options plan_core exclude)
unit_test(serving_io_test kube)
target_sources(serving_io_test PRIVATE ${PROJECT_SOURCE_DIR}/speaker/serving_io.c)
