/* SPDX-License-Identifier: Apache-2.0
 * download.h - requests for /state.json and /past.json, which are answered one after the other, in
 * one slice per turn of the loop. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_DOWNLOAD_H
#define SWARM_MANAGER_STATUS_VISUALIZER_DOWNLOAD_H

#include "common/http/http.h"
#include "common/io/turn.h"
#include "manager/status/visualizer/feed.h"

struct downloads { /* {0} may be passed to downloads_fini() */
    const struct feed *feed;
    struct sw_list queue;
    struct sw_turn turn;
};

/** downloads_init() - @loop and @feed are borrowed. */
void downloads_init(struct downloads *all, struct uv_loop_s *loop, const struct feed *feed);
/** downloads_fini() - disconnects the clients that are waiting. */
void downloads_fini(struct downloads *all);
/** downloads_add() - answer @req with the state at @at_ms (see feed_dump_init()), and finish it. */
void downloads_add(struct downloads *all, struct http_request *req, int64_t at_ms);

#endif
