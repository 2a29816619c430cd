/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Waits for the host ports of the previous speaker. MetalLB's pods have little or no grace period,
 * so their replacement can start while the old process still runs.
 */
#ifndef SPEAKER_PORTS_H
#define SPEAKER_PORTS_H

#include "speaker/options/options.h"

#define PORTS_WAIT (5 * USEC_PER_SEC) /* shorter than the liveness probe's initial delay */

/*
 * Blocks until the gossip, metrics and health ports are free, for at most `timeout` in total. Ports
 * that stay in use are left for their users to report. The speaker's other ports need no wait,
 * because they are retried while it runs.
 */
void ports_wait(const struct speaker_options *opt, usec_t timeout);

#endif
