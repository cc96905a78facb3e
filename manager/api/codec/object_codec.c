/* SPDX-License-Identifier: Apache-2.0
 * object_codec.c - services and networks as the API shows them. Tasks are in task_json.c. */
#include <string.h>

#include "common/base/ip.h"
#include "common/base/time.h"
#include "common/rules/shown_text.h"
#include "manager/api/api_priv.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/text.h"
#include "manager/status/why/text.h"
#include "manager/view/cron_job.h"
#include "manager/view/names.h"
#include "manager/view/network/subnets.h"
#include "manager/view/predicates.h"
#include "manager/volume/rename.h"
#include "proto/pb.h"

void api_set_time(json_t *o, const char *name, uint64_t ns)
{
    (void)json_object_set_new(o, name, text_time_json((int64_t)ns));
}

void api_put_time(json_t *o, const char *name, uint64_t ns)
{
    if ((int64_t)ns > 0)
        api_set_time(o, name, ns);
}

void api_put_flag(json_t *o, const char *name, bool value)
{
    if (value)
        (void)json_object_set_new(o, name, json_true());
}

void api_put_string(json_t *o, const char *name, const char *value)
{
    if (value != NULL && value[0] != '\0')
        (void)json_object_set_new(o, name, json_string(value));
}

void api_put_text(json_t *o, const char *name, const char *text)
{
    if (text != NULL && text[0] != '\0')
        (void)json_object_set_new(o, name, why_text(text));
}

json_t *api_messages_json(const struct codec *c, size_t n, const void *messages)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(list, codec_write(c, ((void *const *)messages)[i]));
    return list;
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

    if (u == NULL)
        (void)json_object_set_new(spec, key,
                                  json_pack("{s:i,s:s,s:I,s:i,s:s}", "Parallelism", 1,
                                            "FailureAction", "pause", "Monitor",
                                            (json_int_t)(5 * SW_NS_PER_S), "MaxFailureRatio", 0,
                                            "Order", "stop-first"));
    else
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
        api_put_string(o, "IPv6Addr", sw_prefix_text(addr6).s);
    return o;
}

static json_t *endpoint_json(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__Endpoint *e = s->endpoint;
    json_t *o =
        json_pack("{s:o*}", "Spec",
                  s->spec->endpoint != NULL ? codec_write(&codec_endpoint_spec, s->spec->endpoint)
                                            : json_object());
    json_t *list;

    api_put_string(o, "AllocationError", s->allocation_error); /* an extension */
    if (e == NULL)
        return o;
    if (e->n_ports > 0)
        (void)json_object_set_new(o, "Ports", api_messages_json(&codec_port, e->n_ports, e->ports));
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
    json_t *o = json_pack("{s:s}", "State", update_state_name(u));

    api_put_time(o, "StartedAt", u->started_ns);
    api_put_time(o, "CompletedAt", u->completed_ns);
    (void)json_object_set_new(o, "Message", json_string(u->message));
    api_put_flag(o, "AwaitsPromotion", u->awaits_promotion); /* an extension */
    api_put_string(o, "Failure", u->failure);                /* an extension */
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

static void set_seconds(json_t *o, const char *name, int64_t time_s)
{
    api_set_time(o, name, (uint64_t)(time_s * SW_NS_PER_S));
}

static json_t *run_json(const Swarm__V1__CronRun *run)
{
    json_t *o = json_pack("{s:s}", "State", cron_job_state_name(run->state));

    set_seconds(o, "ScheduledAt", run->scheduled_s);
    if (run->last_scheduled_s != run->scheduled_s)
        set_seconds(o, "LastScheduledAt", run->last_scheduled_s);
    if (run->iteration != 0) {
        (void)json_object_set_new(o, "JobIteration",
                                  json_pack("{s:I}", "Index", (json_int_t)run->iteration));
        api_set_time(o, "StartedAt", run->started_ns);
    }
    api_put_time(o, "EndedAt", run->ended_ns);
    api_put_flag(o, "Manual", run->manual);
    api_put_flag(o, "TimedOut", run->cause == CRON_CAUSE(TIMED_OUT));
    state_put_int(o, "ExitCode", run->exit_code);
    api_put_string(o, "Message", run->message);
    return o;
}

/* Docker's client waits for a job until its tasks have completed, which could take until next year.
 * The one other thing that ends its wait without an error is an update that has completed
 * (docker/cli, cli/command/service/progress). That is true here: the specification applies from
 * the next run on, and no task has to be replaced. */
static json_t *completed_update_json(const Swarm__V1__Service *s, bool suspended)
{
    json_t *o = json_pack("{s:s,s:s}", "State", "completed", "Message",
                          suspended ? "the job has an invalid schedule" : "the job is scheduled");

    api_set_time(o, "StartedAt", s->meta->updated_ns);
    api_set_time(o, "CompletedAt", s->meta->updated_ns);
    return o;
}

void cron_json_add(json_t *service, const Swarm__V1__Service *s)
{
    struct cron_job job;
    json_t *status;
    json_t *runs;

    if (s->cron == NULL || !cron_job_read(s->spec, &job))
        return;
    runs = json_array();
    for (size_t i = 0; i < s->cron->n_runs; i++)
        (void)json_array_append_new(runs, run_json(s->cron->runs[i]));
    status = json_pack("{s:o}", "Runs", runs);
    api_put_time(status, "LastSuccessAt", cron_job_last_success_ns(s->cron));
    if (s->stopped_ns == 0 && !job.suspended)
        set_seconds(status, "NextRunAt", cron_job_next(&job, s->cron, s->cron->cursor_s));
    (void)json_object_set_new(service, "CronStatus", status);
    (void)json_object_set_new(service, "UpdateStatus", completed_update_json(s, job.suspended));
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
    api_put_time(o, "StoppedAt", s->s->stopped_ns); /* an extension */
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

/* ---- networks -------------------------------------------------------------------------------- */

/* @requested may be NULL. */
static json_t *ipam_config_json(struct sw_prefix subnet, struct sw_ip gateway,
                                const Swarm__V1__IpamConfig *requested)
{
    json_t *c = json_pack("{s:s}", "Subnet", sw_prefix_text(subnet).s);

    api_put_string(c, "IPRange", requested != NULL ? requested->range : NULL);
    api_put_string(c, "Gateway", sw_ip_text(gateway).s);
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

    if (n->vni != 0)
        (void)json_object_set_new(o, "com.docker.network.driver.overlay.vxlanid_list",
                                  json_sprintf("%u", n->vni));
    if (n->spec->encrypted && json_object_get(o, "encrypted") == NULL)
        (void)json_object_set_new(o, "encrypted", json_string(""));
    return o;
}

json_t *api_network_json(const struct view_object *o)
{
    const Swarm__V1__Network *n = o->msg;
    const Swarm__V1__NetworkSpec *s = n->spec;
    const Swarm__V1__Annotations *a = s->annotations;
    json_t *j = json_pack("{s:s,s:s,s:o,s:s,s:s,s:b,s:o}", "Name", a->name, "Id", o->id, "Created",
                          text_time_json((int64_t)n->meta->created_ns), "Scope", "swarm", "Driver",
                          s->driver, "EnableIPv6", s->ipv6, "IPAM", ipam_json(n));

    if (n->subnet_len == 0) /* an extension */
        api_put_string(j, "AllocationError", n->allocation_error);
    (void)json_object_update_new(
        j,
        json_pack("{s:b,s:b,s:b,s:{s:s},s:b,s:n,s:o,s:o?}", "Internal", s->internal, "Attachable",
                  s->attachable, "Ingress", s->ingress, "ConfigFrom", "Network", s->config_from,
                  "ConfigOnly", false, "Containers", "Options", network_options(n), "Labels",
                  a->n_labels > 0 ? codec_labels(a->n_labels, (void *const *)a->labels) : NULL));
    return j;
}

json_t *api_attached_network_json(const struct view_object *o)
{
    const Swarm__V1__Network *n = o->msg;
    const Swarm__V1__NetworkSpec *s = n->spec;
    const Swarm__V1__Annotations *a = s->annotations;
    json_t *spec = json_pack(
        "{s:s,s:o,s:{s:s*,s:o*}}", "Name", a->name, "Labels",
        codec_labels(a->n_labels, (void *const *)a->labels), "DriverConfiguration", "Name",
        !s->ingress ? s->driver : NULL, "Options",
        s->n_driver_opts > 0 ? codec_labels(s->n_driver_opts, (void *const *)s->driver_opts)
                             : NULL);
    json_auto_t *ipam = ipam_json(n);
    json_t *j = api_head(o);

    api_put_flag(spec, "IPv6Enabled", s->ipv6);
    api_put_flag(spec, "Internal", s->internal);
    api_put_flag(spec, "Attachable", s->attachable);
    api_put_flag(spec, "Ingress", s->ingress);
    (void)json_object_set_new(spec, "IPAMOptions", json_pack("{s:{}}", "Driver"));
    if (s->config_from[0] != '\0')
        (void)json_object_set_new(spec, "ConfigFrom",
                                  json_pack("{s:s}", "Network", s->config_from));
    api_put_string(spec, "Scope", "swarm");
    (void)json_object_update_new(
        j, json_pack("{s:o,s:{s:s,s:o},s:{s:{s:s},s:O}}", "Spec", spec, "DriverState", "Name",
                     s->driver, "Options", network_options(n), "IPAMOptions", "Driver", "Name",
                     "default", "Configs", json_object_get(ipam, "Config")));
    return j;
}
