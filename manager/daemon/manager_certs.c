/* SPDX-License-Identifier: Apache-2.0
 * manager_certs.c - connect manager/https/acme to Raft and the node agents. */
#include "manager/daemon/manager_priv.h"

static bool is_leader(void *arg)
{
    return ((struct manager *)arg)->leading;
}

void manager_certs_new(struct manager *m)
{
    const struct cert_loop_options o = { .loop = m->loop,
                                         .view = m->view,
                                         .proposer = m->proposer,
                                         .is_leader = is_leader,
                                         .conns = &m->conns,
                                         .arg = m };

    m->certs = cert_loop_new(&o);
}
