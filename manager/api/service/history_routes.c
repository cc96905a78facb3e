/* SPDX-License-Identifier: Apache-2.0
 * history_routes.c - the history of a service, the rollback to one of its versions, and the requests
 * to stop, start, restart, promote and run it, or to stop and start its stack. Docker has none of these routes. */
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/http/peer.h"
#include "common/json/spec_diff.h"
#include "manager/api/api_priv.h"
#include "manager/api/service/warnings.h"
#include "manager/status/problems/object_state.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_history.h"
#include "proto/pb.h"

/* ---- history --------------------------------------------------------------------------------- */

static const char *action_name(Swarm__V1__SpecChange__Action action)
{
    static const char *const names[] = {
        [SPEC_ACTION(UNKNOWN)] = "unknown",
        [SPEC_ACTION(CREATE)] = "create",
        [SPEC_ACTION(UPDATE)] = "update",
        [SPEC_ACTION(SCALE)] = "scale",
        [SPEC_ACTION(RESTART)] = "restart",
        [SPEC_ACTION(ROLLBACK)] = "rollback",
        [SPEC_ACTION(AUTOMATIC_ROLLBACK)] = "automatic-rollback",
        [SPEC_ACTION(NEW_CONTENT)] = "new-content",
    };

    return names[(size_t)action < SW_ARRAY_LEN(names) ? (size_t)action : 0];
}

/* Return: the JSON of @spec, plus the parts that replace tasks although the API does not show them. */
static json_t *comparable_json(const Swarm__V1__ServiceSpec *spec)
{
    json_t *j = codec_write(&codec_service_spec, spec);
    json_t *container = json_object_get(json_object_get(j, "TaskTemplate"), "ContainerSpec");
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    (void)json_object_set_new(container, "ImageDigest", json_string(c->image_digest));
    for (size_t i = 0; i < revision_refs(spec->task); i++) {
        json_t *ref = i < c->n_secrets
                          ? json_array_get(json_object_get(container, "Secrets"), i)
                          : json_array_get(json_object_get(container, "Configs"), i - c->n_secrets);

        (void)json_object_set_new(ref, "Revision",
                                  json_integer((json_int_t)revision_ref_at(spec->task, i).number));
    }
    return j;
}

/* Return: NULL if it cannot be encoded. */
static json_t *changes_json(const Swarm__V1__ServiceSpec *was, const Swarm__V1__ServiceSpec *is)
{
    json_auto_t *before = comparable_json(was);
    json_auto_t *after = comparable_json(is);
    json_t *container = json_object_get(json_object_get(before, "TaskTemplate"), "ContainerSpec");

    /* The digest is listed only if the same name means another image. */
    if (strcmp(was->task->container->image, is->task->container->image) != 0)
        (void)json_object_set_new(container, "ImageDigest",
                                  json_string(is->task->container->image_digest));
    return before != NULL && after != NULL ? spec_diff(before, after) : NULL;
}

/* @was is the specification of the entry before, or NULL. Return: NULL if it cannot be encoded. */
static json_t *entry_json(const Swarm__V1__SpecHistoryEntry *e, const Swarm__V1__ServiceSpec *was,
                          const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__SpecChange *change = e->change;
    json_t *j = json_pack("{s:I,s:s,s:o,s:o}", "Version", (json_int_t)e->number, "Action",
                          action_name(change->action), "Changes",
                          was != NULL ? changes_json(was, spec) : json_array(), "Spec",
                          codec_write(&codec_service_spec, spec));

    api_put_time(j, "CreatedAt", change->time_ns);
    state_put_int(j, "RestoredVersion", (int64_t)change->restored);
    api_put_string(j, "Reason", change->reason);
    api_put_string(j, "Author", change->author);
    api_put_flag(j, "Automatic", change->action == SPEC_ACTION(AUTOMATIC_ROLLBACK));
    return j;
}

/* Return: NULL if it cannot be encoded. */
static json_t *history_json(const Swarm__V1__Service *stored)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = pb_clone(stored);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *was = NULL;
    json_auto_t *list = json_array();

    spec_history_complete(s);
    for (size_t i = 0; i < s->n_spec_history; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = spec_history_spec(s, i);

        if (spec == NULL ||
            json_array_append_new(list, entry_json(s->spec_history[i], was, spec)) < 0)
            return NULL;
        pb_free(was);
        was = sw_steal(spec);
    }
    return json_incref(list);
}

static void history(struct http_request *req, void *arg)
{
    const struct view_object *o = api_enter(arg, req) ? api_find(arg, req, VIEW_SERVICE) : NULL;
    json_t *list;

    if (o == NULL)
        return;
    list = history_json(o->msg);
    if (list != NULL)
        http_reply_json(req, 200, list);
    else
        http_reply_error(req, 500, "the history of the service cannot be read");
}

/* ---- rollback -------------------------------------------------------------------------------- */

static int read_target(struct http_request *req, uint64_t *out, struct sw_err *err)
{
    const char *text = http_query(req, "to");

    if (text == NULL)
        text = "";
    if (text[0] < '1' || text[0] > '9' || sw_uint_parse(text, UINT64_MAX, out) < 0)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid version '%s': \"to\" must be a number from the history", text);
    return 0;
}

static void rollback(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_object *o = api_enter(a, req) ? api_find(a, req, VIEW_SERVICE) : NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = NULL;
    struct control_service_update u = { .rollback = true, .author = http_author(req) };
    struct api_write *w;
    struct sw_err err;

    if (o == NULL)
        return;
    u.what = o->id;
    if (read_target(req, &u.to, &err) < 0 || spec_history_find(o->msg, u.to, &spec, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = api_write_new(a, req, api_ok_warnings);
    api_rollback_warn(a, w, view_as_service(o), spec);
    if (control_service_update(a->control, &u, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

/* ---- stop, start, restart, promote, run ------------------------------------------------------ */

static void act(struct api *a, struct http_request *req, enum control_service_action action)
{
    const struct control_service_request r = { http_arg(req, "id"), action, http_author(req) };
    struct api_write *w = api_enter(a, req) ? api_write_new(a, req, api_ok_no_content) : NULL;
    struct sw_err err;

    if (w == NULL)
        return;
    api_report_name_of_id(a, req, VIEW_SERVICE);
    if (control_service_act(a->control, &r, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void stop(struct http_request *req, void *arg)
{
    act(arg, req, CONTROL_SERVICE_STOP);
}

static void start(struct http_request *req, void *arg)
{
    act(arg, req, CONTROL_SERVICE_START);
}

static void restart(struct http_request *req, void *arg)
{
    act(arg, req, CONTROL_SERVICE_RESTART);
}

static void promote(struct http_request *req, void *arg)
{
    act(arg, req, CONTROL_SERVICE_PROMOTE);
}

static void act_on_stack(struct api *a, struct http_request *req, bool stops)
{
    struct api_write *w = api_enter(a, req) ? api_write_new(a, req, api_ok_no_content) : NULL;
    struct sw_err err;

    if (w != NULL &&
        control_stack_act(a->control, http_arg(req, "name"), stops, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void stop_stack(struct http_request *req, void *arg)
{
    act_on_stack(arg, req, true);
}

static void start_stack(struct http_request *req, void *arg)
{
    act_on_stack(arg, req, false);
}

static void reply_run(struct http_request *req, const char *iteration)
{
    http_reply_json(
        req, 200,
        json_pack("{s:{s:I}}", "JobIteration", "Index", (json_int_t)sw_uint_or(iteration, 0)));
}

static void run(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct api_write *w = api_enter(a, req) ? api_write_new(a, req, reply_run) : NULL;
    struct sw_err err;

    if (w == NULL)
        return;
    api_report_name_of_id(a, req, VIEW_SERVICE);
    if (control_service_run(a->control, http_arg(req, "id"), api_done, w, &err) < 0)
        api_refuse(w, &err);
}

const struct http_route api_history_routes[] = {
    { "GET", "/services/{id}/history", history, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/rollback", rollback, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/stop", stop, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/start", start, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/restart", restart, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/promote", promote, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/run", run, HTTP_BODY_WHOLE, 0 },
    { "POST", "/services/{id}/one-off", api_on_one_off, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/stop", stop_stack, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/start", start_stack, HTTP_BODY_WHOLE, 0 },
    {},
};
