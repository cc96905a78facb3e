/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/offer.h"

#include <poll.h>
#include <stdio.h>

#include "agent/net/address/election.h"
#include "agent/net/address/probe.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "common/log/log.h"
#include "common/rules/floating_address.h"

#define STANDBYS_MAX 4u
#define SPARE_TICKS  4

struct offer {
    struct address_request request;
    struct address_interface interface;
    int fd;
    unsigned ticks; /* that remain; 0: it has ended */
};

static bool offer_begin(struct offer *o, const Swarm__V1__AddressOrder *order)
{
    struct sw_err ignored;

    *o = (struct offer){ .request.action = ADDRESS_INSPECT };
    (void)snprintf(o->request.interface, sizeof(o->request.interface), "%s", order->interface);
    if (order->standbys == 0 || !sw_ip_parse(order->address, &o->request.ip) ||
        address_interface_apply(&o->request, &o->interface, &ignored) < 0 || !o->interface.present)
        return false;
    o->fd = address_probe_open(o->request.ip, &o->interface, &ignored);
    o->ticks = election_offer_ticks(SW_MIN(order->standbys, STANDBYS_MAX)) + SPARE_TICKS;
    return o->fd >= 0;
}

/* Return: true if another node has taken the address. */
static bool offer_tick(struct offer *o)
{
    const struct sw_ip ip = o->request.ip;
    struct address_interface other = o->interface;
    struct sw_err ignored, err;
    bool offered;

    if (!address_probe_receive(o->fd, ip, &o->interface, &other.mac, &offered)) {
        o->ticks--;
        (void)address_probe_send(o->fd, ADDRESS_OFFER, ip, &o->interface, &ignored);
        (void)address_probe_send(o->fd, ADDRESS_PROBE, ip, &o->interface, &ignored);
        return false;
    }
    o->ticks = 0;
    o->request.action = ADDRESS_REMOVE;
    if (address_interface_apply(&o->request, &o->interface, &err) < 0)
        log_error("cannot remove a floating address that another node has taken addr=%s: %s",
                  sw_ip_text(ip).s, err.msg);
    log_info("floating address handed over addr=%s to=%s", sw_ip_text(ip).s,
             sw_mac_text(other.mac.b).s);
    return true;
}

bool address_offer_all(const Swarm__V1__AddressOrders *orders)
{
    SW_CLEANUP(sw_free_ptr) struct offer *all = sw_calloc(SW_FLOATING_ADDRESSES_MAX, sizeof(*all));
    bool taken = false;
    size_t n = 0;

    for (size_t i = 0; i < orders->n_orders && n < SW_FLOATING_ADDRESSES_MAX; i++)
        n += offer_begin(&all[n], orders->orders[i]);
    for (bool waiting = n > 0; waiting;) {
        waiting = false;
        for (size_t i = 0; i < n; i++) {
            if (all[i].ticks > 0 && offer_tick(&all[i]))
                taken = true;
            waiting = waiting || all[i].ticks > 0;
        }
        if (waiting)
            (void)poll(NULL, 0, ELECTION_TICK_MS);
    }
    for (size_t i = 0; i < n; i++)
        sw_close_ptr(&all[i].fd);
    return taken;
}
