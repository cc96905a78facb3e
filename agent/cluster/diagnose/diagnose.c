/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Four parts are collected concurrently: "Machine" and "Connections" on threads of
 * their own, "Network" in a job of agent/net, and "Overlay" by swarm-netd. "VXLAN" follows
 * "Network", on a thread. "Details" has a thread too, if it is requested.
 *
 * The diagnosis ends when all have arrived, at the deadline, or when it is
 * cancelled. A job of agent/net cannot be cancelled, so the structure is freed only after that job
 * is done too. */
#include "agent/cluster/diagnose/diagnose.h"

#include "agent/base/problem/problem.h"
#include "agent/cluster/diagnose/connections.h"
#include "agent/cluster/diagnose/details.h"
#include "agent/cluster/diagnose/machine.h"
#include "agent/cluster/diagnose/overlay.h"
#include "agent/cluster/diagnose/vxlan.h"
#include "agent/net/net_inspect.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/io/timer.h"
#include "proto/pb.h"

#define RUNNING_MAX 8u /* each takes up to four threads and two processes */

enum part {
    PART_MACHINE,
    PART_CONNECTIONS,
    PART_NETWORK,
    PART_OVERLAY,
    PART_VXLAN,
    PART_DETAILS,
    PARTS
};

static const char *const part_names[PARTS] = { "Machine", "Connections", "Network",
                                               "Overlay", "VXLAN",       "Details" };

struct diagnosis {
    struct uv_loop_s *loop;
    json_t *facts;
    diagnosis_done *done; /* NULL after the end */
    void *arg;
    unsigned missing; /* bits of enum part */
    struct sw_timer deadline;
    struct sw_work *machine; /* these five are NULL unless they are running */
    struct sw_work *connections;
    struct sw_work *vxlan;
    struct sw_work *details;
    struct overlay_probe *overlay;
    bool inspecting; /* on_network() will be called */
};

static unsigned running;

json_t *diagnosis_text(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);

    sw_text_repair(copy);
    return json_string(copy);
}

static void release(struct diagnosis *d)
{
    if (d->done != NULL || d->inspecting)
        return;
    running--;
    sw_free(d);
}

void diagnosis_cancel(struct diagnosis *d)
{
    d->done = NULL;
    sw_timer_fini(&d->deadline);
    sw_work_abandon(d->machine);
    sw_work_abandon(d->connections);
    sw_work_abandon(d->vxlan);
    sw_work_abandon(d->details);
    overlay_probe_cancel(d->overlay);
    json_decref(d->facts);
    release(d);
}

/* Takes ownership of @value. If it is NULL, the part has failed with @err. */
static void set_part(struct diagnosis *d, enum part part, json_t *value, const struct sw_err *err)
{
    if (value == NULL)
        value =
            json_pack("{s:o}", "Error",
                      diagnosis_text(err != NULL && err->code < 0 ? err->msg : "out of memory"));
    (void)json_object_set_new(d->facts, part_names[part], value);
    d->missing &= ~SW_BIT(part);
    if (d->missing == 0)
        sw_timer_start(&d->deadline, 0);
}

/* A problem is still reported to the leader for a while after its cause is gone. Here it is left
 * out at once, so that the user sees the effect of a fix. */
static json_t *problems_json(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    json_t *list;

    problem_describe(d);
    list = json_array();
    for (size_t i = 0; i < d->n_problems; i++) {
        const Swarm__V1__NodeProblem *p = d->problems[i];

        if (problem_is_set(p->kind, p->network))
            (void)json_array_append_new(list, json_pack("{s:s,s:o}", "Kind", p->kind, "Message",
                                                        diagnosis_text(p->message)));
    }
    return list;
}

static void on_deadline(void *arg)
{
    struct diagnosis *d = arg;
    struct sw_err late;

    (void)sw_err_set(&late, SW_E_DEADLINE, "no result within %d s", DIAGNOSIS_DEADLINE_MS / 1000);
    for (enum part part = 0; part < PARTS; part++)
        if (d->missing & SW_BIT(part))
            set_part(d, part, NULL, &late);
    (void)json_object_set_new(d->facts, "Problems", problems_json());
    d->done(d->arg, d->facts);
    diagnosis_cancel(d);
}

static void on_machine(void *arg, void *data, const struct sw_err *err)
{
    struct diagnosis *d = arg;

    d->machine = NULL;
    set_part(d, PART_MACHINE, err == NULL ? machine_json(data) : NULL, err);
}

static void on_connections(void *arg, void *data, const struct sw_err *err)
{
    struct diagnosis *d = arg;

    d->connections = NULL;
    set_part(d, PART_CONNECTIONS, err == NULL ? connections_json(data) : NULL, err);
}

static void on_details(void *arg, void *data, const struct sw_err *err)
{
    struct diagnosis *d = arg;

    d->details = NULL;
    set_part(d, PART_DETAILS, err == NULL ? details_json(data) : NULL, err);
}

static void on_overlay(void *arg, json_t *overlay, const struct sw_err *err)
{
    struct diagnosis *d = arg;

    d->overlay = NULL;
    set_part(d, PART_OVERLAY, overlay, err);
}

static json_t *network_json(const struct net_inspection *n)
{
    json_t *chains = json_array();

    for (size_t i = 0; i < n->firewall.n; i++) {
        const struct firewall_chain *c = &n->firewall.chains[i];

        (void)json_array_append_new(
            chains, json_pack("{s:s,s:s,s:s,s:o,s:o,s:b}", "Hook", c->hook, "Tool", c->tool,
                              "Family", c->family, "Table", diagnosis_text(c->table), "Name",
                              diagnosis_text(c->name), "MayAccept", c->may_accept));
    }
    return json_pack("{s:i,s:b,s:b,s:b,s:o}", "DataPort", n->data_port, "BehindNAT", n->behind_nat,
                     "Unencrypted", n->has_unencrypted, "ForwardingOff", n->firewall.forwarding_off,
                     "Chains", chains);
}

static void on_vxlan(void *arg, void *data, const struct sw_err *err)
{
    struct diagnosis *d = arg;

    d->vxlan = NULL;
    set_part(d, PART_VXLAN, err == NULL ? vxlan_json(data) : NULL, err);
}

/* @found is NULL if the inspection has failed with @err. */
static void use_inspection(struct diagnosis *d, struct net_inspection *found,
                           const struct sw_err *err)
{
    struct sw_err why;

    set_part(d, PART_NETWORK, found != NULL ? network_json(found) : NULL, err);
    if (found == NULL || found->vxlan == NULL)
        set_part(d, PART_VXLAN, NULL, found != NULL ? &found->vxlan_error : err);
    else if (vxlan_start(&d->vxlan, d->loop, sw_steal(found->vxlan), on_vxlan, d, &why) < 0)
        set_part(d, PART_VXLAN, NULL, &why);
}

static void on_network(void *arg, struct net_inspection *found, const struct sw_err *err)
{
    struct diagnosis *d = arg;

    d->inspecting = false;
    if (d->done != NULL)
        use_inspection(d, found, err);
    release(d);
}

static void start_parts(struct diagnosis *d, const struct diagnosis_options *o)
{
    const struct overlay_probe_options overlay = { o->loop, o->net, o->request, on_overlay, d };
    struct sw_err err;

    if (!o->request->details)
        d->missing &= ~SW_BIT(PART_DETAILS);
    else if (details_start(&d->details, o->loop, o->policy, on_details, d, &err) < 0)
        set_part(d, PART_DETAILS, NULL, &err);
    if (machine_start(&d->machine, o->loop, on_machine, d, &err) < 0)
        set_part(d, PART_MACHINE, NULL, &err);
    if (connections_start(&d->connections, o->loop, o->request, on_connections, d, &err) < 0)
        set_part(d, PART_CONNECTIONS, NULL, &err);
    d->inspecting = true;
    net_inspect(o->net, on_network, d);
    if (overlay_probe_start(&d->overlay, &overlay, &err) < 0)
        set_part(d, PART_OVERLAY, NULL, &err);
}

int diagnosis_start(struct diagnosis **out, const struct diagnosis_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct diagnosis *d = NULL;

    if (running == RUNNING_MAX)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%u other diagnoses are running on the node",
                          running);
    d = sw_calloc(1, sizeof(*d));
    sw_timer_init(&d->deadline, o->loop, on_deadline, d);
    running++;
    d->loop = o->loop;
    d->facts = json_incref(o->facts);
    d->done = o->done;
    d->arg = o->arg;
    d->missing = SW_BIT(PARTS) - 1;
    sw_timer_start(&d->deadline, DIAGNOSIS_DEADLINE_MS);
    start_parts(d, o);
    *out = sw_steal(d);
    return 0;
}
