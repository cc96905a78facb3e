/* SPDX-License-Identifier: Apache-2.0
 * The node agent starts again, perhaps as another version: whose container is whose, and which is
 * nobody's. */
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/agent/worker/world.h"

static const struct ctr_ops deaf = { 0 };

static struct ctr *make(struct world *w, const char *owner, bool start)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    struct ctr *ctr;

    assert_non_null(s);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_non_null(s->container);
    assert_int_equal(pb_set_string(&s->owner, owner), 0);
    ctr = ctr_new(w->ctr_table, s, &deaf, NULL);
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

/* While no agent runs. @want: the first column of the last row; NULL: none is read. */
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
    w->orders[0] = w->told[0] = '\0';
    if (text != NULL)
        sql(w, text, NULL);
    world_begin(w);
    world_settle(w);
    test_clock_pass(100); /* what was only prepared says no more */
    world_settle(w);
}

static void look(const struct world *w, size_t i, enum ctr_stage stage, int exit_code)
{
    const struct ctr *ctr = ctr_table_find(w->ctr_table, w->body[i].id);
    struct ctr_info info;

    assert_non_null(ctr);
    ctr_get_info(ctr, &info);
    assert_int_equal(info.stage, stage);
    assert_int_equal(info.exit->code, exit_code);
    assert_string_equal(info.image_id, "sha256:1");
}

static void the_nodes_own_are_all_kept(void **state)
{
    struct world *w = *state;

    (void)make(w, "", true);
    (void)make(w, "", false);
    (void)make(w, "", true);
    (void)make(w, "", true);
    world_exit(&w->body[2], 3);
    w->body[3].removed = true;
    restart(w, NULL);
    world_ordered(w, "readopt, readopt, ");
    look(w, 0, CTR_RUNNING, 0);
    look(w, 1, CTR_PREPARED, 0);
    look(w, 2, CTR_DEAD, 3);
    look(w, 3, CTR_DEAD, CONTAINER_EXIT_LOST);
}

static void one_that_is_removed_is_not_found_again(void **state)
{
    struct world *w = *state;

    ctr_remove(make(w, "", false));
    world_settle(w);
    restart(w, NULL);
    world_ordered(w, "");
    assert_null(ctr_table_find(w->ctr_table, w->body[0].id));
}

/* With --restart always it would run again, without its files. */
static void nor_is_one_whose_removal_was_under_way(void **state)
{
    struct world *w = *state;

    ctr_remove(make(w, "", false));
    restart(w, NULL);
    world_ordered(w, "");
    assert_null(ctr_table_find(w->ctr_table, w->body[0].id));
}

static void a_tasks_container_goes_to_its_task(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    (void)make(w, "", true);
    restart(w, NULL);
    world_told(w, "");
    look(w, 0, CTR_RUNNING, 0);
    look(w, 1, CTR_RUNNING, 0);
    world_assign(w, STATE(SHUTDOWN));
    world_settle(w);
    world_told(w, "SHUTDOWN, ");
    look(w, 0, CTR_DEAD, 143);
    look(w, 1, CTR_RUNNING, 0);
}

static void one_that_its_owner_does_not_know_is_ended(void **state)
{
    struct world *w = *state;

    (void)make(w, "task", true);
    restart(w, NULL);
    world_ordered(w, "sweep, remove, ");
    assert_null(ctr_table_find(w->ctr_table, w->body[0].id));
    restart(w, NULL);
    world_ordered(w, "");
}

static void an_agent_that_ends_while_it_looks_for_them_does_no_harm(void **state)
{
    struct world *w = *state;

    (void)make(w, "", true);
    world_end(w);
    world_begin(w);
    world_end(w); /* no shim has answered */
    world_begin(w);
    test_clock_pass(0);
    world_answer(w);
    world_end(w); /* the network has not */
    assert_int_equal(w->begun, 1);
    world_begin(w);
    world_settle(w);
    assert_int_equal(w->begun, 2);
    look(w, 0, CTR_RUNNING, 0);
}

/* Its network was lost, and another program is quicker. */
static void a_port_that_has_moved_is_known_to_the_next_agent(void **state)
{
    struct world *w = *state;

    publish(w);
    (void)world_run(w);
    world_end(w);
    w->orders[0] = '\0';
    w->taken_by_others = 32768;
    world_begin(w);
    test_clock_pass(0);
    world_answer(w);
    world_fail(w, SW_E_NOT_FOUND, "its interface is gone");
    world_settle(w);
    world_ordered(w, "readopt 6/32768->80, attach again 6/32768->80, ");
    restart(w, NULL);
    world_ordered(w, "readopt 6/32769->80, ");
}

/* ---- other versions -------------------------------------------------------------------------- */

/* Those up to now had tasks only. */
static void a_file_without_containers_has_them_in_its_tasks(void **state)
{
    struct world *w = *state;

    publish(w);
    (void)world_run(w);
    for (unsigned i = 0; i < 2; i++) { /* the second time from the new row */
        restart(w, i == 0 ? "DROP TABLE containers" : NULL);
        world_ordered(w, "readopt 6/32768->80, ");
        world_told(w, "");
        look(w, 0, CTR_RUNNING, 0);
    }
    world_assign(w, STATE(SHUTDOWN));
    world_settle(w);
    world_told(w, "SHUTDOWN, ");
}

static void what_ended_before_the_newer_version_came_is_told(void **state)
{
    struct world *w = *state;
    struct world_body *body = world_run(w);

    world_end(w);
    world_exit(body, 3);
    sql(w, "DROP TABLE containers", NULL);
    world_begin(w);
    world_settle(w);
    world_told(w, "FAILED, ");
    assert_int_equal(w->exit_code, 3);
}

static void an_older_version_finds_the_container_of_each_task(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    world_end(w);
    sql(w, "SELECT container FROM tasks WHERE key = 7", w->body[0].id);
    sql(w, "SELECT image FROM tasks WHERE key = 7", "sha256:1");
    world_begin(w);
}

/* It knows no rows of containers: what it changed is in its tasks. */
static void what_an_older_version_replaced_is_gone(void **state)
{
    struct world *w = *state;
    struct world_body *body = &w->body[1];

    (void)world_run(w);
    *body = w->body[0];
    body->handle = NULL;
    memset(body->id, 'f', CONTAINER_ID_CHARS);
    w->n_bodies++;
    restart(w, "UPDATE tasks SET container = replace(hex(zeroblob(32)), '0', 'f')");
    world_ordered(w, "readopt, sweep, remove, ");
    world_told(w, "");
    assert_null(ctr_table_find(w->ctr_table, w->body[0].id));
    look(w, 1, CTR_RUNNING, 0);
}

/* Better too many than one too few. */
static void as_long_as_a_row_can_not_be_read_nothing_is_swept(void **state)
{
    static const char *const broken[] = { "UPDATE tasks SET assigned = x'ffff'",
                                          "UPDATE containers SET record = x'ffff'" };
    struct world *w = *state;

    (void)world_run(w);
    (void)make(w, "", true);
    for (unsigned i = 0; i < 2; i++) {
        restart(w, broken[i]);
        assert_int_equal(w->body[0].state, CONTAINER_RUNNING);
        assert_int_equal(w->body[1].state, CONTAINER_RUNNING);
        assert_false(w->body[0].removed || w->body[1].removed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(the_nodes_own_are_all_kept),
        WORLD_CASE(one_that_is_removed_is_not_found_again),
        WORLD_CASE(nor_is_one_whose_removal_was_under_way),
        WORLD_CASE(a_tasks_container_goes_to_its_task),
        WORLD_CASE(one_that_its_owner_does_not_know_is_ended),
        WORLD_CASE(an_agent_that_ends_while_it_looks_for_them_does_no_harm),
        WORLD_CASE(a_port_that_has_moved_is_known_to_the_next_agent),
        WORLD_CASE(a_file_without_containers_has_them_in_its_tasks),
        WORLD_CASE(what_ended_before_the_newer_version_came_is_told),
        WORLD_CASE(an_older_version_finds_the_container_of_each_task),
        WORLD_CASE(what_an_older_version_replaced_is_gone),
        WORLD_CASE(as_long_as_a_row_can_not_be_read_nothing_is_swept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
