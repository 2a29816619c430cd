# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of docs/how-to/kube-vip.md, there and back, while a client sends requests.

kube-vip does not run. Its workloads are idle pods, and the test does its work: it writes the annotation, the field, the
finalizer and the status of each Service, and adds the IPs to a node's interface.
"""

import contextlib
import ipaddress
import os
import re

import pytest

from tests.cluster import Cluster
from tests.cluster.images import PROJECT, helper_images, plugin_path, product_image
from tests.cluster.traffic import Load
from tests.e2e.docs.steps import paste, step
from tests.e2e.lab import SYSTEM, Lab, install, pod_ready
from tests.helm import chart
from tests.kubeadm import docs

GUIDE = "how-to/kube-vip"
MOVE, RETURN = "Move the Services", "Return to kube-vip"
THEIRS = "kube-vip.io/loadbalancerIPs"
FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
OTHER_FINALIZER = "example.com/keep"


class Site(Lab):
    """A cluster that uses kube-vip. `ips` maps the names of its Services to the IPs that they must keep."""

    def __init__(self, cluster, shell, lb_class, directory):
        super().__init__(cluster)
        self.shell, self.directory, self.ips = shell, directory, {}
        self.class_field = {"loadBalancerClass": lb_class} if lb_class else {}
        self.ranges = [cluster.plan.pool4(), cluster.plan.pool6()]
        self.holder = cluster.nodes[0]  # kube-vip's leader
        path = f"{chart.binary('helm').parent}:{plugin_path().parent}:{os.environ['PATH']}"
        self.env = {**cluster.kubectl_env(), "PATH": path, **({"CLASS": lb_class} if lb_class else {})}

    def run(self, code, node=None, **variables):
        return paste(code, self.shell, {**self.env, **variables}, node and node.ns, self.directory)

    def follow(self, heading, number, node=None, **variables):
        return self.run(step(GUIDE, heading, number), node, **variables)

    def ip(self, offset, version=4):
        """Returns an IP that the allocator would not pick by coincidence."""
        return str(ipaddress.ip_address(self.ranges[version == 6].split("-")[0]) + offset)

    def add(self, name, ips, annotation=True, field=True, finalizers=(FINALIZER,), app="web", **spec):
        """Creates a Service in the state in which kube-vip leaves it. A Service without pods has no status."""
        obj = self.service_object(name, selector={"app": app}, **{**self.class_field, **spec})
        obj["metadata"].update(annotations={THEIRS: ",".join(ips)} if annotation else {}, finalizers=list(finalizers))
        if field:
            obj["spec"]["loadBalancerIP"] = ips[0]
        self.api.create(obj)
        if app == "web":
            status = {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}}
            self.api.patch("Service", name, {"status": status}, self.namespace, "status")
        self.ips[name] = ips

    def start_idle(self, kind, name):
        labels = {"app": name}
        container = {"name": "idle", "image": "machine", "command": ["/usr/bin/sleep", "infinity"]}
        template = {"metadata": {"labels": labels}, "spec": {"terminationGracePeriodSeconds": 1, "containers": [container]}}
        self.api.create({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "namespace": "kube-system"},
                         "spec": {"selector": {"matchLabels": labels}, "template": template}})
        self.wait_running(name)

    def wait_running(self, name):
        self.wait(lambda: any(map(pod_ready, self.cluster.pods("kube-system", app=name))), 60, name)

    def mark(self, name, annotation):
        self.api.patch("Service", name, {"metadata": {"annotations": {annotation: "true"}}}, self.namespace)

    def announce(self):
        """Adds the IPs in kube-vip's annotation, or else in the field, to the leader's interface. Returns the addresses."""
        services = [self.get(name) for name in self.ips]
        lists = [svc["metadata"].get("annotations", {}).get(THEIRS) or svc["spec"]["loadBalancerIP"] for svc in services]
        addresses = {str(ipaddress.ip_interface(ip)) for each in lists for ip in each.split(",")}
        self.holder.ns.ip(*(f"address add {address} dev eth0{' nodad' * (':' in address)}" for address in addresses))
        return addresses

    def targets(self):
        return [(ip, self.get(name)["spec"]["ports"][0]["port"]) for name, ips in self.ips.items() if name != "no-pods" for ip in ips]

    def has_all_ips(self):
        return all(sorted(self.addresses(name)) == sorted(ips) for name, ips in self.ips.items())

    @contextlib.contextmanager
    def traffic(self):
        """Asserts that every request in the block is served. A request whose VIP moves can be reset once."""
        for ip, port in self.targets():
            self.wait(lambda: self.cluster.client().curl(ip, port, timeout=1), 60, f"a reply from {ip}")
        with Load(self.cluster.client(), self.targets(), rate=10, retry_reset=True) as load:
            yield
        assert load.requests and not load.failed()


def populate(site):
    ip = site.ip
    site.backend("web")
    site.add("allocated", [ip(20)], finalizers=[OTHER_FINALIZER, FINALIZER])
    site.add("annotated", [ip(21)], field=False)
    site.add("no-provider", [ip(22)], annotation=False, finalizers=[])
    site.add("require-dual", [ip(23), ip(23, 6)], ipFamilyPolicy="RequireDualStack")
    site.add("prefer-dual", [ip(24), ip(24, 6)], ipFamilyPolicy="PreferDualStack")
    site.add("shared-a", [ip(25)])
    site.add("shared-b", [ip(25), ip(25, 6)], port=81, ipFamilyPolicy="RequireDualStack")
    site.add("no-pods", [ip(26)], field=False, app="later")
    site.start_idle("Deployment", "kube-vip-cloud-provider")
    site.start_idle("DaemonSet", "kube-vip")


def install_with_manifest(site):
    (site.directory / "metallb-c.yaml").write_text(site.cluster.kubectl("kustomize", PROJECT / "config/default"))
    install(site.cluster)
    site.pool(addresses=site.ranges)
    site.l2()


def install_with_helm(site):
    site.run(f"helm install metallb {PROJECT}/config/helm --namespace {SYSTEM} --create-namespace --wait "
             f"--set 'ipAddressPools.local.addresses={{{','.join(site.ranges)}}}' "
             "--set 'l2Advertisements.local.ipAddressPools={local}' --set loadBalancerClass=$CLASS")


def edit_services(site):
    """Runs step 2 twice, beside Services that it must not change."""
    site.add("foreign", [site.ip(20)], app="none", loadBalancerClass="example.com/other")
    foreign = site.get("foreign")
    hostile = f"x\n{site.namespace} foreign {{\"spec\":{{\"loadBalancerIP\":null}}}}\n'\"$(touch pwned)"
    site.add("hostile", [hostile], field=False, app="none")
    site.add("unallocated", [], annotation=False, field=False, app="none")
    site.add("ignored", [site.ip(27)], finalizers=[], app="none")
    site.mark("ignored", "kube-vip.io/ignore")
    ignored = site.get("ignored")
    for _ in range(2):
        site.follow(MOVE, 2)
    assert site.get("ignored") == ignored
    assert site.get("foreign") == foreign and not (site.directory / "pwned").exists()
    assert site.get("allocated")["metadata"]["finalizers"] == [OTHER_FINALIZER]
    shared = [name for name in site.ips if "metallb.io/allow-shared-ip" in site.get(name)["metadata"].get("annotations", {})]
    assert shared == ["shared-a", "shared-b"]
    for name in "hostile", "unallocated", "ignored":
        site.api.delete("Service", name, site.namespace)
        site.wait(lambda: not site.get(name), 30, f"the deletion of {name}")
    for name in "foreign", "hostile", "unallocated", "ignored":
        del site.ips[name]


def check_features(site):
    features = {"allocated": "kube-vip.io/egress", "annotated": "kube-vip.io/forwardUPNP"}
    for name, annotation in features.items():
        site.mark(name, annotation)
    listed = site.run(*docs.commands(GUIDE, "Check for features that end"))
    assert listed.splitlines() == [f"{site.namespace}/{name} {annotation}" for name, annotation in features.items()]


def move(site, install_metallb_c):
    addresses = site.announce()
    listed = site.run("\n".join(docs.commands(GUIDE, "Check the Services")))
    assert all(re.search(rf" {name} .* {','.join(ips)}\s", listed) for name, ips in site.ips.items()), listed
    check_features(site)
    save = "\n".join(docs.commands(GUIDE, "Save kube-vip's workloads"))
    site.run(save)
    with site.traffic():
        site.follow(MOVE, 1)
        assert not site.cluster.pods("kube-system", app="kube-vip-cloud-provider")
        edit_services(site)
        install_metallb_c(site)
        site.wait(site.has_all_ips, 60, "the IPs that kube-vip assigned")
        site.wait(lambda: len(site.api.list("ServiceL2Status", SYSTEM)) >= len(site.ips) - 1, 60, "the announcements")
        print(site.run(step(GUIDE, MOVE, 3).strip() + " || [ $? = 1 ]"))
        site.run(save)  # The guide for the control plane VIP leads here again, after the cloud provider was deleted.
        site.follow(MOVE, 4)
        assert not site.cluster.pods("kube-system", app="kube-vip")
        for address in addresses:
            assert address in site.follow(MOVE, 5, site.holder, ADDRESS=address, INTERFACE="eth0")
        site.cluster.client().flush_neighbors()
        for ip, _ in site.targets():
            site.wait_single_owner(ip)
    assert site.has_all_ips()


def annotate_services(site):
    """Runs step 1 beside a Service whose status another controller has written."""
    site.service("cloud", selector={"app": "none"}, annotations={"metallb.io/address-pool": "none"}, **site.class_field)
    site.api.patch("Service", "cloud", {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.9"}]}}}, site.namespace, "status")
    site.follow(RETURN, 1)
    cloud = site.get("cloud")
    assert cloud["status"]["loadBalancer"]["ingress"] and THEIRS not in cloud["metadata"]["annotations"]
    site.api.delete("Service", "cloud", site.namespace)


def go_back(site, uninstall_step):
    site.service("newer", selector={"app": "web"}, ipFamilyPolicy="RequireDualStack", **site.class_field)
    site.ips["newer"] = site.wait_addresses("newer", 2)
    for ip in site.ips["newer"]:
        site.wait_served(ip)
    with site.traffic():
        annotate_services(site)
        site.follow(RETURN, 2)
        site.wait_running("kube-vip")
        site.announce()
        site.follow(RETURN, uninstall_step)
        site.wait(lambda: not site.cluster.pods(SYSTEM), 60, "the deletion of all pods")
        assert site.has_all_ips()
        site.cluster.client().flush_neighbors()
        for ip, _ in site.targets():
            assert site.wait_single_owner(ip) is site.holder
    site.follow(RETURN, 6)
    site.wait_running("kube-vip-cloud-provider")


@chart.requires_helm()
@pytest.mark.parametrize("shell, lb_class, install_metallb_c, uninstall_step", [
    ("zsh", "", install_with_manifest, 4),
    ("bash", "kube-vip.io/kube-vip-class", install_with_helm, 5),
], ids=["manifest", "helm"])
def test_there_and_back(shell, lb_class, install_metallb_c, uninstall_step, tmp_path):
    with Cluster(nodes=2, images={"metallb-c": product_image(), **helper_images()}, faults=False) as cluster:
        site = Site(cluster, shell, lb_class, tmp_path)
        populate(site)
        move(site, install_metallb_c)
        go_back(site, uninstall_step)
