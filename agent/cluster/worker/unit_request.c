/* SPDX-License-Identifier: Apache-2.0
 * unit_request.c - "docker stop" and "docker rm" for the container of a task.
 *
 * As in Docker, a stop only ends the process. The task then completes or fails by its exit code, and
 * the restart policy of its service applies. A container is removed once its task has ended. The
 * task itself stays until the managers delete it. */
#include <signal.h>

#include "agent/cluster/worker/restart.h"
#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

#define KILL_WAIT_MS 12000 /* for the exit after SIGKILL, as for standalone containers */

struct pending {
    struct sw_list link; /* unit.requests */
    struct worker_request r;
    struct sw_timer deadline;
};

static void answer(struct pending *p, const struct sw_err *err)
{
    const struct worker_request r = p->r;

    sw_list_del(&p->link);
    sw_timer_fini(&p->deadline);
    sw_free(p);
    r.done(r.arg, err);
}

static void on_deadline(void *arg)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_INTERNAL,
                     "tried to kill the container, but it does not exit: its process is blocked "
                     "in the kernel, for example on a disk or a file server");
    answer(arg, &err);
}

int unit_keep_volumes(struct unit *u, struct sw_err *err)
{
    /* Containers with --volumes-from inherit theirs first. */
    return ctr_keep_volumes(u->ctr, false, err) < 0 ? err->code : slot_volumes_keep(u, err);
}

void unit_remove_ctr(struct unit *u)
{
    if (!u->removing)
        ctr_remove(u->ctr);
    u->removing = true;
}

static void begin_removal(struct unit *u, struct pending *p)
{
    struct sw_err err;

    if (!p->r.volumes &&
        (unit_keep_volumes(u, &err) < 0 || ctr_keep_volumes(u->ctr, true, &err) < 0)) {
        answer(p, &err);
        return;
    }
    /* The next swarmd must not look for the container. On a full disk, it is removed anyway. */
    (void)db_container(&u->w->db, u->key, "", "");
    unit_remove_ctr(u);
}

void unit_serve_requests(struct unit *u)
{
    if (task_holds_resources(u->task))
        return;
    sw_list_each_safe(l, &u->requests)
    {
        struct pending *p = sw_list_entry(l, struct pending, link);

        sw_timer_stop(&p->deadline);
        if (!p->r.remove || u->ctr == NULL)
            answer(p, NULL);
        else if (!u->removing)
            begin_removal(u, p);
    }
}

void unit_cancel_requests(struct unit *u)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "swarmd is stopping");
    sw_list_each_safe(l, &u->requests) answer(sw_list_entry(l, struct pending, link), &err);
}

struct unit *unit_of_container(const struct worker *w, const char *container_id)
{
    const struct ctr *ctr = ctr_table_find(w->o.ctr_table, container_id);
    struct unit *u = ctr != NULL ? ctr_owner_arg(ctr, &unit_ctr_ops) : NULL;

    return u != NULL && u->ctr == ctr && u->task != NULL ? u : NULL;
}

bool worker_task_has_ended(const struct worker *w, const char *container_id)
{
    const struct unit *u = unit_of_container(w, container_id);

    return u != NULL && !task_holds_resources(u->task);
}

void worker_visit_container(const struct worker *w, const char *container_id,
                            void (*visit)(void *arg, const struct worker_task *t), void *arg)
{
    const struct unit *u = unit_of_container(w, container_id);

    if (u != NULL)
        unit_visit(u, visit, arg);
}

void worker_restart_container(struct worker *w, const char *container_id)
{
    struct unit *u = unit_of_container(w, container_id);

    if (u != NULL && sw_list_empty(&u->requests) && task_restart(u->task))
        sw_timer_start(&u->step, 0);
}

static int check(const struct unit *u, const struct ctr_info *i, const struct worker_request *r,
                 struct sw_err *err)
{
    if (r->remove && !r->force && (i->stage == CTR_RUNNING || i->stage == CTR_STARTING))
        return sw_err_set(err, SW_E_CONFLICT,
                          "You cannot remove a running container %s. Stop the container before "
                          "attempting removal or force remove",
                          i->id);
    if (!r->remove && (task_status(u->task)->state < SWARM__V1__TASK_STATE__TASK_STARTING ||
                       !task_holds_resources(u->task)))
        return sw_err_set(err, SW_E_NOT_MODIFIED, "the container is not running");
    return 0;
}

static void end_task(struct unit *u, const struct ctr_info *i, int signo, int64_t grace_ms)
{
    struct sw_err ignored;

    if (i->stage == CTR_RUNNING && container_stop(i->container, signo, grace_ms, &ignored) == 0)
        ctr_emit_kill(u->ctr, signo);
    else if (!task_is_ending(u->task)) /* it has no process yet whose exit would end it */
        task_on_broken(u->task, "its container was stopped or removed on the node");
}

int worker_request(struct worker *w, const char *container_id, const struct worker_request *r,
                   struct sw_err *err)
{
    struct unit *u = unit_of_container(w, container_id);
    int64_t grace_ms = r->remove ? 0 : r->grace_ms;
    struct pending *p;
    struct ctr_info i;

    if (u == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such container: %s", container_id);
    ctr_get_info(u->ctr, &i);
    if (check(u, &i, r, err) < 0)
        return err->code;
    p = sw_calloc(1, sizeof(*p));
    sw_timer_init(&p->deadline, w->o.loop, on_deadline, p);
    if (grace_ms < 0)
        grace_ms = task_stop_grace_ns(u->task) / SW_NS_PER_MS;
    p->r = *r;
    sw_list_push_back(&u->requests, &p->link);
    sw_timer_start(&p->deadline, (uint64_t)grace_ms + KILL_WAIT_MS);
    end_task(u, &i, r->remove ? SIGKILL : r->signo, grace_ms);
    sw_timer_start(&u->step, 0);
    return 0;
}
