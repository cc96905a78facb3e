/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/address/address.h"

#include <string.h>

#include "common/base/array.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/rules/https/health.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/https/health.h"
#include "manager/view/https/settings.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

#define ROLE(x)         SWARM__V1__ADDRESS_ORDER__ROLE__##x
#define MAC_CHARS       17
#define UNANSWERED_NS   (6 * SW_NS_PER_S) /* a holder that has failed is down by then */
#define VERDICT_NS      (5 * SW_NS_PER_S) /* by which the nodes' times for a verdict on HTTPS differ */
#define CONFIRM_NS      (10 * SW_NS_PER_S)
#define CONFIRM_HOOK_NS (100 * SW_NS_PER_S) /* all attempts of one node */

const Swarm__V1__FloatingAddress *address_record(const struct view *v, const Swarm__V1__Resource *r)
{
    static const Swarm__V1__FloatingAddress empty = SWARM__V1__FLOATING_ADDRESS__INIT;
    const Swarm__V1__FloatingAddress *a =
        resource_payload(v, r, &swarm__v1__floating_address__descriptor);

    return a != NULL ? a : &empty;
}

static size_t failure_index(const Swarm__V1__FloatingAddress *a, uint64_t node)
{
    size_t i = 0;

    while (i < a->n_failures && a->failures[i]->node != node)
        i++;
    return i;
}

static bool has_failed(const Swarm__V1__FloatingAddress *a, uint64_t node)
{
    return failure_index(a, node) < a->n_failures;
}

static void remove_failure(Swarm__V1__FloatingAddress *a, size_t i)
{
    pb_free(a->failures[i]);
    a->failures[i] = a->failures[--a->n_failures];
}

/* Return: 0 if @node is not a standby. */
static uint32_t rank_of(const Swarm__V1__FloatingAddress *a, uint64_t node)
{
    for (uint32_t i = 0; i < a->n_standbys; i++) {
        if (a->standbys[i] == node)
            return i + 1;
    }
    return 0;
}

bool address_involves(const Swarm__V1__FloatingAddress *a, uint64_t node)
{
    return a->holder == node || rank_of(a, node) > 0 || has_failed(a, node);
}

/* A new address for which another machine answered may be a typing error. It must not be taken when that
 * machine reboots, so it waits for address_move(). */
static bool is_foreign(const Swarm__V1__FloatingAddress *a)
{
    return !a->was_confirmed && a->occupant[0] != '\0';
}

/* ---- eligible nodes ---- */

/* Why a node loses its part. One that is only disconnected keeps it, because its swarmd may be restarting. */
static const char *exclusion(const Swarm__V1__FloatingAddress *a, const struct view_node *node)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    struct sw_err err;

    if (node == NULL || node_is_down(node->n))
        return "is down";
    if (node_is_drained(node->n))
        return "is drained";
    if (node_reboot_is_planned(node->n))
        return "is being rebooted";
    if (constraint_parse(a->constraints, a->n_constraints, &set, &err) < 0 ||
        !constraint_match(&set, node->n))
        return "does not meet the constraints";
    return NULL;
}

const char *address_unfit(const Swarm__V1__FloatingAddress *a, const struct view_node *node)
{
    const char *why = exclusion(a, node);

    if (why != NULL)
        return why;
    if (!node_is_ready(node->n))
        return "is not ready";
    if (node_is_paused(node->n))
        return "is paused";
    return has_failed(a, node->o->key) ? "has reported a failure" : NULL;
}

bool address_is_affected(const struct view_change *c)
{
    return c->kind == VIEW_NODE || c->kind == VIEW_CLUSTER || holds_changed(c) ||
           resource_changed(c, RESOURCE_FLOATING_ADDRESS) != NULL;
}

/* ---- decisions ---- */

void address_set_holder(Swarm__V1__FloatingAddress *a, uint64_t node, int64_t now_ns)
{
    if (a->confirmed)
        a->former_holder = a->holder;
    a->holder = node;
    /* From the clock, so that neither a restored store nor an address that is added again reuses one. */
    a->epoch = SW_MAX(a->epoch + 1, (uint64_t)(now_ns / SW_NS_PER_MS));
    a->since_ns = (uint64_t)now_ns;
    a->confirmed = false;
    a->n_unanswered = 0;
    a->failing_since_ns = 0;
    pb_set_string(&a->occupant, "");
}

static void set_failure(Swarm__V1__FloatingAddress *a, uint64_t node, const char *message)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("%.*s", ADDRESS_FAILURE_BYTES_MAX, message);
    size_t i = failure_index(a, node);

    if (text[0] == '\0') {
        if (i < a->n_failures)
            remove_failure(a, i);
        return;
    }
    if (i == a->n_failures)
        pb_add(&a->n_failures, &a->failures, pb_new(&swarm__v1__address_failure__descriptor));
    sw_text_repair(text);
    a->failures[i]->node = node;
    pb_set_string(&a->failures[i]->message, text);
}

static void set_unanswered(Swarm__V1__FloatingAddress *a, uint64_t node, bool unanswered)
{
    size_t n = 0;
    bool listed = false;

    for (size_t i = 0; i < a->n_unanswered; i++) {
        const uint64_t key = a->unanswered[i];

        listed = listed || key == node;
        if (rank_of(a, key) > 0 && (key != node || unanswered))
            a->unanswered[n++] = key;
    }
    a->n_unanswered = n;
    if (listed || !unanswered || rank_of(a, node) == 0)
        return;
    sw_array_grow(a->unanswered, n, 1);
    a->unanswered[a->n_unanswered++] = node;
}

void address_apply_report(Swarm__V1__FloatingAddress *a, uint64_t node,
                          const Swarm__V1__AddressReport *report, int64_t now_ns)
{
    const bool is_mac = strspn(report->occupant, "0123456789abcdef:") == MAC_CHARS &&
                        report->occupant[MAC_CHARS] == '\0';

    if (!address_involves(a, node) || is_foreign(a))
        return;
    set_failure(a, node, report->failure);
    if (report->epoch != a->epoch)
        return;
    set_unanswered(a, node, report->unanswered);
    if (report->holds && node != a->holder && rank_of(a, node) > 0)
        address_set_holder(a, node, now_ns);
    if (node != a->holder)
        return;
    if (a->confirmed != report->holds)
        a->since_ns = (uint64_t)now_ns;
    a->confirmed = report->holds;
    a->was_confirmed |= report->holds;
    if (report->holds)
        a->former_holder = 0;
    pb_set_string(&a->occupant, is_mac ? report->occupant : "");
}

/* The first standby is preferred, because it may have taken over already. Otherwise the addresses are spread.
 * @suits: a further condition, or NULL. */
static uint64_t choose_among(const struct view *v, const Swarm__V1__FloatingAddress *a,
                             bool (*suits)(const Swarm__V1__Node *n))
{
    size_t fewest = SIZE_MAX;
    uint64_t best = 0;

    for (size_t i = 0; i < a->n_standbys; i++) {
        const struct view_node *node = view_node(v, a->standbys[i]);

        if (address_unfit(a, node) == NULL && (suits == NULL || suits(node->n)))
            return a->standbys[i];
    }
    for (const struct view_object *o = view_after(v, VIEW_NODE, 0); o != NULL && fewest > 0;
         o = view_after(v, VIEW_NODE, o->key)) {
        size_t held = 0;

        if (address_unfit(a, view_as_node(o)) != NULL || (suits != NULL && !suits(o->msg)))
            continue;
        resource_each(r, v, RESOURCE_FLOATING_ADDRESS) held +=
            address_record(v, r)->holder == o->key;
        if (held < fewest) {
            fewest = held;
            best = o->key;
        }
    }
    return best;
}

static bool may_serve_https(const Swarm__V1__Node *n)
{
    return https_node_health(n) != HTTPS_HEALTH(FAILING);
}

static bool is_for_https(const struct view *v, const char *address)
{
    const Swarm__V1__HttpsSettings *s = https_settings(v);
    struct sw_ip ip;

    return s != NULL && sw_ip_parse(address, &ip) &&
           sw_https_uses_address(s->host_ips, s->n_host_ips, ip);
}

static uint64_t choose_holder(const struct view *v, const Swarm__V1__FloatingAddress *a, bool https)
{
    const uint64_t node = https ? choose_among(v, a, may_serve_https) : 0;

    return node != 0 ? node : choose_among(v, a, NULL);
}

uint64_t address_better_node(const struct view *v, const char *address,
                             const Swarm__V1__FloatingAddress *a, const struct view_node *node)
{
    if (may_serve_https(node->n) || !is_for_https(v, address))
        return 0;
    return choose_among(v, a, https_node_reaches_proxy);
}

/* When all proxies fail or recover, the nodes notice that one after the other. A difference between two
 * of them counts only when each has checked again. */
int64_t address_due_ns(const struct view *v, const Swarm__V1__FloatingAddress *a)
{
    if (a->failing_since_ns == 0)
        return INT64_MAX;
    return (int64_t)SW_MIN(a->failing_since_ns, (uint64_t)INT64_MAX / 2) +
           https_check_interval_ms(v) * SW_NS_PER_MS + VERDICT_NS;
}

static void replace_failing_holder(const struct view *v, const char *address,
                                   Swarm__V1__FloatingAddress *a, int64_t now_ns)
{
    const uint64_t next = address_better_node(v, address, a, view_node(v, a->holder));

    if (next == 0)
        a->failing_since_ns = 0;
    else if (a->failing_since_ns == 0)
        a->failing_since_ns = (uint64_t)now_ns;
    else if (now_ns >= address_due_ns(v, a))
        address_set_holder(a, next, now_ns);
}

static void choose_standbys(const struct view *v, Swarm__V1__FloatingAddress *a)
{
    size_t n = 0;

    for (size_t i = 0; i < a->n_standbys && n < ADDRESS_STANDBYS_MAX; i++) {
        const uint64_t key = a->standbys[i];
        const struct view_node *node = view_node(v, key);

        if (key != a->holder && exclusion(a, node) == NULL && !node_is_paused(node->n) &&
            !has_failed(a, key))
            a->standbys[n++] = key;
    }
    a->n_standbys = n;
    sw_array_grow(a->standbys, ADDRESS_STANDBYS_MAX, 0);
    for (const struct view_object *o = view_after(v, VIEW_NODE, 0);
         o != NULL && a->n_standbys < ADDRESS_STANDBYS_MAX; o = view_after(v, VIEW_NODE, o->key)) {
        if (!address_involves(a, o->key) && address_unfit(a, view_as_node(o)) == NULL)
            a->standbys[a->n_standbys++] = o->key;
    }
}

void address_plan(const struct view *v, uint64_t key, const char *address,
                  Swarm__V1__FloatingAddress *a, int64_t now_ns)
{
    const struct view_node *holder = view_node(v, a->holder);
    const bool failed = has_failed(a, a->holder);

    if (holds_covers(v, HOLD_ADDRESSES, key) || is_foreign(a))
        return;
    for (size_t i = a->n_failures; i-- > 0;) {
        if (exclusion(a, view_node(v, a->failures[i]->node)) != NULL)
            remove_failure(a, i);
    }
    a->misplaced = false;
    if (failed || exclusion(a, holder) != NULL) {
        uint64_t next = choose_holder(v, a, is_for_https(v, address));

        /* A drained node still serves the routing mesh, which is better than no holder. */
        a->misplaced = next == 0 && holder != NULL && !failed;
        if (!a->misplaced && next != a->holder)
            address_set_holder(a, next, now_ns);
        a->failing_since_ns = 0;
    } else {
        replace_failing_holder(v, address, a, now_ns);
    }
    if (a->hook[0] == '\0' && a->was_confirmed)
        choose_standbys(v, a);
}

/* ---- what nodes and users are told ---- */

Swarm__V1__AddressOrders *address_orders(const struct view *v, uint64_t node)
{
    Swarm__V1__AddressOrders *all = NULL;

    resource_each(r, v, RESOURCE_FLOATING_ADDRESS)
    {
        const Swarm__V1__FloatingAddress *a = address_record(v, r);
        Swarm__V1__AddressOrder *order;

        if ((!address_involves(a, node) && node != a->former_holder) || is_foreign(a))
            continue;
        if (all == NULL)
            all = pb_new(&swarm__v1__address_orders__descriptor);
        order = pb_new(&swarm__v1__address_order__descriptor);
        pb_add(&all->n_orders, &all->orders, order);
        pb_set_string(&order->address, r->name);
        pb_set_string(&order->hook, a->hook);
        pb_set_string(&order->interface, a->interface);
        order->epoch = a->epoch;
        order->rank = rank_of(a, node);
        order->role = order->rank > 0 ? ROLE(STANDBY) : ROLE(CHECK);
        order->confirmed = a->confirmed;
        order->standbys = (uint32_t)a->n_standbys;
        order->moving = a->was_confirmed && !a->confirmed && a->occupant[0] == '\0';
        if (node != a->holder)
            continue;
        order->role = ROLE(HOLDER);
        order->preempt = order->moving;
    }
    return all;
}

static const char *name_of(const struct view *v, uint64_t node)
{
    return view_node(v, node) != NULL ? view_node_name(view_node(v, node)) : "a removed node";
}

/* Return: 0 if there is none. */
static uint64_t unanswered_standby(const Swarm__V1__FloatingAddress *a)
{
    for (size_t i = 0; i < a->n_unanswered; i++) {
        if (rank_of(a, a->unanswered[i]) > 0)
            return a->unanswered[i];
    }
    return 0;
}

int64_t address_problem(const struct view *v, const Swarm__V1__Resource *r, struct sw_buf *text)
{
    const Swarm__V1__FloatingAddress *a = address_record(v, r);
    const char *why = a->misplaced ? exclusion(a, view_node(v, a->holder)) : NULL;
    int64_t from_ns = (int64_t)r->meta->updated_ns;

    if (holds_covers(v, HOLD_ADDRESSES, r->meta->key))
        return 0;
    if (why != NULL) {
        sw_buf_printf(text, "%s %s, and no other node can hold it", name_of(v, a->holder), why);
    } else if (a->occupant[0] != '\0') {
        sw_buf_printf(text, "the machine with the MAC address %s answers for it", a->occupant);
        if (is_foreign(a))
            sw_buf_puts(text, ": free it and run \"swarm address move\", or use --hook in a cloud");
    } else if (a->holder == 0) {
        sw_buf_puts(text, a->n_failures > 0 ? "no node can hold it"
                                            : "no node is ready, active and meets its constraints");
    } else if (!a->confirmed) {
        sw_buf_printf(text, "%s has not taken it", name_of(v, a->holder));
        from_ns = (int64_t)a->since_ns + (a->hook[0] != '\0' ? CONFIRM_HOOK_NS : CONFIRM_NS);
    } else if (unanswered_standby(a) != 0) {
        sw_buf_printf(text,
                      "%s gets no answer from the holder %s: if the network filters %s, as most "
                      "clouds do, remove the address and add it with --hook",
                      name_of(v, unanswered_standby(a)), name_of(v, a->holder),
                      strchr(r->name, ':') != NULL ? "neighbor discovery" : "ARP");
        from_ns += UNANSWERED_NS;
    } else if (a->n_failures > 0 && a->n_standbys == 0) {
        sw_buf_puts(text, "a failover may not be possible");
    } else {
        return 0;
    }
    if (a->n_failures > 0)
        sw_buf_printf(text, "; %s: %s", name_of(v, a->failures[0]->node), a->failures[0]->message);
    return from_ns;
}
