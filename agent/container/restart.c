/* SPDX-License-Identifier: Apache-2.0
 * restart.c - a container that is started again by its node, as its specification wants it.
 *
 *   ended --wanted--> pause --> made again --> prepared --> started
 *                       ^           |              |
 *                       \-- failed -/--------------/
 *
 * The pause is doubled each time, and short again once it has run for a while. What its owner
 * ordered is answered to him, these orders are not. Tasks have no such wish: their managers replace
 * them. Source: moby restartmanager/restartmanager.go, daemon/daemon.go (restore). */
#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"

#define FIRST_MS   100u
#define LONGEST_MS 60000u
#define STEADY_NS  (10 * SW_NS_PER_S)

struct ctr_restart {
    struct sw_timer pause;
    uint64_t pause_ms;
    bool under_way;
};

/* @found: it is looked at after a restart of the node agent. */
static bool is_wanted(const struct ctr *b, bool found)
{
    const Swarm__V1__ContainerRestart *r = ctr_spec(b)->restart;

    if (r == NULL || !b->record->started)
        return false;
    switch (r->when) {
    case SWARM__V1__CONTAINER_RESTART__WHEN__ALWAYS:
        return found || !b->record->stopped;
    case SWARM__V1__CONTAINER_RESTART__WHEN__UNLESS_STOPPED:
        return !b->record->stopped;
    case SWARM__V1__CONTAINER_RESTART__WHEN__ON_FAILURE:
        return !b->record->stopped && (b->exit.code != 0 || b->stage == CTR_PREPARED) &&
               (r->max_attempts == 0 || b->record->restarts < r->max_attempts);
    case SWARM__V1__CONTAINER_RESTART__WHEN__NEVER:
    case _SWARM__V1__CONTAINER_RESTART__WHEN_IS_INT_SIZE:
        break;
    }
    return false;
}

static void pause_first(struct ctr_restart *r)
{
    r->under_way = false;
    sw_timer_start(&r->pause, r->pause_ms);
    r->pause_ms = SW_MIN(2 * r->pause_ms, LONGEST_MS);
}

static void on_pause(void *arg)
{
    struct ctr *b = arg;

    b->record->restarts++;
    (void)ctr_save(b);
    b->restart->under_way = true;
    if (b->stage != CTR_PREPARED) /* else it only found no network, and still waits for one */
        ctr_revive(b);
    ctr_prepare(b);
}

static struct ctr_restart *restart_new(struct ctr *b)
{
    struct ctr_restart *r = sw_calloc(1, sizeof(*r));
    struct sw_err err;

    if (r == NULL || sw_timer_init(&r->pause, b->all->o.loop, on_pause, b, &err) < 0) {
        log_error("no memory to start container=%.12s again", b->id);
        sw_free(r);
        return NULL;
    }
    r->pause_ms = FIRST_MS;
    return r;
}

void ctr_restart_ended(struct ctr *b, bool found)
{
    if (!is_wanted(b, found))
        return;
    if (b->restart == NULL)
        b->restart = restart_new(b);
    if (b->restart == NULL)
        return;
    if (b->finished_ns - b->started_ns >= STEADY_NS)
        b->restart->pause_ms = FIRST_MS;
    pause_first(b->restart);
}

bool ctr_restart_is_under_way(const struct ctr *b)
{
    return b->restart != NULL && b->restart->under_way;
}

void ctr_restart_answered(struct ctr *b, enum ctr_op order, const struct sw_err *err)
{
    struct ctr_restart *r = b->restart;

    if (!r->under_way)
        return; /* it has ended since */
    if (b->stopping) {
        r->under_way = false;
    } else if (err != NULL) {
        log_warn("container=%.12s not started again: %s", b->id, err->msg);
        r->under_way = false;
        if (is_wanted(b, false))
            pause_first(r);
    } else if (order == CTR_PREPARE) {
        ctr_start(b);
    } else {
        r->under_way = false;
    }
}

void ctr_restart_get_info(const struct ctr *b, struct ctr_info *out)
{
    const struct ctr_restart *r = b->restart;

    out->restarting = r != NULL && (r->under_way || sw_timer_is_running(&r->pause));
    out->restarts = b->record->restarts;
}

void ctr_restart_anew(struct ctr *b)
{
    if (ctr_restart_is_under_way(b))
        return;
    if (b->record->restarts != 0) {
        b->record->restarts = 0;
        (void)ctr_save(b);
    }
    if (b->restart != NULL)
        b->restart->pause_ms = FIRST_MS;
}

void ctr_restart_stop(struct ctr *b)
{
    if (b->restart != NULL)
        sw_timer_stop(&b->restart->pause);
}

void ctr_restart_free(struct ctr *b)
{
    if (b->restart == NULL)
        return;
    sw_timer_fini(&b->restart->pause);
    sw_free(b->restart);
    b->restart = NULL;
}
