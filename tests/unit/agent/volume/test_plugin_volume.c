/* SPDX-License-Identifier: Apache-2.0
 * The volumes of plugins, with a fake clock and a mock plugin. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/base/problem/problem.h"
#include "agent/volume/local.h"
#include "agent/volume/plugin/client/call.h"
#include "agent/volume/plugin/client/decode.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "common/io/remove.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/agent/volume/mock_plugin.h"

#define PENDING 1

static struct {
    uv_loop_t loop;
    char dir[64];
    struct plugins *plugins;
    struct volumes *all;
    Swarm__V1__ContainerSpec *spec; /* mounts the volume "data" */
    struct sw_err result;
} f;

/* ---- fixture ---- */

/* Records are written by real threads, which take no time on the fake clock. */
static void pass(unsigned seconds)
{
    for (unsigned i = 0; i <= seconds; i++) {
        test_clock_pass(i > 0 ? 1000 : 0);
        while (uv_loop_alive(&f.loop)) {
            (void)uv_run(&f.loop, UV_RUN_DEFAULT);
            test_clock_pass(0);
        }
    }
}

static bool no_users(void *arg, const char *name, void (*seen)(void *, const char *),
                     void *seen_arg)
{
    (void)arg, (void)name, (void)seen, (void)seen_arg;
    return true;
}

static bool only_c1_is_alive(void *arg, const char *owner)
{
    (void)arg;
    return strcmp(owner, "c1") == 0;
}

static void start_agent(void)
{
    struct volumes_options o = { .loop = &f.loop, .dir = f.dir, .users = no_users };
    struct sw_err err;

    o.plugins = f.plugins = mock_plugins_new(&f.loop);
    assert_int_equal(volumes_new(&f.all, &o, &err), 0);
    plugin_volumes_recover(f.all, only_c1_is_alive, NULL);
    pass(0);
}

static void stop_agent(void)
{
    volumes_free(f.all);
    plugins_free(f.plugins);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    test_clock_reset();
    problem_reset();
}

static int setup(void **state)
{
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    (void)state;
    f = (__typeof__(f)){ .dir = "/tmp/swarm-plugin-volume-XXXXXX" };
    mock_plugin_reset();
    assert_non_null(mkdtemp(f.dir));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    f.spec = pb_new(&swarm__v1__container_spec__descriptor);
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, "data");
    pb_set_string(&m->volume_driver, "disks");
    pb_add(&f.spec->n_mounts, &f.spec->mounts, m);
    start_agent();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stop_agent();
    assert_int_equal(uv_loop_close(&f.loop), 0);
    pb_free(f.spec);
    mock_plugin_reset();
    assert_int_equal(sw_remove_tree(f.dir, &f.result), 0);
    return 0;
}

static void done(void *arg, const struct sw_err *err)
{
    (void)arg;
    assert_int_equal(f.result.code, PENDING);
    f.result = err != NULL ? *err : (struct sw_err){ 0 };
}

static int result_after(unsigned seconds, const struct volume_request *r)
{
    assert_non_null(r);
    f.result.code = PENDING;
    pass(seconds);
    return f.result.code;
}

static struct volume_request *mount_for(const char *owner)
{
    return volumes_mount(f.all, f.spec, owner, true, done, NULL);
}

static struct volume_request *unmount_for(const char *owner)
{
    return volumes_unmount(f.all, f.spec, owner, 10000, done, NULL);
}

static int remove_data(unsigned seconds, bool force)
{
    assert_int_equal(volume_remove(f.all, "data", force, done, NULL, &f.result), VOLUME_PENDING);
    f.result.code = PENDING;
    pass(seconds);
    return f.result.code;
}

#define assert_calls(text) assert_string_equal(sw_buf_str(&mock_plugin.calls), text)

/* ---- tests ---- */

static void mount_waits_a_moment_after_an_unmount(void **state)
{
    (void)state;
    assert_int_equal(result_after(0, mount_for("c1")), 0);
    assert_int_equal(result_after(0, unmount_for("c1")), 0);
    assert_int_equal(result_after(0, mount_for("c2")), PENDING);
    assert_calls("Create Mount Unmount ");
    pass(1);
    assert_int_equal(f.result.code, 0);
    assert_calls("Create Mount Unmount Mount ");
}

static void restart_unmounts_only_for_owners_that_are_gone(void **state)
{
    (void)state;
    assert_int_equal(result_after(0, mount_for("c1")), 0);
    assert_int_equal(result_after(0, mount_for("c2")), 0);
    stop_agent();
    start_agent();
    assert_calls("Create Mount Mount Unmount ");
    assert_string_equal(volume_mounted_path(f.all, f.spec->mounts[0], "c1"), "/host/data");
    assert_int_equal(remove_data(0, true), SW_E_CONFLICT);
}

static int create_local_without_plugins(void)
{
    const struct volumes_options o = { .loop = &f.loop, .dir = f.dir, .users = no_users };
    const struct local_volume *v;
    struct volumes *all;
    struct sw_err err;
    int r;

    stop_agent();
    assert_int_equal(volumes_new(&all, &o, &err), 0);
    r = local_volume_create(all, &(struct volume_wish){ .name = "data" }, &v, &err);
    pass(0);
    volumes_free(all);
    start_agent();
    return r;
}

static void link_prevents_a_local_volume_of_the_same_name(void **state)
{
    (void)state;
    assert_int_equal(result_after(0, plugin_volumes_create(f.all, f.spec, done, NULL)), 0);
    assert_int_equal(create_local_without_plugins(), -ENOTDIR);
    assert_int_equal(remove_data(0, false), 0);
    assert_int_equal(create_local_without_plugins(), 0);
}

static void refused_mount_gets_no_unmount(void **state)
{
    (void)state;
    mock_plugin.fails = "Mount";
    assert_int_equal(result_after(0, mount_for("c1")), SW_E_INTERNAL);
    assert_string_equal(f.result.msg,
                        "mount data: volume plugin disks:latest: VolumeDriver.Mount: disk is busy");
    assert_int_equal(result_after(0, unmount_for("c1")), 0);
    assert_calls("Create Mount ");
}

static void timed_out_mount_gets_an_unmount_and_is_a_problem(void **state)
{
    (void)state;
    mock_plugin.hangs = "Mount";
    assert_int_equal(result_after(123, mount_for("c1")), SW_E_DEADLINE);
    assert_true(problem_is_set("volume-plugin", 0));
    assert_int_equal(result_after(200, unmount_for("c1")), 0);
    assert_calls("Create Mount Unmount ");
    assert_false(problem_is_set("volume-plugin", 0));
}

static void mount_that_is_canceled_while_it_waits_is_not_sent(void **state)
{
    struct volume_request *r = mount_for("c1");

    (void)state;
    mock_plugin.down = true;
    assert_int_equal(result_after(5, r), PENDING);
    volume_request_cancel(r);
    mock_plugin.down = false;
    pass(5);
    assert_null(strstr(sw_buf_str(&mock_plugin.calls), "Mount"));
}

static void unmount_is_repeated_until_the_plugin_answers(void **state)
{
    (void)state;
    assert_int_equal(result_after(0, mount_for("c1")), 0);
    mock_plugin.hangs = "Unmount";
    assert_int_equal(result_after(10, unmount_for("c1")), 0);
    mock_plugin.hangs = "";
    mock_plugin.fails = "Unmount";
    pass(600);
    assert_calls("Create Mount Unmount Unmount ");
}

static void late_plugin_gets_old_unmounts_before_new_mounts(void **state)
{
    const struct local_volume *local;
    struct sw_err err;

    (void)state;
    assert_int_equal(result_after(0, mount_for("c2")), 0);
    stop_agent();
    mock_plugin.down = true;
    start_agent();
    assert_int_equal(
        local_volume_create(f.all, &(struct volume_wish){ .name = "data" }, &local, &err),
        SW_E_CONFLICT);
    assert_int_equal(result_after(31, mount_for("c2")), SW_E_UNAVAILABLE);
    assert_true(problem_is_set("volume-plugin", 0));
    mock_plugin.down = false;
    assert_int_equal(result_after(3, mount_for("c2")), 0);
    assert_calls("Create Mount Unmount Mount ");
    assert_false(problem_is_set("volume-plugin", 0));
}

static void anonymous_volume_is_removed_when_the_plugin_returns(void **state)
{
    (void)state;
    f.spec->mounts[0]->generated_source = true;
    assert_int_equal(result_after(0, mount_for("c2")), 0);
    mock_plugin.down = true;
    plugin_volumes_discard(f.all, f.spec, "c2");
    pass(1);
    stop_agent();
    mock_plugin.down = false;
    start_agent();
    assert_calls("Create Mount Unmount Remove ");
    assert_null(volume_find(f.all, "data", VOLUME_FOR_COMMAND));
}

static void only_force_forgets_the_volume_of_a_missing_plugin(void **state)
{
    (void)state;
    assert_int_equal(result_after(0, mount_for("c2")), 0);
    mock_plugin.down = true;
    assert_int_equal(result_after(20, unmount_for("c2")), 0);
    assert_int_equal(remove_data(15, false), SW_E_UNAVAILABLE);
    assert_int_equal(plugin_volumes_count(f.all, "disks"), 1);
    assert_int_equal(remove_data(15, true), 0);
    stop_agent();
    start_agent();
    assert_int_equal(plugin_volumes_count(f.all, "disks"), 0);
}

static void hung_list_is_waited_for_only_once(void **state)
{
    (void)state;
    mock_plugin.exists = true;
    assert_int_equal(result_after(0, plugin_volumes_list(f.all, done, NULL)), 0);
    mock_plugin.hangs = "List";
    assert_int_equal(result_after(3, plugin_volumes_list(f.all, done, NULL)), 0);
    assert_null(plugin_volumes_list(f.all, done, NULL));
    pass(130);
    assert_null(plugin_volumes_list(f.all, done, NULL));
    pb_set_string(&f.spec->mounts[0]->volume_driver, "");
    plugin_volumes_settle(f.all, f.spec);
    assert_string_equal(f.spec->mounts[0]->volume_driver, "disks:latest");
}

static void shutdown_and_disabling_end_pending_requests(void **state)
{
    (void)state;
    mock_plugin.hangs = "Mount";
    assert_int_equal(result_after(1, mount_for("c2")), PENDING);
    stop_agent();
    assert_int_equal(f.result.code, SW_E_UNAVAILABLE);
    start_agent();
    assert_int_equal(result_after(1, mount_for("c2")), PENDING);
    plugins_unregister(f.plugins, "disks");
    pass(0);
    assert_int_equal(f.result.code, SW_E_PROTOCOL);
}

static void unusable_addresses_and_mount_points_are_refused(void **state)
{
    static const char *const specs[][2] = {
        { "https://127.0.0.1:1", "TLS" },
        { "tcp://127.0.0.1:port", "HOST:PORT" },
        { "unix://relative", "must be" },
        { "{}", "Addr" },
        { "{\"Addr\":\"tcp://127.0.0.1:1\",\"TLSConfig\":{\"CAFile\":\"/ca\"}}", "TLS" },
    };
    static const char *const paths[] = { "", "/", "/./", "mnt", "/mnt/..", "/mnt/../etc" };
    struct plugin_address address;
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(specs); i++) {
        assert_int_equal(plugin_decode_spec(specs[i][0], specs[i][0][0] == '{', &address, &err),
                         SW_E_UNSUPPORTED);
        assert_non_null(strstr(err.msg, specs[i][1]));
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++) {
        json_auto_t *reply = json_pack("{s:s}", "Mountpoint", paths[i]);

        assert_null(plugin_decode_mountpoint(reply));
    }
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(mount_waits_a_moment_after_an_unmount),
        T(restart_unmounts_only_for_owners_that_are_gone),
        T(link_prevents_a_local_volume_of_the_same_name),
        T(refused_mount_gets_no_unmount),
        T(timed_out_mount_gets_an_unmount_and_is_a_problem),
        T(mount_that_is_canceled_while_it_waits_is_not_sent),
        T(unmount_is_repeated_until_the_plugin_answers),
        T(late_plugin_gets_old_unmounts_before_new_mounts),
        T(anonymous_volume_is_removed_when_the_plugin_returns),
        T(only_force_forgets_the_volume_of_a_missing_plugin),
        T(hung_list_is_waited_for_only_once),
        T(shutdown_and_disabling_end_pending_requests),
        T(unusable_addresses_and_mount_points_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
