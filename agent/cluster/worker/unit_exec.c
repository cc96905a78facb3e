/* SPDX-License-Identifier: Apache-2.0
 * unit_exec.c - the executor of a task (agent/cluster/task/exec.h). It passes the state machine's
 * operations to the container, and the container's callbacks back to the state machine. */

#include <errno.h>

#include "agent/cluster/worker/listen/awaited_ports.h"
#include "agent/cluster/worker/unit.h"
#include "agent/container/policy.h"
#include "agent/https/proxy/container.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/project/mount.h"
#include "common/rules/service/project_labels.h"
#include "proto/pb.h"

/* ---- operations ------------------------------------------------------------------------------ */

static int make_ctr(struct unit *u, struct sw_err *err)
{
    struct template_node node = unit_node(u->w);
    const struct node_devices devices = { u->w->offered, u->w->o.cdi_dirs };
    Swarm__V1__ContainerConfig *spec = NULL;

    if (translate_task(&spec, task_assigned(u->task), &node, err) < 0)
        return err->code;
    /* The policy covers scheduled devices too, and is checked before any path is looked at. */
    if (devices_add_scheduled(spec->container, task_assigned(u->task), &devices, err) < 0 ||
        policy_check(u->w->o.policy, spec, err) < 0 ||
        devices_check_requested(task_assigned(u->task), &devices, err) < 0 ||
        sw_project_check(unit_container(u), err) < 0 || unit_check_volumes(u, err) < 0 ||
        (unit_is_proxy(u) && proxy_container_configure(spec, u->w->o.libexec_dir, err) < 0)) {
        pb_free(spec);
        return err->code;
    }
    unit_clamp_ulimits(u, spec->container);
    volume_wait_add(u, spec);
    u->ctr = ctr_new(u->w->o.ctr_table, spec, &unit_ctr_ops, u);
    return 0;
}

static void prepare(void *arg, struct task *t)
{
    struct unit *u = arg;

    (void)t;
    if (u->ctr == NULL && make_ctr(u, &u->refusal) < 0)
        unit_answer(u, CTR_PREPARE);
    else
        ctr_prepare(u->ctr);
}

static void start(void *arg, struct task *t)
{
    (void)t;
    unit_start_ctr(arg); /* a prepare has succeeded, so there is a container */
}

static void stop(void *arg, struct task *t, int64_t grace_ns)
{
    struct unit *u = arg;

    if (u->ctr != NULL && translate_setting(task_assigned(t), SW_LABEL_LISTEN_TIMEOUT) > 0)
        ctr_await_requests(u->ctr);
    unit_proxy_stopping(u);
    unit_project_cancel(u);
    u->start_canceled |= unit_cancel_start(u);
    if (u->ctr != NULL)
        ctr_stop(u->ctr, grace_ns / SW_NS_PER_MS);
    else
        unit_answer(u, CTR_STOP);
}

static void remove_ctr(void *arg, struct task *t)
{
    struct unit *u = arg;
    struct sw_err err;

    (void)t;
    if (u->ctr == NULL) {
        unit_answer(u, CTR_REMOVE);
    } else if (!u->removing && unit_keep_volumes(u, &err) < 0) {
        log_warn("container of an ended task is not removed yet: %s", err.msg);
        unit_answer(u, CTR_REMOVE);
    } else {
        if (!u->removing)
            unit_files_leave(u);
        unit_remove_ctr(u);
    }
}

static void report(void *arg, struct task *t, const Swarm__V1__TaskStatus *status)
{
    struct unit *u = arg;

    (void)t;
    (void)db_status(&u->w->db, u->key, status);
    u->w->o.report(u->w->o.arg, u->key, status);
}

const struct task_exec_ops unit_ops = { prepare, start, stop, remove_ctr, report };

/* ---- events of the container ----------------------------------------------------------------- */

/* Return: -ENOEXEC if @op has failed because of the image or the user, as it does for the command; otherwise @result. */
static int classify(const struct unit *u, enum ctr_op op, int result)
{
    if (op == CTR_PREPARE && !u->has_image)
        return result == SW_E_NOT_FOUND || result == SW_E_INVALID ? -ENOEXEC : result;
    return op == CTR_START && result == SW_E_INVALID ? -ENOEXEC : result;
}

static void on_started(struct unit *u, int result, const struct sw_err *err)
{
    const struct ctr_info i = unit_info(u);

    if (result == 0) {
        unit_proxy_started(u);
        unit_listen_hold(u);
    }
    task_on_started(u->task, result, i.id, i.pid, i.health == NULL && !i.spec->https_proxy, err);
}

static void on_log_tail(void *arg, const char *text)
{
    struct unit *u = arg;

    task_set_output(u->task, text);
    log_tail_free(sw_steal(u->log_tail));
    unit_on_stopped(u);
    unit_run(u);
}

static void on_stopped(struct unit *u, int result, const struct sw_err *err)
{
    unit_proxy_free(u);
    if (u->start_canceled) /* the container does not know of that start */
        task_on_started(u->task, SW_E_CANCELED, NULL, 0, false, NULL);
    u->start_canceled = false;
    if (task_stops_for_restart(u->task)) {
        task_lease_remove(u); /* the next shim needs a lease of its own */
        ctr_reset(u->ctr);
    }
    if (result == 0 && u->log_tail == NULL && task_is_failing(u->task))
        u->log_tail = log_tail_read(u->w->o.loop, u->ctr, on_log_tail, u);
    if (u->log_tail == NULL && result == 0)
        unit_on_stopped(u);
    else if (u->log_tail == NULL)
        task_on_stopped(u->task, result, err);
}

static void on_done(void *arg, enum ctr_op op, const struct sw_err *err)
{
    struct unit *u = arg;
    int result = classify(u, op, err != NULL ? err->code : 0);

    switch (op) {
    case CTR_PREPARE:
        task_on_prepared(u->task, result, err);
        break;
    case CTR_START:
        on_started(u, result, err);
        break;
    case CTR_STOP:
        on_stopped(u, result, err);
        break;
    case CTR_REMOVE:
        u->ctr = NULL;
        u->removing = false;
        task_on_removed(u->task, result, err);
        break;
    }
    unit_run(u);
}

static void on_ended(void *arg, const struct container_exit *exit)
{
    struct unit *u = arg;

    if (exit->started && !unit_proxy_exited(u))
        task_on_exited(u->task, exit->code, ctr_exit_reason(exit));
    unit_run(u);
}

static void on_health(void *arg, bool healthy)
{
    struct unit *u = arg;

    if (healthy)
        task_on_health(u->task, TASK_HEALTHY);
    else
        task_on_health(u->task,
                       unit_info(u).writes_data ? TASK_UNHEALTHY_WITH_DATA : TASK_UNHEALTHY);
    unit_run(u);
}

static void on_probed(void *arg, const struct ctr_probe *p)
{
    struct unit *u = arg;

    if (u->task != NULL && (task_on_probe(u->task, p->end_ns, p->exit_code, p->output) ||
                            (p->exit_code != 0 && u->listen == NULL)))
        sw_timer_start(&u->step, 0); /* a step may request operations */
}

static void on_broken(void *arg, const char *why)
{
    struct unit *u = arg;

    task_on_broken(u->task, why);
    unit_run(u);
}

static void on_ports(void *arg, Swarm__V1__PortConfig *const *ports, size_t n)
{
    struct unit *u = arg;

    task_set_container(u->task, unit_info(u).id, ports, n);
}

/* ---- requests of the container --------------------------------------------------------------- */

static int on_creating(void *arg, const char *id, const char *image_id, struct sw_err *err)
{
    struct unit *u = arg;

    if (db_container(&u->w->db, u->key, id, image_id) < 0)
        return sw_err_set(err, SW_E_INTERNAL, "the worker's database can't be written");
    return unit_files_take(u, err);
}

static bool takes_over_files(void *arg)
{
    return task_assigned(((struct unit *)arg)->task)->first_task[0] != '\0';
}

static void on_image_found(void *arg, const struct image_config *image)
{
    struct unit *u = arg;

    u->has_image = true;
    slot_volumes_prepare(u, image);
}

static int check_volumes(void *arg, struct volume_claims *claims, struct sw_err *err)
{
    const Swarm__V1__AssignedTask *t = task_assigned(((struct unit *)arg)->task);

    *claims = (struct volume_claims){ t->volume_claims, t->n_volume_claims };
    return unit_check_volumes(arg, err);
}

/* A plugin may attach a disk to only one node, or take it away from the task that still uses it. The
 * policy is checked again, because a mount without a driver has got that of its volume by now. */
static int before_mount(void *arg, struct sw_err *err)
{
    struct unit *u = arg;

    if (policy_check_volume_drivers(u->w->o.policy, unit_info(u).spec->container, err) < 0)
        return err->code;
    task_on_prepare_paused(u->task);
    sw_timer_start(&u->step, 0);
    return 0;
}

static void on_contents(void *arg, const struct sw_err *err)
{
    struct unit *u = arg;

    if (err->code == 0 && sw_project_has_mounts(unit_container(u)))
        unit_project_install(u);
    else
        ctr_files_ready(u->ctr, err);
}

static int ask_files(void *arg, struct sw_err *err)
{
    struct unit *u = arg;

    if (unit_is_proxy(u))
        return unit_proxy_ask_files(u);
    if (!contents_wanted(task_assigned(u->task)))
        return CTR_NO_FILES;
    unit_reloaded(u); /* a new sandbox gets the latest contents anyway */
    return unit_ask_contents(u, &u->contents, on_contents, err);
}

static const struct container_file *files(void *arg, size_t *n)
{
    if (unit_is_proxy(arg))
        return unit_proxy_files(arg, n);
    return contents_files(((struct unit *)arg)->contents, n);
}

static void drop_files(void *arg)
{
    struct unit *u = arg;

    unit_proxy_drop_files(u);
    unit_project_cancel(u);
    contents_free(sw_steal(u->contents));
}

static uint64_t pull_task(void *arg)
{
    return ((struct unit *)arg)->key;
}

/* A check such as "pidof nginx" passes before the task accepts connections. */
static bool may_probe_early(void *arg, const struct ctr_listening *ports)
{
    const struct unit *u = arg;

    return u->task != NULL &&
           awaited_ports_missing(task_assigned(u->task), task_status(u->task), ports) == 0;
}

const struct ctr_ops unit_ctr_ops = {
    .done = on_done,
    .ended = on_ended,
    .health = on_health,
    .broken = on_broken,
    .ports = on_ports,
    .creating = on_creating,
    .ask_files = ask_files,
    .files = files,
    .drop_files = drop_files,
    .pull_task = pull_task,
    .probed = on_probed,
    .may_probe_early = may_probe_early,
    .image_found = on_image_found,
    .check_volumes = check_volumes,
    .before_mount = before_mount,
    .takes_over_files = takes_over_files,
};
