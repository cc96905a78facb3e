/* SPDX-License-Identifier: Apache-2.0
 * unit_reload.c - delivers a new revision of a secret or config to a running task.
 *
 * The managers send the task again, with a reference that names the new revision and a signal. The
 * signal is recorded as due, which survives a restart of swarmd. Once the task is running, all of
 * its contents are fetched, because templates can include each other. The files are then rewritten
 * and the signal is sent. If that fails, the task keeps running and its status shows the error: all
 * tasks of a service reload at the same time and must not fail together. */
#include "agent/cluster/worker/unit.h"
#include "agent/sandbox/files.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "common/rules/signal_name.h"
#include "proto/pb.h"

static uint64_t bit_of(uint32_t signo)
{
    return signo >= 1 && signo <= SW_SIGNAL_MAX ? UINT64_C(1) << (signo - 1) : 0;
}

static uint64_t signal_for(const Swarm__V1__Revision *was, const Swarm__V1__Revision *is)
{
    return is != NULL && !pb_equal(was, is) ? bit_of(is->signal) : 0;
}

void unit_note_revisions(struct unit *u, const Swarm__V1__AssignedTask *next)
{
    const Swarm__V1__AssignedTask *had = task_assigned(u->task);
    const Swarm__V1__ContainerSpec *was, *is;
    uint64_t due = 0;

    if (!contents_wanted(had) || !contents_wanted(next))
        return;
    was = had->spec->container;
    is = next->spec->container;
    for (size_t i = 0; i < was->n_secrets && i < is->n_secrets; i++)
        due |= signal_for(was->secrets[i]->revision, is->secrets[i]->revision);
    for (size_t i = 0; i < was->n_configs && i < is->n_configs; i++)
        due |= signal_for(was->configs[i]->revision, is->configs[i]->revision);
    if (due != 0)
        contents_free(sw_steal(u->reloading)); /* what was fetched so far is outdated */
    u->signals_due |= due;
}

void unit_reloaded(struct unit *u)
{
    contents_free(sw_steal(u->reloading));
    if (u->signals_due == 0)
        return;
    u->signals_due = 0;
    unit_save(u);
}

/* A task that is prepared but waits for a delay or for its predecessor needs the files but no
 * signal. */
static bool is_waiting_to_start(const struct unit *u)
{
    return task_status(u->task)->state == SWARM__V1__TASK_STATE__TASK_READY;
}

/* Return: the sandbox to reload, or NULL if there is none now. Health is ignored, because an
 * unhealthy task may need exactly this content. */
static struct container *receiver(const struct unit *u)
{
    const struct ctr_info i = unit_info(u);

    if (task_assigned(u->task)->desired > SWARM__V1__TASK_STATE__TASK_COMPLETE)
        return NULL;
    return i.stage == (is_waiting_to_start(u) ? CTR_PREPARED : CTR_RUNNING) ? i.container : NULL;
}

static int deliver(struct unit *u, struct container *c, struct sw_err *err)
{
    size_t n;
    const struct container_file *files = contents_files(u->reloading, &n);

    if (files_rewrite(c, files, n, err) < 0)
        return err->code;
    for (uint32_t signo = 1; !is_waiting_to_start(u) && signo <= SW_SIGNAL_MAX; signo++) {
        if ((u->signals_due & bit_of(signo)) == 0)
            continue;
        if (container_signal(c, (int)signo, err) < 0)
            return err->code;
        ctr_emit_kill(u->ctr, (int)signo);
    }
    return 0;
}

static void report_failure(struct unit *u, struct sw_err *why)
{
    (void)sw_err_wrap(why, "files not updated");
    log_warn("task=%s: %s", task_assigned(u->task)->id, why->msg);
    task_on_warning(u->task, why->msg);
}

static void on_contents(void *arg, const struct sw_err *err)
{
    struct unit *u = arg;
    struct container *c = receiver(u);
    struct sw_err why = *err;

    if (c != NULL && why.code == 0 && deliver(u, c, &why) == 0)
        task_on_warning(u->task, "");
    else if (c != NULL)
        report_failure(u, &why);
    unit_reloaded(u);
    unit_run(u);
}

void unit_reload(struct unit *u)
{
    struct sw_err err;

    if (u->signals_due == 0)
        return;
    if (receiver(u) == NULL)
        contents_free(sw_steal(u->reloading));
    else if (u->reloading == NULL && unit_ask_contents(u, &u->reloading, on_contents, &err) < 0)
        report_failure(u, &err);
}
