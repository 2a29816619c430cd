/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/protocol/expressions.h"

#include <netinet/in.h>

#include <linux/netfilter.h>

#define WITHOUT(options) "the kernel was built without " options ", or cannot load that module"

const struct optional_expression optional_expressions[] = {
	{"ct", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_CT")},
	{"counter", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_COUNTER")},
	{"objref", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_OBJREF")},
	{"nat", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_NAT")},
	{"masq", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_MASQ")},
	{"redir", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_REDIR")},
	{"numgen", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_NUMGEN")},
	{"reject", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_REJECT")},
	{"fib", NFPROTO_IPV4, FEATURE_VIPS, WITHOUT("CONFIG_NFT_FIB_IPV4")},
	{"fib", NFPROTO_IPV6, FEATURE_VIPS, WITHOUT("CONFIG_NFT_FIB_IPV6")},
	{"limit", NFPROTO_IPV4, FEATURE_FLOWS, WITHOUT("CONFIG_NFT_LIMIT")},
	{"dup", NFPROTO_IPV4, FEATURE_FLOWS,
	 WITHOUT("CONFIG_NFT_DUP_IPV4 (CONFIG_NFT_DUP_IPV6 is needed too)")},
	{"dup", NFPROTO_IPV6, FEATURE_FLOWS, WITHOUT("CONFIG_NFT_DUP_IPV6")},
	{"hash", NFPROTO_NETDEV, FEATURE_SPREAD, WITHOUT("CONFIG_NFT_HASH")},
	{"fwd", NFPROTO_NETDEV, FEATURE_SPREAD, WITHOUT("CONFIG_NFT_FWD_NETDEV")},
	{0},
};

const char *expressions_explain(uint32_t missing, enum feature_id id)
{
	for (size_t i = 0; optional_expressions[i].name; i++) {
		const struct optional_expression *e = &optional_expressions[i];

		if (missing >> i & 1 && (e->feature == FEATURE_VIPS || e->feature == id))
			return e->problem;
	}
	return NULL;
}
