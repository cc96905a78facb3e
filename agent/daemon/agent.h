/* SPDX-License-Identifier: Apache-2.0
 * agent.h - the node agent: creates the modules of swarmd and connects them to each other.
 *
 * Images, containers and local networks work from the start, with or without a swarm membership
 * (member/member.h). All modules run on one event loop. */
#ifndef SWARM_AGENT_DAEMON_AGENT_H
#define SWARM_AGENT_DAEMON_AGENT_H

#include <uv.h>

#include "agent/container/spec/defaults.h"
#include "agent/net/model/defaults.h"
#include "common/base/err.h"
#include "common/conf/conf.h"

struct agent; /* opaque */

struct agent_options { /* all borrowed */
    const char *state_dir;
    const char *policy;
    const char *hook_dir;
    const char *config;
    const char *run_dir;
    const char *socket;                 /* NULL: <run_dir>/swarm.sock */
    const char *socket_group;           /* group that may use the socket; NULL or "": only root */
    const char *read_only_socket_group; /* the same for the read-only socket; NULL: @socket_group */
    struct sw_opt_list hosts;           /* additional API addresses: tcp://, unix:// */
    bool hosts_from_daemon_json;        /* they come from daemon.json: not fatal if in use */
    bool tlsverify;                     /* clients on tcp:// must present a certificate */
    const char *tlscacert;
    const char *tlscacert_read_only; /* NULL: there are no read-only certificates */
    const char *tlscert;
    const char *tlskey;
    const char *libexec_dir;     /* directory of the helper programs */
    const char *manager_user;    /* NULL or "": the same user as swarmd */
    const char *visualizer_addr; /* "": disabled */
    const char *advertise_addr;  /* new address after a move; NULL: see address_update() */
    const char *hostname;        /* NULL: the machine's host name */
    const char *cgroup_parent;   /* parent cgroup of containers, such as "swarm" */
    struct sw_opt_list visualizer_hosts;
    const char *visualizer_password_file;
    bool visualizer_output;
    const char *metrics_addr;      /* NULL or "": disabled */
    bool metrics_from_daemon_json; /* not fatal if it is in use */
    const char *userns_remap;      /* user whose subordinate IDs containers get; NULL: none */
    bool drop_link_local;          /* see net.h */
    bool image_gc_min_age_set;     /* the user has set @image_gc_min_age_ns */
    const char *log_level;
    const char *log_driver;      /* default for containers that specify no log driver */
    const char *const *log_opts; /* "max-size=10m" */
    size_t n_log_opts;
    const char *registry_config; /* directory with Docker's daemon.json and certs.d */
    int64_t registry_timeout_ns;
    struct sw_opt_list registry_mirrors;
    struct sw_opt_list insecure_registries;
    int64_t build_cache;            /* size limit of the build cache in bytes; 0: see build.h */
    int64_t disk_warning_threshold; /* percent */
    int64_t image_gc_threshold;     /* percent of the disk; see image/gc/gc.h */
    int64_t image_gc_min_age_ns;
    const char *reported_version;   /* see api.h; NULL or "": none */
    int64_t system_memory_bytes;    /* that tasks cannot reserve */
    int64_t audit_log_bytes;        /* see audit/audit.h */
    struct sw_opt_list labels;      /* engine labels, "name=value" */
    struct sw_opt_list resources;   /* generic resources; see worker/resources.h */
    struct sw_opt_list plugin_dirs; /* empty: Docker's */
    struct ctr_defaults containers;
    struct net_defaults networks;
    const char *const *warnings; /* for "docker info" */
    size_t n_warnings;
};

/** agent_new() - create all modules, open the API sockets and begin to adopt existing containers.
 *
 * Return: 0; < 0, and the process must exit, because the modules created so far are not
 * released. */
[[nodiscard]] int agent_new(struct agent **out, uv_loop_t *loop, const struct agent_options *o,
                            struct sw_err *err);
/** agent_stop() - shut down, so that the loop ends. Containers, networks and the manager keep
 * running. */
void agent_stop(struct agent *a);
/** agent_renew() - reload the TLS certificate files of the API (SIGHUP). */
void agent_renew(struct agent *a);
void agent_free(struct agent *a); /* after the loop has ended */

#endif
