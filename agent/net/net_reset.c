/* SPDX-License-Identifier: Apache-2.0
 * net_reset.c - decides when a node counts as unreachable, and runs the jobs of kernel/reset.c.
 *
 * TCP survives a short outage, and a reset cannot be taken back. A node is therefore unreachable only
 * when it has stayed silent for some seconds after swarm-netd reported it.
 *
 * Its connections are reset only if the managers have also declared it down. That alone would
 * not be enough either, because a node whose swarmd has stopped still serves. */
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

#define UNREACHABLE_NS (5000 * SW_NS_PER_MS)
#define BATCH_NS       (20 * SW_NS_PER_MS) /* nodes that return together share a job */

/* A change of a node that the kernel half has not been told yet. */
struct node_change {
    struct sw_list link; /* net_reset.changes */
    uint64_t key;
    bool silent;
    int64_t due_ns; /* monotonic time at which to tell it */
};

struct reset_job {
    struct net_job job;
    struct sw_buf nodes; /* array of uint64_t: the unreachable ones, then those that are back */
    size_t n_unreachable, n_returned;
};

static void arm(struct net *net)
{
    struct net_reset *r = &net->reset;
    int64_t due_ns = SW_MIN(r->kernel_ns, r->changes_ns);

    if (due_ns != INT64_MAX && !r->running && !net->closing)
        sw_timer_start(&r->timer, (uint64_t)SW_MAX((due_ns - sw_mono_ns()) / SW_NS_PER_MS + 1, 0));
}

void net_reset_node(struct net *net, uint64_t key, bool silent)
{
    struct net_reset *r = &net->reset;
    struct node_change *n = sw_map_get(&r->nodes, key);

    if (n == NULL) {
        n = sw_calloc(1, sizeof(*n));
        sw_map_set(&r->nodes, key, n);
        n->key = key;
        sw_list_init(&n->link);
    }
    n->silent = silent;
    n->due_ns = sw_mono_ns() + (silent ? UNREACHABLE_NS : 0);
    sw_list_del(&n->link);
    sw_list_push_back(&r->changes, &n->link);
    r->changes_ns = SW_MIN(r->changes_ns, n->due_ns + BATCH_NS);
    arm(net);
}

/* Appends the nodes whose change to @silent is due. Return: their number. */
static size_t take_changes(struct net_reset *r, bool silent, struct sw_buf *out)
{
    const int64_t now_ns = sw_mono_ns();
    size_t count = 0;

    sw_list_each_safe(l, &r->changes)
    {
        struct node_change *n = sw_list_entry(l, struct node_change, link);

        if (n->silent != silent)
            continue;
        if (n->due_ns <= now_ns)
            sw_buf_add(out, &n->key, sizeof(n->key));
        if (n->due_ns > now_ns || sw_buf_failed(out)) {
            r->changes_ns = SW_MIN(r->changes_ns, SW_MAX(n->due_ns, now_ns) + BATCH_NS);
            continue;
        }
        count++;
        sw_list_del(l);
        sw_free(sw_map_del(&r->nodes, n->key));
    }
    return count;
}

static void reset_run(struct net_job *j)
{
    struct reset_job *r = (struct reset_job *)j;

    if (r->nodes.len > 0)
        j->result = kern_reset_nodes(j->net->kern, (const void *)r->nodes.data, r->n_unreachable,
                                     r->n_returned, &j->err);
    kern_reset_run(j->net->kern);
}

static void reset_done(struct net_job *j)
{
    struct net *net = j->net;

    sw_buf_fini(&((struct reset_job *)j)->nodes);
    net->reset.running = false;
    arm(net);
}

static void reset_fire(void *arg)
{
    struct net *net = arg;
    struct net_reset *r = &net->reset;
    struct reset_job *j;

    if (net->closing)
        return;
    j = sw_calloc(1, sizeof(*j));
    r->changes_ns = INT64_MAX;
    j->n_unreachable = take_changes(r, true, &j->nodes);
    j->n_returned = take_changes(r, false, &j->nodes);
    r->running = true;
    j->job.failure = "connections not reset";
    net_job_submit(net, &j->job, reset_run, reset_done);
}

void net_reset_after_job(struct net *net)
{
    net->reset.kernel_ns = kern_reset_due_ns(net->kern);
    arm(net);
}

void net_reset_forget(struct net *net)
{
    struct node_change *n;

    for (size_t it = 0; (n = sw_map_next(&net->reset.nodes, &it)) != NULL;)
        sw_free(n);
    sw_map_fini(&net->reset.nodes);
    sw_list_init(&net->reset.changes);
    net->reset.changes_ns = net->reset.kernel_ns = INT64_MAX;
    sw_timer_stop(&net->reset.timer);
}

void net_reset_init(struct net *net)
{
    sw_timer_init(&net->reset.timer, net->loop, reset_fire, net);
    net_reset_forget(net);
}
