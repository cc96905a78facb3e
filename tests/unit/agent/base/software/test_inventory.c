/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/base/software/inventory.h"
#include "agent/base/software/kernel.h"
#include "agent/base/software/programs.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define MODULE(state) SWARM__V1__NODE_SOFTWARE__MODULE__##state
#define DRBD          "kernel/drivers/block/drbd/drbd.ko: kernel/lib/lru_cache.ko\n"
#define LATER_KERNEL  "999.1.0-test"

static char root[64];
static struct inventory inventory;
static Swarm__V1__NodeSoftware *record;
static time_t boot_s;
static struct software_pids pids;

/* Replaces the file, as a package manager does. */
static void put(const char *name, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s%s", root, name);
    SW_CLEANUP(sw_free_ptr) char *next = sw_asprintf("%s.new", path);
    FILE *file;

    for (char *slash = path + strlen(root); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    file = fopen(next, "w");
    assert_non_null(file);
    (void)fputs(text, file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(next, 0700), 0);
    assert_int_equal(rename(next, path), 0);
}

static void drop(const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s%s", root, name);

    assert_int_equal(unlink(path), 0);
}

/* Each run adds a byte to the file "runs". */
static void put_program(const char *name, const char *script)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("#!/bin/sh\ncd %s; echo >>runs\n%s\n", root, script);

    put(name, text);
}

static void put_modules(const char *release, const char *list)
{
    SW_CLEANUP(sw_free_ptr) char *loadable = sw_asprintf("/lib/modules/%s/modules.dep", release);
    SW_CLEANUP(sw_free_ptr)
    char *built_in = sw_asprintf("/lib/modules/%s/modules.builtin", release);

    put(built_in, "");
    put(loadable, list);
}

static long runs(void)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/runs", root);
    struct stat st;

    return stat(path, &st) == 0 ? st.st_size : 0;
}

/* Return: whether there is a new record. */
static bool check(void)
{
    Swarm__V1__NodeSoftware *next = inventory_check(&inventory, root, boot_s, pids);

    if (next == NULL)
        return false;
    pb_free(record);
    record = next;
    return true;
}

static int setup(void **state)
{
    (void)state;
    strcpy(root, "/tmp/test_inventory.XXXXXX");
    assert_non_null(mkdtemp(root));
    inventory = (struct inventory){ 0 };
    boot_s = time(NULL) - 100;
    pids.proxy = 0;
    return setenv("PATH", "relative:/usr/local/bin:/usr/bin", 1);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

static int teardown(void **state)
{
    (void)state;
    pb_free(sw_steal(record));
    return nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void an_empty_machine_has_nothing(void **state)
{
    (void)state;
    assert_true(check());
    assert_false(record->haproxy->installed || record->restic->installed);
    assert_false(record->drbd_utils->installed || record->drbd->installed);
    assert_string_equal(record->reboot_reason, "");
    assert_string_equal(record->next_kernel, "");
    assert_int_equal(record->next_kernel_drbd, MODULE(UNKNOWN));
    assert_false(check());
}

static void the_record_follows_installation_upgrade_and_removal(void **state)
{
    (void)state;
    check();
    put_program("/usr/sbin/haproxy", "echo HAProxy version 2.6.12-1+deb12u1 2023/12/16");
    put_program("/usr/bin/restic", "echo restic 0.14.0 compiled with go1.19.8 on linux/amd64");
    put_program("/sbin/drbdadm", "echo DRBDADM_VERSION_CODE=0x091600; echo DRBDADM_VERSION=9.22.0");
    assert_true(check());
    assert_string_equal(record->haproxy->version, "2.6.12");
    assert_string_equal(record->restic->version, "0.14.0");
    assert_string_equal(record->drbd_utils->version, "9.22.0");

    put_program("/usr/sbin/haproxy", "echo HAProxy version 3.0.11-1+deb13u1 2025/01/01");
    assert_true(check());
    assert_string_equal(record->haproxy->version, "3.0.11");
    put_program("/usr/local/bin/restic", "echo restic 0.18.0-dev");
    assert_true(check());
    assert_string_equal(record->restic->version, "0.18.0");
    drop("/usr/sbin/haproxy");
    assert_true(check());
    assert_false(record->haproxy->installed);
}

static void no_program_runs_while_nothing_changes(void **state)
{
    (void)state;
    put_program("/usr/sbin/haproxy", "echo HA-Proxy version 2.2.9");
    assert_true(check());
    for (int i = 0; i < 1000; i++)
        assert_false(check());
    assert_int_equal(runs(), 1);
    assert_string_equal(record->haproxy->version, "2.2.9");
}

static void a_program_that_fails_is_run_again_at_growing_intervals(void **state)
{
    (void)state;
    put_program("/usr/sbin/haproxy", "test -e library || exit 127; echo HAProxy version 2.8.1");
    for (int i = 0; i < 16; i++)
        check();
    assert_int_equal(runs(), 5); /* in the checks 0, 1, 3, 7 and 15 */
    assert_true(record->haproxy->installed);
    assert_string_equal(record->haproxy->version, "");
    assert_string_equal(record->haproxy->error, "haproxy failed with exit status 127");

    put("/library", "");
    for (int i = 0; i < 100; i++)
        check();
    assert_int_equal(runs(), 6);
    assert_string_equal(record->haproxy->version, "2.8.1");
    assert_string_equal(record->haproxy->error, "");
}

static void the_loaded_module_counts_before_the_installed_one(void **state)
{
    const struct kernel_release running = kernel_running();

    (void)state;
    put_program("/sbin/modinfo", "echo 8.4.11");
    put_modules(running.name, "");
    check();
    assert_false(record->drbd->installed);
    put_modules(running.name, DRBD);
    assert_true(check());
    assert_string_equal(record->drbd->version, "8.4.11");
    put("/sys/module/drbd/version", "9.2.5\n");
    assert_true(check());
    assert_string_equal(record->drbd->version, "9.2.5");
}

static void a_new_kernel_makes_a_reboot_due_until_the_next_boot(void **state)
{
    (void)state;
    put("/boot/vmlinuz-" LATER_KERNEL, "");
    put("/lib/modules/" LATER_KERNEL "/modules.builtin", "");
    check();
    assert_string_equal(record->reboot_reason,
                        "Linux " LATER_KERNEL " was installed after the last boot");
    assert_string_equal(record->next_kernel, LATER_KERNEL);
    assert_int_equal(record->next_kernel_drbd, MODULE(UNKNOWN));
    put_modules(LATER_KERNEL, "");
    assert_true(check());
    assert_int_equal(record->next_kernel_drbd, MODULE(ABSENT));
    put_modules(LATER_KERNEL, DRBD);
    assert_true(check());
    assert_int_equal(record->next_kernel_drbd, MODULE(PRESENT));

    boot_s = time(NULL) + 1; /* the boot loader has chosen the former kernel again */
    assert_true(check());
    assert_string_equal(record->reboot_reason, "");
}

static void the_package_manager_can_ask_for_a_reboot(void **state)
{
    (void)state;
    check();
    put("/run/reboot-required", "");
    assert_true(check());
    assert_string_equal(record->reboot_reason, "/run/reboot-required exists");
    drop("/run/reboot-required");
    assert_true(check());
    assert_string_equal(record->reboot_reason, "");
}

static void a_reboot_is_due_while_a_replaced_library_is_mapped(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/libssl.so.3", root);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    void *code;

    (void)state;
    put("/libssl.so.3", "old");
    fd = open(path, O_RDONLY | O_CLOEXEC);
    code = mmap(NULL, 1, PROT_READ | PROT_EXEC, MAP_PRIVATE, fd, 0);
    assert_ptr_not_equal(code, MAP_FAILED);
    check();
    assert_string_equal(record->reboot_reason, "");
    put("/libssl.so.3", "new");
    assert_true(check());
    assert_string_equal(record->reboot_reason, "a library was updated after swarmd started");
    pids.proxy = getpid();
    assert_true(check());
    assert_non_null(strstr(record->reboot_reason, "after the HTTPS proxy started"));
    assert_int_equal(munmap(code, 1), 0);
    assert_true(check());
    assert_string_equal(record->reboot_reason, "");
}

static void other_output_is_no_version(void **state)
{
    static const char *const texts[] = { "", "restic", "restic dev", "restic .1",
                                         "restic 111111111111111111111111111111111" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++)
        assert_null(programs_version_in(texts[i], "restic "));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(an_empty_machine_has_nothing),
        T(the_record_follows_installation_upgrade_and_removal),
        T(no_program_runs_while_nothing_changes),
        T(a_program_that_fails_is_run_again_at_growing_intervals),
        T(the_loaded_module_counts_before_the_installed_one),
        T(a_new_kernel_makes_a_reboot_due_until_the_next_boot),
        T(the_package_manager_can_ask_for_a_reboot),
        T(a_reboot_is_due_while_a_replaced_library_is_mapped),
        T(other_output_is_no_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
