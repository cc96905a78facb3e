/* SPDX-License-Identifier: Apache-2.0
 * machine.c - the fixes for what swarmd finds by itself: its startup checks and node problems.
 *
 * The node supplies only the kind, a subject and a message. It never supplies a command. */
#include <string.h>

#include "cli/doctor/judge.h"
#include "common/base/macro.h"

#define DISK_ADVICE                                                                                \
    "Delete what fills it, or enlarge it. \"swarm image prune --all\" helps only if that is "      \
    "images."

/* Both a startup check and a node problem report this. */
#define MEMORY_CGROUP                                                                              \
    {                                                                                              \
        SEVERITY_WARNING, "cgroups",                                                               \
            "The memory controller is disabled, so memory limits have no effect",                  \
            .advice = "The command is for Raspberry Pi OS; reboot afterwards. Elsewhere, remove "  \
                      "cgroup_disable=memory from the kernel command line.",                       \
            .fix = "sed -i '1s/$/ cgroup_enable=memory/' /boot/firmware/cmdline.txt"               \
    }

struct remedy {
    const char *kind;
    struct finding finding; /* the startup checks decide the severity of their own */
    const char *after;      /* if set, the subject and then this text are appended to the command */
};

static const struct remedy of_startup[] = {
    { "not-root", .finding = { .check = "kernel",
                               .summary = "swarmd does not run as root",
                               .fix = "systemctl restart swarmd" } },
    { "capabilities", .finding = { .check = "kernel",
                                   .summary = "swarmd lacks privileges",
                                   .inspect = "systemctl cat swarmd" } },
    { "kernel-feature",
      .finding = { .check = "kernel",
                   .summary = "The kernel is too old or lacks a feature",
                   .advice =
                       "Install a kernel of your distribution, version 5.12 or later, and reboot.",
                   .inspect = "uname -r" } },
    { "module",
      .finding = { .check = "kernel", .summary = "A kernel module is missing", .fix = "modprobe " },
      .after = "" },
    { "namespace-limit",
      .finding = { .check = "kernel",
                   .summary = "No more namespaces can be created",
                   .fix = "sysctl -w user.max_" },
      .after = "_namespaces=100000" },
    { "lxc-config",
      .finding = { .check = "kernel",
                   .summary = "The container in which the node runs needs another setting",
                   .advice = "Change it on the host, and restart the container.",
                   .inspect = "swarmd --check" } },
    { "cgroup-mount", .finding = { .check = "cgroups",
                                   .summary = "No cgroup file system is mounted",
                                   .fix = "mount -t cgroup2 none /sys/fs/cgroup" } },
    { "cgroup-read-only", .finding = { .check = "cgroups",
                                       .summary = "The cgroup file system is read-only",
                                       .fix = "mount -o remount,rw /sys/fs/cgroup" } },
    { "cgroup-controllers",
      .finding = { .check = "cgroups",
                   .summary = "cgroup controllers are missing",
                   .advice = "The kernel command line or the unit of swarmd disables them.",
                   .inspect = "cat /proc/cmdline /proc/cgroups" } },
    { "duplicate-node",
      .finding = { SEVERITY_WARNING, "nodes", "A second machine has the identity of the node",
                   .inspect = SHOW_LOG } },
    { "memory-cgroup", .finding = MEMORY_CGROUP },
    { "disk-space", .finding = { .check = "disk",
                                 .summary = "The disk is nearly full",
                                 .advice = DISK_ADVICE,
                                 .inspect = SHOW_DISK } },
    { "disk-inodes", .finding = { .check = "disk",
                                  .summary = "The disk has few free inodes",
                                  .advice = DISK_ADVICE,
                                  .inspect = SHOW_DISK } },
    { "directory", .finding = { .check = "disk",
                                .summary = "swarmd cannot write to its directory",
                                .inspect = "findmnt --options ro" } },
    { "overlayfs", .finding = { .check = "disk",
                                .summary = "overlayfs does not work in the state directory",
                                .inspect = "df -T" } },
    { "port-in-use",
      .finding = { .check = "ports",
                   .summary = "Another program uses a port that a swarm needs",
                   .inspect = "ss -lntup sport = :" },
      .after = "" },
    { "program", .finding = { .check = "versions",
                              .summary = "A program of the package is missing or damaged",
                              .advice = "Install the package again.",
                              .inspect = "dpkg --verify swarmd" } },
    { "program-version",
      .finding = { .check = "versions",
                   .summary = "The running swarmd and the installed programs differ in version",
                   .fix = "systemctl restart swarmd" } },
    { "manager-user",
      .finding = { .check = "daemon",
                   .summary = "The user of swarm-manager does not exist",
                   .fix = "useradd --system " },
      .after = "" },
    { "clock", .finding = { .check = "clocks",
                            .summary = "The clock is not set",
                            .fix = "timedatectl set-ntp true" } },
    { "configuration",
      .finding = { .check = "daemon",
                   .summary = "A setting of swarmd is invalid or ignored",
                   .inspect = "cat /etc/swarm/swarmd.conf /etc/docker/daemon.json" } },
};

static const struct remedy of_problems[] = {
    { "disk-full", .finding = { SEVERITY_ERROR, "disk", "The disk is full", .advice = DISK_ADVICE,
                                .inspect = SHOW_DISK } },
    { "disk-unwritable",
      .finding = { SEVERITY_ERROR, "disk", "swarmd cannot write to its directory",
                   .inspect = "findmnt --options ro" } },
    { "database", .finding = { SEVERITY_ERROR, "disk", "The node's database cannot be written",
                               .inspect = "df -h" } },
    { "runtime", .finding = { SEVERITY_ERROR, "daemon", "Containers cannot be started",
                              .inspect = SHOW_LOG } },
    { "policy", .finding = { SEVERITY_ERROR, "daemon", "The node policy is invalid",
                             .fix = "editor /etc/swarm/policy.conf" } },
    { "open-files",
      .finding = { SEVERITY_ERROR, "daemon", "swarmd has run out of file descriptors",
                   .advice = "If it happens again, raise the limit that the message names.",
                   .fix = "systemctl restart swarmd" } },
    { "netd-down",
      .finding = { SEVERITY_ERROR, "daemon", "swarm-netd is not running", .inspect = SHOW_LOG } },
    { "data-port", .finding = { SEVERITY_ERROR, "ports", "The data path port cannot be opened",
                                .inspect = "ss -lnup; ip address" } },
    { "network-table",
      .finding = { SEVERITY_ERROR, "nodes", "A network does not work", .inspect = SHOW_LOG } },
    { "netd-table",
      .finding = { SEVERITY_ERROR, "nodes", "A network does not work", .inspect = SHOW_LOG } },
    { "network-setup",
      .finding = { SEVERITY_ERROR, "nodes", "A network does not work", .inspect = SHOW_LOG } },
    { "network-rules", .finding = { SEVERITY_ERROR, "nodes", "The kernel rejects nftables rules",
                                    .inspect = SHOW_LOG } },
    { "published-ports", .finding = { SEVERITY_ERROR, "nodes", "The routing mesh does not work",
                                      .inspect = SHOW_LOG } },
    { "unencrypted-nat",
      .finding = { SEVERITY_WARNING, "ports", "An unencrypted overlay cannot cross NAT",
                   .inspect = "swarm network ls --filter driver=overlay" } },
    { "port-conflict", .finding = { SEVERITY_WARNING, "ports",
                                    "A service publishes a port that is in use on the node",
                                    .inspect = "ss -lntup; swarm ps" } },
    { "neighbor-limit", .finding = { SEVERITY_WARNING, "kernel", "The neighbor table is too small",
                                     .inspect = "sysctl -a -r 'neigh.default.gc_thresh'" } },
    { "conntrack-limit",
      .finding = { SEVERITY_WARNING, "kernel", "The conntrack table is too small",
                   .inspect = "sysctl net.netfilter.nf_conntrack_max" } },
    { "subnet-conflict",
      .finding = { SEVERITY_WARNING, "nodes", "The ingress network overlaps a network of the node",
                   .inspect = "ip route" } },
    { "memory-cgroup", .finding = MEMORY_CGROUP },
    { "process-limit", .finding = { SEVERITY_WARNING, "kernel", "The node has few free processes",
                                    .inspect = "swarm stats --no-stream" } },
    { "oom-kill", .finding = { SEVERITY_WARNING, "kernel", "A container has run out of memory",
                               .inspect = "journalctl -k --grep oom" } },
    { "drbd-module", .finding = { SEVERITY_WARNING, "kernel", "The newest kernel has no DRBD",
                                  .inspect = "ls /lib/modules/*/kernel/drivers/block/drbd" } },
    { "replication-step",
      .finding = { SEVERITY_WARNING, "volumes", "An operation on a replicated volume keeps failing",
                   .inspect = "journalctl -u swarmd -g replication" } },
    { "image-list", .finding = { SEVERITY_WARNING, "disk", "The node has too many images",
                                 .advice = "The command asks before it deletes unused images.",
                                 .fix = "swarm image prune --all" } },
    { "volume-list", .finding = { SEVERITY_WARNING, "disk", "The node has too many volumes",
                                  .inspect = "swarm volume ls --filter dangling=true" } },
    { "volume-options",
      .finding = { SEVERITY_WARNING, "volumes", "A volume has other options than its service",
                   .inspect = "swarm volume ls" } },
    { "kept-files",
      .finding = { SEVERITY_WARNING, "volumes", "A deploy has kept the files of a task aside",
                   .inspect = "swarm volume ls" } },
    { "volume-plugin", .finding = { SEVERITY_WARNING, "disk", "A volume plugin does not answer",
                                    .advice = "Restart the plugin, and read its log.",
                                    .inspect = "swarm volume ls" } },
    { "no-address", .finding = { SEVERITY_WARNING, "nodes", "A network has no address for the node",
                                 .advice = "Enlarge the network, or replace it with a larger one.",
                                 .inspect = "swarm network inspect ingress", .on_manager = true } },
};

static const struct remedy *find_remedy(const struct remedy *table, size_t n, const json_t *item)
{
    static const struct remedy unknown = { "", .finding = { SEVERITY_WARNING, "nodes",
                                                            "The node reports a problem",
                                                            .inspect = SHOW_LOG } };

    for (size_t i = 0; i < n; i++)
        if (js_is(item, "Kind", table[i].kind))
            return &table[i];
    return &unknown;
}

static void judge_item(struct judge *j, const json_t *node, const json_t *item)
{
    const struct remedy *r = find_remedy(of_startup, SW_ARRAY_LEN(of_startup), item);
    const char *subject = js_str(item, "Subject");
    SW_CLEANUP(sw_free_ptr) char *command = NULL;
    struct finding f = r->finding;

    f.severity = js_bool(item, "Fatal") ? SEVERITY_ERROR : SEVERITY_WARNING;
    if (r->after != NULL && is_word(subject)) {
        const char **which = f.fix != NULL ? &f.fix : &f.inspect;

        command = cli_printf("%s%s%s", *which, subject, r->after);
        *which = command;
    } else if (r->after != NULL) {
        f.fix = NULL;
        f.inspect = "swarmd --check";
    }
    report_add(j, &f, node, "%s", js_str(item, "Message"));
}

/* The node's problem says the same as the startup check, and also what fills the disk. */
static bool is_reported_as_problem(const json_t *node, const json_t *item)
{
    const json_t *p;
    size_t i;

    if (!js_is(item, "Kind", "disk-space") && !js_is(item, "Kind", "disk-inodes"))
        return false;
    json_array_foreach(js_get(node, "Facts.Problems"), i, p)
    {
        if (js_is(p, "Kind", "disk-filling") || js_is(p, "Kind", "disk-full"))
            return true;
    }
    return false;
}

void judge_machine(struct judge *j, const json_t *node)
{
    json_t *item;
    size_t i;

    json_array_foreach(js_get(node, "Facts.Machine.Items"), i, item)
    {
        if (!is_reported_as_problem(node, item))
            judge_item(j, node, item);
    }
}

/* The node's message ends with a list of volumes. The advice is for the first. Return: sw_free(); or NULL. */
static char *advice_for_kept_files(const char *message)
{
    const char *list = strstr(message, "of volume ");
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (list == NULL)
        return NULL;
    list += strlen("of volume ");
    name = sw_strndup(list, strcspn(list, ","));
    if (!is_word(name))
        return NULL;
    return sw_asprintf("Read them with \"swarm volume export %s | tar -xvf - ./kept\". To delete "
                       "them, which ends the warning, run \"swarm service create --name tidy "
                       "--mode replicated-job --mount src=%s,dst=/v busybox rm -r /v/kept\" and "
                       "\"swarm service rm tidy\".",
                       name, name);
}

static void judge_problem(struct judge *j, const json_t *node, const json_t *problem)
{
    struct finding f = find_remedy(of_problems, SW_ARRAY_LEN(of_problems), problem)->finding;
    SW_CLEANUP(sw_free_ptr) char *advice = NULL;

    if (strncmp(js_str(problem, "Kind"), "data-path", strlen("data-path")) == 0)
        return; /* see overlay.c */
    if (judge_reported_problem(j, node, problem))
        return;
    if (js_is(problem, "Kind", "kept-files"))
        advice = advice_for_kept_files(js_str(problem, "Message"));
    if (advice != NULL)
        f.advice = advice;
    report_add(j, &f, node, "%s", js_str(problem, "Message"));
}

/* The node's own list is more recent than the leader's, but lacks the kinds that the leader sets. */
void judge_problems(struct judge *j, const json_t *node)
{
    const json_t *own = js_get(node, "Facts.Problems");
    json_t *p;
    size_t i;

    json_array_foreach(own, i, p) judge_problem(j, node, p);
    json_array_foreach(js_get(node, "Status.Problems"), i, p)
    {
        if (own == NULL || js_is(p, "Kind", "no-address") || js_is(p, "Kind", "more-problems"))
            judge_problem(j, node, p);
    }
}
