/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/api.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/timer.h"
#include "common/rules/shown_text.h"
#include "manager/api/api_priv.h"
#include "manager/api/barrier.h"
#include "manager/api/forward.h"
#include "manager/api/read_only/read_only.h"
#include "manager/api/response_watch.h"
#include "manager/api/service/zones.h"
#include "manager/api/stack/describe.h"
#include "manager/api/stack/routes.h"
#include "manager/api/stack/watch.h"
#include "manager/stack/judge.h"
#include "manager/status/why/why.h"
#include "proto/pb.h"

struct api *api_new(const struct api_options *o)
{
    struct api *a = sw_calloc(1, sizeof(*a));
    struct stack_judge_source source;

    a->o = *o;
    a->control = o->control;
    a->view = o->control->view;
    sw_list_init(&a->forwarded);
    sw_list_init(&a->zones);
    sw_list_init(&a->stack_watches);
    sw_list_init(&a->stack_requests);
    sw_list_init(&a->response_watches);
    source = stack_watch_source(a);
    a->judge = stack_judge_new(&source);
    api_logs_init(a);
    a->task_json = task_json_new(a->view);
    a->events = api_events_new(a->view);
    a->waiting = api_waiting_new(o->loop, API_WAIT_MS);
    a->why = why_new(o->loop, a->view, o->turns);
    a->lists = api_lists_new(o->loop, o->turns, o->list_stall_ms);
    a->barrier = api_barrier_new(a);
    return a;
}

void api_stop(struct api *a)
{
    read_only_free(sw_steal(a->read_only));
    response_watch_stop(a);
    api_waiting_free(sw_steal(a->waiting));
    api_barrier_free(a->barrier);
    a->barrier = NULL;
    api_lists_free(a->lists);
    a->lists = NULL;
    stack_watch_stop(a);
    api_stack_requests_stop(a);
    why_free(sw_steal(a->why));
    api_events_stop(a->events);
}

void api_free(struct api *a)
{
    if (a == NULL)
        return;
    api_stop(a);
    stack_judge_free(a->judge);
    api_logs_fini(a);
    api_zones_fini(a);
    api_events_free(a->events);
    task_json_free(a->task_json);
    http_router_free(a->watched_routes);
    sw_free(a);
}

void api_leader_found(struct api *a)
{
    struct sw_err err;

    if (a->waiting == NULL)
        return;
    if (!sw_list_empty(&a->forwarded))
        forward_restart_reads(&a->forwarded, a->o.leader_conn(a->o.arg, &err));
    stack_watch_wake(a, NULL);
    api_wait_over(a->waiting);
}

void api_put_off(struct api *a, struct http_request *req, const struct sw_err *err)
{
    if (http_refuse(req))
        return;
    if (a->waiting != NULL)
        api_wait(a->waiting, req, err->msg);
    else
        http_reply_err(req, err);
}

/* The first route that matches a request is used. */
static const struct http_route *const tables[] = {
    api_service_routes,     api_history_routes,       api_stack_claims_routes,
    api_stack_read_routes,  api_stack_write_routes,   api_task_routes,
    api_volume_move_routes, api_replicated_routes,    api_volume_restore_routes,
    api_node_routes,        api_network_routes,       api_swarm_routes,
    api_https_routes,       api_problem_routes,       api_alert_routes,
    api_address_routes,     api_restore_routes,       api_certificate_routes,
    api_secret_routes,      api_task_access_routes,   api_backup_routes,
    api_volume_routes,      api_volume_backup_routes,
};

int api_add_routes(struct api *a, struct http_router *router, struct sw_err *err)
{
    int r = response_watch_add_route(a, router, err);

    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(tables); i++) {
        size_t n = 0;

        while (tables[i][n].method != NULL)
            n++;
        r = http_router_add(router, tables[i], n, a, err);
    }
    return r;
}

int api_add_get_route(struct api *a, struct http_router *router, const char *pattern,
                      struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(tables); i++) {
        for (const struct http_route *r = tables[i]; r->method != NULL; r++) {
            if (strcmp(r->method, "GET") == 0 && strcmp(r->pattern, pattern) == 0)
                return http_router_add(router, r, 1, a, err);
        }
    }
    return sw_err_set(err, SW_E_INTERNAL, "there is no route GET %s", pattern);
}

enum api_lock api_lock_state(const struct api *a)
{
    return a->o.lock != NULL ? a->o.lock(a->o.arg) : API_UNLOCKED;
}

static void put_off(void *arg, struct http_request *req, const struct sw_err *err)
{
    api_put_off(arg, req, err);
}

static int forward(struct api *a, struct http_request *req, struct sw_err *err)
{
    struct sw_rpc_conn *conn = a->o.leader_conn(a->o.arg, err);

    if (conn == NULL)
        return err->code;
    forward_request(conn, req, &(struct forward_put_off){ put_off, a }, &a->forwarded);
    return 0;
}

bool api_enter(struct api *a, struct http_request *req)
{
    char reason[256 + SW_ERR_MSG_MAX];
    struct sw_err err;

    /* Writes are confirmed too, because the view decides whether they are refused. */
    if (a->o.is_leader(a->o.arg) && a->barrier != NULL)
        return api_barrier_pass(a->barrier, req);
    if (http_refuse(req))
        return false; /* the manager that passed it on looks for the leader itself */
    if (api_lock_state(a) == API_LOCKED) {
        http_reply_error(req, 503, "%s", SW_LOCKED_TEXT);
        return false;
    }
    if (!a->o.has_leader(a->o.arg))
        (void)snprintf(reason, sizeof(reason), "%s", api_no_leader(a).msg);
    else if (forward(a, req, &err) < 0)
        (void)snprintf(reason, sizeof(reason), "rpc error: code = Unavailable desc = %s", err.msg);
    else
        return false;
    if (a->waiting != NULL)
        api_wait(a->waiting, req, reason);
    else
        http_reply_error(req, 503, "%s", reason);
    return false;
}

bool api_is_loaded(const struct api *a)
{
    return a->o.is_loaded == NULL || a->o.is_loaded(a->o.arg);
}

bool api_await_state(struct api *a, struct http_request *req)
{
    if (api_is_loaded(a))
        return true;
    if (api_lock_state(a) == API_LOCKED)
        http_reply_error(req, 503, "%s", SW_LOCKED_TEXT);
    else if (a->waiting == NULL)
        http_reply_error(req, 503, "this manager is stopping");
    else
        api_wait_status(a->waiting, req, 503, API_NOT_LOADED_TEXT);
    return false;
}

bool api_enter_reading(struct api *a, struct http_request *req)
{
    if (a->o.is_leader(a->o.arg) || a->o.has_leader(a->o.arg))
        return api_enter(a, req);
    if (http_refuse(req) || !api_await_state(a, req))
        return false;
    http_set_header(req, "Warning", DOCKER_STALE_WARNING);
    return true;
}

void api_report_name(struct http_request *req, const Swarm__V1__Annotations *annotations)
{
    http_set_object_name(req, annotations != NULL ? annotations->name : NULL);
}

void api_report_name_of_id(const struct api *a, struct http_request *req, enum view_kind kind)
{
    struct view_object *o;
    struct sw_err ignored;

    if (view_find(a->view, kind, http_arg(req, "id"), &o, &ignored) == 0)
        api_report_name(req, view_annotations(kind, o->msg));
}

struct view_object *api_find(struct api *a, struct http_request *req, enum view_kind kind)
{
    struct view_object *o;
    struct sw_err err;

    if (view_find(a->view, kind, http_arg(req, "id"), &o, &err) < 0) {
        http_reply_err(req, &err);
        return NULL;
    }
    api_report_name(req, view_annotations(kind, o->msg));
    return o;
}

int api_version_of(struct http_request *req, const char *kind, uint64_t *out, struct sw_err *err)
{
    const char *s = http_query(req, "version");

    if (s == NULL)
        s = "";
    if (s[0] == '-' || sw_uint_parse(s, UINT64_MAX, out) < 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "invalid %s version '%s': strconv.ParseUint: parsing \"%s\": invalid syntax", kind, s,
            s);
    return 0;
}

const char *api_label(const void *annotations, const char *name)
{
    return view_label(annotations, name);
}

/* ---- writes ---------------------------------------------------------------------------------- */

struct api_write {
    struct api *a;
    struct http_request *req; /* NULL: already answered */
    struct sw_timer deadline;
    void (*ok)(struct http_request *req, const char *id);
    json_t *warnings; /* may be NULL */
    json_t *created;  /* may be NULL */
};

static void on_deadline(void *arg)
{
    struct api_write *w = arg;

    http_reply_error(
        w->req, 500,
        "rpc error: code = DeadlineExceeded desc = the write is not decided after %d s: "
        "it may still happen",
        API_DEADLINE_MS / 1000);
    w->req = NULL; /* control's callback frees the rest */
}

struct api_write *api_write_new(struct api *a, struct http_request *req,
                                void (*ok)(struct http_request *req, const char *id))
{
    struct api_write *w = sw_calloc(1, sizeof(*w));

    sw_timer_init(&w->deadline, a->o.loop, on_deadline, w);
    w->a = a;
    w->req = req;
    w->ok = ok;
    sw_timer_start(&w->deadline, API_DEADLINE_MS);
    return w;
}

void api_write_warn(struct api_write *w, json_t *warnings)
{
    if (w->warnings == NULL)
        w->warnings = json_array();
    (void)json_array_extend(w->warnings, warnings);
    json_decref(warnings);
}

void api_write_check_data(struct api_write *w, struct data_change change)
{
    SW_CLEANUP(data_answer_fini) struct data_answer answer = { 0 };

    change.view = w->a->view;
    change.now_ns = sw_now_ns();
    data_check(&change, &answer);
    api_write_warn(w, api_warnings_json(&answer.warnings));
}

void api_write_created(struct api_write *w, json_t *body)
{
    w->created = body;
}

json_t *api_warnings_json(const struct sw_strs *texts)
{
    json_t *list = json_array();

    for (size_t i = 0; i < texts->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *text = sw_shown_copy(texts->v[i]);

        (void)json_array_append_new(list, json_string(text));
    }
    return list;
}

static void reply_committed(const struct api_write *w, const char *id)
{
    if (w->created != NULL)
        http_reply_json(w->req, 201, json_incref(w->created));
    else if (json_array_size(w->warnings) == 0)
        w->ok(w->req, id);
    else if (w->ok == api_ok_network)
        http_reply_json(
            w->req, 201,
            json_pack("{s:s,s:O}", "Id", id, "Warning", json_array_get(w->warnings, 0)));
    else if (w->ok == api_ok_created)
        http_reply_json(w->req, 201, json_pack("{s:s,s:O}", "ID", id, "Warnings", w->warnings));
    else
        http_reply_json(w->req, 200, json_pack("{s:O}", "Warnings", w->warnings));
}

void api_done(void *arg, const char *id, const struct sw_err *err)
{
    struct api_write *w = arg;

    if (w->req != NULL) {
        if (err->code == 0)
            reply_committed(w, id);
        else if (err->code == SW_E_NO_LEADER) /* leadership is being handed over */
            api_put_off(w->a, w->req, err);
        else
            http_reply_err(w->req, err);
    }
    sw_timer_fini(&w->deadline);
    json_decref(w->warnings);
    json_decref(w->created);
    sw_free(w);
}

void api_create_done(void *arg, const char *id, const struct sw_err *err)
{
    struct api_write *w = arg;

    if (err->code == SW_E_SEQUENCE && w->req != NULL && w->a->waiting != NULL)
        api_wait(w->a->waiting, sw_steal(w->req), err->msg);
    api_done(w, id, err);
}

void api_refuse(struct api_write *w, const struct sw_err *err)
{
    api_done(w, "", err);
}

void api_ok_empty(struct http_request *req, const char *id)
{
    (void)id;
    http_reply_empty(req, 200);
}

void api_ok_no_content(struct http_request *req, const char *id)
{
    (void)id;
    http_reply_empty(req, 204);
}

void api_ok_network(struct http_request *req, const char *id)
{
    http_reply_json(req, 201, json_pack("{s:s,s:s}", "Id", id, "Warning", ""));
}

void api_ok_created(struct http_request *req, const char *id)
{
    http_reply_json(req, 201, json_pack("{s:s}", "ID", id));
}

void api_ok_warnings(struct http_request *req, const char *id)
{
    (void)id;
    http_reply_json(req, 200, json_pack("{s:n}", "Warnings"));
}
