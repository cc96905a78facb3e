/* SPDX-License-Identifier: Apache-2.0
 * state.c - the state machine of a container: transitions, invariants, completion of operations.
 *
 *      RESOLVING, FETCHING, AWAITING_FILES
 *        ^  |
 *        |  v               .-----------(1)-----------.
 *   .--> IDLE ---> CREATING ---> ATTACHING <--(2)--> PREPARED <--(3)--> STARTING ---> RUNNING
 *   |    |            |           |     \               ^                  ^             ^
 *   |    |            v           |      '--------------|-------(2)--------'             |
 *   |    |          BROKEN <------'                     |                                |
 *   |    '-----------------------------------------> ADOPTING ---------------------------'
 *   |
 *   '--- DEAD <--- every stage that has a sandbox; IDLE if container_create() refuses
 *
 *   REMOVING <--- every stage but ADOPTING (RESOLVING, FETCHING and AWAITING_FILES through IDLE)
 *   FREED    <--- every stage: after the removal, or when swarmd exits
 *
 * (1) With ContainerConfig.ports_at_start, the network is attached by the start operation.
 * (2) A start attaches the network if that is still to do. If attaching fails, the container is
 *     PREPARED again and the start may be repeated.
 * (3) If the start request cannot be sent to the shim, the container is PREPARED again as well.
 *
 * During adoption a container also goes from PREPARED to RUNNING if its shim reports the start late.
 *
 * The stage says what exists. struct ctr has two more state variables: @work is the operation that
 * drives the stages, and @network is what agent/net holds. ctr_go() checks their combination. */
#include <assert.h>

#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define TO(stage) SW_BIT(CTR_##stage)
#define TO_END    (TO(DEAD) | TO(REMOVING) | TO(FREED))

const struct sw_state ctr_stages[] = {
    [CTR_IDLE] = { "idle", TO(ADOPTING) | TO(RESOLVING) | TO(FETCHING) | TO(AWAITING_FILES) |
                               TO(CREATING) | TO_END },
    [CTR_ADOPTING] = { "adopting", TO(PREPARED) | TO(RUNNING) | TO(DEAD) | TO(FREED) },
    [CTR_RESOLVING] = { "resolving", TO(IDLE) | TO(FREED) },
    [CTR_FETCHING] = { "fetching", TO(IDLE) | TO(FREED) },
    [CTR_AWAITING_FILES] = { "awaiting-files", TO(IDLE) | TO(FREED) },
    [CTR_CREATING] = { "creating", TO(ATTACHING) | TO(PREPARED) | TO(BROKEN) | TO_END },
    [CTR_ATTACHING] = { "attaching", TO(PREPARED) | TO(STARTING) | TO(BROKEN) | TO_END },
    [CTR_BROKEN] = { "broken", TO_END },
    [CTR_PREPARED] = { "prepared", TO(ATTACHING) | TO(STARTING) | TO(RUNNING) | TO_END },
    [CTR_STARTING] = { "starting", TO(RUNNING) | TO(PREPARED) | TO_END },
    [CTR_RUNNING] = { "running", TO_END },
    [CTR_DEAD] = { "dead", TO(IDLE) | TO(REMOVING) | TO(FREED) },
    [CTR_REMOVING] = { "removing", TO(FREED) },
    [CTR_FREED] = { "freed", 0 },
};
static_assert(SW_ARRAY_LEN(ctr_stages) == CTR_STAGES, "one row per stage");

/* ---- invariants ------------------------------------------------------------------------------ */

#define WORK(x)     SW_BIT(CTR_WORK_##x)
#define NET(x)      SW_BIT(CTR_NETWORK_##x)
#define NO_SANDBOX  SW_BIT(false)
#define HAS_SANDBOX SW_BIT(true)
#define ANY         (~0u)

/* The values that are legal when a stage is entered. An operation completes just after the
 * transition that ends it, so @work still names it here. */
static const struct {
    unsigned sandbox, work, network;
} invariants[] = {
    [CTR_IDLE] = { NO_SANDBOX, WORK(NONE) | WORK(PREPARE), NET(NONE) },
    [CTR_ADOPTING] = { NO_SANDBOX, WORK(ADOPT), NET(NONE) },
    [CTR_RESOLVING] = { NO_SANDBOX, WORK(PREPARE), NET(NONE) },
    [CTR_FETCHING] = { NO_SANDBOX, WORK(PREPARE), NET(NONE) },
    [CTR_AWAITING_FILES] = { NO_SANDBOX, WORK(PREPARE), NET(NONE) },
    [CTR_CREATING] = { HAS_SANDBOX, WORK(PREPARE), NET(NONE) },
    [CTR_ATTACHING] = { HAS_SANDBOX, WORK(PREPARE) | WORK(START), NET(NONE) | NET(LOST) },
    [CTR_BROKEN] = { HAS_SANDBOX, WORK(PREPARE), NET(NONE) },
    [CTR_PREPARED] = { HAS_SANDBOX, WORK(ADOPT) | WORK(PREPARE) | WORK(START),
                       NET(NONE) | NET(ATTACHED) },
    [CTR_STARTING] = { HAS_SANDBOX, WORK(START), NET(ATTACHED) },
    [CTR_RUNNING] = { HAS_SANDBOX, WORK(ADOPT) | WORK(START), NET(ATTACHED) },
    [CTR_DEAD] = { ANY, ANY, NET(NONE) },
    [CTR_REMOVING] = { NO_SANDBOX, WORK(NONE) | WORK(PREPARE) | WORK(START), NET(NONE) },
    [CTR_FREED] = { ANY, ANY, ANY },
};
static_assert(SW_ARRAY_LEN(invariants) == CTR_STAGES, "one row per stage");

void ctr_go(struct ctr *ctr, enum ctr_stage next)
{
    log_debug("container=%.12s: %s -> %s", ctr->id, ctr_stages[ctr->stage].name,
              ctr_stages[next].name);
    assert(ctr_stages[ctr->stage].next & SW_BIT(next));
    assert(invariants[next].sandbox & SW_BIT(ctr->container != NULL));
    assert(invariants[next].work & SW_BIT(ctr->work));
    /* Adoption settles the networks only after it knows the stages of all containers. */
    assert((invariants[next].network & SW_BIT(ctr->network)) || ctr->work == CTR_WORK_ADOPT);
    /* A container that is being stopped makes no progress towards running, unless the shim has
     * been asked to start it already. */
    assert(!ctr->stopping || !(SW_BIT(next) & (TO(CREATING) | TO(ATTACHING) | TO(STARTING))));
    ctr->stage = next;
    if (next == CTR_DEAD && ctr->work != CTR_WORK_ADOPT)
        ctr_plugins_unmount(ctr);
}

/* ---- operations ------------------------------------------------------------------------------ */

/* In these stages the container waits for a callback that continues its operation. */
static bool is_transient(enum ctr_stage stage)
{
    return (SW_BIT(stage) & (TO(ADOPTING) | TO(RESOLVING) | TO(FETCHING) | TO(AWAITING_FILES) |
                             TO(CREATING) | TO(ATTACHING) | TO(STARTING))) != 0;
}

void ctr_begin(struct ctr *ctr, enum ctr_work work)
{
    assert(ctr->work == CTR_WORK_NONE && !ctr->stopping && !is_transient(ctr->stage));
    ctr_restart_stop(ctr);
    ctr->work = work;
}

void ctr_complete(struct ctr *ctr, const struct sw_err *err)
{
    enum ctr_op op = ctr->work == CTR_WORK_START ? CTR_START : CTR_PREPARE;

    assert(ctr->work == CTR_WORK_PREPARE || ctr->work == CTR_WORK_START);
    assert(!is_transient(ctr->stage));
    assert(err != NULL || ctr->stage == (op == CTR_START ? CTR_RUNNING : CTR_PREPARED));
    ctr->work = CTR_WORK_NONE;
    if (ctr->stage == CTR_IDLE) /* the prepare has failed before there was a sandbox */
        ctr_plugins_unmount(ctr);
    if (ctr_restart_in_progress(ctr))
        ctr_restart_completed(ctr, op, err);
    else
        ctr_answer(ctr, op, err);
    if (ctr->stopping && ctr->stage != CTR_REMOVING)
        ctr_stop_sandbox(ctr);
}

void ctr_answer(struct ctr *ctr, enum ctr_op op, const struct sw_err *err)
{
    assert(!(ctr->answers_due & SW_BIT(op)));
    ctr->answers_due |= SW_BIT(op);
    if (op == CTR_PREPARE || op == CTR_START)
        ctr->result = err != NULL ? err->code : 0;
    if (err != NULL)
        ctr->err = *err;
    sw_timer_start(&ctr->answer, 0);
}

/* Several answers are due if a stop or a removal has cancelled another operation. They are
 * delivered one at a time, in the order of enum ctr_op, which puts the cancelled operation first. */
void ctr_on_answer(void *arg)
{
    struct ctr *ctr = arg;
    const enum ctr_op op = (enum ctr_op)__builtin_ctz(ctr->answers_due);
    const bool failed = (op == CTR_PREPARE || op == CTR_START) && ctr->result < 0;
    const struct sw_err err = ctr->err;
    const struct ctr_ops *ops = ctr->ops;
    void *owner = ctr->arg;

    ctr->answers_due &= ~SW_BIT(op);
    if (ctr->answers_due != 0)
        sw_timer_start(&ctr->answer, 0);
    if (op == CTR_REMOVE) {
        ctr_wake(ctr, CTR_REMOVED, ctr->exit.code);
        ctr_free(ctr);
    }
    if (ops->done != NULL)
        ops->done(owner, op, failed ? &err : NULL);
}

/* ---- references ------------------------------------------------------------------------------ */

void ctr_ref(struct ctr *ctr)
{
    ctr->refs++;
}

void ctr_unref(struct ctr *ctr)
{
    assert(ctr->refs > 0);
    if (--ctr->refs > 0)
        return;
    assert(ctr->stage == CTR_FREED);
    sw_free(ctr);
}
