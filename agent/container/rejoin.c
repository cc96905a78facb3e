/* SPDX-License-Identifier: Apache-2.0
 * rejoin.c - attaches a running container again if net_readopt() could not adopt its network.
 *
 * The remains of its interfaces have been removed by then, so it would be reported as running but
 * be unreachable. A new attach usually works, because the managers have sent the network tables in
 * the meantime. After TRIES failures the owner's broken() is called. */
#include <stdio.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/publish.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define TRIES    3
#define PAUSE_MS 1000

struct ctr_rejoin {
    struct sw_timer next;
    unsigned tries;
};

void ctr_rejoin_stop(struct ctr *ctr)
{
    if (ctr->rejoin == NULL)
        return;
    sw_timer_fini(&ctr->rejoin->next);
    sw_free(ctr->rejoin);
    ctr->rejoin = NULL;
}

static void failed(struct ctr *ctr, const struct sw_err *err)
{
    char why[SW_ERR_MSG_MAX];

    log_warn("network of container=%.12s cannot be attached again: %s", ctr->id, err->msg);
    if (++ctr->rejoin->tries < TRIES) {
        sw_timer_start(&ctr->rejoin->next, PAUSE_MS);
        return;
    }
    ctr_rejoin_stop(ctr);
    (void)snprintf(why, sizeof(why), "network lost when the node agent restarted: %.200s",
                   err->msg);
    if (ctr->ops->broken != NULL)
        ctr->ops->broken(ctr->arg, why);
}

static void succeeded(struct ctr *ctr, const struct net_result *r)
{
    struct sw_err local;

    /* The address behind published ports may be another one. */
    if (container_set_hosts(ctr->container, r->hosts, &local) < 0)
        log_warn("hosts of container=%.12s: %s", ctr->id, local.msg);
    publish_moved(ctr->container, r);
    /* A randomly chosen port may have been taken and replaced. */
    ctr_save_ports(ctr, r);
    log_info("network attached again container=%.12s", ctr->id);
    ctr_rejoin_stop(ctr);
}

static void on_attached(void *arg, const struct net_result *r, const struct sw_err *err)
{
    struct ctr *ctr = arg;

    if (ctr->network == CTR_NETWORK_ATTACHING)
        ctr->network = err->code == 0 ? CTR_NETWORK_ATTACHED : CTR_NETWORK_LOST;
    /* ctr->rejoin is NULL if the container has been stopped, has exited or was freed. */
    if (ctr->rejoin != NULL && err->code != 0)
        failed(ctr, err);
    else if (ctr->rejoin != NULL)
        succeeded(ctr, r);
    ctr_connects_resume(ctr);
    ctr_unref(ctr);
}

static void on_next(void *arg)
{
    struct ctr *ctr = arg;
    struct ctr_attach a;
    struct sw_err err;

    ctr_attach_current(ctr, &a);
    a.a.again = true;
    for (size_t i = 0; i < a.a.n_ports; i++)
        a.ports[i].held = true; /* the shim still listens on the IPv6 sockets */
    if (net_attach(ctr->table->o.net, &a.a, on_attached, ctr, &err) == 0) {
        ctr->network = CTR_NETWORK_ATTACHING;
        ctr_ref(ctr);
    } else {
        failed(ctr, &err);
    }
    ctr_attach_fini(&a);
}

void ctr_rejoin_start(struct ctr *ctr)
{
    struct ctr_rejoin *j = sw_calloc(1, sizeof(*j));

    sw_timer_init(&j->next, ctr->table->o.loop, on_next, ctr);
    ctr->rejoin = j;
    sw_timer_start(&j->next, 0);
}
