/* SPDX-License-Identifier: Apache-2.0
 * policy.c - see policy.h. */
#include "tests/sim/system/volume/policy.h"

#include <stdlib.h>
#include <string.h>

#define HOSTS_MAX      8
#define FOREVER        INT64_MAX
#define CLOCK_ERROR_NS SIM_S(40) /* as in faults.c */

struct service_state {
    int64_t wait_ns;
    bool leaves_in_drain;
    host_set excluded;
    bool had_constraint[1 << HOSTS_MAX]; /* by the hosts that it excludes */
    bool is_restored;                    /* it had the last added constraint before */
};

struct state {
    const struct state *previous;
    uint64_t index;
    host_set reported;  /* its latest node has had a session since the restore */
    host_set available; /* its latest node is ready and active */
    host_set members, up, drained, managers; /* after a rejoin: by any node of the host */
    int64_t down_since_ns[HOSTS_MAX];
    uint64_t latest_node[HOSTS_MAX];
    struct service_state services[DATA_SERVICES];
};

static const struct state initial;
static const struct state *latest = &initial;
static host_set managers_at_backup;

static unsigned host_named(const char *name)
{
    for (unsigned i = 0; i < cluster.n_nodes && i < HOSTS_MAX; i++) {
        if (strcmp(cluster.nodes[i]->host.name, name) == 0)
            return i;
    }
    sim_fail("unknown host %s", name);
}

const struct node *policy_host_of(const struct view_node *n)
{
    return cluster.nodes[host_named(n->n->description->hostname)];
}

host_set policy_excluded(const Swarm__V1__TaskSpec *spec)
{
    const char *operation;
    host_set named;

    if (spec == NULL || spec->placement == NULL || spec->placement->n_constraints == 0)
        return 0;
    operation = spec->placement->constraints[0] + strlen("node.hostname");
    named = SW_BIT(host_named(operation + 2));
    return operation[0] == '!' ? named : (SW_BIT(HOSTS_MAX) - 1) & ~named;
}

static void record_node(struct state *s, const Swarm__V1__Node *n)
{
    unsigned host = host_named(n->description->hostname);

    /* If its latest node was removed, the entries from before a rejoin do not count. */
    s->latest_node[host] = SW_MAX(s->latest_node[host], n->meta->key);
    if (n->meta->key == s->latest_node[host])
        s->members |= SW_BIT(host);
    if (n->meta->key == s->latest_node[host] && n->status->restored_ns != 0)
        s->reported |= SW_BIT(host);
    if (n->meta->key == s->latest_node[host] &&
        n->status->state == SWARM__V1__NODE_STATE__NODE_READY &&
        n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE)
        s->available |= SW_BIT(host);
    if (n->role == SWARM__V1__NODE_ROLE__MANAGER)
        s->managers |= SW_BIT(host);
    if (n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN)
        s->drained |= SW_BIT(host);
    if (n->status->state != SWARM__V1__NODE_STATE__NODE_DOWN)
        s->up |= SW_BIT(host);
    else if (s->down_since_ns[host] == 0 || (int64_t)n->status->since_ns < s->down_since_ns[host])
        s->down_since_ns[host] = (int64_t)n->status->since_ns;
    /* After a restore, an earlier node of the host may be declared down later than this one. */
    if (n->meta->key == s->latest_node[host] &&
        n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN)
        s->up &= ~SW_BIT(host);
}

/* Return: true if it has got a new constraint. */
static bool record_service(struct service_state *s, const struct view_service *service)
{
    const char *label = view_label(service->s->spec->annotations, "swarm.lost-volume");
    const char *drain = view_label(service->s->spec->annotations, "swarm.drain-volume");
    const struct service_state before = *s;

    if (label == NULL || strcmp(label, "wait") == 0)
        s->wait_ns = FOREVER;
    else /* "new" gives 0 */
        s->wait_ns = SIM_S(strtol(label, NULL, 10));
    s->leaves_in_drain = drain != NULL ? strcmp(drain, "leave") == 0 : s->wait_ns == 0;
    s->excluded = policy_excluded(service->s->spec->task);
    if (s->excluded != before.excluded || s->wait_ns != before.wait_ns)
        sim_note("  service %s: lost-volume=%s excluded=%#x", service->o->name,
                 label != NULL ? label : "", s->excluded);
    if (s->excluded == before.excluded || s->excluded == 0)
        return false;
    s->is_restored = s->had_constraint[s->excluded];
    s->had_constraint[s->excluded] = true;
    return !s->is_restored;
}

unsigned policy_record(void)
{
    struct state *s = sim_alloc(sizeof(*s));
    unsigned constrained = 0;

    s->previous = latest;
    memcpy(s->latest_node, latest->latest_node, sizeof(s->latest_node));
    s->index = view_index(cluster.committed);
    sw_list_each(l, view_list(cluster.committed, VIEW_NODE))
        record_node(s, sw_list_entry(l, struct view_object, link)->msg);
    for (size_t i = 0; i < DATA_SERVICES; i++) {
        const struct view_service *service = data_service_object(&data_services[i]);

        s->services[i] = latest->services[i];
        if (service != NULL && record_service(&s->services[i], service))
            constrained |= SW_BIT(i);
    }
    latest = s;
    return constrained;
}

static const struct state *state_at(uint64_t index)
{
    const struct state *s = latest;

    while (s->index > index)
        s = s->previous;
    return s;
}

void policy_rewind(uint64_t index)
{
    latest = state_at(index);
    managers_at_backup = latest->managers;
}

struct permission policy_permission(const struct data_service *d, const Swarm__V1__TaskSpec *spec)
{
    const struct state *s = state_at(cluster.decided_index);
    const struct service_state *service = &s->services[d - data_services];
    struct permission p = { .excluded = policy_excluded(spec) };
    int64_t now_ns = host_wall_ns(NULL);

    if (service->wait_ns != FOREVER && sim.now_ns - cluster.restored_ns >= service->wait_ns)
        p.if_unknown = ~s->reported;
    else if (service->wait_ns != FOREVER)
        p.if_unknown = ~s->members;
    p.if_unknown |= ~s->reported & ~(s->members | managers_at_backup);
    if (service->wait_ns == FOREVER || d->read_only)
        return p;
    if ((cluster.plan.faults & SW_BIT(FAULT_CLOCK)) != 0)
        now_ns += CLOCK_ERROR_NS;
    p.always = ~s->members | (service->leaves_in_drain ? s->drained : 0);
    for (unsigned i = 0; i < HOSTS_MAX; i++) {
        if ((s->up & SW_BIT(i)) == 0 && now_ns - s->down_since_ns[i] >= service->wait_ns)
            p.always |= SW_BIT(i);
    }
    if (service->wait_ns == 0 || (service->leaves_in_drain && !service->is_restored))
        p.always |= p.excluded;
    p.if_left = ~s->available | p.excluded; /* otherwise the task returns to that copy */
    p.if_separated = service->wait_ns == 0;
    p.to_return = service->leaves_in_drain ? p.excluded : 0;
    p.if_missing = cluster.restored_ns != 0 && sim.now_ns - cluster.restored_ns >= service->wait_ns;
    return p;
}
