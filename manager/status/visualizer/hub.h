/* SPDX-License-Identifier: Apache-2.0
 * hub.h - who watches, and what each of them is to get.
 *
 *          hub_push()                             queue above the viewer's limit
 *   FRESH --> LOADING --whole state--> LIVE --changes--> SLOW --drained--> FRESH
 *                                                          \--HUB_SLOW_MS--> dropped
 *
 * The state is sent in slices. Changes made meanwhile follow it as an ordinary event. The limit is
 * HTTP_STREAM_HIGH, plus the size of the state if that is larger.
 *
 * Bounds: HUB_VIEWERS_MAX viewers; one text per push, shared; a slow reader is sent nothing more,
 * so its queue never exceeds the limit and one event; it is dropped when it stays slow. What it
 * missed is in the whole state that it gets when it has read its queue, and so is what was missed
 * by one that reconnects. No timers: whoever owns the hub calls. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_HUB_H
#define SWARM_MANAGER_STATUS_VISUALIZER_HUB_H

#include <stddef.h>
#include <stdint.h>

#include "common/http/http.h"
#include "manager/status/visualizer/feed.h"

#define HUB_VIEWERS_MAX 32
#define HUB_SLOW_MS     30000

struct hub; /* opaque */

/** hub_new() - @feed: borrowed. @wake: a viewer waits for hub_push(); copied. NULL: memory. */
struct hub *hub_new(struct feed *feed, void (*wake)(void *arg), void *arg);
/** hub_free() - cuts every viewer off. */
void hub_free(struct hub *h);
/** hub_clear() - disconnect all viewers. New ones are still accepted. */
void hub_clear(struct hub *h);
/** hub_join() - the request becomes a viewer, or is answered 503 when there are too many. Its
 * headers must be set already. */
void hub_join(struct hub *h, struct http_request *req);
/** hub_push() - send what changed to the live ones, the state to the fresh ones.
 * Return: true if the state is not complete yet: call it again in the next turn of the loop. */
bool hub_push(struct hub *h, int64_t mono_ms);
/** hub_beat() - a sign of life for proxies and pages; drops who was slow for too long. */
void hub_beat(struct hub *h, int64_t mono_ms);
size_t hub_count(const struct hub *h);

#endif
