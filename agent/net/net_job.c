/* SPDX-License-Identifier: Apache-2.0
 * net_job.c - one job at a time on a worker thread.
 *
 * Order is that of submission. Between run() and done() the loop touches neither the job nor the
 * kernel half. */
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/io/work.h"

static void job_start(struct net *net);

static void job_work(void *arg)
{
    struct net *net = arg;

    if (net->running->run != NULL)
        net->running->run(net->running);
}

static void job_after(void *arg)
{
    struct net *net = arg;
    struct net_job *j = net->running;

    net->running = NULL;
    net->stat_netlink = net->kern->node.changes + net->kern->over.changes;
    net->stat_nft = net->kern->nft_runs;
    net_reset_after_job(net);
    net_ports_after_job(net);
    net_watch_after_job(net);
    job_start(net);
    if (j->result < 0 && j->failure != NULL)
        net_failed(net, j->failure, &j->err);
    if (j->done != NULL)
        j->done(j);
    if (j != net->running && sw_list_empty(&j->link)) /* unless done() has submitted it again */
        sw_free(j);
    net_idle(net);
}

static void job_start(struct net *net)
{
    struct sw_list *l;

    if (net->running != NULL)
        return;
    l = sw_list_pop_front(&net->jobs);
    if (l == NULL)
        return;
    net->running = sw_list_entry(l, struct net_job, link);
    sw_work_queue(net->loop, SW_WORK_SHORT, job_work, job_after, net);
}

void net_job_submit(struct net *net, struct net_job *j, net_job_fn run, net_job_fn done)
{
    if (j == NULL)
        j = sw_calloc(1, sizeof(*j));
    j->net = net;
    j->run = run;
    j->done = done;
    j->result = 0;
    j->err.code = 0;
    sw_list_push_back(&net->jobs, &j->link);
    job_start(net);
}
