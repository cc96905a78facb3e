/* SPDX-License-Identifier: Apache-2.0
 * Statuses on their way to the store: one refused transaction must not lose the others'. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/macro.h"
#include "manager/dispatcher/status.h"
#include "manager/view/status.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

enum { TASKS = 3 };

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct status_queue *q;
    uint64_t node;
    uint64_t task[TASKS];
};

/* ---- a proposer that keeps what it is given until the test decides ---- */

static struct {
    unsigned proposed;
    size_t len; /* changes of the last one */
    proposer_done *done;
    void *arg;
    struct model *applies_to; /* or NULL */
} fate;

uint64_t proposer_keys(const struct proposer *p)
{
    (void)p;
    return 1000000;
}

static void fill(void *arg, void *out, size_t n)
{
    (void)arg;
    memset(out, 4, n);
}

const struct txn_random *proposer_random(void)
{
    static const struct txn_random r = { fill, NULL };

    return &r;
}

int proposer_propose_all(struct proposer *p, struct txn *x, proposer_done *done, void *arg,
                         struct sw_err *err)
{
    (void)p;
    (void)err;
    fate.proposed++;
    fate.len = txn_len(x);
    fate.done = done;
    fate.arg = arg;
    if (fate.applies_to != NULL)
        model_commit(fate.applies_to, x);
    else
        txn_free(x);
    return 0;
}

/* ---- */

static int setup(void **state)
{
    static struct fixture f;
    uint64_t service;

    memset(&f, 0, sizeof(f));
    memset(&fate, 0, sizeof(fate));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    f.node = model_node(&f.m, "n0", 8 * CPU, 8 * GIB);
    service = model_create(&f.m, VIEW_SERVICE, build_service("web", TASKS));
    model_run(&f.m);
    for (unsigned i = 0; i < TASKS; i++) {
        f.task[i] = model_in_slot(&f.m, service, i + 1);
        assert_int_not_equal(f.task[i], 0);
        assert_int_equal(model_task(&f.m, f.task[i])->node, f.node);
    }
    f.q = status_queue_new(&f.loop, NULL, f.m.view, NULL);
    assert_non_null(f.q);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    status_queue_free(f->q);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    model_fini(&f->m);
    return 0;
}

static void report(struct fixture *f, unsigned i, Swarm__V1__TaskState state)
{
    Swarm__V1__TaskStatusReport r = SWARM__V1__TASK_STATUS_REPORT__INIT;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;

    s.state = state;
    r.task = f->task[i];
    r.status = &s;
    status_queue_add(f->q, f->node, &r);
}

static void end_batch(int code)
{
    struct sw_err err = { 0 };

    if (code < 0)
        (void)sw_err_set(&err, code, "said by the test");
    fate.done(fate.arg, code < 0 ? 0 : 7, &err);
}

static void statuses_of_one_burst_are_one_transaction(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < TASKS; i++)
        report(f, i, SWARM__V1__TASK_STATE__TASK_FAILED);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(fate.proposed, 1);
    assert_int_equal(fate.len, TASKS);
    end_batch(0);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(fate.proposed, 1);
}

static void a_task_deleted_meanwhile_does_not_lose_the_others_statuses(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < TASKS; i++)
        report(f, i, SWARM__V1__TASK_STATE__TASK_FAILED);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    model_delete(&f->m, f->task[1]);
    end_batch(SW_E_NOT_FOUND); /* the store aborts all of it */
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(fate.proposed, 2);
    assert_int_equal(fate.len, TASKS - 1);
    end_batch(0);
}

static void what_a_node_said_since_is_newer_than_what_was_refused(void **state)
{
    struct fixture *f = *state;

    report(f, 0, SWARM__V1__TASK_STATE__TASK_RUNNING);
    report(f, 1, SWARM__V1__TASK_STATE__TASK_FAILED);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    report(f, 0, SWARM__V1__TASK_STATE__TASK_FAILED);
    end_batch(SW_E_SEQUENCE);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(fate.proposed, 2);
    assert_int_equal(fate.len, 2); /* one a task */
    end_batch(0);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(fate.proposed, 2);
}

static void repeated_status_is_written_only_if_the_stored_one_lacks_its_code(void **state)
{
    struct fixture *f = *state;
    char err[] = SW_TASK_NOT_HEALTHY_YET;
    struct txn *x = model_begin(&f->m);

    for (unsigned i = 0; i < TASKS; i++) {
        Swarm__V1__TaskStatus *s = txn_edit_task(x, view_task(f->m.view, f->task[i]))->status;

        pb_set_string(&s->err, err);
        s->reason = i == 0 ? SW_REASON_NONE : SW_REASON_NOT_HEALTHY_YET;
    }
    model_commit(&f->m, x);
    for (unsigned i = 0; i < TASKS; i++) {
        Swarm__V1__TaskStatusReport r = SWARM__V1__TASK_STATUS_REPORT__INIT;
        Swarm__V1__TaskStatus s = *model_task(&f->m, f->task[i])->status;

        s.reason = SW_REASON_NOT_HEALTHY_YET;
        r.task = f->task[i];
        r.status = &s;
        status_queue_add(f->q, f->node, &r);
    }
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(fate.len, 1);
    end_batch(0);
}

static const Swarm__V1__TaskData *store_data(struct fixture *f, Swarm__V1__TaskState state,
                                             Swarm__V1__TaskData *data)
{
    Swarm__V1__TaskStatusReport r = SWARM__V1__TASK_STATUS_REPORT__INIT;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;

    s.state = state;
    s.data = data;
    r.task = f->task[0];
    r.status = &s;
    fate.applies_to = &f->m;
    status_queue_add(f->q, f->node, &r);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    end_batch(0);
    assert_int_equal(model_task(&f->m, f->task[0])->status->state, state);
    return model_task(&f->m, f->task[0])->status->data;
}

static void image_volumes_are_stored_for_a_running_task_and_kept(void **state)
{
    Swarm__V1__TaskData data = SWARM__V1__TASK_DATA__INIT;
    char path[] = "/data";

    data.image_volumes = (char *[]){ path };
    data.n_image_volumes = 1;
    assert_true(pb_equal(store_data(*state, SWARM__V1__TASK_STATE__TASK_RUNNING, &data), &data));
    assert_true(pb_equal(store_data(*state, SWARM__V1__TASK_STATE__TASK_FAILED, NULL), &data));
}

static void paths_that_a_task_cannot_have_are_dropped_but_its_end_is_stored(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskData *data = pb_new(&swarm__v1__task_data__descriptor);
    const Swarm__V1__TaskData *stored;

    pb_add(&data->n_image_volumes, &data->image_volumes, sw_strdup("relative"));
    pb_add(&data->n_image_volumes, &data->image_volumes, sw_strdup("/new\nline"));
    pb_add(&data->n_image_volumes, &data->image_volumes, sw_asprintf("/%0255d", 0));
    for (int i = 0; i < 1000; i++) {
        pb_add(&data->n_image_volumes, &data->image_volumes, sw_asprintf("/%d", i));
        pb_add(&data->n_written, &data->written, sw_strdup(i % 2 == 0 ? "/1" : "/elsewhere"));
    }
    stored = store_data(*state, SWARM__V1__TASK_STATE__TASK_FAILED, data);
    assert_int_equal(stored->n_image_volumes, 29);
    assert_string_equal(stored->image_volumes[0], "/0");
    assert_int_equal(stored->n_written, 1);
    assert_string_equal(stored->written[0], "/1");
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(statuses_of_one_burst_are_one_transaction),
        T(a_task_deleted_meanwhile_does_not_lose_the_others_statuses),
        T(what_a_node_said_since_is_newer_than_what_was_refused),
        T(repeated_status_is_written_only_if_the_stored_one_lacks_its_code),
        T(image_volumes_are_stored_for_a_running_task_and_kept),
        T(paths_that_a_task_cannot_have_are_dropped_but_its_end_is_stored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
