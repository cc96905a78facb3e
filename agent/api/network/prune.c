/* SPDX-License-Identifier: Apache-2.0
 * prune.c - POST /networks/prune: removes the unused local networks and then, on a manager, the
 * unused swarm networks.
 *
 * Only the managers know which swarm networks are in use. So each matching one gets a DELETE in
 * turn, and those that the manager refuses to remove stay. */
#include <stdio.h>
#include <string.h>

#include "agent/api/network/local.h"
#include "agent/net/local.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/log/log.h"

#define LIST_TIMEOUT_MS   10000
#define DELETE_TIMEOUT_MS 60000 /* longer than the manager's own deadline for a write */
#define NETWORK_BYTES_MAX ((size_t)16 << 20) /* of one network in the manager's list */

struct prune {
    struct http_request *req;
    const struct agent_api *a;
    struct docker_filters *f;
    int64_t until_ns; /* only networks created before this time */
    json_t *deleted;  /* names */
    json_t *left;     /* the candidates: first the local networks, then the swarm's */
    size_t at;
    struct http_call *call;
    int status;
    struct sw_buf unparsed; /* the end of what has arrived of the manager's list */
};

static void finish(struct prune *p)
{
    http_reply_json(
        p->req, 200,
        json_pack("{s:o}", "NetworksDeleted",
                  json_array_size(p->deleted) > 0 ? json_incref(p->deleted) : json_null()));
    json_decref(p->deleted);
    json_decref(p->left);
    docker_filters_free(p->f);
    sw_buf_fini(&p->unparsed);
    sw_free(p);
}

static bool is_wanted(const struct prune *p, const json_t *n)
{
    int64_t made_ns = 0;

    return api_prunes_labels(p->f, NULL, json_object_get(n, "Labels")) &&
           (p->until_ns == INT64_MAX ||
            (sw_rfc3339_parse(sw_json_text(n, "Created"), &made_ns) && made_ns < p->until_ns));
}

static void add_deleted(struct prune *p)
{
    const json_t *n = json_array_get(p->left, p->at);

    (void)json_array_append(p->deleted, json_object_get(n, "Name"));
}

/* ---- swarm networks ---- */

static void next_of_swarm(struct prune *p);

static void on_head(struct http_call *c, const struct http_call_head *head, void *arg)
{
    (void)c;
    ((struct prune *)arg)->status = head->status;
}

static void on_body(struct http_call *c, const void *data, size_t len, void *arg)
{
    (void)c;
    (void)data;
    (void)len;
    (void)arg;
}

static void on_end(struct http_call *c, const struct sw_err *err, void *arg)
{
    struct prune *p = arg;

    (void)c;
    if (err == NULL && p->status >= 200 && p->status < 300)
        add_deleted(p);
    p->at++;
    if (err != NULL || p->status == 503) /* without a leader, each removal would wait and fail */
        finish(p);
    else
        next_of_swarm(p);
}

/* Return: false if no removal was started. */
static bool remove_from_swarm(struct prune *p, const json_t *n)
{
    static const struct http_call_ops ops = { on_head, on_body, NULL, on_end };
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("/networks/%s", sw_json_text(n, "Id"));
    struct http_call_options o = { .method = "DELETE",
                                   .target = target,
                                   .head_timeout_ms = DELETE_TIMEOUT_MS };
    struct sw_err err;

    if (!api_manager(p->a, &o.to, &err))
        return false;
    p->status = 0;
    return http_call_start(&p->call, p->a->loop, &o, &ops, p, &err) == 0;
}

static void next_of_swarm(struct prune *p)
{
    while (p->at < json_array_size(p->left)) {
        if (remove_from_swarm(p, json_array_get(p->left, p->at)))
            return;
        p->at++;
    }
    finish(p);
}

static void add_candidate(struct prune *p, const json_t *n)
{
    if (!json_is_true(json_object_get(n, "Ingress")) && is_wanted(p, n))
        (void)json_array_append_new(p->left, json_pack("{s:s,s:s}", "Id", sw_json_text(n, "Id"),
                                                       "Name", sw_json_text(n, "Name")));
}

/* The list may be long, so its elements are decoded as they arrive. */
static void on_list_part(struct http_call *c, const void *data, size_t len, void *arg)
{
    struct prune *p = arg;
    size_t at = 0;

    (void)c;
    if (p->status != 200 || p->unparsed.len > NETWORK_BYTES_MAX)
        return;
    sw_buf_add(&p->unparsed, data, len);
    while (!sw_buf_failed(&p->unparsed)) {
        const char *text = sw_buf_str(&p->unparsed);
        json_error_t parsed;
        json_t *n;

        at += strspn(text + at, "[], \n");
        n = json_loadb(text + at, p->unparsed.len - at, JSON_DISABLE_EOF_CHECK, &parsed);
        if (n == NULL)
            break;
        at += (size_t)parsed.position;
        add_candidate(p, n);
        json_decref(n);
    }
    if (at > 0)
        sw_buf_consume(&p->unparsed, at);
}

/* As in Docker, the response names what was removed even if the swarm's part fails. */
static void on_list_end(struct http_call *c, const struct sw_err *err, void *arg)
{
    struct prune *p = arg;

    (void)c;
    if (err != NULL || p->status != 200 || p->unparsed.len > 0 || sw_buf_failed(&p->unparsed))
        log_warn("network prune could not list all swarm networks status=%d: %s", p->status,
                 err != NULL ? err->msg : "unexpected response");
    next_of_swarm(p);
}

static void ask_swarm(struct prune *p)
{
    static const struct http_call_ops ops = { on_head, on_list_part, NULL, on_list_end };
    struct http_call_options o = { .method = "GET",
                                   .target = "/networks",
                                   .head_timeout_ms = LIST_TIMEOUT_MS };
    struct sw_err err;

    json_decref(p->left);
    p->left = json_array();
    p->at = 0;
    if (!api_manager(p->a, &o.to, &err) ||
        http_call_start(&p->call, p->a->loop, &o, &ops, p, &err) < 0)
        finish(p);
}

/* ---- local networks ---- */

static void next_of_node(struct prune *p);

static void on_removed(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err)
{
    struct prune *p = arg;
    const json_t *n = json_array_get(p->left, p->at);

    (void)t;
    if (err == NULL) {
        network_local_emit(p->a->events, "destroy", sw_json_text(n, "Id"), sw_json_text(n, "Name"),
                           sw_json_text(n, "Driver"));
        add_deleted(p);
    }
    p->at++;
    next_of_node(p);
}

static void next_of_node(struct prune *p)
{
    for (; p->at < json_array_size(p->left); p->at++) {
        const json_t *n = json_array_get(p->left, p->at);
        const Swarm__V1__NetworkTable *t = net_local_find(p->a->net, sw_json_text(n, "Id"));
        struct sw_err err;

        if (t != NULL && !t->local->config_only && is_wanted(p, n) &&
            net_local_remove(p->a->net, t, on_removed, p, &err) == 0)
            return;
    }
    ask_swarm(p);
}

static void on_prune(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "until", "label", "label!", NULL };
    struct prune *p = sw_calloc(1, sizeof(*p));
    struct sw_err err;

    if (docker_filters_of(&p->f, req, allowed, &err) < 0 ||
        docker_filters_until(p->f, &p->until_ns, &err) < 0) {
        docker_filters_free(p->f);
        sw_free(p);
        http_reply_err(req, &err);
        return;
    }
    p->req = req;
    p->a = arg;
    p->deleted = json_array();
    p->left = network_local_list(p->a->net, false);
    next_of_node(p);
}

static const struct http_route routes[] = {
    { "POST", "/networks/prune", on_prune, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_network_prune = { routes, SW_ARRAY_LEN(routes) };
