/* SPDX-License-Identifier: Apache-2.0 */
/*
 * No cleanup code runs after SIGKILL, so neither the proxy nor its socket depends on any:
 *
 * - The proxy inherits the read end of a pipe, the lifeline. When the write end closes, the kernel
 *   sends SIGKILL to the pipe's owner (F_SETOWN and F_SETSIG in fcntl(2)). Unlike
 *   PR_SET_PDEATHSIG, this also reaches a kubectl that a wrapper script has forked.
 * - The socket and its private directory are removed as soon as the proxy listens. The socket stays
 *   reachable through an O_PATH descriptor.
 */
#include "operator/cli/client/kubectl.h"

#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "metallb/clock.h"
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/kubectl_output.h"
#include "operator/cli/output/terminal.h"

#define PIPE_SIZE     (64 << 10) /* One read empties the pipe, and thus splits no log line. */
#define TMPDIR_MAX    64         /* The socket's path must fit into sun_path. */
#define FIRST_REQUEST "GET /version HTTP/1.0\r\nUser-Agent: kubectl-metallb\r\n\r\n"
#define EXIT_TIMEOUT  (5 * USEC_PER_SEC)
/* kubectl 1.37 and later overwrite the variable when they run a plugin. */
#define REMEDY                                                                                     \
	"; if kubectl uses sudo or is confined, as in a snap, connect without it: "                \
	"KUBECTL_PATH= kubectl-metallb COMMAND"

struct kubectl_proxy {
	pid_t child, listener; /* differ if kubectl is a wrapper */
	int lifeline[2], socket;
	struct sockaddr_un address;
	ev_io output; /* kubectl's stdout and stderr */
	bool is_ready, has_ended;
	struct err error; /* of the last failed request, or why the proxy has ended */
	void (*on_end)(void *user, const char *cause);
	void *user;
};

/* ---- processes ---- */

static const char *program(void)
{
	return getenv("KUBECTL_PATH") ?: "kubectl";
}

/* Returns when to give up on a kubectl that starts now. On a terminal, it may prompt first. */
static usec_t start_deadline(void)
{
	return clock_now() + (isatty(STDIN_FILENO) ? 300 : 30) * USEC_PER_SEC;
}

/* Lets a child exit, and then kills it. Never waits for a child of another user, as under sudo. */
static void reap(pid_t pid)
{
	usec_t deadline = clock_now() + EXIT_TIMEOUT;

	/* The event loop may have reaped the child already. */
	while (pid > 0 && waitpid(pid, NULL, WNOHANG) == 0) {
		bool is_late = clock_now() > deadline;

		if (kill(pid, is_late ? SIGKILL : 0) < 0 || is_late)
			return;
		usleep(1000);
	}
}

/*
 * Starts kubectl with `args` and `flags`, and with `err` as its stderr. Returns the PID or -errno.
 * args[0] is "kubectl" for any program(), because a multicall binary such as k3s depends on that.
 */
static pid_t spawn(const struct strs *args, const struct strs *flags, int out, int err)
{
	_cleanup_free_ char **argv = xcalloc(args->n + flags->n + 1, sizeof(*argv));
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t none;
	pid_t pid;

	memcpy(argv, args->items, args->n * sizeof(*argv));
	memcpy(argv + args->n, flags->items, flags->n * sizeof(*argv));
	sigemptyset(&none);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, &none);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
	posix_spawn_file_actions_adddup2(&actions, err, STDERR_FILENO);
	if (!isatty(STDIN_FILENO)) /* A prompt must not consume piped manifests. */
		posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
	int e = posix_spawnp(&pid, program(), &actions, &attributes, argv, environ);

	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return e ? -e : pid;
}

/* Reads the output of `pid`, whose background processes can keep `fd` open. Fails on a timeout. */
static bool read_all(int fd, pid_t pid, struct buf *text)
{
	char part[4096];

	for (usec_t deadline = start_deadline(); clock_now() < deadline;) {
		int ready = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 1000);

		if (ready == 0 && waitpid(pid, NULL, WNOHANG) != 0)
			return true;
		if (ready <= 0)
			continue;
		ssize_t n = read(fd, part, sizeof(part));

		if (n <= 0 || text->len >= KUBECTL_CONFIG_MAX)
			return true;
		buf_add(text, part, (size_t)n);
	}
	return false;
}

json_object *kubectl_view_config(const struct strs *flags, bool *is_missing, struct err *err)
{
	const char *const args[] = {"kubectl", "config", "view", "--output=json"};
	_cleanup_(buf_fini_secret) struct buf text = {0};
	int out[2];

	*is_missing = !*program();
	if (*is_missing)
		return NULL;
	if (pipe2(out, O_CLOEXEC) < 0) {
		(void)err_set(err, "failed to create a pipe: %s", strerror(errno));
		return NULL;
	}
	pid_t pid = spawn(&(struct strs){args, ARRAY_SIZE(args)}, flags, out[1], STDERR_FILENO);

	close(out[1]);
	bool timed_out = pid > 0 && !read_all(out[0], pid, &text);

	close(out[0]);
	reap(pid);
	json_object *view = kube_json_parse_full(buf_str(&text));

	*is_missing =
		!getenv("KUBECTL_PATH") && (pid == -ENOENT || pid == -ENOTDIR || pid == -EACCES);
	if (pid < 0)
		(void)err_set(err, "failed to run %s: %s; set KUBECTL_PATH to a working kubectl",
			      program(), strerror(-pid));
	else if (!view)
		(void)err_set(err, "kubectl config view: %s",
			      timed_out ? "timed out" REMEDY : "failed to load the kubeconfig");
	return view;
}

/* ---- the running proxy ---- */

static void proxy_end(struct kubectl_proxy *p, const char *cause)
{
	if (p->has_ended)
		return;
	p->has_ended = true;
	(void)err_set(&p->error, "%s", cause);
	close(p->lifeline[1]);
}

/* Reads once from kubectl, and copies to stderr what the user needs to see. */
static void read_output(struct kubectl_proxy *p)
{
	char text[PIPE_SIZE + 1];
	ssize_t n = read(p->output.fd, text, PIPE_SIZE);

	if (n == 0 || (n < 0 && errno != EAGAIN))
		proxy_end(p, "kubectl proxy has exited");
	text[n > 0 ? n : 0] = '\0';
	for (char *rest = text; rest;) {
		const char *line = strsep(&rest, "\n"), *cause = NULL;
		enum kubectl_line type = kubectl_classify_line(line, p->listener, &cause);

		p->is_ready |= type == KUBECTL_LINE_READY;
		if (type == KUBECTL_LINE_FOR_USER) /* A prompt has no newline. */
			terminal_printf_verbatim(stderr, rest ? "%s\n" : "%s", line);
		else if (type == KUBECTL_LINE_LOGIN_FAILED)
			proxy_end(p, cause);
		else if (type == KUBECTL_LINE_REQUEST_FAILED && !p->has_ended)
			(void)err_set(&p->error, "%s", cause);
	}
}

static void on_output(struct ev_loop *loop, ev_io *io, int events)
{
	struct kubectl_proxy *p = io->data;

	(void)events;
	read_output(p);
	if (!p->has_ended)
		return;
	ev_io_stop(loop, io);
	p->on_end(p->user, p->error.msg);
}

/* Relays kubectl's output until either it or `fd` has input. Returns whether `fd` has. */
static bool wait_for(struct kubectl_proxy *p, int fd, int timeout_ms)
{
	struct pollfd fds[] = {{.fd = fd, .events = POLLIN},
			       {.fd = p->output.fd, .events = POLLIN}};
	bool has_input = poll(fds, ARRAY_SIZE(fds), timeout_ms) > 0 && fds[0].revents;

	read_output(p);
	return has_input;
}

bool kubectl_proxy_is_logging_in(const struct kubectl_proxy *p)
{
	_cleanup_(globfree) glob_t processes = {0};
	_cleanup_(buf_fini) struct buf stat = {0};

	if (p->has_ended || glob("/proc/[0-9]*/stat", GLOB_NOSORT, NULL, &processes) != 0)
		return false;
	for (size_t i = 0; i < processes.gl_pathc; i++) {
		/* The file starts with "PID (NAME) STATE PARENT ". */
		const char *end = file_read(processes.gl_pathv[i], PIPE_SIZE, &stat) == 0
					  ? strrchr(buf_str(&stat), ')')
					  : NULL;

		if (end && strlen(end) > 3 && strtol(end + 3, NULL, 10) == p->listener)
			return true;
	}
	return false;
}

const char *kubectl_proxy_socket(const struct kubectl_proxy *p)
{
	return p->address.sun_path;
}

/* ---- start and end ---- */

static bool proxy_spawn(struct kubectl_proxy *p, const char *path, const struct strs *flags)
{
	/* The default filter rejects some valid names, and only we can reach the socket. */
	const char *const args[] = {"kubectl", "proxy", "--disable-filter", "--unix-socket", path};
	int out[2];

	if (pipe2(p->lifeline, O_CLOEXEC) < 0 || pipe2(out, O_CLOEXEC) < 0)
		return false;
	ev_io_set(&p->output, out[0], EV_READ);
	if (fcntl(out[0], F_SETFL, O_NONBLOCK) == 0 && fcntl(p->lifeline[0], F_SETFD, 0) == 0 &&
	    fcntl(p->lifeline[0], F_SETSIG, SIGKILL) == 0 &&
	    fcntl(p->lifeline[0], F_SETFL, O_ASYNC) == 0)
		p->child = spawn(&(struct strs){args, ARRAY_SIZE(args)}, flags, out[1], out[1]);
	close(out[1]);
	if (p->child < 0)
		errno = -p->child;
	return p->child > 0 && fcntl(p->lifeline[0], F_SETOWN, p->child) == 0;
}

/* Connects `fd` to the socket at `path`, and moves the lifeline to the process that listens. */
static bool proxy_attach(struct kubectl_proxy *p, const char *path, int fd)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);

	p->socket = open(path, O_PATH | O_CLOEXEC);
	snprintf(p->address.sun_path, sizeof(p->address.sun_path), "/proc/self/fd/%d", p->socket);
	if (p->socket < 0 || connect(fd, (struct sockaddr *)&p->address, sizeof(p->address)) < 0 ||
	    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
		return false;
	p->listener = peer.pid;
	return fcntl(p->lifeline[0], F_SETOWN, peer.pid) == 0;
}

/* In a pod with a read-only root file system, only /dev/shm may be writable. */
static bool create_directory(char path[static PATH_MAX])
{
	const char *const parents[] = {getenv("TMPDIR"), "/tmp", "/dev/shm"};

	for (size_t i = 0; i < ARRAY_SIZE(parents); i++) {
		if (!parents[i] || *parents[i] != '/' || strlen(parents[i]) > TMPDIR_MAX)
			continue;
		snprintf(path, PATH_MAX, "%s/kubectl-metallb.XXXXXX", parents[i]);
		if (mkdtemp(path))
			return true;
	}
	return false;
}

/* Starts the proxy and connects `fd` to it, unless `signals` gets input first. */
static void proxy_start(struct kubectl_proxy *p, const struct strs *flags, int fd, int signals)
{
	char directory[PATH_MAX];
	bool has_directory = create_directory(directory);
	_cleanup_free_ char *path = has_directory ? xasprintf("%s/socket", directory) : NULL;
	bool ok = path && proxy_spawn(p, path, flags);

	for (usec_t deadline = start_deadline(); ok && !p->is_ready && !p->has_ended;) {
		if (clock_now() > deadline)
			proxy_end(p, "timed out");
		else if (wait_for(p, signals, 1000))
			proxy_end(p, "interrupted");
	}
	if (!p->has_ended && !(ok && proxy_attach(p, path, fd)))
		proxy_end(p, strerror(errno));
	if (p->has_ended) {
		const struct err cause = p->error;

		(void)err_set(&p->error, "failed to start kubectl proxy: %s" REMEDY, cause.msg);
	}
	if (path) {
		unlink(path);
		rmdir(directory);
	}
}

/* Sends the first request on `fd`, and waits for its result, which it leaves in p->error. */
static void proxy_log_in(struct kubectl_proxy *p, int fd, unsigned timeout_s)
{
	char head[sizeof("HTTP/1.0 200")] = "";
	unsigned silent_s = 0; /* counted, so that a suspension by Ctrl-Z is left out */

	if (send(fd, FIRST_REQUEST, strlen(FIRST_REQUEST), MSG_NOSIGNAL) < 0)
		proxy_end(p, "kubectl proxy has closed the connection");
	while (!p->has_ended && !wait_for(p, fd, 1000)) {
		silent_s = kubectl_proxy_is_logging_in(p) ? 0 : silent_s + 1;
		if (silent_s >= timeout_s && !p->has_ended) {
			(void)err_set(&p->error, "no reply within %u s", timeout_s);
			return;
		}
	}
	if (!p->has_ended && read(fd, head, sizeof(head) - 1) > 0 && strstr(head, " 401"))
		(void)err_set(&p->error, "401 Unauthorized");
}

struct kubectl_proxy *kubectl_proxy_new(const struct strs *flags, unsigned timeout_s,
					void (*on_end)(void *user, const char *cause), void *user,
					struct err *err)
{
	struct kubectl_proxy *p = xcalloc(1, sizeof(*p));
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	sigset_t fatal, previous;

	*p = (struct kubectl_proxy){
		.lifeline = {-1, -1}, .socket = -1, .on_end = on_end, .user = user};
	p->address.sun_family = AF_UNIX;
	ev_io_init(&p->output, on_output, -1, EV_READ);
	p->output.data = p;
	/* These signals take effect once the directory is removed. */
	sigemptyset(&fatal);
	sigaddset(&fatal, SIGINT);
	sigaddset(&fatal, SIGTERM);
	sigaddset(&fatal, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &fatal, &previous);
	int signals = signalfd(-1, &fatal, SFD_CLOEXEC);

	proxy_start(p, flags, fd, signals);
	close(signals);
	pthread_sigmask(SIG_SETMASK, &previous, NULL);
	if (!p->has_ended)
		proxy_log_in(p, fd, timeout_s);
	close(fd);
	*err = p->error;
	if (p->has_ended)
		return kubectl_proxy_free(p);
	ev_io_start(ev_default_loop(0), &p->output);
	return p;
}

struct kubectl_proxy *kubectl_proxy_free(struct kubectl_proxy *p)
{
	if (!p)
		return NULL;
	proxy_end(p, "");
	reap(p->child);
	ev_io_stop(ev_default_loop(0), &p->output);
	close(p->output.fd);
	close(p->lifeline[0]);
	close(p->socket);
	free(p);
	return NULL;
}
