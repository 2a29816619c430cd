/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/typo.h"

#include <string.h>
#include <sys/param.h>

#define DISTANCE_MAX 2

bool typo_of(const char *word, size_t n, const char *name)
{
	size_t row[TYPO_LEN_MAX + 1], m = strlen(name);

	if (n > TYPO_LEN_MAX || m > TYPO_LEN_MAX)
		return false;
	for (size_t k = 0; k <= m; k++)
		row[k] = k;
	for (size_t i = 1; i <= n; i++) {
		size_t diagonal = row[0];

		row[0] = i;
		for (size_t k = 1; k <= m; k++) {
			size_t best = word[i - 1] == name[k - 1] ? diagonal : diagonal + 1;

			diagonal = row[k];
			best = MIN(best, row[k] + 1);
			row[k] = MIN(best, row[k - 1] + 1);
		}
	}
	return row[m] <= DISTANCE_MAX;
}
