/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the parsers for dumps of nftables counters and sets, conntrack entries, routing rules and
 * routes.
 */
#include <stdlib.h>
#include <string.h>

#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/rules/clients.h"
#include "speaker/dataplane/rules/conntrack.h"
#include "speaker/dataplane/rules/routes.h"

static int on_entry(const struct nlmsghdr *entry, void *stale)
{
	struct buf request = {0};
	bool selected = conntrack_select(entry, stale, 0, &request);

	if (selected != (request.len > 0))
		abort();
	buf_fini(&request);
	return 1;
}

static void parse_conntrack(const uint8_t *data, size_t len)
{
	static const uint8_t key[] = {192, 0, 2, 1, 17, 0, 0, 0, 0, 53, 0, 0, 10, 0, 0, 2};
	struct table stale;

	table_init(&stale);
	table_set_n(&stale, key, sizeof(key), &(usec_t){0});
	netlink_datagram_parse(data, len, on_entry, &stale);
	table_fini(&stale);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const char *const names[] = {"asked", "taken"};
	uint64_t packets[2] = {0};
	struct nfnetlink_totals totals = {names, 2, packets, 0};
	struct routes dump = {0};
	struct clients clients = {0};

	netlink_datagram_parse(data, len, clients_add_dumped, &clients);
	clients_fini(&clients);
	netlink_datagram_parse(data, len, routes_add_dumped, &dump);
	routes_fini(&dump);
	parse_conntrack(data, len);
	netlink_datagram_parse(data, len, nfnetlink_add_counter, &totals);
	if (totals.found > len / 16 || (totals.found == 0 && (packets[0] || packets[1])))
		abort();
	return 0;
}
