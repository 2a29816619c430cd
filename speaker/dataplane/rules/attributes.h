/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the attributes of nfnetlink messages, and ignores malformed ones. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_RULES_ATTRIBUTES_H
#define SPEAKER_DATAPLANE_RULES_ATTRIBUTES_H

#include <libmnl/libmnl.h>
#include <linux/netfilter/nfnetlink.h>
#include <sys/param.h>

#define HEADERS_LEN (sizeof(struct nlmsghdr) + sizeof(struct nfgenmsg))

struct span {
	const uint8_t *data; /* NULL: absent */
	size_t len;
};

/* Returns the payload of the first attribute of `type`, and advances `list` beyond it. */
static inline struct span span_take(struct span *list, uint16_t type)
{
	while (list->data && mnl_attr_ok((const void *)list->data, (int)list->len)) {
		const struct nlattr *a = (const void *)list->data;
		size_t step = MIN((a->nla_len + 3u) & ~3u, list->len);

		*list = (struct span){list->data + step, list->len - step};
		if (mnl_attr_get_type(a) == type)
			return (struct span){mnl_attr_get_payload(a), mnl_attr_get_payload_len(a)};
	}
	return (struct span){0};
}

/* Returns the payload of an attribute in a list of attributes. */
static inline struct span span_find(struct span list, uint16_t type)
{
	return span_take(&list, type);
}

#endif
