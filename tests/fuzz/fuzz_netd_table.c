/* SPDX-License-Identifier: Apache-2.0
 * Tables and keys as they come from managers: a NetdRequest with any content that
 * pb_unpack() accepts, because swarmd decodes them before it passes them on. */
// uses: agent_netd
#include <stdlib.h>

#include "agent/net/netd/dns/names.h"
#include "agent/net/netd/keyring.h"
#include "agent/net/netd/owners.h"
#include "proto/pb.h"
#include "swarm/v1/netd.pb-c.h"
#include "tests/unit/agent/net/netd/networks.h"

static void on_retire(void *ctx, struct netd_garbage *g)
{
    (void)ctx;
    g->free(g);
}

static void on_no_key(void *ctx, uint64_t node, const char *text)
{
    (void)ctx;
    (void)node;
    (void)text;
}

/* The second time, the difference replaces and removes what the first has added. */
static void change_table(const Swarm__V1__NetworkTableDiff *diff)
{
    struct dns_names *names = dns_names_empty(diff->settings);
    struct netd_owners *owners = netd_owners_new(diff->settings);

    for (int i = 0; i < 2; i++) {
        struct vtep_net *published = netd_owners_share(owners);

        if (dns_names_change(names, diff) < 0 || netd_owners_change(owners, diff) < 0)
            abort();
        vtep_net_unref(published);
    }
    dns_names_free(names);
    netd_owners_free(owners);
}

static void change_peers(struct netd_keyring *k, const Swarm__V1__NetdChangePeers *m)
{
    struct sw_err err;

    for (int i = 0; i < 2; i++) {
        struct vtep_table *t = vtep_table_new(0);

        (void)netd_keyring_change_peers(k, m, i, &err);
        if (netd_keyring_fill(k, t) < 0)
            abort();
        vtep_table_free(t);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct netd_keyring_hooks hooks = { NULL, on_retire, on_no_key };
    Swarm__V1__NetdRequest *m = NULL;
    struct netd_keyring *k = NULL;
    struct dns_names *d = NULL;
    uint8_t key[32];
    struct sw_err err;

    if (pb_unpack(&swarm__v1__netd_request__descriptor, data, size, &m, &err) < 0)
        return 0;
    if (sw_aead_init(&err) < 0)
        abort();
    if (m->what_case == SWARM__V1__NETD_REQUEST__WHAT_SET_TABLE) {
        if (dns_names_new(&d, m->set_table, &err) == 0)
            dns_names_free(d);
    } else if (m->what_case == SWARM__V1__NETD_REQUEST__WHAT_CHANGE_TABLE) {
        if (m->change_table->settings != NULL)
            change_table(m->change_table);
    } else if (m->what_case == SWARM__V1__NETD_REQUEST__WHAT_CHANGE_PEERS) {
        if (netd_keyring_new(&k, 2, &hooks, &err) < 0)
            abort();
        (void)netd_keyring_make(k, 1, key, &err);
        change_peers(k, m->change_peers);
        netd_keyring_free(k);
    }
    pb_free(m);
    return 0;
}
