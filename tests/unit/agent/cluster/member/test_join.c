/* SPDX-License-Identifier: Apache-2.0
 * Tests the cancellation of a pending join request. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/cluster/member/join.h"
#include "common/base/macro.h"
#include "common/crypto/token.h"
#include "tests/unit/common/rpc/world.h"

static unsigned asked;
static unsigned done;

static void never(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s;
    (void)bytes;
    (void)len;
    (void)arg;
    asked++;
}

static void on_done(void *arg, struct sw_identity *identity, const Swarm__V1__JoinReply *reply,
                    const struct sw_err *err)
{
    (void)arg;
    (void)identity;
    (void)reply;
    (void)err;
    done++;
}

static void canceled_join_does_not_call_its_callback(void **state)
{
    static const struct sw_rpc_method method = { .method = SWARM__V1__METHOD__METHOD_JOIN,
                                                 .name = "test.join",
                                                 .allow = SW_RPC_ANONYMOUS,
                                                 .purposes = SW_BIT(SW_RPC_JOIN),
                                                 .on_call = never };
    struct sw_rpc_listen l = { .allow_join = true, .methods = &method, .n_methods = 1 };
    struct fixture *f = *state;
    struct sw_token token = world_token(&f->w);
    char text[SW_TOKEN_CHARS + 1];
    struct sw_sign_key key;
    struct join_options o = { .loop = &f->w.loop,
                              .manager = f->address,
                              .token = text,
                              .machine_key = &key,
                              .done = on_done };
    struct join *j;

    f->server = world_listen(&f->w, &l, &f->at_server, f->address);
    sw_token_format(&token, text);
    sw_sign_key_make(&key);
    assert_int_equal(join_start(&j, &o, &f->w.err), 0);
    run_until(&f->w, &asked, 1);
    join_cancel(j);
    run_for(&f->w, 20);
    assert_int_equal(done, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(canceled_join_does_not_call_its_callback),
    };

    return cmocka_run_group_tests_name("join", tests, NULL, NULL);
}
