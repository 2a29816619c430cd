# SPDX-License-Identifier: Apache-2.0
"""A mistake in the configuration takes nothing down, and is reported until it is repaired. The router is FRR."""

import json
import subprocess
import time

import pytest

from tests.cluster import traffic
from tests.e2e.bgp.bgp_lab import (  # noqa: F401
    POOL4, RouteWatch, check_metric, drops, host_prefix, kernel_hops, no_admission, paths, peer, router_fixture, secret, serve,
    speakers, statuses, tor_secret_fixture,
)
from tests.e2e.cli.plugin import PROGRAM, obj, stream
from tests.e2e.install.metallb_resource import speakers_rolled_out
from tests.e2e.lab import SHARING, SYSTEM, pod_ready

ALIASES = {"communities": [{"name": "local", "value": "64512:1"}]}
PREVIOUS = "the previous version is in use until the pod restarts"


def plugin(lab, *args, stdin=None):
    """Returns the exit status and the output, without line breaks."""
    done = subprocess.run([PROGRAM, *args], env=lab.cluster.kubectl_env(), input=stdin, text=True, capture_output=True, check=False)
    return done.returncode, " ".join(done.stdout.split())


def patch(lab, kind, name, **spec):
    lab.api.patch(kind, name, {"spec": spec}, SYSTEM)


def wait_errors(lab, *objects):
    """Waits until every speaker reports exactly these (kind, name) as invalid."""
    def reported(node):
        state = lab.api.get("ConfigurationState", f"speaker-{node.name}", SYSTEM) or {}
        return {(error["kind"], error["name"]) for error in state.get("status", {}).get("errors", [])}

    lab.wait(lambda: all(reported(node) == set(objects) for node in lab.cluster.nodes), 20, f"errors about {objects}")


def assert_reported(lab, kind, name, affects_web=True):
    wait_errors(lab, (kind, name))
    uid = lab.api.get(kind, name, SYSTEM)["metadata"]["uid"]
    events = f"involvedObject.uid={uid},reason=ConfigurationError"
    lab.wait(lambda: any(PREVIOUS in e["message"] for e in lab.api.list("Event", SYSTEM, fieldSelector=events)), 20, "the Event")
    for command, expected in (["status"], 1), (["doctor"], 1), (["why", f"{lab.namespace}/web"], 0):
        status, text = plugin(lab, *command)
        shown = affects_web or command[0] != "why"
        assert (status, f"{kind} {name}: " in text, PREVIOUS in text) == (expected, shown, shown), text
        assert "not announced" not in text and "no valid IPAddressPool" not in text, text


def predictions(lab):
    """Returns what `why` and `plan` show for the Service web."""
    (planned,) = [s for s in json.loads(plugin(lab, "plan", "--cluster", "-o", "json")[1])["services"] if s["name"] == "web"]
    return [json.loads(plugin(lab, "why", f"{lab.namespace}/web", "-o", "json")[1]), planned]


@pytest.fixture(name="routed")
def routed_fixture(lab, router, tor_secret):
    """Returns a router that requires a password, and a VIP that all nodes advertise with a community."""
    frr = router(families="4", password="right")
    lab.custom("Community", "aliases", ALIASES)
    peer(lab, frr.machine.ip4, connectTime="1s", passwordSecret={"name": "tor"})
    (vip,) = serve(lab, [POOL4], "SingleStack", communities=["local"])
    lab.wait(lambda: len(kernel_hops(frr, vip)) == len(statuses(lab)) == 3, 30, "a route from each node")
    return frr, vip


def test_broken_references_keep_the_routes(lab, routed):
    frr, vip = routed
    tor, advertisement = ("BGPPeer", "tor"), ("BGPAdvertisement", "routed")
    mistakes = [
        (tor, lambda: secret(lab, "x" * 81), lambda: secret(lab, "right")),
        (tor, lambda: patch(lab, *tor, bfdProfile="typo"), lambda: patch(lab, *tor, bfdProfile=None)),
        (advertisement, lambda: patch(lab, *advertisement, communities=["no-export"]), lambda: patch(lab, *advertisement, communities=["local"])),
    ]
    versions = [path["version"] for path in paths(frr, host_prefix(vip))]  # Any update changes them.
    for (kind, name), make, repair in mistakes:
        make()
        wait_errors(lab, (kind, name))
        assert [path["community"]["string"] for path in paths(frr, host_prefix(vip))] == ["64512:1"] * 3
        assert_reported(lab, kind, name)
        for shown in predictions(lab):
            assert [(route["peer"], len(route["nodes"])) for route in shown["bgp"]] == [("tor", 3)] and not shown["unannounced"], shown
        repair()
        wait_errors(lab)
    assert drops(frr, lab) == [0, 0, 0]
    assert [path["version"] for path in paths(frr, host_prefix(vip))] == versions

    # A preview has the previous version, so it shows the route in full.
    edit = stream(obj(*advertisement, {"communities": ["no-export"]}))
    _, text = plugin(lab, "plan", "--cluster", "-", stdin=edit)
    assert "would use the previous version" in text and f"{vip}/32 to tor" in text and "64512:1" in text, text

    patch(lab, *tor, bfdProfile="typo")
    wait_errors(lab, tor)
    check_metric(lab, 'metallb_k8s_client_config_invalid_object{kind="BGPPeer",name="tor"} 1')
    lab.api.delete(*tor, SYSTEM)
    lab.wait(lambda: not kernel_hops(frr, vip), 20, "the withdrawal of the routes")


def test_deleted_references_survive_a_restart(lab, routed):
    frr, vip = routed
    with pytest.raises(RuntimeError, match='the alias "local" is used by BGPAdvertisement routed'):
        lab.cluster.kubectl("-n", SYSTEM, "delete", "community", "aliases")
    lab.api.delete("Secret", "tor", SYSTEM)
    lab.wait(lambda: "Secret tor: " in plugin(lab, "doctor")[1], 20, "the report")
    assert plugin(lab, "status")[0] == plugin(lab, "doctor")[0] == 1

    lab.cluster.kubectl("-n", SYSTEM, "delete", "pod", "-l", "component=speaker")
    lab.wait(lambda: speakers_rolled_out(lab.cluster), 60, "the new speakers")
    lab.wait(lambda: [path["community"]["string"] for path in paths(frr, host_prefix(vip))] == ["64512:1"] * 3, 30, "the routes")
    secret(lab, "right")
    lab.wait(lambda: "Secret tor: " not in plugin(lab, "doctor")[1], 20, "the end of the report")


@pytest.mark.full
def test_rollout_stops_until_the_mistake_is_repaired(lab, routed):
    frr, vip = routed
    old = {pod["metadata"]["uid"] for pod in speakers(lab.cluster)}
    with RouteWatch(frr, vip) as watch:
        patch(lab, "BGPAdvertisement", "routed", communities=["undefined"])
        wait_errors(lab, ("BGPAdvertisement", "routed"))
        lab.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
        lab.wait(lambda: any("stop the rollout" in str(line) and "BGPAdvertisement routed" in str(line)
                             for _, line in lab.log_lines("speaker-")), 60, "the first new speaker")
        time.sleep(12)  # longer than readiness waits for BGP
        assert [pod_ready(pod) for pod in speakers(lab.cluster) if pod["metadata"]["uid"] not in old] == [False]
        assert len(kernel_hops(frr, vip)) == 2
        _, text = plugin(lab, "status")
        assert "stop the rollout" in text and "3 of 3 sessions" in text, text
        patch(lab, "BGPAdvertisement", "routed", communities=["local"])
        lab.wait(lambda: speakers_rolled_out(lab.cluster), 120, "completion of the rollout")
    assert all(watch.seen)


@pytest.mark.full
def test_aggregate_follows_a_pool_that_becomes_too_small(lab, routed):
    """The webhook admits the pool, because the stored advertisement no longer has the aggregate."""
    frr, _ = routed
    patch(lab, "BGPAdvertisement", "routed", aggregationLength=24)
    lab.wait(lambda: len(paths(frr, POOL4)) == 3, 20, "the aggregate")
    patch(lab, "BGPAdvertisement", "routed", aggregationLength=32, communities=["no-export"])
    wait_errors(lab, ("BGPAdvertisement", "routed"))
    patch(lab, "IPAddressPool", "routed", addresses=["203.0.113.0/28"])
    lab.wait(lambda: len(paths(frr, "203.0.113.0/28")) == 3, 20, "a route that fits the pool")


@pytest.mark.full
def test_overlap_lets_no_service_take_a_shared_port(lab):
    lab.pool("first", ["198.18.0.0/30"], autoAssign=False)
    lab.pool("second", ["198.18.1.1/32"])
    for name, port in ("owner", 80), ("guest", 81):
        lab.service(name, {SHARING: "key"}, port=port)
        lab.wait_addresses(name)
    with no_admission(lab.cluster):
        patch(lab, "IPAddressPool", "second", addresses=["198.18.1.1/32", "198.18.0.1/32"])
    lab.api.patch("Service", "guest", {"spec": {"ports": [{"port": 80}]}}, lab.namespace)
    lab.wait(lambda: not lab.addresses("guest"), 30, "the loss of the IP")
    assert lab.addresses("owner") == ["198.18.1.1"]


def serve_layer2(lab):
    """Creates the pool `first` without an advertisement, and the newer pool `second`. Returns a VIP of the latter."""
    lab.pool("first", [lab.cluster.plan.pool4(0, 4)])
    lab.pool("second", [lab.cluster.plan.pool4(8, 4)])
    lab.l2(ipAddressPools=["second"])
    lab.backend("web", replicas=1)
    lab.service("web", {"metallb.io/address-pool": "second"})
    (vip,) = lab.wait_addresses("web")
    lab.wait_single_owner(vip)
    lab.wait_served(vip)
    return vip


@pytest.mark.full
@pytest.mark.parametrize("kind, name, spec", [
    ("L2Advertisement", "l2", {"ipAddressPools": ["second", "second"]}), ("IPAddressPool", "second", {"addresses": ["typo"]})])
def test_bad_value_keeps_the_owner(lab, kind, name, spec):
    vip = serve_layer2(lab)
    owner = lab.wait_single_owner(vip)
    with no_admission(lab.cluster):
        patch(lab, kind, name, **spec)
    assert lab.owner(vip) == owner
    assert_reported(lab, kind, name)
    for shown in predictions(lab):
        assert [(entry["address"], entry["node"]) for entry in shown["layer2"]] == [(vip, owner.name)], shown


@pytest.mark.full
def test_overlap_keeps_the_vip_after_every_pod_has_restarted(lab):
    vip = serve_layer2(lab)
    with traffic.ArpProbe(lab.cluster.client(), [vip], 0.1) as probe:
        with no_admission(lab.cluster):
            patch(lab, "IPAddressPool", "first", addresses=[lab.cluster.plan.pool4(8, 2), lab.cluster.plan.pool4(0, 4)])
        assert lab.owner(vip)
        assert_reported(lab, "IPAddressPool", "first", affects_web=False)
        lab.cluster.kubectl("-n", SYSTEM, "rollout", "restart", "daemonset/speaker")
        lab.cluster.kubectl("-n", SYSTEM, "rollout", "status", "daemonset/speaker", "--timeout=120s")
        wait_errors(lab, ("IPAddressPool", "second"))
        lab.service("thief", loadBalancerIP=vip)
        lab.service("later")
        assert lab.wait_addresses("later") != [vip] and lab.stays_pending("thief")
        assert lab.addresses("web") == [vip] and lab.cluster.client().curl(vip) and probe.owner(vip, within=1)
    assert probe.longest_gap(vip) < 3
    assert all(shown["layer2"] for shown in predictions(lab))
