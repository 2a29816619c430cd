# SPDX-License-Identifier: Apache-2.0
# Writes version.c only if its content has changed.
function(run_git out)
  execute_process(COMMAND git -C ${SOURCE} ${ARGN} OUTPUT_VARIABLE output ERROR_QUIET
    OUTPUT_STRIP_TRAILING_WHITESPACE RESULT_VARIABLE status)
  if(NOT status EQUAL 0)
    set(output "")
  endif()
  set(${out} "${output}" PARENT_SCOPE)
endfunction()

set(version "${RELEASE}")
if(NOT version)
  set(version "${NEXT}-dev")
  # The source tree may be nested in an unrelated Git repository.
  run_git(prefix rev-parse --show-prefix)
  run_git(state describe --always --dirty --abbrev=7 --exclude=*)
  if(state AND NOT prefix)
    string(APPEND version "+${state}")
  endif()
endif()
if(NOT COMMIT AND NOT prefix)
  run_git(COMMIT rev-parse HEAD)
endif()
if(NOT COMMIT)
  set(COMMIT unknown)
endif()
file(CONFIGURE OUTPUT "${OUT}" @ONLY CONTENT [[#include "metallb/version.h"

const char metallb_version[] = "@version@";
const char metallb_commit[] = "@COMMIT@";
]])
