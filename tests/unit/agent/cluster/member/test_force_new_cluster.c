/* SPDX-License-Identifier: Apache-2.0
 * Tests when and how --force-new-cluster is answered. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "proto/pb.h"

/* ---- stubs for the rest of agent/cluster/member ---- */

static struct {
    Swarm__V1__ManagerSetup__Mode mode; /* of the last manager that was started */
    manager_process_done *done;
} manager;

void duplicate_override(struct member *m)
{
    (void)m;
}

int promote_setup(struct member *m, Swarm__V1__ManagerSetup__Mode mode,
                  Swarm__V1__ManagerSetup **out, struct sw_err *err)
{
    (void)m;
    (void)err;
    *out = pb_new(&swarm__v1__manager_setup__descriptor);
    assert_non_null(*out);
    (*out)->mode = mode;
    return 0;
}

void manager_process_replace(struct manager_process *p, Swarm__V1__ManagerSetup *setup,
                             manager_process_done *done)
{
    (void)p;
    manager.mode = setup->mode;
    manager.done = done;
    pb_free(setup);
}

int member_files_save(const struct member_files *files, const struct sw_identity *id,
                      const Swarm__V1__NodeFile *node, struct sw_err *err)
{
    (void)files;
    (void)id;
    (void)node;
    (void)err;
    return 0;
}

int address_update(Swarm__V1__NodeFile *n, const char *wish, struct sw_err *err)
{
    (void)n;
    (void)wish;
    (void)err;
    return 0;
}

void join_cancel(struct join *j)
{
    assert_null(j);
}

void session_start(struct session *s, const char *const *managers, size_t n)
{
    (void)s;
    (void)managers;
    (void)n;
}

bool session_is_up(const struct session *s)
{
    (void)s;
    return false;
}

uint64_t session_down_ms(const struct session *s)
{
    (void)s;
    return 60000;
}

/* ---- tests ---- */

static void answered(void *arg, const char *node_id, const struct sw_err *err)
{
    assert_null(node_id);
    *(struct sw_err *)arg = *err;
}

/* The manager may have removed the other Raft members before the timeout. */
static void timeout_error_says_that_the_operation_may_still_complete(void **state)
{
    Swarm__V1__NodeFile node = SWARM__V1__NODE_FILE__INIT;
    struct member *m = calloc(1, sizeof(*m));
    struct sw_err answer = { 0 };
    struct sw_err err;

    (void)state;
    assert_non_null(m);
    node.manager = true;
    m->node = &node;
    m->state = MEMBER_IN;
    m->worker_ready = true;
    force_new_cluster_start(m, NULL, answered, &answer);
    assert_int_equal(answer.code, 0);
    assert_int_equal(manager.mode, SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW);
    (void)sw_err_set(&err, SW_E_DEADLINE, "no answer within 30 s");
    manager.done(m, NULL, &err);
    assert_int_equal(manager.mode, SWARM__V1__MANAGER_SETUP__MODE__OPEN);
    assert_null(manager.done); /* retried until it runs */
    assert_null(m->member_request.answer);
    assert_int_equal(answer.code, SW_E_DEADLINE);
    assert_non_null(strstr(answer.msg,
                           "no answer within 30 s. If the other managers had already been "
                           "removed, this one will complete the operation"));
    free(m);
}

static void count_success(void *arg, const char *node_id, const struct sw_err *err)
{
    assert_non_null(node_id);
    assert_null(err);
    ++*(unsigned *)arg;
}

static void early_session_does_not_answer_before_the_lost_managers_are_removed(void **state)
{
    struct sw_identity identity = { 0 };
    struct member m = { .state = MEMBER_IN, .worker_ready = true, .identity = &identity };
    unsigned answers = 0;
    uv_loop_t loop;

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    m.o.loop = &loop;
    m.node = pb_new(&swarm__v1__node_file__descriptor);
    m.node->manager = true;
    force_new_cluster_start(&m, NULL, count_success, &answers);
    member_request_session_up(&m);
    manager.done(&m, NULL, &(struct sw_err){ 0 });
    assert_int_equal(answers, 0);
    member_request_session_up(&m);
    assert_int_equal(answers, 1);
    pb_free(m.node);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(timeout_error_says_that_the_operation_may_still_complete),
        cmocka_unit_test(early_session_does_not_answer_before_the_lost_managers_are_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
