/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/progress.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "agent/image/op.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define BAR_NS     (100 * SW_NS_PER_MS)
#define BAR_WIDTH  50
#define TAKE_BYTES 65536
#define ID_CHARS   12
#define LINE_BYTES 4096 /* PIPE_BUF, so that each write is atomic */

int progress_open(struct progress *p, struct sw_err *err)
{
    int ends[2];

    *p = (struct progress){ -1, -1, -1, NULL };
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0)
        return sw_err_errno(err, errno, "start image operation");
    p->out = ends[0];
    p->in = ends[1];
    return 0;
}

void progress_close(struct progress *p)
{
    if (p->in > 0)
        (void)close(p->in);
    if (p->out > 0)
        (void)close(p->out);
}

void progress_take(struct progress *p, void (*fn)(const char *text, size_t len, void *arg),
                   void *arg)
{
    char *text = sw_malloc(TAKE_BYTES);
    ssize_t n;

    while ((n = read(p->out, text, TAKE_BYTES)) > 0)
        fn(text, (size_t)n, arg);
    sw_free(text);
}

static bool wait_for_room(const struct progress *p)
{
    struct pollfd fds[2] = { { p->in, POLLOUT, 0 }, { p->cancel_fd, POLLIN, 0 } };
    int r;

    if (p->op != NULL)
        op_notify(p->op);
    do
        r = poll(fds, 2, -1);
    while (r < 0 && errno == EINTR);
    return r > 0 && fds[1].revents == 0 && (fds[0].revents & (POLLERR | POLLNVAL)) == 0;
}

/* Takes ownership of @o. Unless @must is set, the line is dropped when the pipe is full. */
static void put(const struct progress *p, json_t *o, bool must)
{
    char *text = o == NULL ? NULL : json_dumps(o, JSON_COMPACT);
    char line[LINE_BYTES];
    size_t n = text == NULL ? 0 : strlen(text);
    ssize_t r;

    json_decref(o);
    if (n > 0 && n + 2 <= sizeof(line)) {
        memcpy(line, text, n);
        memcpy(line + n, "\r\n", 2);
        do
            r = write(p->in, line, n + 2);
        while (r < 0 && (errno == EINTR || (errno == EAGAIN && must && wait_for_room(p))));
        if (p->op != NULL)
            op_notify(p->op);
    }
    free(text); /* allocated by jansson */
}

void progress_line(const struct progress *p, const char *id, const char *status)
{
    put(p, json_pack("{s:s, s:s*}", "status", status, "id", id), true);
}

static void short_id(const char *digest, char out[ID_CHARS + 1])
{
    (void)snprintf(out, ID_CHARS + 1, "%s", digest + strlen("sha256:"));
}

void progress_step(const struct progress *p, const char *digest, const char *status)
{
    char id[ID_CHARS + 1];

    short_id(digest, id);
    put(p, json_pack("{s:s, s:{}, s:s}", "status", status, "progressDetail", "id", id), true);
}

void progress_aux(const struct progress *p, const char *tag, const char *digest, uint64_t size)
{
    put(p,
        json_pack("{s:{}, s:{s:s, s:s, s:I}}", "progressDetail", "aux", "Tag", tag, "Digest",
                  digest, "Size", (json_int_t)size),
        true);
}

/* Four significant digits and a unit, like Go's units.HumanSize. */
static void human(uint64_t bytes, char out[24])
{
    static const char *const units[] = { "B", "kB", "MB", "GB", "TB", "PB" };
    double value = (double)bytes;
    size_t i = 0;

    for (; value >= 1000.0 && i + 1 < SW_ARRAY_LEN(units); i++)
        value /= 1000.0;
    (void)snprintf(out, 24, "%.4g%s", value, units[i]);
}

void progress_text(uint64_t current, uint64_t total, char out[128])
{
    static const char full[] = "==================================================";
    char now[24];
    char all[24];
    int done = total == 0 ? 0 : (int)SW_MIN(current * 100 / total / 2, (uint64_t)BAR_WIDTH);

    human(current, now);
    human(total, all);
    (void)snprintf(out, 128, "[%.*s>%*s] %8s%s%s", done, full, BAR_WIDTH - done, "", now,
                   current > total ? "" : "/", current > total ? "" : all);
}

void progress_bar(struct progress_bar *b, uint64_t current)
{
    int64_t now = sw_mono_ns();
    char id[ID_CHARS + 1];
    char text[128];

    if (now - b->reported_ns < BAR_NS)
        return;
    b->reported_ns = now;
    short_id(b->digest, id);
    progress_text(current, b->total, text);
    put(b->to,
        json_pack("{s:s, s:{s:I, s:I}, s:s, s:s}", "status", b->status, "progressDetail", "current",
                  (json_int_t)current, "total", (json_int_t)b->total, "progress", text, "id", id),
        false);
}
