/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maintains this speaker's down report (metallb/down_report.h). No I/O.
 */
#ifndef SPEAKER_STATUS_DOWN_REPORTER_H
#define SPEAKER_STATUS_DOWN_REPORTER_H

#include "metallb/cache.h"
#include "metallb/writer.h"
#include "speaker/health/health.h"

struct down_reporter;

/*
 * Creates a reporter with an empty report. `cache` holds the speaker pods and this speaker's
 * ConfigurationState in namespace `ns`. `timeout` is the heartbeat timeout. Pointers are borrowed.
 */
struct down_reporter *down_reporter_new(const struct health *health, const struct cache *cache,
					const char *ns, usec_t timeout);
struct down_reporter *down_reporter_free(struct down_reporter *r); /* Accepts and returns NULL. */

/*
 * Updates the report. Call after every change of a node's state. `now` is monotonic, and `wall` is
 * the same instant on the wall clock. Returns whether the report has changed.
 */
bool down_reporter_update(struct down_reporter *r, usec_t now, usec_t wall);

/*
 * Returns the IP of a peer that is about to be reported, once per outage, or false if there is
 * none. Call after down_reporter_update() until it returns false, and probe each IP over TCP.
 */
bool down_reporter_next_probe(struct down_reporter *r, struct ip *out);

/*
 * Excludes the peer at `ip` from the report for the rest of its outage, because its kernel may be
 * alive. Call down_reporter_update() afterward.
 */
void down_reporter_veto(struct down_reporter *r, const struct ip *ip);

/*
 * Returns the spec of the writer that publishes the report. Its key is the ConfigurationState's
 * name. Enqueue the key when the report or the cached ConfigurationState changes.
 */
struct writer_spec down_reporter_writer_spec(struct down_reporter *r);

#endif
