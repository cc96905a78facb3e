/* SPDX-License-Identifier: Apache-2.0
 * restart.c - restart policies (docker run --restart).
 *
 *   exit --policy applies--> delay --> reset, prepare --> start
 *                              ^             |              |
 *                              '-- failure --'--------------'
 *
 * The delay doubles each time and is reset once the container has run for STEADY_NS. The owner gets
 * no answers for these operations. Tasks have no restart policy here, because the managers replace
 * them. Source: moby restartmanager/restartmanager.go, daemon/daemon.go (restore). */
#include <signal.h>

#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"

#define FIRST_MS   100u
#define LONGEST_MS 60000u
#define STEADY_NS  (10 * SW_NS_PER_S)

struct ctr_restart {
    struct sw_timer delay;
    uint64_t delay_ms;
    bool in_progress;
};

/* Only a container with a restart policy needs these flags in its record. */
static void save_wanted(struct ctr *ctr, bool run)
{
    Swarm__V1__ContainerRecord *r = ctr->record;

    if (r->spec->restart == NULL || (r->started && r->stopped != run) || (!r->started && !run))
        return;
    r->started = true;
    r->stopped = !run;
    (void)ctr_save(ctr);
}

void ctr_enable_restart(struct ctr *ctr)
{
    save_wanted(ctr, true);
}

void ctr_disable_restart(struct ctr *ctr)
{
    save_wanted(ctr, false);
    ctr_restart_stop(ctr);
    ctr_wake_if_stopped(ctr);
}

/* @adopted: swarmd has just restarted, and then "always" also applies to a container that a client
 *           stopped. */
static bool is_wanted(const struct ctr *ctr, bool adopted)
{
    const Swarm__V1__ContainerRestart *r = ctr_spec(ctr)->restart;

    if (r == NULL || !ctr->record->started)
        return false;
    switch (r->when) {
    case SWARM__V1__CONTAINER_RESTART__WHEN__ALWAYS:
        return adopted || !ctr->record->stopped;
    case SWARM__V1__CONTAINER_RESTART__WHEN__UNLESS_STOPPED:
        return !ctr->record->stopped;
    case SWARM__V1__CONTAINER_RESTART__WHEN__ON_FAILURE:
        return !ctr->record->stopped && (ctr->exit.code != 0 || ctr->stage == CTR_PREPARED) &&
               (r->max_attempts == 0 || ctr->record->restarts < r->max_attempts);
    case SWARM__V1__CONTAINER_RESTART__WHEN__NEVER:
    case _SWARM__V1__CONTAINER_RESTART__WHEN_IS_INT_SIZE:
        break;
    }
    return false;
}

static void schedule(struct ctr_restart *r)
{
    sw_timer_start(&r->delay, r->delay_ms);
    r->delay_ms = SW_MIN(2 * r->delay_ms, LONGEST_MS);
}

static void on_delay(void *arg)
{
    struct ctr *ctr = arg;
    struct sw_err ignored;

    if (ctr->stage == CTR_BROKEN) { /* its sandbox has to exit before another is created */
        (void)container_stop(ctr->container, SIGKILL, 0, &ignored);
        schedule(ctr->restart);
        return;
    }
    ctr->record->restarts++;
    (void)ctr_save(ctr);
    ctr->restart->in_progress = true;
    if (ctr->stage == CTR_PREPARED) { /* only attaching its network had failed */
        ctr_start(ctr);
        return;
    }
    ctr_reset(ctr);
    ctr_prepare(ctr);
}

static struct ctr_restart *restart_new(struct ctr *ctr)
{
    struct ctr_restart *r = sw_calloc(1, sizeof(*r));

    sw_timer_init(&r->delay, ctr->table->o.loop, on_delay, ctr);
    r->delay_ms = FIRST_MS;
    return r;
}

void ctr_restart_ended(struct ctr *ctr, bool adopted)
{
    if (!is_wanted(ctr, adopted))
        return;
    if (ctr->restart == NULL)
        ctr->restart = restart_new(ctr);
    if (ctr->finished_ns - ctr->started_ns >= STEADY_NS)
        ctr->restart->delay_ms = FIRST_MS;
    schedule(ctr->restart);
}

bool ctr_restart_in_progress(const struct ctr *ctr)
{
    return ctr->restart != NULL && ctr->restart->in_progress;
}

void ctr_restart_completed(struct ctr *ctr, enum ctr_op op, const struct sw_err *err)
{
    const bool canceled = ctr->stopping || ctr->stage == CTR_REMOVING;

    if (!canceled && err == NULL && op == CTR_PREPARE) {
        ctr_start(ctr);
        return;
    }
    ctr->restart->in_progress = false;
    if (!canceled && err != NULL) {
        log_warn("container=%.12s not started again: %s", ctr->id, err->msg);
        if (is_wanted(ctr, false))
            schedule(ctr->restart);
    }
    ctr_wake_if_stopped(ctr);
}

void ctr_restart_get_info(const struct ctr *ctr, struct ctr_info *out)
{
    const struct ctr_restart *r = ctr->restart;

    out->restarting = r != NULL && (r->in_progress || sw_timer_is_running(&r->delay));
    out->restarts = ctr->record->restarts;
}

void ctr_restart_reset(struct ctr *ctr)
{
    if (ctr_restart_in_progress(ctr))
        return;
    if (ctr->record->restarts != 0) {
        ctr->record->restarts = 0;
        (void)ctr_save(ctr);
    }
    if (ctr->restart != NULL)
        ctr->restart->delay_ms = FIRST_MS;
}

void ctr_restart_stop(struct ctr *ctr)
{
    if (ctr->restart != NULL)
        sw_timer_stop(&ctr->restart->delay);
}

void ctr_restart_free(struct ctr *ctr)
{
    if (ctr->restart == NULL)
        return;
    sw_timer_fini(&ctr->restart->delay);
    sw_free(ctr->restart);
    ctr->restart = NULL;
}
