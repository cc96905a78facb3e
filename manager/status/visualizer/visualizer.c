/* SPDX-License-Identifier: Apache-2.0
 * visualizer.c - the page, its files and its stream over HTTP.
 *
 * The first change after a calm goes out at once, those that follow within COALESCE_MS together:
 * the cost of a push is bounded by the feed, their number by this. Work that takes several slices
 * runs in consecutive turns of the loop, and is followed by a pause in proportion to it. */
#include "manager/status/visualizer/visualizer.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/docker.h"
#include "common/http/server.h"
#include "common/io/hostport.h"
#include "common/io/timer.h"
#include "common/io/turn_queue.h"
#include "common/log/log.h"
#include "manager/status/visualizer/admit.h"
#include "manager/status/visualizer/download.h"
#include "manager/status/visualizer/feed.h"
#include "manager/status/visualizer/history_file.h"
#include "manager/status/visualizer/hub.h"
#include "manager/status/visualizer/local_users.h"
#include "manager/status/visualizer/page.h"
#include "manager/status/why/why.h"
#include "proto/pb.h"

#define COALESCE_MS     100
#define BEAT_MS         1000 /* the page takes 3.5 s of silence for a lost connection */
#define EXPIRE_MS       10000
#define CONNECTIONS_MAX 128
#define REQUEST_MS      10000
#define ANSWER_MS       60000
#define WHY_NODES_MAX   200 /* listed in a report */
#define JUDGE_MS        200 /* delay between a change and the search for problems */
#define JUDGE_SLICE_MS  20  /* added to that delay for each further slice of the last search */
#define PUSH_SLICE_MS   50  /* added to COALESCE_MS for each further slice of the last state */

struct visualizer {
    struct uv_loop_s *loop;
    const struct view *view;
    Swarm__V1__VisualizerSetup *setup;
    struct feed *feed;
    struct history_file *history_file; /* NULL if the history is not saved */
    struct hub *hub;
    struct http_router *router, *full_router;
    struct http_server *http, *full_http;
    struct sw_timer push;
    struct sw_timer beat; /* runs while somebody watches */
    struct sw_timer expire;
    struct sw_timer judge;
    struct sw_turn push_more;
    struct sw_turn judge_more;
    unsigned push_slices;  /* done so far by the push in progress; 0 if there is none */
    unsigned judge_slices; /* likewise for the search for problems */
    int64_t judge_rest_ms; /* the pause after the last search lasts until then */
    struct downloads downloads;
    struct local_users local_users;
    struct why *why;
    struct sw_timer poll; /* runs while somebody watches */
    void (*on_poll)(void *arg);
    bool (*is_loaded)(void *arg);
    void (*serve_api)(struct http_request *req, void *arg);
    void *poll_arg; /* of these callbacks */
    int64_t pushed_ms;
    bool unjudged;      /* a change is waiting for the judge timer */
    unsigned n_closing; /* servers */
    bool on_loopback;
    uint16_t port;
};

/* ---- requests -------------------------------------------------------------------------------- */

static void security(struct http_request *req)
{
    http_set_header(req, "Content-Security-Policy",
                    "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; "
                    "img-src 'self' data:; base-uri 'none'; form-action 'none'; "
                    "frame-ancestors 'none'; require-trusted-types-for 'script'; "
                    "trusted-types worker");
    http_set_header(req, "X-Content-Type-Options", "nosniff");
    http_set_header(req, "X-Frame-Options", "DENY");
    http_set_header(req, "Referrer-Policy", "no-referrer");
    http_set_header(req, "Cross-Origin-Resource-Policy", "same-origin");
    http_set_header(req, "Cross-Origin-Opener-Policy", "same-origin");
    http_set_header(req, "Cache-Control", "no-store");
}

static void refuse(struct http_request *req, int status, const char *text)
{
    http_reply(req, status, "text/plain; charset=utf-8", text, strlen(text));
}

/* Every request comes through here first. Return: false if it is answered or put aside. */
static bool admit(struct visualizer *v, struct http_request *req)
{
    security(req);
    if (!admit_host(http_header(req, "Host"), v->view, v->setup->hosts, v->setup->n_hosts)) {
        refuse(req, 421,
               "unknown host name: use an IP address, localhost, the name of a node, "
               "or a name given to swarmd with --visualizer-host\n");
        return false;
    }
    if (!admit_site(http_header(req, "Sec-Fetch-Site"), http_header(req, "Sec-Fetch-Mode"))) {
        refuse(req, 403, "not for other sites\n");
        return false;
    }
    if (!admit_login(http_header(req, "Authorization"), v->setup->password)) {
        http_set_header(req, "WWW-Authenticate", "Basic realm=\"swarm\", charset=\"UTF-8\"");
        refuse(req, 401, "a password is required; any user name is accepted\n");
        return false;
    }
    return !v->on_loopback || v->setup->password[0] != '\0' ||
           local_users_admit(&v->local_users, req, v->setup);
}

/* Like admit(), for requests that read the view. */
static bool admit_reading(struct visualizer *v, struct http_request *req)
{
    if (!admit(v, req))
        return false;
    if (v->is_loaded == NULL || v->is_loaded(v->poll_arg))
        return true;
    refuse(req, 503, "this manager has not loaded the cluster's state yet\n");
    return false;
}

static void state(struct http_request *req, void *arg)
{
    struct visualizer *v = arg;

    if (admit_reading(v, req))
        downloads_add(&v->downloads, req, FEED_PRESENT);
}

static void past(struct http_request *req, void *arg)
{
    struct visualizer *v = arg;
    struct sw_err err;
    int64_t at_ms;

    if (!admit_reading(v, req))
        return;
    if (http_query_int(req, "at", -1, &at_ms, &err) < 0 || at_ms < 0)
        refuse(req, 400, "at: expected a time in milliseconds since 1970\n");
    else
        downloads_add(&v->downloads, req, SW_MIN(at_ms, FEED_PRESENT - 1));
}

static void serve_why(struct visualizer *v, struct http_request *req, bool is_full)
{
    struct why_options o = { .max_nodes = WHY_NODES_MAX,
                             .output = is_full || v->setup->output,
                             .labels = is_full };
    struct sw_err err;
    int64_t key;

    if (!admit_reading(v, req))
        return;
    if (http_query_int(req, "service", 0, &key, &err) < 0 || key <= 0) {
        refuse(req, 400, "service: expected the key of a service in /state.json\n");
        return;
    }
    o.service = (uint64_t)key;
    why_serve(v->why, req, &o);
}

static void why(struct http_request *req, void *arg)
{
    serve_why(arg, req, false);
}

/* The option visualizer-host may allow names that a web site controls. */
static void full_why(struct http_request *req, void *arg)
{
    serve_why(arg, req, admit_without_dns(http_header(req, "Host")));
}

/* It tells the page that this viewer has no full access. */
static void no_api(struct http_request *req, void *arg)
{
    if (admit(arg, req))
        http_reply_empty(req, 204);
}

static void full_api(struct http_request *req, void *arg)
{
    struct visualizer *v = arg;

    if (!admit_without_dns(http_header(req, "Host")))
        no_api(req, v);
    else if (admit_reading(v, req))
        v->serve_api(req, v->poll_arg);
}

static void watch(struct visualizer *v, struct http_request *req)
{
    hub_join(v->hub, req);
    feed_set_watched(v->feed, true);
    if (!sw_timer_is_running(&v->beat))
        sw_timer_start(&v->beat, BEAT_MS);
    if (v->on_poll != NULL && !sw_timer_is_running(&v->poll))
        sw_timer_start(&v->poll, 0);
}

static void events(struct http_request *req, void *arg)
{
    struct visualizer *v = arg;

    if (!admit_reading(v, req))
        return;
    if (http_is_head(req))
        http_reply(req, 200, "text/event-stream", NULL, 0);
    else
        watch(v, req);
}

/* The page's files, and what is none of them. */
static void file(struct http_request *req, void *arg)
{
    if (!admit(arg, req))
        return;
    if (strcmp(http_method(req), "GET") != 0 && !http_is_head(req)) {
        http_set_header(req, "Allow", "GET, HEAD");
        refuse(req, 405, "only GET and HEAD\n");
        return;
    }
    for (const struct page_file *f = page_files; f->path != NULL; f++) {
        if (strcmp(http_path(req), f->path) == 0) {
            http_reply(req, 200, f->type, f->bytes, f->len);
            return;
        }
    }
    refuse(req, 404, "there is no such page\n");
}

/* Only visualizer_options.full_socket has these, before the others. */
static const struct http_route full_routes[] = {
    { "GET", "/why.json", full_why, HTTP_BODY_STREAM, 0 },
    { "GET", "/stacks", full_api, HTTP_BODY_WHOLE, 1 },
    { "GET", "/status", full_api, HTTP_BODY_WHOLE, 1 },
};

static const struct http_route routes[] = {
    { "GET", "/stacks", no_api, HTTP_BODY_STREAM, 0 },
    { "GET", "/state.json", state, HTTP_BODY_STREAM, 0 },
    { "GET", "/past.json", past, HTTP_BODY_STREAM, 0 },
    { "GET", "/why.json", why, HTTP_BODY_STREAM, 0 },
    { "GET", "/events", events, HTTP_BODY_STREAM, 0 },
    { "*", "/", file, HTTP_BODY_STREAM, 0 },
    { "*", "/{path:.*}", file, HTTP_BODY_STREAM, 0 },
};

/* ---- events ---------------------------------------------------------------------------------- */

static void wake(void *arg);

static void on_push(void *arg)
{
    struct visualizer *v = arg;
    unsigned earlier_slices = v->push_slices++;

    if (hub_push(v->hub, sw_mono_ms())) {
        sw_turn_ask(&v->push_more);
        return;
    }
    v->push_slices = 0;
    v->pushed_ms = sw_mono_ms() + (int64_t)earlier_slices * PUSH_SLICE_MS;
    if (earlier_slices > 0) /* for the changes and viewers that came meanwhile */
        wake(v);
}

static void on_beat(void *arg)
{
    struct visualizer *v = arg;

    hub_beat(v->hub, sw_mono_ms());
    feed_set_watched(v->feed, hub_count(v->hub) > 0);
    if (hub_count(v->hub) > 0)
        sw_timer_start(&v->beat, BEAT_MS);
}

static void on_expire(void *arg)
{
    struct visualizer *v = arg;

    feed_expire(v->feed);
    history_file_beat(v->history_file);
    sw_timer_start(&v->expire, EXPIRE_MS);
}

static void on_poll(void *arg)
{
    struct visualizer *v = arg;

    if (hub_count(v->hub) == 0)
        return;
    v->on_poll(v->poll_arg);
    sw_timer_start(&v->poll, VISUALIZER_POLL_MS);
}

/* The feed changed, or a viewer waits. */
static void wake(void *arg)
{
    struct visualizer *v = arg;
    int64_t wait_ms;

    if (v->hub == NULL || hub_count(v->hub) == 0 || v->push_slices > 0 ||
        sw_timer_is_running(&v->push))
        return;
    wait_ms = v->pushed_ms + COALESCE_MS - sw_mono_ms();
    sw_timer_start(&v->push, wait_ms > 0 ? (uint64_t)wait_ms : 0);
}

static uint64_t judge_pause_ms(const struct visualizer *v)
{
    return (uint64_t)SW_MAX(v->judge_rest_ms - sw_mono_ms(), 0) + JUDGE_MS;
}

static void on_judge(void *arg)
{
    struct visualizer *v = arg;
    int64_t again_ms = feed_judge(v->feed);

    if (again_ms == FEED_MORE) {
        v->unjudged = true; /* changes must not start the timer meanwhile */
        v->judge_slices++;
        sw_turn_ask(&v->judge_more);
        return;
    }
    v->judge_rest_ms = sw_mono_ms() + (int64_t)v->judge_slices * JUDGE_SLICE_MS;
    v->judge_slices = 0;
    v->unjudged = false;
    if (again_ms > 0)
        sw_timer_start(&v->judge, SW_MAX((uint64_t)again_ms, judge_pause_ms(v)));
    history_file_changed(v->history_file);
    wake(v);
}

static void on_changed(void *arg)
{
    struct visualizer *v = arg;

    if (!v->unjudged)
        sw_timer_start(&v->judge, judge_pause_ms(v));
    v->unjudged = true;
    wake(v);
}

/* ---- life ------------------------------------------------------------------------------------ */

static bool is_loopback(const char *address)
{
    struct sw_hostport at;
    struct sw_err ignored;
    struct sw_ip ip;

    if (sw_hostport_parse(address, 0, &at, &ignored) < 0)
        return true;
    if (!sw_ip_parse(at.host, &ip))
        return strcmp(at.host, "localhost") == 0;
    return ip.len == 4 ? ip.b[0] == 127 : strcmp(sw_ip_text(ip).s, "::1") == 0;
}

/* The Unix socket is of use even if another program has the TCP port. */
static int open_listeners(struct visualizer *v, const struct visualizer_options *o,
                          struct sw_err *err)
{
    if (o->socket != NULL && http_server_listen_unix(v->http, o->socket, 0600, (gid_t)-1, err) < 0)
        return err->code;
    if (o->full_socket != NULL &&
        http_server_listen_unix(v->full_http, o->full_socket, 0600, (gid_t)-1, err) < 0)
        return err->code;
    if (http_server_listen_tcp(v->http, o->address, &v->port, err) == 0)
        log_info("visualizer listening addr=%s", o->address);
    else if (o->socket != NULL)
        log_error("visualizer reachable only with \"swarm visualizer\": %s", err->msg);
    else
        return err->code;
    return 0;
}

int visualizer_new(struct visualizer **out, const struct visualizer_options *o, struct sw_err *err)
{
    struct http_router_options router = { .engine = false };
    struct http_server_options server = { .max_connections = CONNECTIONS_MAX,
                                          .request_ms = REQUEST_MS,
                                          .answer_ms = ANSWER_MS };
    struct visualizer *v = sw_calloc(1, sizeof(*v));
    struct feed_options feed = { o->view, sw_now_ms, on_changed, v };

    v->on_poll = o->poll;
    v->is_loaded = o->is_loaded;
    v->serve_api = o->serve_api;
    v->poll_arg = o->arg;
    v->loop = o->loop;
    v->view = o->view;
    v->on_loopback = is_loopback(o->address);
    v->local_users.loop = o->loop;
    sw_list_init(&v->local_users.waiting);
    sw_timer_init(&v->push, o->loop, on_push, v);
    sw_timer_init(&v->beat, o->loop, on_beat, v);
    sw_timer_init(&v->expire, o->loop, on_expire, v);
    sw_timer_init(&v->judge, o->loop, on_judge, v);
    sw_timer_init(&v->poll, o->loop, on_poll, v);
    sw_turn_init(&v->push_more, o->loop, on_push, v);
    sw_turn_init(&v->judge_more, o->loop, on_judge, v);
    v->feed = feed_new(&feed);
    downloads_init(&v->downloads, o->loop, v->feed);
    v->why = why_new(o->loop, o->view, o->turns);
    if (http_router_new(&v->router, &router, err) < 0 ||
        http_router_add(v->router, routes, SW_ARRAY_LEN(routes), v, err) < 0 ||
        http_router_new(&v->full_router, &router, err) < 0 ||
        http_router_add(v->full_router, full_routes, SW_ARRAY_LEN(full_routes), v, err) < 0 ||
        http_router_add(v->full_router, routes, SW_ARRAY_LEN(routes), v, err) < 0)
        goto fail;
    sw_turn_share(&v->push_more, o->turns);
    sw_turn_share(&v->judge_more, o->turns);
    v->hub = hub_new(v->feed, wake, v);
    visualizer_configure(v, o->setup);
    if (http_server_new(&v->http, o->loop, v->router, &server, err) < 0 ||
        http_server_new(&v->full_http, o->loop, v->full_router, &server, err) < 0 ||
        open_listeners(v, o, err) < 0)
        goto fail;
    sw_timer_start(&v->expire, EXPIRE_MS);
    *out = v;
    return 0;
fail:
    visualizer_free(v);
    return err->code;
}

void visualizer_configure(struct visualizer *v, const Swarm__V1__VisualizerSetup *setup)
{
    static const Swarm__V1__VisualizerSetup none = SWARM__V1__VISUALIZER_SETUP__INIT;

    if (setup == NULL)
        setup = &none;
    if (v == NULL || pb_equal(v->setup, setup))
        return;
    pb_free(v->setup);
    v->setup = pb_clone(setup);
    hub_clear(v->hub);
    why_refuse_all(v->why); /* they were admitted under the previous options */
    feed_set_output(v->feed, setup->output);
}

void visualizer_keep_history(struct visualizer *v, const struct visualizer_storage *storage)
{
    if (v == NULL || v->history_file != NULL)
        return;
    v->history_file = history_file_open(v->loop, v->feed, storage);
    wake(v);
}

void visualizer_set_raft(struct visualizer *v, uint64_t self, uint64_t leader)
{
    if (v != NULL)
        feed_set_raft(v->feed, self, leader);
}

void visualizer_set_unwritable(struct visualizer *v, int64_t since_ms, const char *error)
{
    if (v != NULL)
        feed_set_unwritable(v->feed, since_ms, error);
}

void visualizer_set_unconfirmed(struct visualizer *v, const struct unconfirmed *u)
{
    if (v != NULL)
        feed_set_unconfirmed(v->feed, u);
}

void visualizer_set_usage(struct visualizer *v, const Swarm__V1__NodeUsage *usage)
{
    if (v != NULL)
        feed_set_usage(v->feed, usage);
}

uint16_t visualizer_port(const struct visualizer *v)
{
    return v->port;
}

static void on_http_closed(void *arg)
{
    struct visualizer *v = arg;

    if (--v->n_closing > 0)
        return;
    http_router_free(v->router);
    http_router_free(v->full_router);
    pb_free(v->setup);
    sw_free(v);
}

static void close_server(struct visualizer *v, struct http_server *server)
{
    if (server != NULL)
        http_server_close(server, on_http_closed, v);
    else
        on_http_closed(v);
}

void visualizer_free(struct visualizer *v)
{
    if (v == NULL)
        return;
    sw_timer_fini(&v->push);
    sw_timer_fini(&v->beat);
    sw_timer_fini(&v->expire);
    sw_timer_fini(&v->judge);
    sw_timer_fini(&v->poll);
    sw_turn_fini(&v->push_more);
    sw_turn_fini(&v->judge_more);
    local_users_fini(&v->local_users);
    downloads_fini(&v->downloads);
    why_free(sw_steal(v->why));
    hub_free(sw_steal(v->hub));
    history_file_close(sw_steal(v->history_file));
    feed_free(sw_steal(v->feed));
    v->n_closing = 2;
    close_server(v, v->full_http);
    close_server(v, v->http);
}
