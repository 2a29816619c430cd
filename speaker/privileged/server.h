/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The helper's side of request.h.
 */
#ifndef SPEAKER_PRIVILEGED_SERVER_H
#define SPEAKER_PRIVILEGED_SERVER_H

#include "speaker/helper/request.h"

/*
 * Executes requests in order until the speaker closes `channel` or sends an oversized request. An
 * invalid request fails with -EINVAL.
 */
void helper_serve(int channel, enum helper_role role);

#endif
