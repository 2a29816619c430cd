"""kubectl metallb bundle: creating a support bundle and analyzing it offline."""

import json
import subprocess
import tarfile

from tests.e2e.test_ipam_cli import PROGRAM

PASSWORD = "a-password-of-a-router"


def run(*args):
    result = subprocess.run([PROGRAM, *map(str, args)], capture_output=True, text=True, timeout=120, check=False)
    return result.returncode, result.stdout, result.stderr


def contents(path):
    with tarfile.open(path) as archive:
        return {member.name: archive.extractfile(member).read().decode() for member in archive}


def test_bundle(lab, tmp_path):
    cluster = lab.cluster
    config = ("--kubeconfig", cluster.kubeconfig)
    manifest = {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "tor", "namespace": "metallb-system"},
                "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": cluster.client("nobody").ip4, "password": PASSWORD}}
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps(manifest))  # copies the password into an annotation
    lab.pool(addresses=[str(cluster.plan.pool4())])
    lab.l2()
    lab.backend("web", replicas=3)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    owner = lab.wait_single_owner(address)

    path = tmp_path / "bundle.tar.gz"
    code, out, err = run("bundle", path, *config)
    assert (code, out) == (0, f"{path}\n"), err
    files = contents(path)
    assert not any(PASSWORD in text for text in files.values())
    assert address in files["status.txt"] and "secrets" not in " ".join(files)
    logs = {name.split("/")[1]: text for name, text in files.items() if name.startswith("logs/")}
    assert set(logs) == {pod["metadata"]["name"] for pod in cluster.pods("metallb-system")}, err
    assert any("serviceAnnounced" in text for text in logs.values())
    speakers = [json.loads(text) for name, text in files.items() if name.startswith("speakers/")]
    assert {speaker["node"] for speaker in speakers} == {node.name for node in cluster.nodes}, err
    assert run("bundle", path, *config)[0] == 2  # does not overwrite the file

    live, replayed = run("plan", "--cluster", "-o", "json", *config), run("plan", "--bundle", path, "-o", "json")
    assert replayed == live and replayed[0] == 0 and owner.name in replayed[1]
    assert address in run("status", "--bundle", path)[1]

    masked = tmp_path / "masked.tar.gz"
    assert run("bundle", masked, "--mask", *config)[0] == 0
    files = contents(masked)
    assert not any(address in text or owner.mac in text for text in files.values())
    code, out, err = run("plan", "--bundle", masked)
    assert (code, out) == (2, "") and "masked and cannot be evaluated" in err


READ = ["services", "endpointslices", "nodes", "deployments", "daemonsets", "pods", "pods/log", "leases", "events", "configmaps", "namespaces"]


def test_read_only_user(lab, tmp_path):
    """The impersonated user may not exec into pods. The command reports that and collects everything else."""
    cluster = lab.cluster
    role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "readers"}, "rules": [
        {"apiGroups": ["*"], "resources": READ, "verbs": ["get", "list"]},
        {"apiGroups": ["metallb.io"], "resources": ["*"], "verbs": ["get", "list"]}]}
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps(role))
    cluster.kubectl("create", "clusterrolebinding", "readers", "--clusterrole=readers", "--group=readers")
    config = json.loads(cluster.kubeconfig.read_text())
    config["users"][0]["user"].update({"as": "jane", "as-groups": ["readers"]})
    (tmp_path / "kubeconfig").write_text(json.dumps(config))
    try:
        code, _, err = run("bundle", tmp_path / "bundle.tar.gz", "--kubeconfig", tmp_path / "kubeconfig")
    finally:
        cluster.kubectl("delete", "clusterrolebinding,clusterrole", "readers")
    omitted = [line for line in err.splitlines() if line.startswith("omitted: ")]
    assert code == 0 and len(omitted) == 1, err
    assert omitted[0].startswith("omitted: speakers: exec pods") and 'User "jane" cannot' in omitted[0]
    assert any(name.startswith("logs/") for name in contents(tmp_path / "bundle.tar.gz"))
