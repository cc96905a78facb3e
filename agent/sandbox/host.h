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

struct host_filter { /* a compiled seccomp filter */
    struct sw_list link;
    uint64_t capabilities;
    struct sw_buf program;
};

struct sw_trash;

struct container_host {
    struct uv_loop_s *loop;
    char *skeleton;         /* lowest layer of every container (skeleton.h); NULL: none */
    struct sw_trash *trash; /* NULL: there is no directory for it */
    int shim;               /* detached read-only mount of the program */
    char cgroup_root[128];
    char cgroup_parent[128];
    char boot_id[64]; /* of this run of the machine */
    int cgroup_version;
    struct userns_map remap; /* of containers that say nothing */
    bool apparmor;           /* they get our profile */
    struct sw_list filters;  /* struct host_filter, at most HOST_FILTERS */
    size_t filters_len;
    pid_t *ended; /* shims that have told their end and are to be reaped */
    size_t ended_len, ended_cap;
    struct sw_timer reap;
    size_t users; /* containers, logs, removals under way */
};

#define HOST_FILTERS 8

/** host_spawn() - start a shim for @bundle. @control: its end, closed here. @files: of
 * files_mount(), borrowed, -1: none. @pid: returned; hand it to host_reap() when the shim is known
 * to end. syscalls: vfork, execve */
int host_spawn(struct container_host *host, const char *bundle, int control, int files, pid_t *pid,
               struct sw_err *err);
void host_reap(struct container_host *host, pid_t pid);
/** host_cgroup() - of a container, or of the parent when @id is "". A container that an earlier
 * version put below "swarm" is still there. */
int host_cgroup(const struct container_host *host, const char *id, struct cgroup *out,
                struct sw_err *err);
/** host_cgroup_of() - the same, below the parent that it was made with. @dir: its bundle. */
int host_cgroup_of(const struct container_host *host, const char *id, int dir, struct cgroup *out,
                   struct sw_err *err);
/** host_filter() - Docker's default filter for a set of capabilities. @out: borrowed until the next
 * call. */
int host_filter(struct container_host *host, uint64_t capabilities, const struct sw_buf **out,
                struct sw_err *err);

/** host_init_isolation() - find the ids of @remap, load our profile. Return: 0; as subid_find(). */
int host_init_isolation(struct container_host *host, const char *remap, struct sw_err *err);
/** host_isolation() - what a container of @spec gets. Return: 0; < 0: why this node can't. */
int host_isolation(const struct container_host *host, const struct container_spec *spec,
                   struct container_isolation *out, struct sw_err *err);

#endif
