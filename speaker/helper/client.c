/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/helper/client.h"

#include <assert.h>
#include <errno.h>
#include <ev.h>
#include <spawn.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/helper/channel.h"
#include "speaker/helper/sockets.h"

struct helper {
	pid_t pid; /* 0: not started */
	int channel;
	ev_child exited;
};

/* The data plane has its own process, so that a slow nftables commit never delays a call. */
static struct helper calls, data_plane;
static struct helper *const helpers[] = {&calls, &data_plane};

/* ---- processes ---- */

/* Returns the helper's path, which the caller frees, or NULL and sets errno. */
static char *program_path(void)
{
	/* NOLINTNEXTLINE(performance-no-int-to-ptr) */
	_cleanup_free_ char *self = realpath((const char *)getauxval(AT_EXECFN), NULL);

	if (!self)
		return NULL;
	*strrchr(self, '/') = '\0';
	return xasprintf("%s/" HELPER_PROGRAM, self);
}

/* Returns 0 or -errno. */
static int spawn(struct helper *h, const char *const *argv)
{
	posix_spawn_file_actions_t actions;
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	if (posix_spawn_file_actions_init(&actions) != 0 ||
	    posix_spawn_file_actions_adddup2(&actions, pair[1], HELPER_CHANNEL_FD) != 0)
		abort(); /* out of memory */
	int error = posix_spawn(&h->pid, argv[0], &actions, NULL, (char *const *)argv, environ);

	posix_spawn_file_actions_destroy(&actions);
	close(pair[1]);
	if (error)
		close(pair[0]);
	else
		h->channel = pair[0];
	return -error;
}

bool helper_start(enum helper_role role, const char *log_level, const char *log_format,
		  struct err *err)
{
	struct helper *h = helper_role_is_data_plane(role) ? &data_plane : &calls;
	_cleanup_free_ char *path = program_path();
	char ready;

	assert(!h->pid);
	if (!path)
		return err_set(err, "failed to locate " HELPER_PROGRAM ": %s", strerror(errno));
	int r = spawn(h,
		      (const char *[]){path, helper_role_names[role], log_level, log_format, NULL});

	if (r < 0)
		return err_set(err, "failed to run %s: %s", path, strerror(-r));
	return channel_receive(h->channel, &ready, sizeof(ready), NULL) ||
	       err_set(err, "%s exited during startup", path);
}

/* Logs how a helper has ended. `status` is from waitpid(2). */
static void log_exit(int status)
{
	if (WIFSIGNALED(status))
		log_error(HELPER_PROGRAM " has exited, stopping", "signal",
			  strsignal(WTERMSIG(status)), NULL);
	else
		log_error(HELPER_PROGRAM " has exited, stopping", "status",
			  log_int(WEXITSTATUS(status)), NULL);
}

/* Closes the channel, upon which the helper exits, and returns its status from waitpid(2). */
static int reap(struct helper *h)
{
	int status = h->exited.rstatus; /* in case the event loop has reaped the helper */

	close(h->channel);
	while (waitpid(h->pid, &status, 0) < 0 && errno == EINTR)
		continue;
	h->pid = 0;
	return status;
}

void helper_lost(int channel)
{
	for (size_t i = 0; i < ARRAY_SIZE(helpers); i++)
		if (helpers[i]->pid && helpers[i]->channel == channel)
			log_exit(reap(helpers[i]));
	exit(1);
}

static void on_exited(struct ev_loop *loop, ev_child *w, int revents)
{
	(void)loop;
	(void)revents;
	log_exit(w->rstatus);
	exit(1);
}

void helper_watch(struct ev_loop *loop)
{
	for (size_t i = 0; i < ARRAY_SIZE(helpers); i++) {
		struct helper *h = helpers[i];

		if (!h->pid)
			continue;
		ev_child_init(&h->exited, on_exited, h->pid, 0);
		ev_child_start(loop, &h->exited);
		/* The helper may have exited before the loop installed its SIGCHLD handler. */
		if (waitpid(h->pid, &h->exited.rstatus, WNOHANG) != 0)
			helper_lost(h->channel);
	}
}

bool helper_stop(struct ev_loop *loop)
{
	bool ok = true;

	for (size_t i = 0; i < ARRAY_SIZE(helpers); i++) {
		struct helper *h = helpers[i];

		if (!h->pid)
			continue;
		ev_child_stop(loop, &h->exited);
		int status = reap(h);

		if (status != 0) {
			log_exit(status);
			ok = false;
		}
	}
	return ok;
}

int helper_data_plane_channel(void)
{
	return data_plane.pid ? data_plane.channel : -1;
}

/* ---- requests ---- */

static void request_send(const struct helper_request *request)
{
	_cleanup_(buf_fini) struct buf message = {0};

	assert(calls.pid);
	channel_request_begin(&message);
	helper_request_encode(request, &message);
	channel_request_end(&message);
	if (!channel_send(calls.channel, message.data, message.len, -1))
		helper_lost(calls.channel);
}

static int call(const struct helper_request *request, int *fd)
{
	int result = 0;

	assert(helper_op_has_reply(request->op));
	request_send(request);
	if (!channel_receive(calls.channel, &result, sizeof(result), fd))
		helper_lost(calls.channel);
	return result;
}

int helper_call(const struct helper_request *request)
{
	return call(request, NULL);
}

int helper_call_list(const struct helper_request *request, void *items, size_t size, size_t max)
{
	int n = call(request, NULL);

	assert(n <= (int)max);
	if (n > 0 && !channel_receive(calls.channel, items, (size_t)n * size, NULL))
		helper_lost(calls.channel);
	return n;
}

void helper_post(const struct helper_request *request)
{
	assert(!helper_op_has_reply(request->op));
	request_send(request);
}

int helper_open_socket(const struct socket_spec *spec)
{
	int fd;

	if (spec->device && strlen(spec->device) > DEVICE_NAME_MAX)
		return -ENODEV;
	if (!calls.pid)
		return sockets_open(spec);
	int r = call(&(struct helper_request){HELPER_OPEN_SOCKET, *spec}, &fd);

	if (r < 0)
		return r;
	/* The kernel drops the file descriptor if this process has reached its limit. */
	return fd < 0 ? -EMFILE : fd;
}

int helper_open_ip_socket(int domain, int type, const char *device)
{
	const struct socket_spec spec = {type == SOCK_STREAM ? SOCKET_TCP : SOCKET_UDP,
					 domain == AF_INET ? IP_V4 : IP_V6, .device = device};

	return *device ? helper_open_socket(&spec) : sockets_open(&spec);
}
