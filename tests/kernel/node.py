# SPDX-License-Identifier: Apache-2.0
"""The virtual machine as a second node of a lightweight cluster.

Emulation is slow, so the guest runs only the speaker and kube-proxy, and this module does the kubelet's part.
The control plane, the operator, the backends and the clients run on the host.

    eth0, eth1   on the LAN; members of the active-backup bond0, which has the node IPs
    eth2         on the LAN; free for a test
    eth3, eth4   for a direct link to a client; see attach()
"""

import base64
import re
import shlex
import shutil

from tests.cluster.images import build_directory, find_program
from tests.e2e.bgp.bgp_lab import speakers_on
from tests.e2e.lab import SYSTEM
from tests.kernel.vm import TIMEOUT_S
from tests.support import crashes

NICS = 5
READY = [{"type": "Ready", "status": "True"}]


class GuestNode:
    def __init__(self, cluster, vm, ipv6=True):
        self.cluster = cluster
        self.run = vm.run
        self.stall = vm.stall
        self.plan = cluster.plan.node(len(cluster.nodes) + 1)
        self.name = self.plan.name
        self.addresses = [self.plan.ip4, self.plan.ip6] if ipv6 else [self.plan.ip4]
        self.mac = f"{cluster.plan.mac_prefix}:ff:01"
        self.state = cluster.state / "nodes/guest"
        self._proxy_mode = self._proxy_pid = None
        self._chroot, self._env, self.speaker_pid = [], [], None

    def wait(self, condition, what):
        return self.cluster.wait_for(condition, 120, what, interval=0.5)

    def join(self, image=None):
        """Registers the guest as a Node, or replaces the previous guest, and starts its speaker from the build
        directory or an unpacked `image`. Stops kube-controller-manager, which would mark the Node NotReady because no
        kubelet renews the Node's Lease.
        """
        self._configure_network()
        addresses = self.addresses
        labels = {"kubernetes.io/hostname": self.name, "kubernetes.io/os": "linux"}
        status = {
            "addresses": [{"type": "InternalIP", "address": ip} for ip in addresses],
            "capacity": {"cpu": "1", "memory": "1Gi", "pods": "2"},
            "conditions": READY,
        }
        api = self.cluster.api
        if api.get("Node", self.name):
            api.patch("Node", self.name, {"status": status}, None, "status")
        else:
            api.create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": self.name, "labels": labels}, "status": status})
            self.wait(lambda: speakers_on(self.cluster, self), "a speaker Pod for the guest")
            self.cluster.control_plane.stop_controllers()
        (pod,) = speakers_on(self.cluster, self)
        status = {"phase": "Running", "podIP": addresses[0], "podIPs": [{"ip": ip} for ip in addresses], "conditions": READY}
        api.patch("Pod", pod["metadata"]["name"], {"status": status}, SYSTEM, "status")
        self._write_volumes(pod)
        if image:
            shutil.copytree(image, self.state / "image", symlinks=True)
            self.run(f"cp -r {self.state}/image /", f"cp -r {self.state}/volumes/* /image", "mkdir -p /image/proc /image/dev /image/var",
                     "ln -s /run /image/var/run", "mount -t proc proc /image/proc", "mount --bind /dev /image/dev")
            self._chroot = ["chroot", "/image"]
        else:
            programs = (shlex.quote(str(find_program(build_directory(), name))) for name in ("speaker", "metallb-helper"))
            self.run(f"cp {' '.join(programs)} /", f"cp -r {self.state}/volumes/* /")
        self._start_speaker(pod)

    def _configure_network(self):
        other = self.cluster.nodes[0].plan
        self.run(
            "sysctl net.ipv4.ip_forward=1",
            "sysctl net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.default.send_redirects=0",
            "ip link set lo up",
            f"ip link add bond0 address {self.mac} up type bond mode active-backup miimon 100",
            "ip link set eth0 master bond0",
            "ip link set eth1 master bond0",
            f"ip address add {self.plan.ip4}/16 dev bond0",
            f"ip route add {other.pod_cidr4} via {other.ip4}",
        )
        if self.plan.ip6 in self.addresses:
            self.run(
                "sysctl net.ipv6.conf.all.forwarding=1",
                f"ip address add {self.plan.ip6}/64 dev bond0 nodad",
                f"ip route add {other.pod_cidr6} via {other.ip6}",
            )
        self.cluster.lan.ns.ip(*(f"link set tap{i} master br0 up" for i in range(3)))

    def _write_volumes(self, pod):
        cluster, account = self.cluster, "run/secrets/kubernetes.io/serviceaccount"
        bound = "--bound-object-kind=Pod", f"--bound-object-name={pod['metadata']['name']}"
        files = {
            f"{account}/token": cluster.kubectl("create", "token", "-n", SYSTEM, pod["spec"]["serviceAccountName"], *bound).encode(),
            f"{account}/ca.crt": cluster.pki.path("ca.crt").read_bytes(),
            "etc/ml_secret_key/secretkey": base64.b64decode(cluster.get("Secret", "memberlist", SYSTEM)["data"]["secretkey"]),
            "etc/metallb/excludel2.yaml": cluster.get("ConfigMap", "metallb-excludel2", SYSTEM)["data"]["excludel2.yaml"].encode(),
        }
        for name, data in files.items():
            path = self.state / "volumes" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)

    def _start_speaker(self, pod):
        """Starts the speaker in the guest with the arguments, environment and capabilities from the spec of `pod`."""
        container, plan = pod["spec"]["containers"][0], self.cluster.plan
        fields = {
            "metadata.name": pod["metadata"]["name"],
            "metadata.namespace": SYSTEM,
            "spec.nodeName": self.name,
            "status.podIP": self.plan.ip4,
            "status.podIPs": ",".join(self.addresses),
        }
        env = [f"KUBERNETES_SERVICE_HOST={plan.control4}", f"KUBERNETES_SERVICE_PORT={plan.api_port}", "OPENSSL_CONF=/dev/null"]
        for item in container["env"]:
            value = fields[item["valueFrom"]["fieldRef"]["fieldPath"]] if "valueFrom" in item else item.get("value", "")
            env.append(f"{item['name']}={value}")
        added = container["securityContext"]["capabilities"]["add"] + ["SYS_CHROOT"] * bool(self._chroot)
        bounds = "--bounding-set=-all" + "".join(f",+{name.lower()}" for name in added)
        self._env = ["env", *env]
        self.speaker_pid = self._spawn("speaker", [*self._env, "setpriv", bounds, *self._chroot, "/speaker", *container["args"]])

    def start_program(self, name, *args):
        """Starts another program of the image, with the speaker's environment and token. Returns its pid in the guest."""
        return self._spawn(name, [*self._env, f"NODE_NAME={self.name}", *self._chroot, f"/{name}", *args])

    def log(self, name="speaker"):
        return (self.state / f"{name}.log").read_text()

    def _spawn(self, name, argv):
        """Starts a background process and returns its pid in the guest. The exit of one of our programs goes to the exit journal."""
        journal = self.state / crashes.JOURNAL if crashes.is_daemon(name) else "/dev/null"
        entry = shlex.quote(f'{{"name": "{name} in the virtual machine", "status": %d}}\\n')
        start = f"{shlex.join(map(str, argv))} >{self.state}/{name}.log 2>&1 & echo $!"
        return int(self.run(f"echo $( (set +e; {start}; exec >/dev/null 2>&1; wait $!; printf {entry} $? >>{journal}) & )"))

    def use_proxy(self, mode, strict_arp=True):
        """Restarts kube-proxy in this mode if necessary, and waits until it has programmed both IP families."""
        if (mode, strict_arp) == self._proxy_mode:
            return
        if self._proxy_pid:
            self.run(f"kill -KILL {self._proxy_pid}")
        argv = [*self.cluster.control_plane.proxy_command(self.plan, mode), f"--ipvs-strict-arp={strict_arp}"]
        self._proxy_pid = self._spawn("kube-proxy", [*argv, f"--metrics-bind-address={self.plan.ip4}:10249"])
        self._proxy_mode = mode, strict_arp

        def synced():
            self.run(f"kill -0 {self._proxy_pid}")
            metrics = self.cluster.client().curl(self.plan.ip4, 10249, "/metrics", timeout=30) or ""
            return len(re.findall(r"^kubeproxy_sync_proxy_rules_last_timestamp_seconds\S* [1-9]", metrics, re.M)) == 2

        self.cluster.wait_for(synced, TIMEOUT_S, f"kube-proxy's rules in {mode} mode", interval=3)

    def use_static_rules(self, vips, pod_ips):
        """Forwards port 80 of the VIPs to a pod. Stands in for kube-proxy, which takes minutes to start in a guest."""
        for family, ip, pod_ip in zip(("ip", "ip6"), self.addresses, pod_ips):
            targets = ", ".join(vip for vip in vips if (":" in vip) == (":" in ip))
            endpoint = f"[{pod_ip}]:8080" if ":" in ip else f"{pod_ip}:8080"
            (self.state / "rules").write_text(f"""table {family} kube-proxy {{
                chain services {{ type nat hook prerouting priority -100; {family} daddr {{ {targets} }} tcp dport 80 dnat to {endpoint}; }}
                chain postrouting {{ type nat hook postrouting priority 100; ct status dnat masquerade; }}
            }}\n""")
            self.run(f"nft -f {self.state}/rules")

    def attach(self, nic, address):
        """Returns a client with this IPv4 address (/24) whose only link leads to the guest's eth<nic>."""
        client = self.cluster.client(f"behind-eth{nic}")
        self.cluster.lan.unplug(client.port)
        self.cluster.lan.ns.ip(f"link set tap{nic} netns {client.ns.path}")
        client.ns.ip(f"link set tap{nic} name eth0", "link set eth0 up", f"address add {address}/24 dev eth0")
        client.ip4 = address
        return client
