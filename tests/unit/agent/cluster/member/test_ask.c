/* SPDX-License-Identifier: Apache-2.0
 * Tests for a request without a session, to managers that answer or do not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/member/ask.h"
#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"

struct asked {
    struct fixture *f;
    Swarm__V1__NodeFile *node;
    struct ask *ask;
    unsigned done;
    struct sw_err err;
};

/* Frees the node file in the callback, as the rollback of a failed join does. */
static void done(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct asked *k = arg;

    (void)bytes;
    (void)len;
    k->done++;
    if (err != NULL)
        k->err = *err;
    pb_free(k->node);
    k->node = NULL;
}

static void begin(struct asked *k, uint32_t method, uint64_t limit_ms)
{
    Swarm__V1__LeaveRequest req = SWARM__V1__LEAVE_REQUEST__INIT;
    struct ask_options o = { .loop = &k->f->w.loop,
                             .identity = k->f->w.worker,
                             .node = &k->node,
                             .method = method,
                             .msg = &req.base,
                             .limit_ms = limit_ms,
                             .round_ms = 10,
                             .done = done,
                             .arg = k };
    char *address = sw_strdup(k->f->address);

    k->node = pb_new(&swarm__v1__node_file__descriptor);
    assert_non_null(k->node);
    assert_int_equal(pb_add(&k->node->n_managers, &k->node->managers, address), 0);
    assert_int_equal(ask_start(&k->ask, &o, &k->f->w.err), 0);
}

static void reply_is_passed_to_the_callback(void **state)
{
    struct asked k = { .f = *state };

    listen_plain(k.f);
    begin(&k, METHOD_ECHO, 10000);
    run_until(&k.f->w, &k.done, 1);
    assert_int_equal(k.err.code, 0);
}

/* The call is still pending at the timeout, and fails when the connection is closed. */
static void silent_manager_causes_exactly_one_timeout(void **state)
{
    struct asked k = { .f = *state };

    listen_plain(k.f);
    begin(&k, METHOD_SLOW, 200);
    run_until(&k.f->w, &k.done, 1);
    assert_int_equal(k.err.code, SW_E_UNAVAILABLE);
    run_for(&k.f->w, 50);
    assert_int_equal(k.done, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(reply_is_passed_to_the_callback),
        T(silent_manager_causes_exactly_one_timeout),
    };

    return cmocka_run_group_tests_name("ask", tests, NULL, NULL);
}
