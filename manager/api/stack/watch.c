/* SPDX-License-Identifier: Apache-2.0
 *
 * Nothing is queued for a client that does not read: it later gets the findings and the state as they are then.
 * The result is taken at its commit, so that a later request cannot hide it. */
#include "manager/api/stack/watch.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/api/stack/describe.h"
#include "manager/api/stack/judge.h"
#include "manager/status/problems/text.h"

#define KEEPALIVE_MS 5000

struct watch {
    struct sw_list link;
    struct api *a;
    struct http_request *req;
    struct view_observer observer;
    struct sw_timer turn, keepalive;
    char *name;
    uint64_t serial;
    uint64_t pass;     /* the last one of that request */
    uint64_t reported; /* see stack_judge_report() */
    json_t *sent;      /* the last line about the stack */
    json_t *result;    /* NULL until the request has one */
    int64_t full_ms;   /* since when the client has had too much unread; 0: it has not */
};

static struct http_request *watch_free(struct watch *w)
{
    struct http_request *req = w->req;

    http_on_close(req, NULL, NULL);
    http_on_drain(req, NULL, NULL);
    sw_list_del(&w->link);
    view_unobserve(&w->observer);
    sw_timer_fini(&w->turn);
    sw_timer_fini(&w->keepalive);
    json_decref(w->sent);
    json_decref(w->result);
    sw_free(w->name);
    sw_free(w);
    return req;
}

/* @line is owned. */
static void put(struct watch *w, json_t *line)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    http_json_append(&text, line);
    sw_buf_putc(&text, '\n');
    if (http_stream_write(w->req, text.data, text.len) > HTTP_STREAM_HIGH && w->full_ms == 0)
        w->full_ms = sw_mono_ms();
}

static void put_finding(void *arg, const char *service, enum stack_finding state, uint64_t task,
                        const char *text)
{
    static const char *const names[] = { "pending", "ready", "ready", "failed" };
    struct watch *w = arg;
    const struct view_task *t = view_task(w->a->view, task);
    json_t *line = json_pack("{s:s,s:s}", "Service", service, "State", names[state]);

    text_put(line, "Text", text, STACK_TEXT_MAX);
    if (t != NULL)
        text_put(line, "TaskID", t->o->id, SW_ID_CHARS);
    put(w, line);
}

/* Return: the line about @r, the stack's record or NULL; for json_decref(). It also sets w->result. */
static json_t *examine(struct watch *w, const Swarm__V1__Resource *r)
{
    const Swarm__V1__Stack *s = stack_of(w->a->view, r);

    if (w->result != NULL)
        return json_incref(w->result);
    if (s == NULL || s->serial < w->serial) { /* the latter is a new stack with that name */
        w->result = json_pack("{s:s}", "State", "removed");
    } else if (s->serial > w->serial) {
        w->result =
            json_pack("{s:s,s:I}", "State", "superseded", "Revision", (json_int_t)s->target);
        text_put(w->result, "Author", s->attempt->author, STACK_TEXT_MAX);
    } else {
        json_t *line = stack_describe_state(w->a, r);

        w->pass = s->pass;
        if (stack_present_state(w->a, r) < STACK_IS_PAUSED)
            return line;
        w->result = line;
    }
    return json_incref(w->result);
}

static void on_turn(void *arg)
{
    struct watch *w = arg;
    json_auto_t *line = NULL;

    if (w->result == NULL && !w->a->o.is_leader(w->a->o.arg)) {
        http_abort(watch_free(w));
        return;
    }
    line = examine(w, resource_find(w->a->view, RESOURCE_STACK, w->name));
    if (w->result == NULL && w->full_ms != 0)
        return;
    /* The findings of a withdrawal follow the line that announces it, and all precede the result. */
    if (w->result == NULL && !json_equal(line, w->sent)) {
        json_decref(w->sent);
        w->sent = json_incref(line);
        put(w, json_incref(line));
    }
    w->reported = stack_judge_report(w->a->judge, w->name, w->pass, w->reported, put_finding, w);
    if (w->result == NULL)
        return;
    put(w, json_incref(line));
    http_stream_end(watch_free(w));
}

static void wake(struct watch *w)
{
    sw_timer_start(&w->turn, 0);
}

static void on_keepalive(void *arg)
{
    struct watch *w = arg;

    if (w->full_ms != 0 && sw_mono_ms() - w->full_ms > API_LIST_STALL_MS) {
        http_abort(watch_free(w));
        return;
    }
    put(w, json_object());
    sw_timer_start(&w->keepalive, KEEPALIVE_MS);
    wake(w);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_STACK);
    struct watch *w = arg;

    (void)v;
    if (r != NULL && strcmp(r->name, w->name) == 0) {
        json_decref(examine(w, c->after));
        wake(w);
    } else if (c->kind == VIEW_SERVICE && c->after == NULL) {
        const Swarm__V1__Annotations *a = view_annotations(VIEW_SERVICE, c->before);

        if (stack_name_of(a) != NULL && strcmp(stack_name_of(a), w->name) == 0)
            put(w, json_pack("{s:s,s:s}", "Service", a->name, "State", "removed"));
    }
}

static void on_drain(struct http_request *req, void *arg)
{
    struct watch *w = arg;

    (void)req;
    w->full_ms = 0;
    wake(w);
}

static void on_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(watch_free(arg));
}

void stack_on_watch(struct http_request *req, void *arg)
{
    const char *name = http_arg(req, "name");
    const Swarm__V1__Stack *s;
    struct api *a = arg;
    struct sw_err err;
    struct watch *w;
    int64_t serial;

    if (!api_enter(a, req))
        return;
    s = stack_find(a->view, name);
    if (http_query_int(req, "serial", s != NULL ? (int64_t)s->serial : 0, &serial, &err) < 0 ||
        serial < 0) {
        http_reply_error(req, 400, "serial must be the number of a request");
        return;
    }
    if (serial == 0 && s == NULL) {
        http_reply_error(req, 404, STACK_NOT_FOUND, name);
        return;
    }
    w = sw_calloc(1, sizeof(*w));
    w->a = a;
    w->req = req;
    w->name = sw_strdup(name);
    w->serial = (uint64_t)serial;
    w->observer = (struct view_observer){ .on_change = on_change, .arg = w };
    view_observe(a->view, &w->observer);
    sw_list_push_back(&a->stack_watches, &w->link);
    sw_timer_init(&w->turn, a->o.loop, on_turn, w);
    sw_timer_init(&w->keepalive, a->o.loop, on_keepalive, w);
    sw_timer_start(&w->keepalive, KEEPALIVE_MS);
    http_set_stall_timeout(req, HTTP_STALL_S);
    http_stream_start(req, 200, "application/json");
    http_on_close(req, on_gone, w);
    http_on_drain(req, on_drain, w);
    on_turn(w);
}

void stack_watch_wake(struct api *a, const char *name)
{
    sw_list_each(l, &a->stack_watches)
    {
        struct watch *w = sw_list_entry(l, struct watch, link);

        if (name == NULL || strcmp(w->name, name) == 0)
            wake(w);
    }
}

void stack_watch_stop(struct api *a)
{
    sw_list_each_safe(l, &a->stack_watches)
        http_abort(watch_free(sw_list_entry(l, struct watch, link)));
}
