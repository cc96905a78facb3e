/* SPDX-License-Identifier: Apache-2.0
 * status.c - the steps of one build and their progress messages.
 *
 * Source: moby/buildkit api/services/control/control.proto, util/progress/progressui. */
#include "agent/build/buildkit/status.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/base/text.h"
#include "common/base/time.h"

#define SEED_BYTES   28 /* random part of a step's 32-byte digest; the rest is its number */
#define DIGEST_CHARS (7 + 64)

/* Clients do not redraw more often, and each message slows down the files that they are sending. */
#define BAR_NS (100 * SW_NS_PER_MS)

struct step {
    unsigned number;
    char digest[DIGEST_CHARS + 1];
    char *name;
    int64_t begun_ns;
    int64_t bar_ns;   /* wall-clock start of the current progress bar; 0 if none */
    int64_t moved_ns; /* monotonic time of the bar's last update */
    bool ended;
};

struct status {
    void (*send)(void *arg, const Buildkit__StatusResponse *status);
    void *arg;
    char seed[2 * SEED_BYTES + 1]; /* keeps the digests of concurrent builds distinct */
    struct step *steps;
    size_t n;
};

/* protobuf-c declares strings without const, but does not modify them. */
static char *text_of(const char *s)
{
    return (char *)(uintptr_t)s;
}

static Buildkit__Time time_of(int64_t ns)
{
    Buildkit__Time t = BUILDKIT__TIME__INIT;

    t.seconds = ns / SW_NS_PER_S;
    t.nanos = (int32_t)(ns % SW_NS_PER_S);
    return t;
}

struct status *status_new(void (*send)(void *arg, const Buildkit__StatusResponse *status),
                          void *arg)
{
    struct status *p = sw_calloc(1, sizeof(*p));
    uint8_t seed[SEED_BYTES];

    sw_random(seed, sizeof(seed));
    sw_hex(seed, sizeof(seed), p->seed);
    p->send = send;
    p->arg = arg;
    return p;
}

void status_free(struct status *p)
{
    if (p == NULL)
        return;
    for (size_t i = 0; i < p->n; i++)
        sw_free(p->steps[i].name);
    sw_free(p->steps);
    sw_free(p);
}

static struct step *find(const struct status *p, unsigned number)
{
    for (size_t i = p->n; i > 0; i--)
        if (p->steps[i - 1].number == number)
            return &p->steps[i - 1];
    return NULL;
}

static struct step *add(struct status *p, unsigned number, const char *name)
{
    struct step *s;

    sw_array_grow(p->steps, p->n, 1);
    s = &p->steps[p->n];
    *s = (struct step){ .number = number, .name = sw_strdup(name), .begun_ns = sw_now_ns() };
    sw_text_repair(s->name); /* truncation may have split a UTF-8 sequence */
    (void)snprintf(s->digest, sizeof(s->digest), "sha256:%s%08x", p->seed, number);
    p->n++;
    return s;
}

static void send_vertex(const struct status *p, const struct step *s, bool cached,
                        const char *error)
{
    Buildkit__StatusResponse m = BUILDKIT__STATUS_RESPONSE__INIT;
    Buildkit__Vertex v = BUILDKIT__VERTEX__INIT;
    Buildkit__Vertex *all[] = { &v };
    Buildkit__Time begun = time_of(s->begun_ns);
    Buildkit__Time now = time_of(sw_now_ns());

    v.digest = text_of(s->digest);
    v.name = s->name;
    v.started = &begun;
    v.cached = cached;
    if (s->ended)
        v.completed = &now;
    if (error != NULL)
        v.error = text_of(error);
    m.vertexes = all;
    m.n_vertexes = 1;
    p->send(p->arg, &m);
}

void status_begin(struct status *p, unsigned step, const char *name)
{
    if (find(p, step) == NULL)
        send_vertex(p, add(p, step, name), false, NULL);
}

void status_end(struct status *p, unsigned step, bool cached, const char *error)
{
    struct step *s = find(p, step);

    if (s == NULL || s->ended)
        return;
    s->ended = true;
    send_vertex(p, s, cached, error);
}

void status_end_all(struct status *p, const char *error)
{
    for (size_t i = 0; i < p->n; i++)
        status_end(p, p->steps[i].number, false, error);
}

void status_bar(struct status *p, unsigned step, const char *what, uint64_t current, uint64_t total,
                bool done)
{
    Buildkit__StatusResponse m = BUILDKIT__STATUS_RESPONSE__INIT;
    Buildkit__VertexStatus v = BUILDKIT__VERTEX_STATUS__INIT;
    Buildkit__VertexStatus *all[] = { &v };
    struct step *s = find(p, step);
    int64_t now = sw_now_ns();
    Buildkit__Time at = time_of(now);
    Buildkit__Time begun;

    if (s == NULL || (s->bar_ns != 0 && !done && sw_mono_ns() - s->moved_ns < BAR_NS))
        return;
    s->moved_ns = sw_mono_ns();
    if (s->bar_ns == 0)
        s->bar_ns = now;
    begun = time_of(s->bar_ns);
    v.id = text_of(what);
    v.vertex = s->digest;
    v.current = (int64_t)current;
    v.total = (int64_t)total;
    v.timestamp = &at;
    v.started = &begun;
    if (done) {
        v.completed = &at;
        s->bar_ns = 0; /* the next update starts a new bar */
    }
    m.statuses = all;
    m.n_statuses = 1;
    p->send(p->arg, &m);
}

void status_output(struct status *p, unsigned step, int stream, const void *data, size_t len)
{
    Buildkit__StatusResponse m = BUILDKIT__STATUS_RESPONSE__INIT;
    Buildkit__VertexLog v = BUILDKIT__VERTEX_LOG__INIT;
    Buildkit__VertexLog *all[] = { &v };
    struct step *s = find(p, step);
    Buildkit__Time at = time_of(sw_now_ns());

    if (s == NULL)
        return;
    v.vertex = s->digest;
    v.timestamp = &at;
    v.stream = stream;
    v.msg.data = (uint8_t *)(uintptr_t)data;
    v.msg.len = len;
    m.logs = all;
    m.n_logs = 1;
    p->send(p->arg, &m);
}

void status_warning(struct status *p, unsigned step, const char *text,
                    const struct status_source *source, unsigned line)
{
    Buildkit__StatusResponse m = BUILDKIT__STATUS_RESPONSE__INIT;
    Buildkit__VertexWarning v = BUILDKIT__VERTEX_WARNING__INIT;
    Buildkit__VertexWarning *all[] = { &v };
    Buildkit__SourceInfo info = BUILDKIT__SOURCE_INFO__INIT;
    Buildkit__Position at = BUILDKIT__POSITION__INIT;
    Buildkit__Range range = BUILDKIT__RANGE__INIT;
    Buildkit__Range *ranges[] = { &range };
    struct step *s = find(p, step);

    if (s == NULL)
        return;
    v.vertex = s->digest;
    v.level = 1;
    v.short_.data = (uint8_t *)text_of(text);
    v.short_.len = strlen(text);
    if (line > 0 && source != NULL) {
        info.filename = text_of(source->name);
        info.language = text_of("Dockerfile");
        info.data.data = (uint8_t *)(uintptr_t)source->text;
        info.data.len = source->len;
        at.line = (int32_t)line;
        range.start = &at;
        range.end = &at;
        v.info = &info;
        v.ranges = ranges;
        v.n_ranges = 1;
    }
    m.warnings = all;
    m.n_warnings = 1;
    p->send(p->arg, &m);
}
