/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/event/decoder.h"

#include <jansson.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"

#define LINE_MAX_BYTES ((size_t)16 << 20)
#define ATTRIBUTES_MAX 32
#define CLOCK_SKEW_NS  (60 * SW_NS_PER_S) /* tolerated clock skew between nodes */

static void emit_json(struct event_decoder *d, const json_t *o)
{
    struct event_attribute attributes[ATTRIBUTES_MAX];
    struct event e = {
        .type = sw_json_text(o, "type"),
        .action = sw_json_text(o, "action"),
        .id = sw_json_text(o, "id"),
        .attributes = attributes,
        .scope = "swarm",
        .time_ns = json_integer_value(json_object_get(o, "time")),
    };
    const char *name;
    json_t *value;

    if (d->emitted_ns != 0 && e.time_ns <= d->emitted_ns)
        return;
    e.late = !d->live || e.time_ns < d->begun_ns - CLOCK_SKEW_NS;
    d->last_ns = SW_MAX(d->last_ns, e.time_ns);
    json_object_foreach(json_object_get(o, "attributes"), name, value)
    {
        if (e.n_attributes < ATTRIBUTES_MAX && json_is_string(value))
            attributes[e.n_attributes++] =
                (struct event_attribute){ name, json_string_value(value) };
    }
    event_emit(d->log, &e);
}

static void on_line(struct event_decoder *d, const char *line, size_t len)
{
    json_t *o = json_loadb(line, len, 0, NULL);
    uint64_t index = (uint64_t)json_integer_value(json_object_get(o, "index"));
    const json_t *e;
    size_t i;

    if (json_is_true(json_object_get(o, "live")))
        d->live = true;
    if (index > d->seen) { /* a manager that has just started replays its log */
        if (json_is_true(json_object_get(o, "lost")) && d->seen != 0)
            event_lost(d->log, "this node's manager was disconnected from the swarm");
        json_array_foreach(json_object_get(o, "events"), i, e) emit_json(d, e);
        d->seen = index;
    }
    json_decref(o);
}

bool event_decoder_write(struct event_decoder *d, const void *data, size_t len)
{
    const char *end;

    sw_buf_add(&d->pending, data, len);
    while ((end = memchr(sw_buf_str(&d->pending), '\n', d->pending.len)) != NULL) {
        size_t n = (size_t)(end - sw_buf_str(&d->pending)) + 1;

        on_line(d, sw_buf_str(&d->pending), n);
        sw_buf_consume(&d->pending, n);
    }
    return d->pending.len <= LINE_MAX_BYTES && !sw_buf_failed(&d->pending);
}

void event_decoder_begin(struct event_decoder *d)
{
    d->begun_ns = event_now(d->log);
}

void event_decoder_begin_response(struct event_decoder *d)
{
    d->live = d->seen != 0; /* after a reconnect, every later event is new */
    sw_buf_clear(&d->pending);
}

void event_decoder_end(struct event_decoder *d)
{
    d->seen = 0;
    d->emitted_ns = d->last_ns;
}

void event_decoder_fini(struct event_decoder *d)
{
    sw_buf_fini(&d->pending);
}
