# SPDX-License-Identifier: Apache-2.0
add_test(NAME operator_http2_test COMMAND operator --webhook-http2=true --kubeconfig=/nonexistent)
set_tests_properties(operator_http2_test PROPERTIES LABELS unit TIMEOUT 60
  PASS_REGULAR_EXPRESSION "--webhook-http2 is ignored")
unit_test(operator_options_test operator_options)
