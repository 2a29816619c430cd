/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/readyz_check.h"

#include "speaker/net/readyz.h"

static usec_t timeout_of(const struct readyz_check *c)
{
	return c->with_etcd ? ETCD_CHECK_TIMEOUT : API_CHECK_TIMEOUT;
}

bool readyz_check_set_target(struct readyz_check *c, const struct ip *address, uint16_t port)
{
	if (ip_eq(address, &c->address) && port == c->port)
		return false;
	c->address = *address;
	c->port = port;
	c->due = address->family ? 0 : USEC_NEVER;
	return true;
}

usec_t readyz_check_begin(struct readyz_check *c, usec_t now, struct buf *url)
{
	bool v6 = c->address.family == IP_V6;
	char host[IP_STR_MAX];

	buf_printf(url, "https://%s%s%s:%u%s", v6 ? "[" : "", ip_format(&c->address, host),
		   v6 ? "]" : "", c->port, c->with_etcd ? "/readyz" : READYZ_WITHOUT_ETCD);
	c->sent_at = now;
	c->due = USEC_NEVER;
	return timeout_of(c);
}

enum readyz_result readyz_check_end(struct readyz_check *c, int status, const char *body,
				    usec_t now)
{
	c->due = now + (c->with_etcd ? ETCD_CHECK_INTERVAL : API_CHECK_INTERVAL);
	if (!body)
		return now - c->sent_at < timeout_of(c) / 2 ? READYZ_REFUSED : READYZ_FAILED;
	if (status == 200)
		return READYZ_OK;
	if (status == 401 || status == 403)
		return READYZ_UNAUTHORIZED;
	return readyz_reports_shutdown(body) ? READYZ_SHUTDOWN : READYZ_FAILED;
}
