/* SPDX-License-Identifier: Apache-2.0
 *
 *   waiting --quota--> running --the inner request ends--> freed
 *       \--deadline, or the node cancels------------------^
 *
 * A running call is cut off by telling the inner request that its client has gone. */
#include "manager/api/read_only/read_only.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/http/exchange.h"
#include "common/tunnel/tunnel.h"
#include "manager/api/api_priv.h"
#include "manager/api/read_only/allowlist.h"
#include "manager/api/read_only/quota.h"
#include "manager/api/stack/describe.h"

#define WAIT_MS          30000
#define TARGET_MAX_BYTES 16384
/* A finished response stays in memory until the node has read it. */
#define UNSENT_MAX_BYTES ((size_t)16 << 20)

#define WORK_REQUEST     ((size_t)100000)
#define WORK_FILTER_BYTE 4

struct route {
    struct read_only *ro;
    const struct read_only_route *allowed;
    struct http_route outer;
};

struct read_only {
    struct api *a;
    struct http_router *outer; /* for the tunnels */
    struct http_router *inner; /* the ordinary handlers of the allowed routes, and no others */
    struct route routes[READ_ONLY_ROUTES];
    struct quota *quota;
    struct sw_list calls;
};

struct call {
    const struct route *route;
    struct sw_list link;
    uint64_t node; /* its key */
    struct quota_request quota;
    struct sw_timer timer;      /* the deadline while it waits; later, to cut it off */
    struct http_request *outer; /* from the tunnel */
    struct http_request *inner; /* NULL while it waits */
    int status;
    bool streaming;
    bool failed; /* nothing more is sent */
    struct json_filter filter;
    struct sw_buf line; /* an incomplete line of events */
    struct sw_buf out;  /* filtered, and not yet sent */
};

/* @n may be NULL. Only managers can set a node's labels, unlike its engine labels. */
static bool has_access(const struct view_node *n)
{
    const char *label = n != NULL ? view_label(n->n->spec->annotations, READ_ONLY_LABEL) : NULL;

    return (label != NULL && strcmp(label, "true") == 0) ||
           (n != NULL && n->n->role == SWARM__V1__NODE_ROLE__MANAGER);
}

static bool is_backlogged(const struct http_request *outer)
{
    const struct sw_rpc_conn *conn = tunnel_conn(outer);

    return conn == NULL || sw_rpc_conn_queued(conn) > UNSENT_MAX_BYTES;
}

static bool is_listed(const char *const *names, const char *name, size_t len)
{
    while (*names != NULL && (strlen(*names) != len || memcmp(*names, name, len) != 0))
        names++;
    return *names != NULL;
}

/* Return: the outer request, which the caller must finish. */
static struct http_request *call_free(struct call *c)
{
    struct http_request *outer = c->outer;

    http_on_close(outer, NULL, NULL);
    http_on_drain(outer, NULL, NULL);
    quota_leave(&c->quota);
    sw_list_del(&c->link);
    sw_timer_fini(&c->timer);
    json_filter_fini(&c->filter);
    sw_buf_fini(&c->line);
    sw_buf_fini(&c->out);
    sw_free(c);
    return outer;
}

static void call_cancel(struct call *c)
{
    if (c->inner != NULL)
        http_exchange_gone(c->inner);
    else
        http_abort(call_free(c));
}

/* The handler is on the stack, so it is told on a later turn. */
static void call_fail(struct call *c)
{
    c->failed = true;
    sw_timer_start(&c->timer, 0);
}

/* ---- filtering the response ------------------------------------------------------------------ */

static bool filter_text(struct call *c, const char *text, size_t len)
{
    quota_charge(&c->quota, len * WORK_FILTER_BYTE);
    return json_filter_write(&c->filter, text, len, &c->out);
}

/* The field filter cannot drop an element because of one of its values, so the line is parsed. */
static bool filter_event_line(struct call *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *line = json_loadb(sw_buf_str(&c->line), c->line.len, 0, NULL);
    json_t *events = json_object_get(line, "events");

    quota_charge(&c->quota, c->line.len * 2 * API_WORK_JSON_BYTE);
    sw_buf_clear(&c->line);
    for (size_t i = json_array_size(events); i-- > 0;) {
        const char *type = json_string_value(json_object_get(json_array_get(events, i), "type"));

        if (type == NULL || !is_listed(c->route->allowed->event_types, type, strlen(type)))
            (void)json_array_remove(events, i);
    }
    http_json_append(&text, line);
    sw_buf_putc(&text, '\n');
    return !sw_buf_failed(&text) && filter_text(c, sw_buf_str(&text), text.len);
}

static bool filter_events(struct call *c, const char *text, size_t len)
{
    const char *end;

    while ((end = memchr(text, '\n', len)) != NULL) {
        const size_t n = (size_t)(end - text) + 1;

        sw_buf_add(&c->line, text, n);
        if (!filter_event_line(c))
            return false;
        text += n;
        len -= n;
    }
    sw_buf_add(&c->line, text, len);
    return true;
}

/* Access is checked for every piece, so that removing the label also ends open streams. */
static void filter(struct call *c, const char *text, size_t len)
{
    const struct view_node *n = view_node(c->route->ro->a->view, c->node);
    const bool is_events = c->streaming && c->quota.is_stream;

    if (c->failed || len == 0)
        return;
    if (!has_access(n) || !(is_events ? filter_events(c, text, len) : filter_text(c, text, len)))
        call_fail(c);
}

/* ---- the inner request ----------------------------------------------------------------------- */

static void op_start(void *transport, const struct http_answer_head *head)
{
    struct call *c = transport;

    for (size_t i = 0; i < head->n_headers; i++) {
        if (strcasecmp(head->headers[i].name, "Warning") == 0)
            http_set_header(c->outer, "Warning", head->headers[i].value);
    }
    json_filter_init(&c->filter,
                     head->status == 200 ? c->route->allowed->fields : read_only_error_fields);
    c->status = head->status;
    c->streaming = head->kind != HTTP_ANSWER_WHOLE;
    if (c->streaming)
        http_stream_start(c->outer, c->status, "application/json");
    quota_charge(&c->quota, head->len * API_WORK_JSON_BYTE);
    filter(c, head->body, head->len);
    sw_free(head->body);
}

static size_t op_write(void *transport, const void *data, size_t len)
{
    struct call *c = transport;
    size_t unsent;

    filter(c, data, len);
    if (c->failed)
        return 0;
    unsent = http_stream_write(c->outer, c->out.data, c->out.len);
    sw_buf_clear(&c->out);
    /* A list pauses for a slow reader, but events do not. */
    if (unsent > HTTP_STREAM_HIGH && c->quota.is_stream && is_backlogged(c->outer))
        call_fail(c);
    return unsent;
}

static void op_read(void *transport, bool on)
{
    (void)transport;
    (void)on; /* there is no body */
}

/* If this manager no longer leads, the outer request is cut off too, and swarmd sends it again. */
static void op_end(void *transport, enum http_end how)
{
    struct call *c = transport;
    const int status = c->status;
    const size_t len = c->out.len;
    char *body;

    if (how != HTTP_END_OK || c->failed) {
        http_abort(call_free(c));
    } else if (c->streaming) {
        http_stream_end(call_free(c));
    } else {
        body = sw_buf_steal(&c->out);
        http_reply_owned(call_free(c), status, "application/json", body, len);
    }
}

static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };

static void call_start(struct quota_request *r)
{
    struct call *c = sw_container_of(r, struct call, quota);
    const struct http_exchange_head head = { .method = "GET",
                                             .target = http_target(c->outer),
                                             .can_refuse = true };
    struct http_request *inner = NULL;
    struct sw_err err;

    sw_timer_stop(&c->timer);
    quota_charge(&c->quota, WORK_REQUEST);
    if (http_exchange_new(&inner, c->route->ro->inner, &head, &ops, c, &err) < 0)
        http_reply_err(call_free(c), &err);
    else if (inner != NULL) /* otherwise it has ended, and @c is freed */
        c->inner = inner;
}

void read_only_charge(const struct http_request *req, size_t work)
{
    struct call *c = http_exchange_transport(req, &ops);

    if (c != NULL)
        quota_charge(&c->quota, work);
}

/* ---- the outer request ----------------------------------------------------------------------- */

static void on_timer(void *arg)
{
    struct call *c = arg;

    if (c->inner != NULL)
        call_cancel(c);
    else
        http_reply_error(
            call_free(c), 429,
            "this node has exceeded its limit for read-only requests: try again later");
}

static void on_node_gone(struct http_request *req, void *arg)
{
    (void)req;
    call_cancel(arg);
}

static void on_drain(struct http_request *req, void *arg)
{
    (void)req;
    http_exchange_drained(((struct call *)arg)->inner);
}

/* Names are compared before percent-decoding, so one that is encoded is refused. */
static int check_parameters(const char *target, const char *const *allowed, struct sw_err *err)
{
    for (const char *p = strchr(target, '?'); p != NULL; p = strchr(p, '&')) {
        const size_t len = strcspn(++p, "=&");

        if (len > 0 && !is_listed(allowed, p, len))
            return sw_err_set(err, SW_E_INVALID,
                              "the read-only API does not accept the parameter '%.*s'", (int)len,
                              p);
    }
    return 0;
}

static int check_query(const struct http_request *req, const struct read_only_route *allowed,
                       struct sw_err *err)
{
    struct docker_filters *filters;

    if (strlen(http_target(req)) > TARGET_MAX_BYTES)
        return sw_err_set(err, SW_E_INVALID, "the URL is longer than %d bytes", TARGET_MAX_BYTES);
    if (check_parameters(http_target(req), allowed->parameters, err) < 0 ||
        docker_filters_of(&filters, req, allowed->filters, err) < 0)
        return err->code;
    docker_filters_free(filters);
    return 0;
}

static int call_new(struct http_request *req, const struct route *route, uint64_t node,
                    struct sw_err *err)
{
    struct call *c;

    if (is_backlogged(req))
        return sw_err_set(err, SW_E_EXHAUSTED, "this node has not read its earlier responses");
    c = sw_calloc(1, sizeof(*c));
    c->route = route;
    c->node = node;
    c->outer = req;
    c->quota.is_stream = route->allowed->event_types != NULL;
    c->quota.start = call_start;
    sw_timer_init(&c->timer, route->ro->a->o.loop, on_timer, c);
    if (quota_enter(route->ro->quota, node, &c->quota, err) < 0) {
        sw_timer_fini(&c->timer);
        sw_free(c);
        return err->code;
    }
    sw_list_push_back(&route->ro->calls, &c->link);
    sw_timer_start(&c->timer, WAIT_MS);
    http_on_close(req, on_node_gone, c);
    http_on_drain(req, on_drain, c);
    return 0;
}

static void on_request(struct http_request *req, void *arg)
{
    const struct route *route = arg;
    const struct sw_id *id = &sw_rpc_conn_peer(tunnel_conn(req))->node_id;
    const struct view_node *n = view_node_by_id(route->ro->a->view, id->b);
    char id_text[SW_ID_CHARS + 1];
    struct sw_err err;

    if (!has_access(n)) {
        sw_id_format(id, id_text);
        http_reply_error(req, 403,
                         "this worker may not read the state of the swarm. To allow it, run on a "
                         "manager: swarm node update --label-add " READ_ONLY_LABEL "=true %s",
                         id_text);
    } else if (check_query(req, route->allowed, &err) < 0 ||
               call_new(req, route, n->o->key, &err) < 0) {
        http_reply_error(req, err.code == SW_E_EXHAUSTED ? 429 : http_status_of(err.code), "%s",
                         err.msg);
    }
}

/* ---- creation and destruction ---------------------------------------------------------------- */

/* The outer route streams its body, which is then never read. */
static int add_route(struct read_only *ro, size_t i, struct sw_err *err)
{
    const char *pattern = read_only_routes[i].pattern;
    struct route *route = &ro->routes[i];

    route->ro = ro;
    route->allowed = &read_only_routes[i];
    route->outer = (struct http_route){ "GET", pattern, on_request, HTTP_BODY_STREAM, 0 };
    if (api_add_get_route(ro->a, ro->inner, pattern, err) < 0)
        return err->code;
    return http_router_add(ro->outer, &route->outer, 1, route, err);
}

static int read_only_new(struct read_only **out, struct api *a, struct sw_err *err)
{
    static const struct http_router_options options = { .engine = true };
    struct read_only *ro = sw_calloc(1, sizeof(*ro));
    int r;

    ro->a = a;
    sw_list_init(&ro->calls);
    ro->quota = quota_new(a->o.loop);
    r = http_router_new(&ro->outer, &options, err);
    if (r == 0)
        r = http_router_new(&ro->inner, &options, err);
    for (size_t i = 0; r == 0 && i < READ_ONLY_ROUTES; i++)
        r = add_route(ro, i, err);
    if (r < 0)
        read_only_free(ro);
    else
        *out = ro;
    return r;
}

void read_only_free(struct read_only *ro)
{
    if (ro == NULL)
        return;
    sw_list_each_safe(l, &ro->calls) call_cancel(sw_list_entry(l, struct call, link));
    assert(sw_list_empty(&ro->calls)); /* each of the handlers finishes when its client has gone */
    quota_free(ro->quota);
    http_router_free(ro->outer);
    http_router_free(ro->inner);
    sw_free(ro);
}

void api_on_read_only_stream(struct sw_rpc_stream *stream, struct api *a)
{
    struct sw_err err;

    if (a->read_only == NULL && read_only_new(&a->read_only, a, &err) < 0)
        sw_rpc_stream_fail(stream, &err);
    else
        tunnel_serve(stream, a->o.loop, a->read_only->outer);
}
