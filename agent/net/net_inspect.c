/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/net_inspect.h"

#include "agent/net/kernel/vxlan_probe.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"

struct inspect_job {
    struct net_job job;
    struct net_inspection found;
    net_inspect_done *done;
    void *arg;
};

static void inspect_run(struct net_job *j)
{
    struct inspect_job *i = (struct inspect_job *)j;

    j->result = kern_firewall_inspect(j->net->kern, &i->found.firewall, &j->err);
    if (j->result == 0)
        (void)vxlan_probe_new(&i->found.vxlan, j->net->kern, &i->found.vxlan_error);
}

static void inspect_done(struct net_job *j)
{
    struct inspect_job *i = (struct inspect_job *)j;

    i->done(i->arg, j->result == 0 ? &i->found : NULL, &j->err);
    vxlan_probe_free(i->found.vxlan);
}

void net_inspect(struct net *net, net_inspect_done *done, void *arg)
{
    struct inspect_job *i = sw_calloc(1, sizeof(*i));
    const struct net_table *t;

    i->done = done;
    i->arg = arg;
    i->found.data_port = net->data_addr != NULL ? net->data_port : 0;
    i->found.behind_nat = net->netd.nat_addr.len != 0;
    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        i->found.has_unencrypted |= !t->msg->encrypted && t->msg->local == NULL;
    net_job_submit(net, &i->job, inspect_run, inspect_done);
}
