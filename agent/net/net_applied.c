/* SPDX-License-Identifier: Apache-2.0
 * net_applied.c - finds out when the tables received so far are in effect.
 *
 * The changes are flushed, and an empty job is queued behind them. When that job is done, the kernel
 * has the changes and they are queued for swarm-netd, which answers each piece after applying it. */
#include "agent/net/net_priv.h"

static void fence_done(struct net_job *j)
{
    j->net->applied.fences--;
    net_applied_check(j->net);
}

/* A swarm-netd that is not running answers no queries, and its successor gets the current tables. */
static bool netd_is_behind(const struct net_netd *d)
{
    return d->up &&
           (d->n_pieces > 0 || !sw_list_empty(&d->tables) || sw_timer_is_running(&d->retry));
}

void net_applied_check(struct net *net)
{
    struct net_applied *a = &net->applied;

    if (a->done == NULL || a->fences > 0 || net->closing || sw_timer_is_running(&net->repair) ||
        netd_is_behind(&net->netd))
        return;
    sw_steal(a->done)(a->arg);
}

void net_applied_again(struct net *net)
{
    if (net->applied.done == NULL || net->closing)
        return;
    net_flush_now(net);
    net->applied.fences++;
    net_job_submit(net, NULL, NULL, fence_done);
}

void net_when_applied(struct net *net, void (*done)(void *arg), void *arg)
{
    net->applied.done = done;
    net->applied.arg = arg;
    net_applied_again(net);
}
