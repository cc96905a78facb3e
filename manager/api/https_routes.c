/* SPDX-License-Identifier: Apache-2.0
 * https_routes.c - /https and /routes, extensions: the settings of HTTPS, and the state of proxies, ports and routes. */
#include <string.h>

#include "common/base/time.h"
#include "common/json/codec.h"
#include "common/json/member.h"
#include "common/rules/host_ip.h"
#include "common/rules/https/health.h"
#include "common/rules/route.h"
#include "manager/api/api_priv.h"
#include "manager/api/control/https/settings.h"
#include "manager/api/list.h"
#include "manager/https/certs/settings.h"
#include "manager/https/policy/health.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/https/policy/trust.h"
#include "manager/status/problems/text.h"
#include "manager/status/problems/verdict/route_state.h"
#include "manager/view/each.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define ADDRESSES_MAX 128
#define TEXT_MAX      1024 /* bytes */

/* They are kept while HTTPS is disabled. */
static const Swarm__V1__HttpsSettings *stored_settings(const struct view *v)
{
    static const Swarm__V1__HttpsSettings none = SWARM__V1__HTTPS_SETTINGS__INIT;
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL && c->https != NULL ? c->https : &none;
}

static int decode_acme(const Swarm__V1__HttpsSettings *s, Swarm__V1__AcmeSettings **out,
                       struct sw_err *err)
{
    return pb_unpack(&swarm__v1__acme_settings__descriptor, s->acme.data, s->acme.len, out, err);
}

/* ---- reading --------------------------------------------------------------------------------- */

static const char *state_of(const struct api *a, const Swarm__V1__Node *n,
                            const struct proxy_condition *proxy)
{
    if (node_is_down(n))
        return "down";
    if (proxy->serving > 0 && https_node_health(n) == HTTPS_HEALTH(FAILING))
        return "unreachable";
    if (proxy->serving > 0)
        return a->o.proxy_is_current(a->o.arg, n->meta->key) ? "serving" : "updating";
    if (!node_is_active(n))
        return "inactive";
    return proxy->error[0] != '\0' ? "failed" : "starting";
}

const char *api_https_updating_proxy(const struct api *a)
{
    const struct view_object *proxy = view_by_name(a->view, VIEW_SERVICE, SW_PROXY_SERVICE);

    if (proxy == NULL || https_settings(a->view) == NULL)
        return NULL;
    service_each_task(t, view_as_service(proxy))
    {
        const Swarm__V1__Node *n = view_node_msg(t->node);

        if (n != NULL && proxy_task_serves(t) && https_node_qualifies(n) &&
            strcmp(state_of(a, n, &(struct proxy_condition){ .serving = 1 }), "updating") == 0)
            return node_hostname(n);
    }
    return NULL;
}

static json_t *proxies_json(const struct api *a)
{
    json_t *all = json_array();

    view_each_node(n, a->view)
    {
        SW_CLEANUP(sw_free_ptr) char *error = NULL;
        struct proxy_condition proxy;
        json_t *j;

        if (https_settings(a->view) == NULL || !https_node_qualifies(n->n))
            continue;
        proxy = proxy_service_condition(a->view, n->o->key);
        j = json_pack("{s:s,s:s}", "NodeID", n->o->id, "State", state_of(a, n->n, &proxy));
        text_put(j, "Hostname", node_hostname(n->n), TEXT_MAX);
        if (proxy.serving == 0)
            error = proxy_service_error(a->view, n->o->key);
        else if (https_node_health(n->n) == HTTPS_HEALTH(FAILING))
            error = sw_strdup(https_ports_of(n->n, true).error);
        text_put(j, "Error", error, TEXT_MAX);
        (void)json_array_append_new(all, j);
    }
    return all;
}

static json_t *nodes_json(const struct api *a)
{
    const bool has_proxy = proxy_service_condition(a->view, 0).serving > 0;
    json_t *all = json_array();

    if (https_settings(a->view) == NULL)
        return all;
    view_each_node(n, a->view)
    {
        const struct https_ports ports = https_ports_of(n->n, has_proxy);
        json_t *j = json_pack("{s:s,s:s,s:b,s:b}", "NodeID", n->o->id, "Ports", ports.state,
                              "Checked", true, "Pending", ports.pending);

        text_put(j, "Hostname", node_hostname(n->n), TEXT_MAX);
        text_put(j, "Error", ports.error, TEXT_MAX);
        (void)json_array_append_new(all, j);
    }
    return all;
}

static void inspect(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeSettings *acme = NULL;
    const Swarm__V1__HttpsSettings *s;
    struct api *a = arg;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    s = stored_settings(a->view);
    if (decode_acme(s, &acme, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    https_trust_warn(a->view, &warnings);
    if (s->enabled)
        proxy_service_warn(a->view, &warnings);
    if (https_address_is_missing(a->view))
        sw_strs_add(&warnings, "Clients are not served, because " HTTPS_ADDRESS_MISSING ".");
    http_reply_json(
        req, 200,
        json_pack("{s:b,s:o,s:s,s:o,s:o,s:b,s:o,s:I,s:o,s:o,s:o}", "Enabled", s->enabled, "ACME",
                  cert_settings_json(acme), "Directory", cert_directory(acme), "TrustedProxies",
                  codec_strings(s->n_trusted_proxies, s->trusted_proxies), "HostIPs",
                  codec_strings(s->n_host_ips, s->host_ips), "AccessLog", s->access_log,
                  "ProxyProtocol", codec_strings(s->n_proxy_protocol, s->proxy_protocol),
                  "ShutdownDelay", (json_int_t)https_shutdown_delay_ns(s), "Nodes", nodes_json(a),
                  "Proxies", proxies_json(a), "Warnings", api_warnings_json(&warnings)));
}

struct route_list {
    struct api_list list;
    char *proxy_problem; /* https_health_problem() */
};

/* GET /routes has one element for each route label. */
static int route_step(struct api_list *list, struct sw_err *err)
{
    const struct view_service *s = view_as_service(api_list_next(list, VIEW_SERVICE));
    const char *proxy_problem = sw_container_of(list, struct route_list, list)->proxy_problem;
    json_auto_t *routes = NULL;
    json_t *route;
    size_t i;

    (void)err;
    if (s == NULL)
        return API_LIST_END;
    if (!docker_filters_match(list->filters, "service", s->s->spec->annotations->name))
        return API_LIST_MORE;
    routes = route_state_json(list->a->view, s, proxy_problem);
    if (json_array_size(routes) > 0)
        list->work += (16 * json_array_size(routes) + s->n_tasks) * API_WORK_OBJECT;
    json_array_foreach(routes, i, route)
    {
        if (docker_filters_match(list->filters, "name", sw_json_text(route, "Name")))
            api_list_add(list, json_incref(route));
    }
    return API_LIST_MORE;
}

static void route_fini(struct api_list *list)
{
    sw_free(sw_container_of(list, struct route_list, list)->proxy_problem);
}

static void list_routes(struct http_request *req, void *arg)
{
    static const char *const keys[] = { "name", "service", NULL };
    static const struct api_list_ops ops = { sizeof(struct route_list), keys, route_step,
                                             route_fini };
    struct api *a = arg;
    struct route_list *l = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;

    if (l == NULL)
        return;
    l->proxy_problem = https_health_problem(a->view);
    api_list_start(&l->list, view_count(a->view, VIEW_SERVICE));
}

/* ---- writing --------------------------------------------------------------------------------- */

typedef int add_address(Swarm__V1__HttpsSettings *s, const char *text, struct sw_err *err);

static int add_trusted_proxy(Swarm__V1__HttpsSettings *s, const char *text, struct sw_err *err)
{
    struct sw_prefix p;

    if (!sw_prefix_or_ip_parse(text, &p) || !sw_prefix_is_subnet(p))
        return sw_err_set(
            err, SW_E_INVALID,
            "invalid trusted proxy \"%.60s\": expected an address, or a subnet without host bits",
            text);
    return pb_add(&s->n_trusted_proxies, &s->trusted_proxies, sw_strdup(sw_prefix_text(p).s));
}

static int add_proxy_protocol(Swarm__V1__HttpsSettings *s, const char *text, struct sw_err *err)
{
    struct sw_prefix p;

    if (!sw_prefix_or_ip_parse(text, &p) || !sw_prefix_is_subnet(p))
        return sw_err_set(
            err, SW_E_INVALID,
            "invalid source of the PROXY protocol \"%.60s\": expected an address, or a "
            "subnet without host bits",
            text);
    if (p.bits == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "with the PROXY protocol from %s, any client could forge its address: "
                          "name the addresses of the load balancer",
                          text);
    return pb_add(&s->n_proxy_protocol, &s->proxy_protocol, sw_strdup(sw_prefix_text(p).s));
}

static int add_host_ip(Swarm__V1__HttpsSettings *s, const char *text, struct sw_err *err)
{
    if (sw_host_ip_check(text, true, err) < 0)
        return err->code;
    for (size_t i = 0; i < s->n_host_ips; i++) {
        if (sw_host_ip_text_overlap(s->host_ips[i], text))
            return sw_err_set(err, SW_E_INVALID,
                              "the host address \"%.60s\" overlaps an earlier one", text);
    }
    return pb_add(&s->n_host_ips, &s->host_ips, sw_strdup(sw_ip_text(sw_host_ip_of(text)).s));
}

static void clear_strings(char **strings, size_t *n)
{
    while (*n > 0)
        sw_free(strings[--*n]);
}

static int read_addresses(const char *name, const json_t *list, add_address *add,
                          Swarm__V1__HttpsSettings *s, struct sw_err *err)
{
    bool valid = json_is_array(list) && json_array_size(list) <= ADDRESSES_MAX;

    for (size_t i = 0; valid && i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));

        valid = text != NULL;
        if (valid && add(s, text, err) < 0)
            return err->code;
    }
    return valid ? 0
                 : sw_err_set(err, SW_E_INVALID, "%s must be a list of at most %d addresses", name,
                              ADDRESSES_MAX);
}

static int read_acme(const struct view *v, const json_t *value, Swarm__V1__HttpsSettings *s,
                     struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeSettings *acme = NULL;

    if (decode_acme(s, &acme, err) < 0 || cert_settings_read(v, value, acme, err) < 0)
        return err->code;
    pb_set_packed(&s->acme, acme);
    return 0;
}

static int read_shutdown_delay(int64_t ns, Swarm__V1__HttpsSettings *s, struct sw_err *err)
{
    if (ns < 0 || ns > SW_SHUTDOWN_DELAY_MAX_S * SW_NS_PER_S)
        return sw_err_set(err, SW_E_INVALID, "the shutdown delay must be between 0 and %d seconds",
                          SW_SHUTDOWN_DELAY_MAX_S);
    pb_free(sw_steal(s->shutdown_delay_ns));
    if (ns == https_shutdown_delay_ns(s)) /* the default is not stored */
        return 0;
    s->shutdown_delay_ns = pb_new(&swarm__v1__optional_int64__descriptor);
    s->shutdown_delay_ns->value = ns;
    return 0;
}

static int read_member(const struct view *v, const char *name, const json_t *value,
                       Swarm__V1__HttpsSettings *s, struct sw_err *err)
{
    if (strcmp(name, "ACME") == 0 && json_is_object(value))
        return read_acme(v, value, s, err);
    if (strcmp(name, "TrustedProxies") == 0) {
        clear_strings(s->trusted_proxies, &s->n_trusted_proxies);
        return read_addresses(name, value, add_trusted_proxy, s, err);
    }
    if (strcmp(name, "HostIPs") == 0) {
        clear_strings(s->host_ips, &s->n_host_ips);
        return read_addresses(name, value, add_host_ip, s, err);
    }
    if (strcmp(name, "ProxyProtocol") == 0) {
        clear_strings(s->proxy_protocol, &s->n_proxy_protocol);
        return read_addresses(name, value, add_proxy_protocol, s, err);
    }
    if (strcmp(name, "ShutdownDelay") == 0 && json_is_integer(value))
        return read_shutdown_delay(json_integer_value(value), s, err);
    if (strcmp(name, "AccessLog") != 0 || !json_is_boolean(value))
        return sw_err_set(err, SW_E_INVALID, "the field \"%.60s\" is unknown or has the wrong type",
                          name);
    s->access_log = json_is_true(value);
    return 0;
}

/* @next is owned. */
static void store(struct api *a, struct http_request *req, Swarm__V1__HttpsSettings *next)
{
    struct api_write *w = api_write_new(a, req, api_ok_no_content);
    struct sw_err err;

    if (control_https_set(a->control, next, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void enable(struct http_request *req, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HttpsSettings *next = NULL;
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct sw_err err;
    const char *name;
    json_t *value;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, true, &body, &err) < 0) { /* its message may quote the EAB key */
        http_reply_error(req, 400, "the body must be a JSON object of type application/json");
        return;
    }
    next = pb_clone(stored_settings(a->view));
    next->enabled = true;
    json_object_foreach(body, name, value)
    {
        if (!json_is_null(value) && read_member(a->view, name, value, next, &err) < 0) {
            http_reply_err(req, &err);
            return;
        }
    }
    store(a, req, sw_steal(next));
}

static void disable(struct http_request *req, void *arg)
{
    Swarm__V1__HttpsSettings *next;
    struct api *a = arg;

    if (!api_enter(a, req))
        return;
    if (https_settings(a->view) == NULL) {
        http_reply_empty(req, 204);
        return;
    }
    next = pb_clone(https_settings(a->view));
    next->enabled = false;
    store(a, req, next);
}

const struct http_route api_https_routes[] = {
    { "GET", "/https", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/https/enable", enable, HTTP_BODY_WHOLE, 0 },
    { "POST", "/https/disable", disable, HTTP_BODY_WHOLE, 0 },
    { "GET", "/routes", list_routes, HTTP_BODY_WHOLE, 0 },
    {},
};
