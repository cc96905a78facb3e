/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <linux/capability.h>

#include "agent/daemon/preflight/preflight.h"
#include "common/base/macro.h"

static struct preflight_options options = {
    .state_dir = "/s", .run_dir = "/r", .libexec_dir = "/lib/x", .manager_user = "swarm"
};
static struct preflight_facts facts;
static struct preflight_report report;

/* A machine that lacks nothing. */
static int setup(void **state)
{
    (void)state;
    facts = (struct preflight_facts){
        .options = &options,
        .version = "1.0",
        .root = true,
        .capabilities = UINT64_MAX,
        .free_bytes = UINT64_C(1) << 40,
        .free_files = 1000000,
        .cgroup_version = 2,
        .now_ns = INT64_C(1800000000) * 1000000000,
        .programs = { { .name = "swarm-shim", .same = true, .answer = "swarm-shim 1.0" },
                      { .name = "swarm-unpack", .same = true, .answer = "swarm-unpack 1.0" },
                      { .name = "swarm-netd", .same = true, .answer = "swarm-netd 1.0" },
                      { .name = "swarm-manager", .same = true, .answer = "swarm-manager 1.0" },
                      { .name = "swarm-logger", .same = true, .answer = "swarm-logger 1.0" },
                      { .name = "swarm-registry", .same = true, .answer = "swarm-registry 1.0" } },
    };
    return 0;
}

static void expect_one(bool fatal, const char *text)
{
    preflight_judge(&facts, &report);
    assert_int_equal(report.n, 1);
    assert_string_equal(report.items[0].text, text);
    assert_int_equal(report.items[0].fatal, fatal);
    assert_int_equal(report.fatal, fatal);
}

static void a_complete_machine_gets_no_word(void **state)
{
    (void)state;
    preflight_judge(&facts, &report);
    assert_int_equal(report.n, 0);
    assert_false(report.fatal);
}

static void without_root_nothing_else_is_told(void **state)
{
    (void)state;
    facts.root = false;
    facts.capabilities = 0;
    facts.state_error = EACCES;
    expect_one(true, "swarmd makes namespaces, mounts and networks and must run as root: use sudo "
                     "or the systemd unit");
}

static void old_kernel_is_reported_with_its_version(void **state)
{
    (void)state;
    facts.kernel_old = true;
    (void)snprintf(facts.kernel, sizeof(facts.kernel), "5.10.0-28-amd64");
    expect_one(true, "Linux 5.10.0-28-amd64 is too old: containers need 5.12 or later (on Debian "
                     "11, use the kernel from bullseye-backports)");
}

/* The overlayfs probe fails too on a full disk, and must not be reported as the cause. */
static void full_disk_is_only_a_warning(void **state)
{
    (void)state;
    facts.state_error = facts.overlay_error = ENOSPC;
    expect_one(false, "no space is left in /s (No space left on device): containers keep running, "
                      "but nothing can be saved; remove what is not needed (docker image prune) or "
                      "choose another disk with --state-dir");
}

static void a_capability_of_our_own_is_fatal(void **state)
{
    (void)state;
    facts.capabilities &= ~(UINT64_C(1) << CAP_SYS_ADMIN);
    facts.namespaces[0] = EPERM; /* follows from it: not told */
    expect_one(true, "CAP_SYS_ADMIN taken from root here: swarmd makes namespaces, mounts and "
                     "networks; start it outside of a container, or in one with all privileges");
}

static void a_capability_of_containers_is_a_warning(void **state)
{
    (void)state;
    facts.capabilities &= ~(UINT64_C(1) << CAP_NET_RAW | UINT64_C(1) << CAP_MKNOD);
    expect_one(false, "CAP_MKNOD, CAP_NET_RAW taken from root here: containers can't be given "
                      "them; allow them in the unit's CapabilityBoundingSet= or the surrounding "
                      "container");
}

static void folders_are_named_with_their_option(void **state)
{
    (void)state;
    facts.state_error = EROFS;
    facts.free_bytes = 0; /* unknown then: not told */
    expect_one(true, "can't write to /s: Read-only file system; make it writable or choose another "
                     "by --state-dir");
    (void)setup(state);
    facts.run_error = EACCES;
    expect_one(true, "can't write to /r: Permission denied; make it writable or choose another by "
                     "--run-dir");
}

static void a_full_disk_is_a_warning(void **state)
{
    (void)state;
    facts.free_bytes = UINT64_C(255) << 20;
    expect_one(false, "only 255 MB are free in /s: images and the log of the cluster need room; "
                      "remove what is not needed (docker image prune) or choose another disk by "
                      "--state-dir");
    facts.free_bytes = UINT64_C(256) << 20;
    facts.free_files = 9999;
    expect_one(false,
               "only 9999 files can still be made in /s (inodes are used up); remove what is "
               "not needed or choose another disk by --state-dir");
}

static void namespaces_say_why(void **state)
{
    (void)state;
    facts.namespaces[2] = EINVAL;
    expect_one(true, "the kernel has no network namespaces: use one with CONFIG_NET_NS=y");
    facts.namespaces[2] = ENOSPC;
    expect_one(true, "no more network namespaces may be made: raise it by sysctl "
                     "user.max_net_namespaces=10000");
    facts.namespaces[2] = EPERM;
    expect_one(true,
               "can't make a network namespace: Operation not permitted; start swarmd outside "
               "of a container, or in one with all privileges and without a system call "
               "filter");
}

static void overlayfs_absent_or_refused(void **state)
{
    (void)state;
    facts.overlay_error = ENODEV;
    expect_one(true,
               "the kernel has no overlayfs: load it by \"modprobe overlay\", or use a kernel "
               "with CONFIG_OVERLAY_FS");
    facts.overlay_error = EINVAL;
    expect_one(true, "overlayfs does not work in /s: Invalid argument; put the state directory on "
                     "ext4, xfs (ftype=1) or btrfs by --state-dir");
}

static void control_groups_and_their_controllers(void **state)
{
    (void)state;
    facts.cgroup_missing[0] = "memory";
    expect_one(false,
               "the memory cgroup is missing, so containers run without their memory limits: add "
               "cgroup_enable=memory to the kernel command line (/boot/firmware/cmdline.txt on "
               "Raspberry Pi OS) and reboot; in a container, delegate the controller to it");
    facts.cgroup_missing[0] = "cpu";
    facts.cgroup_missing[1] = "pids";
    expect_one(false,
               "cgroup controllers are missing: cpu, pids; limits on them can't be kept. "
               "Put Delegate=yes into the unit, or add them to cgroup.subtree_control above");
    facts.cgroup_version = 1;
    expect_one(false, "cgroup controllers are missing: cpu, pids; limits on them can't be kept. "
                      "Mount them, and see that the kernel's command line does not switch them off "
                      "(cgroup_disable=)");
    facts.cgroup_error = EROFS;
    expect_one(true,
               "/sys/fs/cgroup is read-only: mount it for writing, or start swarmd outside of "
               "a container");
    facts.cgroup_error = ENOENT;
    expect_one(true, "no control groups in /sys/fs/cgroup: mount them by \"mount -t cgroup2 none "
                     "/sys/fs/cgroup\"");
}

static void parts_of_the_network_name_their_module(void **state)
{
    (void)state;
    facts.tun_error = ENOENT;
    expect_one(true,
               "/dev/net/tun can't be used: No such file or directory. What helps: \"modprobe "
               "tun\", or \"mknod /dev/net/tun c 10 200\", or a kernel with CONFIG_TUN");
    facts.tun_error = 0;
    facts.vxlan_error = EOPNOTSUPP;
    expect_one(true, "VXLAN links can't be used: Operation not supported. What helps: \"modprobe "
                     "vxlan\" or a kernel with CONFIG_VXLAN");
    facts.vxlan_error = 0;
    facts.nft_error = EINVAL;
    expect_one(true, "nftables can't be used: Invalid argument. What helps: \"modprobe nf_tables\" "
                     "or a kernel with CONFIG_NF_TABLES");
    facts.nft_error = 0;
    facts.seccomp_error = EINVAL;
    expect_one(false, "seccomp filters can't be used: Invalid argument; so containers can't be "
                      "started with the default filter. What helps: a kernel with "
                      "CONFIG_SECCOMP_FILTER");
}

static void programs_missing_broken_or_old(void **state)
{
    struct preflight_program *p = &facts.programs[2];

    (void)state;
    p->same = false;
    p->error = ENOENT;
    expect_one(true, "swarm-netd is not in /lib/x: install it beside swarmd, or say where it is by "
                     "--libexec-dir");
    p->error = EACCES;
    expect_one(true, "/lib/x/swarm-netd can't be started: Permission denied; install it again");
    p->error = ETIMEDOUT;
    expect_one(false, "/lib/x/swarm-netd did not print its version in time: the machine or its "
                      "disk is very slow");
    p->error = 0;
    strcpy(p->answer, "swarm-netd 0.9");
    expect_one(false,
               "/lib/x/swarm-netd is of another version (0.9) than swarmd (1.0): install all "
               "programs of one version, then restart swarmd");
    strcpy(p->answer, "/lib/x/swarm-netd: error while loading shared libraries: libuv.so.1: cannot "
                      "open shared object file");
    expect_one(true, "/lib/x/swarm-netd: error while loading shared libraries: libuv.so.1: cannot "
                     "open shared object file; install the package of that library (\"ldd "
                     "/lib/x/swarm-netd\" shows all)");
    p->answer[0] = '\0';
    expect_one(true, "/lib/x/swarm-netd does not run: it ended without a word; install it again");
}

static void ports_user_and_clock_are_warnings(void **state)
{
    (void)state;
    facts.port_used[PORT_MANAGERS] = true;
    expect_one(false, "port 2377/tcp, for managers, is in use: see which process has it by \"ss "
                      "-lnp\", or choose another by \"init --listen-addr\"");
    facts.port_used[PORT_MANAGERS] = false;
    facts.manager_user_absent = true;
    expect_one(false, "user \"swarm\" does not exist: this node can't be a manager; create it by "
                      "\"useradd --system swarm\", or give --manager-user");
    facts.manager_user_absent = false;
    facts.now_ns = INT64_C(1600000000) * 1000000000;
    expect_one(false, "the clock is wrong (before 2024): certificates will be refused; set it, for "
                      "example by \"timedatectl set-ntp true\"");
}

static void everything_at_once_fits(void **state)
{
    (void)state;
    facts.capabilities = UINT64_C(1) << CAP_SYS_ADMIN;
    facts.state_error = facts.run_error = facts.overlay_error = facts.cgroup_error = EIO;
    facts.veth_error = facts.bridge_error = facts.vxlan_error = facts.tun_error = EIO;
    facts.nft_error = facts.seccomp_error = EIO;
    facts.manager_user_absent = true;
    facts.now_ns = 0;
    for (size_t i = 0; i < SW_ARRAY_LEN(facts.namespaces); i++)
        facts.namespaces[i] = EIO;
    for (size_t i = 0; i < PREFLIGHT_PORTS; i++)
        facts.port_used[i] = true;
    for (size_t i = 0; i < PREFLIGHT_PROGRAMS; i++)
        facts.programs[i].error = EIO;
    preflight_judge(&facts, &report);
    /* rights 2, folders 2, namespaces 6, overlayfs, cgroups, network 6, programs 6, ports 3, user,
     * clock */
    assert_int_equal(report.n, 29);
    assert_true(report.fatal);
}

static void user_namespace_with_a_memlock_limit_is_a_warning(void **state)
{
    (void)state;
    facts.user_ns = (struct preflight_user_ns){ .active = true, .memlock_limited = true };
    preflight_judge(&facts, &report);
    assert_false(report.fatal);
    assert_int_equal(report.n, 1);
    assert_non_null(strstr(report.items[0].text, "lxc.prlimit.memlock"));
}

static void user_namespace_without_nesting_or_ids_is_fatal_except_for_a_member(void **state)
{
    (void)state;
    facts.user_ns =
        (struct preflight_user_ns){ .active = true, .nesting_error = EPERM, .ids_error = EINVAL };
    preflight_judge(&facts, &report);
    assert_true(report.items[0].fatal && report.items[1].fatal);
    assert_non_null(strstr(report.items[0].text, "nesting=1"));
    assert_non_null(strstr(report.items[1].text, "lxc.idmap"));
    facts.member = true;
    preflight_judge(&facts, &report);
    assert_false(report.fatal);
    assert_int_equal(report.n, 2);
}

static void user_namespace_gets_the_tun_device_from_the_host(void **state)
{
    (void)state;
    facts.user_ns.active = true;
    facts.tun_error = ENOENT;
    preflight_judge(&facts, &report);
    assert_true(report.fatal);
    assert_non_null(strstr(report.items[0].text, "--dev0 /dev/net/tun"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_complete_machine_gets_no_word, setup),
        cmocka_unit_test_setup(without_root_nothing_else_is_told, setup),
        cmocka_unit_test_setup(old_kernel_is_reported_with_its_version, setup),
        cmocka_unit_test_setup(full_disk_is_only_a_warning, setup),
        cmocka_unit_test_setup(a_capability_of_our_own_is_fatal, setup),
        cmocka_unit_test_setup(a_capability_of_containers_is_a_warning, setup),
        cmocka_unit_test_setup(folders_are_named_with_their_option, setup),
        cmocka_unit_test_setup(a_full_disk_is_a_warning, setup),
        cmocka_unit_test_setup(namespaces_say_why, setup),
        cmocka_unit_test_setup(overlayfs_absent_or_refused, setup),
        cmocka_unit_test_setup(control_groups_and_their_controllers, setup),
        cmocka_unit_test_setup(parts_of_the_network_name_their_module, setup),
        cmocka_unit_test_setup(programs_missing_broken_or_old, setup),
        cmocka_unit_test_setup(ports_user_and_clock_are_warnings, setup),
        cmocka_unit_test_setup(user_namespace_with_a_memlock_limit_is_a_warning, setup),
        cmocka_unit_test_setup(user_namespace_without_nesting_or_ids_is_fatal_except_for_a_member,
                               setup),
        cmocka_unit_test_setup(user_namespace_gets_the_tun_device_from_the_host, setup),
        cmocka_unit_test_setup(everything_at_once_fits, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
