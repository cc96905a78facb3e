/* SPDX-License-Identifier: Apache-2.0
 * ctr.h - the containers of this node, whoever wants them.
 *
 * A struct ctr is what Docker calls a container: a sandbox (struct container of agent/sandbox) with
 * its image, volumes, networks, health check and database record. Its owner (a task, a standalone
 * container or a build step) requests one operation at a time, and each operation is answered
 * exactly once through ctr_ops.done(). There are two exceptions to "one at a time": ctr_stop()
 * cancels a prepare or a start, and ctr_remove() cancels any operation. The cancelled operation is
 * answered first, with SW_E_CANCELED or with its result. state.c has the state machine.
 *
 * Containers outlive swarmd. ctr_table_new() loads their records, the owners take theirs with
 * ctr_claim(), and ctr_table_start() adopts them, which means finding out the state of each.
 *
 * All functions run on the loop thread unless their comment says otherwise. */
#ifndef SWARM_AGENT_CONTAINER_CTR_H
#define SWARM_AGENT_CONTAINER_CTR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/container/spec/defaults.h"
#include "agent/sandbox/container.h"
#include "common/base/list.h"
#include "swarm/v1/container.pb-c.h"

struct event_log;
struct image_store;
struct net;
struct sqlite3;
struct volumes;
struct ctr_table; /* all of a node; opaque */
struct ctr;       /* one; opaque */

enum ctr_stage {
    CTR_IDLE,           /* there is no sandbox */
    CTR_ADOPTING,       /* loaded from the database; its shim has not reported a state yet */
    CTR_RESOLVING,      /* the file servers of its volumes are being looked up in DNS */
    CTR_FETCHING,       /* its image is being fetched */
    CTR_AWAITING_FILES, /* its owner is fetching secrets and configs */
    CTR_CREATING,       /* container_create() is in progress */
    CTR_ATTACHING,      /* net_attach() is in progress */
    CTR_BROKEN,         /* the sandbox exists, but the rest of the prepare operation failed */
    CTR_PREPARED,       /* the sandbox exists, and its process waits before execve(2) */
    CTR_STARTING,       /* container_start() is in progress */
    CTR_RUNNING,
    CTR_DEAD,     /* the process has exited or could not be created; files and log remain */
    CTR_REMOVING, /* ctr_remove() is in progress */
    CTR_FREED,    /* internal: only pending callbacks still refer to the struct */
    CTR_STAGES
};

/* ---- all of them ----------------------------------------------------------------------------- */

struct ctr_table_options {
    struct uv_loop_s *loop; /* all borrowed */
    struct container_host *host;
    struct image_store *images;
    struct net *net;
    struct volumes *volumes;  /* NULL: those that are named are plain directories */
    struct event_log *events; /* NULL: nobody hears what happens to containers */
    const char *data_dir;     /* containers/, volumes/ and worker.db in it; copied */
    const char *hostname;     /* of the node; copied */
    const char *logger_path;  /* the program swarm-logger; NULL: no log leaves the node. Copied */
    const Swarm__V1__LogDriver *log_driver; /* of who names none; NULL: json-file. Copied */
    struct ctr_defaults defaults;
    /** fetch_image() - get an image from a node that has it. @done: once, never inside the call.
     * @done_arg goes with it. */
    void (*fetch_image)(void *arg, const char *reference,
                        void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    /** pull_image() - the same, or from its registry, as ctr_ops.pulls_for says. */
    void (*pull_image)(void *arg, const char *reference, uint64_t task,
                       void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    void *arg;
};

/** ctr_table_new() - know those of before; none is touched yet. Return: 0; SW_E_CORRUPT; -errno. */
int ctr_table_new(struct ctr_table **out, const struct ctr_table_options *o, struct sw_err *err);
/** ctr_table_free() - forget; containers live on. */
void ctr_table_free(struct ctr_table *all);

/**
 * ctr_table_start() - find the containers of before again; once, after all owners have claimed theirs
 * @complete: false: an owner can't tell all of its own, so what nobody knows is left alone. Else it
 *            is ended and removed, and so is what has an owner that did not claim it
 * @done:     once, on the loop, when each of them is in the stage that is true
 */
void ctr_table_start(struct ctr_table *all, bool complete, void (*done)(void *arg), void *arg);

/** ctr_table_db() - the node's file, for its owners' tables: node_db_prepare(). Borrowed. */
struct sqlite3 *ctr_table_db(const struct ctr_table *all);

/** ctr_table_log_driver() - that of containers that name none. Borrowed. */
const char *ctr_table_log_driver(const struct ctr_table *all);
/** ctr_table_check_log() - a log driver as a client wants it, with the node's default filled in. Return: 0;
 * SW_E_INVALID in dockerd's words; -ENOMEM. */
int ctr_table_check_log(const struct ctr_table *all, Swarm__V1__ContainerConfig *spec,
                        struct sw_err *err);

/** ctr_table_find() - by its whole id; NULL: there is none. */
struct ctr *ctr_table_find(const struct ctr_table *all, const char *id);

/** ctr_table_find_by_name() - whoever wants it, also one that is only being made. NULL: there is none. */
struct ctr *ctr_table_find_by_name(const struct ctr_table *all, const char *name);
/** ctr_table_each() - those of an owner, as of ContainerConfig.owner. @visit gives no orders. */
void ctr_table_each(const struct ctr_table *all, const char *owner,
                    void (*visit)(void *arg, struct ctr *ctr), void *arg);

/** ctr_table_image_user() - a container that uses the image @id, NULL: none has it. Knows those of
 * before a restart at once. @running: filled, whether one of them runs. Borrowed until the next
 * turn of the loop. */
const char *ctr_table_image_user(const struct ctr_table *all, const char *id, bool *running);

/** ctr_table_volume_users() - tell @seen the id of each container that has the volume @name mounted, or
 * will. Return: false: the rows of some can't be read, nobody knows theirs. */
bool ctr_table_volume_users(const struct ctr_table *all, const char *name,
                            void (*seen)(void *seen_arg, const char *id), void *seen_arg);

/* ---- one ------------------------------------------------------------------------------------- */

enum ctr_op { CTR_PREPARE, CTR_START, CTR_STOP, CTR_REMOVE };

#define CTR_NO_FILES 1

/* What its owner hears: on the loop, never inside an order, and free to give the next one. Each may
 * be NULL. */
struct ctr_ops {
    /** done() - answers an order. @err: NULL: it is done. After CTR_REMOVE there is no container. */
    void (*done)(void *arg, enum ctr_op op, const struct sw_err *err);
    /** ended() - its process has, by itself or by ctr_stop(). Borrowed. */
    void (*ended)(void *arg, const struct container_exit *exit);
    /** health() - the first success of its health check, or that it is unhealthy. */
    void (*health)(void *arg, bool healthy);
    /** broken() - it lives, and is of no use any more. */
    void (*broken)(void *arg, const char *why);
    /** ports() - it has its network now, with these ports of the node. Borrowed. */
    void (*ports)(void *arg, Swarm__V1__PortConfig *const *ports, size_t n);

    /* The next ones are called inside ctr_prepare() or from the loop, and give no orders. */

    /** named() - it is about to be made. Return: 0; < 0: it is not. */
    int (*named)(void *arg, const char *id, const char *image_id, struct sw_err *err);
    /** ask_files() - get what it shall have in memory only, then call ctr_files_ready(). Return: 0;
     * CTR_NO_FILES; < 0. */
    int (*ask_files)(void *arg, struct sw_err *err);
    /** files() - they are there; borrowed until drop_files(). */
    const struct container_file *(*files)(void *arg, size_t *n);
    /** drop_files() - wipe them, or stop asking. */
    void (*drop_files)(void *arg);
    /** pulls_for() - the task whose image comes from its registry when no node has it; NULL: a client
     * pulls it. */
    uint64_t (*pulls_for)(void *arg);
};

/** ctr_new() - one that nothing is made of yet. @spec: owned, also on failure. @ops: borrowed.
 * Return: NULL when memory is gone. */
struct ctr *ctr_new(struct ctr_table *all, Swarm__V1__ContainerConfig *spec,
                    const struct ctr_ops *ops, void *arg);
/** ctr_claim() - @ops, borrowed, hears of it from now on; NULL: nobody does. */
void ctr_claim(struct ctr *ctr, const struct ctr_ops *ops, void *arg);
/** ctr_import() - before ctr_table_start(): a container whose row an earlier version kept elsewhere.
 * @r: owned, also on failure. Return: NULL when memory is gone. */
struct ctr *ctr_import(struct ctr_table *all, const char *id, Swarm__V1__ContainerRecord *r);

/** ctr_prepare() - image, files, container, network; idempotent. */
void ctr_prepare(struct ctr *ctr);
/** ctr_start() - PREPARED only. */
void ctr_start(struct ctr *ctr);
/** ctr_stop() - take it out of discovery, send the stop signal, kill after @grace_ms. */
void ctr_stop(struct ctr *ctr, int64_t grace_ms);
/** ctr_remove() - kill the container and remove everything that was created for it. Legal in every
 * stage once adoption is over, but only once. */
void ctr_remove(struct ctr *ctr);
/** ctr_keep_volumes() - just before ctr_remove(): its volumes without a name shall outlive it. No
 * order: done at once. @own: false: only those that other containers have left to it.
 * Return: 0; -errno: one would be lost with it. */
int ctr_keep_volumes(const struct ctr *ctr, bool own, struct sw_err *err);
/** ctr_disable_restart() - whatever ends it now: its node does not start it again. */
void ctr_disable_restart(struct ctr *ctr);
/** ctr_update_config() - its name, limits and restart policy, or what else counts from the next start on.
 * @spec: owned, also on failure. Return: 0; < 0: it can't be kept, and stays as it was. */
int ctr_update_config(struct ctr *ctr, Swarm__V1__ContainerConfig *spec);
struct ctr_network { /* borrowed */
    const char *name, *id, *driver;
};
/** ctr_is_connected() - "bridge" or one by its name or id. Of one that belongs to no service. */
bool ctr_is_connected(const Swarm__V1__ContainerConfig *s, const struct ctr_network *n);
/**
 * ctr_connect() - be on one more network from now on, and after each start
 * @at:   owned, also on failure; one that it had for that network is replaced
 * @done: once, perhaps inside the call; @err: NULL: it is so
 * Return: 0; -ENOMEM: @done is not called.
 */
int ctr_connect(struct ctr *ctr, const struct ctr_network *n, Swarm__V1__NetworkAttachment *at,
                void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err);
/** ctr_disconnect() - leave one. */
int ctr_disconnect(struct ctr *ctr, const struct ctr_network *n,
                   void (*done)(void *arg, const struct sw_err *err), void *arg,
                   struct sw_err *err);

/** ctr_reset() - a dead one: ctr_prepare() makes it again, from what it has written. */
void ctr_reset(struct ctr *ctr);

/** ctr_depends_on_others() - does it want namespaces or addresses of other containers? It is made for
 * each start anew then: they have to run. */
bool ctr_depends_on_others(const Swarm__V1__ContainerConfig *s);

/** ctr_files_ready() - after ask_files(), from a later turn. @err: a code of 0, or why not. */
void ctr_files_ready(struct ctr *ctr, const struct sw_err *err);

/* What a health check found. */
struct ctr_probe {
    int64_t start_ns, end_ns;
    int exit_code; /* 0: healthy; -1: it took too long */
    char *output;  /* its first 4 KiB, valid UTF-8 */
};

struct ctr_info { /* borrowed until the next turn of the loop */
    const Swarm__V1__ContainerConfig *spec;
    const char *id;       /* it has it before it is made */
    const char *image_id; /* "" before it is known */
    enum ctr_stage stage;
    struct container *container; /* NULL: none, or it has ended and is forgotten */
    int pid;
    int64_t created_ns; /* 0: it was not made */
    int64_t started_ns, finished_ns;
    const struct container_exit *exit;   /* of a dead one */
    bool restarting;                     /* its node is about to start it again, or does */
    unsigned restarts;                   /* so often it has */
    Swarm__V1__PortConfig *const *ports; /* of the node, as they were chosen */
    size_t n_ports;
    const char *health; /* "starting", "healthy", "unhealthy", also of a dead one; NULL: no check */
    unsigned health_failures;       /* in a row */
    const struct ctr_probe *probes; /* the last ones, oldest first */
    size_t n_probes;
};
void ctr_get_info(const struct ctr *ctr, struct ctr_info *out);

struct ctr_client { /* of its stdio; the caller's until joined() or ctr_client_end() */
    struct sw_list link;
    /** joined() - its next process is about to start: attach now, and it misses nothing. Gives no
     * orders. @c: NULL: the container is being forgotten. */
    void (*joined)(struct ctr_client *w, struct container *c);
};
void ctr_client_wait(struct ctr *ctr, struct ctr_client *w);
void ctr_client_end(struct ctr_client *w);

enum ctr_until { CTR_NOT_RUNNING, CTR_NEXT_EXIT, CTR_REMOVED };

struct ctr_wait { /* the caller's, until done() or ctr_wait_end() */
    struct sw_list link;
    enum ctr_until until;
    /** done() - once, never inside ctr_wait(); gives no orders. @code: -1: the node agent ends. */
    void (*done)(struct ctr_wait *w, int code);
};
/** ctr_wait() - Return: false: it is so already, and done() is not called. */
bool ctr_wait(struct ctr *ctr, struct ctr_wait *w);
void ctr_wait_end(struct ctr_wait *w);

struct ctr_root {
    int fd;    /* O_PATH, the caller's. Paths below it go by inroot.h alone */
    int lease; /* the caller's, to be closed when it has done with the files; -1: none */
    bool read_only;
    uint32_t uid, gid;     /* whom it runs as; 0 when unknown */
    struct userns_map ids; /* owners below @fd are the node's side of these */
};
/* Its files, whether it runs or not. One that rests must not be started while they are open. */
struct ctr_files;
/** ctr_files_new() - Return: 0; SW_E_NOT_FOUND: its image is gone; -errno. */
int ctr_files_new(struct ctr_files **out, const struct ctr *ctr, struct sw_err *err);
/** ctr_files_open() - once, on any thread but the loop's: what is mounted there may not answer.
 * Return: 0; -errno. */
int ctr_files_open(struct ctr_files *f, struct ctr_root *out, struct sw_err *err);
void ctr_files_free(struct ctr_files *f); /* on any thread */

struct changes;
/** ctr_changes() - what it has changed of its image: changes.h. @done: once, later; @c: borrowed, NULL
 * with @err. Return: 0; < 0: @done is not called. */
int ctr_changes(const struct ctr *ctr,
                void (*done)(void *arg, const struct changes *c, const struct sw_err *err),
                void *arg, struct sw_err *err);

struct event_attribute;
/** ctr_emit_event() - what a client does with it: "attach", "exec_die". @more: borrowed. */
void ctr_emit_event(const struct ctr *ctr, const char *action, const struct event_attribute *more,
                    size_t n);
/** ctr_emit_kill() - tell that it was sent a signal; 0: its stop signal. */
void ctr_emit_kill(const struct ctr *ctr, int signo);

/** ctr_allow_routing() - net_let_route() for the network that it has or shares. NULL is fine. */
void ctr_allow_routing(const struct ctr *ctr);

/** ctr_exit_reason() - what an exit status does not say, or NULL. */
const char *ctr_exit_reason(const struct container_exit *exit);

/** ctr_bundle() - its directory. Return: sw_free(); NULL: memory is gone. */
char *ctr_bundle(const struct ctr *ctr);
/** ctr_log_open() - as container_log_open(). */
int ctr_log_open(const struct ctr *ctr, struct container_log **out,
                 const struct container_log_options *o, struct sw_err *err);
/** ctr_log_readable() - log_driver_readable(). */
int ctr_log_readable(const struct ctr *ctr, struct sw_err *err);
/** ctr_log_attributes() - what its log options show with each line: log_attributes(). Return:
 * sw_free(); NULL: memory is gone. */
char *ctr_log_attributes(const struct ctr *ctr);

#endif
