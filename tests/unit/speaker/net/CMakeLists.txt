unit_test(netlink_test links_core)
unit_test(gateways_test netns netlink ev)
