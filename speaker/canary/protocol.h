/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The canary's protocol. On each TCP connection, the canary sends the name of its node, padded with
 * NUL bytes to CANARY_NAME_SIZE, and then echoes what it receives.
 */
#ifndef SPEAKER_CANARY_PROTOCOL_H
#define SPEAKER_CANARY_PROTOCOL_H

#define CANARY_PORT      7949
#define CANARY_NAME_SIZE 256
#define CANARY_ECHO_MAX  16384 /* bytes per connection; a client that sends more is reset */

#endif
