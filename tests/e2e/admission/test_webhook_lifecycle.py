# SPDX-License-Identifier: Apache-2.0
"""Installing, updating and removing the webhooks never makes an API request fail."""

import base64
import collections
import contextlib
import datetime
import json
import os
import signal
import time

import pytest
import yaml
from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from tests.cluster import Cluster
from tests.e2e.admission.webhook import CONFIGURATION, DEFAULT, ApplyLoop, apply_try, is_registered, policies, wait_registered
from tests.e2e.lab import SYSTEM, component_ready, wait_installed

SECRET = "metallb-webhook-cert"
POOL = """
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: %s, namespace: metallb-system}
spec: {addresses: [%s]}
"""
OLD_PEER = """
apiVersion: metallb.io/v1beta1
kind: BGPPeer
metadata: {name: old, namespace: metallb-system}
spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, %s}
"""


@pytest.fixture
def registered(cluster):
    wait_registered(cluster)
    return cluster


def secret_data(cluster):
    obj = cluster.get("Secret", SECRET, SYSTEM)
    return {key: base64.b64decode(value) for key, value in obj["data"].items()} if obj else {}


def serial(pem):
    return x509.load_pem_x509_certificate(pem).serial_number


def bundle(cluster):
    configuration = cluster.get("ValidatingWebhookConfiguration", CONFIGURATION)
    return {item["clientConfig"].get("caBundle", "") for item in configuration["webhooks"]}


def rejects_invalid_pool(cluster):
    code, text = apply_try(cluster, POOL % ("bad", "10.0.0.0/33"), "--dry-run=server")
    return code != 0 and "is neither a CIDR nor an IP range" in text


def test_registration(registered):
    """Writes fail closed and deletions fail open. The Namespace owns the ValidatingWebhookConfiguration, so that both
    are deleted together.
    """
    configuration = registered.get("ValidatingWebhookConfiguration", CONFIGURATION)
    (owner,) = configuration["metadata"]["ownerReferences"]
    assert (owner["kind"], owner["name"]) == ("Namespace", SYSTEM)
    for item in configuration["webhooks"]:
        operations = [operation for rule in item["rules"] for operation in rule["operations"]]
        assert item["failurePolicy"] == ("Ignore" if operations == ["DELETE"] else "Fail")
    assert rejects_invalid_pool(registered)


def test_v1beta1_peer(registered):
    """Both versions show the same BGPPeer, and a write through v1beta1 keeps the fields that MetalLB has only in v1beta2."""
    def get(version):
        return json.loads(registered.kubectl("get", f"bgppeers.{version}.metallb.io", "old", "-n", SYSTEM, "-o", "json"))["spec"]

    def patch(version, operation, path, value):
        """Unlike `kubectl replace`, a patch cannot conflict with the operator's status updates."""
        registered.kubectl("patch", f"bgppeers.{version}.metallb.io", "old", "-n", SYSTEM, "--type=json", "-p",
                           json.dumps([{"op": operation, "path": path, "value": value}]))

    code, text = apply_try(registered, OLD_PEER % "peerPort: 0")
    assert code != 0 and "spec.peerPort" in text, text
    registered.kubectl("apply", "-f", "-", stdin=OLD_PEER % "holdTime: 90s")
    try:
        assert get("v1beta2").items() >= {"holdTime": "90s", "peerPort": 179}.items() and "keepaliveTime" not in get("v1beta2")
        spec = get("v1beta2") | {"vrf": "red", "passwordSecret": {"name": "s"}, "connectTime": "5s"}
        patch("v1beta2", "replace", "/spec", spec)
        patch("v1beta1", "replace", "/spec", get("v1beta1") | {"holdTime": "60s"})
        assert get("v1beta2") == spec | {"holdTime": "60s"}
    finally:
        registered.api.delete("BGPPeer", "old", SYSTEM)


def test_metallbs_conversion_webhook_is_turned_off(registered):
    """Nothing serves that webhook after a migration."""
    def conversion():
        return registered.get("CustomResourceDefinition", "bgppeers.metallb.io")["spec"]["conversion"]

    service = {"name": "metallb-webhook-service", "namespace": SYSTEM, "path": "/convert"}
    webhook = {"conversionReviewVersions": ["v1"], "clientConfig": {"service": service}}
    registered.api.patch("CustomResourceDefinition", "bgppeers.metallb.io", {"spec": {"conversion": {"strategy": "Webhook", "webhook": webhook}}})
    registered.wait_for(lambda: conversion() == {"strategy": "None"}, 30, "the conversion webhook to be turned off")


@pytest.mark.parametrize("damage", ["deleted", "emptied", "garbage"])
def test_secret_is_restored(registered, damage):
    """A deleted or corrupted certificate Secret is restored within seconds, and no `kubectl apply` fails."""
    before = secret_data(registered)
    with ApplyLoop(registered) as loop:
        loop.run_for(3)
        if damage == "deleted":
            registered.kubectl("delete", "secret", SECRET, "-n", SYSTEM)
        else:
            value = "" if damage == "emptied" else base64.b64encode(b"nonsense").decode()
            patch = {"data": {"tls.crt": value, "ca.key": value}}
            registered.kubectl("patch", "secret", SECRET, "-n", SYSTEM, "-p", json.dumps(patch))
        registered.wait_for(lambda: secret_data(registered) == before, 10, "the Secret to be restored")
        loop.run_for(5)
    assert not loop.failures, loop.failures


def reissue(cert, key, subject=None, issuer=None, names=(), days=30, ca=False):
    """Returns a certificate for the public key of `cert`, signed with `key`."""
    now = datetime.datetime.utcnow()
    builder = (
        x509.CertificateBuilder()
        .subject_name(subject or cert.subject)
        .issuer_name(issuer or cert.subject)
        .public_key(cert.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - datetime.timedelta(days=1))
        .not_valid_after(now + datetime.timedelta(days=days))
        .add_extension(x509.BasicConstraints(ca, None), True)
    )
    if names:
        builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(name) for name in names]), False)
    return builder.sign(key, hashes.SHA256())


def pem_of(cert):
    return cert.public_bytes(serialization.Encoding.PEM)


def encoded(data):
    return {key: base64.b64encode(value).decode() for key, value in data.items()}


def signed_by(pem, ca_pem):
    """Returns whether the CA signed the certificate."""
    cert, ca = x509.load_pem_x509_certificate(pem), x509.load_pem_x509_certificate(ca_pem)
    try:
        ca.public_key().verify(cert.signature, cert.tbs_certificate_bytes, ec.ECDSA(cert.signature_hash_algorithm))
    except InvalidSignature:
        return False
    return True


@pytest.mark.parametrize("ca_days, days", [(3650, 30), (30, 365)], ids=["certificate", "ca"])
def test_renewal(registered, ca_days, days):
    """A certificate or CA that expires soon is replaced without a failed apply. The CA's key is never stored."""
    before = secret_data(registered)
    ca_key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, f"test-{ca_days}")])
    test_ca = pem_of(reissue(ca_key, ca_key, name, name, days=ca_days, ca=True))
    served = x509.load_pem_x509_certificate(before["tls.crt"])
    names = served.extensions.get_extension_for_class(x509.SubjectAlternativeName).value.get_values_for_type(x509.DNSName)
    cert = pem_of(reissue(served, ca_key, issuer=name, names=names, days=days))
    trusted = encoded({"ca.crt": before["ca.crt"] + test_ca})
    registered.api.patch("Secret", SECRET, {"data": trusted}, SYSTEM)
    registered.wait_for(lambda: bundle(registered) == {trusted["ca.crt"]}, 60, "the test's CA to be trusted")
    with ApplyLoop(registered) as loop:
        loop.run_for(3)
        registered.api.patch("Secret", SECRET, {"data": encoded({"ca.crt": test_ca + before["ca.crt"], "tls.crt": cert})}, SYSTEM)

        def renewed():
            now = secret_data(registered)
            return now.get("tls.crt") and not signed_by(now["tls.crt"], test_ca) and now

        after = registered.wait_for(renewed, 60, "a certificate from a new CA")
        loop.run_for(10)
    assert not loop.failures, loop.failures
    assert set(before) == set(after) == {"ca.crt", "tls.crt", "tls.key"}
    # The old CA stays in the bundle for an hour, for replicas that still serve the old certificate.
    assert signed_by(after["tls.crt"], after["ca.crt"]) and test_ca.strip() in after["ca.crt"]
    assert bundle(registered) == {base64.b64encode(after["ca.crt"]).decode()}


def test_configuration_is_restored(registered):
    """The operator restores a deleted or edited ValidatingWebhookConfiguration."""
    registered.kubectl("delete", "validatingwebhookconfiguration", CONFIGURATION)
    wait_registered(registered, 30)
    # The operator also restores a cleared CA bundle.
    patch = [{"op": "replace", "path": "/webhooks/0/clientConfig/caBundle", "value": ""}]
    registered.kubectl("patch", "validatingwebhookconfiguration", CONFIGURATION, "--type=json", "-p", json.dumps(patch))
    registered.wait_for(lambda: len(bundle(registered)) == 1 and all(bundle(registered)), 15, "one CA bundle")
    registered.wait_for(lambda: rejects_invalid_pool(registered), 15, "rejection of an invalid pool")


@pytest.mark.parametrize("name", ["controller", "webhook-server"])
def test_rolling_update(registered, name):
    """No `kubectl apply` fails during a rolling update of the operator or the webhook server."""
    with ApplyLoop(registered) as loop:
        loop.run_for(3)
        for number in range(2):
            before = {pod["metadata"]["uid"] for pod in registered.pods(SYSTEM, app="metallb", component=name)}
            patch = {"spec": {"template": {"metadata": {"annotations": {"test/roll": f"{time.time()} {number}"}}}}}
            registered.kubectl("patch", "deployment", name, "-n", SYSTEM, "-p", json.dumps(patch))

            def rolled(before=before):
                pods = registered.pods(SYSTEM, app="metallb", component=name)
                deleted = not before & {pod["metadata"]["uid"] for pod in pods}
                return deleted and component_ready(registered, name, 2)

            registered.wait_for(rolled, 60, "new replicas")
            loop.run_for(10)
    assert not loop.failures, loop.failures
    # The new leader does not rewrite a correct configuration.
    for pod in registered.pods(SYSTEM, app="metallb", component="controller") if name == "controller" else ():
        for text in registered.log(SYSTEM, pod["metadata"]["name"]).values():
            assert "webhook: registering" not in text


def test_slow_endpoint_removal(registered):
    """A terminating replica keeps serving while a busy controller manager leaves it in the EndpointSlice for 5 s."""
    name = registered.pods(SYSTEM, app="metallb", component="webhook-server")[0]["metadata"]["name"]
    with ApplyLoop(registered) as loop:
        registered.control_plane.signal("kube-controller-manager", signal.SIGSTOP)
        try:
            registered.api.delete("Pod", name, SYSTEM)
            time.sleep(5)
        finally:
            registered.control_plane.signal("kube-controller-manager", signal.SIGCONT)
        registered.wait_for(lambda: not registered.get("Pod", name, SYSTEM), 60, "deletion of the pod")
        loop.run_for(3)
    wait_installed(registered)
    assert not loop.failures, loop.failures


@pytest.mark.parametrize("name", ["controller", "webhook-server"])
def test_unregistered_when_scaled_to_zero(registered, name):
    """Scaling the operator or the webhook server to zero unregisters the webhooks, and scaling it up registers them
    again.
    """
    registered.kubectl("scale", "deployment", name, "-n", SYSTEM, "--replicas=0")
    registered.wait_for(lambda: not policies(registered), 20, "deletion of the webhook configuration")
    try:
        code, text = apply_try(registered, POOL % ("free", "198.18.9.0/24"))
        assert code == 0, text
        registered.kubectl("get", "bgppeers.v1beta1.metallb.io", "-n", SYSTEM)
    finally:
        registered.kubectl("scale", "deployment", name, "-n", SYSTEM, "--replicas=2")
        registered.api.delete("IPAddressPool", "free", SYSTEM)
        wait_installed(registered)
    wait_registered(registered)


@pytest.fixture(scope="module")
def scratch_cluster():
    """A separate cluster for repeated installation and removal."""
    with Cluster(nodes=1) as cluster:
        yield cluster


def remove_all(cluster):
    cluster.kubectl("delete", "-k", DEFAULT, "--ignore-not-found", "--wait=true", timeout=120)
    cluster.wait_for(lambda: cluster.get("Namespace", SYSTEM) is None, 90, "deletion of the namespace")
    cluster.wait_for(lambda: not policies(cluster), 60, "deletion of the webhook configuration")


def test_repeated_fresh_install(scratch_cluster):
    """Configuration can be applied immediately after the manifests, without a failed request."""
    for _ in range(10 if os.environ.get("METALLB_SOAK") else 2):
        scratch_cluster.kubectl("apply", "-k", DEFAULT)
        failures, number, until = [], 0, time.monotonic() + 60
        # Keep applying until the webhooks fail closed, and a few more times afterward.
        while not is_registered(scratch_cluster) or number < 5:
            assert time.monotonic() < until, "never registered"
            code, text = apply_try(scratch_cluster, POOL % ("first", f"198.18.{number}.0/24"))
            number += 1
            if code != 0 and "ensure CRDs are installed first" not in text:
                failures.append(text)
        for last in range(5):
            code, text = apply_try(scratch_cluster, POOL % ("first", f"198.19.{last}.0/24"))
            if code != 0:
                failures.append(text)
        assert not failures, failures
        assert rejects_invalid_pool(scratch_cluster)
        remove_all(scratch_cluster)


def check_leftover_peer_crd(cluster):
    """The BGPPeer CRD outlives the namespace. Both of its versions must work without any of our pods."""
    cluster.kubectl("create", "namespace", SYSTEM)
    cluster.kubectl("apply", "-f", "-", stdin=OLD_PEER % "holdTime: 90s")
    cluster.kubectl("get", "bgppeers.v1beta2.metallb.io", "old", "-n", SYSTEM)
    cluster.kubectl("delete", "bgppeers.v1beta1.metallb.io", "old", "-n", SYSTEM)


def test_killed_and_namespace_deleted(scratch_cluster):
    """Killing all replicas and deleting the namespace leaves nothing behind that blocks API requests."""
    scratch_cluster.kubectl("apply", "-k", DEFAULT)
    wait_registered(scratch_cluster)
    scratch_cluster.kubectl("apply", "-f", "-", stdin=POOL % ("left", "198.18.1.0/24"))

    def kill_all():
        """Kills all replicas, including restarted containers, so that none can unregister the webhooks."""
        for item in scratch_cluster.containers(SYSTEM):
            if not item["pid"]:
                continue
            with contextlib.suppress(ProcessLookupError):
                scratch_cluster.signal_container(item)

    kill_all()
    scratch_cluster.kubectl("delete", "namespace", SYSTEM, "--wait=false")

    def deleted():
        kill_all()
        return scratch_cluster.get("Namespace", SYSTEM) is None

    scratch_cluster.wait_for(deleted, 90, "deletion of the namespace")
    scratch_cluster.wait_for(lambda: not policies(scratch_cluster), 60, "garbage collection of the webhook configuration")
    check_leftover_peer_crd(scratch_cluster)
    # Reinstallation works.
    scratch_cluster.kubectl("apply", "-k", DEFAULT)
    wait_registered(scratch_cluster)
    remove_all(scratch_cluster)


def test_externally_managed_certificates(scratch_cluster):
    """With --disable-cert-rotation, the operator issues no certificate, and mounted files are reloaded when they
    change.

    Must be the last test on this cluster: it does not uninstall.
    """
    names = [f"metallb-webhook-service.{SYSTEM}.svc"]
    ca_key, key = ec.generate_private_key(ec.SECP256R1()), ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "ours")])
    holder = collections.namedtuple("Holder", "public_key")
    ca = reissue(holder(ca_key.public_key), ca_key, name, name, ca=True)
    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())

    def mounted():
        """Returns the Secret with a newly issued certificate."""
        leaf = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, names[0])])
        cert = pem_of(reissue(holder(key.public_key), ca_key, leaf, name, names))
        data = encoded({"ca.crt": pem_of(ca), "tls.crt": cert, "tls.key": private})
        meta = {"name": "own-cert", "namespace": SYSTEM}
        return {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls", "metadata": meta, "data": data}

    def loaded():
        """Returns the number of certificate loads that the replicas have logged."""
        return sum(text.count("serve: certificate loaded") for text in scratch_cluster.log(SYSTEM, "webhook").values())

    objects = list(yaml.safe_load_all(scratch_cluster.kubectl("kustomize", DEFAULT)))
    for pod in (obj["spec"]["template"]["spec"] for obj in objects if obj["kind"] == "Deployment"):
        pod["containers"][0]["args"] += ["--disable-cert-rotation", "--cert-dir=/certs"]
        pod["containers"][0]["volumeMounts"] = [{"name": "certs", "mountPath": "/certs", "readOnly": True}]
        pod["volumes"] = [{"name": "certs", "secret": {"secretName": "own-cert"}}]
    # kubectl applies objects in order, so the namespace comes first.
    scratch_cluster.apply(*sorted(objects, key=lambda obj: obj["kind"] != "Namespace"), mounted())
    wait_registered(scratch_cluster)
    assert bundle(scratch_cluster) == {encoded({"ca": pem_of(ca)})["ca"]}
    scratch_cluster.wait_for(lambda: rejects_invalid_pool(scratch_cluster), 15, "rejection of an invalid pool")
    scratch_cluster.wait_for(lambda: component_ready(scratch_cluster, "webhook-server", 2), 30, "both replicas")
    before = loaded()
    with ApplyLoop(scratch_cluster) as loop:
        loop.run_for(3)
        scratch_cluster.apply(mounted())
        scratch_cluster.wait_for(lambda: loaded() >= before + 2, 40, "the new certificate loaded by both replicas")
        loop.run_for(5)
    assert not loop.failures, loop.failures
    assert not secret_data(scratch_cluster)
