# SPDX-License-Identifier: Apache-2.0
"""kubectl metallb dashboard in a real browser, against a running cluster."""

import contextlib
import http.client
import json
import pathlib
import re
import signal
import socket
import socketserver
import threading
import time
import urllib.parse

import pytest
import yaml

from tests.cluster.netns import Netns
from tests.e2e.bgp.bgp_lab import POOL4, peer, router_fixture, serve, wait_sessions  # noqa: F401
from tests.e2e.cli.dashboard_server import dashboard, dashboard_process
from tests.e2e.cli.plugin import plugin
from tests.e2e.lab import SYSTEM
from tests.support.browser import fake_cluster
from tests.support.browser.chromium import Chromium

HOSTILE = "<img src=x onerror=alert(1)>"
LEASE_DURATION_S = 15


@pytest.fixture
def page(lab):
    with dashboard(lab.cluster.kubeconfig) as url, Chromium() as browser:
        browser.open(url)
        yield browser
        assert browser.errors == []


def service_text(key):
    return f"(document.querySelector('.service[data-key=\"{key}\"]')?.innerText ?? '')"


def text_of(element_id):
    return f"document.getElementById('{element_id}').innerText"


def open_panel(browser, key):
    card = f"document.querySelector('.service[data-key=\"{key}\"]')"
    browser.wait(f"{card} !== null")
    browser.run(f"{card}.click()")


def announce(lab, replicas):
    """Creates the layer 2 Service "web". Returns its key and its owner, once the speaker's Event exists."""
    lab.pool(addresses=[str(lab.cluster.plan.pool4())])
    lab.l2()
    lab.backend("web", replicas=replicas, anti_affinity=True)
    lab.service("web")
    owner = lab.wait_single_owner(lab.wait_addresses("web")[0])
    lab.wait_event("web", "nodeAssigned")
    return f"{lab.namespace}/web", owner


def move_away(lab, owner):
    """Moves the VIP of "web" to another node. Returns that node's Event."""
    selector = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "NotIn", "values": [owner.name]}]}
    lab.api.patch("L2Advertisement", "l2", {"spec": {"nodeSelectors": [selector]}}, SYSTEM)
    return lab.wait(lambda: [event for event in lab.events("web", "nodeAssigned") if event["source"]["host"] != owner.name], 30, "the move")[0]


def moves_of(browser, key):
    """Returns [time in whole seconds, owners] for each move of the Service, newest first."""
    return browser.run(f"""[...document.querySelectorAll('#moves li')].filter((line) => line.children[1].textContent === '{key}')
                           .map((line) => [line.children[0].dateTime.slice(0, 19) + 'Z', line.children[2].textContent])""")


def wait_neighbor(client, address, old):
    """Waits until the client's neighbor entry has a new MAC address. Returns the wall-clock time."""
    deadline = time.monotonic() + 30
    while client.neighbor(address) in (old, None):
        assert time.monotonic() < deadline, "no other node took over"
        time.sleep(0.002)
    return time.time()


def test_node_failure(lab, page):
    """The topology and the list of moves follow the VIP. Clicking the Service shows its details."""
    cluster, client = lab.cluster, lab.cluster.client()
    lab.pool(addresses=[str(cluster.plan.pool4())])
    lab.l2()
    lab.backend("web", replicas=3, anti_affinity=True)
    lab.service("web")
    (address,) = lab.wait_addresses("web")
    owner = lab.wait_single_owner(address)
    key = f"{lab.namespace}/web"
    page.wait(f"{service_text(key)}.includes('{owner.name}')")
    client.curl(address)
    page.run("""new MutationObserver(() => { window.moved ??= document.getElementById('moves').innerText.includes(' → node') && Date.now() })
             .observe(document.getElementById('moves'), {childList: true}), 0""")
    before = client.neighbor(address)
    owner.kill()
    replied = wait_neighbor(client, address, before)
    seen = page.wait("window.moved")
    new = lab.wait_single_owner(address)
    print(f"the page shows the move {seen / 1000 - replied:.3f} s after the new node's first reply")
    page.wait(f"{service_text(key)}.includes('{new.name}')")
    page.wait("document.querySelector('#moves li .why').innerText.includes('no reply to heartbeats')")
    page.wait(f"document.getElementById('problems').innerText.includes('node {owner.name} is Down')")
    page.wait(f"document.querySelector('#nodes [data-key={owner.name}]').innerText.includes('Down')")
    line = page.run("document.querySelector('#moves li').innerText")
    assert key in line and f"{owner.name} → {new.name}" in line, line

    page.run(f"document.querySelector('.service[data-key=\"{key}\"]').click()")
    page.wait(f"document.getElementById('details').innerText.includes('{new.name}: layer 2')")
    page.press("Escape")
    page.wait("document.getElementById('details').hidden")


def test_only_pod_on_a_dead_node(lab, page):
    key, _ = announce(lab, replicas=1)
    (pod,) = lab.cluster.pods(lab.namespace, app="web")
    node = pod["spec"]["nodeName"]
    page.wait("document.querySelector('.service.announced') !== null")
    lab.cluster.node(node).kill()
    message = f"{key} has no ready pod on a live node: {node} is Down"
    page.wait(f"{text_of('problems')}.includes('{message}') && {service_text(key)}.includes('(problem)')")
    for command in (["status"], ["why", key]):
        result = plugin(lab, *command)
        assert result.returncode == 1 and message in " ".join(result.stdout.split()), result.stdout


def test_panel_follows_the_service(lab, page):
    key, owner = announce(lab, replicas=1)
    page.wait(f"{service_text(key)}.includes('{owner.name}')")
    open_panel(page, key)
    page.wait(f"{text_of('details')}.includes('{owner.name}: layer 2')")
    # This Event changes neither the Service's status nor a finding.
    lab.api.create({"apiVersion": "v1", "kind": "Event", "metadata": {"name": "extra", "namespace": lab.namespace}, "type": "Normal",
                    "reason": "Extra", "message": "only in the panel", "lastTimestamp": fake_cluster.timestamp(0),
                    "involvedObject": {"kind": "Service", "namespace": lab.namespace, "name": "web", "uid": lab.get("web")["metadata"]["uid"]}})
    page.wait(f"{text_of('details')}.includes('only in the panel')")
    lab.api.delete("Service", "web", lab.namespace)
    page.wait(f"{text_of('details')}.includes('was deleted')")


def test_panel_shows_the_bgp_sessions(lab, page, router):
    frr = router(families="4")
    peer(lab, frr.machine.ip4)
    serve(lab, pool=(POOL4,), policy="SingleStack")
    wait_sessions(lab, frr)
    open_panel(page, f"{lab.namespace}/web")
    page.wait(f"{text_of('details')}.split('BGP to tor (session up)').length === 4")
    assert "not checked" not in page.run(text_of("details"))


def test_suspended_and_restarted_command(lab):
    """A move that the suspended command has missed appears with its real time."""
    key, owner = announce(lab, replicas=1)
    with Chromium() as browser:
        with dashboard_process(lab.cluster.kubeconfig) as (command, url):
            browser.open(url)
            browser.wait(f"{service_text(key)}.includes('{owner.name}') && {text_of('notice')} === ''")
            command.send_signal(signal.SIGSTOP)
            event = move_away(lab, owner)
            browser.wait(f"{text_of('notice')}.startsWith('Not up to date since') && document.title.includes('not up to date')")
            command.send_signal(signal.SIGCONT)
            browser.wait(f"{text_of('notice')} === '' && {service_text(key)}.includes('{event['source']['host']}')")
            lab.wait(lambda: moves_of(browser, key), 30, "the move in the list")
            assert moves_of(browser, key) == [[event["lastTimestamp"], f"{owner.name} → {event['source']['host']}"]]
        with dashboard(lab.cluster.kubeconfig, "--port", str(urllib.parse.urlsplit(url).port)):
            browser.wait(f"{text_of('notice')}.includes('open the new URL')")


def test_permissions_in_the_system_namespace_only(lab, tmp_path):
    cluster, config = lab.cluster, tmp_path / "kubeconfig"
    announce(lab, replicas=1)
    peer(lab, "203.0.113.9")
    cluster.kubectl("-n", SYSTEM, "create", "rolebinding", lab.namespace, "--clusterrole=cluster-admin", f"--user={lab.namespace}")
    cluster.pki.issue(lab.namespace, lab.namespace)
    cluster.pki.kubeconfig(config, cluster.plan.api_url(), lab.namespace)
    try:
        with dashboard(config) as url, Chromium() as browser:
            browser.open(url)
            browser.wait(f"{text_of('services')} === 'Services could not be read.' && document.title.includes('incomplete')")
            text = browser.run("document.body.innerText")
            for expected in ("Nodes could not be read", "Sessions could not be read", "Moves could not be read", "no permission to read", "1 of 64 IPv4"):
                assert expected in text, text
            assert "0 sessions" not in text and "0 Services" not in text
    finally:
        cluster.kubectl("-n", SYSTEM, "delete", "rolebinding", lab.namespace)


def test_permissions_that_the_page_asks_for(lab, tmp_path):
    cluster, config, user = lab.cluster, tmp_path / "kubeconfig", lab.namespace
    key, owner = announce(lab, replicas=1)
    cluster.pki.issue(user, user)
    cluster.pki.kubeconfig(config, cluster.plan.api_url(), user)
    cluster.kubectl("-n", SYSTEM, "create", "rolebinding", user, "--clusterrole=cluster-admin", f"--user={user}")
    try:
        with dashboard(config) as url, Chromium() as browser:
            browser.open(url)
            verbs = re.split(", | and ", browser.wait(f"/administrator for (.*) permissions/.exec({text_of('problems')})?.[1]"))
            cluster.apply({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": user},
                           "rules": [{"apiGroups": ["*"], "resources": ["*"], "verbs": verbs}]})
            cluster.kubectl("create", "clusterrolebinding", user, f"--clusterrole={user}", f"--user={user}")
            browser.wait(f"document.title === 'metallb-c' && {service_text(key)}.includes('{owner.name}')", timeout=60)
            successor = move_away(lab, owner)["source"]["host"]
            browser.wait(f"{text_of('notice')} === '' && {service_text(key)}.includes('{successor}')")
    finally:
        cluster.kubectl("-n", SYSTEM, "delete", "rolebinding", user)
        cluster.kubectl("delete", "clusterrole,clusterrolebinding", user, "--ignore-not-found")


def test_stopped_router_marks_only_bgp_services(lab, page, router):
    frr = router(families="4")
    peer(lab, frr.machine.ip4)
    peer(lab, router(families="4", machine="second-router").machine.ip4, "tor2")
    serve(lab, pool=(POOL4,), policy="SingleStack")
    lab.pool(addresses=[str(lab.cluster.plan.pool4())], autoAssign=False)
    lab.l2(ipAddressPools=["pool"])
    lab.service("lan", annotations={"metallb.io/address-pool": "pool"}, selector={"app": "web"})
    wait_sessions(lab, frr)
    page.wait("document.querySelectorAll('.service.announced').length === 2 && document.querySelectorAll('.dots .up').length === 6")
    frr.kill()
    page.wait(f"{text_of('problems')}.includes('BGPPeer tor: session down') && {service_text(f'{lab.namespace}/web')}.includes('(at risk)')")
    assert page.run(text_of("problems-count")).endswith("; 1 Service at risk")
    sessions = "[...document.querySelectorAll('#moves li')].map((line) => line.textContent).filter((text) => text.includes('BGPPeer'))"
    page.wait(sessions + ".slice(0, 3).filter((text) => /^.{8}BGPPeer torsession down/.test(text)).length === 3")
    assert "session down" in plugin(lab, "why", f"{lab.namespace}/web").stdout
    result = plugin(lab, "why", f"{lab.namespace}/lan")
    assert result.stdout.startswith(f"{lab.namespace}/lan is announced\n") and "BGPPeer" not in result.stdout, result.stdout


@contextlib.contextmanager
def served_page(model, width=1280):
    """Yields a browser that shows the page for a synthetic status, and the server."""
    # Chromium cancels its waiting requests when an interface changes, as it does when another test starts a cluster.
    with (contextlib.closing(Netns.create("browser")) as ns, ns.call(lambda: fake_cluster.serve(model)) as server,
          ns.call(lambda: Chromium(width=width)) as browser):
        try:
            browser.open(server.url)
            yield browser, server
        finally:
            server.ending.set()
            server.shutdown()


@contextlib.contextmanager
def page_with(model, width=1280):
    """Yields a browser that shows the page for a synthetic status."""
    with served_page(model, width) as (browser, _):
        yield browser
        assert browser.errors == []


def explanation(service):
    return {"addresses": service["addresses"], "findings": [], "reported": service}


def search(browser, text):
    """Types into the search box. Returns the keys of the matches."""
    browser.run("document.getElementById('search').select()")
    browser.call("Input.insertText", text=text)
    browser.run("new Promise((done) => requestAnimationFrame(() => setTimeout(done)))")
    return browser.run("[...document.querySelectorAll('.service')].map((card) => card.dataset.key)")


def is_on_top(selector):
    """Returns a script that tests whether the element is inside the window, and not covered."""
    return f"""((item) => {{ const box = item.getBoundingClientRect();
        return [box.left + 4, box.right - 4].every((x) => item.contains(document.elementFromPoint(x, box.top + box.height / 2))); }})
        (document.querySelector('{selector}'))"""


def test_panel_follows_the_first_change():
    model = fake_cluster.model(3, 3)
    with served_page(model) as (browser, server):
        server.why = explanation(model["services"][1])
        open_panel(browser, "shop/web-1")
        browser.wait(f"{text_of('details')}.includes('Announced by')")
        server.why = None
        server.deltas.put({"deleted": ["shop/web-1"]})
        browser.wait(f"{text_of('details')}.includes('was deleted')")


def test_panel_that_cannot_load():
    model = fake_cluster.model(3, 3)
    with served_page(model) as (browser, server):
        server.why, server.why_status = explanation(model["services"][1]), 500
        open_panel(browser, "shop/web-1")
        browser.wait(f"{text_of('details')}.includes('could not be loaded')")
        assert browser.run(is_on_top("#details .close"))
        for server.why_status in 200, 500:
            browser.wait(f"{text_of('details')}.includes('could not be loaded') === {str(server.why_status == 500).lower()}")
            assert "Announced by" in browser.run(text_of("details"))


def test_panel_tells_sessions_from_node_checks():
    model = fake_cluster.model(1, 1)
    model["peers"][1]["sessions"] = [{"node": "node-1", "up": None}]
    model["services"][0]["announcedBy"][0].update(checks="off", peersDown=["tor-c"])
    with served_page(model) as (browser, server):
        server.why = explanation(model["services"][0])
        open_panel(browser, "default/api-0")
        browser.wait(f"{text_of('details')}.includes('node-1: BGP to tor-a (session up), tor-b (session not checked), session down: tor-c')")
        assert "node checks off" in browser.run(text_of("details"))


@pytest.mark.parametrize("cause", ["problem", "silence"])
def test_stale_data_is_marked_everywhere(cause):
    model = fake_cluster.model(12, 300)
    color = "getComputedStyle(document.querySelector('.service.announced .mark')).backgroundColor"
    with served_page(model) as (browser, server):
        server.why = explanation(model["services"][1])
        open_panel(browser, "shop/web-1")
        browser.wait(f"{text_of('details')}.includes('Announced by')")
        green = browser.run(color)
        if cause == "problem":
            server.deltas.put({"problem": "connection refused"})
        server.is_silent = cause == "silence"
        browser.wait("scrollTo(0, 1e6), document.title === '(not up to date) metallb-c' && scrollY > 100")
        for part in ("notice", "details"):
            browser.wait(f"/Not up to date since .*\\d\\d:\\d\\d:\\d\\d/.test({text_of(part)})")
        assert browser.run(is_on_top("#notice")) and browser.run(color) != green
        server.is_silent = False
        server.deltas.put({"problem": None})
        browser.wait(f"document.title === '(2) metallb-c' && {color} === '{green}' && !document.body.innerText.includes('Not up to date')")


def test_title_of_a_background_tab():
    with served_page(fake_cluster.model(3, 3)) as (browser, server):
        browser.wait("document.title === '(2) metallb-c'")
        browser.call("Target.createTarget", url="about:blank")
        browser.wait("document.hidden")
        server.deltas.put({"findings": [], "services": [{**fake_cluster.model(3, 3)["services"][0], "state": "pending"}]})
        browser.wait("document.title === '(1) metallb-c'")
        server.is_silent = True
        browser.wait("document.title === '(not up to date) metallb-c'")


@pytest.mark.parametrize("resource, part, text", [
    ("servicel2statuses", "network", "Announcements could not be read"), ("servicebgpstatuses", "nodes", "Announcements could not be read"),
    ("configurationstates", "nodes", "unknown"), ("service-events", "timeline", "Moves could not be read"),
    ("events", "timeline", "Session changes could not be read"),
])
def test_unread_resource_is_marked(resource, part, text):
    with served_page({**fake_cluster.model(3, 3), "unread": {resource: "forbidden"}}) as (browser, server):
        browser.wait(f"{text_of(part)}.includes('{text}')")
        server.deltas.put({"unread": {}})
        browser.wait(f"!{text_of(part)}.includes('{text}')")


def test_search():
    model = fake_cluster.model(3, 300)
    model["services"][20]["addresses"].append("2001:db8::a")
    model["services"][21]["addresses"].append("2001:db8::a1")
    model["services"][1].update(namespace="warehouse", name="web")
    with page_with(model) as browser:
        browser.wait("document.querySelectorAll('.service').length === 300")
        assert search(browser, "198.51.100.1") == ["default/api-0"]
        assert search(browser, "2001:DB8:0::A") == ["default/mail-20"]
        assert len(search(browser, "2001:db8::")) == 2
        assert len(search(browser, "198.51.100.")) == 248
        assert "198.51.100.250" in browser.run(text_of("services")), "many matches are labeled too"
        assert search(browser, "web")[0] != "warehouse/web"
        browser.press("Enter")
        browser.wait("document.querySelector('#details h2')?.firstChild.textContent === 'warehouse/web'")


def test_arrow_keys_continue_from_the_open_panel():
    title = "document.querySelector('#details h2')?.firstChild.textContent"
    with page_with(fake_cluster.model(3, 5)) as browser:
        browser.wait("document.querySelectorAll('.service').length === 5")
        keys = browser.run("[...document.querySelectorAll('.service')].map((card) => card.dataset.key)")
        open_panel(browser, keys[1])
        for arrow, index in ("ArrowRight", 2), ("ArrowRight", 3), ("ArrowLeft", 2):
            browser.press(arrow)
            browser.press("Enter")
            assert browser.run(title) == keys[index]


def test_slash_after_escape_starts_a_new_search():
    with page_with(fake_cluster.model(3, 5)) as browser:
        browser.wait("document.querySelectorAll('.service').length === 5")
        for key in "/", "w", "Escape", "/", "a":
            browser.press(key)
        assert browser.run("document.getElementById('search').value") == "a"


def test_too_many_tabs_are_named_as_the_cause():
    with served_page(fake_cluster.model(3, 3)) as (browser, server):
        open_panel(browser, "shop/web-1")
        tabs = [browser.call("Target.createTarget", url=server.url, background=True)["targetId"] for _ in range(5)]
        browser.wait(f"{text_of('details')}.includes('could not be loaded')", timeout=60)
        assert "close other tabs" in browser.run(text_of("details"))
        browser.call("Target.closeTarget", targetId=tabs[0])
        browser.wait(f"!{text_of('details')}.includes('could not be loaded')")


def test_summary_counts_a_broken_service_without_a_finding():
    model = {**fake_cluster.model(3, 3), "findings": []}
    model["services"][0].update(state="noReadyPod", announcedBy=[])
    with page_with(model) as browser:
        browser.wait("document.querySelectorAll('.service').length === 3")
        assert browser.run("document.querySelector('#problems-count:not([hidden])')?.innerText") == "1 Service broken"


def test_one_filter_shows_all_broken_services():
    model = fake_cluster.model(3, 300)
    model["services"][0]["hasProblem"] = True
    broken = {f"{item['namespace']}/{item['name']}" for item in model["services"] if item["state"] != "announced"} | {"default/api-0"}
    with page_with(model) as browser:
        browser.wait("document.querySelectorAll('.service').length === 300")
        browser.run("document.querySelector('#legend .broken').click()")
        browser.wait("document.querySelectorAll('.service').length < 300")
        assert set(browser.run("[...document.querySelectorAll('.service')].map((card) => card.dataset.key)")) == broken


@pytest.mark.parametrize("width", [400, 800, 1024, 1280])
def test_layout(width):
    model = json.loads(json.dumps(fake_cluster.model(3, 300)).replace('"payments"', '"shop"').replace('"shop"', '"payments-production-frankfurt"'))
    model.update(server="https://api.production.frankfurt.example.org:6443", leader="metallb-controller-7c9d5b8f64-x2x7k")
    with page_with(model, width) as browser:
        browser.wait("document.querySelectorAll('.service').length === 300")
        assert browser.run("document.documentElement.scrollWidth") == width
        for selector in (".search", "#facts div:last-child", ".service"):
            assert browser.run(is_on_top(selector)), selector
        matches = search(browser, "frankfurt/web-1")
        assert len(matches) > 5
        assert browser.run("""[...document.querySelectorAll('.service span, #moves li > *')]
                              .filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.innerText)""") == []
        open_panel(browser, matches[0])
        browser.wait(f"{text_of('details')}.includes('web-1')")
        assert browser.run(is_on_top(".search"))


@pytest.mark.parametrize("selector", ["#problems .problem:last-child code", "#details .remedy", "#moves li .why", ".service:last-child span"])
def test_redraw_keeps_selected_text_and_focus(selector):
    model = fake_cluster.model(3, 8)
    with served_page(model) as (browser, server):
        server.why = {**explanation(model["services"][1]), "findings": model["findings"]}
        open_panel(browser, "shop/web-1")
        browser.wait(f"document.querySelector('{selector}') !== null")
        browser.run("window.filter = document.querySelector('#legend .announced'), filter.focus()")
        text = browser.run(f"getSelection().selectAllChildren(document.querySelector('{selector}')), getSelection().toString()")
        # Rows appear before the selected one and disappear, and the messages change.
        findings = [{"check": "new", "severity": "bad", "message": "another", "objects": {}},
                    *({**finding, "message": "changed"} for finding in model["findings"])]
        server.why = {**server.why, "findings": findings}
        server.deltas.put({"findings": findings, "deleted": ["default/api-0"], "moves": [*model["moves"], {**model["moves"][0], "to": "node-9"}]})
        for part in ("problems", "details"):
            browser.wait(f"{text_of(part)}.includes('changed')")
            assert text and browser.run("getSelection().toString()") == text
            assert browser.run("document.activeElement === filter")


def test_loading_state():
    with page_with({"server": "https://10.0.0.1:6443"}) as browser:
        browser.wait("document.body.innerText.includes('10.0.0.1')")
        text = browser.run("document.body.innerText")
        assert "Loading" in text and "Nodes" not in text and "none" not in text


def test_long_node_names_are_not_truncated():
    text = json.dumps(fake_cluster.model(3, 8)).replace('"node-', '"worker.rack-12.frankfurt.example.org-')
    with page_with(json.loads(text)) as browser:
        browser.wait("document.querySelectorAll('.service').length === 8")
        assert "Loading" not in browser.run("document.body.innerText")
        assert "of 4 layer 2 Services" in browser.run("document.querySelector('#nodes .card').innerText")
        assert browser.run("""[...document.querySelectorAll('.service .by, #moves span, #nodes b')]
                              .filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.innerText)""") == []


@pytest.mark.parametrize("dark", [False, True])
def test_a_failure_stands_out_among_warnings_without_color(dark):
    def luminance(color):
        channels = [(int(value) / 255) ** 2.2 for value in re.findall(r"\d+", color)]
        return sum(weight * channel for weight, channel in zip((0.2126, 0.7152, 0.0722), channels))

    model = fake_cluster.model(3, 201)
    for i, service in enumerate(model["services"]):
        service.update(state="announced", hasWarning=True, hasProblem=i == 100)
    with page_with(model) as browser:
        browser.wait("document.querySelectorAll('.service').length === 201")
        browser.run(f"document.documentElement.dataset.theme = '{'dark' if dark else 'light'}'")
        fills, symbols = zip(*browser.run("""['faulty', 'warning'].map((state) => document.querySelector(`.service.${state} .mark`))
            .map((mark) => [getComputedStyle(mark).backgroundColor, getComputedStyle(mark, '::before').content])"""))
    low, high = sorted(map(luminance, fills))
    assert (high + 0.05) / (low + 0.05) >= 3, "WCAG's minimum contrast for graphics"
    assert symbols == ('"!"', "none")


def test_unchecked_session_is_neither_up_nor_down():
    model = fake_cluster.model(3, 3)
    model["peers"] = [{"name": "tor", "address": "192.0.2.1", "asn": 64513,
                       "sessions": [{"node": node["name"], "up": None} for node in model["nodes"]]}]
    with page_with(model) as browser:
        browser.wait("document.getElementById('network').innerText.includes('3 of 3 sessions not checked')")
        assert browser.run("[...document.querySelectorAll('#network .dots i')].map((dot) => dot.className)") == ["unchecked"] * 3


def test_unknown_node_state_is_shown():
    model = fake_cluster.model(4, 3)
    model["nodes"][0]["health"] = {"state": "Fenced", "failed": False}
    with page_with(model) as browser:
        browser.wait("document.querySelectorAll('.service').length === 3")
        assert browser.run("[...document.querySelectorAll('#nodes .state.warn')].map((label) => label.textContent)") == ["Fenced"]


def test_only_objects_with_a_finding_are_red():
    model = fake_cluster.model(4, 3)
    for node in model["nodes"][2:]:
        node["speaker"] = False  # A finding names only node-4.
    model["services"][1]["hasProblem"] = True
    model["services"][2]["hasWarning"] = True
    with page_with(model) as browser:
        browser.wait("document.querySelectorAll('.service').length === 3")
        red = browser.run("[...document.querySelectorAll('#nodes .out, .service.faulty')].map((card) => card.dataset.key)")
        assert red == ["node-4", "shop/web-1"]
        color = "(item) => getComputedStyle(item.querySelector('.mark')).backgroundColor"
        legend = browser.run(f"[...document.querySelectorAll('#legend button')].map((item) => [item.innerText, ({color})(item)])")
        tiles = browser.run(f"[...document.querySelectorAll('.service')].map({color})")
        assert [text for text, _ in legend] == ["1 announced", "1 at risk", "1 failing"]
        assert len(set(tiles)) == 3 and set(tiles) == {shade for _, shade in legend}


def test_services_at_risk_are_counted_alike_and_do_not_label_their_nodes():
    model = fake_cluster.model(3, 4)
    model["findings"] = [{"check": "services", "severity": severity, "message": "text", "objects": {}} for severity in ("bad", "warning")]
    for i, service in enumerate(model["services"]):
        service.update(state="announced", hasProblem=i == 0, hasWarning=i > 0)
    with page_with(model) as browser:
        def texts(selector):
            return browser.run(f"[...document.querySelectorAll('{selector}')].map((item) => item.innerText)")

        browser.wait("document.querySelectorAll('.service').length === 4")
        assert texts("#problems-count, #legend .warning") == ["1 problem, 1 warning; 1 Service broken; 3 Services at risk", "3 at risk"]
        assert sum("(at risk)" in text for text in texts(".service")) == 3
        assert not any("(" in text for text in texts(".service .by"))


def test_html_in_service_data_is_escaped(lab, page):
    lab.pool()
    lab.service("odd", annotations={"metallb.io/address-pool": HOSTILE})
    key = f"{lab.namespace}/odd"
    page.wait(f"{service_text(key)}.includes('no external IP')")
    page.run(f"document.querySelector('.service[data-key=\"{key}\"]').click()")
    page.wait(f"document.getElementById('details').innerText.includes('{HOSTILE}')")
    assert page.run("document.querySelectorAll('img').length") == 0


def get_status(url, path="", **headers):
    """Sends a GET request to the dashboard and returns the HTTP status."""
    parts = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(parts.hostname, parts.port, timeout=10)
    connection.request("GET", path or parts.path, headers=headers)
    try:
        return connection.getresponse().status
    finally:
        connection.close()


def test_access_control(cluster):
    """Requests without the token, with a foreign Host header or from another origin are rejected."""
    with dashboard(cluster.kubeconfig) as url:
        host = url.split("/")[2]
        assert get_status(url) == 200
        assert get_status(url, Origin=f"http://{host}", **{"Sec-Fetch-Site": "same-origin"}) == 200
        assert get_status(url, "/") == get_status(url, "/events") == get_status(url, f"/{'0' * 32}/events") == 403
        assert get_status(url, Host="rebound.example.org") == 403
        assert get_status(url, Origin="http://example.org") == 403
        assert get_status(url, Origin="http://127.0.0.1:1") == 403
        assert get_status(url, **{"Sec-Fetch-Site": "cross-site"}) == 403


class Forwarder(socketserver.ThreadingTCPServer):
    """A TCP proxy for the API server. close() drops all connections, and nothing is forwarded while `flowing` is clear."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, port, target):
        super().__init__(("127.0.0.1", port), self.forward)
        self.target, self.open, self.flowing = target, [], threading.Event()
        self.flowing.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def forward(self, request, *_):
        with socket.create_connection(self.target) as other:
            self.open += [request, other]
            threading.Thread(target=self.copy, args=(other, request), daemon=True).start()
            self.copy(request, other)

    def copy(self, source, to):
        with contextlib.suppress(OSError):
            while part := source.recv(65536):
                self.flowing.wait()
                to.sendall(part)
        for end in (source, to):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.flowing.set()
        self.shutdown()
        self.server_close()
        for end in self.open:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def forwarded_config(cluster, tmp_path):
    """Returns a Forwarder to the API server, and a kubeconfig that uses it."""
    api = urllib.parse.urlsplit(cluster.plan.api_url())
    proxy = Forwarder(0, (api.hostname, api.port))
    config = yaml.safe_load(pathlib.Path(cluster.kubeconfig).read_text())
    config["clusters"][0]["cluster"].update(server=f"https://127.0.0.1:{proxy.server_address[1]}", **{"tls-server-name": api.hostname})
    path = tmp_path / "kubeconfig"
    path.write_text(yaml.safe_dump(config))
    return proxy, path


def test_start_without_the_api_server(lab, tmp_path):
    """The page claims nothing about the cluster at first, and later shows exactly the moves in the Events."""
    key, owner = announce(lab, replicas=1)
    event = move_away(lab, owner)
    proxy, path = forwarded_config(lab.cluster, tmp_path)
    proxy.close()
    with dashboard(path) as url, Chromium() as browser:
        browser.open(url)
        browser.wait(f"{text_of('notice')}.startsWith('Not up to date')")
        text = browser.run("document.body.innerText")
        for subject in ("Services", "Nodes", "Pools", "BGPPeers", "Moves"):
            assert f"{subject} could not be read" in text, text
        assert "no Service" not in text and "0 Services" not in text and "since" not in text
        with contextlib.closing(Forwarder(proxy.server_address[1], proxy.target)):
            browser.wait("document.title === 'metallb-c' && !document.body.innerText.includes('could not be read')", timeout=60)
            assert moves_of(browser, key) == [[event["lastTimestamp"], f"{owner.name} → {event['source']['host']}"]]


def test_api_server_outage(cluster, tmp_path):
    """The page keeps the last known state, marks it as stale, and recovers automatically. A silent API server does not
    make the operator's Lease expire.
    """
    proxy, path = forwarded_config(cluster, tmp_path)
    notice, facts = "document.getElementById('notice').innerText", "document.getElementById('facts').innerText"
    try:
        with dashboard(path) as url, Chromium() as browser:
            browser.open(url)
            browser.wait(f"{facts}.includes('3 of 3 Ready') && {notice} === ''")
            proxy.close()
            browser.wait(f"{notice}.startsWith('Not up to date')", timeout=60)
            assert "3 of 3 Ready" in browser.run(facts)
            proxy = Forwarder(proxy.server_address[1], proxy.target)
            browser.wait(f"{notice} === ''", timeout=60)
            proxy.flowing.clear()
            silent_until = time.monotonic() + LEASE_DURATION_S + 3
            browser.wait(f"{notice}.includes('the API server does not reply')", timeout=60)
            time.sleep(max(0, silent_until - time.monotonic()))
            assert "Lease" not in browser.run("document.getElementById('problems').innerText")
            proxy.flowing.set()
            browser.wait(f"{notice} === '' && {facts}.includes('controller-')", timeout=60)
            assert browser.errors == []
    finally:
        proxy.close()
