/* SPDX-License-Identifier: Apache-2.0
 * replication.c - the list of copies, their orders, and the timer that observes them. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

#include "agent/net/replication/links.h"
#include "agent/storage/replication/replication_priv.h"
#include "common/base/array.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define POLL_MS     250
#define FIRST_MINOR 1000 /* resources that are configured by hand usually count from 0 */

static struct volume_copy *find_copy(const struct replication *all, const char *id)
{
    sw_list_each(l, &all->copies)
    {
        if (strcmp(copy_of(l)->id, id) == 0)
            return copy_of(l);
    }
    return NULL;
}

static bool has_minor(const struct replication *all, unsigned minor)
{
    sw_list_each(l, &all->copies)
    {
        if (minor != 0 && copy_of(l)->device.minor == minor)
            return true;
    }
    return false;
}

unsigned replication_free_minor(const struct replication *all)
{
    unsigned minor = FIRST_MINOR;

    while (has_minor(all, minor))
        minor++;
    return minor;
}

/* ---- observing ---- */

/* A drbdsetup of the previous swarmd may still be running, and would change what this one has observed. It
 * has inherited that process's lock. */
static bool take_lock(struct replication *all)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    if (all->lock < 0) {
        path = sw_asprintf("%s/drbdsetup.lock", all->o.run_dir);
        all->lock = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    }
    all->locked = all->locked || (all->lock >= 0 && flock(all->lock, LOCK_EX | LOCK_NB) == 0);
    return all->locked;
}

static bool has_foreign_devices(const struct replication *all, const char *text)
{
    struct drbd_status s;

    while (drbd_status_next(&text, &s)) {
        if (!has_minor(all, s.minor))
            return true;
    }
    return false;
}

/* Return: whether any copy needs to be observed again. */
static bool advance_copies(struct replication *all, const char *text)
{
    bool active = false;

    sw_list_each_safe(l, &all->copies)
    {
        struct volume_copy *c = copy_of(l);
        const struct drbd_status s =
            c->note.minor != 0 ? drbd_status_find(text, c->note.minor) : (struct drbd_status){ 0 };

        copy_advance(c, &s);
        watch_copy(c, &s);
        if (c->order != NULL || s.exists || c->device_job != NULL || copy_is_busy(c))
            active = true;
        else if (c->record->order == NULL && c->note.minor == 0)
            copy_free(c);
    }
    return active;
}

static void on_poll(void *arg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct replication *all = arg;
    struct sw_err ignored;

    replication_probe(all);
    if (!take_lock(all) || drbd_status_read(&text, &ignored) < 0) {
        sw_timer_start(&all->poll, POLL_MS);
        return;
    }
    if (!all->probed)
        return; /* the end of the probe starts the timer */
    all->foreign_devices = has_foreign_devices(all, sw_buf_str(&text));
    if (advance_copies(all, sw_buf_str(&text)))
        sw_timer_start(&all->poll, POLL_MS);
    else if (all->wanted)
        sw_timer_start(&all->poll, REPLICATION_PROBE_MS);
    replication_report(all);
}

void replication_poll_soon(struct replication *all)
{
    sw_timer_start(&all->poll, 0);
}

/* ---- orders ---- */

static void update_links(const struct replication *all)
{
    SW_CLEANUP(sw_free_ptr) struct net_replication_link *links = NULL;
    size_t n = 0;

    sw_list_each(l, &all->copies)
    {
        const Swarm__V1__ReplicaOrder *o = copy_of(l)->order;

        if (o == NULL || o->port == 0)
            continue;
        sw_array_grow(links, n, 1);
        links[n++] = (struct net_replication_link){ o->port, o->peer_addr };
    }
    net_set_replication_links(all->o.net, links, n);
}

static bool is_valid(const Swarm__V1__ReplicaOrder *o)
{
    return replica_id_is_valid(o->id) && o->config != NULL && o->port <= UINT16_MAX;
}

static const Swarm__V1__ReplicaOrder *find_order(const Swarm__V1__ReplicaOrders *orders,
                                                 const char *id)
{
    for (size_t i = 0; orders != NULL && i < orders->n_orders; i++) {
        if (strcmp(orders->orders[i]->id, id) == 0 && is_valid(orders->orders[i]))
            return orders->orders[i];
    }
    return NULL;
}

void replication_assign(struct replication *all, const Swarm__V1__ReplicaOrders *orders)
{
    all->wanted = orders != NULL;
    if (orders == NULL && sw_list_empty(&all->copies))
        return;
    for (size_t i = 0; orders != NULL && i < orders->n_orders; i++) {
        if (!is_valid(orders->orders[i]))
            log_warn("invalid order for a replicated volume ignored");
        else if (find_copy(all, orders->orders[i]->id) == NULL)
            (void)copy_load(all, orders->orders[i]->id);
    }
    sw_list_each(l, &all->copies)
    {
        copy_set_order(copy_of(l), find_order(orders, copy_of(l)->id));
    }
    update_links(all);
    pb_free(sw_steal(all->sent));
    replication_poll_soon(all);
}

/* The stored order may be out of date, so it only keeps what exists. A copy whose record is unreadable is
 * kept in the same way. */
static void hold(struct volume_copy *c)
{
    Swarm__V1__ReplicaConfig unknown = SWARM__V1__REPLICA_CONFIG__INIT;
    Swarm__V1__ReplicaOrder order = SWARM__V1__REPLICA_ORDER__INIT;

    order.config = &unknown;
    if (c->record->order != NULL)
        order = *c->record->order;
    order.hold = true;
    copy_set_order(c, &order);
}

void replication_note_rollback(struct replication *all)
{
    sw_list_each(l, &all->copies)
    {
        copy_note_rollback(copy_of(l));
        hold(copy_of(l));
        replication_poll_soon(all);
    }
}

/* ---- start and end ---- */

struct replication *replication_new(const struct replication_options *o)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    struct replication *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    all->lock = -1;
    sw_list_init(&all->copies);
    sw_timer_init(&all->poll, o->loop, on_poll, all);
    replica_ids(o->state_dir, &ids);
    replica_ids(o->run_dir, &ids);
    for (size_t i = 0; i < ids.n; i++)
        hold(copy_load(all, ids.v[i]));
    if (ids.n > 0) {
        update_links(all);
        replication_poll_soon(all);
    }
    return all;
}

void replication_free(struct replication *all)
{
    if (all == NULL)
        return;
    sw_list_each_safe(l, &all->copies)
    {
        copy_free(copy_of(l));
    }
    sw_work_abandon(all->probe);
    sw_timer_fini(&all->poll);
    pb_free(all->sent);
    sw_free(all); /* the lock stays open, because abandoned jobs borrow it */
}
