/* SPDX-License-Identifier: Apache-2.0
 * session.c - the table of connected sessions, and the builds that wait for one.
 *
 * Source: moby/buildkit session/manager.go. */
#include "agent/build/buildkit/session.h"

#include <errno.h>
#include <string.h>

#include "agent/build/buildkit/tunnel.h"
#include "agent/build/buildkit/upgrade.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/grpc/grpc.h"
#include "common/http/http.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define WAIT_MS 5000

/* HTTP headers of POST /session, and metadata keys of Control.Session. */
#define KEY_ID     "x-docker-expose-session-uuid"
#define KEY_SHARED "x-docker-expose-session-sharedkey"

struct sessions {
    struct uv_loop_s *loop;
    struct sw_list all; /* connected sessions */
    struct sw_list waits;
};

struct session {
    struct sw_list link;
    struct sessions *all;
    unsigned refs; /* the open connection holds one */
    bool serving;  /* see sessions_wait() */
    char *id;
    char *shared_key;
    struct upgrade *upgrade; /* at most one of the two is set; neither after a disconnect */
    struct tunnel *tunnel;
};

struct session_wait {
    struct sw_list link;
    struct sessions *all;
    char *id;
    struct sw_timer timer; /* the timeout; restarted with 0 ms when the session is ready */
    void (*done)(void *arg, struct session *s, const struct sw_err *err);
    void *arg;
};

/* ---- one session ----------------------------------------------------------------------------- */

void session_unref(struct session *s)
{
    if (s == NULL || --s->refs > 0)
        return;
    sw_free(s->id);
    sw_free(s->shared_key);
    sw_free(s);
}

const char *session_shared_key(const struct session *s)
{
    return s->shared_key;
}

struct grpc *session_grpc(struct session *s)
{
    if (s->upgrade != NULL)
        return upgrade_grpc(s->upgrade);
    return s->tunnel != NULL ? tunnel_grpc(s->tunnel) : NULL;
}

static void on_closed(void *arg)
{
    struct session *s = arg;

    log_debug("build session closed id=%s", s->id);
    s->upgrade = NULL;
    s->tunnel = NULL;
    sw_list_del(&s->link);
    session_unref(s);
}

/* ---- lookup ---------------------------------------------------------------------------------- */

static struct session *find(const struct sessions *all, const char *id)
{
    sw_list_each(l, &all->all)
    {
        struct session *s = sw_list_entry(l, struct session, link);

        if (strcmp(s->id, id) == 0)
            return s;
    }
    return NULL;
}

void sessions_unwait(struct session_wait *w)
{
    if (w == NULL)
        return;
    sw_list_del(&w->link);
    sw_timer_fini(&w->timer);
    sw_free(w->id);
    sw_free(w);
}

/* Completes a wait. If @s is NULL, the wait fails with @code. */
static void answer(struct session_wait *w, struct session *s, int code)
{
    void (*done)(void *, struct session *, const struct sw_err *) = w->done;
    void *arg = w->arg;
    struct sw_err err = { 0 };

    if (s != NULL)
        s->refs++;
    else
        (void)sw_err_set(&err, code, "no active session for %s", w->id);
    sessions_unwait(w);
    done(arg, s, s != NULL ? NULL : &err);
}

static void on_timer(void *arg)
{
    struct session_wait *w = arg;

    answer(w, find(w->all, w->id), SW_E_DEADLINE);
}

struct session_wait *
sessions_wait(struct sessions *all, const char *id,
              void (*done)(void *arg, struct session *s, const struct sw_err *err), void *arg)
{
    struct session *s = find(all, id);
    struct session_wait *w = NULL;

    if (s != NULL && s->serving) {
        s->refs++;
        done(arg, s, NULL);
        return NULL;
    }
    w = sw_calloc(1, sizeof(*w));
    sw_list_init(&w->link);
    w->all = all;
    w->id = sw_strdup(id);
    w->done = done;
    w->arg = arg;
    sw_timer_init(&w->timer, all->loop, on_timer, w);
    sw_list_push_back(&all->waits, &w->link);
    sw_timer_start(&w->timer, WAIT_MS);
    return w;
}

/* ---- accepting sessions ---------------------------------------------------------------------- */

static struct session *session_new(const char *id, const char *shared_key)
{
    struct session *s = sw_calloc(1, sizeof(*s));

    sw_list_init(&s->link);
    s->refs = 1;
    s->id = sw_strdup(id);
    s->shared_key = sw_strdup(shared_key != NULL ? shared_key : "");
    return s;
}

static void register_session(struct sessions *all, struct session *s)
{
    log_debug("build session opened id=%s", s->id);
    s->all = all;
    sw_list_push_back(&all->all, &s->link);
}

/* The waits complete from their timers, because a callback may close the session. */
static void on_serving(void *arg)
{
    struct session *s = arg;

    s->serving = true;
    sw_list_each(l, &s->all->waits)
    {
        struct session_wait *w = sw_list_entry(l, struct session_wait, link);

        if (strcmp(w->id, s->id) == 0)
            sw_timer_start(&w->timer, 0);
    }
}

void sessions_http(struct sessions *all, struct http_request *req)
{
    static const struct upgrade_events events = { .closed = on_closed, .started = on_serving };
    const char *id = http_header(req, KEY_ID);
    struct session *s;

    if (id == NULL) /* dockerd accepts such a session, although no build can refer to it */
        id = "";
    if (*id != '\0' && find(all, id) != NULL) {
        http_reply_error(req, 400, "session %s already exists", id);
        return;
    }
    s = session_new(id, http_header(req, KEY_SHARED));
    s->upgrade = upgrade_start(all->loop, req, &events, s);
    if (s->upgrade != NULL)
        register_session(all, s);
    else
        session_unref(s);
}

void sessions_tunnel(struct sessions *all, struct grpc_call *call)
{
    const char *id = grpc_meta(call, KEY_ID, 0, NULL);
    struct session *s = NULL;
    struct sw_err err;

    if (id == NULL || *id == '\0' || find(all, id) != NULL) {
        grpc_end(call, GRPC_INVALID_ARGUMENT,
                 id == NULL || *id == '\0' ? "a session needs an id" : "the session already exists",
                 NULL, 0);
        return;
    }
    s = session_new(id, grpc_meta(call, KEY_SHARED, 0, NULL));
    if (tunnel_new(&s->tunnel, all->loop, call, on_closed, s, &err) < 0) {
        session_unref(s);
        grpc_end(call, GRPC_RESOURCE_EXHAUSTED, "out of memory", NULL, 0);
        return;
    }
    register_session(all, s);
    on_serving(s); /* a client opens a tunnel without waiting for a response */
}

/* ---- the session table ----------------------------------------------------------------------- */

struct sessions *sessions_new(struct uv_loop_s *loop)
{
    struct sessions *all = sw_calloc(1, sizeof(*all));

    all->loop = loop;
    sw_list_init(&all->all);
    sw_list_init(&all->waits);
    return all;
}

void sessions_free(struct sessions *all)
{
    if (all == NULL)
        return;
    while (!sw_list_empty(&all->waits))
        answer(sw_list_entry(all->waits.next, struct session_wait, link), NULL, SW_E_CANCELED);
    while (!sw_list_empty(&all->all)) {
        struct session *s = sw_list_entry(all->all.next, struct session, link);

        if (s->upgrade != NULL)
            upgrade_end(s->upgrade);
        else
            tunnel_end(s->tunnel);
        on_closed(s);
    }
    sw_free(all);
}
