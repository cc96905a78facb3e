/* SPDX-License-Identifier: Apache-2.0
 * validate.c - a service specification on its own, without looking at the cluster.
 *
 * Order and texts: SwarmKit manager/controlapi/service.go; clients match them. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/project/mount.h"
#include "common/rules/device.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/host_ip.h"
#include "common/rules/limit.h"
#include "common/rules/log_driver.h"
#include "common/rules/name.h"
#include "common/rules/plugin_name.h"
#include "common/rules/service/cron.h"
#include "manager/api/control/refusals.h"
#include "manager/api/control/templates.h"
#include "manager/https/policy/traefik.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/service/scheduler/preference.h"
#include "manager/view/predicates.h"
#include "manager/view/view.h"
#include "proto/data_mount.h"

#define INVALID "rpc error: code = InvalidArgument desc = "

/* Adds the gRPC prefix that Docker's clients expect to an error from common/rules. */
static int with_grpc_prefix(int r, struct sw_err *err)
{
    struct sw_err why = *err;

    return r < 0 ? sw_err_set(err, r, INVALID "%.450s", why.msg) : 0;
}

static int check_duration(int64_t ns, const char *what, struct sw_err *err)
{
    return with_grpc_prefix(sw_limit_duration(ns, what, err), err);
}

static int check_resources(const Swarm__V1__Resources *r, bool limits, struct sw_err *err)
{
    if (r == NULL)
        return 0;
    if (sw_limit_cpus(r->nano_cpus, err) < 0 || sw_limit_memory(r->memory_bytes, err) < 0 ||
        (limits && sw_limit_pids(r->pids, err) < 0))
        return with_grpc_prefix(err->code, err);
    return 0;
}

static int check_restart(const Swarm__V1__RestartPolicy *p, struct sw_err *err)
{
    int r = 0;

    if (p == NULL)
        return 0;
    if (p->delay_ns != NULL)
        r = check_duration(p->delay_ns->value, "TaskSpec: restart-delay", err);
    return r < 0 ? r : check_duration(p->window_ns, "TaskSpec: restart-window", err);
}

/* By the scheduler's own rules: a constraint that it cannot read would never match a node. */
static int check_placement(const Swarm__V1__Placement *p, struct sw_err *err)
{
    struct constraint_set set;
    struct sw_err why;

    for (size_t i = 0; p != NULL && i < p->n_constraints; i++) {
        if (constraint_parse(&p->constraints[i], 1, &set, &why) < 0)
            return sw_err_set(err, why.code == SW_E_INVALID ? SW_E_INTERNAL : why.code,
                              "rpc error: code = Unknown desc = %.200s", why.msg);
        constraint_fini(&set);
    }
    return 0;
}

static int check_volume(const Swarm__V1__Mount *m, struct sw_err *err)
{
    const char *o = data_mount_option(m, "o");
    bool type = data_mount_option(m, "type")[0] != '\0';
    bool device = data_mount_option(m, "device")[0] != '\0';

    if (device ? !type && strstr(o, "bind") == NULL : type || o[0] != '\0')
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "ContainerSpec: missing required option: \"%s\"",
                          device ? "type" : "device");
    return 0;
}

static int check_mounts(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    static const char *const absent[] = { [SWARM__V1__MOUNT__TYPE__NPIPE] = "npipe",
                                          [SWARM__V1__MOUNT__TYPE__CLUSTER] = "cluster",
                                          [SWARM__V1__MOUNT__TYPE__IMAGE] = "image" };
    const Swarm__V1__ContainerSpec *c = s->task->container;
    SW_CLEANUP(sw_map_fini) struct sw_map targets = { 0 };

    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (m->target[0] == '\0')
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "ContainerSpec: mount target must not be empty");
        if ((size_t)m->type < SW_ARRAY_LEN(absent) && absent[m->type] != NULL)
            return sw_err_set(err, SW_E_UNSUPPORTED,
                              "ContainerSpec: mounts of type %s are not supported by swarmd",
                              absent[m->type]);
        if (!sw_driver_is_plugin(m->volume_driver) && check_volume(m, err) < 0)
            return err->code;
        if (m->has_image_options && m->volume_subpath[0] != '\0')
            return sw_err_set(err, SW_E_UNSUPPORTED,
                              "ContainerSpec: ImageOptions is not supported by swarmd");
        if (sw_strmap_get(&targets, m->target) != NULL)
            return sw_err_set(err, SW_E_INVALID, INVALID "ContainerSpec: duplicate mount point: %s",
                              m->target);
        sw_strmap_set(&targets, m->target, c->mounts[i]);
    }
    return sw_project_check(c, err) < 0 ? with_grpc_prefix(err->code, err) : 0;
}

static int check_health(const Swarm__V1__HealthConfig *h, struct sw_err *err)
{
    const struct {
        const char *name;
        int64_t ns;
    } times[] = {
        { "Interval", h->interval_ns },
        { "Timeout", h->timeout_ns },
        { "StartPeriod", h->start_period_ns },
        { "StartInterval", h->start_interval_ns },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(times); i++) {
        if (sw_limit_health(times[i].ns, times[i].name, err) < 0)
            return with_grpc_prefix(err->code, err);
    }
    if (h->retries < 0)
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "ContainerSpec: Retries in HealthConfig cannot be negative");
    return 0;
}

static int check_target(const char *kind, const char *a, const Swarm__V1__FileTarget *at_a,
                        const char *b, const Swarm__V1__FileTarget *at_b, struct sw_err *err)
{
    if (at_a == NULL || at_b == NULL || strcmp(at_a->name, at_b->name) != 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      INVALID "%s references '%s' and '%s' have a conflicting target: '%s'", kind,
                      a, b, at_a->name);
}

/* Two secrets, or two configs, cannot have the same target path. */
static int check_targets(const Swarm__V1__ContainerSpec *c, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; i < c->n_secrets; i++) {
        for (size_t k = 0; r == 0 && k < i; k++)
            r = check_target("secret", c->secrets[k]->name, c->secrets[k]->file,
                             c->secrets[i]->name, c->secrets[i]->file, err);
    }
    for (size_t i = 0; i < c->n_configs; i++) {
        for (size_t k = 0; r == 0 && k < i; k++)
            r = check_target("config", c->configs[k]->name, c->configs[k]->file,
                             c->configs[i]->name, c->configs[i]->file, err);
    }
    return r;
}

/* ---- the checks of the individual parts ------------------------------------------------------ */

static int check_limits(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    const Swarm__V1__ResourceRequirements *r = s->task->resources;

    return r != NULL ? check_resources(r->limits, true, err) : 0;
}

static int check_reservations(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    const Swarm__V1__ResourceRequirements *r = s->task->resources;

    return r != NULL ? check_resources(r->reservations, false, err) : 0;
}

static int check_task(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    int r = check_restart(s->task->restart, err);

    return r == 0 ? check_placement(s->task->placement, err) : r;
}

static int check_image(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    const char *image = s->task->container->image;

    if (image[0] == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "ContainerSpec: image reference must be provided");
    if (!sw_name_is_image(image))
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "ContainerSpec: \"%s\" is not a valid repository/tag", image);
    return 0;
}

static int check_container(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = s->task->container;
    int r = 0;

    if (c->stop_grace_ns != NULL)
        r = check_duration(c->stop_grace_ns->value, "ContainerSpec: stop-grace-period", err);
    if (r == 0 && c->health != NULL)
        r = check_health(c->health, err);
    if (r == 0 && c->oom_score_adj != NULL &&
        (c->oom_score_adj->value < -1000 || c->oom_score_adj->value > 1000))
        r = sw_err_set(err, SW_E_INVALID,
                       INVALID "ContainerSpec: OomScoreAdj must be between -1000 and 1000");
    return r == 0 ? check_targets(c, err) : r;
}

static int check_update_config(const Swarm__V1__UpdateConfig *u, struct sw_err *err)
{
    int r;

    if (u == NULL)
        return 0;
    r = check_duration(u->delay_ns, "TaskSpec: update-delay", err);
    if (r == 0 && u->monitor_ns != NULL)
        r = check_duration(u->monitor_ns->value, "TaskSpec: update-monitor", err);
    if (r < 0)
        return r;
    if (sw_limit_ratio(u->max_failure_ratio, err) < 0)
        return with_grpc_prefix(err->code, err);
    return 0;
}

static int check_update(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    int r = check_update_config(s->update, err);

    return r == 0 ? check_update_config(s->rollback, err) : r;
}

static bool same_port(const Swarm__V1__PortConfig *a, const Swarm__V1__PortConfig *b)
{
    return a->published != 0 && a->published == b->published && a->protocol == b->protocol &&
           sw_host_ip_text_overlap(a->host_ip, b->host_ip);
}

static int check_endpoint(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    const Swarm__V1__EndpointSpec *e = s->endpoint;

    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];

        if (sw_limit_port(p->published, p->target, err) < 0)
            return with_grpc_prefix(err->code, err);
        if (e->mode == SWARM__V1__ENDPOINT_SPEC__MODE__DNSRR &&
            p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS)
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "EndpointSpec: port published with ingress mode can't be "
                                      "used with dnsrr mode");
        for (size_t k = 0; k < i; k++) {
            if (same_port(e->ports[k], p))
                return sw_err_set(err, SW_E_INVALID,
                                  INVALID "EndpointSpec: duplicate published ports provided");
        }
    }
    return 0;
}

static int check_mode(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    bool job = mode_is_job(s);

    if (job && s->update != NULL)
        return sw_err_set(err, SW_E_INVALID, INVALID "Jobs may not have an update config");
    if (mode_is_replicated(s))
        return with_grpc_prefix(sw_limit_replicas(s->replicated->replicas, err), err);
    if (mode_is_replicated_job(s))
        return with_grpc_prefix(sw_limit_concurrent(s->replicated_job->max_concurrent, err), err);
    return 0;
}

static int check_requirements(const Swarm__V1__ResourceRequirements *r, struct sw_err *err)
{
    if (r->swap_bytes != NULL &&
        (r->limits == NULL || r->limits->memory_bytes == 0 || r->swap_bytes->value < -1))
        return sw_err_set(err, SW_E_INVALID,
                          "SwapBytes must be -1 or more and requires a memory limit: %lld",
                          (long long)r->swap_bytes->value);
    for (size_t i = 0; r->reservations != NULL && i < r->reservations->n_generic; i++) {
        if (r->reservations->generic[i]->count < SW_GENERIC_ALL)
            return sw_err_set(
                err, SW_E_INVALID,
                "generic resource %.64s: the value must not be negative, except -1 for all",
                r->reservations->generic[i]->kind);
    }
    return 0;
}

static int check_mount(const Swarm__V1__Mount *m, struct sw_err *err)
{
    if (m->subpath_enabled && m->source[0] == '\0' && sw_project_mount_path(m) == NULL)
        return sw_err_set(err, SW_E_INVALID, "mount %.100s: Subpath needs a named volume",
                          m->target);
    if (m->tmpfs_options[0] != '\0' && m->type != SWARM__V1__MOUNT__TYPE__TMPFS)
        return sw_err_set(err, SW_E_INVALID, "mount %.100s: TmpfsOptions needs the type tmpfs",
                          m->target);
    return 0;
}

static int check_lines(const char *what, char *const *texts, size_t n, struct sw_err *err)
{
    return sw_name_lines(what, (const char *const *)texts, n, err);
}

/* Refuses values that no node could apply. */
static int unusable_fields_check(const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    const Swarm__V1__TaskSpec *t = spec->task;
    const Swarm__V1__ContainerSpec *c = t->container;

    if (t->resources != NULL && check_requirements(t->resources, err) < 0)
        return err->code;
    if (t->placement != NULL && t->placement->n_spread > PLACE_PREFERENCES_MAX)
        return sw_err_set(err, SW_E_INVALID, "a service can have at most %d placement preferences",
                          PLACE_PREFERENCES_MAX);
    for (size_t i = 0; i < t->n_networks; i++) {
        for (size_t k = 0; k < t->networks[i]->n_driver_opts; k++) {
            const Swarm__V1__Label *option = t->networks[i]->driver_opts[k];

            if (sw_endpoint_option_check(option->key, option->value, err) < 0)
                return sw_err_wrap(err, "DriverOpts");
        }
    }
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (check_mount(c->mounts[i], err) < 0)
            return err->code;
    }
    if (check_lines("host name", &c->hostname, 1, err) < 0 ||
        check_lines("extra host", c->hosts, c->n_hosts, err) < 0)
        return err->code;
    if (c->dns != NULL &&
        (check_lines("name server", c->dns->nameservers, c->dns->n_nameservers, err) < 0 ||
         check_lines("search domain", c->dns->search, c->dns->n_search, err) < 0 ||
         check_lines("resolver option", c->dns->options, c->dns->n_options, err) < 0))
        return err->code;
    return 0;
}

int control_check_log_driver(const Swarm__V1__LogDriver *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct sw_log_option *o = sw_calloc(d->n_options + 1, sizeof(*o));

    for (size_t i = 0; i < d->n_options; i++)
        o[i] = (struct sw_log_option){ d->options[i]->key, d->options[i]->value };
    return sw_log_driver_check(d->name, o, d->n_options, err);
}

static int check_log(const Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    const Swarm__V1__LogDriver *d = s->task->log_driver;

    return d != NULL && d->name[0] != '\0' ? with_grpc_prefix(control_check_log_driver(d, err), err)
                                           : 0;
}

/* The order matters: clients expect a particular error when several parts are invalid. */
static int (*const parts[])(const Swarm__V1__ServiceSpec *s, struct sw_err *err) = {
    check_endpoint,        check_mode,      check_limits,
    check_reservations,    check_task,      check_image,
    check_mounts,          check_container, templates_check_fields,
    check_update,          check_log,       templates_check_commands,
    unusable_fields_check, traefik_check,
};

/* @all: receives the error of each part; NULL to stop at the first. */
static int validate(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                    struct sw_strs *all, struct sw_err *err)
{
    if (spec->annotations == NULL || spec->annotations->name[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, INVALID "meta: name must be provided");
    if (spec->task == NULL || spec->task->container == NULL)
        return sw_err_set(err, SW_E_INVALID, INVALID "TaskSpec: missing runtime");
    if (sw_name_service(spec->annotations->name, err) < 0)
        return with_grpc_prefix(err->code, err);
    for (size_t i = 0; i < SW_ARRAY_LEN(parts); i++) {
        struct sw_err before = { 0 };

        if (parts[i](spec, err) == 0 || (all == NULL && was != NULL && parts[i](was, &before) < 0 &&
                                         strcmp(before.msg, err->msg) == 0))
            continue;
        if (all == NULL)
            return err->code;
        sw_strs_add(all, err->msg);
    }
    if (was != NULL && mode_is_job(was) && view_label(was->annotations, SW_CRON) != NULL &&
        view_label(spec->annotations, SW_CRON) == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "without its schedule, the job would run at once\n"
                          "  To suspend it, keep " SW_CRON " and run: swarm service stop %s\n"
                          "  To run it at every deploy, first run: swarm service rm %s",
                          spec->annotations->name, spec->annotations->name);
    return 0;
}

int control_validate_service(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                             struct sw_err *err)
{
    return validate(spec, was, NULL, err);
}

void control_list_invalid(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                          struct sw_strs *out)
{
    struct sw_err why;

    if (validate(spec, was, out, &why) < 0)
        sw_strs_add(out, why.msg);
}
