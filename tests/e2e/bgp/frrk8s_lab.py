# SPDX-License-Identifier: Apache-2.0
"""Switches the speakers to and from frr-k8s."""

import pathlib

from tests.cluster.kube import ApiError
from tests.e2e.lab import SYSTEM

CRD = "frrconfigurations.frrk8s.metallb.io"
KIND = "FRRConfiguration"


def crd_apply(cluster):
    cluster.kubectl("apply", "-f", pathlib.Path(__file__).with_name("frrconfigurations.yaml"))
    cluster.wait_for(lambda: is_served(cluster), 20, "the CRD to be served")


def is_served(cluster):
    try:
        cluster.api.list(KIND)
    except ApiError as error:
        if error.status != 404:
            raise
        return False
    return True


def set_external(cluster, namespace):
    spec = {"bgpBackend": "frr-k8s-external", "frrk8sConfig": {"namespace": namespace}}
    cluster.api.patch("MetalLB", "metallb", {"spec": spec}, SYSTEM)


def set_internal(cluster):
    cluster.api.patch("MetalLB", "metallb", {"spec": {"bgpBackend": None, "frrk8sConfig": None}}, SYSTEM)
