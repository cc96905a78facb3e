/* SPDX-License-Identifier: Apache-2.0
 * ctr_priv.h - what the files of ctr.h share. Private to the folder. */
#ifndef SWARM_AGENT_CONTAINER_CTR_PRIV_H
#define SWARM_AGENT_CONTAINER_CTR_PRIV_H

#include "agent/container/ctr.h"
#include "agent/container/record.h"
#include "agent/container/volume_servers.h"
#include "agent/event/event.h"
#include "agent/image/image.h"
#include "agent/net/net.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/io/timer.h"

struct ctr {
    struct sw_list link; /* boxes.list */
    struct ctr_table *all;
    const struct ctr_ops *ops; /* never NULL */
    void *arg;
    Swarm__V1__ContainerRecord *record; /* its row, once it has one */
    char id[CONTAINER_ID_CHARS + 1];
    enum ctr_stage stage;
    struct container *container; /* NULL: none, or forgotten */
    bool fetched;                /* the image was asked for from other nodes */
    bool has_files;              /* the owner was asked for them and holds them */
    bool stopping;               /* the order is to stop */
    bool detached;               /* its network is taken away, or being taken */
    bool unattached;             /* prepared without a network: that comes with the start */
    bool starting;               /* it is being attached inside the order to start */
    bool again;                  /* ctr_reset(): made of its files, with the ports it had */
    bool attach_open;            /* net_attach()'s callback has not come yet */
    bool leaving;                /* ctr_remove() was called */
    bool remove_open;            /* container_remove()'s callback has not come yet */
    bool freed;                  /* only those callbacks are waited for */
    int64_t grace_ms;
    int pid;
    int64_t created_ns, started_ns, finished_ns;
    struct container_exit exit;
    struct sw_timer answer; /* an answer that may not be given inside the order */
    struct sw_timer drain;  /* between leaving discovery and the stop signal */
    bool pending;           /* @op waits for it */
    bool untold;            /* ... and was given by restart.c */
    enum ctr_op op;
    int result;
    struct sw_err err;                /* the last one */
    struct ctr_fetch *fetch;          /* of its image; NULL: none is under way */
    struct servers *servers;          /* of its volumes; NULL: none is named */
    struct ctr_health *health;        /* NULL: no health check */
    struct ctr_restart *restart;      /* NULL: it was never started again */
    struct ctr_rejoin *rejoin;        /* NULL: nothing is wrong with its network */
    struct ctr_log_forwarder *sender; /* NULL: its log does not leave the node, or did not yet */
    struct sw_list clients;           /* struct ctr_client */
    struct sw_list waiting;           /* struct ctr_wait */
    struct sw_list joins;             /* struct ctr_connect */
    bool joining;                     /* net_change()'s callback has not come yet */
    /* adoption */
    bool claimed;
    bool finding;  /* ctr_table_start() is not done */
    bool settled;  /* ... but it has told what it is */
    bool net_lost; /* its network could not be taken over */
    bool net_kept; /* net_readopt() was told of it */
};

struct ctr_table {
    struct ctr_table_options o;
    char *data_dir, *hostname;
    Swarm__V1__LogDriver *log_driver; /* NULL: json-file */
    char *logger;                     /* the program; NULL: no log leaves the node */
    sqlite3 *file;
    struct records records;
    bool incomplete; /* rows can't be read: nothing may be swept */
    struct sw_list list;
    struct sw_map by_id;       /* those that have one */
    struct adoption *adoption; /* ctr_table_start() is not done */
};

static inline const Swarm__V1__ContainerConfig *ctr_spec(const struct ctr *ctr)
{
    return ctr->record->spec;
}

/* ctr.c */
/** ctr_from_record() - one of before, as its row has it. @r: owned. Return: NULL when memory is gone. */
struct ctr *ctr_from_record(struct ctr_table *all, const char *id, Swarm__V1__ContainerRecord *r);
/** ctr_set_id() - this is its id, once and for all. Copied. Return: 0; -ENOMEM. */
int ctr_set_id(struct ctr *ctr, const char *id);
void ctr_free(struct ctr *ctr);
/** ctr_answer() - to @op, in a later turn. @err: NULL: it is done. Copied. */
void ctr_answer(struct ctr *ctr, enum ctr_op op, const struct sw_err *err);
/** ctr_save() - its row. Return: 0; < 0: the disk is full, say. */
int ctr_save(struct ctr *ctr);
/** ctr_created_at() - when the container in @bundle was made: its specification is written once, so
 * this is the same after a restart. Return: ns, 0: there is none. */
int64_t ctr_created_at(const char *bundle);

/* ops.c: the orders but for the first, and the end of a process. */
/** ctr_launch() - the container, whose network is there. */
void ctr_launch(struct ctr *ctr);
/** ctr_enable_restart() - it runs: from now on its node starts it again, as its specification wants it. */
void ctr_enable_restart(struct ctr *ctr);
/** ctr_launch_failed() - nothing of it runs: its network goes, its files stay. */
void ctr_launch_failed(struct ctr *ctr, const struct sw_err *err);
void ctr_set_start_failure_code(struct ctr *ctr);
/** ctr_stop_now() - no order is open any more: stop what there is. */
void ctr_stop_now(struct ctr *ctr);
void ctr_ended(struct ctr *ctr, const struct container_exit *exit);

/* prepare.c */
extern const struct container_events ctr_container_events;
struct spec;
/** ctr_make_volumes() - the folders that its mounts need. */
int ctr_make_volumes(const struct ctr *ctr, const struct spec *s, struct sw_err *err);
void ctr_drop_files(struct ctr *ctr);
void ctr_drop_fetch(struct ctr *ctr);
/** ctr_fail() - the order to prepare, or to start with @ctr->starting, failed or was given up. */
void ctr_fail(struct ctr *ctr, const struct sw_err *err);

/* attach.c */
struct ctr_attach { /* what net wants to know; arrays are sw_free()d by ctr_attach_fini() */
    struct net_attach a;
    struct net_attachment *nets;
    struct net_port *ports;
    const char **hosts; /* those of the specification, and the next ones */
    char **lines;
};
int ctr_attach_spec(const struct ctr *ctr, struct ctr_attach *out);
/** ctr_attach_current() - the same, with the ports that were chosen back then. */
int ctr_attach_current(struct ctr *ctr, struct ctr_attach *out);
void ctr_attach_fini(struct ctr_attach *a);
/** ctr_attach_as() - of one that lives, as if it had the specification @s. */
int ctr_attach_as(struct ctr *ctr, const Swarm__V1__ContainerConfig *s, struct ctr_attach *out);
/** ctr_attach() - the answer is to the order under way, as of ctr_fail(). */
void ctr_attach(struct ctr *ctr);
/** ctr_save_ports() - those of @n in its row: the next node agent must take over the same. */
void ctr_save_ports(struct ctr *ctr, const struct net_result *n);
/** ctr_has_no_interfaces() - it has no interfaces of ours: nothing to attach or to take over. */
bool ctr_has_no_interfaces(const struct ctr *ctr);
/** ctr_shares_network() - it is in that of another container. */
bool ctr_shares_network(const struct ctr *ctr);

/* health.c: probe loop of a running container. What it found stays until ctr_health_free(). */
void ctr_health_start(struct ctr *ctr);
void ctr_health_stop(struct ctr *ctr);
void ctr_health_free(struct ctr *ctr);
void ctr_health_get_info(const struct ctr *ctr, struct ctr_info *out);

/* router.c */
bool ctr_is_router(const Swarm__V1__ContainerConfig *s);

/* share.c */
/** ctr_join_namespaces() - the namespaces that it shares with containers which run now. */
int ctr_join_namespaces(const struct ctr *ctr, struct container_spec *c, struct sw_err *err);
/** ctr_network_owner() - whose network it shares, as ctr_shares_network() says; NULL: that is gone. */
const struct ctr *ctr_network_owner(const struct ctr *ctr);
/** ctr_read_shared_file() - of the container whose network it shares: "hosts". Return: sw_free(); NULL. */
char *ctr_read_shared_file(const struct ctr *ctr, const char *name);
/** ctr_transfer_volumes() - before its files go: those without a name that others have, too. */
void ctr_transfer_volumes(const struct ctr *ctr);
/** ctr_find_volumes() - after a restart: those that moved before that was written down. */
void ctr_find_volumes(struct ctr *ctr);

/* client.c */
/** ctr_clients_notify() - @c: about to start; NULL: @ctr ends. */
void ctr_clients_notify(struct ctr *ctr, struct container *c);

/* wait.c */
/** ctr_wake() - it has ended, or it is @removed, or forgotten (@code -1). */
void ctr_wake(struct ctr *ctr, bool removed, int code);

/* restart.c: its node starts it again. */
/** ctr_restart_ended() - its process has. @found: while no agent was there, or after a halt. */
void ctr_restart_ended(struct ctr *ctr, bool found);
/** ctr_restart_in_progress() - the orders to prepare and to start are its own. */
bool ctr_restart_in_progress(const struct ctr *ctr);
void ctr_restart_answered(struct ctr *ctr, enum ctr_op op, const struct sw_err *err);
void ctr_restart_stop(struct ctr *ctr);
void ctr_restart_get_info(const struct ctr *ctr, struct ctr_info *out);
/** ctr_restart_reset() - its owner starts it: what came before does not count. */
void ctr_restart_reset(struct ctr *ctr);
void ctr_restart_free(struct ctr *ctr);

/* rejoin.c: a network for a living container whose own was lost. */
void ctr_rejoin_start(struct ctr *ctr);
void ctr_rejoin_stop(struct ctr *ctr);

/* log_forward.c: a log that leaves the node. Without such a driver they do nothing. */
/** ctr_log_forward_prepare() - what is said of it there, into its bundle. Return: 0, -errno. */
int ctr_log_forward_prepare(const struct ctr *ctr, const struct spec *spec,
                            const struct image_config *image, struct sw_err *err);
void ctr_log_forward_start(struct ctr *ctr); /* it runs */
/** ctr_log_forward_found() - after a restart of the node agent: it runs, or has ended meanwhile. */
void ctr_log_forward_found(struct ctr *ctr);
/** ctr_log_forward_rest() - it has ended and shall be removed. Return: true: @then is called in a moment;
 * false: there is nothing to wait for. */
bool ctr_log_forward_rest(struct ctr *ctr, void (*then)(struct ctr *ctr));
void ctr_log_forward_free(struct ctr *ctr);

/* events.c: events */
/** ctr_emit_action() - "create", "start", ... */
void ctr_emit_action(const struct ctr *ctr, const char *action);
void ctr_emit_stop_signal(const struct ctr *ctr); /* it was sent its stop signal */
void ctr_emit_die(const struct ctr *ctr);         /* as b->exit tells; nothing when it never ran */
/** ctr_emit_network_events() - its networks are there; or it leaves them: before they go. */
void ctr_emit_network_events(const struct ctr *ctr, bool joined);

void ctr_emit_network_event(const struct ctr *ctr, bool joined, const struct ctr_network *n);

/* links.c */
/** ctr_links_check() - can it start with its links? Return: 0; SW_E_NOT_FOUND; SW_E_INTERNAL. */
int ctr_links_check(const struct ctr *ctr, struct sw_err *err);
/** ctr_links_env() - append the variables that tell @ctr of those it is linked to. */
void ctr_links_env(const struct ctr *ctr, struct sw_strs *out);
/** ctr_has_links() - on the node's bridge. */
bool ctr_has_links(const Swarm__V1__ContainerConfig *s);
/** ctr_links_add() - to the lines of @out's hosts file. Return: 0; -ENOMEM. */
int ctr_links_add(const struct ctr *ctr, const Swarm__V1__ContainerConfig *s,
                  struct ctr_attach *out);

/* join.c */
void ctr_connects_cancel(struct ctr *ctr); /* @ctr is being freed */

/* adopt.c */
/** ctr_settled() - it has told what it is. */
void ctr_settled(struct ctr *ctr);
void adoption_free(struct ctr_table *all);

#endif
