/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/metrics/metrics.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/metrics/listen.h"
#include "agent/api/metrics/scrape.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/server.h"
#include "common/io/hostport.h"

#define CONNECTIONS_MAX 64
#define REQUEST_MS      5000  /* also how long a connection is kept alive */
#define ANSWER_MS       10000 /* for the client to read the end of a response */

struct metrics_server {
    struct scrapes scrapes;
    struct http_router *router;
    struct http_server *http;
};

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

    scrapes_init(&s->scrapes, sources);
    if (http_router_new(&s->router, &(struct http_router_options){ 0 }, err) < 0 ||
        http_router_add(s->router, routes, SW_ARRAY_LEN(routes), &s->scrapes, err) < 0 ||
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
    scrapes_fini(&s->scrapes);
    http_server_close(s->http, on_closed, s);
}
