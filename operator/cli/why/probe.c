/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/why/probe.h"

#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "operator/cli/why/redirect.h"

#define TIMEOUT (1600 * USEC_PER_MSEC) /* for the SYN or FIN, and a retransmission */
/* Between the connections to one port, so that they do not overflow a short listen queue. */
#define GAP          (25 * USEC_PER_MSEC)
#define CONNECTIONS  20  /* per port; all succeed in 0.03 % of the probes if a third fail */
#define BUDGET       400 /* connections that the ports of a large Service share */
#define NODES_MAX    4
#define REPEATS      3     /* so that one broken pod among several does not look like the network */
#define KUBELET_PORT 10250 /* Any reply shows that this machine can reach the node. */

/* ---- connecting ---- */

struct connection {
	int fd;
	json_object *target;
	usec_t deadline;
	bool sent_fin;
};

/* The connections in progress. */
struct pending_probes {
	struct connection *items;
	size_t n;
};

static void increment(json_object *target, const char *key)
{
	json_set(target, "{%s:%d}", key, json_object_get_int(kube_json_get(target, key)) + 1);
}

static const char *error_text(int error)
{
	switch (error) {
	case ECONNREFUSED:
		return "refused";
	case ETIMEDOUT:
		return "no reply";
	default:
		return strerror(error);
	}
}

/* Counts the outcome of a connection. The first failure remains the target's result. */
static void finish(json_object *target, int fd, const char *result)
{
	if (!kube_json_get(target, "failed"))
		json_set(target, "{'result':%s}", result);
	increment(target, strcmp(result, "connected") == 0 ? "connected" : "failed");
	close(fd);
}

static void start(struct pending_probes *p, json_object *target)
{
	struct sockaddr_storage to, local;
	char text[IP_STR_MAX];
	struct ip ip;

	if (!ip_parse(kube_json_str(target, "address"), &ip))
		return;
	socklen_t len = sockaddr_from_ip(
		&ip, (uint16_t)json_object_get_int(kube_json_get(target, "port")), &to);
	int fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return;
	if (connect(fd, (struct sockaddr *)&to, len) < 0 && errno != EINPROGRESS) {
		finish(target, fd, error_text(errno));
		return;
	}
	if (getsockname(fd, (struct sockaddr *)&local, &len) == 0) {
		ip = sockaddr_to_ip(&local, NULL);
		json_set(target, "{'source':%s}", ip_format(&ip, text));
	}
	p->items[p->n++] = (struct connection){fd, target, clock_now() + TIMEOUT, false};
}

static bool is_fin_acknowledged(const struct connection *c)
{
	int unacknowledged;

	return c->sent_fin && ioctl(c->fd, SIOCOUTQ, &unacknowledged) == 0 && unacknowledged == 0;
}

/* Returns the result of a connection whose socket has an error. */
static const char *handle_error(const struct connection *c)
{
	int error;
	socklen_t len = sizeof(error);
	char byte;

	if (getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0)
		error = errno;
	if (error != ECONNRESET && error != EPIPE) /* EPIPE is a reset after the server's FIN. */
		return error_text(error);
	/* Healthy servers reset empty connections too. Without data, the sender is unknown. */
	if (error == ECONNRESET && recv(c->fd, &byte, 1, 0) <= 0)
		increment(c->target, "reset");
	return "connected";
}

/*
 * Returns the connection's result, or NULL if it has none yet. A SYN-ACK is not enough, because a
 * stateful firewall that does not see the replies passes the SYN and drops the rest. The server's
 * kernel acknowledges a FIN, whatever the application does.
 */
static const char *advance(struct connection *c)
{
	bool expired = clock_now() >= c->deadline; /* first, because this process may be paused */
	struct pollfd state = {.fd = c->fd, .events = POLLOUT};

	if (is_fin_acknowledged(c))
		return "connected";
	if (poll(&state, 1, 0) < 0)
		return error_text(errno);
	if (state.revents & POLLERR)
		return handle_error(c);
	if (!c->sent_fin && state.revents & POLLOUT) {
		if (shutdown(c->fd, SHUT_WR) < 0) /* A reset has just arrived. */
			return handle_error(c);
		c->sent_fin = true;
		c->deadline = clock_now() + TIMEOUT;
		return NULL;
	}
	if (!expired)
		return NULL;
	return c->sent_fin ? "no reply after the handshake" : "no reply";
}

/* Finishes the connections that have a result. */
static void collect(struct pending_probes *p)
{
	for (size_t i = p->n; i-- > 0;) {
		struct connection *c = &p->items[i];
		const char *result = advance(c);

		if (!result)
			continue;
		finish(c->target, c->fd, result);
		*c = p->items[--p->n];
	}
}

/* Opens `count` connections to each target, and stores the results in the targets. */
static void connect_all(json_object *targets, size_t count)
{
	if (json_count(targets) == 0)
		return;
	struct pending_probes p = {xcalloc(json_count(targets) * count, sizeof(*p.items)), 0};

	for (size_t i = 0; i < count || p.n > 0; i++) {
		if (i < count)
			json_for_each (targets, target)
				start(&p, target);
		usleep(GAP); /* poll() has no event for an acknowledged FIN. */
		collect(&p);
	}
	free(p.items);
}

static size_t connections_per_port(size_t n_ports)
{
	if (n_ports * CONNECTIONS <= BUDGET)
		return CONNECTIONS;
	return n_ports * REPEATS <= BUDGET ? BUDGET / n_ports : REPEATS;
}

/* ---- choosing the targets ---- */

/* Adds a port of a node to the list `key` of `owner`, and to the targets of the next round. */
static void add_target(json_object *round, json_object *owner, const char *key, const char *node,
		       const char *address, int port)
{
	json_object *target =
		json_append(json_child(owner, key, "[]"), "{'node':%s, 'address':%s, 'port':%d}",
			    node, address, port);

	json_append(round, "%p", json_object_get(target));
}

static void add_follow_ups(const struct cluster *cl, const struct cluster_service *service,
			   json_object *report, json_object *failed, json_object *round)
{
	_cleanup_(table_fini) struct table seen = {0};
	const char *vip = kube_json_str(failed, "address");
	int node_port = json_object_get_int(kube_json_get(failed, "nodePort"));
	struct ip to, hop = ip_parse(vip, &to) ? redirect_find(&to) : (struct ip){0};

	if (hop.family)
		json_set(failed, "{'redirect':%s}", ip_format(&hop, (char[IP_STR_MAX]){0}));
	for (size_t i = 0; i < service->n_announcements && table_count(&seen) < NODES_MAX; i++) {
		const char *node = service->announcements[i].status->node;
		const struct node *found = table_find(&cl->node_by_name, node);
		int family = strchr(vip, ':') ? IP_V6 : IP_V4;
		struct ip ip = found ? strs_first_ip(&found->addresses, family) : (struct ip){0};
		char address[IP_STR_MAX];

		if (!node_port || !ip.family || service->announcements[i].down ||
		    table_set(&seen, node, &seen))
			continue;
		ip_format(&ip, address);
		if (!json_find(kube_json_get(report, "kubelets"), "address", address))
			add_target(round, report, "kubelets", node, address, KUBELET_PORT);
		add_target(round, failed, "nodePorts", node, address, node_port);
	}
}

json_object *probe_service(const struct cluster *cl, const struct cluster_service *service)
{
	static const char *const protocols[] = {
		[SVC_TCP] = "TCP", [SVC_UDP] = "UDP", [SVC_SCTP] = "SCTP"};
	const struct service *svc = service->svc;
	json_object *report = json_new("{'service':%s}", service->key),
		    *ports = json_child(report, "ports", "[]");
	_cleanup_(json_putp) json_object *first = json_new("[]"), *second = json_new("[]");
	struct rlimit files;

	/* If the limit stays too low, the remaining connections are not counted. */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		(void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	for (size_t i = 0; i < svc->ingress.n; i++) {
		for (const struct service_port *p = svc->ports; p < svc->ports + svc->n_ports;
		     p++) {
			json_object *port = json_append(
				ports, "{'protocol':%s, 'address':%s, 'port':%u, 'nodePort':%u}",
				protocols[p->protocol], svc->ingress.items[i], p->port,
				p->node_port);

			if (p->protocol == SVC_TCP)
				json_append(first, "%p", json_object_get(port));
		}
	}
	connect_all(first, connections_per_port(json_count(first)));
	json_for_each (first, port)
		if (!json_is(port, "result", "connected") &&
		    service->state == SERVICE_STATE_ANNOUNCED)
			add_follow_ups(cl, service, report, port, second);
	connect_all(second, REPEATS);
	return report;
}
