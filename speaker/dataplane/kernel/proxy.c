/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/proxy.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#include "speaker/dataplane/kernel/ifindex.h"
#include "speaker/dataplane/rules/nft.h"

#define PORT_METRICS 10249
#define PORT_HEALTHZ 10256

static bool file_has_line(const char *path, const char *line)
{
	FILE *f = fopen(path, "re");
	char text[64];
	bool found = false;

	while (f && !found && fgets(text, sizeof(text), f))
		found = strcmp(text, line) == 0;
	if (f)
		fclose(f);
	return found;
}

/*
 * Detects kube-proxy in any mode. Legacy iptables does not expose its chains over netlink, and
 * Cilium has a legacy nat table even when it replaces kube-proxy.
 */
static bool has_kube_proxy(struct nfnetlink *netlink)
{
	bool cilium = ifindex_find("cilium_host") != 0;

	return nfnetlink_exists(netlink, NFPROTO_IPV4, "nat", "KUBE-SERVICES") ||
	       nfnetlink_exists(netlink, NFPROTO_IPV6, "nat", "KUBE-SERVICES") ||
	       nfnetlink_exists(netlink, NFPROTO_IPV4, "kube-proxy", "services") ||
	       nfnetlink_exists(netlink, NFPROTO_IPV6, "kube-proxy", "services") ||
	       (!cilium && (file_has_line("/proc/net/ip_tables_names", "nat\n") ||
			    file_has_line("/proc/net/ip6_tables_names", "nat\n")));
}

const char *proxy_check(struct nfnetlink *netlink)
{
	if (ifindex_find("bpfin.cali") != 0)
		return "Calico's eBPF data plane handles Services before nftables";
	if (!has_kube_proxy(netlink))
		return "found no kube-proxy rules; eBPF replacements such as Cilium's are not "
		       "supported";
	return NULL;
}

unsigned proxy_ipvs_ifindex(void)
{
	return ifindex_find("kube-ipvs0");
}

bool proxy_is_ipvs(void)
{
	return proxy_ipvs_ifindex() != 0;
}

/* Reads a table of TCP sockets (proc_net(5)), but only the listening ones, which come first. */
static bool kube_proxy_listens(const char *path)
{
	FILE *f = fopen(path, "re");
	unsigned port, state = TCP_LISTEN;
	bool found = false;
	char line[256];

	while (f && !found && state == TCP_LISTEN && fgets(line, sizeof(line), f))
		found = sscanf(line, "%*s %*[^:]:%4x %*s %2x", &port, &state) == 2 &&
			state == TCP_LISTEN && (port == PORT_METRICS || port == PORT_HEALTHZ);
	if (f)
		fclose(f);
	return found;
}

bool proxy_is_replaced(void)
{
	return ifindex_find("cilium_host") != 0 && !kube_proxy_listens("/proc/net/tcp") &&
	       !kube_proxy_listens("/proc/net/tcp6");
}
