/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/lease.h"

#include "common/base/time.h"
#include "manager/dispatcher/session.h"

#define LEASE_MS 200 /* how often leases are looked at */
/* caps the heartbeat period, which users may set freely */
#define PERIOD_MAX_NS (24 * 3600 * SW_NS_PER_S)

int64_t lease_heartbeat_ms(const struct dispatcher *d)
{
    const Swarm__V1__Cluster *c = view_cluster(d->view);
    int64_t period = c != NULL && c->spec != NULL && c->spec->heartbeat_period_ns > 0
                         ? c->spec->heartbeat_period_ns
                         : 5 * SW_NS_PER_S;

    return SW_MAX(SW_MIN(period, PERIOD_MAX_NS) * 2 / 5 / SW_NS_PER_MS, 100);
}

void session_touch(struct session *s)
{
    s->deadline_ns = sw_mono_ns() + lease_heartbeat_ms(s->d) * 11 / 10 * 3 * SW_NS_PER_MS;
}

/* Return: how long the event loop was stalled since the last check, as on an overloaded machine or
 * a paused VM. Heartbeats sent during that time have not been read yet. */
static int64_t stalled_ns(struct dispatcher *d, int64_t now_ns)
{
    int64_t late = d->looked_ns != 0 ? now_ns - d->looked_ns - LEASE_MS * SW_NS_PER_MS : 0;

    d->looked_ns = now_ns;
    return late > LEASE_MS * SW_NS_PER_MS ? late : 0;
}

void dispatcher_look(struct dispatcher *d, int64_t now_ns)
{
    int64_t deaf = stalled_ns(d, now_ns);

    sw_list_each_safe(l, &d->sessions)
    {
        struct session *s = sw_list_entry(l, struct session, link);
        struct sw_err err;

        if (s->deadline_ns != 0)
            s->deadline_ns += deaf;
        if (s->put_off && now_ns < s->deadline_ns)
            register_node(s);
        if (s->deadline_ns == 0 || now_ns < s->deadline_ns)
            continue;
        (void)sw_err_set(&err, SW_E_DEADLINE, "no heartbeat");
        session_close(s, &err);
        register_down(s);
    }
}

static void on_leases(uv_timer_t *t)
{
    struct dispatcher *d = t->data;

    dispatcher_look(d, sw_mono_ns());
    status_queue_look(d->statuses);
}

void leases_start(struct dispatcher *d)
{
    d->looked_ns = sw_mono_ns();
    sw_list_each(l, view_list(d->view, VIEW_NODE))
    {
        struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));
        struct session *s;

        if (n->n->status != NULL && n->n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN)
            continue;
        s = session_get(d, n->o->key);
        if (s == NULL)
            continue;
        session_touch(s); /* twice the usual grace: it has to find the new leader first */
        s->deadline_ns += s->deadline_ns - sw_mono_ns();
    }
    (void)uv_timer_start(&d->leases, on_leases, LEASE_MS, LEASE_MS);
}

void dispatcher_wait_longer(struct dispatcher *d, int64_t ns)
{
    sw_list_each(l, &d->sessions)
    {
        struct session *s = sw_list_entry(l, struct session, link);

        if (s->deadline_ns != 0)
            s->deadline_ns += ns;
    }
}

void leases_stop(struct dispatcher *d)
{
    (void)uv_timer_stop(&d->leases);
}
