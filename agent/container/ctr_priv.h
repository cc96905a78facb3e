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

struct box {
    struct sw_list link; /* boxes.list */
    struct boxes *all;
    const struct box_ops *ops; /* never NULL */
    void *arg;
    Swarm__V1__BoxRecord *record; /* its row, once it has one */
    char id[CONTAINER_ID_CHARS + 1];
    enum box_stage stage;
    struct container *container; /* NULL: none, or forgotten */
    bool fetched;                /* the image was asked for from other nodes */
    bool has_files;              /* the owner was asked for them and holds them */
    bool stopping;               /* the order is to stop */
    bool detached;               /* its network is taken away, or being taken */
    bool unattached;             /* prepared without a network: that comes with the start */
    bool starting;               /* it is being attached inside the order to start */
    bool again;                  /* box_revive(): made of its files, with the ports it had */
    bool attach_open;            /* net_attach()'s callback has not come yet */
    bool leaving;                /* box_remove() was called */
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
    enum box_order order;
    int result;
    struct sw_err err;           /* the last one */
    struct box_fetch *fetch;     /* of its image; NULL: none is under way */
    struct servers *servers;     /* of its volumes; NULL: none is named */
    struct box_health *health;   /* NULL: no health check */
    struct box_restart *restart; /* NULL: it was never started again */
    struct box_rejoin *rejoin;   /* NULL: nothing is wrong with its network */
    struct box_sender *sender;   /* NULL: its log does not leave the node, or did not yet */
    struct sw_list clients;      /* struct box_client */
    struct sw_list waiting;      /* struct box_wait */
    struct sw_list joins;        /* struct box_join */
    bool joining;                /* net_change()'s callback has not come yet */
    /* adoption */
    bool claimed;
    bool finding;  /* boxes_start() is not done */
    bool settled;  /* ... but it has told what it is */
    bool net_lost; /* its network could not be taken over */
    bool net_kept; /* net_readopt() was told of it */
};

struct boxes {
    struct boxes_options o;
    char *data_dir, *hostname;
    Swarm__V1__LogDriver *log_driver; /* NULL: json-file */
    char *logger;                     /* the program; NULL: no log leaves the node */
    sqlite3 *file;
    struct records records;
    bool incomplete; /* rows can't be read: nothing may be swept */
    struct sw_list list;
    struct sw_map by_id;       /* those that have one */
    struct adoption *adoption; /* boxes_start() is not done */
};

static inline const Swarm__V1__BoxSpec *box_spec(const struct box *b)
{
    return b->record->spec;
}

/* ctr.c */
/** box_known() - one of before, as its row has it. @r: owned. Return: NULL when memory is gone. */
struct box *box_known(struct boxes *all, const char *id, Swarm__V1__BoxRecord *r);
/** box_identify() - this is its id, once and for all. Copied. Return: 0; -ENOMEM. */
int box_identify(struct box *b, const char *id);
void box_free(struct box *b);
/** box_answer() - to @order, in a later turn. @err: NULL: it is done. Copied. */
void box_answer(struct box *b, enum box_order order, const struct sw_err *err);
/** box_save() - its row. Return: 0; < 0: the disk is full, say. */
int box_save(struct box *b);
/** box_created_at() - when the container in @bundle was made: its specification is written once, so
 * this is the same after a restart. Return: ns, 0: there is none. */
int64_t box_created_at(const char *bundle);

/* ops.c: the orders but for the first, and the end of a process. */
/** box_launch() - the container, whose network is there. */
void box_launch(struct box *b);
/** box_keep_on() - it runs: from now on its node starts it again, as its specification wants it. */
void box_keep_on(struct box *b);
/** box_launch_failed() - nothing of it runs: its network goes, its files stay. */
void box_launch_failed(struct box *b, const struct sw_err *err);
void box_not_started(struct box *b);
/** box_stop_now() - no order is open any more: stop what there is. */
void box_stop_now(struct box *b);
void box_ended(struct box *b, const struct container_exit *exit);

/* prepare.c */
extern const struct container_events box_container_events;
struct spec;
/** box_make_volumes() - the folders that its mounts need. */
int box_make_volumes(const struct box *b, const struct spec *s, struct sw_err *err);
void box_drop_files(struct box *b);
void box_drop_fetch(struct box *b);
/** box_give_up() - the order to prepare, or to start with @b->starting, failed or was given up. */
void box_give_up(struct box *b, const struct sw_err *err);

/* attach.c */
struct box_attach { /* what net wants to know; arrays are sw_free()d by box_attach_fini() */
    struct net_attach a;
    struct net_attachment *nets;
    struct net_port *ports;
    const char **hosts; /* those of the specification, and the next ones */
    char **lines;
};
int box_attach_spec(const struct box *b, struct box_attach *out);
/** box_attach_living() - the same, with the ports that were chosen back then. */
int box_attach_living(struct box *b, struct box_attach *out);
void box_attach_fini(struct box_attach *a);
/** box_attach_as() - of one that lives, as if it had the specification @s. */
int box_attach_as(struct box *b, const Swarm__V1__BoxSpec *s, struct box_attach *out);
/** box_attach() - the answer is to the order under way, as of box_give_up(). */
void box_attach(struct box *b);
/** box_keep_ports() - those of @n in its row: the next node agent must take over the same. */
void box_keep_ports(struct box *b, const struct net_result *n);
/** box_is_apart() - it has no interfaces of ours: nothing to attach or to take over. */
bool box_is_apart(const struct box *b);
/** box_shares_network() - it is in that of another container. */
bool box_shares_network(const struct box *b);

/* health.c: probe loop of a running container. What it found stays until box_health_free(). */
void box_health_start(struct box *b);
void box_health_stop(struct box *b);
void box_health_free(struct box *b);
void box_health_tell(const struct box *b, struct box_info *out);

/* router.c */
bool box_is_router(const Swarm__V1__BoxSpec *s);

/* share.c */
/** box_join_others() - the namespaces that it shares with containers which run now. */
int box_join_others(const struct box *b, struct container_spec *c, struct sw_err *err);
/** box_network_of() - whose network it shares, as box_shares_network() says; NULL: that is gone. */
const struct box *box_network_of(const struct box *b);
/** box_other_file() - of the container whose network it shares: "hosts". Return: sw_free(); NULL. */
char *box_other_file(const struct box *b, const char *name);
/** box_leave_volumes() - before its files go: those without a name that others have, too. */
void box_leave_volumes(const struct box *b);
/** box_find_volumes() - after a restart: those that moved before that was written down. */
void box_find_volumes(struct box *b);

/* client.c */
/** box_clients_join() - @c: about to start; NULL: @b ends. */
void box_clients_join(struct box *b, struct container *c);

/* wait.c */
/** box_wake() - it has ended, or it is @removed, or forgotten (@code -1). */
void box_wake(struct box *b, bool removed, int code);

/* restart.c: its node starts it again. */
/** box_restart_ended() - its process has. @found: while no agent was there, or after a halt. */
void box_restart_ended(struct box *b, bool found);
/** box_restart_is_under_way() - the orders to prepare and to start are its own. */
bool box_restart_is_under_way(const struct box *b);
void box_restart_answered(struct box *b, enum box_order order, const struct sw_err *err);
void box_restart_stop(struct box *b);
void box_restart_tell(const struct box *b, struct box_info *out);
/** box_restart_anew() - its owner starts it: what came before does not count. */
void box_restart_anew(struct box *b);
void box_restart_free(struct box *b);

/* rejoin.c: a network for a living container whose own was lost. */
void box_rejoin_start(struct box *b);
void box_rejoin_stop(struct box *b);

/* log_forward.c: a log that leaves the node. Without such a driver they do nothing. */
/** box_send_prepare() - what is said of it there, into its bundle. Return: 0, -errno. */
int box_send_prepare(const struct box *b, const struct spec *spec, const struct image_config *image,
                     struct sw_err *err);
void box_send_start(struct box *b); /* it runs */
/** box_send_found() - after a restart of the node agent: it runs, or has ended meanwhile. */
void box_send_found(struct box *b);
/** box_send_rest() - it has ended and shall be removed. Return: true: @then is called in a moment;
 * false: there is nothing to wait for. */
bool box_send_rest(struct box *b, void (*then)(struct box *b));
void box_send_free(struct box *b);

/* events.c: events */
/** box_happened() - "create", "start", ... */
void box_happened(const struct box *b, const char *action);
void box_signaled(const struct box *b); /* it was sent its stop signal */
void box_died(const struct box *b);     /* as b->exit tells; nothing when it never ran */
/** box_joined() - its networks are there; or it leaves them: before they go. */
void box_joined(const struct box *b, bool joined);

void box_tell_network(const struct box *b, bool joined, const struct box_network *n);

/* links.c */
/** box_links_check() - can it start with its links? Return: 0; SW_E_NOT_FOUND; SW_E_INTERNAL. */
int box_links_check(const struct box *b, struct sw_err *err);
/** box_links_env() - append the variables that tell @b of those it is linked to. */
void box_links_env(const struct box *b, struct sw_strs *out);
/** box_has_links() - on the node's bridge. */
bool box_has_links(const Swarm__V1__BoxSpec *s);
/** box_links_add() - to the lines of @out's hosts file. Return: 0; -ENOMEM. */
int box_links_add(const struct box *b, const Swarm__V1__BoxSpec *s, struct box_attach *out);

/* join.c */
void box_joins_end(struct box *b); /* @b is being freed */

/* adopt.c */
/** box_settled() - it has told what it is. */
void box_settled(struct box *b);
void adoption_free(struct boxes *all);

#endif
