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
    bool again;                  /* ctr_revive(): made of its files, with the ports it had */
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
    bool pending;           /* @order waits for it */
    bool untold;            /* ... and was given by restart.c */
    enum ctr_op order;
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
    struct sw_list joins;             /* struct ctr_join */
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

static inline const Swarm__V1__ContainerConfig *ctr_spec(const struct ctr *b)
{
    return b->record->spec;
}

/* ctr.c */
/** ctr_known() - one of before, as its row has it. @r: owned. Return: NULL when memory is gone. */
struct ctr *ctr_known(struct ctr_table *all, const char *id, Swarm__V1__ContainerRecord *r);
/** ctr_identify() - this is its id, once and for all. Copied. Return: 0; -ENOMEM. */
int ctr_identify(struct ctr *b, const char *id);
void ctr_free(struct ctr *b);
/** ctr_answer() - to @order, in a later turn. @err: NULL: it is done. Copied. */
void ctr_answer(struct ctr *b, enum ctr_op order, const struct sw_err *err);
/** ctr_save() - its row. Return: 0; < 0: the disk is full, say. */
int ctr_save(struct ctr *b);
/** ctr_created_at() - when the container in @bundle was made: its specification is written once, so
 * this is the same after a restart. Return: ns, 0: there is none. */
int64_t ctr_created_at(const char *bundle);

/* ops.c: the orders but for the first, and the end of a process. */
/** ctr_launch() - the container, whose network is there. */
void ctr_launch(struct ctr *b);
/** ctr_keep_on() - it runs: from now on its node starts it again, as its specification wants it. */
void ctr_keep_on(struct ctr *b);
/** ctr_launch_failed() - nothing of it runs: its network goes, its files stay. */
void ctr_launch_failed(struct ctr *b, const struct sw_err *err);
void ctr_not_started(struct ctr *b);
/** ctr_stop_now() - no order is open any more: stop what there is. */
void ctr_stop_now(struct ctr *b);
void ctr_ended(struct ctr *b, const struct container_exit *exit);

/* prepare.c */
extern const struct container_events ctr_container_events;
struct spec;
/** ctr_make_volumes() - the folders that its mounts need. */
int ctr_make_volumes(const struct ctr *b, const struct spec *s, struct sw_err *err);
void ctr_drop_files(struct ctr *b);
void ctr_drop_fetch(struct ctr *b);
/** ctr_give_up() - the order to prepare, or to start with @b->starting, failed or was given up. */
void ctr_give_up(struct ctr *b, const struct sw_err *err);

/* attach.c */
struct ctr_attach { /* what net wants to know; arrays are sw_free()d by ctr_attach_fini() */
    struct net_attach a;
    struct net_attachment *nets;
    struct net_port *ports;
    const char **hosts; /* those of the specification, and the next ones */
    char **lines;
};
int ctr_attach_spec(const struct ctr *b, struct ctr_attach *out);
/** ctr_attach_living() - the same, with the ports that were chosen back then. */
int ctr_attach_living(struct ctr *b, struct ctr_attach *out);
void ctr_attach_fini(struct ctr_attach *a);
/** ctr_attach_as() - of one that lives, as if it had the specification @s. */
int ctr_attach_as(struct ctr *b, const Swarm__V1__ContainerConfig *s, struct ctr_attach *out);
/** ctr_attach() - the answer is to the order under way, as of ctr_give_up(). */
void ctr_attach(struct ctr *b);
/** ctr_keep_ports() - those of @n in its row: the next node agent must take over the same. */
void ctr_keep_ports(struct ctr *b, const struct net_result *n);
/** ctr_is_apart() - it has no interfaces of ours: nothing to attach or to take over. */
bool ctr_is_apart(const struct ctr *b);
/** ctr_shares_network() - it is in that of another container. */
bool ctr_shares_network(const struct ctr *b);

/* health.c: probe loop of a running container. What it found stays until ctr_health_free(). */
void ctr_health_start(struct ctr *b);
void ctr_health_stop(struct ctr *b);
void ctr_health_free(struct ctr *b);
void ctr_health_get_info(const struct ctr *b, struct ctr_info *out);

/* router.c */
bool ctr_is_router(const Swarm__V1__ContainerConfig *s);

/* share.c */
/** ctr_join_others() - the namespaces that it shares with containers which run now. */
int ctr_join_others(const struct ctr *b, struct container_spec *c, struct sw_err *err);
/** ctr_network_of() - whose network it shares, as ctr_shares_network() says; NULL: that is gone. */
const struct ctr *ctr_network_of(const struct ctr *b);
/** ctr_other_file() - of the container whose network it shares: "hosts". Return: sw_free(); NULL. */
char *ctr_other_file(const struct ctr *b, const char *name);
/** ctr_leave_volumes() - before its files go: those without a name that others have, too. */
void ctr_leave_volumes(const struct ctr *b);
/** ctr_find_volumes() - after a restart: those that moved before that was written down. */
void ctr_find_volumes(struct ctr *b);

/* client.c */
/** ctr_clients_join() - @c: about to start; NULL: @b ends. */
void ctr_clients_join(struct ctr *b, struct container *c);

/* wait.c */
/** ctr_wake() - it has ended, or it is @removed, or forgotten (@code -1). */
void ctr_wake(struct ctr *b, bool removed, int code);

/* restart.c: its node starts it again. */
/** ctr_restart_ended() - its process has. @found: while no agent was there, or after a halt. */
void ctr_restart_ended(struct ctr *b, bool found);
/** ctr_restart_is_under_way() - the orders to prepare and to start are its own. */
bool ctr_restart_is_under_way(const struct ctr *b);
void ctr_restart_answered(struct ctr *b, enum ctr_op order, const struct sw_err *err);
void ctr_restart_stop(struct ctr *b);
void ctr_restart_get_info(const struct ctr *b, struct ctr_info *out);
/** ctr_restart_anew() - its owner starts it: what came before does not count. */
void ctr_restart_anew(struct ctr *b);
void ctr_restart_free(struct ctr *b);

/* rejoin.c: a network for a living container whose own was lost. */
void ctr_rejoin_start(struct ctr *b);
void ctr_rejoin_stop(struct ctr *b);

/* log_forward.c: a log that leaves the node. Without such a driver they do nothing. */
/** ctr_log_forward_prepare() - what is said of it there, into its bundle. Return: 0, -errno. */
int ctr_log_forward_prepare(const struct ctr *b, const struct spec *spec,
                            const struct image_config *image, struct sw_err *err);
void ctr_log_forward_start(struct ctr *b); /* it runs */
/** ctr_log_forward_found() - after a restart of the node agent: it runs, or has ended meanwhile. */
void ctr_log_forward_found(struct ctr *b);
/** ctr_log_forward_rest() - it has ended and shall be removed. Return: true: @then is called in a moment;
 * false: there is nothing to wait for. */
bool ctr_log_forward_rest(struct ctr *b, void (*then)(struct ctr *b));
void ctr_log_forward_free(struct ctr *b);

/* events.c: events */
/** ctr_happened() - "create", "start", ... */
void ctr_happened(const struct ctr *b, const char *action);
void ctr_signaled(const struct ctr *b); /* it was sent its stop signal */
void ctr_died(const struct ctr *b);     /* as b->exit tells; nothing when it never ran */
/** ctr_joined() - its networks are there; or it leaves them: before they go. */
void ctr_joined(const struct ctr *b, bool joined);

void ctr_emit_network_event(const struct ctr *b, bool joined, const struct ctr_network *n);

/* links.c */
/** ctr_links_check() - can it start with its links? Return: 0; SW_E_NOT_FOUND; SW_E_INTERNAL. */
int ctr_links_check(const struct ctr *b, struct sw_err *err);
/** ctr_links_env() - append the variables that tell @b of those it is linked to. */
void ctr_links_env(const struct ctr *b, struct sw_strs *out);
/** ctr_has_links() - on the node's bridge. */
bool ctr_has_links(const Swarm__V1__ContainerConfig *s);
/** ctr_links_add() - to the lines of @out's hosts file. Return: 0; -ENOMEM. */
int ctr_links_add(const struct ctr *b, const Swarm__V1__ContainerConfig *s, struct ctr_attach *out);

/* join.c */
void ctr_joins_end(struct ctr *b); /* @b is being freed */

/* adopt.c */
/** ctr_settled() - it has told what it is. */
void ctr_settled(struct ctr *b);
void adoption_free(struct ctr_table *all);

#endif
