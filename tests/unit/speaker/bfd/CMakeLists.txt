# SPDX-License-Identifier: Apache-2.0
unit_test(bfd_session_test bfd_core)
unit_test(bfd_engine_test bfd_core)
unit_test(bfd_sides_test bfd_core)
unit_test(bfd_vectors_test bfd_core)
