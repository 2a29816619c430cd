/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats a failed request as one line with the verb, the resource and the truncated server
 * message. No I/O.
 */
#include "lib/kube/client/status.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/kube_client.h"

/* Appends untrusted text, truncated and with control characters replaced by spaces. */
static void add_untrusted_text(struct buf *out, const char *text, size_t len)
{
	size_t n = MIN(len, KUBE_STATUS_TEXT_MAX);

	/* Do not cut a UTF-8 sequence in two. */
	while (n < len && n > 0 && ((unsigned char)text[n] & 0xc0) == 0x80)
		n--;
	for (size_t i = 0; i < n; i++)
		buf_add_char(out, (unsigned char)text[i] < ' ' ? ' ' : text[i]);
	if (n < len)
		buf_add_str(out, "...");
}

static const char *reason_phrase(int status)
{
	static const struct {
		int status;
		const char *word;
	} words[] = {
		{400, "Bad Request"}, {401, "Unauthorized"},      {403, "Forbidden"},
		{404, "Not Found"},   {405, "Not Allowed"},       {409, "Conflict"},
		{410, "Gone"},        {413, "Too Large"},         {415, "Unsupported Type"},
		{422, "Invalid"},     {429, "Too Many Requests"}, {500, "Internal Error"},
		{502, "Bad Gateway"}, {503, "Unavailable"},       {504, "Timeout"},
	};

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if (words[i].status == status)
			return words[i].word;
	return "";
}

void kube_failure_format(const struct kube_failure *f, struct buf *out)
{
	const char *message = kube_json_str(f->body, "message");

	buf_add_str(out, f->verb);
	if (f->resource) {
		buf_printf(out, " %s", f->resource->plural);
		if (f->resource->group[0])
			buf_printf(out, ".%s", f->resource->group);
	}
	if (f->name)
		buf_printf(out, " %s%s%s", f->ns ? f->ns : "", f->ns && f->ns[0] ? "/" : "",
			   f->name);
	buf_add_str(out, ": ");
	if (f->error) {
		buf_add_str(out, f->error);
		return;
	}
	buf_printf(out, "%d", f->status);
	if (reason_phrase(f->status)[0])
		buf_printf(out, " %s", reason_phrase(f->status));
	if (message[0]) {
		buf_add_str(out, ": ");
		add_untrusted_text(out, message, strlen(message));
	} else if (f->text && f->text_len > 0) {
		buf_add_str(out, ": ");
		add_untrusted_text(out, f->text, f->text_len);
	}
}

/* The authorizer and RBAC's escalation check both start their reason with the user's name. */
bool kube_result_lacks_permission(const struct kube_result *result)
{
	return result->status == 403 && strcasestr(result->message, " is forbidden: user \"");
}
