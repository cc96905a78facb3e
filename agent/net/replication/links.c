/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/replication/links.h"

#include "agent/net/net_priv.h"
#include "common/base/alloc.h"

struct links_job {
    struct net_job job;
    size_t n;
    struct net_replication_link links[];
};

static void links_run(struct net_job *j)
{
    const struct links_job *l = (const struct links_job *)j;

    j->result = kern_replication_set(j->net->kern, l->links, l->n, &j->err);
}

void net_set_replication_links(struct net *net, const struct net_replication_link *links, size_t n)
{
    struct links_job *l = sw_calloc(1, sizeof(*l) + n * sizeof(*links));

    for (; l->n < n; l->n++)
        l->links[l->n] = links[l->n];
    l->job.failure = "cannot install the rules of replicated volumes";
    net_job_submit(net, &l->job, links_run, NULL);
}
