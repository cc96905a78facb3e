/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

static Swarm__V1__Mount *volume(const char *name, const char *driver, const char *const *options)
{
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, name);
    pb_set_string(&m->volume_driver, driver);
    for (; options != NULL && *options != NULL; options += 2) {
        Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

        pb_set_string(&l->key, options[0]);
        pb_set_string(&l->value, options[1]);
        pb_add(&m->n_volume_driver_opts, &m->volume_driver_opts, l);
    }
    return m;
}

static enum data_mount_kind kind_of(const char *name, const char *driver,
                                    const char *const *options)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Mount *m = volume(name, driver, options);

    return data_mount_kind(m);
}

#define OPTIONS(...) ((const char *const[]){ __VA_ARGS__, NULL })

static void sockets_devices_and_paths_of_the_system_are_not_data(void **state)
{
    (void)state;
    for (const char *const *p = OPTIONS("/", "/var/run/docker.sock", "/proc", "/sys/fs/cgroup/",
                                        "/dev/net/tun", "/etc/localtime", "/var/lib/docker/",
                                        "/var/log", "/home/ann/agent.sock", "/run");
         *p != NULL; p++)
        assert_true(data_mount_is_system_path(*p));
    for (const char *const *p = OPTIONS("/srv/db", "/development", "/var/lib/postgresql", "/runner",
                                        "/etc/letsencrypt", "/run/media/ann/disk", "/var/log/app",
                                        "/var/lib/docker/volumes/db/_data", "/srv/sock", "");
         *p != NULL; p++)
        assert_false(data_mount_is_system_path(*p));
}

static void volumes_are_told_apart_by_name_driver_and_options(void **state)
{
    (void)state;
    assert_int_equal(kind_of("db", "", NULL), DATA_MOUNT_NAMED);
    assert_int_equal(kind_of("db", "local", NULL), DATA_MOUNT_NAMED);
    assert_int_equal(kind_of("", "", NULL), DATA_MOUNT_ANONYMOUS);
    assert_int_equal(kind_of("db", "rclone", NULL), DATA_MOUNT_EXTERNAL);
    assert_int_equal(kind_of("db", "", OPTIONS("type", "nfs", "o", "addr=bind", "device", ":/x")),
                     DATA_MOUNT_EXTERNAL);
    assert_int_equal(kind_of("db", "", OPTIONS("type", "tmpfs", "device", "tmpfs")),
                     DATA_MOUNT_NONE);
    assert_int_equal(kind_of("db", "", OPTIONS("o", "bind", "device", "/proc")), DATA_MOUNT_NONE);
}

static void volume_that_is_bound_to_a_folder_has_a_host_path(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Mount *m = volume("db", "", OPTIONS("type", "none", "o", "rw,bind", "device", "/a"));

    (void)state;
    assert_int_equal(data_mount_kind(m), DATA_MOUNT_FOLDER);
    assert_string_equal(data_mount_host_path(m), "/a");
    m->replicated = true;
    assert_null(data_mount_host_path(m));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sockets_devices_and_paths_of_the_system_are_not_data),
        cmocka_unit_test(volumes_are_told_apart_by_name_driver_and_options),
        cmocka_unit_test(volume_that_is_bound_to_a_folder_has_a_host_path),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
