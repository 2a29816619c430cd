# SPDX-License-Identifier: Apache-2.0
"""Interoperability of the gossip engine with Go memberlist and Serf, over real sockets."""

import contextlib
import json
import os
import pathlib
import resource
import subprocess
import time

import pytest

from tests.cluster.markers import requires_root
from tests.support.gossip.peers import Net

pytestmark = requires_root

KEY = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
KEY2 = "101112131415161718191a1b1c1d1e1f000102030405060708090a0b0c0d0e0f"
SOAK = bool(os.environ.get("METALLB_SOAK"))


@pytest.fixture
def net():
    with Net() as network:
        yield network


def keyfile(tmp_path, *keys):
    path = tmp_path / f"keys-{len(keys)}"
    path.write_text("".join(f"hex:{k}\n" for k in keys))
    return str(path)


def wait_members(a, b, names, seconds=15):
    a.wait_alive(names, seconds)
    b.wait_alive(names, seconds)


@pytest.mark.parametrize("compress", [True, False], ids=["compressed", "plain"])
@pytest.mark.parametrize("initiator", ["own", "go"])
def test_join_both_ways(net, initiator, compress):
    go = net.go("go1", "127.0.0.2", f"-compress={'true' if compress else 'false'}")
    engine = net.native("own1", "127.0.0.1", *([] if compress else ["-nocompress"]))
    if initiator == "own":
        engine.send("join 127.0.0.2:7946")
    else:
        go.send("join 127.0.0.1:7946")
    wait_members(engine, go, {"go1", "own1"})
    assert engine.count("drop") == 0, engine.events


def test_wildcard_bind_address(net):
    """Like Go memberlist, the engine advertises a routable address."""
    net.run("ip", "link", "add", "a0", "type", "veth", "peer", "name", "a1")
    for args in ("addr add 10.9.8.7/24 dev a0", "link set a0 up", "link set a1 up", "route add default dev a0"):
        net.run("ip", *args.split())
    engine = net.native("own1", "0.0.0.0")
    go = net.go("go1", "127.0.0.2", "-port", "7950", "-join", "10.9.8.7:7946")
    wait_members(engine, go, {"go1", "own1"})
    before = go.count("members")
    go.send("members")
    go.wait(lambda p: p.count("members") > before, 10, "members")
    assert "10.9.8.7" in json.dumps([e for e in go.events if e["event"] == "members"][-1])


def test_encrypted_and_wrong_key(net, tmp_path):
    go = net.go("go1", "127.0.0.2", "-keyfile", keyfile(tmp_path, KEY))
    engine = net.native("own1", "127.0.0.1", "-key", KEY, "-join", "127.0.0.2:7946")
    wait_members(engine, go, {"go1", "own1"})
    wrong_key = net.native("own2", "127.0.0.3", "-key", KEY2, "-join", "127.0.0.2:7946")
    wrong_key.wait(lambda p: p.count("joined") == 1, 15, "the result of the join")
    assert wrong_key.count("joined", error="") == 0
    time.sleep(1)
    wait_members(engine, go, {"go1", "own1"}, 1)


INCOMPLETE_STREAMS = """
import socket, struct, time
peers = [socket.create_connection(("127.0.0.1", 7946)) for _ in range(4)]
for peer in peers:
    peer.sendall(b"\\n" + struct.pack("!I", 20 << 20))
for _ in range((12 << 20) >> 16):
    for peer in list(peers):
        try:
            peer.sendall(bytes(1 << 16))
        except OSError:
            peers.remove(peer)
print("held", flush=True)
time.sleep(60)
"""


def test_incomplete_streams_are_bounded(net, tmp_path):
    """Four clients start 20 MB messages and never finish them. Buffering is bounded and gossip continues."""
    engine = net.native("own1", "127.0.0.1", "-key", KEY)
    with stalled_connections(net, script=INCOMPLETE_STREAMS):
        engine.wait(lambda p: p.count("drop", why="stream buffer limit exceeded"), 10, "drop")
    go = net.go("go1", "127.0.0.2", "-keyfile", keyfile(tmp_path, KEY), "-join", "127.0.0.1:7946")
    wait_members(engine, go, {"go1", "own1"})


IDLE = """
import socket, sys, time
held = []
for _ in range(int(sys.argv[1])):
    peer = socket.create_connection(("127.0.0.1", 7946))
    if len(sys.argv) > 2:
        peer.sendall(b"\\n" + (20 << 20).to_bytes(4, "big") + bytes((20 << 20) - 10))
    held.append(peer)
print("held", flush=True)
time.sleep(60)
"""


@contextlib.contextmanager
def stalled_connections(net, *args, script=IDLE):
    """Holds idle or incomplete connections open to own1, the member that runs our gossip engine."""
    argv = ["ip", "netns", "exec", net.name, "/usr/bin/python3", "-c", script, *args]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout.readline() == "held\n"
            yield
        finally:
            process.kill()


@pytest.mark.parametrize("args", [["200"], ["2", "large"]], ids=["idle", "large"])
def test_stalled_connections_do_not_block_joins(net, tmp_path, args):
    """Joins succeed in both directions although the connection limit or the buffer limit is exhausted."""
    engine = net.native("own1", "127.0.0.1", "-key", KEY)
    go = [net.go(f"go{i}", f"127.0.0.1{i}", "-keyfile", keyfile(tmp_path, KEY)) for i in (1, 2)]
    with stalled_connections(net, *args):
        engine.send("join 127.0.0.11:7946")
        wait_members(engine, go[0], {"go1", "own1"}, 5)
        go[1].send("join 127.0.0.1:7946")
        wait_members(engine, go[1], {"go1", "go2", "own1"}, 5)


def test_file_descriptor_exhaustion(net):
    """Without free descriptors, the engine does not spin on accept()."""
    engine = net.native("own1", "127.0.0.1")
    pid = engine.process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (12, limits[1]))
    with stalled_connections(net, "40"):
        before = cpu_seconds(pid)
        time.sleep(2)
        assert cpu_seconds(pid) - before < 0.5
    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    go = net.go("go1", "127.0.0.2", "-join", "127.0.0.1:7946")
    wait_members(engine, go, {"go1", "own1"})


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def test_key_rotation_in_flight(net, tmp_path):
    go = net.go("go1", "127.0.0.2", "-keyfile", keyfile(tmp_path, KEY))
    engine = net.native("own1", "127.0.0.1", "-key", KEY, "-join", "127.0.0.2:7946")
    wait_members(engine, go, {"go1", "own1"})
    for step in ("addkey", "usekey"):
        for peer in (engine, go):
            peer.send(f"{step} {KEY2 if peer is engine else 'hex:' + KEY2}")
            time.sleep(0.5)
    for peer in (engine, go):
        peer.send(f"rmkey {KEY if peer is engine else 'hex:' + KEY}")
    late = net.native("own2", "127.0.0.3", "-key", KEY2, "-join", "127.0.0.1:7946")
    for peer in (engine, go, late):
        peer.wait_alive({"go1", "own1", "own2"}, 15)
    assert go.count("leave") == 0 and engine.count("leave") == 0


def test_crash_and_leave_seen_both_ways(net):
    go = net.go("go1", "127.0.0.2")
    engine = [net.native(f"own{i}", f"127.0.0.{10 + i}", "-join", "127.0.0.2:7946") for i in (1, 2, 3)]
    for peer in (go, *engine):
        peer.wait_alive({"go1", "own1", "own2", "own3"}, 15)
    engine[0].send("leave")
    go.wait(lambda p: p.count("leave") == 1, 3, "leave of own1")
    engine[1].wait(lambda p: p.count("leave", name="own1") == 1, 3, "leave of own1")
    engine[2].kill()
    go.wait(lambda p: p.count("leave") == 2, 40, "death of own3")
    engine[1].wait(lambda p: p.count("leave", name="own3") == 1, 40, "death of own3")
    go.kill()
    engine[1].wait(lambda p: p.count("leave", name="go1") == 1, 40, "death of go1")
    assert engine[1].alive() == {"own2"}


def test_restart_with_the_same_address(net):
    go = net.go("go1", "127.0.0.2")
    engine = net.native("own1", "127.0.0.1", "-join", "127.0.0.2:7946")
    wait_members(engine, go, {"go1", "own1"})
    engine.kill()
    restarted = net.native("own1", "127.0.0.1", "-join", "127.0.0.2:7946")
    wait_members(restarted, go, {"go1", "own1"})
    time.sleep(8)  # longer than the suspicion timeout of the previous incarnation
    wait_members(restarted, go, {"go1", "own1"}, 1)


def replies(engine, name, to, expected):
    """Sends a gossip ping to member `name` at the IP `to`, and returns the set of results. Waits up to 10 s for the
    `expected` results, and another 0.5 s for unexpected ones.
    """
    before = len(engine.events)
    deadline = time.monotonic() + 10
    engine.send(f"ping {name} {to}:7946")

    def received():
        return {event[name] for event in engine.events[before:] if event["event"] == "pinged"}

    while not expected <= received() and time.monotonic() < deadline:
        time.sleep(0.05)
    time.sleep(0.5)
    return received()


def test_ping_on_demand(net):
    """Go memberlist acknowledges a ping from a non-member over UDP or TCP. A hung or absent peer sends no reply."""
    go, engine = net.go("go1", "127.0.0.2"), net.native("own1", "127.0.0.1")
    assert "ack" in replies(engine, "go1", "127.0.0.2", {"ack"})
    assert replies(engine, "go1", "127.0.0.3", set()) == set()
    net.run("nft", "-f", "-", input="table inet t { chain c { type filter hook input priority 0; udp dport 7946 drop; }\n }\n", text=True)
    assert replies(engine, "go1", "127.0.0.2", {"ack"}) == {"ack"}
    os.kill(go.process.pid, 19)
    os.waitid(os.P_PID, go.process.pid, os.WSTOPPED | os.WNOWAIT)  # the threads stop asynchronously
    assert replies(engine, "go1", "127.0.0.2", set()) == set()
    os.kill(go.process.pid, 18)


def test_frozen_process_refutes(net):
    go = [net.go(f"go{i}", f"127.0.0.{20 + i}", "-join", "127.0.0.21:7946") for i in (1, 2)]
    engine = net.native("own1", "127.0.0.1", "-join", "127.0.0.21:7946")
    for peer in (*go, engine):
        peer.wait_alive({"go1", "go2", "own1"}, 15)
    pid = engine.process.pid
    os.kill(pid, 19)
    time.sleep(2.5)
    os.kill(pid, 18)
    time.sleep(6)
    for peer in (*go, engine):
        peer.wait_alive({"go1", "go2", "own1"}, 1)
    assert all(p.count("leave") == 0 for p in (*go, engine))


def test_loss_without_false_death(net):
    """No member is declared dead under 5% packet loss."""
    n_own, n_go, seconds = (5, 15, 300) if SOAK else (3, 5, 20)
    net.run(
        "nft",
        "-f",
        "-",
        input="table inet t { chain c { type filter hook input priority 0;"
        " meta l4proto udp numgen random mod 100 < 5 drop\n }\n }\n",
        text=True,
    )
    first = net.go("go1", "127.0.1.1")
    peers = [first]
    for i in range(2, n_go + 1):
        peers.append(net.go(f"go{i}", f"127.0.1.{i}", "-join", "127.0.1.1:7946"))
    for i in range(1, n_own + 1):
        peers.append(net.native(f"own{i}", f"127.0.2.{i}", "-join", "127.0.1.1:7946"))
    names = {f"go{i}" for i in range(1, n_go + 1)} | {f"own{i}" for i in range(1, n_own + 1)}
    # Gossip occasionally misses a member; the push/pull sync every 30 s repairs that.
    for peer in peers:
        peer.wait_alive(names, 90)
    time.sleep(seconds)
    for peer in peers:
        peer.wait_alive(names, 5)
        assert peer.count("leave") == 0, (peer, [e for e in peer.events if e["event"] == "leave"])


def serf_members(net, rpc):
    out = net.run(
        "serf", "members", f"-rpc-addr={rpc}", "-format=json", capture_output=True, text=True
    ).stdout
    return {m["name"]: m["status"] for m in json.loads(out)["members"]}


def test_serf(net):
    """Serf uses delegate version 5 and sends user messages, which are counted and ignored."""
    rpc = "127.0.0.2:7373"
    agent = subprocess.Popen(
        ["ip", "netns", "exec", net.name, "serf", "agent", "-node=serf1", "-bind=127.0.0.2:7946"]
        + [f"-rpc-addr={rpc}"],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        time.sleep(1.5)
        engine = net.native("own1", "127.0.0.1", "-dvsn", "2,5,4", "-join", "127.0.0.2:7946")
        engine.wait_alive({"own1", "serf1"}, 15)
        end = time.monotonic() + 10
        while serf_members(net, rpc).get("own1") != "alive":
            assert time.monotonic() < end, serf_members(net, rpc)
            time.sleep(0.3)
        net.run("serf", "event", f"-rpc-addr={rpc}", "hello", "world", stdout=subprocess.DEVNULL)
        engine.wait(lambda p: p.count("drop", why="user message"), 10, "user message counted")
        assert engine.alive() == {"own1", "serf1"}
    finally:
        agent.terminate()
        agent.wait()
