/* SPDX-License-Identifier: Apache-2.0
 * unit_one_off.c - the task of "service run" starts when its client has attached, and is stopped when that is gone.
 *
 * Nothing is stored. A client does not outlast swarmd, so the next swarmd stops a task that has started. No command can
 * therefore run twice, not after a reboot and not after a restore of the managers' state. */
#include "agent/cluster/worker/unit.h"
#include "common/base/time.h"

#define CLIENT_WAIT_NS (20 * SW_NS_PER_S)

void unit_one_off_hold(struct unit *u)
{
    struct unit_one_off *o = &u->one_off;
    const bool has_started = task_status(u->task)->state >= SWARM__V1__TASK_STATE__TASK_STARTING;

    if (!task_assigned(u->task)->one_off || task_is_ending(u->task))
        return;
    if (o->has_left || (has_started && o->client == NULL)) {
        task_on_broken(u->task, "the client of the command has disconnected");
        return;
    }
    if (o->may_start || task_is_blocked(u->task) || !task_is_about_to_start(u->task))
        return;
    if (o->deadline_ns == 0)
        o->deadline_ns = sw_mono_ns() + CLIENT_WAIT_NS;
    if (sw_mono_ns() >= o->deadline_ns) {
        task_on_broken(u->task, "the client of the command has not connected");
        return;
    }
    task_block_start(u->task, SW_REASON_AWAITS_CLIENT, "waiting for the client of the command");
    sw_timer_start(&u->step, 1000);
}

void unit_one_off_tell(struct unit *u, const Swarm__V1__TaskStatus *status)
{
    struct worker_client *c = sw_steal(u->one_off.client);

    if (c == NULL)
        return;
    c->unit = NULL;
    c->ended(c, status);
}

int worker_client_join(struct worker *w, const char *container_id, struct worker_client *c,
                       struct sw_err *err)
{
    struct unit *u = unit_of_container(w, container_id);

    if (u == NULL || u->one_off.deadline_ns == 0 || u->one_off.client != NULL ||
        u->one_off.has_left || task_is_ending(u->task))
        return sw_err_set(err, SW_E_CONFLICT, "container %.12s does not wait for a client",
                          container_id);
    u->one_off.client = c;
    c->unit = u;
    return 0;
}

void worker_client_start(struct worker_client *c)
{
    if (c->unit == NULL)
        return;
    c->unit->one_off.may_start = true;
    sw_timer_start(&c->unit->step, 0);
}

void worker_client_leave(struct worker_client *c)
{
    struct unit *u = sw_steal(c->unit);

    if (u == NULL)
        return;
    u->one_off.client = NULL;
    u->one_off.has_left = true;
    sw_timer_start(&u->step, 0);
}
