/* SPDX-License-Identifier: Apache-2.0
 * streams.h - requests that run side by side, and come and go while the caller does other things. */
#ifndef SWARM_CLI_CLIENT_STREAMS_H
#define SWARM_CLI_CLIENT_STREAMS_H

#include "cli/client/client.h"

struct streams; /* opaque */

/** streams_new() - Returned; streams_free() drops what is under way, without an event. */
struct streams *streams_new(void);
void streams_free(struct streams *all);
/**
 * streams_add() - start a request on a connection of its own
 * @c:       says which daemon
 * @s:       copied; its on_data is called inside streams_turn()
 * @outcome: borrowed until the end. Its code is STREAMS_OPEN until then, and then as of client_stream()
 */
int streams_add(struct streams *all, struct client *c, const struct client_stream *s,
                struct sw_err *outcome, struct sw_err *err);
#define STREAMS_OPEN 1
/** streams_turn() - wait up to @ms milliseconds for bytes or a signal, and pass on what has come. */
void streams_turn(struct streams *all, int ms);

#endif
