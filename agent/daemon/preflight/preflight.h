/* SPDX-License-Identifier: Apache-2.0
 * preflight.h - what this machine lacks, said at the start of swarmd and with what to do about it.
 *
 * preflight_probe() looks, preflight_judge() decides: the second is pure, so every message can be
 * tested without such a machine. What no container can do without is fatal; without the rest,
 * swarmd starts and warns. */
#ifndef SWARM_AGENT_DAEMON_PREFLIGHT_PREFLIGHT_H
#define SWARM_AGENT_DAEMON_PREFLIGHT_PREFLIGHT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PREFLIGHT_MAX      32
#define PREFLIGHT_TEXT_MAX 480
#define PREFLIGHT_PROGRAMS 6

struct preflight_options { /* all borrowed; as swarmd was started */
    const char *state_dir;
    const char *run_dir;
    const char *libexec_dir;  /* NULL: unknown */
    const char *manager_user; /* NULL or "": as swarmd itself */
};

enum preflight_port { PORT_MANAGERS, PORT_NODES, PORT_OVERLAY, PREFLIGHT_PORTS };

/* A program that swarmd starts. */
struct preflight_program {
    const char *name;
    int error;        /* errno of starting it; 0: it ran */
    bool same;        /* it is of our version */
    char answer[200]; /* first line that it printed: the version, or what the loader said */
};

/* All zero unless the node runs in a user namespace. */
struct preflight_user_ns {
    bool active;
    bool memlock_limited;
    int nesting_error; /* errno of mounting procfs and sysfs for a container */
    int ids_error;     /* errno of becoming user and group 65534 */
};

/* Every "error" is an errno, 0 when all is well. Strings are borrowed. */
struct preflight_facts {
    const struct preflight_options *options;
    const char *version;
    bool root;
    uint64_t capabilities; /* effective, bit CAP_x */
    bool kernel_old;       /* before 5.12: no mount_setattr(2) */
    char kernel[65];       /* its release */
    int state_error;       /* no file can be made in the state directory */
    int run_error;
    uint64_t free_bytes; /* in the state directory */
    uint64_t free_files; /* inodes; UINT64_MAX when the file system does not count them */
    int namespaces[6];   /* mnt, pid, net, uts, ipc, cgroup */
    int overlay_error;
    int cgroup_error;
    int cgroup_version;
    const char *cgroup_missing[8]; /* controllers; ends with NULL */
    int veth_error, bridge_error, vxlan_error, tun_error, nft_error, seccomp_error;
    struct preflight_user_ns user_ns;
    bool member; /* of a swarm */
    bool manager_user_absent;
    bool port_used[PREFLIGHT_PORTS];
    int64_t now_ns; /* since 1970 */
    struct preflight_program programs[PREFLIGHT_PROGRAMS];
};

struct preflight_item {
    const char *kind;    /* a fixed name such as "module", by which "swarm doctor" picks the fix */
    const char *subject; /* the module, port, user or namespace type; "" if none. Borrowed. */
    bool fatal;
    char text[PREFLIGHT_TEXT_MAX]; /* what is missing, and what to do */
};

struct preflight_report {
    size_t n;
    bool fatal; /* one of the items is */
    struct preflight_item items[PREFLIGHT_MAX];
};

/**
 * preflight_probe() - look at the machine; blocks some 20 ms, 10 s at worst
 * @out:     filled; borrows @o and @version
 * @o:       borrowed
 * @version: borrowed, that of this program
 *
 * Leaves nothing behind: what it tries, it tries in a child with namespaces of its own. Makes the
 * state and run directories when they are absent. Call before any thread and before the loop.
 * syscalls: fork, unshare, mount, umount2, socket, ioctl, posix_spawn, statfs
 */
void preflight_probe(struct preflight_facts *out, const struct preflight_options *o,
                     const char *version);
/** preflight_judge() - from facts to messages. Pure. */
void preflight_judge(const struct preflight_facts *f, struct preflight_report *out);

#endif
