/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/tcp_probe.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/list.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"

#define PROBE_TIMEOUT_MS 3000

struct tcp_prober {
	struct ev_loop *loop;
	tcp_reply_fn *on_reply;
	void *user;
	struct list probes;
};

struct probe {
	struct list in_prober;
	struct ip ip;
	ev_io watcher;
};

static void probe_free(struct tcp_prober *p, struct probe *probe)
{
	ev_io_stop(p->loop, &probe->watcher);
	close(probe->watcher.fd);
	list_del(&probe->in_prober);
	free(probe);
}

static void on_result(struct ev_loop *loop, ev_io *w, int revents)
{
	struct probe *probe = container_of(w, struct probe, watcher);
	struct tcp_prober *p = w->data;
	struct ip ip = probe->ip;
	int error;

	(void)loop;
	(void)revents;
	if (getsockopt(w->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)}) < 0)
		error = errno;
	probe_free(p, probe);
	if (error == 0 || error == ECONNREFUSED || error == ECONNRESET)
		p->on_reply(p->user, &ip);
}

int tcp_prober_start(struct tcp_prober *p, const struct ip *ip, uint16_t port)
{
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(ip, port, &ss);
	int fd = socket(ss.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	int r = setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){PROBE_TIMEOUT_MS},
			   sizeof(int));

	r = r < 0 ? -errno : 0;
	/*
	 * An immediate error from connect(), such as a missing route, does not come from the host.
	 */
	if (r < 0 || (connect(fd, (struct sockaddr *)&ss, len) < 0 && errno != EINPROGRESS)) {
		close(fd);
		return r;
	}
	struct probe *probe = xcalloc(1, sizeof(*probe));

	probe->ip = *ip;
	list_add_tail(&p->probes, &probe->in_prober);
	ev_io_init(&probe->watcher, on_result, fd, EV_WRITE);
	/* After a stall of this process, handle a reply before the timers that wait for it. */
	ev_set_priority(&probe->watcher, EV_MAXPRI);
	probe->watcher.data = p;
	ev_io_start(p->loop, &probe->watcher);
	return 0;
}

struct tcp_prober *tcp_prober_new(struct ev_loop *loop, tcp_reply_fn *on_reply, void *user)
{
	struct tcp_prober *p = xcalloc(1, sizeof(*p));

	*p = (struct tcp_prober){loop, on_reply, user};
	list_init(&p->probes);
	return p;
}

struct tcp_prober *tcp_prober_free(struct tcp_prober *p)
{
	struct list *pos, *tmp;

	if (!p)
		return NULL;
	list_for_each_safe (pos, tmp, &p->probes)
		probe_free(p, container_of(pos, struct probe, in_prober));
	free(p);
	return NULL;
}
