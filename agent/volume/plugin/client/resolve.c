/* SPDX-License-Identifier: Apache-2.0
 * resolve.c - look up the host name in a spec file before each handshake. If it has several addresses,
 * each attempt uses the next one. */
#include <netdb.h>

#include "agent/volume/plugin/client/plugin_priv.h"
#include "common/base/alloc.h"

#define DEADLINE_MS 30000

struct lookup {
    struct sw_hostport name;
    unsigned attempt;
    struct sockaddr_storage found;
};

static int look_up(void *data, struct sw_err *err)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct lookup *l = data;
    struct addrinfo *list;
    const struct addrinfo *a;
    const int r = getaddrinfo(l->name.host, NULL, &hints, &list);

    if (r != 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "look up %s: %s", l->name.host, gai_strerror(r));
    a = list;
    for (unsigned i = 0; i < l->attempt % 256; i++)
        a = a->ai_next != NULL ? a->ai_next : list;
    (void)sw_ip_sockaddr(sw_ip_of_sockaddr(a->ai_addr), l->name.port, &l->found);
    freeaddrinfo(list);
    return 0;
}

static void on_looked_up(void *arg, void *data, const struct sw_err *err)
{
    const struct lookup *l = data;
    struct plugin *p = arg;

    p->lookup = NULL;
    if (err != NULL) {
        plugin_fail(p, err);
        return;
    }
    p->address.tcp = l->found;
    plugin_handshake(p);
}

void plugin_resolve(struct plugin *p)
{
    const struct lookup l = { .name = p->address.name, .attempt = p->lookups++ };
    const struct sw_work_ops ops = { .work = look_up,
                                     .done = on_looked_up,
                                     .free = sw_free,
                                     .data = sw_memdup(&l, sizeof(l)),
                                     .arg = p,
                                     .deadline_ms = DEADLINE_MS,
                                     .what = "look up its host name" };
    struct sw_err err;

    if (sw_work_start(&p->lookup, p->all->o.loop, &ops, &err) == 0)
        return;
    sw_free(ops.data);
    plugin_fail(p, &err);
}
