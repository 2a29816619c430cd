# SPDX-License-Identifier: Apache-2.0
unit_test(render_test render_core)
unit_test(rollout_test render_core)
unit_test(install_test render_core operator_options)
unit_test(programs_test render_core)
target_link_libraries(programs_test PRIVATE
  "$<LINK_LIBRARY:WHOLE_ARCHIVE,speaker_program,operator_program>")
