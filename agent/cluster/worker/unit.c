/* SPDX-License-Identifier: Apache-2.0
 * unit.c - one task: its machine, its timers, its end. */
#include "agent/cluster/worker/unit.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "proto/pb.h"

static void on_step(void *arg)
{
    unit_run(arg);
}

static void on_answer(void *arg)
{
    struct unit *u = arg;
    unsigned ops = u->unanswered;

    u->unanswered = 0;
    if ((ops & SW_BIT(CTR_PREPARE)) != 0)
        task_on_prepared(u->task, u->refusal.code, &u->refusal);
    if ((ops & SW_BIT(CTR_STOP)) != 0)
        unit_on_stopped(u);
    if ((ops & SW_BIT(CTR_REMOVE)) != 0) /* a container remains if its volumes could not be kept */
        task_on_removed(u->task, u->ctr != NULL ? SW_E_UNAVAILABLE : 0, NULL);
    unit_run(u);
}

void unit_answer(struct unit *u, enum ctr_op op)
{
    u->unanswered |= SW_BIT(op);
    sw_timer_start(&u->answer, 0);
}

struct ctr_info unit_info(const struct unit *u)
{
    struct ctr_info info = { .stage = CTR_IDLE };

    if (u->ctr != NULL)
        ctr_get_info(u->ctr, &info);
    return info;
}

bool unit_has_process(const struct unit *u)
{
    const enum ctr_stage stage = unit_info(u).stage;

    return stage == CTR_STARTING || stage == CTR_RUNNING;
}

const Swarm__V1__ContainerSpec *unit_container(const struct unit *u)
{
    static const Swarm__V1__ContainerSpec none = SWARM__V1__CONTAINER_SPEC__INIT;
    const Swarm__V1__TaskSpec *spec = task_assigned(u->task)->spec;

    return spec != NULL && spec->container != NULL ? spec->container : &none;
}

struct template_node unit_node(const struct worker *w)
{
    return (struct template_node){ w->hostname, "linux", w->machine.machine };
}

void unit_save(struct unit *u)
{
    Swarm__V1__AssignedTask t = *task_assigned(u->task);

    t.signals_due = u->signals_due;
    t.files_due = u->files_due;
    (void)db_put(&u->w->db, &t);
}

int unit_ask_contents(struct unit *u, struct contents **out,
                      void (*done)(void *arg, const struct sw_err *err), struct sw_err *err)
{
    struct contents_options o = { .worker = &u->w->o,
                                  .task = task_assigned(u->task),
                                  .node = unit_node(u->w),
                                  .done = done,
                                  .arg = u };

    return contents_new(out, &o, err);
}

struct unit *unit_new(struct worker *w, uint64_t key)
{
    struct unit *u = sw_calloc(1, sizeof(*u));

    u->w = w;
    u->key = key;
    sw_list_init(&u->unlisted);
    sw_list_init(&u->resource_link);
    sw_list_init(&u->requests);
    sw_list_init(&u->installations);
    sw_list_init(&u->lease.link);
    sw_timer_init(&u->step, w->o.loop, on_step, u);
    sw_timer_init(&u->answer, w->o.loop, on_answer, u);
    sw_timer_init(&u->examination, w->o.loop, unit_on_examination, u);
    sw_map_set(&w->by_key, key, u);
    sw_list_push_back(&w->units, &u->link);
    return u;
}

void unit_free(struct unit *u)
{
    struct worker *w = u->w;

    if (u->ctr != NULL)
        ctr_claim(u->ctr, NULL, NULL);
    unit_cancel_requests(u);
    unit_one_off_tell(u, NULL);
    unit_proxy_free(u);
    unit_listen_free(u);
    unit_writes_free(u);
    unit_project_cancel(u);
    (void)unit_cancel_start(u);
    volume_wait_remove(u);
    resource_wait_remove(u);
    task_lease_remove(u);
    contents_free(u->contents);
    log_tail_free(u->log_tail);
    contents_free(u->reloading);
    sw_timer_fini(&u->step);
    sw_timer_fini(&u->answer);
    sw_timer_fini(&u->examination);
    slot_volumes_fini(&u->slots);
    sw_list_del(&u->link);
    sw_list_del(&u->unlisted);
    if (sw_map_get(&w->by_key, u->key) == u)
        (void)sw_map_del(&w->by_key, u->key);
    task_free(u->task);
    pb_free(u->old_task);
    pb_free(u->old_status);
    sw_free(u);
}

void unit_run(struct unit *u)
{
    int64_t now = sw_now_ns();
    struct worker *w = u->w;
    int64_t next;

    if (u->ctr != NULL && !task_assigned(u->task)->egress_held)
        ctr_release_egress(u->ctr);
    if (task_assigned(u->task)->one_off)
        task_block_start(u->task, SW_REASON_NONE,
                         NULL); /* whatever still applies blocks it again */
    if (!task_lease_check(u) && !resource_wait_check(u))
        volume_wait_check(u);
    slot_volumes_update(u);
    if (task_resume_prepare(u->task)) {
        task_lease_remove(u); /* it is requested again when there is a shim to enforce it */
        ctr_mount_volumes(u->ctr);
    }
    unit_project_update(u);
    unit_one_off_hold(u);
    unit_writes_update(u);
    next = task_step(u->task, now);
    if (!task_holds_resources(u->task))
        unit_one_off_tell(u, task_status(u->task));
    volume_wait_update(u);
    resource_wait_update(u);
    unit_serve_requests(u);
    unit_listen_update(u);
    if (task_is_gone(u->task)) {
        (void)db_erase(&w->db, u->key);
        unit_free(u);
        worker_unit_gone(w);
        return;
    }
    unit_reload(u);
    if (next != 0)
        sw_timer_start(&u->step, next > now ? (uint64_t)((next - now) / SW_NS_PER_MS) + 1 : 0);
}
