/* SPDX-License-Identifier: Apache-2.0
 * agent.h - the node agent: its modules and how they are joined.
 *
 * Images, containers and the local network serve from the start; membership in a swarm comes on top
 * of that (member/member.h). One loop. */
#ifndef SWARM_AGENT_AGENT_H
#define SWARM_AGENT_AGENT_H

#include <uv.h>

#include "agent/container/spec/defaults.h"
#include "agent/net/model/defaults.h"
#include "common/base/err.h"
#include "common/conf/conf.h"

struct agent; /* opaque */

struct agent_options { /* all borrowed */
    const char *state_dir;
    const char *policy;
    const char *run_dir;
    const char *socket;       /* NULL: <run_dir>/swarm.sock */
    const char *socket_group; /* may use the socket; NULL or "": root alone */
    struct sw_opt_list hosts; /* where else the API is: tcp://, unix:// */
    bool hosts_are_dockers;   /* a dockerd may have them: then swarmd does without */
    bool tlsverify;           /* clients of tcp:// have to show a certificate */
    const char *tlscacert;
    const char *tlscert;
    const char *tlskey;
    const char *libexec_dir;     /* where the other programs are */
    const char *manager_user;    /* NULL or "": as swarmd itself */
    const char *visualizer_addr; /* "": none */
    const char *advertise_addr;  /* of a node that has moved; NULL: see address_follow() */
    const char *hostname;        /* NULL: the machine's */
    const char *cgroup_parent;   /* of the containers; "swarm" */
    struct sw_opt_list visualizer_hosts;
    const char *visualizer_password_file;
    bool visualizer_output;
    const char *userns_remap; /* whose subordinate ids they get; NULL: none */
    bool drop_link_local;     /* see net.h */
    const char *log_level;
    const char *log_driver;      /* of containers that name none */
    const char *const *log_opts; /* "max-size=10m" */
    size_t n_log_opts;
    const char *registry_config; /* Docker's settings: a folder */
    struct sw_opt_list registry_mirrors;
    struct sw_opt_list insecure_registries;
    int64_t build_cache;       /* bytes that builds leave for the next ones; 0: see build.h */
    struct sw_opt_list labels; /* of the engine: "name=value" */
    struct ctr_defaults containers;
    struct net_defaults networks;
    const char *const *warnings; /* for "docker info" */
    size_t n_warnings;
};

int agent_new(struct agent **out, uv_loop_t *loop, const struct agent_options *o,
              struct sw_err *err);
/** agent_stop() - end this process' part; containers, networks and the manager live on. */
void agent_stop(struct agent *a);
/** agent_renew() - read certificates again. */
void agent_renew(struct agent *a);
void agent_free(struct agent *a); /* after the loop has ended */

#endif
