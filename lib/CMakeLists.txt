# SPDX-License-Identifier: Apache-2.0
foreach(dir version base api config announce kube serve)
  add_subdirectory(${dir})
endforeach()
