# SPDX-License-Identifier: Apache-2.0
"""The dashboard's list of moves in a real browser, compared with the speakers' logs and Events."""

import collections
import concurrent.futures
import contextlib
import signal

from tests.e2e.bgp.bgp_lab import peer, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.cli.dashboard_server import dashboard_process
from tests.e2e.lab import SYSTEM
from tests.support.browser.chromium import Chromium

Entry = collections.namedtuple("Entry", "at subject change node")
CHANGES = {"service announced": "move", "BGP session established": "up", "BGP session down": "down", "BGP session cannot be established": "down"}
CURRENT = "document.getElementById('notice').hidden"
SERVICES = 24


@contextlib.contextmanager
def opened(lab):
    """Yields the dashboard's process and a browser that shows it."""
    with dashboard_process(lab.cluster.kubeconfig) as (command, url), Chromium() as browser:
        browser.open(url)
        yield command, browser


def listed(lab, browser):
    """Returns the page's entries about the lab's Services and its BGPPeer, oldest first."""
    rows = browser.run("""[...document.querySelectorAll('#moves li')].reverse()
                          .map(({children: [time, name, text]}) => [time.dateTime.slice(0, 19), name.textContent, text.textContent])""")
    return [Entry(at, name.split()[-1], text.split()[1] if text.startswith("session") else "move", text.split()[-1])
            for at, name, text in rows if lab.namespace in name]


def logged(lab):
    return [Entry(line["ts"][:19], line.get("service", line.get("peer")), CHANGES[line["msg"]], source.split("/")[0])
            for source, line in lab.log_lines("speaker-")
            if isinstance(line, dict) and line["msg"] in CHANGES and line.get("protocol") != "bgp"]


def check_reported(lab, entries):
    """Each entry needs a log line of its own that is not newer, and the time of an Event of that node."""
    lines = sorted(logged(lab))
    times = {(event["involvedObject"]["name"], event["source"].get("host"), event[field][:19])
             for namespace in (lab.namespace, SYSTEM) for event in lab.api.list("Event", namespace)
             for field in ("firstTimestamp", "lastTimestamp") if event.get(field)}
    for entry in entries:
        line = next((line for line in lines if line[1:] == entry[1:] and line.at <= entry.at), None)
        assert line, f"no speaker has logged {entry}"
        lines.remove(line)
        assert (entry.subject.split("/")[-1], entry.node, entry.at) in times, f"no Event has the time of {entry}"


def wait_entries(lab, browser, count):
    lab.wait(lambda: len(listed(lab, browser)) >= count, 90, f"{count} entries")
    return listed(lab, browser)


def announce_many(lab, browser):
    """Creates layer 2 Services. Returns the node with the most VIPs, and its Services."""
    lab.pool(addresses=[str(lab.cluster.plan.pool4())])
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    for i in range(SERVICES):
        lab.service(f"web-{i}", selector={"app": "web"})
    entries = wait_entries(lab, browser, SERVICES)
    name = collections.Counter(entry.node for entry in entries).most_common(1)[0][0]
    return lab.cluster.node(name), sorted(entry.subject for entry in entries if entry.node == name)


def check_failover(lab, browser, node, moved):
    wait_entries(lab, browser, SERVICES + len(moved))
    browser.wait(f"{CURRENT} && !document.getElementById('services').innerHTML.includes('{node.name}') && "
                 f"document.querySelectorAll('.service:not(.unannounced)').length === {SERVICES}", timeout=120)
    entries = listed(lab, browser)
    check_reported(lab, entries)
    assert sorted(entry.subject for entry in entries[SERVICES:]) == moved
    assert browser.run("document.getElementById('moves').innerText").count(f"{node.name} → ") >= len(moved)


def test_return_of_a_node(lab, router):
    """Both Services have their only pod on the node. The summary counts them for as long as they are down."""
    frr = router(families="4")
    lab.pool(addresses=[str(lab.cluster.plan.pool4())])
    lab.l2()
    lab.backend("web", replicas=1)
    node = lab.cluster.node(lab.cluster.pods(lab.namespace, app="web")[0]["spec"]["nodeName"])
    local, problems = f"{lab.namespace}/local", "document.getElementById('problems').innerText"
    with opened(lab) as (_, browser):
        peer(lab, frr.machine.ip4, lab.namespace)
        lab.service("web")
        lab.service("local", selector={"app": "web"}, externalTrafficPolicy="Local")
        wait_sessions(lab, frr)
        lab.wait(lambda: sum(entry.change != "down" for entry in listed(lab, browser)) >= 5, 30, "two moves and three sessions")
        before = len(listed(lab, browser))
        node.kill()
        browser.wait(f"{problems}.includes('{local} (') && {problems}.includes('/web has no ready pod on a live node')")
        summaries = [browser.run("document.getElementById('problems-count').innerText")]
        node.set_not_ready()
        browser.wait("document.querySelectorAll('.service.noReadyPod').length === 2")
        summaries.append(browser.run("document.getElementById('problems-count').innerText"))
        findings = browser.run(problems)
        node.start()

        def changes(subject):
            return [(entry.change, entry.node) for entry in listed(lab, browser)[before:] if entry.subject == subject]

        browser.wait("document.querySelectorAll('.service.announced').length === 2 && document.querySelectorAll('.dots .up').length === 3", timeout=90)
        lab.wait(lambda: changes(local) and ("up", node.name) in changes(lab.namespace), 30, "the node's return in the list")
        check_reported(lab, listed(lab, browser))
        assert changes(local) == [("move", node.name)]
        assert all("; 2 Services broken" in summary for summary in summaries), summaries
        assert all(f"{lab.namespace}/{name} has no ready pod on a live node" in findings for name in ("web", "local")), findings


def test_failover_while_the_command_is_suspended(lab):
    with opened(lab) as (command, browser):
        node, moved = announce_many(lab, browser)
        command.send_signal(signal.SIGSTOP)
        node.kill()
        browser.wait(f"!{CURRENT}")
        command.send_signal(signal.SIGCONT)
        check_failover(lab, browser, node, moved)


def test_failover_during_an_api_outage(lab):
    with opened(lab) as (_, browser), concurrent.futures.ThreadPoolExecutor() as executor:
        node, moved = announce_many(lab, browser)
        outage = executor.submit(lambda: (browser.wait(f"!{CURRENT}"), node.kill()))
        lab.cluster.restart_api(down_s=8, crash=True)
        outage.result()
        check_failover(lab, browser, node, moved)
