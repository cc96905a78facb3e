/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/history.h"

#include <errno.h>
#include <string.h>

#include "common/http/docker.h"

int history_encode(const struct history *h, struct sw_buf *out)
{
    http_json_append(out, json_pack("{s:i,s:I,s:I,s:b,s:I,s:I,s:o,s:o}", "format", HISTORY_FORMAT,
                                    "saved", (json_int_t)h->saved_ms, "index", (json_int_t)h->index,
                                    "output", h->output, "leader", (json_int_t)h->leader,
                                    "leaderSince", (json_int_t)h->leader_ms, "spans",
                                    spans_save(h->spans), "changes", changes_json(h->changes, 0)));
    sw_buf_putc(out, '\n');
    past_save(h->past, out);
    return sw_buf_failed(out) ? -ENOMEM : 0;
}

int history_decode(struct history *h, const struct sw_buf *text, int64_t alive_ms, int64_t now_ms,
                   struct sw_err *err)
{
    const char *start = sw_buf_str(text);
    const char *end = strlen(start) == text->len ? strchr(start, '\n') : NULL;
    json_auto_t *head = end != NULL ? json_loadb(start, (size_t)(end - start), 0, NULL) : NULL;
    json_int_t format = json_integer_value(json_object_get(head, "format"));
    json_int_t saved, index, leader, leader_ms;
    json_t *spans, *changes;
    int output, r;

    if (end == NULL || format < 1 || format > HISTORY_FORMAT)
        return sw_err_set(err, SW_E_CORRUPT, "unknown format");
    if (json_unpack(head, "{s:I,s:I,s:b,s:I,s:I,s:o,s:o}", "saved", &saved, "index", &index,
                    "output", &output, "leader", &leader, "leaderSince", &leader_ms, "spans",
                    &spans, "changes", &changes) < 0 ||
        !past_is_time(saved) || !past_is_time(leader_ms))
        return sw_err_set(err, SW_E_CORRUPT, "invalid header");
    if (saved > now_ms)
        return sw_err_set(err, SW_E_CORRUPT, "it ends in the future: the clock was set back");
    h->saved_ms = alive_ms > saved && alive_ms <= now_ms ? alive_ms : saved;
    h->index = (uint64_t)index;
    h->output = output != 0;
    h->leader = (uint64_t)leader;
    h->leader_ms = leader_ms;
    r = past_restore(h->past, end + 1);
    if (r == 0)
        r = spans_restore(h->spans, spans, h->saved_ms);
    if (r == 0)
        r = changes_restore(h->changes, changes);
    return r < 0 ? sw_err_set(err, r, "invalid contents") : 0;
}
