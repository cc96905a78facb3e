/* SPDX-License-Identifier: Apache-2.0
 * object_codec.c - services and networks as the API shows them. Tasks are in task_json.c. */
#include <stdio.h>
#include <string.h>

#include "common/base/ip.h"
#include "common/base/time.h"
#include "common/rules/shown_text.h"
#include "manager/api/api_priv.h"
#include "manager/api/codec/cron_json.h"
#include "manager/view/names.h"
#include "manager/view/network/subnets.h"
#include "manager/view/predicates.h"
#include "manager/volume/rename.h"
#include "proto/pb.h"

void api_set_time(json_t *o, const char *name, uint64_t ns)
{
    char text[SW_RFC3339_MAX];

    sw_rfc3339((int64_t)ns, text);
    (void)json_object_set_new(o, name, json_string(text));
}

json_t *api_head(const struct view_object *o)
{
    const Swarm__V1__Meta *m = view_meta(o->msg);
    json_t *j = json_pack("{s:s,s:{s:I}}", "ID", o->id, "Version", "Index", (json_int_t)m->version);

    api_set_time(j, "CreatedAt", m->created_ns);
    api_set_time(j, "UpdatedAt", m->updated_ns);
    return j;
}

struct sw_ip_text api_address_text(const Swarm__V1__Network *n, uint32_t addr)
{
    if (n->subnet_len == 0)
        return sw_ip4_text(addr);
    return sw_prefix_text(sw_prefix4(addr, network_prefix_len(n, addr)));
}

/* ---- services -------------------------------------------------------------------------------- */

static void set_default(json_t *o, const char *key, json_t *value)
{
    if (json_object_get(o, key) == NULL)
        (void)json_object_set_new(o, key, value);
    else
        json_decref(value);
}

static json_t *sub(json_t *o, const char *key)
{
    set_default(o, key, json_object());
    return json_object_get(o, key);
}

static void default_update(json_t *spec, const char *key)
{
    json_t *u = json_object_get(spec, key);

    if (u == NULL) {
        (void)json_object_set_new(spec, key,
                                  json_pack("{s:i,s:s,s:I,s:i,s:s}", "Parallelism", 1,
                                            "FailureAction", "pause", "Monitor",
                                            (json_int_t)(5 * SW_NS_PER_S), "MaxFailureRatio", 0,
                                            "Order", "stop-first"));
        return;
    }
    set_default(u, "Monitor", json_integer(5 * SW_NS_PER_S));
}

/* insertDefaults=true: what the system will do where the user said nothing. */
static void insert_defaults(json_t *spec, const Swarm__V1__Service *service)
{
    const Swarm__V1__ServiceSpec *s = service->spec;
    bool runs_once = service->cron != NULL && s->task->restart == NULL;
    json_t *task = sub(spec, "TaskTemplate");
    json_t *container = sub(task, "ContainerSpec");
    json_t *restart = sub(task, "RestartPolicy");

    set_default(container, "StopGracePeriod", json_integer(10 * SW_NS_PER_S));
    set_default(container, "DNSConfig", json_object());
    set_default(task, "Resources", json_object());
    set_default(restart, "Condition", json_string(runs_once ? "none" : "any"));
    set_default(restart, "Delay", json_integer(5 * SW_NS_PER_S));
    set_default(restart, "MaxAttempts", json_integer(0));
    set_default(task, "Placement", json_object());
    if (mode_is_replicated(s) || s->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL) {
        default_update(spec, "UpdateConfig");
        default_update(spec, "RollbackConfig");
    }
    set_default(sub(spec, "EndpointSpec"), "Mode", json_string("vip"));
}

static json_t *vip_json(const struct view_object *network, uint32_t addr)
{
    json_t *o = json_pack("{s:s,s:s}", "NetworkID", network->id, "Addr",
                          api_address_text(network->msg, addr).s);
    struct sw_prefix addr6 = network_addr6(network->msg, addr);

    if (addr6.ip.len != 0) /* an extension: clients expect one entry for each network */
        (void)json_object_set_new(o, "IPv6Addr", json_string(sw_prefix_text(addr6).s));
    return o;
}

static json_t *endpoint_json(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__Endpoint *e = s->endpoint;
    json_t *o = json_object();
    json_t *list;

    (void)json_object_set_new(o, "Spec",
                              s->spec->endpoint != NULL
                                  ? codec_write(&codec_endpoint_spec, s->spec->endpoint)
                                  : json_object());
    if (s->allocation_error[0] != '\0') /* an extension */
        (void)json_object_set_new(o, "AllocationError", json_string(s->allocation_error));
    if (e == NULL)
        return o;
    if (e->n_ports > 0) {
        list = json_array();
        for (size_t i = 0; i < e->n_ports; i++)
            (void)json_array_append_new(list, codec_write(&codec_port, e->ports[i]));
        (void)json_object_set_new(o, "Ports", list);
    }
    if (e->n_vips > 0) {
        list = json_array();
        for (size_t i = 0; i < e->n_vips; i++) {
            const struct view_object *net = view_object(v, e->vips[i]->network);

            if (net != NULL)
                (void)json_array_append_new(list, vip_json(net, e->vips[i]->addr));
        }
        (void)json_object_set_new(o, "VirtualIPs", list);
    }
    return o;
}

static json_t *update_status_json(const Swarm__V1__UpdateStatus *u)
{
    json_t *o = json_object();

    (void)json_object_set_new(o, "State", json_string(update_state_name(u)));
    if (u->started_ns != 0)
        api_set_time(o, "StartedAt", u->started_ns);
    if (u->completed_ns != 0)
        api_set_time(o, "CompletedAt", u->completed_ns);
    (void)json_object_set_new(o, "Message", json_string(u->message));
    if (u->awaits_promotion) /* an extension */
        (void)json_object_set_new(o, "AwaitsPromotion", json_true());
    if (u->failure[0] != '\0') /* an extension */
        (void)json_object_set_new(o, "Failure", json_string(u->failure));
    return o;
}

/* A paused update is the only state that makes Docker's client stop waiting and print a reason. It has
 * no StartedAt, because no update has begun. */
static void add_rename_status(json_t *o, const struct view *v, const Swarm__V1__Service *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    if (!rename_holds(v, s, &why))
        return;
    text = sw_shown_copy(sw_buf_str(&why));
    (void)json_object_set_new(o, "UpdateStatus",
                              json_pack("{s:s,s:s}", "State", "paused", "Message", text));
}

static json_t *autoscale_status_json(const Swarm__V1__AutoscaleStatus *s)
{
    json_t *o = json_pack("{s:I,s:I,s:s}", "Replicas", (json_int_t)s->replicas, "PreviousReplicas",
                          (json_int_t)s->previous_replicas, "Message", s->message);

    api_set_time(o, "ChangedAt", s->changed_ns);
    return o;
}

/* In Docker, every update makes the current specification the previous one, and updaters compare the two
 * to learn whether theirs has changed anything. A repeated update keeps the target of a rollback here,
 * which is then shown as the extension RollbackSpec. */
static void add_previous_spec(json_t *o, const Swarm__V1__Service *s)
{
    const bool repeated = s->repeated_version != 0 && s->repeated_version == s->spec_version;

    if (s->previous_spec == NULL)
        return;
    (void)json_object_set_new(
        o, "PreviousSpec", codec_write(&codec_service_spec, repeated ? s->spec : s->previous_spec));
    if (repeated && !pb_equal(s->spec, s->previous_spec))
        (void)json_object_set_new(o, "RollbackSpec",
                                  codec_write(&codec_service_spec, s->previous_spec));
}

json_t *api_service_json(const struct api *a, const struct view_service *s, bool defaults)
{
    json_t *o = api_head(s->o);
    json_t *spec = codec_write(&codec_service_spec, s->s->spec);

    if (defaults)
        insert_defaults(spec, s->s);
    (void)json_object_set_new(o, "Spec", spec);
    add_previous_spec(o, s->s);
    (void)json_object_set_new(o, "Endpoint", endpoint_json(a->view, s->s));
    if (s->s->stopped_ns != 0) /* an extension */
        api_set_time(o, "StoppedAt", s->s->stopped_ns);
    if (s->s->update_status != NULL && s->s->update_status->state != 0)
        (void)json_object_set_new(o, "UpdateStatus", update_status_json(s->s->update_status));
    add_rename_status(o, a->view, s->s);
    if (s->s->autoscale_status != NULL)
        (void)json_object_set_new(o, "AutoscaleStatus",
                                  autoscale_status_json(s->s->autoscale_status));
    if (s->s->job_status != NULL) {
        json_t *j = json_pack("{s:{s:I}}", "JobIteration", "Index",
                              (json_int_t)s->s->job_status->iteration);

        api_set_time(j, "LastExecution", s->s->job_status->last_execution_ns);
        (void)json_object_set_new(o, "JobStatus", j);
    }
    cron_json_add(o, s->s);
    return o;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

/* ---- networks -------------------------------------------------------------------------------- */

/* @requested may be NULL. */
static json_t *ipam_config_json(struct sw_prefix subnet, struct sw_ip gateway,
                                const Swarm__V1__IpamConfig *requested)
{
    json_t *c = json_pack("{s:s}", "Subnet", sw_prefix_text(subnet).s);

    if (requested != NULL && requested->range[0] != '\0')
        (void)json_object_set_new(c, "IPRange", json_string(requested->range));
    if (gateway.len != 0)
        (void)json_object_set_new(c, "Gateway", json_string(sw_ip_text(gateway).s));
    if (requested != NULL && requested->n_reserved > 0)
        (void)json_object_set_new(
            c, "AuxiliaryAddresses",
            codec_labels(requested->n_reserved, (void *const *)requested->reserved));
    return c;
}

static void add_requested_subnets(json_t *config, const Swarm__V1__IpamOptions *ipam)
{
    for (size_t i = 0; ipam != NULL && i < ipam->n_configs; i++) {
        struct sw_ip gateway = { 0 };
        struct sw_prefix subnet;

        (void)sw_ip_parse(ipam->configs[i]->gateway, &gateway);
        if (sw_prefix_parse(ipam->configs[i]->subnet, &subnet))
            (void)json_array_append_new(config,
                                        ipam_config_json(subnet, gateway, ipam->configs[i]));
    }
}

static json_t *ipam_json(const Swarm__V1__Network *n)
{
    struct sw_prefix subnet6 = network_subnet6(n);
    json_t *config = json_array();

    if (n->spec->node_local)
        add_requested_subnets(config, n->spec->ipam);
    for (size_t i = 0; i < network_subnet_count(n); i++)
        (void)json_array_append_new(config, ipam_config_json(network_subnet(n, i),
                                                             sw_ip4(network_gateway(n, i)),
                                                             network_config4(n->spec, i)));
    if (subnet6.ip.len != 0)
        (void)json_array_append_new(
            config, ipam_config_json(subnet6, network_gateway6(n), network_config6(n->spec)));
    return json_pack("{s:s,s:n,s:o}", "Driver", "default", "Options", "Config", config);
}

static json_t *network_options(const Swarm__V1__Network *n)
{
    json_t *o = codec_labels(n->spec->n_driver_opts, (void *const *)n->spec->driver_opts);
    char vni[16];

    (void)snprintf(vni, sizeof(vni), "%u", n->vni);
    if (n->vni != 0)
        (void)json_object_set_new(o, "com.docker.network.driver.overlay.vxlanid_list",
                                  json_string(vni));
    if (n->spec->encrypted && json_object_get(o, "encrypted") == NULL)
        (void)json_object_set_new(o, "encrypted", json_string(""));
    return o;
}

json_t *api_network_json(const struct view *v, const struct view_object *o)
{
    const Swarm__V1__Network *n = o->msg;
    const Swarm__V1__NetworkSpec *s = n->spec;
    json_t *j = json_object();

    (void)v;
    (void)json_object_set_new(j, "Name", json_string(s->annotations->name));
    (void)json_object_set_new(j, "Id", json_string(o->id));
    api_set_time(j, "Created", n->meta->created_ns);
    (void)json_object_set_new(j, "Scope", json_string("swarm"));
    (void)json_object_set_new(j, "Driver", json_string(s->driver));
    (void)json_object_set_new(j, "EnableIPv6", json_boolean(s->ipv6));
    (void)json_object_set_new(j, "IPAM", ipam_json(n));
    if (n->subnet_len == 0 && n->allocation_error[0] != '\0') /* an extension */
        (void)json_object_set_new(j, "AllocationError", json_string(n->allocation_error));
    (void)json_object_set_new(j, "Internal", json_boolean(s->internal));
    (void)json_object_set_new(j, "Attachable", json_boolean(s->attachable));
    (void)json_object_set_new(j, "Ingress", json_boolean(s->ingress));
    (void)json_object_set_new(j, "ConfigFrom", json_pack("{s:s}", "Network", s->config_from));
    (void)json_object_set_new(j, "ConfigOnly", json_false());
    (void)json_object_set_new(j, "Containers", json_null());
    (void)json_object_set_new(j, "Options", network_options(n));
    (void)json_object_set_new(
        j, "Labels",
        s->annotations->n_labels > 0
            ? codec_labels(s->annotations->n_labels, (void *const *)s->annotations->labels)
            : json_null());
    return j;
}

static json_t *ipam_options_json(const Swarm__V1__Network *n)
{
    json_t *o = json_pack("{s:{s:s}}", "Driver", "Name", "default");
    json_t *ipam = ipam_json(n);

    (void)json_object_set(o, "Configs", json_object_get(ipam, "Config"));
    json_decref(ipam);
    return o;
}

json_t *api_attached_network_json(const struct view_object *o)
{
    const Swarm__V1__Network *n = o->msg;
    const Swarm__V1__NetworkSpec *s = n->spec;
    json_t *spec = json_object();
    json_t *driver = json_object();
    json_t *j = api_head(o);

    (void)json_object_set_new(spec, "Name", json_string(s->annotations->name));
    (void)json_object_set_new(
        spec, "Labels",
        codec_labels(s->annotations->n_labels, (void *const *)s->annotations->labels));
    if (!s->ingress)
        (void)json_object_set_new(driver, "Name", json_string(s->driver));
    if (s->n_driver_opts > 0)
        (void)json_object_set_new(driver, "Options",
                                  codec_labels(s->n_driver_opts, (void *const *)s->driver_opts));
    (void)json_object_set_new(spec, "DriverConfiguration", driver);
    if (s->ipv6)
        (void)json_object_set_new(spec, "IPv6Enabled", json_true());
    if (s->internal)
        (void)json_object_set_new(spec, "Internal", json_true());
    if (s->attachable)
        (void)json_object_set_new(spec, "Attachable", json_true());
    if (s->ingress)
        (void)json_object_set_new(spec, "Ingress", json_true());
    (void)json_object_set_new(spec, "IPAMOptions", json_pack("{s:{}}", "Driver"));
    if (s->config_from[0] != '\0')
        (void)json_object_set_new(spec, "ConfigFrom",
                                  json_pack("{s:s}", "Network", s->config_from));
    (void)json_object_set_new(spec, "Scope", json_string("swarm"));
    (void)json_object_set_new(j, "Spec", spec);
    (void)json_object_set_new(
        j, "DriverState", json_pack("{s:s,s:o}", "Name", s->driver, "Options", network_options(n)));
    (void)json_object_set_new(j, "IPAMOptions", ipam_options_json(n));
    return j;
}
