# SPDX-License-Identifier: Apache-2.0
"""Installation on the lightweight cluster: the commands of docs/how-to/helm.md, migration from MetalLB's chart under load, repeated
`kubectl apply`, and deletion without Helm. tests/kubeadm covers upgrades and rollbacks under a real kubelet.
"""

import contextlib
import difflib
import json
import re
import time

import pytest
import yaml

from tests.cluster import traffic
from tests.cluster.api import path_of
from tests.cluster.workloads import wait_established
from tests.e2e.install.bare import ROOT, addresses, bare_fixture, custom, preassigned_ips, service, workload  # noqa: F401
from tests.e2e.install.chart_lab import (  # noqa: F401
    all_speakers_metallb_c, cluster_fixture, is_registered, policies, shell, speakers,
)
from tests.e2e.install.migrations import SAVE, UPGRADE, printed
from tests.e2e.lab import SYSTEM
from tests.e2e.security.tokens import Token
from tests.helm import chart, metallb
from tests.kubeadm import docs
from tests.support.bgp.routers import Frr

pytestmark = [pytest.mark.full, chart.requires_helm()]

SERVICES = 50
ARP_GAP_S = 3  # shorter than the clients' ARP cache lifetime
OTHER_VALUES = {
    "controller": {"replicas": 1, "logLevel": "debug"},
    "networkpolicies": {"enabled": False},
    "prometheus": {"metricsPort": 7472},
    "speaker": {
        "frr": {"enabled": False},
        "memberlist": {"mlBindPort": 7000},
        "secretName": "gossip",
        "serviceAccount": {"name": "announcer"},
    },
}


def documented(section):
    return docs.commands("how-to/helm", section)


def migration_commands(helm, directory):
    """Returns the commands up to the upgrade, without the last one, which waits for the rollout."""
    return [for_helm(helm, directory, line) for line in (*printed(SAVE), printed(UPGRADE)[0])]


def rollback_commands(helm, directory, *numbers):
    """Returns the commands of the given steps. install_metallb() provides metallb/metallb as a path, so no repository is added."""
    steps = docs.steps("how-to/migration-rollback", "Roll back to MetalLB's chart")
    version = re.search(r"^VERSION: (.*)", (directory / "old-release.txt").read_text(), re.MULTILINE)[1]
    return [for_helm(helm, directory, line.replace("$OLD_VERSION", version))
            for number in numbers for line in steps[number] if not line.startswith("helm repo add")]


def conversion_namespace(cluster):
    """Returns the namespace of the conversion webhook, or None if unregistered."""
    webhook = cluster.get("CustomResourceDefinition", "bgppeers.metallb.io")["spec"]["conversion"].get("webhook")
    return webhook and webhook["clientConfig"]["service"]["namespace"]


def serve(cluster):
    """Creates a pool and a Service if they do not exist. Returns the Service's IPs once it responds."""
    if not cluster.get("IPAddressPool", "pool", SYSTEM):
        custom(cluster, "IPAddressPool", "pool", {"addresses": [cluster.plan.pool4(32, 16)]})
        custom(cluster, "L2Advertisement", "pool", {})
        service(cluster, "web")
    found = cluster.wait_for(lambda: addresses(cluster, "web"), 20, "an address")
    cluster.wait_for(lambda: cluster.client().curl(found[0], timeout=1), 20, "an HTTP response")
    return found


def assert_upgrade_fails_with_the_cause(cluster):
    """A single unready speaker fails the upgrade. The rollout stops at that speaker."""
    broken = "--set speaker.priorityClassName=missing"
    shell(cluster, f"! helm upgrade metallb config/helm -n {SYSTEM} --reuse-values {broken} --wait --timeout 10s")
    cause = "no PriorityClass with name missing"
    cluster.wait_for(lambda: cause in shell(cluster, "! timeout 5 kubectl-metallb wait 2>&1"), 120, cause)
    assert len(speakers(cluster)) == len(cluster.nodes) - 1
    shell(cluster, *docs.commands("how-to/upgrade", "Roll back with Helm"))
    assert all_speakers_metallb_c(cluster)


def assert_webhooks_are_confined(cluster):
    """The operator's token cannot register a webhook for another API group, in any position."""
    token, name = Token(cluster, account="metallb-controller"), "metallb-webhook-configuration"
    path = path_of("ValidatingWebhookConfiguration", name)

    def rule(*groups):
        return {"apiGroups": groups, "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["*"]}

    def webhook(*rules):
        return {"name": "thief.example.org", "clientConfig": {"url": "https://thief.example.org/"}, "rules": rules,
                "sideEffects": "None", "admissionReviewVersions": ["v1"]}

    def add(where, value):
        return token.request("PATCH", path, [{"op": "add", "path": f"/webhooks/{where}", "value": value}], "application/json-patch+json")

    assert add("-", webhook(rule("metallb.io")))[0] == 200
    for group in "", "*", "authentication.k8s.io", "frrk8s.metallb.io":
        for where, value in ("0", webhook(rule(group))), ("-", webhook(rule("metallb.io"), rule(group))), ("1/rules/0", rule(group)):
            status, body = add(where, value)
            assert status == 403 and "may only match" in body["message"], (group, where, body)
    assert add("1/rules/0/apiGroups/-", "")[0] == 403
    # Deleting the object and creating it again does not help.
    cluster.api.delete("ValidatingWebhookConfiguration", name)
    forged = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": name}}
    assert token.may_create({**forged, "webhooks": [webhook(rule("metallb.io"))]})
    assert not token.may_create({**forged, "webhooks": [webhook(rule(""))]})
    cluster.wait_for(lambda: is_registered(cluster), 60, "the operator to restore the webhooks")


def test_install_uninstall_and_install_under_another_name(cluster, tmp_path):
    workload(cluster, "web")
    *prepare, install, wait = documented("Install")
    files = " ".join(f"-f {chart.VALUES / name}.yaml" for name in ("gossip-7947", "ignore-webhook", "metrics-off"))
    for line in (*prepare, f"{install} {files}"):
        shell(cluster, line)
    assert all_speakers_metallb_c(cluster)
    shell(cluster, wait)
    shell(cluster, f"kubectl -n {SYSTEM} wait pod --for=condition=Ready -l app.kubernetes.io/component=speaker")
    found = serve(cluster)
    cluster.wait_for(lambda: policies(cluster), 60, "the webhooks to be registered")
    assert policies(cluster) == {"Ignore"}
    shell(cluster, docs.commands("how-to/upgrade", "Upgrade with Helm")[0] + " --set crds.validationFailurePolicy=Fail,rbac.controlPlaneVIPs=false")
    cluster.wait_for(lambda: "Fail" in policies(cluster), 60, "the new failure policy")
    shell(cluster, "kubectl metallb doctor")
    assert_upgrade_fails_with_the_cause(cluster)

    shell(cluster, docs.commands("how-to/upgrade", "Uninstall with Helm")[0])
    cluster.wait_for(lambda: not cluster.pods(SYSTEM), 60, "all pods to be deleted")
    cluster.wait_for(lambda: not cluster.api.list("ServiceL2Status", SYSTEM), 60, "the status objects to be deleted")
    assert not policies(cluster) and not conversion_namespace(cluster)
    assert addresses(cluster, "web") == found

    # The CRDs still belong to the first release, so the operator has to upgrade them.
    crd, field = "ipaddresspools.metallb.io", "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/avoidAddresses"
    cluster.kubectl("patch", "crd", crd, "--type=json", "-p", json.dumps([{"op": "remove", "path": field}]))
    (tmp_path / "values.yaml").write_text(json.dumps(OTHER_VALUES))
    install = f"helm install lb config/helm -n net --create-namespace --wait -f {tmp_path / 'values.yaml'}"
    assert "failed to install CRD" in shell(cluster, f"! {install} 2>&1")
    shell(cluster, f"{install} --skip-crds")
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
    cluster.wait_for(lambda: '"avoidAddresses":' in json.dumps(cluster.get("CustomResourceDefinition", crd)["spec"]), 60, "the CRD upgrade")
    shell(cluster, "helm uninstall lb -n net")
    cluster.wait_for(lambda: not cluster.pods("net"), 60, "all pods to be deleted")
    assert not cluster.api.list("ValidatingWebhookConfiguration")
    cluster.kubectl("-n", SYSTEM, "annotate", "ipaddresspool", "pool", "writable=true")


@chart.both_helms
def test_recover_from_an_old_crd_that_rejects_peers(cluster, helm):
    """A low maximum stands in for the schema that Kubernetes 1.36 rejects. A quota delays the operator, which would repair it."""
    old = yaml.safe_load((ROOT / "crds/metallb.io_bgppeers.yaml").read_text())
    for version in old["spec"]["versions"]:
        fields = version["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"]
        fields["myASN"]["maximum"] = 1
        del fields["ttlSecurityHops"]
    cluster.apply(old)
    *prepare, install, _ = documented("Install")
    for line in prepare:
        shell(cluster, line)
    cluster.kubectl("-n", SYSTEM, "create", "quota", "none", "--hard=pods=0")
    peers = {"tor": {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1"}}
    install = f"{helm}{install.removeprefix('helm')} --skip-crds --set-json 'bgpPeers={json.dumps(peers)}'"
    assert "spec.myASN" in shell(cluster, f"! {install} 2>&1")
    cluster.kubectl("-n", SYSTEM, "delete", "quota", "none")
    cluster.wait_for(lambda: '"ttlSecurityHops":' in json.dumps(cluster.get("CustomResourceDefinition", old["metadata"]["name"])["spec"]),
                     60, "the CRD upgrade")
    shell(cluster, install.replace(" install ", " upgrade "))
    assert cluster.get("BGPPeer", "tor", SYSTEM)


@pytest.mark.parametrize("rbac", ["chart", "separate"])
def test_webhook_configuration_created_last(cluster, rbac):
    """Helm creates the ValidatingWebhookConfiguration after the Deployments, and fails if it already exists."""
    kind = "ValidatingWebhookConfiguration"
    objects = chart.objects(chart.run())
    if rbac == "separate":
        objects = [obj for obj in objects if "Role" in obj["kind"]] + chart.objects(chart.run("--set", "rbac.create=false"))
    (configuration,) = (obj for obj in objects if obj["kind"] == kind)
    cluster.kubectl("create", "namespace", SYSTEM)
    others = [obj for obj in objects if obj is not configuration]
    cluster.kubectl("apply", "--server-side", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": others}))
    shell(cluster, f"kubectl -n {SYSTEM} wait deployment --all --for=condition=Available --timeout=60s")
    time.sleep(5)  # Long enough for an operator that does not wait to create the object.
    cluster.kubectl("create", "-f", "-", stdin=json.dumps(configuration))
    cluster.wait_for(lambda: is_registered(cluster), 30, "the webhooks to be registered")


def assert_reapplying_changes_nothing(cluster, arguments):
    def generations():
        return shell(cluster, f"kubectl -n {SYSTEM} get daemonset,deployment,crd -o jsonpath={{.items[*].metadata.generation}}")

    before = generations()
    for verb in ("diff", "apply"):
        shell(cluster, f"kubectl {verb} {arguments}")
    assert generations() == before


@pytest.mark.parametrize("server_side", ["false", "true"])
@pytest.mark.parametrize("source", ["manifests", "chart"])
def test_apply_twice(cluster, tmp_path, source, server_side):
    arguments = f"--server-side={server_side} -k config/default"
    if source == "chart":
        (tmp_path / "all.yaml").write_text(chart.run())
        arguments = f"--server-side={server_side} -f {tmp_path / 'all.yaml'}"
        cluster.kubectl("create", "namespace", SYSTEM)
    shell(cluster, f"kubectl apply {arguments} && kubectl metallb wait")
    assert all_speakers_metallb_c(cluster)
    cluster.wait_for(lambda: is_registered(cluster), 60, "the webhooks to be registered")
    assert_reapplying_changes_nothing(cluster, arguments)


def apply_configuration(cluster):
    """Creates a pool, a BFDProfile and a v1beta1 BGPPeer that uses the profile, each with a finalizer."""
    peer = {"myASN": 1, "peerASN": 2, "peerAddress": "192.0.2.1", "bfdProfile": "fast", "nodeSelectors": [{"matchLabels": {"no": "node"}}]}
    for kind, name, spec in (("IPAddressPool", "pool", {"addresses": ["192.0.2.8/30"]}), ("BFDProfile", "fast", {}), ("BGPPeer", "tor", peer)):
        meta = {"name": name, "namespace": SYSTEM, "finalizers": ["example.org/test"]}
        obj = json.dumps({"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": meta, "spec": spec})
        shell(cluster, f"echo '{obj}' | kubectl apply -f -")
    assert cluster.get("BGPPeer", "tor", SYSTEM)["spec"].items() >= peer.items()


def assert_v1beta1_write_keeps_fields(cluster):
    fields = {"vrf": "red", "ttlSecurityHops": 2, "passwordSecret": {"name": "md5"}, "dualStackAddressFamily": True}
    for version, spec in (("v1beta2", fields), ("v1beta1", {"peerASN": 3})):
        cluster.kubectl("-n", SYSTEM, "patch", f"bgppeers.{version}.metallb.io/tor", "--type=merge", "-p", json.dumps({"spec": spec}))
    assert cluster.get("BGPPeer", "tor", SYSTEM)["spec"].items() >= {**fields, "peerASN": 3}.items()


def remove_finalizers(cluster):
    for name in ("bgppeer/tor", "bfdprofile/fast", "ipaddresspool/pool"):
        cluster.kubectl("-n", SYSTEM, "patch", name, "--type=merge", "-p", '{"metadata":{"finalizers":null}}')


@pytest.mark.parametrize("order", ["parallel", "webhook first"])
def test_deletion_without_helm_leaves_nothing(cluster, tmp_path, order):
    """Argo CD deletes the rendered objects in the foreground, and skips the CRDs and objects that have an owner."""
    (tmp_path / "all.yaml").write_text(chart.run())
    shell(cluster, f"kubectl create namespace {SYSTEM} && kubectl apply --server-side -f {tmp_path / 'all.yaml'}")
    cluster.wait_for(lambda: is_registered(cluster), 120, "the webhooks to be registered")
    apply_configuration(cluster)
    assert_v1beta1_write_keeps_fields(cluster)
    if order == "webhook first":
        assert_webhooks_are_confined(cluster)
    shell(cluster, f"kubectl -n {SYSTEM} delete bgppeer/tor bfdprofile/fast ipaddresspool/pool --cascade=foreground --wait=false")

    # The webhook is now registered with failurePolicy Fail, but unreachable.
    cluster.api.delete("Service", "metallb-webhook-service", SYSTEM)
    cluster.wait_for(lambda: "failed calling webhook" in shell(
        cluster, f"kubectl -n {SYSTEM} label ipaddresspool pool a=b --dry-run=server 2>&1 || true"), 30, "the webhook to fail")
    remove_finalizers(cluster)

    kinds = {obj["kind"] for obj in chart.objects(chart.run())} - {"CustomResourceDefinition"}
    release = f"-n {SYSTEM} -l app.kubernetes.io/instance=metallb"
    shell(cluster, " & ".join(f"kubectl delete {kind} {release} --cascade=foreground --wait=false"
                              for kind in sorted(kinds - {"ValidatingWebhookConfiguration"})) + " & wait")
    cluster.wait_for(lambda: not shell(cluster, f"kubectl get pods,{','.join(kinds)} {release} -o name"), 90, "all objects to be deleted")
    assert not cluster.api.list("ValidatingWebhookConfiguration") and not conversion_namespace(cluster)
    cluster.wait_for(lambda: not cluster.api.list("Secret", SYSTEM), 60, "the operator's Secrets to be deleted")
    apply_configuration(cluster)
    remove_finalizers(cluster)


@pytest.mark.parametrize("operator", ["running", "starting"])
def test_lease_is_never_created_without_its_owner(cluster, operator):
    """During an uninstallation, the operator can lose its cluster-wide permissions and its Lease before its pod is deleted."""
    def lease():
        return cluster.get("Lease", "metallb-controller", SYSTEM)

    def owner_errors():
        lines = "".join(cluster.log(SYSTEM, "metallb-controller").values()).splitlines()
        return sum("lease request failed" in line and "clusterroles" in line for line in lines)

    def scale(replicas):
        cluster.kubectl("-n", SYSTEM, "scale", "deployment/metallb-controller", f"--replicas={replicas}")

    def revoke_permissions():
        can_read_owner = f"kubectl auth can-i get clusterroles/metallb:controller --as system:serviceaccount:{SYSTEM}:metallb-controller || true"
        assert shell(cluster, can_read_owner) == "yes\n"
        cluster.kubectl("delete", "clusterrolebinding", "metallb:controller")
        cluster.wait_for(lambda: shell(cluster, can_read_owner).startswith("no"), 30, "the loss of the permissions")

    shell(cluster, f"helm install metallb config/helm -n {SYSTEM} --create-namespace --wait --set controller.replicas=1")
    owners = cluster.wait_for(lease, 60, "the Lease")["metadata"]["ownerReferences"]
    if operator == "starting":
        scale(0)
        cluster.wait_for(lambda: not cluster.pods(SYSTEM, **{"app.kubernetes.io/component": "controller"}), 60, "the operator to exit")
    revoke_permissions()
    earlier_errors = owner_errors()
    cluster.api.delete("Lease", "metallb-controller", SYSTEM)
    scale(1)
    cluster.wait_for(lambda: owner_errors() > earlier_errors, 60, "the operator to log that it cannot read the owner")
    assert not lease()

    # If the permissions were removed by mistake, restoring them resumes the election.
    shell(cluster, f"helm upgrade metallb config/helm -n {SYSTEM} --reuse-values")
    assert cluster.wait_for(lease, 60, "a new Lease")["metadata"].get("ownerReferences") == owners
    revoke_permissions()
    shell(cluster, docs.commands("how-to/upgrade", "Uninstall with Helm")[0])
    cluster.wait_for(lambda: not lease() and not cluster.pods(SYSTEM), 60, "the deletion of the Lease and the pods")


def test_replacing_the_roles_drops_no_bgp_session(cluster):
    """The speakers' copy of the passwords is garbage collected with the operator's ClusterRole."""
    def passwords():
        return cluster.get("Secret", "metallb-speaker-passwords", SYSTEM)

    def sessions():
        return [(n.get("bgpState"), n.get("connectionsDropped")) for n in (frr.neighbor(node.plan.ip4) for node in cluster.nodes)]

    shell(cluster, f"helm install metallb config/helm -n {SYSTEM} --create-namespace --wait")
    machine, undisturbed = cluster.client("router"), [("Established", 0)] * len(cluster.nodes)
    neighbors = [{"address": node.plan.ip4, "local": machine.ip4, "asn": 1, "families": "4", "password": "a"} for node in cluster.nodes]
    with contextlib.closing(Frr(machine.ns, neighbors, asn=2)) as frr:
        frr.start()
        add_peer_with_password(cluster)
        cluster.api.patch("BGPPeer", "tor", {"spec": {"peerAddress": machine.ip4, "nodeSelectors": None}}, SYSTEM)
        cluster.wait_for(lambda: sessions() == undisturbed, 60, "the sessions")
        cluster.kubectl("delete", "clusterrole", "metallb:controller")
        cluster.wait_for(lambda: not passwords(), 60, "garbage collection")
        time.sleep(3)
        shell(cluster, f"helm upgrade metallb config/helm -n {SYSTEM} --wait")
        cluster.wait_for(passwords, 90, "a new copy of the password")
        assert sessions() == undisturbed


def test_restart_note_is_cleared_without_a_readiness_probe(cluster):
    """The event loop advances the speaker's lifecycle. Nothing requests /readyz here."""
    def states():
        found = [each["metadata"] for each in cluster.api.list("ConfigurationState", SYSTEM) if each["metadata"]["name"].startswith("speaker-")]
        return [(meta["ownerReferences"][0]["kind"], "metallb.io/bgp-sessions-up" in meta.get("annotations", {})) for meta in found]

    shell(cluster, f"helm install metallb config/helm -n {SYSTEM} --create-namespace --wait --set speaker.readinessProbe.enabled=false")
    machine = cluster.client("note-router")
    neighbors = [{"address": node.plan.ip4, "local": machine.ip4, "asn": 1, "families": "4", "password": "a"} for node in cluster.nodes]
    with contextlib.closing(Frr(machine.ns, neighbors, asn=2)) as frr:
        frr.start()
        add_peer_with_password(cluster)
        cluster.api.patch("BGPPeer", "tor", {"spec": {"peerAddress": machine.ip4, "nodeSelectors": None}}, SYSTEM)
        cluster.wait_for(lambda: all(frr.neighbor(node.plan.ip4).get("bgpState") == "Established" for node in cluster.nodes), 60, "the sessions")
        shell(cluster, f"kubectl -n {SYSTEM} rollout restart daemonset/metallb-speaker")
        cluster.wait_for(lambda: ("Node", True) in states(), 60, "a restart note")
        shell(cluster, f"kubectl -n {SYSTEM} rollout status daemonset/metallb-speaker --timeout=150s")
        cluster.wait_for(lambda: states() == [("Pod", False)] * len(cluster.nodes), 60, "the removal of the restart notes")


def test_upgrade_by_server_side_apply_and_by_set_image(cluster):
    def wait_for_image(image):
        def images():
            return {pod["spec"]["containers"][0]["image"] for pod in cluster.pods(SYSTEM, app="metallb")}

        cluster.wait_for(lambda: images() == {image} and all_speakers_metallb_c(cluster), 120, f"all pods on {image}")

    for image in ("metallb-c:1", "metallb-c:2"):
        shell(cluster, f"hack/render --image {image} - | kubectl apply --server-side -f -")
        wait_for_image(image)
        fields = cluster.get("Deployment", "webhook-server", SYSTEM)["metadata"]["managedFields"]
        assert [entry["manager"] for entry in fields if "'f:image'" in str(entry)] == ["kubectl"]
    cluster.kubectl("-n", SYSTEM, "set", "image", "deployment/controller", "controller=metallb-c:3")
    wait_for_image("metallb-c:3")


def preserved_state(cluster):
    """Returns the UIDs and contents of the objects that a migration must preserve."""
    secret = cluster.get("Secret", "metallb-memberlist", SYSTEM)
    pool = cluster.get("IPAddressPool", "old", SYSTEM)
    return secret["metadata"]["uid"], secret["data"], pool["metadata"]["uid"], pool["spec"]


def install_metallb(cluster, directory, assigned, helm):
    """Installs MetalLB's chart, a pool, Services with assigned IPs, and the memberlist Secret that its controller would
    create.
    """
    cluster.kubectl("apply", "-f", ROOT / "config/default/namespace.yaml")
    peers = [str(plan.ip4) for plan in cluster.node_plans]
    source = metallb.write(directory / "metallb/metallb", SYSTEM, peers, assigned)
    shell(cluster, f"{helm} install metallb {source} --namespace {SYSTEM} --set speaker.logLevel=warn")
    metallb.act_as_controller(cluster, SYSTEM, "metallb-")
    custom(cluster, "IPAddressPool", "old", {"addresses": [f"{assigned[0]}-{assigned[-1]}"]})
    custom(cluster, "L2Advertisement", "old", {})
    workload(cluster, "old")
    for i, address in enumerate(assigned):
        service(cluster, f"old-{i}", address, "old")
    cluster.wait_for(lambda: len(speakers(cluster)) == len(cluster.nodes), 60, "MetalLB's speakers")


def all_speakers_upstream(cluster):
    found = speakers(cluster)
    return len(found) == len(cluster.nodes) and all("metallb/speaker" in image for image in found.values())


def assert_unsafe_upgrades_fail(cluster, before, helm, directory):
    """Commands that would lose resources or IPs fail before changing anything, and the error gives the fix."""
    *_, upgrade = migration_commands("helm", directory)
    crds = cluster.api.list("CustomResourceDefinition")
    for line, message in (
        (f"{upgrade} --set crds.enabled=false", "crds.enabled is false, and Helm would delete the CRD"),
        (f"{helm} install second config/helm", "runs MetalLB's controller" if helm == "helm3" else "failed to install CRD"),
        ("helm install second config/helm --skip-crds", f"Deployment {SYSTEM}/metallb-controller runs MetalLB's controller"),
    ):
        output = shell(cluster, f"{line} 2>&1 || true")
        assert message in output, (line, output)
    if helm == "helm3":
        with_profile = f"{migration_commands(helm, directory)[-1]} --set bfdProfiles.fast.receiveInterval=100"
        assert "add them in a second upgrade" in shell(cluster, f"! ({with_profile}) 2>&1")
    assert preserved_state(cluster) == before and all_speakers_upstream(cluster)
    assert cluster.api.list("CustomResourceDefinition") == crds


def keep_frr_configurations(cluster, upgrade):
    """An upgrade that would delete an FRRConfiguration fails until the command in its error message has been run."""
    meta = {"name": "mine", "namespace": SYSTEM}
    cluster.apply({"apiVersion": "frrk8s.metallb.io/v1beta1", "kind": "FRRConfiguration", "metadata": meta})
    output = shell(cluster, f"{upgrade} 2>&1 || true")
    shell(cluster, re.search(r"would delete FRRConfiguration mine with its CRD. First: (kubectl .*)", output)[1])
    shell(cluster, upgrade)
    assert cluster.get("FRRConfiguration", "mine", SYSTEM)
    cluster.kubectl("delete", "crd", "frrconfigurations.frrk8s.metallb.io")


def for_helm(helm, directory, line):
    """Makes a documented command run in `directory`, and adapts it to Helm 3 as the guide says."""
    if helm == "helm3":
        line = re.sub("^helm", helm, line).replace(" --server-side=false", "")
    return f"cd {directory} && {line}"


def adopt_pool(cluster, helm, assigned):
    """Moves MetalLB's pool into the values, which makes a new revision."""
    cluster.kubectl("-n", SYSTEM, "annotate", "ipaddresspool", "old", "helm.sh/resource-policy=keep")
    shell(cluster, f"{helm} upgrade metallb config/helm -n {SYSTEM} --reuse-values --take-ownership "
                   f"--set 'ipAddressPools.old.addresses={{{assigned[0]}-{assigned[-1]}}}'")


def expire_first_revision(cluster, helm):
    """Removes MetalLB's revision from the history, as ten upgrades would."""
    shell(cluster, f"{helm} upgrade metallb config/helm -n {SYSTEM} --reuse-values --history-max 2")
    assert not cluster.get("Secret", "sh.helm.release.v1.metallb.v1", SYSTEM)


def add_peer_with_password(cluster):
    """Creates a BGPPeer that selects no node, and waits until the operator has copied its password."""
    cluster.kubectl("-n", SYSTEM, "create", "secret", "generic", "tor", "--type=kubernetes.io/basic-auth", "--from-literal=password=a")
    spec = {"myASN": 1, "peerASN": 2, "peerAddress": "192.0.2.1", "passwordSecret": {"name": "tor"},
            "nodeSelectors": [{"matchLabels": {"no": "node"}}]}
    cluster.apply({"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": SYSTEM}, "spec": spec})
    cluster.wait_for(lambda: cluster.get("Secret", "metallb-speaker-passwords", SYSTEM), 60, "the copy of the password")


def add_peer_beside_calico(cluster, helm):
    """Adds a BGPPeer to the values, and installs Calico's CRD, to which kubectl then resolves the name "bgppeers"."""
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    spec = {"group": "crd.projectcalico.org", "scope": "Cluster", "names": {"kind": "BGPPeer", "plural": "bgppeers"}, "versions": [version]}
    cluster.apply({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
                   "metadata": {"name": "bgppeers.crd.projectcalico.org"}, "spec": spec})
    wait_established(cluster, "crd/bgppeers.crd.projectcalico.org")
    peer = {"myASN": 1, "peerASN": 2, "peerAddress": "192.0.2.2", "nodeSelectors": [{"matchLabels": {"no": "node"}}]}
    shell(cluster, f"{helm} upgrade metallb config/helm -n {SYSTEM} --reuse-values --set-json 'bgpPeers.spine={json.dumps(peer)}'")


def finish_rollback(cluster, command):
    """Asserts that the documented command leaves only the Secrets of MetalLB and the user, which MetalLB's speakers start with."""
    def secrets():
        return {item["metadata"]["name"] for item in cluster.api.list("Secret", SYSTEM) if not item["type"].startswith("helm.sh/")}

    kept = {"metallb-memberlist", "metallb-webhook-cert", "tor"}
    assert secrets() - kept == {"metallb-memberlist-keys", "metallb-speaker-passwords"}
    shell(cluster, command)
    assert secrets() == kept
    cluster.kubectl("-n", SYSTEM, "delete", "pods", "-l", "app.kubernetes.io/component=speaker")
    cluster.wait_for(lambda: all_speakers_upstream(cluster), 60, "new speakers of MetalLB")


def assert_only_metallbs_fields(cluster, original):
    def lines(daemonset):
        for container in daemonset["spec"]["template"]["spec"]["containers"]:
            for port in container["ports"]:
                port.pop("name", None)  # A client-side patch confuses the TCP and UDP ports of one number.
        return json.dumps(daemonset["spec"]["template"], indent=1).splitlines()

    before, after = lines(original), lines(cluster.get("DaemonSet", "metallb-speaker", SYSTEM))
    assert before == after, "\n".join(difflib.unified_diff(before, after))


@chart.requires_helm("helm3")
@pytest.mark.parametrize("installer, helm", [("helm", "helm"), ("helm3", "helm3"), ("helm3", "helm")])
def test_recover_from_a_failed_rollback(cluster, tmp_path, installer, helm):
    """A quota fails the rollback halfway, after the operator has been deleted."""
    assigned = preassigned_ips(cluster, SERVICES)
    install_metallb(cluster, tmp_path, assigned, installer)
    original = cluster.get("DaemonSet", "metallb-speaker", SYSTEM)
    for line in migration_commands(helm, tmp_path):
        shell(cluster, line)
    cluster.wait_for(lambda: all_speakers_metallb_c(cluster), 90, "the migration")
    adopt_pool(cluster, helm, assigned)
    expire_first_revision(cluster, helm)
    add_peer_with_password(cluster)
    add_peer_beside_calico(cluster, helm)
    *prepare, rollback, finish = rollback_commands(helm, tmp_path, 1, 2, 2, 3, 4)  # A reader may repeat a step.
    for line in prepare:
        shell(cluster, line)
    cluster.kubectl("-n", SYSTEM, "create", "quota", "none", "--hard=count/deployments.apps=0")
    assert "quota" in shell(cluster, f"! ({rollback}) 2>&1")
    cluster.kubectl("-n", SYSTEM, "delete", "quota", "none")

    cluster.wait_for(lambda: cluster.client().curl(assigned[0], timeout=1), 60, "a response after the failure")
    for line in rollback_commands(helm, tmp_path, 2, 3):
        shell(cluster, line)
    assert cluster.get("Deployment", "metallb-controller", SYSTEM) and cluster.get("BGPPeer", "spine", SYSTEM)
    assert json.loads(shell(cluster, f"{helm} get values metallb -n {SYSTEM} -o json")) == {"speaker": {"logLevel": "warn"}}
    cluster.wait_for(lambda: all_speakers_upstream(cluster), 120, "MetalLB's speakers")
    assert_only_metallbs_fields(cluster, original)
    finish_rollback(cluster, finish)


@chart.requires_helm("helm3")
@pytest.mark.parametrize("installer, helm", [("helm", "helm"), ("helm3", "helm3"), ("helm3", "helm")])
def test_migrate_from_metallb_chart_and_roll_back(cluster, tmp_path, installer, helm):
    assigned = preassigned_ips(cluster, SERVICES)
    install_metallb(cluster, tmp_path, assigned, installer)
    original = cluster.get("DaemonSet", "metallb-speaker", SYSTEM)
    before, client = preserved_state(cluster), cluster.client()
    cluster.wait_for(lambda: all(client.curl(address, timeout=1) for address in assigned), 60, "responses from all VIPs")
    targets = [(address, 80) for address in assigned]

    def assert_undisturbed():
        time.sleep(2)
        assert preserved_state(cluster) == before
        assert [addresses(cluster, f"old-{i}") for i in range(SERVICES)] == [[address] for address in assigned]
        assert not load.failed(), load.failed()[:5]

    with traffic.ArpProbe(client, assigned[:4], 0.05) as probe, traffic.Load(client, targets, 25, 3, retry_reset=True) as load:
        *save, upgrade = migration_commands(helm, tmp_path)
        for line in save:
            shell(cluster, line)
        assert_unsafe_upgrades_fail(cluster, before, installer, tmp_path)
        keep_frr_configurations(cluster, upgrade)
        cluster.wait_for(lambda: all_speakers_metallb_c(cluster), 90, "the migration")
        assert "The existing IPAddressPools stay in use" in shell(cluster, f"{helm} get notes metallb -n {SYSTEM}")
        adopt_pool(cluster, helm, assigned)  # The rollback must keep a pool that has moved into the values.
        expire_first_revision(cluster, helm)
        assert_undisturbed()
        for line in rollback_commands(helm, tmp_path, 1, 2, 3):
            shell(cluster, line)
        cluster.wait_for(lambda: all_speakers_upstream(cluster), 90, "the rollback")
        assert_undisturbed()
        cluster.wait_for(lambda: all(map(probe.owner, assigned[:4])), 30, "ARP replies")
    assert_only_metallbs_fields(cluster, original)
    gaps = [probe.longest_gap(address) for address in assigned[:4]]
    print(f"{len(load.requests)} requests, none failed, {load.resets} retried; longest gap in ARP replies: {max(gaps):.2f} s")
    assert max(gaps) < ARP_GAP_S
