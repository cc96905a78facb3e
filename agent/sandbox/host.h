/* SPDX-License-Identifier: Apache-2.0
 * host.h - what all containers of a node share, and starting shims. Private to agent/sandbox. */
#ifndef SWARM_AGENT_SANDBOX_HOST_H
#define SWARM_AGENT_SANDBOX_HOST_H

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/cgroup.h"
#include "agent/sandbox/isolation.h"
#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/io/timer.h"

#define HOST_FILTERS 8

struct host_filter { /* a compiled seccomp filter */
    uint64_t capabilities;
    struct sw_buf program;
};

struct sw_trash;

struct container_host {
    struct uv_loop_s *loop;
    char *skeleton;         /* lowest layer of every container (skeleton.h); NULL: none */
    struct sw_trash *trash; /* NULL: container_host_options.dir was not given */
    int shim;               /* detached read-only mount of the program */
    char cgroup_root[128];
    char cgroup_parent[128];
    char boot_id[64]; /* the kernel's boot ID */
    int cgroup_version;
    struct userns_map remap;                  /* the default mapping; all zero: no user namespace */
    bool apparmor;                            /* the default profile is loaded */
    struct host_filter filters[HOST_FILTERS]; /* a ring: a new one replaces the oldest */
    size_t filters_compiled;
    pid_t *ended; /* shims that have told their end and are to be reaped */
    size_t ended_len, ended_cap;
    struct sw_timer reap;
};

/**
 * host_spawn() - start a shim for @bundle
 * @control: the shim's end of the control socket; closed here
 * @files:   borrowed; the result of files_mount(), or -1
 * @pid:     returned; pass it to host_reap() when the shim is about to exit
 *
 * syscalls: vfork, execve
 */
[[nodiscard]] int host_spawn(struct container_host *host, const char *bundle, int control,
                             int files, pid_t *pid, struct sw_err *err);
void host_reap(struct container_host *host, pid_t pid);
/** host_cgroup() - the cgroup of container @id, or of the parent if @id is "". */
[[nodiscard]] int host_cgroup(const struct container_host *host, const char *id, struct cgroup *out,
                              struct sw_err *err);
/** host_cgroup_of() - like host_cgroup(), but uses the cgroup parent recorded in the bundle
 * @dir. */
[[nodiscard]] int host_cgroup_of(const struct container_host *host, const char *id, int dir,
                                 struct cgroup *out, struct sw_err *err);
/** host_filter() - Docker's default filter for a set of capabilities. @out: borrowed until the next
 * call. */
[[nodiscard]] int host_filter(struct container_host *host, uint64_t capabilities,
                              const struct sw_buf **out, struct sw_err *err);

/** host_init_isolation() - look up the IDs for @remap and load the default AppArmor profile.
 * Return: 0, or an error of subid_find(). */
[[nodiscard]] int host_init_isolation(struct container_host *host, const char *remap,
                                      struct sw_err *err);
/** host_isolation() - the ID mapping and AppArmor profile for a container with @spec. Return: 0, or
 * a negative code if this node cannot provide them. */
[[nodiscard]] int host_isolation(const struct container_host *host,
                                 const struct container_spec *spec, struct container_isolation *out,
                                 struct sw_err *err);

#endif
