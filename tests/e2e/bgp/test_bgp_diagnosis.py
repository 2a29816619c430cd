# SPDX-License-Identifier: Apache-2.0
"""BGP setups that fail for reasons that the plugin has to name."""

from tests.e2e.bgp.bgp_lab import POOL4, POOL6, peer, peer_events, router_fixture, statuses, wait_sessions  # noqa: F401
from tests.e2e.cli.status_output import cli, wait_output


def test_aggregate_that_draws_a_local_vip_to_other_nodes(lab, router):
    def wait_warnings(*expected):
        """`expected` has a (VIP, peer, prefix) for each warning."""
        def matches():
            output = " ".join(cli(lab.cluster, "doctor")[1].split())
            return output.count("is the aggregate") == len(expected) and all(
                f"({vip}) has externalTrafficPolicy Local, but the best route at BGPPeer {name} is the aggregate {prefix}," in output
                for vip, name, prefix in expected)

        lab.wait(matches, 30, f"the warnings {expected}")

    dual = {"ipFamilyPolicy": "RequireDualStack"}
    for name in "east", "west":
        frr = router(machine=name)
        peer(lab, frr.machine.ip4, name, dualStackAddressFamily=True)
        wait_sessions(lab, frr)
    lab.pool("routed", [POOL4, POOL6])
    lab.custom("BGPAdvertisement", "aggregate", {"aggregationLength": 24, "aggregationLengthV6": 120})
    lab.backend("web", replicas=1)
    lab.service("web", externalTrafficPolicy="Local", **dual)
    vip4, vip6 = lab.wait_addresses("web", 2)
    lab.service("other", selector={"app": "web"}, **dual)
    wait_warnings(*((vip, name, prefix) for name in ("east", "west") for vip, prefix in ((vip4, POOL4), (vip6, POOL6))))
    wait_output(lab, ["why", f"{lab.namespace}/web"], 1, "is the aggregate")

    lab.custom("BGPAdvertisement", "east", {"peers": ["east"]})
    lab.custom("BGPAdvertisement", "ipv4", {"aggregationLengthV6": 120})
    wait_warnings((vip6, "west", POOL6))

    # Only the pod's node advertises the aggregate, with and without another Service.
    (node,) = statuses(lab)
    for name in "aggregate", "ipv4":
        lab.api.patch("BGPAdvertisement", name, {"spec": {"nodeSelectors": [{"matchLabels": {"kubernetes.io/hostname": node}}]}}, "metallb-system")
    wait_warnings()
    lab.api.patch("BGPAdvertisement", "aggregate", {"spec": {"nodeSelectors": None}}, "metallb-system")
    wait_warnings((vip6, "west", POOL6))
    lab.api.delete("Service", "other", lab.namespace)
    wait_warnings()


def test_rejected_session_names_its_source_address(lab, router):
    """The router expects the node IP, but the node's route selects another address."""
    frr, node = router(), lab.cluster.nodes[0]
    source = node.plan.ip4.replace(".1.", ".9.", 1)
    node.ns.ip(f"address add {source}/32 dev eth0", f"route add {frr.machine.ip4} dev eth0 src {source}")
    try:
        peer(lab, frr.machine.ip4)
        wait_output(lab, ["status"], 1, f"session down on {node.name}:", f"; source address {source}")
        assert peer_events(lab, "tor", f"source address {source}")
    finally:
        node.ns.ip(f"route del {frr.machine.ip4}", f"address del {source}/32 dev eth0")
