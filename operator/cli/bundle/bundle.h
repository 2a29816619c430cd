/*
 * A support bundle is a snapshot of a cluster for a bug report. The .tar.gz file contains:
 *
 *   bundle.json            time, version, namespace, whether masked, and missing files
 *   status.txt             output of `kubectl metallb status --all`
 *   resources/FACT.json    API objects, one file per fact (model/facts.h)
 *   speakers/POD.json      /status of each speaker
 *   logs/POD/CONTAINER     logs, plus CONTAINER.previous after a restart
 */
#ifndef CLI_BUNDLE_BUNDLE_H
#define CLI_BUNDLE_BUNDLE_H

#include "metallb/err.h"
#include "operator/cli/model/facts.h"

/*
 * Loads the saved API objects (model/facts.h) from a bundle. Rejects a bundle written with --mask,
 * because its addresses are anonymized. Call facts_fini() even on failure.
 */
bool bundle_read(const char *path, struct facts *facts, struct err *err);

#endif
