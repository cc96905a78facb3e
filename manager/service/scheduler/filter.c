/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/filter.h"

#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/rules/host_ip.h"
#include "common/rules/plugin_name.h"
#include "manager/service/scheduler/policy/affinity.h"
#include "manager/service/scheduler/policy/node_group.h"
#include "manager/service/scheduler/shortage.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "manager/view/status.h"
#include "manager/volume/local_volume.h"

static const Swarm__V1__Node *node_of(const struct filter_run *f, uint32_t i)
{
    return f->nodes->rare[i].msg;
}

/* ---- availability and capacity --------------------------------------------------------------- */

static bool is_ready(const struct filter_run *f, uint32_t i)
{
    return f->nodes->ready[i];
}

static void describe_ready(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    const Swarm__V1__Node *n = node_of(f, i);

    if (node_reboot_is_planned(n))
        sw_buf_puts(out, "the node is being rebooted");
    else if (node_is_down(n))
        sw_buf_puts(out, "the node is down");
    else if (!node_is_ready(n))
        sw_buf_puts(out, "the node is not connected to the leader");
    else if (node_is_drained(n))
        sw_buf_puts(out, "the node is drained");
    else
        sw_buf_puts(out, "the node is paused");
}

static bool tasks_fit(const struct filter_run *f, uint32_t i)
{
    return f->nodes->active[i] < SCHED_NODE_TASKS_MAX;
}

static void describe_tasks(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    sw_buf_printf(out, "has %u tasks, and the limit is %u", f->nodes->active[i],
                  SCHED_NODE_TASKS_MAX);
}

static bool resources_fit(const struct filter_run *f, uint32_t i)
{
    const struct nodes *t = f->nodes;

    if (f->spec->cpu > 0 && t->total_cpu[i] - t->used_cpu[i] < f->spec->cpu)
        return false;
    if (f->spec->mem > 0 && t->total_mem[i] - t->used_mem[i] < f->spec->mem)
        return false;
    return nodes_generic_fits(t, i, f->spec);
}

static bool replicas_fit(const struct filter_run *f, uint32_t i)
{
    return f->spec->max_replicas == 0 || specs_count(f->svc, i) - f->gone < f->spec->max_replicas;
}

static void describe_replicas(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    sw_buf_printf(out, "has %u of the service's tasks, and the limit per node is %llu",
                  specs_count(f->svc, i), (unsigned long long)f->spec->max_replicas);
}

/* ---- plugins --------------------------------------------------------------------------------- */

struct plugin {
    const char *type;
    const char *name; /* NULL: no plugin */
};

static bool has_plugin(const Swarm__V1__Node *n, const char *type, const char *name)
{
    if (n->description == NULL)
        return false;
    for (size_t i = 0; i < n->description->n_plugins; i++) {
        const Swarm__V1__Plugin *p = n->description->plugins[i];

        if (strcasecmp(p->type, type) == 0 && (name == NULL || strcmp(p->name, name) == 0))
            return true;
    }
    return false;
}

static bool built_in_network(const char *driver)
{
    return driver[0] == '\0' || strcmp(driver, "overlay") == 0 || strcmp(driver, "bridge") == 0 ||
           strcmp(driver, "host") == 0 || strcmp(driver, "null") == 0;
}

/* True if @m only names a volume, and some node has it from a plugin. */
static bool implies_plugin(const struct filter_run *f, const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && !m->replicated &&
           m->volume_driver[0] == '\0' && m->n_volume_driver_opts == 0 &&
           plugin_volume_index_has(&f->nodes->plugin_volumes, m->source);
}

static struct plugin missing_plugin(const struct filter_run *f, const Swarm__V1__Node *n)
{
    const Swarm__V1__TaskSpec *t = f->spec->task;

    for (size_t i = 0; t->container != NULL && i < t->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = t->container->mounts[i];
        const Swarm__V1__NodeVolume *v =
            implies_plugin(f, m) ? local_volume_on(view_node(f->view, n->meta->key), m->source)
                                 : NULL;
        const char *driver = v != NULL ? v->driver : m->volume_driver;

        if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && !m->replicated &&
            sw_driver_is_plugin(driver) && !description_has_volume_plugin(n->description, driver))
            return (struct plugin){ "volume", driver };
    }
    for (size_t i = 0; i < t->n_networks; i++) {
        const Swarm__V1__Network *net = view_network(f->view, t->networks[i]->network);

        if (net != NULL && net->spec != NULL && !net->spec->node_local &&
            !built_in_network(net->spec->driver) && !has_plugin(n, "Network", net->spec->driver))
            return (struct plugin){ "network", net->spec->driver };
    }
    /* Log drivers are judged only where the node tells which ones it has. */
    if (t->log_driver != NULL && t->log_driver->name[0] != '\0' &&
        strcmp(t->log_driver->name, "none") != 0 && has_plugin(n, "Log", NULL) &&
        !has_plugin(n, "Log", t->log_driver->name))
        return (struct plugin){ "log", t->log_driver->name };
    return (struct plugin){ NULL, NULL };
}

static bool plugins_present(const struct filter_run *f, uint32_t i)
{
    return missing_plugin(f, node_of(f, i)).name == NULL;
}

static void describe_plugins(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    struct plugin p = missing_plugin(f, node_of(f, i));

    if (p.name != NULL)
        sw_buf_printf(out, "needs the %s driver %s", p.type, p.name);
}

static const char *missing_plugin_volume(const struct filter_run *f, uint32_t node)
{
    const Swarm__V1__ContainerSpec *c = f->spec->task->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (implies_plugin(f, c->mounts[i]) &&
            local_volume_on(view_node(f->view, f->nodes->rare[node].key), c->mounts[i]->source) ==
                NULL)
            return c->mounts[i]->source;
    }
    return NULL;
}

static bool plugin_volumes_present(const struct filter_run *f, uint32_t i)
{
    return missing_plugin_volume(f, i) == NULL;
}

static void describe_plugin_volumes(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    const char *name = missing_plugin_volume(f, i);

    if (name != NULL)
        sw_buf_printf(out, "lacks the volume %s, which a plugin provides on another node", name);
}

/* ---- placement ------------------------------------------------------------------------------- */

static bool constraints_fit(const struct filter_run *f, uint32_t i)
{
    return !f->spec->unsatisfiable && constraint_match(&f->spec->constraints, node_of(f, i));
}

static void describe_constraints(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    if (f->spec->unsatisfiable)
        sw_buf_puts(out, "a constraint of the service is invalid");
    else
        constraint_describe(&f->spec->constraints, f->spec->task->placement->constraints,
                            node_of(f, i), f->redact, out);
}

static bool platform_fits(const struct filter_run *f, uint32_t node)
{
    return constraint_match_platform(f->spec->task->placement, node_of(f, node));
}

static void describe_platform(const struct filter_run *f, uint32_t node, struct sw_buf *out)
{
    const Swarm__V1__NodeDescription *d = node_of(f, node)->description;
    const Swarm__V1__Placement *p = f->spec->task->placement;

    for (size_t i = 0; i < p->n_platforms; i++) {
        const Swarm__V1__Platform *w = p->platforms[i];

        sw_buf_printf(out, "%s%s/%s", i == 0 ? "needs " : " or ", w->os[0] != '\0' ? w->os : "*",
                      w->arch[0] != '\0' ? w->arch : "*");
    }
    if (d != NULL)
        sw_buf_printf(out, ", is %.64s/%.64s", d->os, d->arch);
}

/* ---- networks -------------------------------------------------------------------------------- */

static const Swarm__V1__Network *unsupported_network(const struct filter_run *f,
                                                     const Swarm__V1__Node *n)
{
    const Swarm__V1__TaskSpec *t = f->spec->task;

    for (size_t i = 0; i < t->n_networks; i++) {
        const Swarm__V1__Network *net = view_network(f->view, t->networks[i]->network);

        if (net != NULL && net->spec->ipv6 && (n->description == NULL || !n->description->ipv6))
            return net;
    }
    return NULL;
}

static bool networks_supported(const struct filter_run *f, uint32_t i)
{
    return unsupported_network(f, node_of(f, i)) == NULL;
}

static void describe_networks(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    const Swarm__V1__Network *net = unsupported_network(f, node_of(f, i));

    if (net != NULL)
        sw_buf_printf(out, "network %s needs IPv6, which the node does not support",
                      net->spec->annotations->name);
}

/* ---- host-mode ports ------------------------------------------------------------------------- */

static bool ports_free(const struct filter_run *f, uint32_t i)
{
    for (size_t k = 0; k < f->spec->n_host_ports; k++) {
        if (!nodes_port_free(f->nodes, i, &f->spec->host_ports[k]))
            return false;
    }
    return true;
}

static bool has_port(const struct view_task *t, const struct host_port *port)
{
    const Swarm__V1__EndpointSpec *e = NULL;

    if (status_ended(t->t) || status_state(t->t) < SWARM__V1__TASK_STATE__TASK_ASSIGNED ||
        view_task_spec(t, &e) == NULL)
        return false;
    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        const Swarm__V1__PortConfig *c = e->ports[i];

        if (c->mode == SWARM__V1__PORT_CONFIG__MODE__HOST &&
            ((uint32_t)c->protocol << 16 | c->published) == port->id &&
            sw_host_ip_overlap(sw_host_ip_of(c->host_ip), port->ip))
            return true;
    }
    return false;
}

/* Return: the service whose task has @port on node @i; NULL if it is not known. */
static const Swarm__V1__Annotations *port_user(const struct filter_run *f, uint32_t i,
                                               const struct host_port *port)
{
    node_each_task(t, view_node(f->view, f->nodes->rare[i].key))
    {
        if (has_port(t, port))
            return view_task_service(t);
    }
    return NULL;
}

static void describe_ports(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    static const char *const protocols[] = { "tcp", "udp", "sctp" };

    for (size_t k = 0; k < f->spec->n_host_ports; k++) {
        const struct host_port *port = &f->spec->host_ports[k];
        const Swarm__V1__Annotations *user;

        if (nodes_port_free(f->nodes, i, port))
            continue;
        user = port_user(f, i, port);
        sw_buf_printf(out, "port %u/%s is in use", port->id & 0xffff,
                      protocols[SW_MIN(port->id >> 16, SW_ARRAY_LEN(protocols) - 1)]);
        if (user != NULL)
            sw_buf_printf(out, " by service %s", user->name);
        return; /* the service may publish a range of thousands */
    }
}

/* ---- node problems --------------------------------------------------------------------------- */

static const Swarm__V1__NodeProblem *problem_of(const struct filter_run *f, uint32_t node)
{
    uint32_t prevents = f->nodes->rare[node].prevents;

    if (!f->spec->ingress && f->spec->task->n_networks == 0)
        prevents &= SWARM__V1__NODE_PROBLEM__PREVENTS__TASKS;
    if (prevents == 0)
        return NULL;
    return node_problem_for(f->view, f->nodes->rare[node].msg, f->spec->task, f->spec->ingress);
}

static bool has_no_problem(const struct filter_run *f, uint32_t i)
{
    return problem_of(f, i) == NULL;
}

static void describe_problem(const struct filter_run *f, uint32_t i, struct sw_buf *out)
{
    const Swarm__V1__NodeProblem *p = problem_of(f, i);

    if (p != NULL)
        sw_buf_printf(out, "%s: %s", p->kind, p->message);
}

static void count_problem(struct filter_run *f, const char *kind)
{
    bool first = f->refused[FILTER_PROBLEM] == 1;
    int order = first ? 0 : strcmp(kind, f->problem);

    f->other_problems = !first && (f->other_problems || order != 0);
    if (order <= 0)
        f->problem = kind;
}

/* ---- all filters ----------------------------------------------------------------------------- */

/* The summaries are those of SwarmKit manager/service/scheduler/filter.go, where it has the filter. */
const struct filter_type filter_types[FILTERS] = {
    [FILTER_READY] = { "availability", is_ready, describe_ready, NULL,
                       "is not available for new tasks" },
    [FILTER_TASKS] = { "task-limit", tasks_fit, describe_tasks, NULL,
                       "has reached its task limit" },
    [FILTER_RESOURCES] = { "resources", resources_fit, shortage_describe, "insufficient resources",
                           "has insufficient resources" },
    [FILTER_PLUGINS] = { "plugins", plugins_present, describe_plugins, "missing plugin",
                         "is missing a plugin" },
    [FILTER_PLUGIN_VOLUMES] = { "plugin-volumes", plugin_volumes_present, describe_plugin_volumes,
                                "missing plugin volume", "is missing the volume of a plugin" },
    [FILTER_CONSTRAINTS] = { "constraints", constraints_fit, describe_constraints,
                             "scheduling constraints not satisfied",
                             "is ruled out by the service's placement" },
    [FILTER_PLATFORM] = { "platform", platform_fits, describe_platform, "unsupported platform",
                          "is ruled out by the service's placement" },
    [FILTER_NETWORKS] = { "networks", networks_supported, describe_networks, "network needs IPv6",
                          "does not support a network of the service" },
    [FILTER_PROBLEM] = { "node-problem", has_no_problem, describe_problem, NULL, "has a problem" },
    [FILTER_HOST_PORT] = { "host-port", ports_free, describe_ports, "host-mode port already in use",
                           "has the host-mode port in use" },
    [FILTER_MAX_REPLICAS] = { "max-replicas", replicas_fit, describe_replicas, NULL,
                              "has no room beside the other replicas" },
    [FILTER_AFFINITY] = { "affinity", affinity_passes, affinity_describe, "affinity not satisfied",
                          "has no task of a service in its affinity" },
    [FILTER_ANTI_AFFINITY] = { "anti-affinity", anti_affinity_passes, anti_affinity_describe,
                               "anti-affinity not satisfied", "is excluded by an anti-affinity" },
    [FILTER_NODE_GROUP] = { "node-group", node_group_passes, node_group_describe,
                            "node group not present", "is not the node of its node group" },
};

bool filter_allows(const struct filter_run *f, uint32_t node)
{
    return constraints_fit(f, node) && platform_fits(f, node);
}

enum filter filter_refusal(const struct filter_run *f, uint32_t i)
{
    /* Unrolling turns the calls through the constant table into direct ones. */
#pragma GCC unroll 32
    for (unsigned which = 0; which < FILTERS; which++) {
        if (!filter_types[which].passes(f, i))
            return (enum filter)which;
    }
    return FILTERS;
}

bool filter_node(struct filter_run *f, uint32_t node)
{
    const Swarm__V1__NodeProblem *problem;
    enum filter r;

    if (f->nodes->rare[node].msg == NULL)
        return false; /* no such node any more: nothing to explain */
    r = filter_refusal(f, node);
    if (r == FILTERS)
        return true;
    f->refused[r]++;
    problem = r == FILTER_PROBLEM ? problem_of(f, node) : NULL;
    if (problem != NULL)
        count_problem(f, problem->kind);
    return false;
}

static void explain_one(const struct filter_run *f, enum filter which, struct sw_buf *out)
{
    unsigned n = f->refused[which];
    const char *noun = n == 1 ? "node" : "nodes";

    if (which == FILTER_READY)
        sw_buf_printf(out, "%u %s not available for new tasks", n, noun);
    else if (which == FILTER_TASKS)
        sw_buf_printf(out, "%u tasks, the most a node takes, on %u %s", SCHED_NODE_TASKS_MAX, n,
                      noun);
    else if (which == FILTER_PROBLEM)
        sw_buf_printf(out, "node problem on %u %s: %s%s", n, noun,
                      f->problem != NULL ? f->problem : "unknown",
                      f->other_problems ? " and others" : "");
    else if (which == FILTER_MAX_REPLICAS)
        sw_buf_puts(out, "max replicas per node limit exceed");
    else
        sw_buf_printf(out, "%s on %u %s", filter_types[which].summary, n, noun);
}

void filter_explain(const struct filter_run *f, struct sw_buf *out)
{
    bool told[FILTERS] = { false };
    bool any = false;

    sw_buf_puts(out, "no suitable node");
    for (;;) {
        enum filter most = FILTERS;

        for (unsigned i = 0; i < FILTERS; i++) {
            if (!told[i] && f->refused[i] > 0 &&
                (most == FILTERS || f->refused[i] > f->refused[most]))
                most = (enum filter)i;
        }
        if (most == FILTERS)
            break;
        told[most] = true;
        sw_buf_puts(out, any ? "; " : " (");
        explain_one(f, most, out);
        any = true;
    }
    if (any)
        sw_buf_putc(out, ')');
}
