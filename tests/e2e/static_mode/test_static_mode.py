# SPDX-License-Identifier: Apache-2.0
"""The static mode on a real kernel. tests/sim/static_sim.c checks the elections and their timing."""

import contextlib
import json
import os
import shutil
import subprocess
import time

import pytest
import yaml

from tests.cluster.procs import Process, wait_until
from tests.cluster.real import assets_directory
from tests.e2e.static_mode.static_lab import (  # noqa: F401
    API_PORT, TIMEOUT, UNAUTHORIZED, VIPS, connect, get, net_fixture, new_key, open_idle_connections, served_by,
)
from tests.kubeadm import docs
from tests.support.bgp.routers import ASN, Frr


def assert_reset(connections):
    """Asserts that each connection is reset or closed. The clients only read, like a Kubernetes watch, so the read
    times out if no reset arrives.
    """
    for connection in connections:
        with contextlib.closing(connection), contextlib.suppress(ConnectionError):
            assert connection.sock.recv(1) == b""


def test_vip_is_not_a_node_address(net):
    cp1, cp2, _ = net.start(only_first_ready=True)
    for ns in net.client, cp1.ns, cp2.ns:
        net.wait_served(cp1, ns)
    links = json.loads(cp1.ns.run(["ip", "-j", "address"]).stdout)
    assert not {address["local"] for link in links for address in link["addr_info"]} & set(VIPS)
    for destination in cp2.addresses + VIPS:
        with contextlib.closing(connect(cp1.ns, destination)) as connection:
            assert connection.sock.getsockname()[0] in cp1.addresses + ["127.0.0.1"]
    for sample in 'vip_owner{ip="192.0.2.10",node="cp1"} 1', 'api_server_state{node="cp1",state="Ready"} 1':
        wait_until(lambda: f"metallb_static_{sample}" in cp2.fetch("/metrics"), TIMEOUT, sample)


def test_member_that_never_ran_is_not_restarting(net):
    net.configure(members=[{"name": m.name, "address": m.addresses[0]} for m in net.members])
    cp1 = net.members[0]
    cp1.speaker.start()
    cp1.wait_status("vips", "state", ["Owner", "Owner"])
    assert sorted(cp1.status("members", "state")) == ["Unknown", "Unknown", "Up"]


def test_nothing_listens_on_the_vip(net):
    cp1, _, _ = net.start(only_first_ready=True)
    net.wait_served(cp1)

    def curl_status(ip):
        return net.client.run(["curl", "-gsm5", f"http://{f'[{ip}]' if ':' in ip else ip}:7950/status"], check=False).returncode

    assert curl_status(cp1.addresses[0]) == 0
    assert [curl_status(vip) for vip in VIPS] == [7] * len(VIPS)  # 7: connection refused
    sockets = [line.split()[4] for line in cp1.ns.run(["ss", "-Hlntup"]).stdout.splitlines() if '"speaker"' in line]
    assert {local.rpartition(":")[0] for local in sockets} == {cp1.addresses[0], "127.0.0.1"}


def test_clients_are_reset_after_a_move(net):
    cp1, cp2, cp3 = net.start(only_first_ready=True)
    connections = open_idle_connections([net.client, cp1.ns, cp2.ns], cp1)
    cp1.failed_check, cp2.failed_check = "ping", None
    assert_reset(connections)
    net.wait_served(cp2)
    net.wait_served(cp2, cp1.ns)

    connections = open_idle_connections([net.client, cp1.ns, cp3.ns], cp2)
    # Wait until cp3 knows the open connections of the owner, cp2. The owner sends them at least once during a
    # configuration reload, so cp3 has them by the time it reports the mismatch in `vips`.
    cp2.configure({**net.config, "vips": [*VIPS, "192.0.2.11"]})
    cp3.wait_problem("cp2 has a different value for vips")
    cp1.stop_api()
    wait_until(lambda: "Down" in cp3.status("members", "apiServer"), TIMEOUT, "cp3 as the only successor")
    net.bridge.port_block(cp2.port, True)
    assert_reset(connections)
    net.wait_served(cp3)


@pytest.mark.full
def test_shutdown_lets_open_connections_finish(net):
    cp1, cp2, _ = net.start(only_first_ready=True, drainPeriod="15s")
    connections = open_idle_connections([net.client], cp1)
    cp1.failed_check = "shutdown"
    net.wait_served(cp2)
    assert [get(connection) for connection in connections] == ["cp1", "cp1"]
    assert_reset(connections)
    net.wait_served(cp2)
    wait_until(lambda: not cp2.ns.run(["nft", "list", "tables"]).stdout, TIMEOUT, "rules deleted")


@pytest.mark.full
def test_restart_moves_nothing(net):
    cp1, cp2, _ = net.start(members=[{"name": m.name, "address": m.addresses[1]} for m in net.members])
    connections = open_idle_connections([net.client, cp1.ns], cp1)
    for stop in cp1.speaker.stop, cp1.speaker.kill:
        stop()
        cp2.wait_status("vips", "state", ["Proxy", "Proxy"])
        net.client.ip("neigh flush all")
        assert [served_by(net.client, vip) for vip in VIPS] == ["cp1", "cp1"]
        cp1.speaker.start()
        cp2.wait_status("vips", "state", ["Backup", "Backup"])
        assert {get(connection) for connection in connections} == {"cp1"}
    cp1.speaker.kill()
    cp1.stop_api()
    net.wait_served(cp2)
    assert "Restarting" in cp2.status("members", "state"), "the grace period must not delay this takeover"


@pytest.mark.full
def test_vip_expires_after_kill(net):
    cp1, cp2, _ = net.start(restartGracePeriod="2s")
    connections = open_idle_connections([net.client], cp1)
    time.sleep(5)  # Longer than the initial lifetime of the VIPs' local routes, so the speaker must have renewed it.
    assert all(map(cp1.is_local, VIPS))
    cp1.speaker.kill()
    wait_until(lambda: not any(map(cp1.is_local, VIPS)), TIMEOUT, "lease expiry")
    assert_reset(connections)
    net.wait_served(cp2)
    net.wait_served(cp2, cp1.ns)


@pytest.mark.full
def test_conflict_and_wrong_key(net):
    cp1, cp2, _ = net.members
    net.client.ip(f"address add {VIPS[0]}/32 dev eth0", f"address add {VIPS[1]}/128 dev eth0 nodad")
    net.configure()
    cp2.speaker.start()
    for vip in VIPS:
        cp2.wait_problem(f"VIP {vip} is in use by 02:00:00:00:00:01 on interface eth0")
        assert not cp2.is_local(vip)
    net.client.ip(f"address del {VIPS[0]}/32 dev eth0", f"address del {VIPS[1]}/128 dev eth0")
    net.wait_served(cp2)

    cp1.key_file.write_text(new_key())
    cp1.speaker.start()
    cp1.wait_problem("heartbeats from cp2 fail authentication")
    cp2.wait_problem("heartbeats from cp1 fail authentication")
    cp1.wait_status("vips", "state", ["Conflict", "Conflict"])
    cp1.key_file.write_text(net.key)
    cp1.wait_status("vips", "owner", ["cp2", "cp2"])
    cp1.wait_status("problems", "type", [])


@pytest.mark.full
def test_member_that_has_the_address_becomes_the_owner(net):
    """A member already has the VIP on its interface, as during a migration from keepalived or kube-vip."""
    cp1, cp2, _ = net.members
    cp2.ns.ip(f"address add {VIPS[0]}/32 dev eth0", f"address add {VIPS[1]}/128 dev eth0 nodad")
    connections = open_idle_connections([net.client], cp2)
    net.configure()
    cp1.speaker.start()
    cp1.wait_status("vips", "state", ["Conflict", "Conflict"])
    cp2.speaker.start()
    cp1.wait_status("vips", "owner", ["cp2", "cp2"])
    cp2.ns.ip(f"address del {VIPS[0]}/32 dev eth0", f"address del {VIPS[1]}/128 dev eth0")
    assert [get(connection) for connection in connections] == ["cp2", "cp2"]


@pytest.mark.full
def test_reload(net):
    cp1, cp2, _ = net.start()
    cp1.configure({**net.config, "vips": ["192.0.2.300"]})
    error = 'cp1.yaml: line 2: vips[0]: "192.0.2.300" is not an IP address'
    cp1.wait_problem(error)
    assert served_by(net.client, VIPS[0]) == "cp1"
    rejected = cp1.ns.run([*cp1.speaker.argv, "--log-format=json"], check=False)
    assert rejected.returncode == 1 and error in json.loads(rejected.stdout.splitlines()[-1])["error"]
    cp1.config_file.unlink()
    os.mkfifo(cp1.config_file)
    cp1.wait_problem("cp1.yaml: not a regular file")
    cp1.config_file.unlink()
    cp1.configure({**net.config, "port": 7000})
    cp1.wait_problem("port: restart the speaker")
    cp1.configure({**net.config, "vips": [*VIPS, "192.0.2.11"]})
    cp2.wait_problem("cp1 has a different value for vips")
    net.configure(vips=["192.0.2.11"])
    net.wait_served(cp1)
    wait_until(lambda: not any(m.is_local(vip) for m in net.members for vip in VIPS), TIMEOUT, "old VIPs removed")
    cp2.wait_status("problems", "type", [])


@pytest.mark.full
def test_blocked_port_falls_back_to_ethernet(net):
    rules = "table inet f { chain c { type filter hook input priority 0; udp dport 7950 drop; }; }\n"
    net.members[0].ns.run(["nft", "-f", "-"], input=rules)
    cp1, cp2, _ = net.start()
    cp1.wait_problem("heartbeats from cp2 do not arrive on UDP port 7950")
    assert cp2.status("vips", "owner") == ["cp1", "cp1"]


@pytest.mark.full
def test_hung_server_loses_to_one_that_rejects_the_check(net):
    cp1, cp2, cp3 = net.start(only_first_ready=True)
    cp1.failed_check = cp2.failed_check = UNAUTHORIZED
    wait_until(lambda: cp3.status("members", "apiServer").count("Unauthorized") == 2, TIMEOUT, "two 401s")
    cp1.wait_problem("the API server rejects anonymous requests for /readyz")
    cp1.hung = True
    net.wait_served(cp2)


def start_real_api_server(net, member, stack):
    """Replaces a member's fake API server with kube-apiserver, which rejects anonymous requests and knows the token "secret"."""
    member.stop_api()
    net.pki.issue("real", "kube-apiserver", hosts=["kubernetes.default.svc"])
    path = net.pki.path
    path("tokens.csv").write_text("secret,metallb-vip,1\n")
    for name, *flags in [
        ("etcd", f"--data-dir={path('etcd')}", "--listen-client-urls=http://127.0.0.1:2379",
         "--advertise-client-urls=http://127.0.0.1:2379"),
        ("kube-apiserver", "--anonymous-auth=false", "--authorization-mode=RBAC", "--etcd-servers=http://127.0.0.1:2379",
         f"--secure-port={API_PORT}", f"--advertise-address={member.addresses[0]}", "--service-cluster-ip-range=10.96.0.0/24",
         f"--tls-cert-file={path('real.crt')}", f"--tls-private-key-file={path('real.key')}",
         f"--client-ca-file={path('ca.crt')}", f"--token-auth-file={path('tokens.csv')}",
         f"--service-account-key-file={path('sa.pub')}", f"--service-account-signing-key-file={path('sa.key')}",
         "--service-account-issuer=https://kubernetes.default.svc"),
    ]:
        process = Process(name, [assets_directory() / name, *flags], member.ns, path(f"{name}.log"))
        stack.callback(process.kill)
        process.start()


@pytest.mark.full
def test_credentials_with_a_real_api_server(net, tmp_path):
    cp1, guide = net.members[0], ("how-to/control-plane-vip", "Authenticate the health check")
    files = tmp_path / "metallb-vip"
    files.mkdir()

    def localize(text):
        return text.replace("/etc/metallb-vip", str(files))

    def issue(commands):
        subprocess.run(["bash", "-ec", localize(commands)], check=True, env={**os.environ, "CA": str(tmp_path / "ca")})

    def wait_state(state):
        wait_until(lambda: cp1.status("members", "apiServer") == [state], 5 * TIMEOUT, state)

    with contextlib.ExitStack() as stack:
        start_real_api_server(net, cp1, stack)
        net.configure(members=net.config["members"][:1])
        cp1.speaker.start()
        wait_state("Unauthorized")

        net.configure(**yaml.safe_load(localize(docs.yaml_example(*guide))))
        cp1.wait_problem(f"failed to use the credentials in healthCheck: cannot read {files}")
        issue("\n".join(docs.commands(*guide)).replace("-days 365", "-days 0"))
        cp1.wait_problem("the API server rejects the credentials in healthCheck")  # The certificate has expired.
        issue("\n".join(docs.commands(*guide)))
        wait_state("Ready")
        cp1.wait_status("problems", "type", [])

        (files / "token").write_text("wrong\n")
        shutil.copy(tmp_path / "api.crt", files / "ca.crt")
        net.configure(healthCheck={"tokenFile": str(files / "token"), "caFile": str(files / "ca.crt")})
        cp1.wait_problem("failed to use the credentials in healthCheck")  # The server is not trusted with the token.
        shutil.copy(tmp_path / "ca.crt", files / "ca.crt")
        cp1.wait_problem("the API server rejects the credentials in healthCheck")
        (files / "token").write_text("secret\n")
        wait_state("Ready")
    wait_state("Down")


@pytest.mark.full
def test_single_member_needs_no_carrier(net):
    cp1 = net.members[0]
    net.bridge.port_set(cp1.port, False)
    net.configure(members=net.config["members"][:1])
    cp1.speaker.start()
    net.wait_served(cp1, cp1.ns)
    net.bridge.port_set(cp1.port, True)
    net.wait_served(cp1)
    cp1.wait_status("problems", "type", [])
    connections = open_idle_connections([cp1.ns], cp1)
    net.bridge.port_set(cp1.port, False)
    cp1.wait_status("problems", "type", ["LinkDown", "LinkDown"])
    assert [get(connection) for connection in connections] == ["cp1", "cp1"]


@pytest.mark.full
def test_more_interfaces_than_the_soft_limit_of_open_files(net):
    cp1 = net.members[0]
    for number in range(40):
        cp1.ns.ip(f"link add a{number} up type veth peer name b{number}", f"link set b{number} up")
    cp1.speaker.argv[:0] = ["prlimit", "--nofile=64:1024", "--"]
    net.configure(members=net.config["members"][:1])
    cp1.speaker.start()
    net.wait_served(cp1)
    cp1.wait_status("vips", "state", ["Owner", "Owner"])
    assert len(cp1.ns.run(["ss", "-H", "--packet", "--all"]).stdout.splitlines()) > 80


@pytest.mark.full
def test_bgp(net):
    neighbors = []
    for member, entry in zip(net.members, net.config["members"]):
        entry["bgpSourceAddress"] = member.addresses[0] + "5"
        member.ns.ip(f"address add {entry['bgpSourceAddress']}/24 dev eth0")
        neighbors.append({"address": entry["bgpSourceAddress"], "asn": 65001, "families": "4"})
        neighbors.append({"address": member.addresses[1], "asn": 65001, "families": "6"})
    peers = [{"peerAddress": ip, "peerASN": ASN, "myASN": 65001} for ip in ("192.0.2.100", "2001:db8::100")]
    with contextlib.closing(Frr(net.client, neighbors)) as router:
        router.start()
        cp1, cp2, cp3 = net.start(vips=["198.51.100.1", "2001:db8:1::1"], bgpPeers=peers, restartGracePeriod="60s")
        net.wait_served(cp1)
        cp1.speaker.stop()
        wait_until(lambda: router.route("198.51.100.1/32")["stale"], TIMEOUT, "graceful restart")
        assert served_by(net.client, "198.51.100.1") == "cp1"
        cp1.speaker.start()
        wait_until(lambda: not router.route("198.51.100.1/32")["stale"], TIMEOUT, "route refresh")
        cp3.failed_check = "shutdown"
        cp1.wait_status("bgpPeers", "state", ["Established", "Established"])
        assert cp1.status("bgpPeers", "source") == ["192.0.2.15", cp1.addresses[1]]
        assert cp1.status("bgpPeers", "defaultSource") == cp1.addresses
        wait_until(lambda: "ShuttingDown" in cp1.status("members", "apiServer"), TIMEOUT, "cp3 shutting down")
        cp1.failed_check = "shutdown"
        net.wait_served(cp2)
        cp3.failed_check = None
        net.bridge.port_block(cp2.port, True)
        net.wait_served(cp3)
