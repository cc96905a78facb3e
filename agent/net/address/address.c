/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/address.h"

#include <string.h>

#include "agent/net/address/candidate.h"
#include "agent/net/address/election.h"
#include "agent/net/address/handover.h"
#include "agent/net/address/interface.h"
#include "agent/net/address/offer.h"
#include "common/base/list.h"
#include "common/io/file.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/floating_address.h"
#include "proto/pb.h"

#define FILE_NAME      "addresses.pb"
#define FILE_MAX_BYTES 65536
#define BOOT_ID        "/proc/sys/kernel/random/boot_id"
#define BOOT_ID_BYTES  64

struct entry {
    struct sw_list link;
    struct sw_ip ip;
    struct address_candidate *candidate;
};

struct addresses {
    struct addresses_options o;
    struct sw_list entries;
    struct sw_timer timer;            /* runs only while there are entries */
    Swarm__V1__AddressOrders *orders; /* NULL: none */
    Swarm__V1__AddressOrders *saved;  /* what the file has, or gets while @saving */
    struct sw_buf boot_id;            /* empty if it is not known */
    bool saving;
    bool freed;
};

/* ---- the stored orders, for a node that starts without a leader ---- */

static Swarm__V1__AddressOrders *load(const char *state_dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" FILE_NAME, state_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    Swarm__V1__AddressOrders *orders = NULL;
    struct sw_err err;
    int r = sw_file_read(path, FILE_MAX_BYTES, &file, &err);

    if (r == 0)
        r = pb_unpack(&swarm__v1__address_orders__descriptor, file.data, file.len, &orders, &err);
    if (r < 0)
        log_error("floating addresses not loaded: %s", err.msg);
    return orders;
}

static void write_file(void *arg)
{
    const struct addresses *all = arg;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" FILE_NAME, all->o.state_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    struct sw_err err;

    if (all->saved != NULL && pb_pack(all->saved, &file) < 0)
        sw_out_of_memory();
    if ((file.len > 0 ? sw_file_write(path, file.data, file.len, 0600, &err)
                      : sw_file_remove(path, &err)) < 0)
        log_error("floating addresses not saved: %s", err.msg);
}

static void on_saved(void *arg);

/* It also frees @all after addresses_free(), once the last orders are on disk. */
static void save(struct addresses *all)
{
    if (all->saving)
        return;
    if (!pb_equal(all->orders, all->saved)) {
        pb_free(all->saved);
        all->saved = all->orders != NULL ? pb_clone(all->orders) : NULL;
        all->saving = true;
        (void)sw_work_queue(all->o.loop, SW_WORK_SHORT, write_file, on_saved, all);
    } else if (all->freed) {
        pb_free(all->orders);
        pb_free(all->saved);
        sw_buf_fini(&all->boot_id);
        sw_free(all);
    }
}

static void on_saved(void *arg)
{
    struct addresses *all = arg;

    all->saving = false;
    save(all);
}

/* ---- the candidates ---- */

static void entry_free(struct entry *e)
{
    address_candidate_free(e->candidate);
    sw_list_del(&e->link);
    sw_free(e);
}

static void on_tick(void *arg)
{
    struct addresses *all = arg;
    bool any = false;

    sw_list_each_safe(l, &all->entries)
    {
        struct entry *e = sw_list_entry(l, struct entry, link);

        if (address_candidate_tick(e->candidate))
            any = true;
        else
            entry_free(e);
    }
    if (any)
        sw_timer_start(&all->timer, ELECTION_TICK_MS);
}

static void add_entry(struct addresses *all, const Swarm__V1__AddressOrder *order)
{
    const char *boot_id = all->orders->boot_id; /* "" from the leader */
    const bool rebooted = boot_id[0] != '\0' && strcmp(boot_id, sw_buf_str(&all->boot_id)) != 0;
    struct sw_err err;
    struct entry *e;
    struct sw_ip ip;

    if (sw_floating_address_parse(order->address, &ip, &err) < 0) {
        log_warn("order for a floating address ignored: %s", err.msg);
        return;
    }
    sw_list_each(l, &all->entries)
    {
        if (sw_ip_equal(sw_list_entry(l, struct entry, link)->ip, ip))
            return;
    }
    e = sw_calloc(1, sizeof(*e));
    e->ip = ip;
    e->candidate = address_candidate_new(&all->o, ip, order, rebooted);
    sw_list_push_back(&all->entries, &e->link);
    if (!sw_timer_is_running(&all->timer))
        sw_timer_start(&all->timer, ELECTION_TICK_MS);
}

static void set_orders(struct addresses *all, const Swarm__V1__AddressOrders *orders)
{
    pb_free(all->orders);
    all->orders = orders != NULL ? pb_clone(orders) : NULL;
    for (size_t i = 0; orders != NULL && i < orders->n_orders && i < SW_FLOATING_ADDRESSES_MAX; i++)
        add_entry(all, orders->orders[i]);
}

static const Swarm__V1__AddressOrder *order_for(const Swarm__V1__AddressOrders *orders,
                                                struct sw_ip ip)
{
    struct sw_ip other;

    for (size_t i = 0; orders != NULL && i < orders->n_orders; i++) {
        if (sw_ip_parse(orders->orders[i]->address, &other) && sw_ip_equal(ip, other))
            return orders->orders[i];
    }
    return NULL;
}

void addresses_assign(struct addresses *all, const Swarm__V1__AddressOrders *orders)
{
    set_orders(all, orders);
    if (orders != NULL)
        pb_set_string(&all->orders->boot_id, sw_buf_str(&all->boot_id));
    sw_list_each(l, &all->entries)
    {
        struct entry *e = sw_list_entry(l, struct entry, link);

        address_candidate_assign(e->candidate, order_for(orders, e->ip));
    }
    save(all);
}

struct addresses *addresses_new(const struct addresses_options *o)
{
    struct addresses *all = sw_calloc(1, sizeof(*all));
    struct sw_err ignored;

    all->o = *o;
    (void)sw_file_read(BOOT_ID, BOOT_ID_BYTES, &all->boot_id, &ignored);
    sw_list_init(&all->entries);
    sw_timer_init(&all->timer, o->loop, on_tick, all);
    all->saved = load(o->state_dir);
    set_orders(all, all->saved);
    return all;
}

void addresses_free(struct addresses *all)
{
    if (all == NULL)
        return;
    sw_timer_fini(&all->timer);
    sw_list_each_safe(l, &all->entries) entry_free(sw_list_entry(l, struct entry, link));
    all->freed = true;
    save(all);
}

bool addresses_hand_over(const char *state_dir)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AddressOrders *orders = load(state_dir);

    return orders != NULL && address_offer_all(orders);
}

void addresses_remove_all(const char *state_dir, bool hooked)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AddressOrders *orders = load(state_dir);

    for (size_t i = 0; orders != NULL && i < orders->n_orders; i++) {
        struct address_request request = { .routed = true, .action = ADDRESS_REMOVE };
        struct address_interface interface = { 0 };
        struct sw_err err;

        if ((orders->orders[i]->hook[0] != '\0') != hooked ||
            !sw_ip_parse(orders->orders[i]->address, &request.ip))
            continue;
        if (address_interface_apply(&request, &interface, &err) < 0)
            log_warn("floating address not removed addr=%s: %s", orders->orders[i]->address,
                     err.msg);
        address_handover_stop(request.ip);
    }
}
