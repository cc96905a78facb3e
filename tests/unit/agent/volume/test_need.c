/* SPDX-License-Identifier: Apache-2.0
 * A prune spares the volumes that services need, also without a leader and after a restart. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/volume/local.h"
#include "agent/volume/need.h"
#include "agent/volume/volume_priv.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "proto/pb.h"

#define TEXT(s) ((char *)(uintptr_t)(s))

static struct {
    uv_loop_t loop;
    char dir[64];
    struct volumes *all;
    enum volume_swarm_state swarm;
    const char *cluster_id;
    uint64_t restored_ns;
    size_t n_pruned;
    struct sw_err err;
} f;

static bool no_users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                     void *seen_arg)
{
    (void)arg, (void)name, (void)seen, (void)seen_arg;
    return true;
}

static enum volume_swarm_state swarm_state(void *arg)
{
    (void)arg;
    return f.swarm;
}

static void restart(void)
{
    const struct volumes_options o = { .loop = &f.loop, .dir = f.dir, .users = no_users };

    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    volumes_free(f.all);
    assert_int_equal(volumes_new(&f.all, &o, &f.err), 0);
    volumes_set_swarm(f.all, swarm_state, NULL);
    f.swarm = VOLUME_SWARM_NO_LEADER;
}

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    f.cluster_id = "first";
    (void)snprintf(f.dir, sizeof(f.dir), "/tmp/swarm-need-XXXXXX");
    assert_non_null(mkdtemp(f.dir));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    restart();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    volumes_free(f.all);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f.loop), 0);
    /* The thread of the trash may still be deleting a pruned volume. */
    for (int i = 0; i < 1000 && sw_remove_tree(f.dir, &f.err) < 0; i++)
        uv_sleep(1);
    return 0;
}

static void create(bool anonymous)
{
    const struct volume_wish w = { .name = "data", .anonymous = anonymous };
    const struct local_volume *v;

    assert_int_equal(local_volume_create(f.all, &w, &v, &f.err), 0);
}

static void run_task(void)
{
    Swarm__V1__ContainerSpec c = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;

    mount.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount.source = TEXT("data");
    c.mounts = (Swarm__V1__Mount *[]){ &mount };
    c.n_mounts = 1;
    assert_int_equal(volumes_provide(f.all, &c, NULL, &f.err), 0);
    volumes_note_task(f.all, &c, "db");
}

/* The leader answers the node's report. @state NULL: it releases the volume. */
static void answer(const char *state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__OwnVolumes *report = volumes_list_own(f.all);
    Swarm__V1__VolumeNeeds needs = SWARM__V1__VOLUME_NEEDS__INIT;
    Swarm__V1__VolumeNeed need = SWARM__V1__VOLUME_NEED__INIT;

    assert_int_equal(report->n_volumes, 1);
    need.name = report->volumes[0]->name;
    need.service = TEXT("db");
    need.state = TEXT(state);
    needs.needed = (Swarm__V1__VolumeNeed *[]){ &need };
    needs.n_needed = state != NULL;
    needs.released = report->volumes;
    needs.n_released = state == NULL;
    needs.cluster_id = TEXT(f.cluster_id);
    needs.restored_ns = f.restored_ns;
    f.swarm = VOLUME_SWARM_CONNECTED;
    volumes_set_needs(f.all, &needs);
}

static const struct volume *data(void)
{
    return volume_find(f.all, "data", VOLUME_FOR_COMMAND);
}

static enum volume_need need(void)
{
    return volume_need(f.all, data());
}

static void on_pruned(void *arg, const struct volume_size *v, size_t n)
{
    (void)arg, (void)v;
    f.n_pruned = n;
}

static size_t prune(void)
{
    assert_int_equal(volumes_prune(f.all, NULL, on_pruned, NULL, &f.err), 0);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    return f.n_pruned;
}

static void volume_of_standalone_containers_needs_no_leader(void **state)
{
    (void)state;
    create(false);
    restart();
    assert_int_equal(prune(), 1);
}

static void volume_of_a_task_is_kept_until_a_leader_releases_it(void **state)
{
    (void)state;
    run_task();
    restart();
    assert_int_equal(prune(), 0);
    f.swarm = VOLUME_SWARM_CONNECTED; /* an earlier leader */
    assert_int_equal(need(), VOLUME_NEED_UNKNOWN);
    answer("current");
    assert_int_equal(need(), VOLUME_NEEDED);
    assert_int_equal(prune(), 0);
    answer(NULL);
    assert_int_equal(prune(), 1);
}

static void release_ends_with_the_session(void **state)
{
    (void)state;
    run_task();
    answer(NULL);
    f.swarm = VOLUME_SWARM_NO_LEADER;
    assert_int_equal(prune(), 0);
    f.swarm = VOLUME_SWARM_NONE;
    assert_int_equal(prune(), 1);
}

static void volume_that_was_needed_when_the_node_left_is_kept(void **state)
{
    (void)state;
    run_task();
    answer("current");
    restart();
    f.swarm = VOLUME_SWARM_NONE;
    assert_int_equal(need(), VOLUME_NEED_LEFT);
    assert_int_equal(prune(), 0);
}

static void volume_that_the_leader_names_is_kept_after_a_restart(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    (void)state;
    create(false);
    assert_null(volume_describe_removal(f.all, data()));
    answer("diverged");
    restart();
    assert_int_equal(prune(), 0);
    text = volume_describe_removal(f.all, data());
    assert_non_null(strstr(text, "diverged copy, with data that the current copy of service db"));
}

static void volume_of_an_earlier_version_waits_for_a_release(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/data/_data", f.dir);

    (void)state;
    assert_int_equal(sw_dir_make(path, 0755, &f.err), 0);
    restart();
    assert_int_equal(prune(), 0);
    answer(NULL);
    assert_int_equal(prune(), 1);
}

static void release_does_not_hold_for_a_later_import(void **state)
{
    (void)state;
    create(false);
    answer(NULL);
    volume_identity_note_import(f.all, local_volume_get(f.all, "data"), true);
    assert_int_equal(prune(), 0);
    answer(NULL);
    assert_int_equal(prune(), 1);
}

static void release_does_not_hold_for_a_later_token(void **state)
{
    Swarm__V1__VolumeClaim claim = SWARM__V1__VOLUME_CLAIM__INIT;

    (void)state;
    run_task();
    answer(NULL);
    claim.name = TEXT("data");
    claim.token = 5;
    volume_store_claim(f.all, &claim);
    assert_int_equal(prune(), 0);
    answer(NULL);
    assert_int_equal(prune(), 1);
}

static void volume_that_becomes_needed_during_a_prune_is_kept(void **state)
{
    (void)state;
    create(false);
    assert_int_equal(volumes_prune(f.all, NULL, on_pruned, NULL, &f.err), 0);
    answer("");
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_non_null(data());
}

static void anonymous_volume_that_a_service_names_is_kept(void **state)
{
    (void)state;
    create(true);
    assert_int_equal(need(), VOLUME_NOT_NEEDED);
    run_task();
    assert_int_equal(prune(), 0);
    answer(NULL);
    assert_int_equal(prune(), 1);
}

static void restore_that_lacks_the_service_does_not_release_its_volume(void **state)
{
    (void)state;
    run_task();
    f.restored_ns = (uint64_t)sw_now_ns() + 1;
    answer(NULL);
    assert_int_equal(need(), VOLUME_NEED_RESTORED);
    answer("current");
    f.restored_ns = 5;
    restart();
    answer(NULL);
    assert_int_equal(prune(), 0);
    answer("current"); /* the service is created again, and removed */
    answer(NULL);
    assert_int_equal(prune(), 1);
}

static void another_cluster_releases_the_volume(void **state)
{
    (void)state;
    run_task();
    answer("current");
    f.cluster_id = "second";
    f.restored_ns = 5;
    answer(NULL);
    assert_int_equal(prune(), 1);
}

static void volume_with_driver_options_is_needed_while_a_service_names_it(void **state)
{
    Swarm__V1__Label type = { .base.descriptor = &swarm__v1__label__descriptor,
                              .key = TEXT("type"),
                              .value = TEXT("tmpfs") };
    Swarm__V1__Label device = type;
    const struct volume_wish w = { .name = "data",
                                   .options = (Swarm__V1__Label *[]){ &type, &device },
                                   .n_options = 2 };
    const struct local_volume *v;

    (void)state;
    device.key = TEXT("device");
    assert_int_equal(local_volume_create(f.all, &w, &v, &f.err), 0);
    assert_int_equal(need(), VOLUME_NEED_UNKNOWN);
    answer("");
    assert_int_equal(need(), VOLUME_NEEDED);
    answer(NULL);
    assert_int_equal(need(), VOLUME_NOT_NEEDED);
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(volume_of_standalone_containers_needs_no_leader),
        T(volume_of_a_task_is_kept_until_a_leader_releases_it),
        T(release_ends_with_the_session),
        T(volume_that_was_needed_when_the_node_left_is_kept),
        T(volume_that_the_leader_names_is_kept_after_a_restart),
        T(volume_of_an_earlier_version_waits_for_a_release),
        T(release_does_not_hold_for_a_later_import),
        T(release_does_not_hold_for_a_later_token),
        T(volume_that_becomes_needed_during_a_prune_is_kept),
        T(anonymous_volume_that_a_service_names_is_kept),
        T(restore_that_lacks_the_service_does_not_release_its_volume),
        T(another_cluster_releases_the_volume),
        T(volume_with_driver_options_is_needed_while_a_service_names_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
