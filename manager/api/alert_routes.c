/* SPDX-License-Identifier: Apache-2.0
 * alert_routes.c - /alerts, an extension: the webhooks that receive alerts. No response contains a
 * part of an address or a token. */
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/object_name.h"
#include "common/json/member.h"
#include "manager/api/api_priv.h"
#include "manager/api/control/webhook.h"
#include "manager/status/alerts/alerts.h"
#include "manager/status/alerts/policy/format.h"
#include "manager/status/alerts/post.h"
#include "proto/pb.h"

static void set_time(json_t *o, const char *name, int64_t ms)
{
    api_put_time(o, name, (uint64_t)(ms * SW_NS_PER_MS));
}

static json_t *webhook_json(const struct api *a, const Swarm__V1__Alerts *state,
                            const Swarm__V1__AlertWebhook *stored)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AlertWebhook *w = pb_clone(stored);
    uint64_t pending = alert_is_heartbeat(w) ? 0 : state->sequence - w->finished;
    json_t *j;

    if (a->o.alerts != NULL)
        alerts_describe(a->o.alerts, w);
    j = json_pack("{s:s,s:s?,s:I,s:I,s:s*}", "Name", w->name, "Type", alert_type_name(w->type),
                  "Pending", (json_int_t)pending, "Dropped", (json_int_t)w->dropped, "LastError",
                  w->error[0] != '\0' ? w->error : NULL);
    if (alert_is_heartbeat(w))
        (void)json_object_set_new(j, "Interval", json_integer(w->interval_s * SW_NS_PER_S));
    set_time(j, "CreatedAt", w->created_ms);
    set_time(j, "DeliveredAt", w->delivered_ms);
    set_time(j, "LastErrorAt", w->error_ms);
    set_time(j, "NextAttemptAt", w->retry_ms);
    return j;
}

static void list(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const Swarm__V1__Cluster *c;
    json_t *all;

    if (!api_enter_reading(a, req))
        return;
    c = view_cluster(a->view);
    all = json_array();
    for (size_t i = 0; c != NULL && c->alerts != NULL && i < c->alerts->n_webhooks; i++)
        (void)json_array_append_new(all, webhook_json(a, c->alerts, c->alerts->webhooks[i]));
    http_reply_json(req, 200, all);
}

static int read_member(const json_t *body, const char *name, const char **out, struct sw_err *err)
{
    const char *value = docker_json_str(body, name);

    if (value != NULL && value[0] != '\0')
        *out = value;
    return docker_json_check(body, name, JSON_STRING, name, err);
}

static void ok_created(struct http_request *req, const char *id)
{
    (void)id;
    http_reply_empty(req, 201);
}

static void create(struct http_request *req, void *arg)
{
    struct control_webhook hook = { .name = "", .type = "json", .url = "", .token = "" };
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0) { /* its message may quote the body */
        http_reply_error(req, 400, "the body must be a JSON object of type application/json");
        return;
    }
    if (read_member(body, "Name", &hook.name, &err) < 0 ||
        read_member(body, "Type", &hook.type, &err) < 0 ||
        read_member(body, "URL", &hook.url, &err) < 0 ||
        read_member(body, "Token", &hook.token, &err) < 0 ||
        docker_json_check(body, "Interval", JSON_INTEGER, "Interval", &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    hook.interval_ns = docker_json_int(body, "Interval", 0);
    http_set_object_name(req, hook.name);
    w = api_write_new(a, req, ok_created);
    if (control_webhook_add(a->control, &hook, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void remove_webhook(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct api_write *w = api_enter(a, req) ? api_write_new(a, req, api_ok_no_content) : NULL;
    struct sw_err err;

    if (w != NULL &&
        control_webhook_remove(a->control, http_arg(req, "name"), api_done, w, &err) < 0)
        api_refuse(w, &err);
}

/* ---- a test message: one attempt, and nothing is stored -------------------------------------- */

struct test {
    struct http_request *req;
    struct alert_post post;
    struct alert_result result;
};

static void on_tested(void *arg)
{
    SW_CLEANUP(sw_free_ptr) struct test *t = arg;

    if (t->result.error[0] == '\0')
        http_reply_empty(t->req, 204);
    else
        http_reply_error(t->req, 502, "the test message was not delivered: %s", t->result.error);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct test *t = arg;

    node_request_cancel(&t->post.request);
    http_abort(req);
    sw_free(t);
}

static void test(struct http_request *req, void *arg)
{
    Swarm__V1__AlertMessage m = SWARM__V1__ALERT_MESSAGE__INIT;
    const Swarm__V1__AlertWebhook *w;
    struct api *a = arg;
    struct sw_err err;
    struct test *t;

    if (!api_enter(a, req))
        return;
    w = control_webhook_find(a->view, http_arg(req, "name"), &err);
    if (w == NULL) {
        http_reply_err(req, &err);
        return;
    }
    t = sw_calloc(1, sizeof(*t));
    m.event = SWARM__V1__ALERT_MESSAGE__EVENT__TEST;
    m.time_ms = sw_now_ms();
    t->req = req;
    t->post = (struct alert_post){ .result = &t->result, .done = on_tested, .arg = t };
    alert_post_start(&t->post, a->o.conns,
                     view_object(a->view, view_cluster(a->view)->meta->key)->id, w, &m);
    http_on_close(req, on_client_gone, t);
}

const struct http_route api_alert_routes[] = {
    { "GET", "/alerts", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/alerts/create", create, HTTP_BODY_WHOLE, 0 },
    { "POST", "/alerts/{name}/test", test, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/alerts/{name}", remove_webhook, HTTP_BODY_WHOLE, 0 },
    {},
};
