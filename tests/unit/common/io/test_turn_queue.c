/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/io/turn_queue.h"

struct job {
    struct sw_turn turn;
    char name;
    unsigned repeats;
    bool ends_itself;
};

static uv_loop_t loop;
static struct sw_turn_queue *queue;
static struct job jobs[3];
static char trace[128]; /* the names of the jobs that ran, and a dot after each turn of the loop */

static void run(void *arg)
{
    struct job *j = arg;

    trace[strlen(trace)] = j->name;
    if (j->ends_itself)
        sw_turn_fini(&j->turn);
    else if (j->repeats-- > 0)
        sw_turn_ask(&j->turn);
}

static void turns(unsigned n)
{
    for (; n > 0; n--) {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        trace[strlen(trace)] = '.';
    }
}

/* The jobs A and B share the queue, and c does not. */
static int setup(void **state)
{
    (void)state;
    memset(trace, 0, sizeof(trace));
    assert_int_equal(uv_loop_init(&loop), 0);
    queue = sw_turn_queue_new(&loop);
    for (unsigned i = 0; i < 3; i++) {
        jobs[i] = (struct job){ .name = "ABc"[i] };
        sw_turn_init(&jobs[i].turn, &loop, run, &jobs[i]);
        sw_turn_share(&jobs[i].turn, i < 2 ? queue : NULL);
    }
    sw_turn_queue_free(queue);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++)
        sw_turn_fini(&jobs[i].turn);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void jobs_alternate_with_gaps_between_them(void **state)
{
    (void)state;
    jobs[0].repeats = 1;
    sw_turn_ask(&jobs[0].turn);
    sw_turn_ask(&jobs[1].turn);
    sw_turn_ask(&jobs[0].turn);
    turns(20);
    assert_string_equal(trace, "A......B......A........");
    assert_false(uv_loop_alive(&loop));
}

static void other_turns_run_in_the_gap(void **state)
{
    (void)state;
    sw_turn_ask(&jobs[0].turn);
    sw_turn_ask(&jobs[1].turn);
    turns(1);
    jobs[2].repeats = 2;
    sw_turn_ask(&jobs[2].turn);
    turns(6);
    assert_string_equal(trace, "A.c.c.c...B.");
}

static void ended_job_does_not_run_and_the_last_one_may_end_itself(void **state)
{
    (void)state;
    jobs[1].ends_itself = true;
    sw_turn_ask(&jobs[0].turn);
    sw_turn_ask(&jobs[1].turn);
    sw_turn_fini(&jobs[0].turn);
    turns(2);
    assert_string_equal(trace, "B..");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(jobs_alternate_with_gaps_between_them, setup, teardown),
        cmocka_unit_test_setup_teardown(other_turns_run_in_the_gap, setup, teardown),
        cmocka_unit_test_setup_teardown(ended_job_does_not_run_and_the_last_one_may_end_itself,
                                        setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
