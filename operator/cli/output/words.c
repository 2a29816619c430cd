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

void words_wrap(const char *text, size_t indent, struct buf *out)
{
	size_t column = indent;

	while (*text) {
		size_t len = strcspn(text, " ");

		/* Never wrap before "Fix:", or untrusted text could forge a suggested fix. */
		if (column > indent && column + 1 + len > WIDTH && strncmp(text, "Fix:", 4) != 0) {
			buf_printf(out, "\n%*s", (int)indent, "");
			column = indent;
		} else if (column > indent) {
			buf_add_char(out, ' ');
			column++;
		}
		buf_add(out, text, len);
		column += len;
		text += len + strspn(text + len, " ");
	}
	buf_add_char(out, '\n');
}
