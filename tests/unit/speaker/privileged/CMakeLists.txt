# SPDX-License-Identifier: Apache-2.0
unit_test(helper_request_test helper_io dataplane_protocol_core)
unit_test(packet_filter_test netns helper_io)
unit_test(helper_server_test helper_server)
