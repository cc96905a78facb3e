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
#include "agent/cluster/diagnose/job.h"
#include "agent/cluster/diagnose/overlay.h"
#include "agent/net/kernel/vxlan_probe.h"
#include "agent/net/net_inspect.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/io/timer.h"
#include "common/io/work.h"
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

struct thread {
    struct diagnosis *d;
    struct sw_work *work; /* NULL unless it is running */
    json_t *(*json)(void *data);
};

struct diagnosis {
    struct uv_loop_s *loop;
    json_t *facts;
    diagnosis_done *done; /* NULL after the end */
    void *arg;
    unsigned missing; /* bits of enum part */
    struct sw_timer deadline;
    struct thread threads[PARTS];
    struct overlay_probe *overlay; /* NULL unless it is running */
    bool inspecting;               /* on_network() will be called */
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
    for (enum part part = 0; part < PARTS; part++)
        sw_work_abandon(d->threads[part].work);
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

static void on_job_done(void *arg, void *data, const struct sw_err *err)
{
    struct thread *t = arg;

    t->work = NULL;
    set_part(t->d, (enum part)(t - t->d->threads), err == NULL ? t->json(data) : NULL, err);
}

static void start_job(struct diagnosis *d, enum part part, struct part_job job)
{
    struct thread *t = &d->threads[part];
    const struct sw_work_ops ops = { .work = job.work,
                                     .done = on_job_done,
                                     .free = job.free,
                                     .data = job.data,
                                     .arg = t,
                                     .what = job.what };
    struct sw_err err;

    *t = (struct thread){ .d = d, .json = job.json };
    if (sw_work_start(&t->work, d->loop, &ops, &err) < 0) {
        job.free(job.data);
        set_part(d, part, NULL, &err);
    }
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

static int run_vxlan(void *probe, struct sw_err *err)
{
    (void)err;
    vxlan_probe_run(probe);
    return 0;
}

static json_t *vxlan_json(void *probe)
{
    const struct vxlan_probe *p = probe;
    json_t *paths = json_array();

    for (size_t i = 0; i < p->n_peers; i++)
        (void)json_array_append_new(paths,
                                    json_pack("{s:I,s:b}", "Key", (json_int_t)p->peers[i].node,
                                              "Answered", p->peers[i].answered));
    return json_pack("{s:o}", "Paths", paths);
}

static void free_vxlan(void *probe)
{
    vxlan_probe_free(probe);
}

/* @found is NULL if the inspection has failed with @err. */
static void use_inspection(struct diagnosis *d, struct net_inspection *found,
                           const struct sw_err *err)
{
    set_part(d, PART_NETWORK, found != NULL ? network_json(found) : NULL, err);
    if (found == NULL || found->vxlan == NULL)
        set_part(d, PART_VXLAN, NULL, found != NULL ? &found->vxlan_error : err);
    else
        start_job(d, PART_VXLAN,
                  (struct part_job){ run_vxlan, vxlan_json, free_vxlan, sw_steal(found->vxlan),
                                     "probe the unencrypted networks" });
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
    else
        start_job(d, PART_DETAILS, details_job(o->policy));
    start_job(d, PART_MACHINE, machine_job());
    start_job(d, PART_CONNECTIONS, connections_job(o->request));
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
