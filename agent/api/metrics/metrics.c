/* SPDX-License-Identifier: Apache-2.0
 * metrics.c - the metrics listener and its requests in progress.
 *
 * How it works. GET /metrics goes through all states, and GET /targets has only the last:
 *
 *   NETD --counters, or none in time--> CGROUPS --read--> SENDING --sent--> MANAGER --> freed
 *
 * A swarm-netd or swarm-manager that does not answer leaves its series out and is reported as down.
 * If the manager fails after its first byte, the connection is cut, so that Prometheus does not store
 * an incomplete scrape. If the client leaves in the first two states, the scrape goes on without it
 * until the thread has ended. */
#include "agent/api/metrics/metrics.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/metrics/containers.h"
#include "agent/api/metrics/listen.h"
#include "agent/api/metrics/node.h"
#include "agent/api/metrics/overlay.h"
#include "agent/cluster/member/member.h"
#include "agent/https/proxy/proxy.h"
#include "agent/net/net_paths.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/http/client.h"
#include "common/http/http.h"
#include "common/http/server.h"
#include "common/io/hostport.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/metrics/text.h"

#define CONNECTIONS_MAX 64
#define REQUEST_MS      5000  /* also how long a connection is kept alive */
#define ANSWER_MS       10000 /* for the client to read the end of a response */

#define SCRAPES_MAX 8 /* at one time; one more gets 503 */

struct metrics_server {
    struct metrics_sources sources;
    struct sw_list list; /* struct scrape */
    size_t n;
    struct http_router *router;
    struct http_server *http;
};

#define NETD_MS     1000
#define MANAGER_MS  5000 /* until its first byte; Prometheus waits for 10 s by default */
#define DEADLINE_MS 30000
#define PIECE_BYTES ((size_t)64 << 10)

enum scrape_state { SCRAPE_NETD, SCRAPE_CGROUPS, SCRAPE_SENDING, SCRAPE_MANAGER };

struct scrape {
    struct sw_list link;
    struct metrics_server *all;
    enum scrape_state state;
    struct http_request *req; /* NULL once it is finished */
    bool is_targets;
    struct sw_timer deadline;
    struct sw_timer netd_timeout;
    struct net_peer_stats_request *netd;
    struct sw_work *job;
    struct sw_buf text; /* the node's own series */
    size_t sent;        /* bytes of @text */
    struct http_call *call;
    bool relaying; /* the manager has answered with 200 */
};

static const struct sw_metric manager_up = {
    "swarm_node_manager_up", SW_METRIC_GAUGE,
    "1 if the swarm-manager of this node answers. Absent on workers."
};

/* ---- ending ---------------------------------------------------------------------------------- */

static struct http_request *take_request(struct scrape *s)
{
    http_on_close(s->req, NULL, NULL);
    http_on_drain(s->req, NULL, NULL);
    return sw_steal(s->req);
}

/* Aborts the request unless it has been finished. */
static void scrape_free(struct scrape *s)
{
    if (s->req != NULL)
        http_abort(take_request(s));
    if (s->call != NULL)
        http_call_cancel(s->call);
    net_cancel_peer_stats(s->netd);
    sw_work_abandon(s->job);
    sw_timer_fini(&s->deadline);
    sw_timer_fini(&s->netd_timeout);
    sw_buf_fini(&s->text);
    sw_list_del(&s->link);
    s->all->n--;
    sw_free(s);
}

/* Only before the response has begun. */
static void fail(struct scrape *s, const char *message)
{
    if (s->req != NULL)
        http_reply_error(take_request(s), 503, "%s", message);
    scrape_free(s);
}

static void give_up(void *arg)
{
    struct scrape *s = arg;

    if (s->state >= SCRAPE_SENDING)
        scrape_free(s);
    else if (s->req != NULL)
        http_abort(take_request(s));
}

static void on_client_gone(struct http_request *req, void *arg)
{
    (void)req;
    give_up(arg);
}

static void end_response(struct scrape *s)
{
    http_stream_end(take_request(s));
    scrape_free(s);
}

/* ---- the manager ----------------------------------------------------------------------------- */

/* The manager's answer is complete, or nothing of it has been sent. */
static void end_manager(struct scrape *s)
{
    if (s->is_targets && !s->relaying) {
        fail(s, "the manager of this node is locked, starting or not running");
        return;
    }
    if (!s->is_targets) {
        sw_buf_clear(&s->text);
        sw_metric_single(&s->text, &manager_up, s->relaying);
        if (sw_buf_failed(&s->text)) {
            scrape_free(s);
            return;
        }
        (void)http_stream_write(s->req, s->text.data, s->text.len);
    }
    end_response(s);
}

static void on_manager_head(struct http_call *c, const struct http_call_head *head, void *arg)
{
    struct scrape *s = arg;

    (void)c;
    s->relaying = head->status == 200;
    if (s->relaying && s->is_targets)
        http_stream_start(s->req, 200, "application/json");
}

static void on_manager_body(struct http_call *c, const void *data, size_t len, void *arg)
{
    struct scrape *s = arg;

    if (s->relaying && http_stream_write(s->req, data, len) > HTTP_STREAM_HIGH)
        http_call_read(c, false);
}

static void on_manager_end(struct http_call *c, const struct sw_err *err, void *arg)
{
    struct scrape *s = arg;

    (void)c;
    s->call = NULL;
    if (err != NULL && s->relaying)
        scrape_free(s);
    else
        end_manager(s);
}

static void ask_manager(struct scrape *s)
{
    static const struct http_call_ops ops = { on_manager_head, on_manager_body, NULL,
                                              on_manager_end };
    struct http_call_options o = { .method = "GET",
                                   .target = s->is_targets ? "/metrics/targets" : "/metrics",
                                   .head_timeout_ms = MANAGER_MS };
    struct member_facts facts;
    struct sw_err ignored;

    s->state = SCRAPE_MANAGER;
    member_facts(s->all->sources.member, &facts);
    o.to.socket_path = facts.manager_socket;
    if (!facts.manager && s->is_targets)
        fail(s, "this node is not a swarm manager");
    else if (!facts.manager)
        end_response(s);
    else if (facts.manager_socket == NULL ||
             http_call_start(&s->call, s->all->sources.loop, &o, &ops, s, &ignored) < 0)
        end_manager(s);
}

/* ---- the node's own series ------------------------------------------------------------------- */

static void send_text(struct scrape *s)
{
    while (s->sent < s->text.len) {
        size_t n = SW_MIN(s->text.len - s->sent, PIECE_BYTES);
        size_t unsent = http_stream_write(s->req, s->text.data + s->sent, n);

        s->sent += n;
        if (unsent > HTTP_STREAM_HIGH)
            return;
    }
    ask_manager(s);
}

static void on_drain(struct http_request *req, void *arg)
{
    struct scrape *s = arg;

    (void)req;
    if (s->state == SCRAPE_SENDING)
        send_text(s);
    else if (s->call != NULL)
        http_call_read(s->call, true);
}

/* What the thread works on. */
struct reading {
    struct metrics_containers *containers;
    struct proxy_scrape *routes;
    struct sw_buf text;
};

static int reading_work(void *data, struct sw_err *err)
{
    struct reading *r = data;

    metrics_containers_read(r->containers);
    metrics_containers_write(r->containers, &r->text);
    proxy_scrape_write(r->routes, &r->text);
    return sw_buf_failed(&r->text) ? sw_err_set(err, -ENOMEM, "write the metrics") : 0;
}

static void reading_free(void *data)
{
    struct reading *r = data;

    metrics_containers_free(r->containers);
    proxy_scrape_free(r->routes);
    sw_buf_fini(&r->text);
    sw_free(r);
}

static void on_read(void *arg, void *data, const struct sw_err *err)
{
    struct scrape *s = arg;
    struct reading *r = data;

    assert(s->state == SCRAPE_CGROUPS);
    s->job = NULL;
    if (err != NULL || s->req == NULL) {
        fail(s, err != NULL ? err->msg : "");
        return;
    }
    s->state = SCRAPE_SENDING;
    s->text = r->text;
    sw_buf_init(&r->text);
    http_stream_start(s->req, 200, SW_METRICS_CONTENT_TYPE);
    send_text(s);
}

/* @stats: NULL if swarm-netd has not answered. */
static void read_cgroups(void *arg, const Swarm__V1__NetdStats *stats)
{
    struct scrape *s = arg;
    const struct metrics_sources *from = &s->all->sources;
    struct reading *r = sw_calloc(1, sizeof(*r));
    const struct sw_work_ops job = { .work = reading_work,
                                     .done = on_read,
                                     .free = reading_free,
                                     .data = r,
                                     .arg = s,
                                     .what = "read the cgroups" };
    struct sw_err err;

    assert(s->state == SCRAPE_NETD);
    s->state = SCRAPE_CGROUPS;
    s->netd = NULL;
    sw_timer_stop(&s->netd_timeout);
    metrics_write_node(&r->text, from);
    metrics_write_overlay(&r->text, stats, from->net);
    r->routes = proxy_scrape_new(from->proxy);
    if (metrics_containers_new(&r->containers, from->ctr_table, &err) < 0 ||
        sw_work_start(&s->job, from->loop, &job, &err) < 0) {
        reading_free(r);
        fail(s, err.msg);
    }
}

static void on_netd_timeout(void *arg)
{
    struct scrape *s = arg;

    net_cancel_peer_stats(s->netd);
    read_cgroups(s, NULL);
}

/* ---- beginning ------------------------------------------------------------------------------- */

/* Return: NULL if the request has been answered with an error. */
static struct scrape *scrape_new(struct metrics_server *all, struct http_request *req)
{
    struct scrape *s = all->n < SCRAPES_MAX ? sw_calloc(1, sizeof(*s)) : NULL;

    if (s == NULL) {
        http_reply_error(req, 503, "too many requests for metrics are in progress");
        return NULL;
    }
    s->all = all;
    s->req = req;
    sw_list_push_back(&all->list, &s->link);
    all->n++;
    sw_timer_init(&s->deadline, all->sources.loop, give_up, s);
    sw_timer_init(&s->netd_timeout, all->sources.loop, on_netd_timeout, s);
    sw_timer_start(&s->deadline, DEADLINE_MS);
    http_on_close(req, on_client_gone, s);
    http_on_drain(req, on_drain, s);
    return s;
}

static void scrape_on_metrics(struct http_request *req, void *arg)
{
    struct scrape *s = scrape_new(arg, req);
    struct sw_err ignored;

    if (s == NULL)
        return;
    if (net_get_peer_stats(&s->netd, s->all->sources.net, read_cgroups, s, &ignored) < 0)
        read_cgroups(s, NULL);
    else
        sw_timer_start(&s->netd_timeout, NETD_MS);
}

static void scrape_on_targets(struct http_request *req, void *arg)
{
    struct scrape *s = scrape_new(arg, req);

    if (s == NULL)
        return;
    s->is_targets = true;
    ask_manager(s);
}

/* ---- the server ------------------------------------------------------------------------------ */

int metrics_address_parse(const char *text, char out[METRICS_ADDRESS_MAX], struct sw_err *err)
{
    struct sw_hostport hp;
    struct sw_ip ip;

    if (sw_hostport_parse(text, 0, &hp, err) < 0)
        return err->code;
    if (hp.host[0] == '\0')
        ip = sw_ip4(0);
    else if (!sw_ip_parse(strcmp(hp.host, "localhost") == 0 ? "127.0.0.1" : hp.host, &ip))
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not an IP address", hp.host);
    (void)snprintf(out, METRICS_ADDRESS_MAX, ip.len == 16 ? "[%s]:%u" : "%s:%u", sw_ip_text(ip).s,
                   hp.port);
    return 0;
}

static void on_index(struct http_request *req, void *arg)
{
    static const char text[] =
        "/metrics  the metrics of this node, in Prometheus' text format\n"
        "/targets  on a manager: all nodes that serve metrics, for Prometheus' http_sd_configs\n";

    (void)arg;
    http_reply(req, 200, "text/plain; charset=utf-8", text, sizeof(text) - 1);
}

static void on_closed(void *arg)
{
    struct metrics_server *s = arg;

    http_router_free(s->router);
    sw_free(s);
}

int metrics_server_new(struct metrics_server **out, const char *address,
                       const struct metrics_sources *sources, struct sw_err *err)
{
    /* 1 is the smallest limit for a request's body; 0 would select the default of 4 MiB. */
    static const struct http_route routes[] = {
        { "GET", "/", on_index, HTTP_BODY_WHOLE, 1 },
        { "GET", "/metrics", scrape_on_metrics, HTTP_BODY_WHOLE, 1 },
        { "GET", "/targets", scrape_on_targets, HTTP_BODY_WHOLE, 1 },
    };
    const struct http_server_options limits = { .max_connections = CONNECTIONS_MAX,
                                                .request_ms = REQUEST_MS,
                                                .answer_ms = ANSWER_MS };
    struct metrics_server *s = sw_calloc(1, sizeof(*s));
    int fd;

    s->sources = *sources;
    sw_list_init(&s->list);
    if (http_router_new(&s->router, &(struct http_router_options){ 0 }, err) < 0 ||
        http_router_add(s->router, routes, SW_ARRAY_LEN(routes), s, err) < 0 ||
        http_server_new(&s->http, sources->loop, s->router, &limits, err) < 0) {
        on_closed(s);
        return err->code;
    }
    fd = metrics_listen(address, err);
    if (fd < 0 || http_server_listen_fd(s->http, fd, err) < 0) {
        metrics_server_close(s);
        return err->code;
    }
    http_server_hold(s->http, true);
    *out = s;
    return 0;
}

void metrics_server_start(struct metrics_server *s)
{
    if (s != NULL)
        http_server_hold(s->http, false);
}

void metrics_server_close(struct metrics_server *s)
{
    if (s == NULL)
        return;
    sw_list_each_safe(l, &s->list) scrape_free(sw_list_entry(l, struct scrape, link));
    http_server_close(s->http, on_closed, s);
}
