/* SPDX-License-Identifier: Apache-2.0
 * preflight.c - the decisions: what is missing, how bad that is, what helps. Pure. */
#include "agent/daemon/preflight/preflight.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"

#define LOW_BYTES    (256u << 20)
#define LOW_FILES    10000
#define OLDEST_CLOCK INT64_C(1704067200) /* 2024-01-01: before the first version of swarm */

#define ENABLE_NESTING                                                                             \
    "enable nesting on the host (Proxmox: \"pct set ID --features nesting=1\"; Incus and LXD: "    \
    "security.nesting=true)"

struct cap_name {
    const char *name;
    unsigned cap;
    bool fatal;
};

/* The first two are swarmd's own needs; the others are what containers are given by default. */
static const struct cap_name caps[] = {
    { "CAP_SYS_ADMIN", CAP_SYS_ADMIN, true },
    { "CAP_NET_ADMIN", CAP_NET_ADMIN, true },
    { "CAP_CHOWN", CAP_CHOWN, false },
    { "CAP_DAC_OVERRIDE", CAP_DAC_OVERRIDE, false },
    { "CAP_FSETID", CAP_FSETID, false },
    { "CAP_FOWNER", CAP_FOWNER, false },
    { "CAP_MKNOD", CAP_MKNOD, false },
    { "CAP_NET_RAW", CAP_NET_RAW, false },
    { "CAP_SETGID", CAP_SETGID, false },
    { "CAP_SETUID", CAP_SETUID, false },
    { "CAP_SETFCAP", CAP_SETFCAP, false },
    { "CAP_SETPCAP", CAP_SETPCAP, false },
    { "CAP_NET_BIND_SERVICE", CAP_NET_BIND_SERVICE, false },
    { "CAP_SYS_CHROOT", CAP_SYS_CHROOT, false },
    { "CAP_KILL", CAP_KILL, false },
    { "CAP_AUDIT_WRITE", CAP_AUDIT_WRITE, false },
};

__attribute__((format(printf, 5, 6))) static void add(struct preflight_report *r, const char *kind,
                                                      const char *subject, bool fatal,
                                                      const char *fmt, ...)
{
    struct preflight_item *item;
    va_list ap;

    if (r->n == PREFLIGHT_MAX)
        return;
    item = &r->items[r->n++];
    item->kind = kind;
    item->subject = subject;
    item->fatal = fatal;
    r->fatal = r->fatal || fatal;
    va_start(ap, fmt);
    (void)vsnprintf(item->text, sizeof(item->text), fmt, ap);
    va_end(ap);
}

static void judge_rights(const struct preflight_facts *f, struct preflight_report *r)
{
    for (int fatal = 1; fatal >= 0; fatal--) {
        char names[256] = "";

        for (size_t i = 0; i < SW_ARRAY_LEN(caps); i++) {
            size_t n = strlen(names);

            if (caps[i].fatal == (fatal != 0) && (f->capabilities >> caps[i].cap & 1) == 0)
                (void)snprintf(names + n, sizeof(names) - n, "%s%s", n > 0 ? ", " : "",
                               caps[i].name);
        }
        if (names[0] != '\0' && fatal != 0)
            add(r, "capabilities", "", true,
                "%s taken from root here: swarmd makes namespaces, mounts and networks; start it "
                "outside of a container, or in one with all privileges",
                names);
        else if (names[0] != '\0')
            add(r, "capabilities", "", false,
                "%s taken from root here: containers can't be given them; allow them in the unit's "
                "CapabilityBoundingSet= or the surrounding container",
                names);
    }
}

static bool is_full(int error)
{
    return error == ENOSPC || error == EDQUOT;
}

static void judge_folders(const struct preflight_facts *f, struct preflight_report *r)
{
    const struct {
        int error;
        const char *path;
        const char *option;
    } folders[] = {
        { f->state_error, f->options->state_dir, "--state-dir" },
        { f->run_error, f->options->run_dir, "--run-dir" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(folders); i++)
        if (is_full(folders[i].error)) /* not fatal: the daemon is needed to free space */
            add(r, "disk-space", "", false,
                "no space is left in %s (%s): containers keep running, but nothing can be saved; "
                "remove "
                "what is not needed (docker image prune) or choose another disk with %s",
                folders[i].path, strerror(folders[i].error), folders[i].option);
        else if (folders[i].error != 0)
            add(r, "directory", "", true,
                "can't write to %s: %s; make it writable or choose another by %s", folders[i].path,
                strerror(folders[i].error), folders[i].option);
    if (f->state_error != 0)
        return;
    if (f->free_bytes < LOW_BYTES)
        add(r, "disk-space", "", false,
            "only %llu MB are free in %s: images and the log of the cluster need room; remove what "
            "is not needed (docker image prune) or choose another disk by --state-dir",
            (unsigned long long)(f->free_bytes >> 20), f->options->state_dir);
    if (f->free_files < LOW_FILES)
        add(r, "disk-inodes", "", false,
            "only %llu files can still be made in %s (inodes are used up); remove what is not "
            "needed or choose another disk by --state-dir",
            (unsigned long long)f->free_files, f->options->state_dir);
}

static void judge_namespaces(const struct preflight_facts *f, struct preflight_report *r)
{
    static const struct {
        const char *name;
        const char *option;
        const char *limit;
    } kinds[] = {
        { "mount", "NAMESPACES", "mnt" }, { "PID", "PID_NS", "pid" },
        { "network", "NET_NS", "net" },   { "UTS", "UTS_NS", "uts" },
        { "IPC", "IPC_NS", "ipc" },       { "cgroup", "CGROUPS", "cgroup" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (f->namespaces[i] == EINVAL)
            add(r, "kernel-feature", "", true,
                "the kernel has no %s namespaces: use one with CONFIG_%s=y", kinds[i].name,
                kinds[i].option);
        else if (f->namespaces[i] == ENOSPC)
            add(r, "namespace-limit", kinds[i].limit, true,
                "no more %s namespaces may be made: raise it by sysctl "
                "user.max_%s_namespaces=10000",
                kinds[i].name, kinds[i].limit);
        else if (f->namespaces[i] != 0)
            add(r, "capabilities", "", true,
                "can't make a %s namespace: %s; start swarmd outside of a container, or in one "
                "with "
                "all privileges and without a system call filter",
                kinds[i].name, strerror(f->namespaces[i]));
    }
}

static void judge_overlayfs(const struct preflight_facts *f, struct preflight_report *r)
{
    if (f->overlay_error == ENODEV)
        add(r, "module", "overlay", true,
            "the kernel has no overlayfs: load it by \"modprobe overlay\", or use a kernel with "
            "CONFIG_OVERLAY_FS");
    else if (f->overlay_error == EACCES && f->user_ns.active) /* LXC's AppArmor profile */
        add(r, "lxc-config", "", true,
            "this node runs in a user namespace and is not allowed to mount "
            "overlayfs: " ENABLE_NESTING);
    else if (f->overlay_error != 0 && !is_full(f->overlay_error))
        add(r, "overlayfs", "", true,
            "overlayfs does not work in %s: %s; put the state directory on ext4, xfs (ftype=1) or "
            "btrfs by --state-dir",
            f->options->state_dir, strerror(f->overlay_error));
}

static void judge_cgroups(const struct preflight_facts *f, struct preflight_report *r)
{
    char names[128] = "";

    if (f->cgroup_error == EROFS || f->cgroup_error == EACCES)
        add(r, "cgroup-read-only", "", true,
            "/sys/fs/cgroup is read-only: mount it for writing, or start swarmd outside of a "
            "container");
    else if (f->cgroup_error != 0)
        add(r, "cgroup-mount", "", true,
            "no control groups in /sys/fs/cgroup: mount them by \"mount -t cgroup2 none "
            "/sys/fs/cgroup\"");
    for (size_t i = 0; f->cgroup_error == 0 && f->cgroup_missing[i] != NULL; i++) {
        size_t n = strlen(names);

        if (strcmp(f->cgroup_missing[i], "memory") == 0)
            add(r, "memory-cgroup", "", false,
                "the memory cgroup is missing, so containers run without their memory limits: add "
                "cgroup_enable=memory to the kernel command line (/boot/firmware/cmdline.txt on "
                "Raspberry Pi OS) and reboot; in a container, delegate the controller to it");
        else
            (void)snprintf(names + n, sizeof(names) - n, "%s%s", n > 0 ? ", " : "",
                           f->cgroup_missing[i]);
    }
    if (names[0] != '\0' && f->cgroup_version == 2)
        add(r, "cgroup-controllers", "", false,
            "cgroup controllers are missing: %s; limits on them can't be kept. Put "
            "Delegate=yes into the unit, or add them to cgroup.subtree_control above",
            names);
    else if (names[0] != '\0')
        add(r, "cgroup-controllers", "", false,
            "cgroup controllers are missing: %s; limits on them can't be kept. Mount them, and "
            "see that the kernel's command line does not switch them off (cgroup_disable=)",
            names);
}

static void judge_network(const struct preflight_facts *f, struct preflight_report *r)
{
    const struct {
        int error;
        const char *module;
        const char *what;
        const char *without; /* NULL: swarmd can't start without it */
        const char *help;
    } parts[] = {
        { f->veth_error, "veth", "veth links", NULL,
          "\"modprobe veth\" or a kernel with CONFIG_VETH" },
        { f->bridge_error, "bridge", "bridges", NULL,
          "\"modprobe bridge\" or a kernel with CONFIG_BRIDGE" },
        { f->vxlan_error, "vxlan", "VXLAN links", NULL,
          "\"modprobe vxlan\" or a kernel with CONFIG_VXLAN" },
        { f->tun_error, "tun", "/dev/net/tun", NULL,
          "\"modprobe tun\", or \"mknod /dev/net/tun c 10 200\", or a kernel with CONFIG_TUN" },
        { f->nft_error, "nf_tables", "nftables", NULL,
          "\"modprobe nf_tables\" or a kernel with CONFIG_NF_TABLES" },
        { f->seccomp_error, "", "seccomp filters",
          "containers can't be started with the default filter",
          "a kernel with CONFIG_SECCOMP_FILTER" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(parts); i++)
        if (parts[i].error != 0 && f->user_ns.active && parts[i].module[0] != '\0')
            add(r, "lxc-config", "", true,
                "%s can't be used: %s. This node runs in a user namespace: on the host, run "
                "\"modprobe %s\"%s",
                parts[i].what, strerror(parts[i].error), parts[i].module,
                strcmp(parts[i].module, "tun") == 0
                    ? " and pass the device to the container (Proxmox: \"pct set ID --dev0 "
                      "/dev/net/tun\")"
                    : "");
        else if (parts[i].error != 0)
            add(r, parts[i].module[0] != '\0' ? "module" : "kernel-feature", parts[i].module,
                parts[i].without == NULL, "%s can't be used: %s%s%s. What helps: %s", parts[i].what,
                strerror(parts[i].error), parts[i].without != NULL ? "; so " : "",
                parts[i].without != NULL ? parts[i].without : "", parts[i].help);
}

/* A member of a swarm starts even if it cannot run containers, because it may be a manager. */
static void judge_user_ns(const struct preflight_facts *f, struct preflight_report *r)
{
    if (!f->user_ns.active)
        return;
    if (f->user_ns.nesting_error != 0)
        add(r, "lxc-config", "", !f->member,
            "this node runs in a user namespace that cannot mount /proc and /sys for containers "
            "(%s): " ENABLE_NESTING,
            strerror(f->user_ns.nesting_error));
    if (f->user_ns.ids_error != 0)
        add(r, "lxc-config", "", !f->member,
            "this node runs in a user namespace that cannot switch to user and group 65534 (%s): "
            "map at least the IDs 0 to 65535 (lxc.idmap)",
            strerror(f->user_ns.ids_error));
    if (f->user_ns.memlock_limited)
        add(r, "lxc-config", "", false,
            "this node runs in a user namespace that limits locked memory, so keys and secrets "
            "may be written to swap: set lxc.prlimit.memlock to unlimited on the host");
}

static void judge_ports(const struct preflight_facts *f, struct preflight_report *r)
{
    static const struct {
        const char *number;
        const char *name;
        const char *purpose;
        const char *help;
    } ports[PREFLIGHT_PORTS] = {
        [PORT_MANAGERS] = { "2377", "2377/tcp", "managers",
                            "or choose another by \"init --listen-addr\"" },
        [PORT_NODES] = { "7946", "7946/tcp", "traffic between nodes",
                         "and stop it, or choose another address with \"init --listen-addr\"" },
        [PORT_OVERLAY] = { "4789", "4789/udp", "overlay networks",
                           "or choose another by \"init --data-path-port\"" },
    };

    for (size_t i = 0; i < PREFLIGHT_PORTS; i++)
        if (f->port_used[i])
            add(r, "port-in-use", ports[i].number, false,
                "port %s, for %s, is in use: see which process has it by \"ss -lnp\", %s",
                ports[i].name, ports[i].purpose, ports[i].help);
}

static void judge_programs(const struct preflight_facts *f, struct preflight_report *r)
{
    const char *dir = f->options->libexec_dir != NULL ? f->options->libexec_dir : "?";

    for (size_t i = 0; i < PREFLIGHT_PROGRAMS; i++) {
        const struct preflight_program *p = &f->programs[i];

        if (p->error == ENOENT)
            add(r, "program", "", true,
                "%s is not in %s: install it beside swarmd, or say where it is by --libexec-dir",
                p->name, dir);
        else if (p->error == ETIMEDOUT)
            add(r, "program", "", false,
                "%s/%s did not print its version in time: the machine or its disk is very slow",
                dir, p->name);
        else if (p->error != 0)
            add(r, "program", "", true, "%s/%s can't be started: %s; install it again", dir,
                p->name, strerror(p->error));
        else if (!p->same && strstr(p->answer, "shared librar") != NULL)
            add(r, "program", "", true,
                "%s; install the package of that library (\"ldd %s/%s\" shows all)", p->answer, dir,
                p->name);
        else if (!p->same && strncmp(p->answer, p->name, strlen(p->name)) == 0 &&
                 p->answer[strlen(p->name)] == ' ')
            add(r, "program-version", "", false,
                "%s/%s is of another version (%s) than swarmd (%s): install all programs of one "
                "version, then restart swarmd",
                dir, p->name, p->answer + strlen(p->name) + 1, f->version);
        else if (!p->same)
            add(r, "program", "", true, "%s/%s does not run: %s; install it again", dir, p->name,
                p->answer[0] != '\0' ? p->answer : "it ended without a word");
    }
}

void preflight_judge(const struct preflight_facts *f, struct preflight_report *out)
{
    *out = (struct preflight_report){ 0 };
    if (!f->root) {
        add(out, "not-root", "", true,
            "swarmd makes namespaces, mounts and networks and must run as root: use sudo or the "
            "systemd unit");
        return; /* all else would only follow from this */
    }
    if (f->kernel_old)
        add(out, "kernel-feature", "", true,
            "Linux %s is too old: containers need 5.12 or later (on Debian 11, use the kernel from "
            "bullseye-backports)",
            f->kernel);
    judge_rights(f, out);
    judge_folders(f, out);
    if ((f->capabilities >> CAP_SYS_ADMIN & 1) == 0)
        return; /* neither namespaces nor mounts were possible, for the reason just given */
    judge_user_ns(f, out);
    judge_namespaces(f, out);
    judge_overlayfs(f, out);
    judge_cgroups(f, out);
    judge_network(f, out);
    judge_programs(f, out);
    judge_ports(f, out);
    if (f->manager_user_absent)
        add(out, "manager-user", f->options->manager_user, false,
            "user \"%s\" does not exist: this node can't be a manager; create it by \"useradd "
            "--system %s\", or give --manager-user",
            f->options->manager_user, f->options->manager_user);
    if (f->now_ns / SW_NS_PER_S < OLDEST_CLOCK)
        add(out, "clock", "", false,
            "the clock is wrong (before 2024): certificates will be refused; set it, for example "
            "by \"timedatectl set-ntp true\"");
}
