/* SPDX-License-Identifier: Apache-2.0
 * address_loop.c - run the decisions of manager/service/address on the leader, and exchange orders and
 * reports with the nodes. It runs while there is a floating address. */

#include "common/base/time.h"
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/topic.h"
#include "manager/service/address/address.h"
#include "proto/pb.h"

/* Runs are rate limited, so that a worker's reports cannot flood the log. */
#define RUN_INTERVAL_NS  (200 * SW_NS_PER_MS)
#define RUN_BURST        20
#define OVERDUE_MS       1000
#define REPORT_BYTES_MAX 1024

struct report { /* a node's latest one for an address, until it is stored */
    struct sw_list link;
    uint64_t address;
    uint64_t node;
    Swarm__V1__AddressReport *msg;
    bool proposed;
};

struct address_loop {
    struct manager *m;
    struct leader_loop *loop;
    int64_t refilled_ns; /* monotonic; when a whole burst is allowed again */
    struct sw_list reports;
};

static void report_free(struct report *r)
{
    sw_list_del(&r->link);
    pb_free(r->msg);
    sw_free(r);
}

static void drop_reports(struct address_loop *l, bool all)
{
    sw_list_each_safe(link, &l->reports)
    {
        struct report *r = sw_list_entry(link, struct report, link);

        if (all || r->proposed)
            report_free(r);
    }
}

static void on_outcome(void *arg, const struct sw_err *err)
{
    if (err->code == 0)
        drop_reports(arg, false);
}

static void update(struct address_loop *l, const Swarm__V1__Resource *r, struct txn *x)
{
    const Swarm__V1__FloatingAddress *stored = address_record(l->m->view, r);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FloatingAddress *a = pb_clone(stored);

    sw_list_each(link, &l->reports)
    {
        struct report *report = sw_list_entry(link, struct report, link);

        report->proposed = true;
        if (report->address == r->meta->key)
            address_apply_report(a, report->node, report->msg, sw_now_ns());
    }
    address_plan(l->m->view, r->meta->key, r->name, a, sw_now_ns());
    if (!pb_equal(a, stored))
        resource_update(x, r, a);
    txn_mark(x);
}

/* An overdue record is being written, or is held since a restore. */
static int64_t next_step_ms(const struct view *v)
{
    const int64_t now_ns = sw_now_ns();
    int64_t due_ns = INT64_MAX;

    resource_each(r, v, RESOURCE_FLOATING_ADDRESS) due_ns =
        SW_MIN(due_ns, address_due_ns(v, address_record(v, r)));
    if (due_ns == INT64_MAX)
        return LEADER_LOOP_NEVER;
    return SW_MAX((due_ns - now_ns) / SW_NS_PER_MS + 1, (int64_t)OVERDUE_MS);
}

static int64_t step(void *arg, struct txn *x)
{
    struct address_loop *l = arg;
    const int64_t mono_ns = sw_mono_ns();
    const int64_t wait_ns = l->refilled_ns - RUN_BURST * RUN_INTERVAL_NS - mono_ns;

    if (wait_ns > 0)
        return wait_ns / SW_NS_PER_MS + 1;
    l->refilled_ns = SW_MAX(l->refilled_ns, mono_ns) + RUN_INTERVAL_NS;
    resource_each(r, l->m->view, RESOURCE_FLOATING_ADDRESS) update(l, r, x);
    if (txn_len(x) == 0)
        drop_reports(l, true);
    return next_step_ms(l->m->view);
}

static void on_report(void *arg, uint64_t node, const void *message)
{
    const Swarm__V1__AddressReport *msg = message;
    struct address_loop *l = arg;
    const Swarm__V1__Resource *r =
        resource_find(l->m->view, RESOURCE_FLOATING_ADDRESS, msg->address);
    struct report *report;

    if (r == NULL || !address_involves(address_record(l->m->view, r), node) ||
        protobuf_c_message_get_packed_size(message) > REPORT_BYTES_MAX)
        return;
    sw_list_each_safe(link, &l->reports)
    {
        report = sw_list_entry(link, struct report, link);
        if (report->address == r->meta->key && report->node == node)
            report_free(report);
    }
    report = sw_malloc(sizeof(*report));
    *report = (struct report){ .address = r->meta->key, .node = node, .msg = pb_clone(msg) };
    sw_list_push_back(&l->reports, &report->link);
    leader_loop_wake(l->loop, 0);
}

static void *orders(void *arg, uint64_t node)
{
    return address_orders(((struct address_loop *)arg)->m->view, node);
}

static void mark_nodes(struct dispatcher *d, const Swarm__V1__FloatingAddress *a)
{
    dispatcher_mark_topic(d, SW_TOPIC_FLOATING_ADDRESSES, a->holder);
    dispatcher_mark_topic(d, SW_TOPIC_FLOATING_ADDRESSES, a->former_holder);
    for (size_t i = 0; i < a->n_standbys; i++)
        dispatcher_mark_topic(d, SW_TOPIC_FLOATING_ADDRESSES, a->standbys[i]);
    for (size_t i = 0; i < a->n_failures; i++)
        dispatcher_mark_topic(d, SW_TOPIC_FLOATING_ADDRESSES, a->failures[i]->node);
}

static bool on_change(void *arg, const struct view_change *c)
{
    const struct manager *m = ((struct address_loop *)arg)->m;

    if (resource_changed(c, RESOURCE_FLOATING_ADDRESS) != NULL) {
        mark_nodes(m->dispatcher, address_record(m->view, c->after));
        mark_nodes(m->dispatcher, address_record(m->view, c->before));
    }
    return address_is_affected(c);
}

static void stop(void *arg)
{
    drop_reports(arg, true);
}

static void address_loop_free(void *arg)
{
    drop_reports(arg, true);
    sw_free(arg);
}

static bool is_needed(const struct view *v)
{
    return resource_after(v, RESOURCE_FLOATING_ADDRESS, 0) != NULL;
}

const struct leader_loop_ops address_loop_ops = {
    .is_needed = is_needed,
    .stop = stop,
    .on_change = on_change,
    .step = step,
    .on_outcome = on_outcome,
    .free = address_loop_free,
};

void *address_loop_new(void *manager, struct leader_loop *loop)
{
    struct address_loop *l = sw_calloc(1, sizeof(*l));
    const struct dispatcher_topic topic = { .desired = orders,
                                            .on_report = on_report,
                                            .report_type = &swarm__v1__address_report__descriptor,
                                            .arg = l };

    l->m = manager;
    l->loop = loop;
    sw_list_init(&l->reports);
    dispatcher_set_topic(l->m->dispatcher, SW_TOPIC_FLOATING_ADDRESSES, &topic);
    return l;
}
