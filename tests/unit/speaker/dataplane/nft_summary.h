/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Summarizes an nf_tables batch and validates all of its length fields.
 */
#ifndef TESTS_UNIT_SPEAKER_DATAPLANE_NFT_SUMMARY_H
#define TESTS_UNIT_SPEAKER_DATAPLANE_NFT_SUMMARY_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/ruleset.h"

struct nft_summary {
	size_t types[NFT_MSG_MAX], messages;
	struct set_changes {
		char name[32];
		size_t added, removed;
	} sets[64];
};

/* Returns the counters for the nftables set `name`, creating them if needed. */
static inline struct set_changes *set_changes(struct nft_summary *s, const char *name)
{
	static struct set_changes none;

	for (size_t i = 0; i < ARRAY_SIZE(s->sets); i++) {
		struct set_changes *set = &s->sets[i];

		if (*set->name && strcmp(set->name, name) != 0)
			continue;
		snprintf(set->name, sizeof(set->name), "%s", name);
		return set;
	}
	fail_msg("too many sets");
	return &none;
}

/*
 * Returns the netlink attribute header at `p`. Fails the test if the attribute exceeds `left`
 * bytes.
 */
static inline struct nlattr attr_at(const uint8_t *p, size_t left)
{
	struct nlattr a;

	assert_true(left >= sizeof(a));
	memcpy(&a, p, sizeof(a));
	assert_in_range(a.nla_len, sizeof(a), left);
	return a;
}

/* Validates attribute lengths recursively. Returns the number of top-level attributes. */
static inline size_t attrs_walk(const uint8_t *p, size_t len)
{
	size_t n = 0;

	for (size_t step; len > 0; p += step, len -= step) {
		struct nlattr a = attr_at(p, len);

		if (a.nla_type & NLA_F_NESTED)
			attrs_walk(p + sizeof(a), a.nla_len - sizeof(a));
		step = (size_t)NLA_ALIGN(a.nla_len);
		assert_true(step <= len);
		n++;
	}
	return n;
}

/* Returns the number of nftables set elements in a message, and stores the set's name in `*set`. */
static inline size_t elements_count(const uint8_t *p, size_t len, const char **set)
{
	size_t n = 0;

	for (size_t at = 0; at < len;) {
		struct nlattr a = attr_at(p + at, len - at);

		if (a.nla_type == NFTA_SET_ELEM_LIST_SET)
			*set = (const char *)p + at + sizeof(a);
		if (a.nla_type == (NFTA_SET_ELEM_LIST_ELEMENTS | NLA_F_NESTED))
			n = attrs_walk(p + at + sizeof(a), a.nla_len - sizeof(a));
		at += (size_t)NLA_ALIGN(a.nla_len);
	}
	return n;
}

/* Validates the nf_tables message at `p` and adds it to the counts in `s`. */
static inline void summarize_message(const struct nlmsghdr *head, const uint8_t *p,
				     struct nft_summary *s)
{
	size_t len = head->nlmsg_len - sizeof(*head) - sizeof(struct nfgenmsg);
	unsigned type = head->nlmsg_type & 0xff;
	const char *set = "";

	p += sizeof(*head) + sizeof(struct nfgenmsg);
	attrs_walk(p, len);
	assert_int_equal(head->nlmsg_type >> 8, NFNL_SUBSYS_NFTABLES);
	assert_in_range(type, 0, NFT_MSG_MAX - 1);
	s->types[type]++;
	if (type != NFT_MSG_NEWSETELEM && type != NFT_MSG_DELSETELEM)
		return;
	size_t n = elements_count(p, len, &set);

	*(type == NFT_MSG_NEWSETELEM ? &set_changes(s, set)->added
				     : &set_changes(s, set)->removed) += n;
}

/* Counts the messages in a batch by type, and the elements added to and removed from each set. */
static inline struct nft_summary summarize_batch(const struct buf *b)
{
	const uint8_t *p = (const uint8_t *)b->data;
	struct nft_summary s = {0};

	for (size_t at = 0; at < b->len;) {
		struct nlmsghdr head;

		memcpy(&head, p + at, sizeof(head));
		assert_in_range(head.nlmsg_len, sizeof(head), b->len - at);
		summarize_message(&head, p + at, &s);
		s.messages++;
		at += head.nlmsg_len;
	}
	return s;
}

/* Replaces `*current` with `next` and summarizes the resulting messages. */
static inline struct nft_summary apply_ruleset(struct ruleset **current, struct ruleset *next)
{
	_cleanup_(buf_fini) struct buf b = {0};

	ruleset_diff(*current, next, &b);
	ruleset_free(*current);
	*current = next;
	return summarize_batch(&b);
}

/*
 * Parses an IP address, or returns a zeroed address for NULL. Fails the test if `text` is invalid.
 */
static inline struct ip ip_of(const char *text)
{
	struct ip ip = {0};

	assert_true(!text || ip_parse(text, &ip));
	return ip;
}

#endif
