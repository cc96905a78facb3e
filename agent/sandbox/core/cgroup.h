/* SPDX-License-Identifier: Apache-2.0
 * cgroup.h - one container's place in the control groups: version 2, version 1, or both.
 *
 * How it works. The container owns <root>/<parent>/<id> in the unified hierarchy, or
 * <root>/<controller>/<parent>/<id> in each hierarchy of version 1 (and, when the machine is
 * hybrid, <root>/unified/<parent>/<id> as well, which has no controllers but cgroup.kill).
 *
 * Speed. Moving a process between cgroups waits for an RCU grace period, some milliseconds. Two
 * ways do not: to be born there (CLONE_INTO_CGROUP, unified hierarchy) and, since Linux 5.19, a
 * thread that writes "0" into "tasks" (version 1). A container's process therefore does both: it is
 * cloned into cgroup_fd() and then calls cgroup_join(); it is never moved from outside.
 *
 * All calls are short file operations in memory; none sleeps but cgroup_remove(), shortly. */
#ifndef SWARM_AGENT_SANDBOX_CORE_CGROUP_H
#define SWARM_AGENT_SANDBOX_CORE_CGROUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

struct container_resources;
struct container_stats;

#define CGROUP_ROOT     "/sys/fs/cgroup"
#define CGROUP_PENDING  1 /* cgroup_freeze(): not all processes are frozen yet, ask again */
#define CGROUP_PATH_MAX 512

enum cgroup_controller {
    CGROUP_CPU,
    CGROUP_CPUACCT,
    CGROUP_CPUSET,
    CGROUP_MEMORY,
    CGROUP_PIDS,
    CGROUP_DEVICES,
    CGROUP_FREEZER,
    CGROUP_BLKIO,
    CGROUP_SYSTEMD, /* the named hierarchy of systemd */
    CGROUP_UNIFIED, /* version 2 beside version 1 */
    CGROUP_CONTROLLERS
};

struct cgroup {
    int version;      /* 1 or 2 */
    unsigned present; /* version 1: SW_BIT(controller) of each hierarchy that is mounted */
    char root[128];   /* where the hierarchies are mounted */
    char parent[128];
    char id[80]; /* "" is the parent itself */
};

/**
 * cgroup_init() - look what is mounted; makes nothing
 * @root, @parent, @id: copied
 * Return: 0; -ENOENT when no hierarchy is below @root; -ENAMETOOLONG.
 */
[[nodiscard]] int cgroup_init(struct cgroup *cg, const char *root, const char *parent,
                              const char *id, struct sw_err *err);

/** cgroup_controller_name() - the name of its directory, e.g. "memory". */
const char *cgroup_controller_name(enum cgroup_controller c);
/** cgroup_dir() - directory of a controller (any value with version 2). */
int cgroup_dir(const struct cgroup *cg, enum cgroup_controller c, char out[CGROUP_PATH_MAX]);

/**
 * cgroup_create() - make the directories and set @limits
 * A left-over of an earlier run is used again. Return: 0 or -errno, nothing is then left.
 */
[[nodiscard]] int cgroup_create(const struct cgroup *cg, const struct container_resources *limits,
                                struct sw_err *err);
/**
 * cgroup_shelter() - move a process that outlives swarmd into the group @cg
 * @pid: the process; 0 for the caller
 *
 * When swarmd's unit starts again, systemd treats processes in its cgroup as left over. The group
 * is created if it is missing. Only the hierarchies that systemd tracks are changed. Blocks for a
 * few milliseconds.
 *
 * Return: 0 or -errno.
 */
[[nodiscard]] int cgroup_shelter(const struct cgroup *cg, pid_t pid);
#define CGROUP_SHELTER "programs" /* ID of that group, a sibling of the containers' */

/**
 * cgroup_prioritize() - like cgroup_shelter(), and give @cg 100 times the default CPU weight
 *
 * A weight counts only among siblings, so @cg must have the containers' parent. With version 1 the
 * process is also moved in the hierarchy of the cpu controller.
 *
 * Return: 0 or -errno. Without that controller the result is -ENOENT, but the process is sheltered.
 */
[[nodiscard]] int cgroup_prioritize(const struct cgroup *cg, pid_t pid, struct sw_err *err);
#define CGROUP_NETD    "netd" /* IDs of such groups, for swarm-netd and swarm-manager */
#define CGROUP_MANAGER "manager"

/**
 * cgroup_v2_pin_controllers() - keep the controllers enabled for the children of @parent
 *
 * systemd forgets the cgroup of a unit without a main process. When it sets the cgroup up again, as
 * for "systemctl set-property", it disables the controllers, which deletes the children's limits.
 * The kernel refuses that while a child has them enabled too, so this creates such a child.
 *
 * Return: 0 or -errno.
 */
[[nodiscard]] int cgroup_v2_pin_controllers(const struct cgroup *parent);
#define CGROUP_PIN "pin-controllers" /* ID of that child, which never has a process */

/** cgroup_has_memory() - whether the machine has the memory controller. Raspberry Pi OS turns it off
 * on the kernel command line. */
bool cgroup_has_memory(const struct cgroup *cg);

/** cgroup_limit() - change limits; 0 and NULL leave as it is, -1 takes away. Memory settings are
 * skipped on a machine without that controller, as in Docker. */
[[nodiscard]] int cgroup_limit(const struct cgroup *cg, const struct container_resources *limits,
                               struct sw_err *err);

/**
 * cgroup_devices() - deny all devices but the standard ones and what @rules allow
 * @rules: NULL-terminated list of "c 1:3 rwm", "b *:* m", "a"; NULL: only the standard ones
 *
 * Version 1 writes devices.allow, version 2 loads and attaches a BPF program.
 * syscalls: bpf
 */
[[nodiscard]] int cgroup_devices(const struct cgroup *cg, const char *const *rules,
                                 struct sw_err *err);

/** cgroup_fd() - of the unified hierarchy, for CLONE_INTO_CGROUP.
 * Return: descriptor, -EOPNOTSUPP when the machine has none, -errno. */
[[nodiscard]] int cgroup_fd(const struct cgroup *cg);
/** cgroup_join() - move the calling, single-threaded process in the hierarchies of version 1; there
 * is nothing to do with version 2. Return: 0 or -errno. */
[[nodiscard]] int cgroup_join(const struct cgroup *cg, struct sw_err *err);

/** cgroup_freeze() - Return: 0 when reached, CGROUP_PENDING, -errno. */
[[nodiscard]] int cgroup_freeze(const struct cgroup *cg, bool freeze, struct sw_err *err);
/** cgroup_is_frozen() - whether the group is frozen or being frozen; false if that is unknown. */
bool cgroup_is_frozen(const struct cgroup *cg);
/** cgroup_thaw_if_marked() - if the directory @bundle has the file WIRE_THAW, thaw the group and then
 * remove the file. */
void cgroup_thaw_if_marked(const struct cgroup *cg, int bundle);
/** cgroup_kill() - SIGKILL to every process, thawed. Return: number of processes seen or -errno. */
[[nodiscard]] int cgroup_kill(const struct cgroup *cg);
/** cgroup_remove() - remove the directories; 0 when there are none. -EBUSY while processes live. */
[[nodiscard]] int cgroup_remove(const struct cgroup *cg);
/** cgroup_remove_own() - remove the empty children of @cg's parent that belong to no container. */
void cgroup_remove_own(const struct cgroup *cg);
/** cgroup_exists() - is any directory of it there? */
bool cgroup_exists(const struct cgroup *cg);

/** cgroup_pids() - @out: returned, release with sw_free(). Return: 0 or -errno. */
[[nodiscard]] int cgroup_pids(const struct cgroup *cg, pid_t **out, size_t *n, struct sw_err *err);
/** cgroup_oom_kills() - how many processes the kernel killed for want of memory; 0 if unknown. */
uint64_t cgroup_oom_kills(const struct cgroup *cg);
/** cgroup_stats() - read usage and limits; any thread. A usage that cannot be read is 0, as in Docker's
 * API, and such a limit is UINT64_MAX. Return: 0; -ENOENT if the group does not exist. */
[[nodiscard]] int cgroup_stats(const struct cgroup *cg, struct container_stats *out,
                               struct sw_err *err);
/** cgroup_read_stats() - like cgroup_stats(), but a usage that cannot be read is @dflt. */
void cgroup_read_stats(const struct cgroup *cg, uint64_t dflt, struct container_stats *out);

/**
 * cgroup_children() - ids of all containers below the parent
 * @each: called for each name, once per hierarchy it is in
 */
void cgroup_children(const struct cgroup *cg, void (*each)(const char *id, void *data), void *data);

/* ---- for cgroup_*.c only ---- */
[[nodiscard]] int cgroup_write(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                               const char *text);
[[nodiscard]] int cgroup_writef(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                                const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/** cgroup_read() - whole file, cut to @size. Return: length or -errno. */
[[nodiscard]] ssize_t cgroup_read(const struct cgroup *cg, enum cgroup_controller c,
                                  const char *file, char *out, size_t size);
/** cgroup_read_u64() - first number; "max" is UINT64_MAX. Return: @dflt when it cannot be read. */
uint64_t cgroup_read_u64(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                         uint64_t dflt);
/** cgroup_key_u64() - the number behind "<key> " at the start of a line of @text. */
uint64_t cgroup_key_u64(const char *text, const char *key, uint64_t dflt);
/** cgroup_key_scaled() - the same, multiplied by @factor. @dflt is not multiplied. */
uint64_t cgroup_key_scaled(const char *text, const char *key, uint64_t factor, uint64_t dflt);
/** cgroup_read_text() - like cgroup_read(), but @out is "" on failure. Return: true on success. */
bool cgroup_read_text(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                      char *out, size_t size);
bool cgroup_has(const struct cgroup *cg, enum cgroup_controller c);
[[nodiscard]] int cgroup_v1_limit(const struct cgroup *cg, const struct container_resources *l,
                                  struct sw_err *err);
[[nodiscard]] int cgroup_v2_limit(const struct cgroup *cg, const struct container_resources *l,
                                  struct sw_err *err);
/** cgroup_make_parent() - create the directories of @parent, whose ID is empty. Return: 0 or
 * -errno. */
[[nodiscard]] int cgroup_make_parent(const struct cgroup *parent);
/** cgroup_v2_enable() - enable as many controllers as possible for the children of @cg's parent.
 * @out is filled with those that could not be enabled, such as "cpu, io", or "". Return: @out. */
const char *cgroup_v2_enable(const struct cgroup *cg, char *out, size_t room);
/** cgroup_v2_offers() - whether the root of the hierarchy has @controller; true if that is unknown. */
bool cgroup_v2_offers(const struct cgroup *cg, const char *controller);
void cgroup_v1_stats(const struct cgroup *cg, uint64_t dflt, struct container_stats *out);
void cgroup_v2_stats(const struct cgroup *cg, uint64_t dflt, struct container_stats *out);
/** cgroup_cpu_quota() - quota and period of a number of CPUs, within the kernel's limits. */
bool cgroup_cpu_quota(const struct container_resources *l, int64_t *quota, uint64_t *period);
[[nodiscard]] int cgroup_bpf_devices(int cgroup_fd, const char *const *rules, struct sw_err *err);
extern const char *const cgroup_device_defaults[];

#endif
