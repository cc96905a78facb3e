/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/http/peer.h"
#include "common/json/member.h"
#include "common/rules/shown_text.h"
#include "common/rules/task_status.h"
#include "manager/api/api_priv.h"
#include "manager/api/codec/task_json.h"
#include "manager/api/control/replicated/mounts.h"
#include "manager/api/service/label_mistakes.h"
#include "manager/api/service/posted.h"
#include "manager/api/service/runtime_filter.h"
#include "manager/api/service/scaling.h"
#include "manager/api/service/warnings.h"
#include "manager/api/service/zones.h"
#include "manager/api/stack/claims.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/runs.h"
#include "manager/status/why/awaited_move.h"
#include "manager/status/why/text.h"
#include "manager/status/why/why.h"
#include "manager/view/job/cron_history.h"
#include "manager/view/names.h"
#include "manager/view/node/release.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "manager/view/view.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"

/* ---- list ------------------------------------------------------------------------------------ */

/* The numbers that "service ls" shows as REPLICAS. */
struct task_counts { /* {0} before the first task of a service */
    uint64_t running;
    uint64_t desired; /* see task_counts_desired() */
    uint64_t completed;
};

struct service_list {
    struct api_list list;
    bool with_status;
    struct view_cursor tasks; /* open while the tasks of a service are being counted */
    struct task_counts counts;
    uint64_t waiting_task;          /* the key of one that waits for its volume, or 0 */
    struct diverged_index diverged; /* loaded at the first service that has a local volume */
};

/* Count @t, which must have a service. */
static void task_counts_add(struct task_counts *c, const struct view_task *t)
{
    const Swarm__V1__JobStatus *job = t->service->s->job_status;
    Swarm__V1__TaskState desired = api_task_desired(t);
    Swarm__V1__TaskState state = status_current_state(t->t);
    bool wanted = desired == SWARM__V1__TASK_STATE__TASK_RUNNING ||
                  (desired == SWARM__V1__TASK_STATE__TASK_COMPLETE && job != NULL);

    c->running += wanted && state == SWARM__V1__TASK_STATE__TASK_RUNNING;
    c->desired += wanted && state <= SWARM__V1__TASK_STATE__TASK_RUNNING;
    c->completed += state == SWARM__V1__TASK_STATE__TASK_COMPLETE && job != NULL &&
                    t->t->job_iteration == job->iteration;
}

/* How many tasks of @s should run, once all are counted in @c. */
static uint64_t task_counts_desired(const struct task_counts *c, const Swarm__V1__Service *s)
{
    if (s->stopped_ns != 0 || (s->cron != NULL && cron_history_running(s->cron) == 0))
        return 0;
    if (mode_is_replicated(s->spec))
        return s->spec->replicated->replicas;
    if (mode_is_replicated_job(s->spec))
        return s->spec->replicated_job->max_concurrent; /* also when all is done */
    return c->desired;
}

static bool matches(const struct api_list *l, const struct view_service *s)
{
    const struct docker_filters *f = l->filters;
    const Swarm__V1__Annotations *a = s->s->spec->annotations;

    return docker_filters_prefix(f, "id", s->o->id) && docker_filters_prefix(f, "name", a->name) &&
           docker_filters_labels(f, "label", api_label, a) &&
           docker_filters_match(f, "mode", mode_name(s->s->spec)) && runtime_filter_service(l, s);
}

/* Planned waits, such as for a move or for the creation of a replicated volume, do not count. */
static bool waits_for_volume(const Swarm__V1__Task *t)
{
    const struct sw_reason_info *reason = sw_reason_info(status_reason(t));

    return status_state(t) == SWARM__V1__TASK_STATE__TASK_PENDING && status_wanted(t) &&
           reason->is_for_volume && reason->wait != SW_WAIT_PLANNED;
}

static void count_task(struct service_list *l, const struct view_task *t)
{
    task_counts_add(&l->counts, t);
    if (l->waiting_task == 0 && waits_for_volume(t->t))
        l->waiting_task = t->o->key;
}

static json_t *status_json(const Swarm__V1__Service *s, const struct task_counts *c)
{
    return json_pack("{s:I,s:I,s:I}", "RunningTasks", (json_int_t)c->running, "DesiredTasks",
                     (json_int_t)task_counts_desired(c, s), "CompletedTasks",
                     (json_int_t)c->completed);
}

/* Both members are extensions. */
static void add_volume_status(const struct service_list *l, const struct view_service *s,
                              json_t *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct view *v = l->list.a->view;
    const struct view_task *t = view_task(v, l->waiting_task);
    struct diverged d = diverged_find(&l->diverged, v, s, NULL, 0);

    if (t != NULL && waits_for_volume(t->t))
        (void)json_object_set_new(status, "VolumeWait", why_text(t->t->status->err));
    if (d.n_copies == 0)
        return;
    diverged_describe(v, s, &d, &text);
    (void)json_object_set_new(status, "VolumeDiverged", why_text(sw_buf_str(&text)));
}

/* Both members are extensions, and agree with the problems "failed" and "skipped". */
static void add_run_status(const Swarm__V1__Service *s, json_t *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    const Swarm__V1__CronRun *failed = runs_failed(s);
    int64_t skipped_ms = runs_skipped_ms(s, &why);

    if (s->stopped_ns != 0)
        return;
    if (failed != NULL)
        (void)json_object_set_new(status, "RunFailed", why_text(failed->message));
    if (skipped_ms != 0 && skipped_ms <= sw_now_ms())
        (void)json_object_set_new(status, "RunSkipped", why_text(sw_buf_str(&why)));
}

/* Counts one more task, or adds the service once all are counted. */
static void step_status(struct service_list *l)
{
    const struct view_object *o = api_list_advance(&l->list, &l->tasks);
    const struct view_service *s;
    json_t *j;

    if (o != NULL) {
        count_task(l, view_as_task(o));
        return;
    }
    s = view_service(l->list.a->view, l->tasks.owner);
    if (s != NULL && local_data_any(l->list.a->view, s->s, s->s->spec->task) &&
        !diverged_index_load(&l->diverged, l->list.a->view))
        return;
    view_cursor_close(&l->tasks);
    if (s == NULL || !matches(&l->list, s))
        return; /* it was removed or changed in the meantime */
    j = api_service_json(l->list.a, s, false);
    (void)json_object_set_new(j, "ServiceStatus", status_json(s->s, &l->counts));
    add_volume_status(l, s, json_object_get(j, "ServiceStatus"));
    add_run_status(s->s, json_object_get(j, "ServiceStatus"));
    api_list_add(&l->list, j);
}

static int step(struct api_list *list, struct sw_err *err)
{
    struct service_list *l = sw_container_of(list, struct service_list, list);
    const struct view_service *s;

    (void)err;
    if (l->tasks.view != NULL) {
        step_status(l);
        return API_LIST_MORE;
    }
    s = view_as_service(api_list_next(list, VIEW_SERVICE));
    if (s == NULL)
        return API_LIST_END;
    if (!matches(list, s))
        return API_LIST_MORE;
    if (l->with_status) {
        l->counts = (struct task_counts){ 0 };
        l->waiting_task = 0;
        view_cursor_open_tasks(&l->tasks, list->a->view, s->o->key);
    } else {
        api_list_add(list, api_service_json(list->a, s, false));
    }
    return API_LIST_MORE;
}

static void fini(struct api_list *list)
{
    struct service_list *l = sw_container_of(list, struct service_list, list);

    view_cursor_close(&l->tasks);
    diverged_index_fini(&l->diverged);
}

static void list(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "id", "name", "label", "mode", "runtime", NULL };
    static const struct api_list_ops ops = { sizeof(struct service_list), keys, step, fini };
    struct api *a = arg;
    struct service_list *l = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;

    if (l == NULL)
        return;
    l->with_status = http_query_bool(req, "status", false);
    api_list_start(&l->list, view_count(a->view, VIEW_SERVICE));
}

/* ---- one service ----------------------------------------------------------------------------- */

/* While a task of @s stays with its data on a node that its constraints exclude, show an update in progress in
 * @service, its JSON. If the data cannot be moved, show a paused one. The move is no part of the stored update,
 * because a changed node causes it too. But UpdateStatus is the only field that makes Docker's client wait, or end
 * with a reason. This reads the tasks of @s, and in that case all Volume objects, so it is not for lists. */
static void move_status_add(json_t *service, const struct view *v, const struct view_service *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *message = NULL;
    json_t *status = json_object_get(service, "UpdateStatus");
    const char *state = status != NULL ? json_string_value(json_object_get(status, "State")) : "";
    const bool is_rollback = strncmp(state, "rollback", strlen("rollback")) == 0;

    if (strstr(state, "paused") != NULL)
        return;
    switch (awaited_move_explain(v, s, &why)) {
    case AWAITED_MOVE_NONE:
        return;
    case AWAITED_MOVE_UNDER_WAY:
        state = is_rollback ? "rollback_started" : "updating";
        break;
    case AWAITED_MOVE_BLOCKED:
        state = is_rollback ? "rollback_paused" : "paused";
        break;
    }
    if (status == NULL) {
        status = json_object();
        (void)json_object_set_new(service, "UpdateStatus", status);
    }
    message = sw_shown_copy(sw_buf_str(&why));
    (void)json_object_set_new(status, "State", json_string(state));
    (void)json_object_set_new(status, "Message", json_string(message));
    (void)json_object_del(status, "CompletedAt");
}

static void inspect(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_object *o = api_enter(a, req) ? api_find(a, req, VIEW_SERVICE) : NULL;
    json_t *j;

    if (o == NULL)
        return;
    j = api_service_json(a, view_as_service(o), http_query_bool(req, "insertDefaults", false));
    move_status_add(j, a->view, view_as_service(o));
    http_reply_json(req, 200, j);
}

/* @was is the specification being replaced, or NULL for a new service. */
static int read_spec(struct http_request *req, const Swarm__V1__ServiceSpec *was,
                     Swarm__V1__ServiceSpec **out, struct sw_strs *warnings, struct sw_err *err)
{
    json_auto_t *body = NULL;
    const int r = http_body_json(req, false, &body, err);

    if (r < 0)
        return r;
    return api_read_service(
        &(struct api_posted_service){ .body = body,
                                      .was = was,
                                      .has_old_networks = http_api_version(req) < 144,
                                      .auth = http_header(req, DOCKER_AUTH_HEADER),
                                      .digest = http_header(req, DOCKER_IMAGE_DIGEST_HEADER),
                                      .volumes = http_header(req, DOCKER_IMAGE_VOLUMES_HEADER) },
        out, warnings, err);
}

/* Until every node has this release, a service can only be scaled, restarted or rolled back.
 * @u is the update that @req asks for, or NULL if it has a new service. */
static int check_release(const struct api *a, struct http_request *req,
                         struct control_service_update *u, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = NULL;
    int r = release_check(a->view, u != NULL ? "changing a service" : "a deploy", err);
    struct view_object *o;

    if (r == 0 || u == NULL)
        return r;
    if (u->rollback)
        return 0;
    if (view_find(a->view, VIEW_SERVICE, u->what, &o, err) < 0 ||
        read_spec(req, view_as_service(o)->s->spec, &spec, &warnings, err) < 0)
        return err->code;
    u->only_scales = scaling_is_only_change(a, view_as_service(o), spec);
    return u->only_scales ? 0 : r;
}

/* api_enter() for a request with a specification. A follower checks before it forwards, because a
 * leader of the previous release would accept the request and apply other defaults. Just after
 * its start, its view lacks the nodes. */
static bool enter_with_spec(struct api *a, struct http_request *req,
                            struct control_service_update *u)
{
    const bool forwards = !a->o.is_leader(a->o.arg) && a->o.has_leader(a->o.arg);
    struct sw_err err;

    if (forwards ? http_refuse(req) || !api_await_state(a, req) : !api_enter(a, req))
        return false;
    if (check_release(a, req, u, &err) < 0) {
        http_reply_err(req, &err);
        return false;
    }
    return !forwards || api_enter(a, req);
}

/* Return: true if @req is answered. */
static bool refuse_labels(const struct api *a, struct http_request *req,
                          const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;

    label_mistakes_find(a->view, spec, was, false, &lines);
    if (lines.len > 0)
        http_reply_error(req, 400, "%s", sw_buf_str(&lines));
    return lines.len > 0;
}

/* The refusals of manager/storage/check do not pass through manager/api/control, because their
 * commands do not fit into a struct sw_err. */

#define MESSAGE_BYTES_MAX 4096 /* further refusals are left to the next request */

/* Give @spec, which has a container, the aliases of its stack, and answer @req with status 400 if data_refuse() has a
 * reason against it. @s: the service that it updates, or NULL. @is_stored: as for aliases_apply().
 * Return: true if @req is answered. */
static bool refuse_for_data(const struct api *a, struct http_request *req,
                            Swarm__V1__ServiceSpec *spec, const struct view_service *s,
                            bool is_stored)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *copy = nullptr;
    SW_CLEANUP(data_facts_fini) struct data_facts facts = {};
    SW_CLEANUP(sw_strs_fini) struct sw_strs refusals = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    /* The error for a name that is taken or changed comes first. */
    if (view_service_by_name(a->view, service_labels(spec).service) != s)
        return false;
    stack_claims_resolve(a->view, spec,
                         is_stored ? nullptr : http_header(req, DOCKER_IMAGE_VOLUMES_HEADER),
                         is_stored, &facts);
    copy = pb_clone(spec);
    replicated_mounts_resolve(a->view, copy, s != NULL ? s->s->spec : NULL, NULL);
    data_refuse(&(struct data_deploy){ .view = a->view,
                                       .specs = &copy,
                                       .n_specs = 1,
                                       .dropped = http_query(req, "dropped"),
                                       .scope = DATA_DEPLOY_REQUEST,
                                       .facts = &facts },
                &refusals);
    for (size_t i = 0; i < refusals.n; i++) {
        if (i == 0 || text.len + strlen(refusals.v[i]) < MESSAGE_BYTES_MAX)
            sw_buf_printf(&text, "%s%s", i > 0 ? "\n" : "", refusals.v[i]);
    }
    /* http_reply_error() could cut off a command. */
    if (refusals.n > 0)
        http_reply_json(req, 400, json_pack("{s:s}", "message", sw_buf_str(&text)));
    return refusals.n > 0;
}

/* refuse_for_data() for the rollback of @s, if it is in a stack, which can store the decision. If an alias changes the
 * previous specification, @u becomes an update to the result. */
static bool refuse_rollback_for_data(const struct api *a, struct http_request *req,
                                     const struct view_service *s, struct control_service_update *u)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = nullptr;
    struct sw_err ignored;

    if (s->s->previous_spec == nullptr ||
        stack_name_of(s->s->previous_spec->annotations) == nullptr ||
        release_check(a->view, "a decision about data", &ignored) < 0)
        return false;
    spec = pb_clone(s->s->previous_spec);
    if (refuse_for_data(a, req, spec, s, true))
        return true;
    if (!pb_equal(spec, s->s->previous_spec)) {
        u->rollback = false;
        u->spec = sw_steal(spec);
    }
    return false;
}

/* Return: as rename_file.deploy. */
static uint64_t deploy_of(const struct http_request *req)
{
    const char *number = http_header(req, DOCKER_DEPLOY_HEADER);

    return number != nullptr ? sw_uint_or(number, 0) : 0;
}

static void create(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    const uint64_t deploy = deploy_of(req);
    const struct control_origin by = { http_author(req), http_query(req, "dropped"), deploy };
    Swarm__V1__ServiceSpec *spec;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!enter_with_spec(a, req, NULL))
        return;
    if (read_spec(req, NULL, &spec, &warnings, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    api_report_name(req, spec->annotations);
    api_default_mode(spec);
    job_mode_imply(spec, NULL, &warnings);
    if (!api_zones_attach(a, req, spec, NULL) || refuse_labels(a, req, spec, NULL) ||
        refuse_for_data(a, req, spec, NULL, false)) {
        pb_free(spec);
        return;
    }
    w = api_write_new(a, req, api_ok_created);
    api_write_warn(w, api_service_warnings(a, &(struct api_service_request){ .spec = spec,
                                                                             .ignored = &warnings,
                                                                             .dropped = by.dropped,
                                                                             .deploy = deploy }));
    if (control_service_create(a->control, spec, &by, api_create_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void update(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    const uint64_t deploy = deploy_of(req);
    const char *rollback = http_query(req, "rollback");
    struct control_service_update u = { .what = http_arg(req, "id"),
                                        .rollback =
                                            rollback != NULL && strcmp(rollback, "previous") == 0,
                                        .author = http_author(req),
                                        .dropped = http_query(req, "dropped"),
                                        .deploy = deploy };
    struct api *a = arg;
    struct view_object *o = NULL;
    struct api_write *w;
    struct sw_err err;
    int r;

    if (!enter_with_spec(a, req, &u))
        return;
    api_report_name_of_id(a, req, VIEW_SERVICE);
    r = api_version_of(req, "service", &u.version, &err);
    if (r == 0)
        r = view_find(a->view, VIEW_SERVICE, u.what, &o, &err);
    if (r == 0)
        r = proxy_service_protect(o->msg, &err);
    if (r == 0 && !u.rollback)
        r = read_spec(req, view_as_service(o)->s->spec, &u.spec, &warnings, &err);
    if (r < 0) {
        http_reply_err(req, &err);
        return;
    }
    if (u.spec != NULL)
        job_mode_imply(u.spec, view_as_service(o)->s->spec, &warnings);
    if (u.spec != NULL && (!api_zones_attach(a, req, u.spec, view_as_service(o)->s->spec) ||
                           refuse_labels(a, req, u.spec, view_as_service(o)->s->spec) ||
                           refuse_for_data(a, req, u.spec, view_as_service(o), false))) {
        pb_free(u.spec);
        return;
    }
    if (u.rollback && refuse_rollback_for_data(a, req, view_as_service(o), &u))
        return;
    w = api_write_new(a, req, api_ok_warnings);
    if (u.spec != NULL)
        api_write_warn(
            w, api_service_warnings(a, &(struct api_service_request){ .service = view_as_service(o),
                                                                      .spec = u.spec,
                                                                      .ignored = &warnings,
                                                                      .dropped = u.dropped,
                                                                      .deploy = deploy }));
    else
        api_rollback_warn(a, w, view_as_service(o), view_as_service(o)->s->previous_spec);
    if (control_service_update(a->control, &u, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void preview(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ignored = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = NULL;
    const struct view_object *stored;
    struct api *a = arg;
    struct sw_err err;
    json_t *answer;

    if (!enter_with_spec(a, req, NULL))
        return;
    if (read_spec(req, NULL, &spec, &ignored, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    stored = view_by_name(a->view, VIEW_SERVICE, service_labels(spec).service);
    if (!api_zones_attach(a, req, spec, stored != NULL ? view_as_service(stored)->s->spec : NULL))
        return;
    answer = api_service_preview(
        a, (struct data_change){ .next = spec,
                                 .dropped = http_query(req, "dropped"),
                                 .prunes = http_query_bool(req, "prune", false) });
    http_reply_json(req, 200, answer);
}

static void remove_service(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    api_report_name_of_id(a, req, VIEW_SERVICE);
    w = api_write_new(a, req, api_ok_empty);
    if (control_service_remove(a->control, http_arg(req, "id"), api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void why(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_object *o = api_enter_reading(a, req) ? api_find(a, req, VIEW_SERVICE) : NULL;

    if (o != NULL && a->why == NULL)
        http_reply_error(req, 503, "this manager is stopping");
    else if (o != NULL)
        why_serve(a->why, req,
                  &(struct why_options){ .service = o->key, .output = true, .labels = true });
}

/* ---- logs ------------------------------------------------------------------------------------ */

static void logs(struct api *a, struct http_request *req, enum view_kind kind)
{
    const struct view_object *o = api_enter(a, req) ? api_find(a, req, kind) : NULL;
    struct docker_log_query r;
    struct sw_err err;

    if (o == NULL)
        return;
    if (http_query_bool(req, "check-until", false))
        http_reply_empty(req, 204);
    else if (docker_log_query(req, &r, &err) < 0)
        http_reply_err(req, &err);
    else
        api_logs(a, req, o, &r);
}

static void service_logs(struct http_request *req, void *arg)
{
    logs(arg, req, VIEW_SERVICE);
}

static void task_logs(struct http_request *req, void *arg)
{
    logs(arg, req, VIEW_TASK);
}

const struct http_route api_service_routes[] = {
    { "GET", "/services", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/create", create, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/preview", preview, HTTP_BODY_WHOLE, 0 },
    { "GET", "/services/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/update", update, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/services/{id}", remove_service, HTTP_BODY_WHOLE, 0 },
    { "GET", "/services/{id}/why", why, HTTP_BODY_WHOLE, 0 },
    { "GET", "/services/{id}/verdict", api_on_verdict, HTTP_BODY_WHOLE, 0 },
    { "GET", "/services/{id}/logs", service_logs, HTTP_BODY_WHOLE, 0 },
    { "GET", "/stacks/{name}/logs", api_on_stack_logs, HTTP_BODY_WHOLE, 0 },
    { "GET", "/tasks/{id}/logs", task_logs, HTTP_BODY_WHOLE, 0 },
    {},
};
