/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/output/words.h"

#include <string.h>

#define WIDTH 80

bool words_contain(const char *words, const char *word)
{
	for (size_t n; *words; words += n + strspn(words + n, " ")) {
		n = strcspn(words, " ");
		if (n == strlen(word) && strncmp(words, word, n) == 0)
			return true;
	}
	return false;
}

void words_wrap_hanging(const char *text, size_t column, size_t indent, struct buf *out)
{
	for (bool first = true; *text; first = false) {
		size_t len = strcspn(text, " ");

		if (!first && column + 1 + len > WIDTH) {
			buf_printf(out, "\n%*s", (int)indent, "");
			column = indent;
		} else if (!first) {
			buf_add_char(out, ' ');
			column++;
		}
		buf_add(out, text, len);
		column += len;
		text += len + strspn(text + len, " ");
	}
	buf_add_char(out, '\n');
}

void words_wrap(const char *text, size_t indent, struct buf *out)
{
	words_wrap_hanging(text, indent, indent, out);
}

void words_add(struct buf *out, const char *const *names, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		buf_add_str(out, i ? ", " : "");
		buf_add_str(out, names[i]);
	}
}

char *words_join(const char *const *names, size_t n)
{
	struct buf out = {0};

	words_add(&out, names, n);
	return buf_steal(&out);
}
