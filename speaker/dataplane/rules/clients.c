/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/rules/clients.h"

#include "metallb/wire.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/attributes.h"
#include "speaker/dataplane/rules/mark.h"

/* If a peer is silent, only a client's second reply gets the reset. Packets can also be lost. */
#define ROUNDS 4

void clients_fini(struct clients *c)
{
	table_for_each (&c->tickles, e)
		free(e->value);
	table_fini(&c->tickles);
	*c = (struct clients){0};
}

/* Reads an IP and a port, which nftables pads to four bytes. */
static void endpoint_read(struct rd *r, struct ip *ip, uint16_t *port)
{
	rd_copy(r, ip->b, IP_BITS(ip->family) / 8);
	*port = (uint16_t)(rd_u32(r) >> 16);
}

static void client_add(struct clients *c, uint8_t family, struct span element)
{
	struct span key = span_find(span_find(element, NFTA_SET_ELEM_KEY), NFTA_DATA_VALUE);
	struct span data = span_find(span_find(element, NFTA_SET_ELEM_DATA), NFTA_DATA_VALUE);
	struct rd connection = rd_init(key.data, key.len), numbers = rd_init(data.data, data.len);
	struct tcp_segment ack = {
		.src = {family}, .dst = {family}, .flags = SEGMENT_ACK, .ttl = FLOODED_TTL};

	endpoint_read(&connection, &ack.dst, &ack.dst_port);
	endpoint_read(&connection, &ack.src, &ack.src_port);
	/* This is a keepalive probe (RFC 9293, section 3.8.4), which stateful firewalls accept. */
	ack.ack = rd_u32(&numbers);
	ack.seq = rd_u32(&numbers) - 1;
	if (connection.bad || numbers.bad || table_count(&c->tickles) >= NFT_FAMILIES * CLIENTS_MAX)
		return;
	free(table_set_n(&c->tickles, key.data, key.len,
			 memcpy(xmalloc(sizeof(ack)), &ack, sizeof(ack))));
	c->pos = c->round = 0;
}

int clients_add_dumped(const struct nlmsghdr *head, void *clients)
{
	const struct nfgenmsg *payload = mnl_nlmsg_get_payload(head);

	if (head->nlmsg_len < HEADERS_LEN)
		return MNL_CB_OK;
	struct span attributes = {(const void *)(payload + 1), head->nlmsg_len - HEADERS_LEN};
	struct span list = span_find(attributes, NFTA_SET_ELEM_LIST_ELEMENTS), element;

	while ((element = span_take(&list, NFTA_LIST_ELEM)).data)
		client_add(clients, payload->nfgen_family == NFPROTO_IPV4 ? IP_V4 : IP_V6, element);
	return MNL_CB_OK;
}

const struct tcp_segment *clients_next(struct clients *c)
{
	const struct table_entry *e = table_next(&c->tickles, &c->pos);

	if (e)
		return e->value;
	c->pos = 0;
	if (++c->round == ROUNDS)
		clients_fini(c);
	return NULL;
}
