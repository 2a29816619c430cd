# SPDX-License-Identifier: Apache-2.0
unit_test(bfd_session_test bfd_core)
unit_test(bfd_engine_test bfd_core)
unit_test(bfd_sides_test bfd_core)
unit_test(bfd_vectors_test bfd_core)
unit_test(bfd_io_test netns bfd)
target_link_options(bfd_io_test PRIVATE -Wl,--wrap=helper_open_socket,--wrap=log_write)
