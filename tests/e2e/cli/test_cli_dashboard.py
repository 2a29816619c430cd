# SPDX-License-Identifier: Apache-2.0
"""kubectl metallb dashboard in a real browser, against a running cluster."""

import contextlib
import http.client
import json
import pathlib
import re
import socket
import socketserver
import threading
import time
import urllib.parse

import pytest
import yaml

from tests.e2e.cli.dashboard_server import dashboard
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


@contextlib.contextmanager
def page_with(model):
    """Yields a browser that shows the page for a synthetic status."""
    with fake_cluster.serve(model) as server, Chromium(width=1280) as browser:
        try:
            browser.open(server.url)
            yield browser
            assert browser.errors == []
        finally:
            server.ending.set()
            server.shutdown()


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
        assert texts("#problems-count, #legend .warning") == ["1 problem, 1 warning; 3 Services at risk", "3 at risk"]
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


def test_api_server_outage(cluster, tmp_path):
    """The page keeps the last known state, marks it as stale, and recovers automatically. A silent API server does not
    make the operator's Lease expire.
    """
    api = urllib.parse.urlsplit(cluster.plan.api_url())
    proxy = Forwarder(0, (api.hostname, api.port))
    port = proxy.server_address[1]
    config = yaml.safe_load(pathlib.Path(cluster.kubeconfig).read_text())
    config["clusters"][0]["cluster"].update(server=f"https://127.0.0.1:{port}", **{"tls-server-name": api.hostname})
    path = tmp_path / "kubeconfig"
    path.write_text(yaml.safe_dump(config))
    notice, facts = "document.getElementById('notice').innerText", "document.getElementById('facts').innerText"
    try:
        with dashboard(path) as url, Chromium() as browser:
            browser.open(url)
            browser.wait(f"{facts}.includes('3 of 3 Ready') && {notice} === ''")
            proxy.close()
            browser.wait(f"{notice}.startsWith('Not up to date')", timeout=60)
            assert "3 of 3 Ready" in browser.run(facts)
            proxy = Forwarder(port, (api.hostname, api.port))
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
