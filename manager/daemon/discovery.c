/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/discovery.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define TARGETS_MAX 64
#define DIAL_MS     3000
#define REPEAT_MS   2000

struct target {
    struct sw_list link;
    struct discovery *d;
    char *address;
    struct sw_timer timer;
    struct sw_rpc_conn *conn; /* NULL between attempts */
    bool found;
};

struct discovery {
    struct discovery_options o;
    struct sw_list targets; /* oldest first */
};

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct target *t = arg;

    t->found = t->d->o.on_answer(t->d->o.arg, sw_rpc_conn_peer(conn), t->address);
    sw_rpc_conn_close(sw_steal(t->conn));
    sw_timer_start(&t->timer, REPEAT_MS);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct target *t = arg;

    (void)conn;
    log_debug("no manager found addr=%s: %s", t->address, err->msg);
    t->conn = NULL;
    t->found = false;
    sw_timer_start(&t->timer, REPEAT_MS);
}

static void dial(void *arg)
{
    struct target *t = arg;
    const struct discovery_options *o = &t->d->o;
    const struct sw_rpc_dial d = { .loop = o->loop,
                                   .address = t->address,
                                   .purpose = SW_RPC_RAFT,
                                   .identity = o->identity(o->arg),
                                   .expect = SW_RPC_MANAGER,
                                   .allow_outdated = true,
                                   .timeout_ms = DIAL_MS,
                                   .on_up = on_up,
                                   .on_down = on_down,
                                   .arg = t };
    struct sw_err err;

    if (sw_rpc_dial(&t->conn, &d, &err) < 0)
        on_down(NULL, &err, t);
}

static void drop_oldest(struct discovery *d)
{
    struct target *t = sw_list_entry(d->targets.next, struct target, link);

    sw_list_del(&t->link);
    sw_rpc_conn_close(t->conn);
    sw_timer_fini(&t->timer);
    sw_free(t->address);
    sw_free(t);
}

bool discovery_add(struct discovery *d, const char *address, uint64_t delay_ms)
{
    struct target *t;
    size_t n = 0;

    sw_list_each(l, &d->targets)
    {
        t = sw_list_entry(l, struct target, link);
        if (strcmp(t->address, address) == 0)
            return t->found;
        n++;
    }
    if (n == TARGETS_MAX)
        drop_oldest(d);
    t = sw_calloc(1, sizeof(*t));
    t->d = d;
    t->address = sw_strdup(address);
    sw_list_push_back(&d->targets, &t->link);
    sw_timer_init(&t->timer, d->o.loop, dial, t);
    sw_timer_start(&t->timer, delay_ms);
    return false;
}

void discovery_clear(struct discovery *d)
{
    while (d != NULL && !sw_list_empty(&d->targets))
        drop_oldest(d);
}

struct discovery *discovery_new(const struct discovery_options *o)
{
    struct discovery *d = sw_calloc(1, sizeof(*d));

    d->o = *o;
    sw_list_init(&d->targets);
    return d;
}

void discovery_free(struct discovery *d)
{
    discovery_clear(d);
    sw_free(d);
}
