/* SPDX-License-Identifier: Apache-2.0
 * Adoption after a restart of swarmd, also across versions: which owner gets which container, and
 * which containers are removed. */
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr.h"
#include "agent/daemon/upgrade/upgrade.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static const struct ctr_ops no_callbacks = { 0 };

static struct ctr *make(struct world *w, const char *owner, bool start)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    struct ctr *ctr;

    assert_non_null(s);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_non_null(s->container);
    assert_int_equal(pb_set_string(&s->owner, owner), 0);
    ctr = ctr_new(w->ctr_table, s, &no_callbacks, NULL);
    assert_non_null(ctr);
    ctr_prepare(ctr);
    world_settle(w);
    if (start)
        ctr_start(ctr);
    world_settle(w);
    return ctr;
}

static void publish(struct world *w)
{
    static Swarm__V1__PortConfig port;
    static Swarm__V1__PortConfig *ports[] = { &port };

    port = (Swarm__V1__PortConfig)SWARM__V1__PORT_CONFIG__INIT;
    port.mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
    port.target = 80;
    w->task.ports = ports;
    w->task.n_ports = 1;
}

/* Runs a statement while swarmd is down. @want: the expected first column of the first row; NULL if
 * there is no result. */
static void sql(const struct world *w, const char *text, const char *want)
{
    sqlite3_stmt *s = NULL;
    sqlite3 *file;
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/worker.db", w->dir);
    assert_int_equal(sqlite3_open(path, &file), SQLITE_OK);
    assert_int_equal(sqlite3_prepare_v2(file, text, -1, &s, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(s), want != NULL ? SQLITE_ROW : SQLITE_DONE);
    if (want != NULL)
        assert_string_equal((const char *)sqlite3_column_text(s, 0), want);
    (void)sqlite3_finalize(s);
    assert_int_equal(sqlite3_close(file), SQLITE_OK);
}

static void restart(struct world *w, const char *text)
{
    world_end(w);
    w->calls[0] = w->states[0] = '\0';
    if (text != NULL)
        sql(w, text, NULL);
    world_begin(w);
    world_settle(w);
    test_clock_pass(100); /* adoption waits a moment for containers that are only created */
    world_settle(w);
}

static void expect_stage(const struct world *w, size_t i, enum ctr_stage stage, int exit_code)
{
    const struct ctr *ctr = ctr_table_find(w->ctr_table, w->sandbox[i].id);
    struct ctr_info info;

    assert_non_null(ctr);
    ctr_get_info(ctr, &info);
    assert_int_equal(info.stage, stage);
    assert_int_equal(info.exit->code, exit_code);
    assert_string_equal(info.image_id, "sha256:1");
}

static void standalone_containers_are_adopted_in_every_stage(void **state)
{
    struct world *w = *state;

    (void)make(w, "", true);
    (void)make(w, "", false);
    (void)make(w, "", true);
    (void)make(w, "", true);
    world_exit(&w->sandbox[2], 3);
    w->sandbox[3].removed = true;
    restart(w, NULL);
    world_expect_calls(w, "readopt, readopt, ");
    expect_stage(w, 0, CTR_RUNNING, 0);
    expect_stage(w, 1, CTR_PREPARED, 0);
    expect_stage(w, 2, CTR_DEAD, 3);
    expect_stage(w, 3, CTR_DEAD, CONTAINER_EXIT_LOST);
}

static void removed_container_is_not_adopted(void **state)
{
    struct world *w = *state;

    ctr_remove(make(w, "", false));
    world_settle(w);
    restart(w, NULL);
    world_expect_calls(w, "");
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
}

/* With --restart always it would be started again without its files. */
static void container_whose_removal_was_interrupted_is_not_adopted(void **state)
{
    struct world *w = *state;

    ctr_remove(make(w, "", false));
    restart(w, NULL);
    world_expect_calls(w, "");
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
}

static void task_claims_its_container(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    (void)make(w, "", true);
    restart(w, NULL);
    world_expect_states(w, "");
    expect_stage(w, 0, CTR_RUNNING, 0);
    expect_stage(w, 1, CTR_RUNNING, 0);
    world_assign(w, STATE(SHUTDOWN));
    world_settle(w);
    world_expect_states(w, "SHUTDOWN, ");
    expect_stage(w, 0, CTR_DEAD, 143);
    expect_stage(w, 1, CTR_RUNNING, 0);
}

static void unclaimed_container_is_killed_and_removed(void **state)
{
    struct world *w = *state;

    (void)make(w, "task", true);
    restart(w, NULL);
    world_expect_calls(w, "sweep, remove, ");
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
    restart(w, NULL);
    world_expect_calls(w, "");
}

static void swarmd_may_exit_during_adoption(void **state)
{
    struct world *w = *state;

    (void)make(w, "", true);
    world_end(w);
    world_begin(w);
    world_end(w); /* no shim has answered */
    world_begin(w);
    test_clock_pass(0);
    world_answer(w);
    world_end(w); /* net_readopt() has not completed */
    assert_int_equal(w->begun, 1);
    world_begin(w);
    world_settle(w);
    assert_int_equal(w->begun, 2);
    expect_stage(w, 0, CTR_RUNNING, 0);
}

/* Its network was lost, and another program has taken its port. */
static void changed_port_is_saved_for_the_next_swarmd(void **state)
{
    struct world *w = *state;

    publish(w);
    (void)world_run(w);
    world_end(w);
    w->calls[0] = '\0';
    w->taken_by_others = 32768;
    world_begin(w);
    test_clock_pass(0);
    world_answer(w);
    world_fail(w, SW_E_NOT_FOUND, "its interface is gone");
    world_settle(w);
    world_expect_calls(w, "readopt 6/32768->80, attach again 6/32768->80, ");
    restart(w, NULL);
    world_expect_calls(w, "readopt 6/32769->80, ");
}

/* ---- other versions -------------------------------------------------------------------------- */

static void migrate_and_begin(struct world *w)
{
    const struct upgrade_node node = { .hostname = "node1", .state_dir = w->dir };
    struct sw_err err;

    assert_int_equal(upgrade_migrate(&node, &err), 0);
    world_begin(w);
    world_settle(w);
}

/* Version 0.1 had only the table of tasks. */
static void containers_are_imported_from_an_older_database(void **state)
{
    struct world *w = *state;

    publish(w);
    (void)world_run(w);
    for (unsigned i = 0; i < 2; i++) { /* the second time, the new record is used */
        world_end(w);
        if (i == 0)
            sql(w, "DROP TABLE containers", NULL);
        migrate_and_begin(w);
        world_expect_calls(w, "readopt 6/32768->80, ");
        world_expect_states(w, "");
        expect_stage(w, 0, CTR_RUNNING, 0);
    }
    world_assign(w, STATE(SHUTDOWN));
    world_settle(w);
    world_expect_states(w, "SHUTDOWN, ");
}

static void exit_before_the_upgrade_is_reported(void **state)
{
    struct world *w = *state;
    struct world_sandbox *sandbox = world_run(w);

    world_end(w);
    world_exit(sandbox, 3);
    sql(w, "DROP TABLE containers", NULL);
    migrate_and_begin(w);
    world_expect_states(w, "FAILED, ");
    assert_int_equal(w->exit_code, 3);
}

/* An older version does not know the table of containers and updates only the tasks. */
static void container_replaced_by_an_older_version_is_removed(void **state)
{
    struct world *w = *state;
    struct world_sandbox *sandbox = &w->sandbox[1];

    (void)world_run(w);
    *sandbox = w->sandbox[0];
    sandbox->handle = NULL;
    memset(sandbox->id, 'f', CONTAINER_ID_CHARS);
    w->n_sandboxes++;
    world_end(w);
    sql(w, "UPDATE tasks SET container = replace(hex(zeroblob(32)), '0', 'f')", NULL);
    migrate_and_begin(w);
    world_expect_calls(w, "readopt, sweep, remove, ");
    world_expect_states(w, "");
    assert_null(ctr_table_find(w->ctr_table, w->sandbox[0].id));
    expect_stage(w, 1, CTR_RUNNING, 0);
}

/* Leaving an unknown container running is safer than killing a wanted one. */
static void nothing_is_removed_while_a_record_is_unreadable(void **state)
{
    static const char *const broken[] = { "UPDATE tasks SET assigned = x'ffff'",
                                          "UPDATE containers SET record = x'ffff'" };
    struct world *w = *state;

    (void)world_run(w);
    (void)make(w, "", true);
    for (unsigned i = 0; i < 2; i++) {
        restart(w, broken[i]);
        assert_int_equal(w->sandbox[0].state, CONTAINER_RUNNING);
        assert_int_equal(w->sandbox[1].state, CONTAINER_RUNNING);
        assert_false(w->sandbox[0].removed || w->sandbox[1].removed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(standalone_containers_are_adopted_in_every_stage),
        WORLD_CASE(removed_container_is_not_adopted),
        WORLD_CASE(container_whose_removal_was_interrupted_is_not_adopted),
        WORLD_CASE(task_claims_its_container),
        WORLD_CASE(unclaimed_container_is_killed_and_removed),
        WORLD_CASE(swarmd_may_exit_during_adoption),
        WORLD_CASE(changed_port_is_saved_for_the_next_swarmd),
        WORLD_CASE(containers_are_imported_from_an_older_database),
        WORLD_CASE(exit_before_the_upgrade_is_reported),
        WORLD_CASE(container_replaced_by_an_older_version_is_removed),
        WORLD_CASE(nothing_is_removed_while_a_record_is_unreadable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
