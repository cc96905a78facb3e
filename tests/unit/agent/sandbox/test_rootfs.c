/* SPDX-License-Identifier: Apache-2.0
 * The overlayfs features of a root, on a machine whose kernel enables metacopy by default.
 *
 * The tests run in their own mount namespace, where a tmpfs hides the module's real parameters.
 * /proc/mounts omits options that equal the real defaults, so mount(2) is wrapped to record them. */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/sandbox/core/rootfs.h"

#define PARAMETERS "/sys/module/overlay/parameters"

static char dir[] = "/tmp/swarm-test-rootfs-XXXXXX";
static char last_options[4096];
static bool refuse_redirect_off;

int __real_mount(const char *from, const char *to, const char *type, unsigned long flags,
                 const void *data);
int __wrap_mount(const char *from, const char *to, const char *type, unsigned long flags,
                 const void *data);

int __wrap_mount(const char *from, const char *to, const char *type, unsigned long flags,
                 const void *data)
{
    (void)snprintf(last_options, sizeof(last_options), "%s",
                   data != NULL ? (const char *)data : "");
    if (refuse_redirect_off && strstr(last_options, "redirect_dir=off") != NULL) {
        errno = EPERM;
        return -1;
    }
    return __real_mount(from, to, type, flags, data);
}

static void sh(const char *script)
{
    assert_int_equal(system(script), 0);
}

static int setup(void **state)
{
    (void)state;
    refuse_redirect_off = false;
    assert_int_equal(mount("tmpfs", dir, "tmpfs", 0, NULL), 0);
    assert_int_equal(chdir(dir), 0);
    sh("mkdir -p base/dir root && echo data >base/file && echo inner >base/dir/file");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return chdir("/") == 0 ? umount2(dir, MNT_DETACH) : -1;
}

/* Mounts @upper and the first @layers of "base" and "old" on "root". */
static void mount_root(size_t layers, const char *upper)
{
    static const char *const lower[] = { "base", "old" };
    const struct rootfs_options o = {
        .lower = lower, .lower_len = layers, .upper = upper, .work = "work"
    };
    struct sw_err err;
    int fd = rootfs_mount(&o, "root", &err);

    assert_true(fd >= 0);
    (void)close(fd);
}

/* Writes the upper directory "old" as an earlier release did on such a machine. */
static void write_old_upper(void)
{
    sh("mkdir old old-work");
    assert_int_equal(mount("overlay", "root", "overlay", 0,
                           "lowerdir=base,upperdir=old,workdir=old-work,index=off,metacopy=on"),
                     0);
    sh("chmod 600 root/file");
    assert_int_equal(rename("root/dir", "root/renamed"), 0);
    assert_int_equal(umount("root"), 0);
    sh("! grep -q data old/file && test ! -e old/renamed/file");
}

static void new_root_is_mounted_with_both_features_off(void **state)
{
    (void)state;
    mount_root(1, "upper");
    assert_non_null(strstr(last_options, ",metacopy=off,redirect_dir=off"));
    sh("chmod 600 root/file && mv root/dir root/renamed");
    sh("grep -q data upper/file && grep -q inner upper/renamed/file");
    assert_int_equal(umount("root"), 0);
    mount_root(1, "upper");
    assert_non_null(strstr(last_options, ",metacopy=off,redirect_dir=off"));
}

static void nofollow_is_used_where_off_is_refused(void **state)
{
    (void)state;
    refuse_redirect_off = true;
    mount_root(1, "upper");
    assert_non_null(strstr(last_options, ",metacopy=off,redirect_dir=nofollow"));
}

static void upper_directory_of_an_earlier_release_stays_readable(void **state)
{
    (void)state;
    write_old_upper();
    mount_root(1, "old");
    sh("grep -q data root/file && grep -q inner root/renamed/file");
}

static void layer_of_an_earlier_release_stays_readable(void **state)
{
    (void)state;
    write_old_upper();
    for (int i = 0; i < 2; i++) { /* The second mount uses the cached result of the scan. */
        mount_root(2, "upper");
        sh("grep -q data root/file && grep -q inner root/renamed/file");
        assert_int_equal(umount("root"), 0);
    }
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(new_root_is_mounted_with_both_features_off),
        CASE(nofollow_is_used_where_off_is_refused),
        CASE(upper_directory_of_an_earlier_release_stays_readable),
        CASE(layer_of_an_earlier_release_stays_readable),
    };
    int failed;

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("tmpfs", PARAMETERS, "tmpfs", 0, NULL) < 0) {
        puts("skipped: needs root and the overlay module");
        return 77;
    }
    if (system("echo Y >" PARAMETERS "/metacopy") != 0 || mkdtemp(dir) == NULL)
        return 1;
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)rmdir(dir);
    return failed;
}
