/* SPDX-License-Identifier: Apache-2.0
 * net_priv.h - the loop half of agent/net.
 *
 *   net.c             lifetime, identity and the repair timer
 *   net_table.c       tables from the managers
 *   net_flush.c       sending their changes to the kernel
 *   net_applied.c     finding out when they are in effect
 *   net_reset.c       resetting the connections to nodes that are down
 *   net_save.c        saving them, for a start without managers
 *   net_cont.c        containers: waiting for tables, attach, adopt, detach
 *   net_announce.c    waiting until other nodes know a new container
 *   net_connect.c     connecting and disconnecting running containers
 *   local.c           local networks
 *   local_config.c    config-only networks
 *   local_instance.c  local networks with the scope "swarm"
 *   net_readopt.c     containers of the last swarmd; leaving the swarm
 *   net_netd.c        starting and supervising swarm-netd
 *   net_tell.c        sending it sockets, TAP queues and resolvers
 *   net_tell_table.c  sending it the changes of tables
 *   net_tell_keys.c   sending it epochs and peers
 *   net_watch.c       monitoring nftables for changes by other software
 *   net_problem.c     reporting what does not work
 *   net_paths.c       "swarm node ping", and reporting broken paths to other nodes
 *   net_ports.c       reporting conflicts of published ports
 *   net_https.c       the ingress table and the filter for the HTTPS proxy
 *   net_job.c         one job at a time on a worker thread */
#ifndef SWARM_AGENT_NET_NET_PRIV_H
#define SWARM_AGENT_NET_NET_PRIV_H

#include <uv.h>

#include "agent/net/kernel/kern.h"
#include "agent/net/kernel_limits.h"
#include "agent/net/local.h"
#include "agent/net/model/replica.h"
#include "agent/net/net.h"
#include "agent/net/net_https.h"
#include "agent/net/net_watchdog.h"
#include "agent/net/netd/netd_client.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/io/helper.h"
#include "common/io/timer.h"

/* ---------------------------------------------------------------------------------------- jobs */

struct net_job;
typedef void (*net_job_fn)(struct net_job *j);

/* Embedded first in what a job needs; comes from sw_calloc() and is freed after its done(). */
struct net_job {
    struct sw_list link;
    struct net *net;
    net_job_fn run;      /* on the pool: may use net->kern and the job, nothing else */
    net_job_fn done;     /* on the loop */
    const char *failure; /* if set, a negative result goes to net_failed() before done() */
    struct sw_err err;
    int result;
};
/** net_job_submit() - take over @j; NULL for a job without data. @run and @done may be NULL. */
void net_job_submit(struct net *net, struct net_job *j, net_job_fn run, net_job_fn done);

/* -------------------------------------------------------------------------------------- tables */

struct net_table {
    uint64_t key;
    struct replica *replica;      /* owned */
    Swarm__V1__NetworkTable *msg; /* the replica's settings, without entries */
    struct sw_list to_netd;       /* in net_netd.tables while netd has not been sent everything */
    bool copying;                 /* the replica is receiving a complete copy */
    bool creating;                /* local_instance.c: containers have to wait for it */
    bool unlisted;    /* the leader no longer lists it; it is kept until its tasks have ended */
    bool tap_told;    /* this netd has the TAP queues */
    bool tap_job;     /* they are being opened */
    uint32_t tap_mtu; /* what it was told of them */
    uint32_t tap_vni;
    uint32_t mtu; /* of the containers' interfaces, once in force; 0 before */
};

/* ---------------------------------------------------------------------------------- containers */

enum net_cont_state {
    CONT_WAITING,   /* for tables */
    CONT_ATTACHING, /* job under way */
    CONT_ATTACHED,
    CONT_LEAVING, /* detached by the caller: no more callbacks, job to come or under way */
    CONT_STATES
};

struct net_announcement { /* net_announce.c */
    uint64_t number;      /* 0: not yet decided */
    uint64_t until_ms;    /* loop time until which the answer is awaited */
};

struct net_cont {
    struct net *net;
    enum net_cont_state state;
    struct net_attach a; /* from net_spec_copy() */
    int ns;              /* owned until the attach job has it; -1 afterwards */
    bool adopt;
    uint64_t deadline_ms; /* loop time */
    struct net_announcement announcement;
    net_attach_cb cb;
    void *cb_arg;
    struct net_result *result; /* owned */
    bool resolver_told;        /* this netd has its sockets */
    bool resolver_job;
    uint64_t node_servers; /* a hash of the node's name servers that netd was sent; 0: none */
    int dns[NETD_DNS_FDS]; /* sockets not yet passed to netd; -1: none */
};

/* ----------------------------------------------------------------------------------------- netd */

#define NET_NETD_PIECES 4 /* pieces of tables that netd may not have answered yet */

struct net_netd {
    struct netd_client *client; /* NULL: no netd wanted */
    bool up;
    bool libraries_checked; /* by net_netd_upgrade() */
    uint32_t workers;
    struct sw_list tables;            /* struct net_table, waiting to be sent */
    uint64_t pieces[NET_NETD_PIECES]; /* the networks of the unanswered pieces, oldest first */
    size_t n_pieces;
    struct sw_timer send;      /* sends the next pieces in a later turn of the loop */
    struct sw_timer retry;     /* netd has refused a table or the keys */
    struct replica *keys;      /* owned; NULL: none yet */
    bool keys_copying;         /* a complete copy of @keys is unfinished */
    bool report_installed;     /* call on_epoch_installed when netd has all peers */
    unsigned checks_down;      /* consecutive checks of the watchdog without a connection */
    unsigned checks_up;        /* consecutive checks with one */
    unsigned crashes;          /* since a process last stayed up */
    char last_crash[64];       /* how the last of them ended */
    struct net_data_key *made; /* start keys of this netd */
    size_t n_made;
    size_t making;      /* requests under way */
    size_t telling;     /* peers and epochs that netd has not taken yet */
    struct sw_strs dns; /* containers that this netd had when it greeted */
    bool has_udp;       /* it has its data path sockets, */
    char udp_addr[64];  /* for this address and port */
    uint32_t udp_port;
    struct sw_err sockets_error; /* of the last attempt; code 0: none */
    unsigned checks_no_sockets;  /* consecutive watchdog checks with that error */
    struct sw_timer sockets_retry;
    struct sw_ip nat_addr; /* where peers see this node; empty unless it is behind NAT */
    uint64_t round;        /* +1 with each greeting: descriptors made for an older one are stale */
    struct sw_helper *process;      /* the child of this swarmd; NULL: none */
    struct sw_restart restart;      /* starts a process unless one has answered by then */
    struct sw_timer watchdog_timer; /* runs the watchdog */
    struct net_watchdog watchdog;
};

/* ---------------------------------------------------------------------------------------- whole */

struct net_applied {
    void (*done)(void *arg); /* NULL: nobody waits */
    void *arg;
    unsigned fences; /* empty jobs that are not done yet */
};

struct net_reset {
    struct sw_map nodes;    /* the entries of @changes by node */
    struct sw_list changes; /* of nodes, which the kernel half has not been told yet */
    int64_t changes_ns;     /* monotonic time at which the first of them is due, or earlier */
    int64_t kernel_ns;      /* kern_reset_due_ns() after the last job */
    struct sw_timer timer;
    bool running; /* a job is under way */
};

struct net_listeners {      /* net_ports.c */
    struct bindings active; /* the reservations to report, copied from the kernel half */
    uint64_t version;       /* of that copy */
    struct sw_timer timer;
    bool checking; /* a job is under way */
};

struct net_readopt; /* net_readopt.c: a readopt under way */

struct net {
    uv_loop_t *loop;
    struct net_callbacks cb;
    char *run_dir;
    char *netd_path;
    char *netd_user; /* NULL: as swarmd itself */
    char *data_addr; /* NULL: no identity yet */
    uint16_t data_port;
    uint64_t node_key;
    struct sw_id node_id;
    struct sw_ip data_ip;
    struct kern *kern; /* belongs to the running job */
    struct sw_list jobs;
    struct net_job *running;
    struct sw_timer flush;        /* changes that came together go together */
    struct sw_timer repair;       /* something could not be put into the kernel */
    struct sw_timer wait;         /* while containers wait for tables */
    struct sw_timer save;         /* tables to disk, rarely */
    struct sw_timer guard;        /* look after the host's firewall */
    struct sw_timer resolv;       /* while containers use the node's name servers */
    uint64_t guard_ms;            /* loop time of the last firewall check */
    uv_poll_t *watch;             /* netlink notifications of nftables changes; NULL: none */
    uv_poll_t *watch_rules;       /* likewise, of routing rules */
    struct sw_timer delete_links; /* detached containers may have left links */
    struct sw_backoff repair_pause;
    const char *firewall; /* for NodeFirewall.name; static; NULL: not checked yet */
    bool guard_soon;      /* the guard timer was moved forward */
    bool flushing;        /* a flush job is under way */
    bool adopted;         /* net_readopt() was called: the kernel may be changed */
    bool identity_new;
    bool data_addr_found;  /* on an interface, when the identity was last applied */
    bool saving;           /* a save job is under way */
    bool kernel_problems;  /* net_problem_kernel() has set some; belongs to the running job */
    struct sw_map tables;  /* key -> struct net_table */
    struct sw_map copies;  /* key -> struct replica, of networks without a first complete copy */
    struct sw_map silent;  /* the set of keys of unreachable nodes */
    struct sw_map no_path; /* those of them that are only KERN_NO_PATH */
    struct sw_map silent_changed; /* the set of nodes whose state the kernel does not have yet */
    struct sw_map configs;        /* key -> Swarm__V1__NetworkTable, of config-only networks */
    struct sw_map port_conflicts; /* key -> Swarm__V1__NetworkService: net_ports.c */
    char *save_dir;
    char *sysctl_dir;
    struct kernel_limits limits; /* what the kernel's limits were last checked against */
    uint64_t ingress_subnets;    /* a hash of those that were last checked for conflicts */
    struct sw_map conts;         /* id -> struct net_cont */
    struct sw_list changes;      /* struct change_job, waiting for the managers */
    struct net_readopt *readopt; /* NULL: not under way */
    struct net_netd netd;
    struct net_applied applied;
    struct net_reset reset;
    struct net_listeners listeners;
    const struct net_ingress_watch *ingress_watches[NET_WATCHERS]; /* NULL: none */
    bool synced; /* the kernel has had the complete tables of a leader */
    uint64_t netd_starts;
    uint64_t announcements;
    uint64_t failures;
    uint64_t stat_netlink, stat_nft; /* copied from kern after each job */
    bool closing;
    unsigned closes; /* pending close callbacks */
    void (*freed)(void *arg);
    void *freed_arg;
};

/* net.c */
void net_failed(struct net *net, const char *what, const struct sw_err *err);
void net_idle(struct net *net); /* after each job: is this the end? */

/* net_table.c */
/** net_table_add() - take over @replica, which has settings. */
void net_table_add(struct net *net, struct replica *replica);
/** net_table_is_usable() - false for an overlay's table while the node has no data path address.
 */
bool net_table_is_usable(const struct net *net, const struct net_table *t);
bool net_has_table(const struct net *net, uint64_t key);
const struct net_table *net_table_ingress(const struct net *net); /* NULL: none */
void net_table_drop(struct net *net, struct net_table *t);
/** net_table_release() - a container that was attached as @a is gone. */
void net_table_release(struct net *net, const struct net_attach *a);
/** net_table_sweep() - remove the unlisted networks that no task uses or whose VNI was reused. */
void net_table_sweep(struct net *net);
/** net_table_drop_copies() - forget the unfinished first copies of all networks. */
void net_table_drop_copies(struct net *net);

/* net_flush.c */
void net_flush_now(struct net *net); /* submit what waits, if the kernel may be changed */
void net_flush_soon(struct net *net);
void net_flush_fire(void *arg);        /* the flush timer */
void net_flush_again(struct net *net); /* send the kernel a complete copy of every table */
/** net_node_silent() - exclude a node's endpoints from load balancing, or include them again. */
void net_node_silent(struct net *net, uint64_t node, enum kern_reach reach);

/* net_https.c */
/** net_https_flushed() - the kernel has been given @encoded, a NetworkTableDiff of @t. */
void net_https_flushed(const struct net *net, const struct net_table *t,
                       const struct sw_buf *encoded);
/** net_https_silent() - call on_silent() of each struct net_ingress_watch, inside this call. */
void net_https_silent(const struct net *net, uint64_t node, bool silent);
/** net_https_synced() - likewise for on_synced(). */
void net_https_synced(const struct net *net);

/* net_applied.c */
void net_applied_check(struct net *net); /* call when netd has answered a piece or is gone */
void net_applied_again(struct net *net); /* call after a repair */

/* net_reset.c */
void net_reset_init(struct net *net);
/** net_reset_node() - swarm-netd has found a node silent, or has heard from it again. */
void net_reset_node(struct net *net, uint64_t key, bool silent);
void net_reset_after_job(struct net *net); /* call between two jobs: it reads net->kern */
void net_reset_forget(struct net *net);    /* forget all nodes and stop the timer */

/* net_problem.c */
/** net_problem_table() - a table of network @key was rejected because of @err; NULL: accepted. */
void net_problem_table(uint64_t key, const struct sw_err *err);
/** net_problem_netd_table() - the same for a table that swarm-netd was sent. */
void net_problem_netd_table(uint64_t key, const struct sw_err *err);
/** net_problem_kernel() - report what is still not in the kernel because of @err. If @err is NULL,
 * only clear the problems that are solved. Call it from a job. */
void net_problem_kernel(struct net *net, const struct sw_err *err);
void net_problem_forget(uint64_t key);  /* the network was removed */
void net_problem_netd(struct net *net); /* call at every check of the watchdog */
/** net_problem_netd_exited() - swarm-netd has exited with @status, or was killed by @signo. */
void net_problem_netd_exited(struct net *net, int64_t status, int signo);
/** net_problem_limits() - check the kernel's limits if the tables need more or less than at the
 * last check, and the ingress subnets if they have changed. With @always, check both. */
void net_problem_limits(struct net *net, bool always);

/* net_ports.c */
void net_ports_load(struct net *net);      /* call after net_save_load(), before the first job */
void net_ports_after_job(struct net *net); /* call between two jobs: it reads net->kern */
void net_ports_fire(void *arg);            /* the callback of net_listeners.timer */
/** net_ports_explain() - if @a was refused with @err because of a port of the routing mesh, add the
 * service's name to the message. */
void net_ports_explain(const struct net *net, const struct net_attach *a, struct sw_err *err);
/** net_ports_check_diff() - update the problem after the difference @d was applied to the ingress network. */
void net_ports_check_diff(struct net *net, const Swarm__V1__NetworkTableDiff *d);
void net_ports_check_all(struct net *net);   /* the same for all services */
void net_ports_check_again(struct net *net); /* a container may have come or gone */
void net_ports_forget(struct net *net);      /* the ingress network is gone */

/* net_cont.c */
/** net_cont_add() - net_attach() or one of net_readopt() */
[[nodiscard]] int net_cont_add(struct net *net, const struct net_attach *a, bool adopt,
                               net_attach_cb cb, void *arg, struct sw_err *err);
void net_cont_poll(struct net *net); /* tables arrived, time passed */
void net_cont_wait_fire(void *arg);  /* the wait timer */
/** net_cont_delete_links_fire() - the callback of the timer delete_links. */
void net_cont_delete_links_fire(void *arg);
/** net_cont_fail_on() - fail the containers that wait for network @key, because of @err. */
void net_cont_fail_on(struct net *net, uint64_t key, const struct sw_err *err);
void net_cont_close_all(struct net *net);
void net_cont_free(struct net_cont *c);

/* net_announce.c */
/** net_announce_is_done() - for a container that waits to be attached as @a, and has all its tables.
 * The first call with @an, which starts zeroed, asks the leader if necessary.
 * @before: the container's present configuration; NULL if it is new.
 * Return: whether the container may be attached. */
bool net_announce_is_done(struct net *net, struct net_announcement *an, const struct net_attach *a,
                          const struct net_attach *before);

/* net_netd.c */
[[nodiscard]] int net_netd_start(struct net *net, struct sw_err *err);
void net_netd_close(struct net *net);
void net_netd_free(struct net *net);
void net_netd_end(struct net *net); /* make the program exit; a new one is started */
void net_netd_identity(struct net *net);
void net_tell_sockets_fire(void *arg); /* the callback of net_netd.sockets_retry */
/** net_netd_keys() - make missing start keys, send the peers, and report the result. */
void net_netd_keys(struct net *net);
void net_netd_table(struct net *net, struct net_table *t);
/** net_netd_wait_for_taps() - for the done() of a job that has attached @a. A TAP without queues
 * drops the container's first packets. If queues are still being opened, done() is called again
 * afterwards. Return: true in that case. */
bool net_netd_wait_for_taps(struct net_job *j, const struct net_attach *a);
void net_netd_table_gone(struct net *net, uint64_t key);
void net_netd_dns(struct net *net, struct net_cont *c);
/* resend its settings; netd keeps the sockets */
void net_netd_dns_again(struct net *net, struct net_cont *c);
void net_netd_dns_gone(struct net *net, const char *id);
void net_resolv_fire(void *arg);      /* the resolv timer */
void net_netd_sweep(struct net *net); /* remove what the greeting listed and nobody wants */

/* net_tell.c */
/** net_tell_all() - it greeted: say everything again, pass descriptors where it has none. */
void net_tell_all(struct net *net, const Swarm__V1__NetdHelloReply *hello);
void net_tell_forget_keys(struct net *net); /* wipes the epochs' secrets */

/** net_tell() - send one request to swarm-netd. @what is a static string for the log. A request
 * that is lost with the connection is not reported, because the whole state is sent again after
 * reconnecting. */
void net_tell(struct net *net, Swarm__V1__NetdRequest *q, const int *fds, size_t n_fds,
              const char *what);

/* net_tell_table.c */
/** net_tell_table() - send what netd does not have of @t, now or when it has answered enough. */
void net_tell_table(struct net *net, struct net_table *t);
/** net_tell_more_soon() - continue with tables and peers in the next turn of the loop. */
void net_tell_more_soon(struct net *net);
/** net_tell_retry_later() - a request failed with @err. Return: false if the connection was lost;
 * everything is then sent again after the next greeting. */
bool net_tell_retry_later(struct net *net, const struct sw_err *err);
void net_tell_send_fire(void *arg);  /* the timer net_netd.send */
void net_tell_retry_fire(void *arg); /* the timer net_netd.retry */

/* net_tell_keys.c */
/** net_tell_add_key() - remember a start key that netd has. */
void net_tell_add_key(struct net *net, const Swarm__V1__NetdEpochReply *e);
/** net_tell_more_peers() - send the next changed peers, unless a request is unanswered. */
void net_tell_more_peers(struct net *net);

/* net_watch.c */
#define NET_WATCH_BUF 65536
void net_watch_start(struct net *net);
void net_watch_after_job(struct net *net);
void net_watch_close(struct net *net);
void net_watch_fire(void *arg); /* the guard timer */

/* local.c */
/** net_local_resolve() - fill in the keys of the local networks that @a refers to, and start to create
 * those with the scope "swarm". Return: 0; SW_E_NOT_FOUND; SW_E_FORBIDDEN for a network that cannot
 * be attached to; SW_E_INVALID for a static address on a network without a configured subnet; the
 * errors of net_local_create(). */
[[nodiscard]] int net_local_resolve(struct net *net, struct net_attach *a, struct sw_err *err);
/** net_local_changed() - send the DNS names of the local networks of @a to netd again. */
void net_local_changed(struct net *net, const struct net_attach *a);
struct net_local_names { /* a local network's table with its current endpoints */
    Swarm__V1__NetworkTable table;
    Swarm__V1__NetworkEndpoint *all;
    struct net_local_alias *ids;
};
/** net_local_names() - build the table that netd answers DNS queries from. Release @out with
 * net_local_names_fini(). */
void net_local_names(const struct net *net, const struct net_table *t, struct net_local_names *out);
void net_local_names_fini(struct net_local_names *n);

/* local_config.c */
/** net_config_create(), net_config_remove() - net_local_create() and net_local_remove() for a
 * config-only network. @t has its key and ID. */
[[nodiscard]] int net_config_create(struct net *net, Swarm__V1__NetworkTable *t, net_local_cb done,
                                    void *arg, struct sw_err *err);
[[nodiscard]] int net_config_remove(struct net *net, const Swarm__V1__NetworkTable *t,
                                    net_local_cb done, void *arg, struct sw_err *err);
/** net_config_apply() - give the requested network @t the settings of the config-only network that
 * it names. Return: 0; SW_E_NOT_FOUND; SW_E_FORBIDDEN if it has settings of its own. */
[[nodiscard]] int net_config_apply(const struct net *net, Swarm__V1__NetworkTable *t,
                                   struct sw_err *err);
void net_config_load(struct net *net); /* damaged files are logged and left in place */
void net_config_free_all(struct net *net);

/* local_instance.c */
/** net_instance_get() - find this node's instance of @n, or start to create it. It is removed again
 * unless a container refers to @key by the next turn of the loop. Return: as net_local_create(). */
[[nodiscard]] int net_instance_get(struct net *net, const Swarm__V1__Network *n, uint64_t *key,
                                   struct sw_err *err);
void net_instance_sweep(struct net *net);      /* remove the unused ones; from the wait timer */
void net_instance_sweep_soon(struct net *net); /* one may have become unused */

/* net_standalone.c */
/** net_standalone_changed() - @a was added, changed or removed. If it is a standalone container on
 * an overlay network, call on_description. */
void net_standalone_changed(const struct net *net, const struct net_attach *a);
/** net_standalone_admit() - check that the node's description has room for the endpoints of @a,
 * which replace any that the container has. Return: 0; SW_E_EXHAUSTED. */
[[nodiscard]] int net_standalone_admit(const struct net *net, const struct net_attach *a,
                                       struct sw_err *err);
/** net_standalone_resolve() - fill in the network keys and addresses that the managers have
 * assigned to @a. Return: whether all of its attachments are resolved. */
bool net_standalone_resolve(const struct net *net, const struct net_attach *a);

/* net_connect.c */
/** net_change_of() - the requested configuration of a container whose net_change() is waiting for
 * the managers, or NULL. */
const struct net_attach *net_change_of(const struct net *net, const char *container_id);
bool net_change_is_pending(const struct net *net); /* of any container, waiting or as a job */
void net_change_check(struct net *net); /* call when tables arrive or the wait timer fires */
/** net_change_announced() - the leader has answered the announcement @number. */
void net_change_announced(struct net *net, uint64_t number);
bool net_change_refused(struct net *net, const char *container_id, const struct sw_err *why);
void net_change_end(struct net *net); /* cancel all waiting changes */
struct net_result *net_result_copy(const struct net_result *r);
void net_result_free(struct net_result *r);

/* net_spec.c */
/** net_spec_copy() - copy all texts and lists, but not the descriptor. */
void net_spec_copy(struct net_attach *to, const struct net_attach *from);
void net_spec_free(struct net_attach *a);

/* net_save.c */
void net_save_soon(struct net *net);
void net_save_remove(struct net *net, uint64_t key);
/** net_save_close() - submit a job that saves what is pending and compacts every journal. */
void net_save_close(struct net *net);
/** net_save_load() - add every saved table. Damaged ones are removed. */
void net_save_load(struct net *net);
void net_save_fire(void *arg); /* the save timer */

#endif
