# SPDX-License-Identifier: Apache-2.0
"""The deprecated v1beta1 BGPPeer, for which MetalLB needs a conversion webhook and metallb-c does not."""

from tests.e2e.lab import SYSTEM, repeat_write

PEERS = f"/apis/metallb.io/v1beta1/namespaces/{SYSTEM}/bgppeers"
SPEC = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.99", "nodeSelectors": [{"matchLabels": {"no": "node"}}]}


def use_v1beta1_peer(cluster):
    """Creates, reads and deletes a BGPPeer through v1beta1. The peer selects no node."""
    peer = {"apiVersion": "metallb.io/v1beta1", "kind": "BGPPeer", "metadata": {"name": "deprecated"}, "spec": SPEC}
    repeat_write(lambda: cluster.api.request("POST", PEERS, peer))
    assert cluster.api.request("GET", f"{PEERS}/deprecated")["spec"].items() >= SPEC.items()
    assert cluster.get("BGPPeer", "deprecated", SYSTEM)["spec"].items() >= SPEC.items()
    repeat_write(lambda: cluster.api.request("DELETE", f"{PEERS}/deprecated"))
