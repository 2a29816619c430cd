# SPDX-License-Identifier: Apache-2.0
"""The dashboard's list of moves in a real browser, compared with the speakers' logs and Events."""

import collections
import concurrent.futures
import contextlib
import datetime
import signal
import time

from tests.e2e.bgp.bgp_lab import peer, replace_speaker, router_fixture, wait_sessions  # noqa: F401
from tests.e2e.cli.dashboard_server import dashboard_process
from tests.e2e.cli.status_output import wait_output
from tests.e2e.lab import SYSTEM, ingress_of
from tests.e2e.layer2.announcements import label_node
from tests.support.browser.chromium import Chromium

CURRENT = "document.getElementById('notice').hidden"
SERVICES, OUTAGE_S = 24, 70
# Records each Service that the page shows as broken, however briefly.
WATCH = """window.broken = new Set(); new MutationObserver(() => document.querySelectorAll('.service:is(.unannounced, .faulty, .pending, .noReadyPod)')
           .forEach((card) => broken.add(card.title + document.getElementById('problems').innerText)))
           .observe(document.getElementById('services'), {subtree: true, childList: true, attributes: true})"""


@contextlib.contextmanager
def opened(lab):
    """Yields the dashboard's process and a browser that shows it."""
    with dashboard_process(lab.cluster.kubeconfig) as (command, url), Chromium() as browser:
        browser.open(url)
        yield command, browser


def listed(lab, browser):
    """Returns the page's entries about the lab's Services and its BGPPeer as [time, name, change, cause], oldest first."""
    rows = browser.run("""[...document.querySelectorAll('#moves li')].reverse()
                          .map(({children: [time, ...rest]}) => [time.dateTime, ...rest.map((cell) => cell.textContent)])""")
    return [row for row in rows if lab.namespace in row[1]]


def owners(lab):
    statuses = [item["status"] for item in lab.api.list("ServiceL2Status", SYSTEM) if "status" in item]
    return {f"{lab.namespace}/{status['serviceName']}": status["node"] for status in statuses}


def wait_announced(browser):
    browser.wait(f"{CURRENT} && document.querySelectorAll('.service:is(.announced, .warning)').length === {SERVICES}", timeout=120)


def announce_many(lab):
    """Creates layer 2 Services. Returns the node with the most VIPs, and its Services."""
    lab.pool(addresses=[str(lab.cluster.plan.pool4(count=SERVICES))])
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    for i in range(SERVICES):
        lab.service(f"web-{i}", selector={"app": "web"})
    lab.wait(lambda: len(owners(lab)) == SERVICES, 120, "the announcements")
    name = collections.Counter(owners(lab).values()).most_common(1)[0][0]
    return lab.cluster.node(name), sorted(key for key, node in owners(lab).items() if node == name)


def check_moves(lab, browser, node, moved):
    """Each move has the new owner, the cause and the time of a speaker's log line. The page shows the time in whole seconds."""
    lab.wait(lambda: len(listed(lab, browser)) >= len(moved), 90, f"{len(moved)} moves")
    browser.wait(f"!document.getElementById('services').innerHTML.includes('{node.name}')", timeout=120)
    wait_announced(browser)
    vips = {f"{lab.namespace}/{service['metadata']['name']}": ingress_of(service)[0] for service in lab.api.list("Service", lab.namespace)}
    logged = {(line["ip"], f"{node.name} → {line['owner']}", line["reason"]): line["ts"] for _, line in lab.log_lines("speaker-")
              if isinstance(line, dict) and line["msg"] == "VIP state changed" and line["to"] == "Owner"}
    entries = listed(lab, browser)
    assert sorted(name for _, name, _, _ in entries) == moved
    for at, name, change, cause in entries:
        late = datetime.datetime.fromisoformat(logged[vips[name], change, cause]) - datetime.datetime.fromisoformat(at)
        assert -0.01 < late.total_seconds() < 1.25, (name, at)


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
        browser.wait("document.querySelectorAll('.service.announced').length === 2 && document.querySelectorAll('.dots .up').length === 3")
        node.kill()
        browser.wait(f"{problems}.includes('{local} (') && {problems}.includes('/web has no ready pod on a live node')")
        summaries = [browser.run("document.getElementById('problems-count').innerText")]
        node.set_not_ready()
        browser.wait("document.querySelectorAll('.service.noReadyPod').length === 2")
        summaries.append(browser.run("document.getElementById('problems-count').innerText"))
        findings = browser.run(problems)
        node.start()
        browser.wait("document.querySelectorAll('.service.announced').length === 2 && document.querySelectorAll('.dots .up').length === 3", timeout=90)
        lab.wait(lambda: [change for _, _, change, _ in listed(lab, browser)].count(f"session up on {node.name}") == 2, 30, "the node's return")
        assert all("; 2 Services broken" in summary for summary in summaries), summaries
        assert all(f"{lab.namespace}/{name} has no ready pod on a live node" in findings for name in ("web", "local")), findings


def test_rollout_and_repeated_moves(lab):
    """A rollout breaks and moves nothing. Three moves to one node are three entries, also for a dashboard that starts later."""
    node, (key, *_) = announce_many(lab)
    with opened(lab) as (_, browser):
        wait_announced(browser)
        browser.run(WATCH)
        for each in lab.cluster.nodes:
            replace_speaker(lab.cluster, each, timeout=120)
        lab.wait(lambda: len(owners(lab)) == SERVICES, 120, "the new speakers' reports")
        wait_announced(browser)
        assert browser.run("[...broken]") == [] and listed(lab, browser) == []
    for _ in range(3):
        label_node(lab, node.name, "")
        lab.wait(lambda: owners(lab).get(key, node.name) != node.name, 60, "the move")
        label_node(lab, node.name, None)
        lab.reelect(key.split("/")[1])
        lab.wait(lambda: owners(lab).get(key) == node.name, 60, "the return")
        time.sleep(1)  # A speaker emits the Event after half a second.
    wait_output(lab, ["why", key], 0, "layer 2: moved from node ", ": a re-election was requested")
    with opened(lab) as (_, browser):
        wait_announced(browser)
        browser.run(f"document.querySelector('#services [data-key=\"{key}\"]').click()")
        browser.wait("/moved from node.*: a re-election was requested/.test(document.getElementById('details').innerText)")
        browser.run(f"search.value = '{lab.addresses(key.split('/')[1])[0]}'; search.dispatchEvent(new Event('input'))")
        lab.wait(lambda: {name for _, name, _, _ in listed(lab, browser)} == {key}, 10, "only the moves that match the search")
        assert ["the node has the label" in cause for _, _, _, cause in listed(lab, browser)] == [True, False] * 3


def test_failover_while_the_command_is_suspended(lab):
    node, moved = announce_many(lab)
    with opened(lab) as (command, browser):
        wait_announced(browser)
        command.send_signal(signal.SIGSTOP)
        node.kill()
        browser.wait(f"!{CURRENT}")
        command.send_signal(signal.SIGCONT)
        check_moves(lab, browser, node, moved)


def test_failover_during_an_api_outage(lab):
    node, moved = announce_many(lab)
    with opened(lab) as (_, browser), concurrent.futures.ThreadPoolExecutor() as executor:
        wait_announced(browser)
        browser.run(WATCH)
        outage = executor.submit(lambda: (browser.wait(f"!{CURRENT}"), node.kill()))
        lab.cluster.restart_api(down_s=OUTAGE_S, crash=True)
        outage.result()
        with opened(lab) as (_, later):
            check_moves(lab, later, node, moved)
        check_moves(lab, browser, node, moved)
        assert browser.run("[...broken]") == []
