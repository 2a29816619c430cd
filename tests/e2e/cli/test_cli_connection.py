# SPDX-License-Identifier: Apache-2.0
"""The plugin reaches the server that the real kubectl reaches, as the same user, and leaves nothing behind. No cluster is needed."""

import json
import os
import pathlib
import shutil
import signal
import tempfile

import pytest

from tests.cluster.markers import requires_root
from tests.cluster.procs import wait_until
from tests.e2e.cli.plugin import PROGRAM
from tests.e2e.cli.recording_server import Machine, group

MINE = {("", "Authorization: Bearer mine")}
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
TIMEOUT = 120


@pytest.fixture
def m(tmp_path):
    with Machine(tmp_path) as machine:
        yield machine


@pytest.fixture
def tmpdir_(m):
    """The plugin's $TMPDIR, whose path is short enough for a socket."""
    with tempfile.TemporaryDirectory(dir="/tmp") as m.env["TMPDIR"]:
        yield pathlib.Path(m.env["TMPDIR"])


def assert_like_kubectl(m, *flags, prefix=()):
    kubectl = m.run(*flags, "get", "--raw", "/version", program=(*prefix, m.kubectl))
    expected = m.identities()
    assert expected, kubectl.stderr
    result = m.run("status", *flags, program=(*prefix, PROGRAM))
    assert (m.identities(), result.stderr) == (expected, "") and result.stdout


def watch(m):
    process = m.start("status", "--watch")
    wait_until(lambda: "Fix:" in m.output(), TIMEOUT, "the first status")
    return process


def is_current(m):
    """Returns whether the watch has printed another status after its last notice of stale data."""
    _, notice, rest = m.output().rpartition("NOT UP TO DATE")
    return notice and rest.count(m.output().splitlines()[0]) > 1


# ---- the server and the user ----


@pytest.mark.parametrize("flags", [
    "--context b", "--user other", "--token given", "--as bob --as-group x --as-group y --as-uid 7", "-s {b}", "--server {plain}",
    "--insecure-skip-tls-verify=true --tls-server-name wrong", "--insecure-skip-tls-verify",
])
def test_flags(m, flags):
    assert_like_kubectl(m, *flags.format(b=m.b.url, plain=m.plain.url).split())


@pytest.mark.parametrize("settings", [
    pytest.param(lambda m: {"server": m.plain.url}, id="http"),
    pytest.param(lambda m: {"server": m.plain.url.removeprefix("http://")}, id="no scheme"),
    pytest.param(lambda m: {"server": f"{m.a.url}/k8s/clusters/c-1"}, id="path"),
    pytest.param(lambda m: {"user": {"token": "t", "as-user-extra": {}, "client-key-data": "S0VZ"}}, id="template"),
    pytest.param(lambda m: {"user": {"token": "t", **m.login()}}, id="token and exec"),
    pytest.param(lambda m: {"user": m.login(args=["a", None])}, id="null argument"),
])
def test_kubeconfigs(m, settings):
    m.configure(**settings(m))
    assert_like_kubectl(m)


def test_list_with_an_empty_file_and_a_repeated_key(m):
    m.env["KUBECONFIG"] = ":".join([m.write("empty", ""), m.write("twice", "current-context: a\ncurrent-context: b\n"), m.configure()])
    assert_like_kubectl(m)
    assert m.identities() == {"b": MINE}


@pytest.mark.parametrize("line", ['"$@" --kubeconfig <(cat piped)', 'KUBECONFIG=<(cat piped) "$@"', '"$@" --kubeconfig /dev/stdin <piped'])
def test_piped_kubeconfig(m, line):
    os.rename(m.configure(), m.home / "piped")
    assert_like_kubectl(m, prefix=("bash", "-c", line, "bash"))


def in_pod(m):
    """Returns a command prefix that runs a program in a pod of the cluster `b`."""
    m.env.update(KUBERNETES_SERVICE_HOST="127.0.0.1", KUBERNETES_SERVICE_PORT=str(m.b.server_port))
    script = (f"PATH={os.environ['PATH']}; mount -t tmpfs none /var/run/ && mkdir -p {ACCOUNT} && cp {m.ca} {ACCOUNT} && "
              f'printf account >{ACCOUNT}/token && printf in-pod >{ACCOUNT}/namespace && PATH={m.env["PATH"]} exec "$@"')
    return "/usr/bin/unshare", "--mount", "/bin/sh", "-c", script, "sh"


@requires_root
@pytest.mark.parametrize("has_kubectl", [True, False])
def test_in_a_pod(m, has_kubectl):
    if not has_kubectl:
        m.env["PATH"] = "/nonexistent"
    prefix = in_pod(m)
    assert_like_kubectl(m, prefix=prefix)
    assert m.identities() == {"a": MINE}
    (m.home / ".kube/config").unlink()
    result = m.run("remove", "--context", "a", program=(*prefix, PROGRAM))
    assert (result.returncode, m.identities()) == (2, {})
    m.run("why", "web", program=(*prefix, PROGRAM))
    assert m.identities() == {"b": {("", "Authorization: Bearer account")}} and "/api/v1/namespaces/in-pod/services/web" in m.b.paths


def test_namespace_of_the_context(m):
    m.run("why", "web", "--context", "b")
    assert "/api/v1/namespaces/in-b/services/web" in m.b.paths


def test_name_that_the_proxy_filters_by_default(m):
    m.run("why", "pods/executor")
    assert "/api/v1/namespaces/pods/services/executor" in m.a.paths


def test_fix_commands_keep_the_flags_but_no_secret(m):
    result = m.run("doctor", "--fix", "strict-arp", "--as", "jane doe", "--as-group=x", "--as-group=y", "--token", "hunter2", "-s", m.b.url,
                   "--certificate-authority", "pki/ca.crt", "--insecure-skip-tls-verify=false")
    assert result.stdout.endswith(f" kube-proxy --as 'jane doe' --as-group x --as-group y --server {m.b.url} "
                                  f"--certificate-authority {m.ca} --insecure-skip-tls-verify=false --context a\n"), result
    assert "hunter2" not in result.stdout + result.stderr


def test_flags_of_newer_kubectls(m):
    """The wrapper records and removes these flags, which kubectl 1.34 lacks."""
    m.env["KUBECTL_PATH"] = m.write("newer", f"""#!/bin/sh
        echo "$@" >>{m.home}/calls
        exec {m.kubectl} $(printf '%s\\n' "$@" | grep -v -e ^--proxy-url= -e ^--as-user-extra=)""")
    flags = "--as-user-extra=a=1 --as-user-extra=b=2 --proxy-url=http://me:hunter2@127.0.0.1:1"
    result = m.run("doctor", "--fix", "strict-arp", *flags.split())
    assert [flags in line for line in (m.home / "calls").read_text().splitlines()] == [True, True]
    assert "--as-user-extra" in result.stdout and "hunter2" not in result.stdout + result.stderr


@pytest.mark.parametrize("settings, args, error", [
    ({}, ["--context", "c"], 'context "c" does not exist'),
    ({"current": ""}, [], "no current-context is set"),
    ({}, ["--kubeconfig", os.devnull], "no cluster is configured"),
    ({}, ["--kubeconfig", "absent"], "absent: No such file"),
    ({}, ["--user", "nobody"], 'auth info "nobody" does not exist'),
])
def test_unusable_configuration(m, settings, args, error):
    m.configure(**settings)
    result = m.run("status", *args)
    assert (result.returncode, m.identities()) == (2, {}) and error in result.stderr and "API server" not in result.stderr


# ---- logins ----


def test_one_login_with_its_own_environment(m):
    m.configure(m.login('test "$SSL_CERT_FILE" = /idp || exit 1', env=[{"name": "SSL_CERT_FILE", "value": "/idp"}]))
    m.run("doctor")
    assert (m.logins(), m.identities()) == (1, {"a": {("", "Authorization: Bearer from-login")}})


@pytest.mark.parametrize("command", ["status", "status --watch", "wait", "dashboard", "remove"])
def test_failed_login_is_not_repeated(m, command):
    m.configure(m.login("echo wrong PIN >&2; exit 3"))
    result = m.run(*command.split())
    assert (result.returncode, m.logins()) == (2, 1)
    assert result.stderr == f"wrong PIN\nkubectl-metallb: {m.a.url}: getting credentials: exec: executable {m.home}/login failed with exit code 3\n"


def test_login_prompts_on_the_terminal(m):
    m.configure(m.login('printf "PIN: " >&2; read -r pin; test "$pin" = 1234 || exit 1'))
    keyboard, terminal = (m.enter_context(open(fd, "wb", buffering=0)) for fd in os.openpty())
    process = m.start("status", stdin=terminal)
    wait_until(lambda: m.output() == "PIN: ", TIMEOUT, "the prompt")
    keyboard.write(b"1234\n")
    process.wait(TIMEOUT)
    assert m.identities() == {"a": {("", "Authorization: Bearer from-login")}}


def test_timeout_starts_after_the_login(m):
    m.configure(m.login("sleep 32"))
    m.a.silent = True
    result = m.run("status")
    assert (result.returncode, m.a.paths) == (2, ["/version"]) and f"{m.a.url}: no reply within 30 s" in result.stderr


def test_watch_outlasts_a_failed_login(m):
    m.configure(m.login(f"test ! -e {m.home}/locked || exit 3"))
    watch(m)
    m.write("locked", "")
    m.a.set_status(401)
    wait_until(lambda: "login failed with exit code 3" in m.output(), TIMEOUT, "the cause")
    (m.home / "locked").unlink()
    m.a.set_status(200)
    wait_until(lambda: is_current(m), TIMEOUT, "a current status")


def test_wait_stops_when_a_later_login_fails(m):
    m.configure(m.login(f"test ! -e {m.home}/locked || exit 3"))
    process = m.start("wait")
    wait_until(m.output, TIMEOUT, "the first report")
    m.write("locked", "")
    m.a.set_status(401)
    assert process.wait(TIMEOUT) == 2 and "login failed with exit code 3" in m.output()


# ---- outages ----


def test_errors_name_the_server_and_the_cause(m):
    process = watch(m)
    m.a.close()
    cause = f"{m.a.url}: dial tcp 127.0.0.1:{m.a.server_port}: connect: connection refused"
    wait_until(lambda: cause in m.output(), TIMEOUT, "the cause")
    assert process.poll() is None and "500" not in m.output().replace(str(m.a.server_port), "") and "proxying" not in m.output()
    result = m.run("status")
    assert result.returncode == 2 and result.stderr.startswith(f"kubectl-metallb: {cause}\n")


@pytest.mark.parametrize("has_kubectl", [True, False])
def test_watch_renews_the_credentials_of_its_context(m, has_kubectl):
    if not has_kubectl:
        m.env["PATH"] = "/nonexistent"
    process = watch(m)
    m.configure({"token": "renewed"}, current="b")
    m.a.set_status(401)
    wait_until(lambda: "renewed" in str(m.identities()), TIMEOUT, "the new token")
    m.a.set_status(200)
    wait_until(lambda: is_current(m), TIMEOUT, "a current status")
    assert set(m.identities()) == {"a"} and len(group(process)) == 1 + has_kubectl


def test_watch_does_not_follow_its_context_to_another_server(m):
    watch(m)
    m.configure(server=m.b.url)
    m.a.set_status(401)
    wait_until(lambda: f"now selects {m.b.url}" in m.output() or m.b.identities, TIMEOUT, "the renewal")
    assert not m.b.identities


# ---- the proxy's lifetime ----


@pytest.mark.parametrize("wrapped", [False, True])
@pytest.mark.parametrize("end", [signal.SIGKILL, signal.SIGTERM, "Ctrl-C"])
def test_proxy_ends_with_the_plugin(m, tmpdir_, end, wrapped):
    if wrapped:
        m.write("bin/kubectl", f'#!/bin/sh\n{m.kubectl} "$@"\nexit $?\n')
        m.env["PATH"] = f"{m.home}/bin:{m.env['PATH']}"
    process = watch(m)
    assert len(group(process)) == 2 + wrapped
    if end == "Ctrl-C":
        os.killpg(process.pid, signal.SIGINT)
    else:
        process.send_signal(end)
    wait_until(lambda: not group(process), TIMEOUT, "the end of all processes")
    assert not list(tmpdir_.iterdir())


def test_proxy_ends_before_the_plugin_exits(m, tmpdir_):
    process = m.start("status")
    process.wait(TIMEOUT)
    assert m.a.paths and not group(process) and not list(tmpdir_.iterdir())


def test_interrupt_while_kubectl_starts(m, tmpdir_):
    """For a user without credentials, kubectl prompts before it listens."""
    m.configure({"token": ""})
    _, terminal = (m.enter_context(open(fd, "wb", buffering=0)) for fd in os.openpty())
    process = m.start("status", stdin=terminal)
    wait_until(lambda: "Username: " in m.output(), TIMEOUT, "the prompt")
    assert [path.stat().st_mode & 0o777 for path in tmpdir_.iterdir()] == [0o700]
    process.send_signal(signal.SIGINT)
    assert process.wait(TIMEOUT) == -signal.SIGINT and not list(tmpdir_.iterdir())
    wait_until(lambda: not group(process), TIMEOUT, "the end of kubectl")


def test_suspend_and_resume(m):
    process = watch(m)
    os.killpg(process.pid, signal.SIGTSTP)
    wait_until(lambda: list(group(process).values()) == ["T", "T"], TIMEOUT, "two stopped processes")
    members = set(group(process))
    m.a.paths.clear()
    os.killpg(process.pid, signal.SIGCONT)
    wait_until(lambda: sum("leases" in path for path in m.a.paths) > 1, TIMEOUT, "further requests")
    assert set(group(process)) == members


@pytest.mark.parametrize("name", ["missing", "long" * 30])
def test_unusable_tmpdir(m, name):
    (m.home / ("long" * 30)).mkdir()
    m.env["TMPDIR"] = "/nonexistent" if name == "missing" else str(m.home / name)
    assert_like_kubectl(m)


# ---- other kubectls ----

REMEDY = "KUBECTL_PATH= kubectl-metallb"


def test_kubectl_path(m):
    m.configure(m.login())
    m.env.update(KUBECTL_PATH=m.kubectl, PATH=os.path.dirname(m.write("bin/kubectl", "#!/bin/sh\nexit 1\n")))
    assert_like_kubectl(m)


def test_kubectl_path_names_a_multicall_binary(m):
    """kubectl resolves its symbolic link, which with k3s leads to a binary that selects the program by argv[0]."""
    m.env["KUBECTL_PATH"] = str(m.home / "k3s")
    (m.home / "k3s").symlink_to(m.kubectl)
    process = watch(m)
    (proxy,) = set(group(process)) - {process.pid}
    assert pathlib.Path(f"/proc/{proxy}/comm").read_text() == "k3s\n"
    assert pathlib.Path(f"/proc/{proxy}/cmdline").read_text().startswith("kubectl\0proxy\0")


def test_missing_kubectl_path_selects_nothing_else(m):
    m.env["KUBECTL_PATH"] = "/nonexistent/kubectl"
    result = m.run("status")
    assert (result.returncode, m.identities()) == (2, {}) and "/nonexistent/kubectl: No such file" in result.stderr and "KUBECTL_PATH" in result.stderr


def wrap(m, script):
    m.env["PATH"] = os.path.dirname(m.write("bin/kubectl", f"#!/bin/sh\n{script}\n")) + ":" + m.env["PATH"]


def assert_remedy_works(m, *prefix, program=PROGRAM):
    process = m.start("status", program=(*prefix, program))
    assert (process.wait(TIMEOUT), m.identities()) == (2, {}) and REMEDY in m.output(), m.output()
    m.env["PATH"] += f":{os.path.dirname(program)}"
    m.run(program=(*prefix, "sh", "-c", f"{REMEDY} status"))
    assert m.identities() == {"a": MINE}


@requires_root
def test_kubectl_with_a_private_tmp(m, tmpdir_):
    wrap(m, f"""exec unshare --mount sh -c 'mount -t tmpfs none {tmpdir_} && exec "$@"' sh {m.kubectl} "$@" """)
    assert_remedy_works(m)


@requires_root
def test_kubectl_that_runs_as_root():
    """As with sudo, the user can become root, but can neither signal root's processes nor open root's socket."""
    user = "setpriv --reuid=65534 --regid=65534 --clear-groups --inh-caps=+setuid,+setgid --ambient-caps=+setuid,+setgid".split()
    with tempfile.TemporaryDirectory(dir="/tmp") as home, Machine(pathlib.Path(home)) as m:
        wrap(m, f'exec setpriv --reuid=0 --regid=0 --clear-groups {m.kubectl} "$@"')
        program = shutil.copy(PROGRAM, home)
        m.run("-R", "65534", home, program=["chown"])
        assert_remedy_works(m, *user, program=program)


@pytest.mark.parametrize("command", ["config", "proxy"])
def test_kubectl_that_never_starts(m, command):
    wrap(m, f'test "$1" != {command} || exec sleep 1000\nexec {m.kubectl} "$@"')
    assert_remedy_works(m)


@pytest.mark.parametrize("script", ['{kubectl} "$@"\nexec sleep 1000', 'sleep 1000 &\nexec {kubectl} "$@"'], ids=["lingers", "background"])
def test_wrapper_that_outlives_kubectl(m, script):
    wrap(m, script.format(kubectl=m.kubectl))
    m.start("status").wait(TIMEOUT)
    assert m.identities() == {"a": MINE}


# ---- without kubectl ----


@pytest.mark.parametrize("settings", [
    pytest.param(lambda m: {"user": {"token": "t", "as": "bob", "as-groups": ["x"]}}, id="impersonation"),
    pytest.param(lambda m: {"user": {"token": "t", "as-user-extra": {}, "client-key-data": "S0VZ"}}, id="template"),
    pytest.param(lambda m: {"server": m.plain.url}, id="http"),
])
def test_kubeconfigs_without_kubectl(m, settings):
    m.configure(**settings(m))
    m.env["PATH"] = "/nonexistent"
    assert_like_kubectl(m)


@pytest.mark.parametrize("user, args, files, error", [
    ({"exec": {"command": "aws"}}, [], 1, 'users "u": exec: not supported'),
    ({"token": "a\nExpires: tomorrow"}, [], 1, 'users "u": token: contains a line break'),
    (None, ["--as", "bob"], 1, "--as needs kubectl"),
    (None, [], 2, "must name exactly one file"),
])
def test_more_needs_kubectl(m, user, args, files, error):
    m.env.update(PATH="/nonexistent", KUBECONFIG=":".join([m.configure(user)] * files))
    result = m.run("status", *args)
    assert (result.returncode, m.identities()) == (2, {}) and error in result.stderr and "on the PATH" in result.stderr


def test_kuberc_applies(m):
    defaults = [{"command": "proxy", "options": [{"name": "as", "default": "viewer"}]}]
    m.write("rc", json.dumps({"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference", "defaults": defaults}))
    m.run("status", "--kuberc", "rc")
    assert m.identities() == {"a": {("", "Authorization: Bearer mine", "Impersonate-User: viewer")}}
