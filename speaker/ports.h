/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects host ports that the previous speaker still holds. MetalLB's pods have little or no grace
 * period, so their replacement can start while the old process still runs.
 */
#ifndef SPEAKER_PORTS_H
#define SPEAKER_PORTS_H

#include "speaker/options/options.h"

/*
 * Returns the number of the gossip, health or metrics port if it is in use, or 0 if all are free.
 * Other errors are left for the port's listener to report. The speaker's other ports need no check,
 * because they are retried while it runs.
 */
long ports_find_in_use(const struct speaker_options *opt);

#endif
