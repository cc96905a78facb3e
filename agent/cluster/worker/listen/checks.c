/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/listen/checks.h"

#include <string.h>

#include "agent/cluster/worker/listen/awaited_ports.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/rules/route.h"

static bool sets_header(const struct sw_route *r, const char *name)
{
    for (const struct sw_route_header *h = r->headers; h < r->headers + r->n_headers; h++) {
        if (h->direction == SW_ROUTE_REQUEST && strcmp(r->header_text + h->name_at, name) == 0)
            return true;
    }
    return false;
}

static char *host_of(const struct sw_route *r)
{
    if (sw_route_has_any_host(r))
        return sw_strdup("localhost");
    if (r->name[0] == '*')
        return sw_asprintf(CHECK_USER_AGENT "%.*s", (int)r->host_len - 1, r->name + 1);
    return sw_strndup(r->name, r->host_len);
}

/* What the proxy sends for a visitor of the route; see haproxy.cfg. */
static char *request_of(const struct sw_route *r)
{
    SW_CLEANUP(sw_free_ptr) char *host = host_of(r);
    const char *prefix = r->name + r->host_len;
    const char *path = r->strip || prefix[0] == '\0' ? "/" : prefix;
    struct sw_buf b = SW_BUF_INIT;

    sw_buf_printf(&b, "GET %s HTTP/1.1\r\n", r->check[0] != '\0' ? r->check : path);
    if (!sets_header(r, "host"))
        sw_buf_printf(&b, "Host: %s\r\n", host);
    sw_buf_puts(&b, "User-Agent: " CHECK_USER_AGENT "\r\nAccept: */*\r\nConnection: close\r\n");
    if (!sets_header(r, "x-forwarded-host"))
        sw_buf_printf(&b, "X-Forwarded-Host: %s\r\n", host);
    if (!sets_header(r, "x-forwarded-proto"))
        sw_buf_printf(&b, "X-Forwarded-Proto: %s\r\n",
                      r->http == SW_ROUTE_HTTP_ONLY ? "http" : "https");
    if (r->strip && !sets_header(r, "x-forwarded-prefix"))
        sw_buf_printf(&b, "X-Forwarded-Prefix: %s\r\n", prefix);
    for (const struct sw_route_header *h = r->headers; h < r->headers + r->n_headers; h++) {
        if (h->direction == SW_ROUTE_REQUEST && r->header_text[h->value_at] != '\0')
            sw_buf_printf(&b, "%s: %s\r\n", r->header_text + h->name_at,
                          r->header_text + h->value_at);
    }
    return sw_allocated(sw_buf_steal(&b));
}

static bool has_check(const struct checks *all, const char *route, uint32_t port)
{
    for (const struct check *c = all->v; c < all->v + all->n; c++) {
        if (route != nullptr ? strcmp(c->route, route) == 0 : c->port == port)
            return true;
    }
    return false;
}

static bool is_in_mesh(const Swarm__V1__AssignedTask *t, uint32_t port)
{
    for (size_t i = 0; i < t->n_ports; i++) {
        if (t->ports[i]->target == port &&
            t->ports[i]->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__TCP &&
            t->ports[i]->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS)
            return true;
    }
    return false;
}

void checks_list(const Swarm__V1__AssignedTask *t, const struct ctr_listening *found,
                 struct checks *out)
{
    struct sw_route r;
    struct sw_err ignored;

    out->n = 0;
    for (size_t i = 0; i < t->n_service_labels && out->n < SW_TASK_ANSWERS_MAX / 2; i++) {
        if (!sw_route_is_label(t->service_labels[i]->key) ||
            sw_route_parse(t->service_labels[i]->value, &r, &ignored) < 0 ||
            r.redirect[0] != '\0' || r.is_unchecked || r.protocol == SW_ROUTE_H2C ||
            has_check(out, r.name, 0))
            continue;
        out->v[out->n++] = (struct check){
            .port = r.port,
            .via_ingress = true,
            .has_tls = r.protocol == SW_ROUTE_HTTPS,
            .is_listening = awaited_ports_include(found->ports, found->n, r.port),
            .route = sw_strdup(r.name),
            .host = host_of(&r),
            .request = request_of(&r),
        };
    }
    for (size_t i = 0; i < found->n && out->n < SW_TASK_ANSWERS_MAX; i++) {
        const uint32_t port = found->ports[i];

        if (!has_check(out, nullptr, port) && awaited_ports_is_stated(t, port))
            out->v[out->n++] = (struct check){ .port = (uint16_t)port,
                                               .via_ingress = is_in_mesh(t, port),
                                               .is_listening = true,
                                               .route = sw_strdup("") };
    }
}

void checks_fini(struct checks *all)
{
    for (struct check *c = all->v; c < all->v + all->n; c++) {
        sw_free(c->route);
        sw_free(c->host);
        sw_free(c->request);
    }
    all->n = 0;
}
