/* SPDX-License-Identifier: Apache-2.0
 * decoder.h - turn a manager's stream of cluster events into entries of an event log. swarm.h
 * describes the format. No I/O. */
#ifndef SWARM_AGENT_BASE_EVENT_DECODER_H
#define SWARM_AGENT_BASE_EVENT_DECODER_H

#include "agent/base/event/event.h"
#include "common/base/buf.h"

struct event_decoder {     /* zero it and set @log; release with event_decoder_fini() */
    struct event_log *log; /* borrowed */
    uint64_t seen;         /* index of the last transaction received; 0 if none */
    bool live;             /* the backlog has been received */

    /* private */
    struct sw_buf pending; /* an incomplete line */
    int64_t begun_ns;      /* much older "live" events are a manager's log replay */
    int64_t last_ns;       /* time of the newest emitted event */
    int64_t emitted_ns;    /* events up to this time came from an earlier manager; 0 if none */
};

/** event_decoder_begin() - the events of a swarm are about to be read. */
void event_decoder_begin(struct event_decoder *d);
/** event_decoder_begin_response() - what follows is a new response to /events?after=@d->seen. */
void event_decoder_begin_response(struct event_decoder *d);
/** event_decoder_write() - emit the events of every line that @data completes. Return: false if a
 * line is too long or memory ran out; the response must then be abandoned. */
bool event_decoder_write(struct event_decoder *d, const void *data, size_t len);
/** event_decoder_end() - forget the index, since the next response may be from another swarm. */
void event_decoder_end(struct event_decoder *d);
void event_decoder_fini(struct event_decoder *d);

#endif
