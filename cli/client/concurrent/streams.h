/* SPDX-License-Identifier: Apache-2.0
 * streams.h - a set of concurrent streaming requests that the caller polls and can add to at any
 * time. */
#ifndef SWARM_CLI_CLIENT_CONCURRENT_STREAMS_H
#define SWARM_CLI_CLIENT_CONCURRENT_STREAMS_H

#include "cli/client/client.h"

struct streams; /* opaque */

/** streams_new() - Return: release with streams_free(), which aborts the open requests without
 * reporting their results. */
struct streams *streams_new(void);
void streams_free(struct streams *all);
/**
 * streams_add() - start a request on a new connection
 * @c:       selects the daemon
 * @s:       copied; its on_data is called from streams_turn()
 * @outcome: borrowed until the request ends. Its code is STREAMS_OPEN until then, and afterwards
 *           the result that client_stream() would have returned.
 */
[[nodiscard]] int streams_add(struct streams *all, struct client *c, const struct client_stream *s,
                              struct sw_err *outcome, struct sw_err *err);
#define STREAMS_OPEN 1
/** streams_turn() - wait up to @ms milliseconds for data or a signal, then run the callbacks. */
void streams_turn(struct streams *all, int ms);

#endif
