/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/task_lease.h"

#include "agent/cluster/worker/unit.h"
#include "agent/sandbox/core/boottime.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define RENEWALS       20 /* in the duration of a lease */
#define GRACE_DIVISOR  4 /* at most this part of a lease lies between the stop signal and SIGKILL */
#define RETRY_FIRST_MS 20 /* a new lease takes one Raft commit */
#define RETRY_MAX_MS   1000
#define CALL_MAX_MS    10000

static int64_t duration_ns(const struct unit *u)
{
    const Swarm__V1__TaskSpec *spec = task_assigned(u->task)->spec;

    return spec != NULL && spec->container != NULL ? spec->container->exclusive_lease_ns : 0;
}

static struct unit *unit_at(struct sw_list *l)
{
    return sw_list_entry(l, struct unit, lease.link);
}

static struct unit *find_unit(const struct worker *w, uint64_t task)
{
    struct unit *u = sw_map_get(&w->by_key, task);

    return u != NULL && u->ctr != NULL && !sw_list_empty(&u->lease.link) ? u : NULL;
}

static void schedule(struct task_leases *all, bool failed)
{
    uint64_t ms = UINT64_MAX;

    if (sw_list_empty(&all->units))
        return;
    sw_list_each(l, &all->units)
    {
        const struct unit *u = unit_at(l);

        ms = SW_MIN(ms, (uint64_t)(duration_ns(u) / RENEWALS / SW_NS_PER_MS));
        if (failed || u->lease.stop_at_ns == 0)
            ms = SW_MIN(ms, all->retry_ms);
    }
    all->retry_ms = SW_MIN(2 * all->retry_ms, RETRY_MAX_MS);
    sw_timer_start(&all->timer, ms);
}

/* The lease counts from the request, because the reply may have been delayed for any time. */
static void on_granted(struct unit *u, int64_t sent_ns)
{
    int64_t grace_ns = SW_MAX(task_stop_grace_ns(u->task), 0);
    int64_t kill_at_ns = sent_ns + duration_ns(u);
    int64_t stop_at_ns = kill_at_ns - SW_MIN(grace_ns, duration_ns(u) / GRACE_DIVISOR);
    const struct ctr_info info = unit_info(u);
    struct sw_err err;
    int r;

    if (info.stage == CTR_DEAD || stop_at_ns <= boottime_ns())
        return;
    if (info.container != NULL)
        r = container_set_lease(info.container, stop_at_ns, kill_at_ns, &err);
    else if (info.stage == CTR_RESOLVING)
        r = 0; /* this lease only allows it to mount the volumes of plugins; see unit_run() */
    else
        return;
    if (r == 0)
        u->lease.stop_at_ns = stop_at_ns;
    if (r < 0 || !unit_has_process(u))
        sw_timer_start(&u->step, 0);
}

static void apply(struct worker *w, const Swarm__V1__TaskLeaseReply *reply)
{
    for (size_t i = 0; i < reply->n_granted; i++) {
        struct unit *u = find_unit(w, reply->granted[i]);

        if (u != NULL)
            on_granted(u, w->leases.sent_ns);
    }
    for (size_t i = 0; i < reply->n_refused; i++) {
        struct unit *u = find_unit(w, reply->refused[i]->task);

        if (u == NULL)
            continue;
        sw_free(u->lease.refusal);
        u->lease.refusal = sw_strdup(reply->refused[i]->reason);
        sw_timer_start(&u->step, 0);
    }
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskLeaseReply *reply = NULL;
    struct worker *w = arg;
    struct sw_err invalid;

    w->leases.call = NULL;
    if (err == NULL &&
        pb_unpack(&swarm__v1__task_lease_reply__descriptor, bytes, len, &reply, &invalid) < 0)
        err = &invalid;
    if (err == NULL)
        apply(w, reply);
    else
        log_debug("task leases not renewed: %s", err->msg);
    schedule(&w->leases, err != NULL);
}

static int send_request(struct worker *w, struct sw_rpc_conn *leader, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint64_t *keys = sw_calloc(2 * w->by_key.len, sizeof(*keys));
    Swarm__V1__TaskLeaseRequest request = SWARM__V1__TASK_LEASE_REQUEST__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_TASK_LEASES,
                                .deadline_ms = CALL_MAX_MS,
                                .priority = SW_RPC_URGENT,
                                .msg = &request.base,
                                .done = on_reply,
                                .arg = w,
                                .handle = &w->leases.call };

    request.running = keys;
    request.waiting = keys + w->by_key.len;
    sw_list_each(l, &w->leases.units)
    {
        const struct unit *u = unit_at(l);

        if (unit_has_process(u))
            request.running[request.n_running++] = u->key;
        else
            request.waiting[request.n_waiting++] = u->key;
    }
    w->leases.sent_ns = boottime_ns();
    return sw_rpc_call(leader, &call, err);
}

static void on_timer(void *arg)
{
    struct worker *w = arg;
    struct sw_rpc_conn *leader = w->o.leader != NULL ? w->o.leader(w->o.arg) : NULL;
    struct sw_err ignored;

    if (w->leases.call != NULL || sw_list_empty(&w->leases.units))
        return;
    if (leader == NULL || send_request(w, leader, &ignored) < 0)
        schedule(&w->leases, true);
}

void task_leases_init(struct worker *w)
{
    sw_list_init(&w->leases.units);
    sw_timer_init(&w->leases.timer, w->o.loop, on_timer, w);
}

static void cancel_call(struct task_leases *all)
{
    if (all->call != NULL)
        sw_rpc_stream_cancel(sw_steal(all->call));
}

static void ask_now(struct task_leases *all)
{
    all->retry_ms = RETRY_FIRST_MS;
    sw_timer_start(&all->timer, 0);
}

void task_leases_fini(struct worker *w)
{
    cancel_call(&w->leases);
    sw_timer_fini(&w->leases.timer);
}

void task_leases_on_session(struct worker *w)
{
    cancel_call(&w->leases);
    if (!sw_list_empty(&w->leases.units))
        ask_now(&w->leases);
}

bool task_lease_check(struct unit *u)
{
    struct ctr_info info;
    bool valid;

    if (duration_ns(u) == 0 || u->ctr == NULL)
        return false;
    ctr_get_info(u->ctr, &info);
    if (info.stage == CTR_DEAD) {
        /* There is nothing to start, so a start may go on and fail. */
        task_block_start(u->task, SW_REASON_NONE, NULL);
        if (info.exit->lease_expired)
            task_on_lease_expired(u->task);
        task_lease_remove(u);
        return false;
    }
    if (sw_list_empty(&u->lease.link) && (unit_has_process(u) || task_is_about_to_start(u->task))) {
        sw_list_push_back(&u->w->leases.units, &u->lease.link);
        ask_now(&u->w->leases);
    }
    if (!task_is_about_to_start(u->task))
        return false;
    valid = boottime_ns() < u->lease.stop_at_ns;
    if (valid)
        task_block_start(u->task, SW_REASON_NONE, NULL);
    else
        task_block_start(u->task, SW_REASON_LEASE,
                         u->lease.refusal != NULL ? u->lease.refusal : "");
    return !valid;
}

void task_lease_remove(struct unit *u)
{
    sw_list_del(&u->lease.link);
    sw_free(sw_steal(u->lease.refusal));
    u->lease.stop_at_ns = 0;
}
