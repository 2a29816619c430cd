# SPDX-License-Identifier: Apache-2.0
"""Random restarts, signals, link changes, API faults and edits, several at a time. See testbed.py.

`hack/test sanitizers` runs this file for the code that the simulation lacks: the programs' wiring and teardown, the
installer, the sockets and the HTTP client. METALLB_FAULTS_SEED selects the actions, but their timing varies.
"""

import collections
import concurrent.futures
import contextlib
import os
import random
import signal
import threading
import time

from tests.cluster.api import KINDS, path_of
from tests.cluster.kube import ApiError
from tests.e2e.bgp.frrk8s_lab import crd_apply
from tests.e2e.data_plane.dataplane import set_data_plane
from tests.e2e.failover import nemesis
from tests.e2e.failover.random_services import random_write
from tests.e2e.failover.testbed import SPEAKER_ASN
from tests.e2e.lab import CONFIG_KINDS, SYSTEM, repeat_write, try_delete
from tests.support import crashes, evidence
from tests.support.bgp.routers import ASN

SEED = int(os.environ.get("METALLB_FAULTS_SEED", "1"))
ROUNDS, WORKERS = 16, 3
BULK_SERVICES = 110  # more than a speaker reconciles in one event loop iteration
NAME = "random"  # of the configuration that the actions edit, beside the testbed's
EXCLUDE = "node.kubernetes.io/exclude-from-external-load-balancers"
NETWORK_FAULTS = "cluster link down", "second link down", "deaf", "mute", "deaf to a peer", "40% loss", "API server cut off", "speaker ports closed"
SETTINGS = {"dataPlane": {"enabled": True, "keepConnections": True}, "nodeChecks": {"enabled": True}, "bgpBackend": "frr",
            "speakerConfig": {"bgpListenPort": 179}, "frrk8sConfig": {"namespace": SYSTEM}}
OTHER_SETTINGS = {"dataPlane": None, "nodeChecks": None, "bgpBackend": "frr-k8s-external", "speakerConfig": None}

_api_fault_lock = threading.Lock()


def some(rng, **fields):
    return {key: value for key, value in fields.items() if rng.random() < 0.35}


def selectors(rng):
    return [{"matchLabels": {"rack": rng.choice("ab")}}]


def put(testbed, kind, **content):
    """Creates or replaces the object of this kind that is called NAME."""
    api = testbed.cluster.api
    obj = {"apiVersion": KINDS[kind][0], "kind": kind, "metadata": {"name": NAME, "namespace": SYSTEM}, **content}
    if old := api.get(kind, NAME, SYSTEM):
        obj["metadata"]["resourceVersion"] = old["metadata"]["resourceVersion"]
        api.request("PUT", path_of(kind, NAME, SYSTEM), obj)
    else:
        api.create(obj)


def configure(testbed, spec):
    testbed.cluster.api.patch("MetalLB", "metallb", {"spec": spec}, SYSTEM)


def ip(node, *commands):
    """Runs ip(8) commands, ignoring errors: another action may have created or deleted the link."""
    node.ns.run(["ip", "-force", "-batch", "-"], check=False, input="\n".join(commands))


def add_link(node, name):
    ip(node, f"link add {name} type veth peer name {name}p", f"link set {name} up", f"link set {name}p up",
       f"address add 203.0.113.{node.plan.index}/24 dev {name}")


def running(testbed, prefix, node=None):
    """Waits until a container of such a pod runs, and returns all that do."""
    return testbed.wait(lambda: [item for item in testbed.cluster.containers(SYSTEM, prefix, node and node.name) if item["pid"]], f"a pod {prefix}*")


def program(testbed, rng):
    return rng.choice(running(testbed, rng.choice(["speaker-", "speaker-", "speaker-", "controller-", "webhook-server-"])))


# Actions. Each takes the testbed, a random number generator and a node.


def delete_pod(testbed, rng, _node):
    testbed.cluster.api.delete("Pod", program(testbed, rng)["pod"], SYSTEM)


def send_signal(testbed, rng, _node):
    item = program(testbed, rng)
    for number in rng.choice([[signal.SIGTERM], [signal.SIGTERM, signal.SIGTERM], [signal.SIGKILL]]):
        testbed.cluster.signal_container(item, number)
        time.sleep(rng.random() / 10)


def terminate_while_starting(testbed, rng, _node):
    old = program(testbed, rng)
    prefix = old["pod"].split("-")[0]
    before = {item["pid"] for item in running(testbed, prefix)}
    testbed.cluster.api.delete("Pod", old["pod"], SYSTEM)
    new = testbed.wait(lambda: [item for item in running(testbed, prefix) if item["pid"] not in before], f"the successor of {old['pod']}")
    time.sleep(rng.choice([0.1, 0.5, 2]) * rng.random())
    testbed.cluster.signal_container(new[0], signal.SIGTERM)


def pause(testbed, rng, _node):
    item = program(testbed, rng)
    with nemesis.stopped(lambda number: testbed.cluster.signal_container(item, number)):
        time.sleep(rng.choice([0.3, 1, 3]))


def delete_link_between_speakers(testbed, _rng, node):
    add_link(node, "lost")
    (speaker, *_) = running(testbed, "speaker-", node)
    time.sleep(1)  # for the peers to learn of the link
    try:
        testbed.cluster.signal_container(speaker)
    finally:
        ip(node, "link delete lost")


def change_link(_testbed, rng, node):
    name, other = rng.sample(["x0", "x1"], 2)
    add_link(node, name)
    time.sleep(rng.random())
    ip(node, *rng.choice([
        [f"link delete {name}"],
        [f"address flush dev {name}"],
        [f"link set {name} down", f"link set {name} name {other}"],
        [f"link set {name} address 02:00:00:00:{node.plan.index:02x}:{rng.randrange(256):02x}"],
        [f"route replace default via 203.0.113.254 dev {name} metric 9999"],
    ]))


def network_fault(testbed, rng, node):
    with nemesis.FAULTS[rng.choice(NETWORK_FAULTS)](testbed, node):
        time.sleep(rng.choice([0.1, 0.5, 3]))


def api_fault(testbed, rng, _node):
    effect = rng.choice([{"respond": {"status": rng.choice([403, 404, 409, 429, 500])}}, {"hang_up": True}, {"gone_after": 1},
                         {"cut_after": 0.5}, {"garbage": "{"}, {"delay": 2}])
    with _api_fault_lock:
        testbed.cluster.faults.set({"match": {"user_agent": rng.choice(["speaker", "operator|controller"])}, "count": 12, "skip": rng.randrange(20), **effect})
        time.sleep(2)
        testbed.cluster.faults.clear()


def take_lease(testbed, _rng, _node):
    testbed.cluster.api.patch("Lease", "metallb-controller", {"spec": {"holderIdentity": "other", "leaseDurationSeconds": 1}}, SYSTEM)


def change_peer(testbed, rng, _node):
    router = testbed.bfd.router
    if rng.random() < 0.3:  # resets established sessions
        return testbed.cluster.api.patch("BGPPeer", rng.choice(["bfd", "graceful"]), {"spec": {"holdTime": rng.choice(["30s", "90s"])}}, SYSTEM)
    address = rng.choice([{"peerAddress": router.ip6}, {"interface": "x0"}, {"peerAddress": router.ip4, "vrf": "absent"}])
    options = some(rng, nodeSelectors=selectors(rng), bfdProfile=NAME, dualStackAddressFamily=True, passwordSecret={"name": NAME})
    return put(testbed, "BGPPeer", spec={"myASN": SPEAKER_ASN, "peerASN": ASN, "connectTime": "1s", **address, **options})


def change_config(testbed, rng, _node):
    specs = {
        "IPAddressPool": {"addresses": [rng.choice(["198.18.0.0/24", "198.18.0.0/23", "typo"])], **some(rng, returnGateways=["203.0.113.254"])},
        "L2Advertisement": {"ipAddressPools": [NAME], **some(rng, nodeSelectors=selectors(rng), interfaces=[rng.choice(["eth1", "x0"])],
                                                             spreadConnections=True, conflictPolicy="Yield")},
        "BGPAdvertisement": {"ipAddressPools": [NAME], **some(rng, nodeSelectors=selectors(rng), peers=[rng.choice(["bfd", NAME])],
                                                              communities=[rng.choice(["1:2", "alias"])], linkBandwidth="ReadyPods")},
        "BFDProfile": some(rng, echoMode=True, receiveInterval=200, passiveMode=True),
        "Community": {"communities": [{"name": "alias", "value": f"1:{rng.randrange(9)}"}]},
    }
    put(testbed, "Secret", type="kubernetes.io/basic-auth", stringData={"password": rng.choice(["one", "two", ""])})
    for kind in rng.sample(list(specs), 3):
        put(testbed, kind, spec=specs[kind])


def delete_objects(testbed, rng, _node):
    api = testbed.cluster.api
    kind = rng.choice(["ServiceL2Status", "ServiceBGPStatus", "BGPSession", "ConfigurationState", "NetworkPolicy"])
    if objects := api.list(kind, SYSTEM):
        api.delete(kind, rng.choice(objects)["metadata"]["name"], SYSTEM)
    api.delete(*rng.choice([("ValidatingWebhookConfiguration", "metallb-webhook-configuration"), *((kind, NAME) for kind in ("Secret", *CONFIG_KINDS))]), SYSTEM)


def label_node(testbed, rng, node):
    labels = {"rack": rng.choice(["a", "b", None]), EXCLUDE: rng.choice(["", None, None])}
    testbed.cluster.api.patch("Node", node.name, {"metadata": {"labels": labels}})


def change_services(testbed, rng, _node):
    for _ in range(4):
        random_write(rng, testbed.lab, [node.name for node in testbed.cluster.nodes])


def change_installation(testbed, rng, _node):
    if rng.random() < 0.15:
        testbed.cluster.api.delete("DaemonSet", "speaker", SYSTEM)
    else:
        configure(testbed, {**SETTINGS, **some(rng, **OTHER_SETTINGS)})


def query(testbed, rng, node):
    node.ns.run(["curl", "-sm5", "http://127.0.0.1:17472/status"], check=False)
    testbed.plugin(*rng.choice([["doctor"], ["status"], ["why", f"{testbed.lab.namespace}/lan"]]))


ACTIONS = (delete_pod, send_signal, terminate_while_starting, pause, delete_link_between_speakers, change_link, network_fault, api_fault,
           take_lease, change_peer, change_config, delete_objects, label_node, change_services, change_installation, query)


def perform(testbed, action, seed):
    """Returns whether the action was completed. The API server may deny an edit, and a process may exit before its signal."""
    rng = random.Random(seed)
    node = rng.choice(testbed.cluster.nodes)
    time.sleep(rng.random())
    print(evidence.timestamp(time.time()), action.__name__, node.name)
    with contextlib.suppress(ApiError, ProcessLookupError):
        action(testbed, rng, node)
        return True
    return False


def repair(testbed):
    cluster, namespace = testbed.cluster, testbed.lab.namespace
    repeat_write(lambda: configure(testbed, SETTINGS))
    for node in cluster.nodes:
        cluster.api.patch("Node", node.name, {"metadata": {"labels": {EXCLUDE: None}}})
        ip(node, "link delete x0", "link delete x1")
    for service in cluster.api.list("Service", namespace):
        if service["spec"]["selector"]["app"] == "tenant":
            cluster.api.delete("Service", service["metadata"]["name"], namespace)
    testbed.wait(lambda: all([try_delete(cluster, kind, NAME) for kind in CONFIG_KINDS]), "deletion of the random configuration")


def test_random_faults(testbed):
    """No program crashes, leaks or gets a sanitizer report (see tests/conftest.py), and the cluster recovers."""
    print(f"METALLB_FAULTS_SEED={SEED}")
    rng, completed = random.Random(SEED), collections.Counter()
    crd_apply(testbed.cluster)
    configure(testbed, SETTINGS)
    testbed.set_checks(True)
    set_data_plane(testbed.cluster, True, keep_connections=True)
    testbed.lab.pool(NAME, ["198.18.0.0/24"])
    for number in range(BULK_SERVICES):
        testbed.lab.service(f"bulk{number}", {"metallb.io/address-pool": NAME}, selector={"app": "tenant"}, allocateLoadBalancerNodePorts=False)
    steps = [action for _ in range(ROUNDS) for action in rng.sample(ACTIONS, len(ACTIONS))]
    with contextlib.ExitStack() as stack:
        pool = concurrent.futures.ThreadPoolExecutor(WORKERS)
        stack.callback(pool.shutdown, cancel_futures=True)
        for action, future in [(action, pool.submit(perform, testbed, action, rng.random())) for action in steps]:
            completed[action.__name__] += future.result()
            crashes.check()
    assert all(completed.values()), f"an action never succeeded: {completed}"
    repair(testbed)
    nemesis.wait_recovered(testbed, testbed.layer2)
