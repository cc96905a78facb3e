/* SPDX-License-Identifier: Apache-2.0
 * test_kernel_limits.c - the neighbor and conntrack limits, in a mock of /proc/sys. */
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/kernel_limits.h"
#include "common/base/alloc.h"
#include "common/io/file.h"

#define THRESH2   "net/ipv4/neigh/default/gc_thresh2"
#define THRESH3   "net/ipv4/neigh/default/gc_thresh3"
#define CONNTRACK "net/netfilter/nf_conntrack_max"

static char dir[32];
static struct sw_err err;

static const char *path_of(const char *name)
{
    static char path[128];

    snprintf(path, sizeof(path), "%s/%s", dir, name);
    return path;
}

static void set(const char *name, const char *value)
{
    assert_int_equal(sw_dir_make_for(path_of(name), 0700, &err), 0);
    assert_int_equal(sw_file_write(path_of(name), value, strlen(value), 0600, &err), 0);
}

static long get(const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    assert_int_equal(sw_file_read(path_of(name), 64, &b, &err), 0);
    return strtol(sw_buf_str(&b), NULL, 10);
}

static int setup(void **state)
{
    (void)state;
    snprintf(dir, sizeof(dir), "/tmp/sysctl-XXXXXX");
    assert_non_null(mkdtemp(dir));
    set(THRESH2, "512\n");
    set(THRESH3, "1024\n");
    set(CONNTRACK, "65536\n");
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

static int teardown(void **state)
{
    (void)state;
    return nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static void raise_for(size_t peers, size_t addrs, size_t services)
{
    struct kernel_limits need = kernel_limits_needed(peers, addrs, services);

    assert_int_equal(kernel_limits_raise_neighbors(dir, false, need.neighbors, &err), 0);
    assert_int_equal(kernel_limits_raise_conntrack(dir, need.connections, &err), 0);
}

static void small_cluster_changes_nothing(void **state)
{
    (void)state;
    raise_for(50, 400, 100);
    assert_int_equal(get(THRESH2), 512);
    assert_int_equal(get(THRESH3), 1024);
    assert_int_equal(get(CONNTRACK), 65536);
}

static void limits_are_raised_and_never_lowered(void **state)
{
    (void)state;
    raise_for(5000, 15000, 10000);
    raise_for(1, 1, 1);
    assert_int_equal(get(THRESH2), 32768);
    assert_int_equal(get(THRESH3), 65536);
    assert_int_equal(get(CONNTRACK), 262144);
}

/* In any namespace but the initial one, the files of the neighbor table do not exist. */
static void invisible_limit_is_named_once_the_default_is_too_low(void **state)
{
    (void)state;
    assert_int_equal(kernel_limits_raise_neighbors(dir, true, 1024, &err), 0);
    assert_int_equal(kernel_limits_raise_neighbors(dir, true, 2048, &err), SW_E_EXHAUSTED);
    assert_non_null(strstr(err.msg, "net.ipv6.neigh.default.gc_thresh3"));
    assert_non_null(strstr(err.msg, "at least 2048"));
}

static void limit_that_cannot_be_written_is_named(void **state)
{
    (void)state;
    assert_int_equal(unlink(path_of(THRESH2)), 0);
    assert_int_equal(sw_dir_make(path_of(THRESH2), 0700, &err), 0); /* not even root can write it */
    assert_int_equal(kernel_limits_raise_neighbors(dir, false, 4096, &err), SW_E_EXHAUSTED);
    assert_non_null(strstr(err.msg, "net.ipv4.neigh.default.gc_thresh2"));
    assert_non_null(strstr(err.msg, "2048"));
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(small_cluster_changes_nothing),
        T(limits_are_raised_and_never_lowered),
        T(invisible_limit_is_named_once_the_default_is_too_low),
        T(limit_that_cannot_be_written_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
