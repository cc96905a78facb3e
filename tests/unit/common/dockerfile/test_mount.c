/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/dockerfile/mount.h"

static struct run_mount m;
static struct sw_err err;

static void reads(const char *flag)
{
    run_mount_fini(&m);
    if (run_mount_parse(flag, &m, &err) < 0)
        fail_msg("%s", err.msg);
}

static void refuses(const char *flag, const char *why)
{
    run_mount_fini(&m);
    assert_int_equal(run_mount_parse(flag, &m, &err), SW_E_INVALID);
    assert_string_equal(err.msg, why);
}

static void each_type_has_its_own_defaults(void **state)
{
    (void)state;
    reads("--mount=target=/x");
    assert_int_equal(m.type, RUN_MOUNT_BIND);
    assert_true(m.read_only);
    reads("--mount=type=bind,from=tools,src=/a,dst=/b,rw");
    assert_false(m.read_only);
    assert_string_equal(m.from, "tools");
    assert_string_equal(m.source, "/a");
    reads("--mount=type=cache,target=/c,sharing=locked,id=k,uid=1000,mode=0700");
    assert_int_equal(m.sharing, RUN_MOUNT_LOCKED);
    assert_false(m.read_only);
    assert_int_equal(m.uid, 1000);
    assert_int_equal(m.mode, 0700);
    reads("--mount=type=tmpfs,target=/t,size=64m");
    assert_int_equal(m.size_bytes, 64 << 20);
    reads("type=secret,id=key,env=KEY,required");
    assert_int_equal(m.mode, 0400);
    assert_true(m.required);
    assert_string_equal(m.env, "KEY");
    reads("type=ssh,required=false");
    assert_int_equal(m.type, RUN_MOUNT_SSH);
    assert_false(m.required);
}

static void invalid_options_and_combinations_are_rejected(void **state)
{
    (void)state;
    refuses("type=volume,target=/x", "unsupported mount type \"volume\"");
    refuses("type=cache,target=/x,sharing=all", "unsupported sharing value \"all\"");
    refuses("type=cache", "target is required for cache mounts");
    refuses("target=/x,what=1", "unexpected key 'what' in 'what=1'");
    refuses("type=bind,target", "invalid field 'target' must be a key=value pair");
    refuses("target=/x,ro=maybe", "invalid value for ro: maybe");
    refuses("target=/x,required", "unexpected key 'required' for mount type 'bind'");
    refuses("target=/x,mode=0700", "mode not allowed for \"bind\" type mounts");
    refuses("type=cache,target=/x,uid=-1", "invalid value -1 for uid");
    refuses("type=tmpfs,target=/x,size=9999999999999g", "invalid value for size: 9999999999999g");
    refuses("type=secret", "invalid secret mount. one of source, target required");
    refuses("type=secret,id=a,from=b", "secret mount should not have a from");
    refuses("target=/x,from=$A",
            "'from' doesn't support variable expansion, define alias stage instead");
}

static int teardown(void **state)
{
    (void)state;
    run_mount_fini(&m);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_type_has_its_own_defaults),
        cmocka_unit_test(invalid_options_and_combinations_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
