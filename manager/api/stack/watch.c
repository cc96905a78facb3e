/* SPDX-License-Identifier: Apache-2.0
 *
 * Nothing is queued for a client that does not read: it later gets the findings and the state as they are then.
 * The result is taken at its commit, so that a later request cannot hide it. */
#include "manager/api/stack/watch.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "manager/api/stack/describe.h"
#include "manager/api/status/examine.h"
#include "manager/api/status/survival.h"
#include "manager/stack/judge.h"
#include "manager/status/problems/text.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

#define KEEPALIVE_MS 5000
#define SERVICES_MAX 2000

struct watch {
    struct sw_list link;
    struct api *a;
    struct http_request *req;
    struct view_observer observer;
    struct sw_timer turn, keepalive;
    char *name;                /* of the stack */
    struct stack_judge *judge; /* its own, if it follows services instead */
    bool awaits_tasks;         /* of the stack's removed services, instead of a request */
    struct sw_map tasks;       /* the keys of those that have not ended */
    uint64_t serial;
    uint64_t pass;       /* the last one of that request */
    uint64_t reported;   /* see stack_judge_report() */
    json_t *sent;        /* the last line about the stack */
    json_t *result;      /* NULL until the request has one */
    int64_t full_ms;     /* since when the client has had too much unread; 0: it has not */
    bool wants_survival; /* in the result "done" */
    struct survival survival;
    struct keys unexamined; /* the services that @survival still lacks; filled at the result */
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
    stack_judge_free(w->judge);
    sw_map_fini(&w->tasks);
    survival_fini(&w->survival);
    keys_fini(&w->unexamined);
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
        if (w->wants_survival && stack_present_state(w->a, r) == STACK_IS_DONE)
            stack_list_services(w->a->view, w->name, &w->unexamined);
    }
    return json_incref(w->result);
}

/* These two are like examine(). */
static json_t *examine_services(struct watch *w)
{
    struct stack_findings v;

    stack_judge_step_services(w->judge, sw_now_ns(), &v);
    if (v.finding == STACK_PENDING) {
        if (v.again_ms != INT64_MAX)
            sw_timer_start(&w->turn, (uint64_t)SW_MAX(v.again_ms - sw_now_ms(), 0));
        return json_pack("{s:s}", "State", "verifying");
    }
    w->result = json_pack("{s:s}", "State", v.finding == STACK_FAILED ? "failed" : "done");
    return json_incref(w->result);
}

static json_t *examine_tasks(struct watch *w)
{
    if (w->tasks.len > 0)
        return json_pack("{s:s}", "State", "removing");
    w->result = json_pack("{s:s}", "State", "removed");
    return json_incref(w->result);
}

/* Return: false if it needs another turn. */
static bool add_survival(struct watch *w)
{
    json_auto_t *stacks = NULL;
    uint64_t key;

    for (size_t work = 0; keys_pop(&w->unexamined, &key);) {
        survival_add(&w->survival, w->a, view_service(w->a->view, key), &work);
        if (work >= API_WORK_SLICE)
            return false;
    }
    stacks = w->a->o.is_leader(w->a->o.arg) ? survival_json(&w->survival, w->a) : NULL;
    if (json_array_size(stacks) == 1) {
        (void)json_object_set(w->result, "Survival", json_array_get(stacks, 0));
        api_set_time(w->result, "Time", (uint64_t)sw_now_ns());
    }
    return true;
}

static void on_turn(void *arg)
{
    struct watch *w = arg;
    json_auto_t *line = NULL;

    if (w->result == NULL && !w->a->o.is_leader(w->a->o.arg)) {
        http_abort(watch_free(w));
        return;
    }
    line = w->judge != NULL  ? examine_services(w)
           : w->awaits_tasks ? examine_tasks(w)
                             : examine(w, resource_find(w->a->view, RESOURCE_STACK, w->name));
    if (w->result == NULL && w->full_ms != 0)
        return;
    /* The findings of a withdrawal follow the line that announces it, and all precede the result. */
    if (w->result == NULL && !json_equal(line, w->sent)) {
        json_decref(w->sent);
        w->sent = json_incref(line);
        put(w, json_incref(line));
    }
    w->reported = stack_judge_report(w->judge != NULL ? w->judge : w->a->judge, w->name, w->pass,
                                     w->reported, put_finding, w);
    if (w->result == NULL)
        return;
    if (w->wants_survival && !add_survival(w)) {
        sw_timer_start(&w->turn, 1); /* with 0, it could run again before the loop has polled */
        return;
    }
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
    if (w->judge != NULL) {
        if (stack_judge_on_change(w->judge, c))
            wake(w);
    } else if (w->awaits_tasks) {
        if (c->kind == VIEW_TASK && (c->after == NULL || status_ended(c->after)) &&
            sw_map_del(&w->tasks, c->key) != NULL)
            wake(w);
    } else if (r != NULL && strcmp(r->name, w->name) == 0) {
        json_decref(examine(w, c->after));
        wake(w);
    } else if (c->kind == VIEW_SERVICE && c->after == NULL) {
        const Swarm__V1__Annotations *a = view_annotations(VIEW_SERVICE, c->before);

        if (stack_owns(w->name, a))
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

/* @w is owned. */
static void start(struct watch *w, struct api *a, struct http_request *req, const char *name)
{
    w->a = a;
    w->req = req;
    w->name = sw_strdup(name);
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

static void find_stopping_tasks(const struct view *v, const char *stack, struct sw_map *out)
{
    view_each_task(t, v)
    {
        if (t->service == NULL && !status_ended(t->t) && stack_owns(stack, view_task_service(t)))
            sw_map_set(out, t->o->key, out);
    }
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
    w->serial = (uint64_t)serial;
    w->wants_survival = http_query_bool(req, "survival", false);
    w->awaits_tasks = http_query_bool(req, "tasks", false);
    if (w->awaits_tasks)
        find_stopping_tasks(a->view, name, &w->tasks);
    start(w, a, req, name);
}

static void describe(void *a, const struct sw_verdict *v, struct sw_buf *out)
{
    examine_describe(a, v, out);
}

static const char *updating_proxy(void *a)
{
    return api_https_updating_proxy(a);
}

static bool port_is_suspect(void *arg, uint64_t service, uint32_t port)
{
    const struct api_options *o = &((const struct api *)arg)->o;

    return o->port_is_suspect == nullptr || o->port_is_suspect(o->arg, service, port);
}

static void on_findings(void *a, const char *name)
{
    stack_watch_wake(a, name);
}

struct stack_judge_source stack_watch_source(struct api *a)
{
    return (struct stack_judge_source){ .view = a->view,
                                        .problems = a->o.problems,
                                        .arg = a,
                                        .describe = describe,
                                        .updating_proxy = updating_proxy,
                                        .port_is_suspect = port_is_suspect,
                                        .on_findings = on_findings };
}

static bool read_service(const struct view *v, const json_t *o, struct stack_judged_service *out)
{
    const struct view_object *s = view_by_name(v, VIEW_SERVICE, sw_json_text(o, "Name"));
    int64_t since_ns;

    if (!sw_rfc3339_parse(sw_json_text(o, "Since"), &since_ns) || sw_json_int(o, "Version") <= 0)
        return false;
    *out = (struct stack_judged_service){
        .name = sw_json_text(o, "Name"),
        .key = s != NULL && strcmp(s->id, sw_json_text(o, "ID")) == 0 ? s->key : 0,
        .version = (uint64_t)sw_json_int(o, "Version"),
        .since_ms = SW_MAX(since_ns / SW_NS_PER_MS, 1),
        .is_changed = json_is_true(json_object_get(o, "Changed")),
        .is_step = json_is_true(json_object_get(o, "IsStep")),
    };
    return true;
}

void stack_on_watch_services(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_free_ptr) struct stack_judged_service *services = NULL;
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct stack_judge_source source;
    const json_t *list;
    struct sw_err err;
    struct watch *w;
    size_t n = 0;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    list = json_object_get(body, "Services");
    services = sw_calloc(SW_MIN(json_array_size(list), SERVICES_MAX) + 1, sizeof(*services));
    while (n < SERVICES_MAX && read_service(a->view, json_array_get(list, n), &services[n]))
        n++;
    if (n == 0 || n < json_array_size(list)) {
        http_reply_error(req, 400, "Services must have 1 to %d objects with Version and Since",
                         SERVICES_MAX);
        return;
    }
    w = sw_calloc(1, sizeof(*w));
    source = stack_watch_source(a);
    w->judge = stack_judge_new_for(&source, services, n);
    start(w, a, req, "");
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
