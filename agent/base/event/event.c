/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/event/event.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/log/log.h"

/* One event in a single allocation: the attributes and all strings follow the struct. */
struct kept {
    unsigned refs;
    size_t bytes;
    struct event e;
    struct event_attribute attributes[];
};

struct unread {
    struct sw_list link; /* event_reader.unread */
    struct kept *k;
};

struct event_reader {
    struct sw_list link; /* event_log.readers */
    struct event_log *log;
    struct event_reader_options o;
    int64_t from_ns; /* late events from before this time are skipped */
    bool busy;       /* until event_reader_go_on() */
    struct sw_list unread;
    size_t n_unread, unread_bytes;
};

struct event_log {
    int64_t (*now_ns)(void);
    struct kept *kept[EVENT_KEPT]; /* sorted by time */
    size_t n, bytes;
    struct sw_list readers;
    size_t n_readers;
    uint64_t emitted;
};

/* ---- one event ------------------------------------------------------------------------------- */

static void unref(struct kept *k)
{
    if (--k->refs == 0)
        sw_free(k);
}

static size_t size_of(const char *s)
{
    return strlen(s) + 1;
}

static const char *put(char **at, const char *s)
{
    char *to = *at;

    *at += size_of(s);
    return memcpy(to, s, size_of(s));
}

/* Copies @e, whose strings must not be NULL. */
static struct kept *keep(const struct event *e)
{
    size_t size = sizeof(struct kept) + e->n_attributes * sizeof(struct event_attribute);
    size_t texts = size_of(e->type) + size_of(e->action) + size_of(e->id) + size_of(e->scope);
    struct kept *k;
    char *at;

    for (size_t i = 0; i < e->n_attributes; i++)
        texts += size_of(e->attributes[i].name) + size_of(e->attributes[i].value);
    k = sw_malloc(size + texts);
    at = (char *)k + size;
    k->refs = 1;
    k->bytes = size + texts;
    k->e = *e;
    k->e.type = put(&at, e->type);
    k->e.action = put(&at, e->action);
    k->e.id = put(&at, e->id);
    k->e.scope = put(&at, e->scope);
    k->e.attributes = k->attributes;
    for (size_t i = 0; i < e->n_attributes; i++) {
        k->attributes[i].name = put(&at, e->attributes[i].name);
        k->attributes[i].value = put(&at, e->attributes[i].value);
    }
    return k;
}

const char *event_value(const struct event *e, const char *name)
{
    for (size_t i = e->n_attributes; i > 0; i--) {
        if (strcmp(e->attributes[i - 1].name, name) == 0)
            return e->attributes[i - 1].value;
    }
    return NULL;
}

/* ---- readers --------------------------------------------------------------------------------- */

void event_reader_free(struct event_reader *r)
{
    if (r == NULL)
        return;
    sw_list_each_safe(l, &r->unread)
    {
        struct unread *u = sw_list_entry(l, struct unread, link);

        unref(u->k);
        sw_free(u);
    }
    sw_list_del(&r->link);
    r->log->n_readers--;
    sw_free(r);
}

static void end(struct event_reader *r)
{
    void (*ended)(void *arg) = r->o.ended;
    void *arg = r->o.arg;

    event_reader_free(r);
    ended(arg);
}

/* Queues @k for a busy reader. */
static void enqueue(struct event_reader *r, struct kept *k)
{
    struct unread *u = sw_malloc(sizeof(*u));

    u->k = k;
    k->refs++;
    sw_list_push_back(&r->unread, &u->link);
    r->n_unread++;
    r->unread_bytes += k->bytes;
}

static bool concerns(const struct event_reader *r, const struct event *e)
{
    if ((e->late && e->time_ns < r->from_ns) || (r->o.until_ns != 0 && e->time_ns > r->o.until_ns))
        return false;
    return r->o.wants == NULL || r->o.wants(e, r->o.arg);
}

static void offer(struct event_reader *r, struct kept *k)
{
    if (!concerns(r, &k->e))
        return;
    if (!r->busy) { /* the queue is empty in this case */
        r->busy = !r->o.take(&k->e, r->o.arg);
        return;
    }
    if (r->n_unread < EVENT_UNREAD_MAX && r->unread_bytes < EVENT_UNREAD_BYTES) {
        enqueue(r, k);
        return;
    }
    log_warn("disconnecting an event client that is not reading unread=%zu", r->n_unread);
    end(r);
}

void event_reader_go_on(struct event_reader *r)
{
    struct sw_list *l;

    r->busy = false;
    while (!r->busy && (l = sw_list_pop_front(&r->unread)) != NULL) {
        struct unread *u = sw_list_entry(l, struct unread, link);

        r->n_unread--;
        r->unread_bytes -= u->k->bytes;
        r->busy = !r->o.take(&u->k->e, r->o.arg);
        unref(u->k);
        sw_free(u);
    }
}

struct event_reader *event_reader_new(struct event_log *l, const struct event_reader_options *o)
{
    struct event_reader *r = sw_calloc(1, sizeof(*r));
    bool past = o->since_ns != 0 || o->until_ns != 0;

    r->log = l;
    r->o = *o;
    r->from_ns = past ? o->since_ns : l->now_ns();
    r->busy = true;
    sw_list_init(&r->unread);
    sw_list_push_back(&l->readers, &r->link);
    l->n_readers++;
    for (size_t i = 0; past && i < l->n; i++) {
        struct kept *k = l->kept[i];

        if (k->e.time_ns >= r->from_ns && concerns(r, &k->e))
            enqueue(r, k);
    }
    return r;
}

size_t event_reader_unread(const struct event_reader *r)
{
    return r->n_unread;
}

int64_t event_now(const struct event_log *l)
{
    return l->now_ns();
}

uint64_t event_count(const struct event_log *l)
{
    return l->emitted;
}

size_t event_readers(const struct event_log *l)
{
    return l != NULL ? l->n_readers : 0;
}

/* ---- the log --------------------------------------------------------------------------------- */

static void drop_oldest(struct event_log *l)
{
    struct kept *k = l->kept[0];

    l->bytes -= k->bytes;
    l->n--;
    memmove(&l->kept[0], &l->kept[1], l->n * sizeof(struct kept *));
    unref(k);
}

/* Inserts @k into the history, dropping the oldest events to stay within the limits. */
static void add(struct event_log *l, struct kept *k)
{
    size_t at;

    if (k->bytes > EVENT_KEPT_BYTES)
        return;
    while (l->n > 0 && (l->n == EVENT_KEPT || l->bytes + k->bytes > EVENT_KEPT_BYTES)) {
        if (l->kept[0]->e.time_ns > k->e.time_ns)
            return; /* @k itself is the oldest */
        drop_oldest(l);
    }
    at = l->n;
    while (at > 0 && l->kept[at - 1]->e.time_ns > k->e.time_ns)
        at--;
    memmove(&l->kept[at + 1], &l->kept[at], (l->n - at) * sizeof(struct kept *));
    l->n++;
    l->bytes += k->bytes;
    k->refs++;
    l->kept[at] = k;
}

void event_emit(struct event_log *l, const struct event *e)
{
    struct event whole = *e;
    struct kept *k;

    if (l == NULL)
        return;
    l->emitted++;
    if (whole.id == NULL)
        whole.id = "";
    if (whole.scope == NULL)
        whole.scope = "local";
    if (whole.time_ns == 0)
        whole.time_ns = l->now_ns();
    k = keep(&whole);
    add(l, k);
    sw_list_each_safe(r, &l->readers) offer(sw_list_entry(r, struct event_reader, link), k);
    unref(k);
}

void event_lost(struct event_log *l, const char *why)
{
    if (l->n_readers > 0)
        log_warn("events were lost, disconnecting event clients count=%zu: %s", l->n_readers, why);
    sw_list_each_safe(r, &l->readers) end(sw_list_entry(r, struct event_reader, link));
}

struct event_log *event_log_new(int64_t (*now_ns)(void))
{
    struct event_log *l = sw_calloc(1, sizeof(*l));

    l->now_ns = now_ns;
    sw_list_init(&l->readers);
    return l;
}

void event_log_free(struct event_log *l)
{
    if (l == NULL)
        return;
    sw_list_each_safe(r, &l->readers) end(sw_list_entry(r, struct event_reader, link));
    for (size_t i = 0; i < l->n; i++)
        unref(l->kept[i]);
    sw_free(l);
}
