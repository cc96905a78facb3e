/* SPDX-License-Identifier: Apache-2.0
 * migration_loop.c - run manager/migrate on the leader. The loop has a runner of its own, because the
 * dispatcher and all other loops wait until the state is in a format that they can read. */
#include "manager/daemon/manager_priv.h"

#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/leader/runner.h"
#include "manager/migrate/migrate.h"

static int64_t step(void *arg, struct txn *x)
{
    struct manager *m = arg;

    if (!migrate_step(m->view, sw_now_ns(), x))
        manager_take_over(m);
    return LEADER_LOOP_NEVER;
}

static bool on_change(void *arg, const struct view_change *c)
{
    (void)arg;
    return migrate_is_affected(c);
}

/* The whole cluster may be waiting for this loop. A conflict is resolved by the next step. */
static void on_outcome(void *arg, const struct sw_err *err)
{
    (void)arg;
    if (err->code != 0 && err->code != SW_E_SEQUENCE)
        log_warn("migration of the stored state postponed: %s", err->msg);
}

/* The last conversion may have ended the need for this loop before another step. */
static void stop(void *arg)
{
    struct manager *m = arg;

    if (m->leading && !migrate_is_needed(m->view))
        manager_take_over(m);
}

static void *create(void *manager, struct leader_loop *loop)
{
    (void)loop;
    return manager;
}

static void keep(void *manager)
{
    (void)manager;
}

struct runner *manager_migration_new(struct manager *m)
{
    static const struct leader_loop_ops ops = { .is_needed = migrate_is_needed,
                                                .on_change = on_change,
                                                .step = step,
                                                .on_outcome = on_outcome,
                                                .stop = stop,
                                                .free = keep };
    static const struct leader_loop_row row = { "migration", &ops, create };

    return runner_new(&(struct runner_options){ .loop = m->loop,
                                                .turns = m->turns,
                                                .view = m->view,
                                                .proposer = m->proposer,
                                                .rows = &row,
                                                .n_rows = 1,
                                                .owner = m });
}
