/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/log_tail.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/io/timer.h"

struct log_tail {
    struct container_log *log;
    struct sw_timer deadline;
    log_tail_done *done;
    void *arg;
    bool mid_line; /* the beginning of the first line was dropped */
    size_t len;
    char text[LOG_TAIL_BYTES + 1];
};

static void append(struct log_tail *w, const uint8_t *p, size_t len)
{
    size_t take = SW_MIN(len, (size_t)LOG_TAIL_BYTES);
    size_t keep = SW_MIN(w->len, LOG_TAIL_BYTES - take);

    if (take < len || keep < w->len)
        w->mid_line = take < len || w->text[w->len - keep - 1] != '\n';
    memmove(w->text, w->text + w->len - keep, keep);
    w->len = keep;
    for (size_t i = len - take; i < len; i++)
        w->text[w->len++] = (char)(p[i] != '\0' ? p[i] : '?');
    w->text[w->len] = '\0';
}

static void finish(void *arg)
{
    struct log_tail *w = arg;
    const char *end = w->mid_line ? strchr(w->text, '\n') : NULL;

    container_log_close(sw_steal(w->log));
    sw_timer_stop(&w->deadline);
    sw_text_repair(w->text);
    /* A truncated first line is omitted, unless it is more than half of the text. */
    w->done(w->arg, end != NULL && end - w->text < LOG_TAIL_BYTES / 2 ? end + 1 : w->text);
}

static void on_batch(struct container_log *log, int status,
                     const struct container_log_entry *entries, size_t n, void *arg)
{
    (void)status; /* after an error, use what was read */
    for (size_t i = 0; i < n; i++)
        append(arg, entries[i].p, entries[i].len);
    if (n > 0)
        container_log_next(log, on_batch, arg);
    else
        finish(arg);
}

struct log_tail *log_tail_read(struct uv_loop_s *loop, const struct ctr *ctr, log_tail_done *done,
                               void *arg)
{
    const struct container_log_options o = { .out = true, .err = true, .tail = LOG_TAIL_LINES };
    struct log_tail *w = sw_calloc(1, sizeof(*w));
    struct sw_err err;

    sw_timer_init(&w->deadline, loop, finish, w);
    if (ctr_log_open(ctr, &w->log, &o, &err) < 0) {
        log_tail_free(w);
        return NULL;
    }
    w->done = done;
    w->arg = arg;
    sw_timer_start(&w->deadline, LOG_TAIL_MS);
    container_log_next(w->log, on_batch, w);
    return w;
}

void log_tail_free(struct log_tail *w)
{
    if (w == NULL)
        return;
    container_log_close(w->log);
    sw_timer_fini(&w->deadline);
    sw_free(w);
}
