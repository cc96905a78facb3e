/* SPDX-License-Identifier: Apache-2.0
 * ctr.h - the containers of this node, whoever wants them.
 *
 * A box is a container of agent/sandbox with all that it needs around it: an image, file servers, a
 * network, a health check, a row in the node's file. Its owner gives one order at a time and hears
 * of its end through struct box_ops. One may come earlier: box_stop() while box_prepare() or
 * box_start() is under way means: give that up. It is answered first then, by SW_E_CANCELED or as
 * done.
 *
 * What has been made of it, in order; what is given up ends at the next boundary:
 *
 *   NOTHING -> SERVERS -> IMAGE -> CREATING -> ATTACHING -> PREPARED -> STARTING -> RUNNING -> DEAD
 *      \----------\----------\---------\-----------\-----------\-----------\-------------------^
 *
 * Boxes outlive us: boxes_new() knows them all again by their rows. Their owners take theirs with
 * box_claim(), then boxes_start() finds out what has become of each. */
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
struct boxes; /* all of a node; opaque */
struct box;   /* one; opaque */

enum box_stage {
    BOX_NOTHING,
    BOX_SERVERS,   /* those of its volumes are being looked up */
    BOX_IMAGE,     /* the image is being fetched, or the owner's files */
    BOX_CREATING,  /* container_create() is under way */
    BOX_ATTACHING, /* net_attach() is under way */
    BOX_BROKEN,    /* there is a container, but preparing it failed */
    BOX_PREPARED,
    BOX_STARTING,
    BOX_RUNNING,
    BOX_DEAD, /* the process ended; files and log are still there */
};

/* ---- all of them ----------------------------------------------------------------------------- */

struct boxes_options {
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
    struct box_defaults defaults;
    /** fetch_image() - get an image from a node that has it. @done: once, never inside the call.
     * @done_arg goes with it. */
    void (*fetch_image)(void *arg, const char *reference,
                        void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    /** pull_image() - the same, or from its registry, as box_ops.pulls_for says. */
    void (*pull_image)(void *arg, const char *reference, uint64_t task,
                       void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    void *arg;
};

/** boxes_new() - know those of before; none is touched yet. Return: 0; SW_E_CORRUPT; -errno. */
int boxes_new(struct boxes **out, const struct boxes_options *o, struct sw_err *err);
/** boxes_free() - forget; containers live on. */
void boxes_free(struct boxes *all);

/**
 * boxes_start() - find the containers of before again; once, after all owners have claimed theirs
 * @complete: false: an owner can't tell all of its own, so what nobody knows is left alone. Else it
 *            is ended and removed, and so is what has an owner that did not claim it
 * @done:     once, on the loop, when each of them is in the stage that is true
 */
void boxes_start(struct boxes *all, bool complete, void (*done)(void *arg), void *arg);

/** boxes_file() - the node's file, for its owners' tables: file_prepare(). Borrowed. */
struct sqlite3 *boxes_file(const struct boxes *all);

/** boxes_log_driver() - that of containers that name none. Borrowed. */
const char *boxes_log_driver(const struct boxes *all);
/** boxes_check_log() - a log driver as a client wants it, with the node's default filled in. Return: 0;
 * SW_E_INVALID in dockerd's words; -ENOMEM. */
int boxes_check_log(const struct boxes *all, Swarm__V1__BoxSpec *spec, struct sw_err *err);

/** boxes_find() - by its whole id; NULL: there is none. */
struct box *boxes_find(const struct boxes *all, const char *id);

/** boxes_named() - whoever wants it, also one that is only being made. NULL: there is none. */
struct box *boxes_named(const struct boxes *all, const char *name);
/** boxes_each() - those of an owner, as of BoxSpec.owner. @visit gives no orders. */
void boxes_each(const struct boxes *all, const char *owner, void (*visit)(void *arg, struct box *b),
                void *arg);

/** boxes_image_user() - a container that uses the image @id, NULL: none has it. Knows those of
 * before a restart at once. @running: filled, whether one of them runs. Borrowed until the next
 * turn of the loop. */
const char *boxes_image_user(const struct boxes *all, const char *id, bool *running);

/** boxes_volume_users() - tell @seen the id of each container that has the volume @name mounted, or
 * will. Return: false: the rows of some can't be read, nobody knows theirs. */
bool boxes_volume_users(const struct boxes *all, const char *name,
                        void (*seen)(void *seen_arg, const char *id), void *seen_arg);

/* ---- one ------------------------------------------------------------------------------------- */

enum box_order { BOX_PREPARE, BOX_START, BOX_STOP, BOX_REMOVE };

#define BOX_NO_FILES 1

/* What its owner hears: on the loop, never inside an order, and free to give the next one. Each may
 * be NULL. */
struct box_ops {
    /** done() - answers an order. @err: NULL: it is done. After BOX_REMOVE there is no box. */
    void (*done)(void *arg, enum box_order order, const struct sw_err *err);
    /** ended() - its process has, by itself or by box_stop(). Borrowed. */
    void (*ended)(void *arg, const struct container_exit *exit);
    /** health() - the first success of its health check, or that it is unhealthy. */
    void (*health)(void *arg, bool healthy);
    /** broken() - it lives, and is of no use any more. */
    void (*broken)(void *arg, const char *why);
    /** ports() - it has its network now, with these ports of the node. Borrowed. */
    void (*ports)(void *arg, Swarm__V1__PortConfig *const *ports, size_t n);

    /* The next ones are called inside box_prepare() or from the loop, and give no orders. */

    /** named() - it is about to be made. Return: 0; < 0: it is not. */
    int (*named)(void *arg, const char *id, const char *image_id, struct sw_err *err);
    /** ask_files() - get what it shall have in memory only, then call box_files_ready(). Return: 0;
     * BOX_NO_FILES; < 0. */
    int (*ask_files)(void *arg, struct sw_err *err);
    /** files() - they are there; borrowed until drop_files(). */
    const struct container_file *(*files)(void *arg, size_t *n);
    /** drop_files() - wipe them, or stop asking. */
    void (*drop_files)(void *arg);
    /** pulls_for() - the task whose image comes from its registry when no node has it; NULL: a client
     * pulls it. */
    uint64_t (*pulls_for)(void *arg);
};

/** box_new() - one that nothing is made of yet. @spec: owned, also on failure. @ops: borrowed.
 * Return: NULL when memory is gone. */
struct box *box_new(struct boxes *all, Swarm__V1__BoxSpec *spec, const struct box_ops *ops,
                    void *arg);
/** box_claim() - @ops, borrowed, hears of it from now on; NULL: nobody does. */
void box_claim(struct box *b, const struct box_ops *ops, void *arg);
/** box_import() - before boxes_start(): a container whose row an earlier version kept elsewhere.
 * @r: owned, also on failure. Return: NULL when memory is gone. */
struct box *box_import(struct boxes *all, const char *id, Swarm__V1__BoxRecord *r);

/** box_prepare() - image, files, container, network; idempotent. */
void box_prepare(struct box *b);
/** box_start() - PREPARED only. */
void box_start(struct box *b);
/** box_stop() - take it out of discovery, send the stop signal, kill after @grace_ms. */
void box_stop(struct box *b, int64_t grace_ms);
/** box_remove() - and everything that was made for it. While an order is under way, or one that its
 * node gave to start it again, box_stop() comes first. */
void box_remove(struct box *b);
/** box_keep_volumes() - just before box_remove(): its volumes without a name shall outlive it. No
 * order: done at once. @own: false: only those that other containers have left to it.
 * Return: 0; -errno: one would be lost with it. */
int box_keep_volumes(const struct box *b, bool own, struct sw_err *err);
/** box_keep_off() - whatever ends it now: its node does not start it again. */
void box_keep_off(struct box *b);
/** box_change() - its name, limits and restart policy, or what else counts from the next start on.
 * @spec: owned, also on failure. Return: 0; < 0: it can't be kept, and stays as it was. */
int box_change(struct box *b, Swarm__V1__BoxSpec *spec);
struct box_network { /* borrowed */
    const char *name, *id, *driver;
};
/** box_is_on() - "bridge" or one by its name or id. Of one that belongs to no service. */
bool box_is_on(const Swarm__V1__BoxSpec *s, const struct box_network *n);
/**
 * box_join() - be on one more network from now on, and after each start
 * @at:   owned, also on failure; one that it had for that network is replaced
 * @done: once, perhaps inside the call; @err: NULL: it is so
 * Return: 0; -ENOMEM: @done is not called.
 */
int box_join(struct box *b, const struct box_network *n, Swarm__V1__NetworkAttachment *at,
             void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err);
/** box_part() - leave one. */
int box_part(struct box *b, const struct box_network *n,
             void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err);

/** box_revive() - a dead one: box_prepare() makes it again, from what it has written. */
void box_revive(struct box *b);

/** box_joins_others() - does it want namespaces or addresses of other containers? It is made for
 * each start anew then: they have to run. */
bool box_joins_others(const Swarm__V1__BoxSpec *s);

/** box_files_ready() - after ask_files(), from a later turn. @err: a code of 0, or why not. */
void box_files_ready(struct box *b, const struct sw_err *err);

/* What a health check found. */
struct box_probe {
    int64_t start_ns, end_ns;
    int exit_code; /* 0: healthy; -1: it took too long */
    char *output;  /* its first 4 KiB, valid UTF-8 */
};

struct box_info { /* borrowed until the next turn of the loop */
    const Swarm__V1__BoxSpec *spec;
    const char *id;       /* it has it before it is made */
    const char *image_id; /* "" before it is known */
    enum box_stage stage;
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
    const struct box_probe *probes; /* the last ones, oldest first */
    size_t n_probes;
};
void box_tell(const struct box *b, struct box_info *out);

struct box_client { /* of its stdio; the caller's until joined() or box_client_end() */
    struct sw_list link;
    /** joined() - its next process is about to start: attach now, and it misses nothing. Gives no
     * orders. @c: NULL: the box is being forgotten. */
    void (*joined)(struct box_client *w, struct container *c);
};
void box_client_wait(struct box *b, struct box_client *w);
void box_client_end(struct box_client *w);

enum box_until { BOX_NOT_RUNNING, BOX_NEXT_EXIT, BOX_REMOVED };

struct box_wait { /* the caller's, until done() or box_wait_end() */
    struct sw_list link;
    enum box_until until;
    /** done() - once, never inside box_wait(); gives no orders. @code: -1: the node agent ends. */
    void (*done)(struct box_wait *w, int code);
};
/** box_wait() - Return: false: it is so already, and done() is not called. */
bool box_wait(struct box *b, struct box_wait *w);
void box_wait_end(struct box_wait *w);

struct box_root {
    int fd;    /* O_PATH, the caller's. Paths below it go by inroot.h alone */
    int lease; /* the caller's, to be closed when it has done with the files; -1: none */
    bool read_only;
    uint32_t uid, gid;     /* whom it runs as; 0 when unknown */
    struct userns_map ids; /* owners below @fd are the node's side of these */
};
/* Its files, whether it runs or not. One that rests must not be started while they are open. */
struct box_files;
/** box_files_new() - Return: 0; SW_E_NOT_FOUND: its image is gone; -errno. */
int box_files_new(struct box_files **out, const struct box *b, struct sw_err *err);
/** box_files_open() - once, on any thread but the loop's: what is mounted there may not answer.
 * Return: 0; -errno. */
int box_files_open(struct box_files *f, struct box_root *out, struct sw_err *err);
void box_files_free(struct box_files *f); /* on any thread */

struct changes;
/** box_changes() - what it has changed of its image: changes.h. @done: once, later; @c: borrowed, NULL
 * with @err. Return: 0; < 0: @done is not called. */
int box_changes(const struct box *b,
                void (*done)(void *arg, const struct changes *c, const struct sw_err *err),
                void *arg, struct sw_err *err);

struct event_attribute;
/** box_tell_event() - what a client does with it: "attach", "exec_die". @more: borrowed. */
void box_tell_event(const struct box *b, const char *action, const struct event_attribute *more,
                    size_t n);
/** box_sent() - tell that it was sent a signal; 0: its stop signal. */
void box_sent(const struct box *b, int signo);

/** box_let_route() - net_let_route() for the network that it has or shares. NULL is fine. */
void box_let_route(const struct box *b);

/** box_exit_reason() - what an exit status does not say, or NULL. */
const char *box_exit_reason(const struct container_exit *exit);

/** box_bundle() - its directory. Return: sw_free(); NULL: memory is gone. */
char *box_bundle(const struct box *b);
/** box_log_open() - as container_log_open(). */
int box_log_open(const struct box *b, struct container_log **out,
                 const struct container_log_options *o, struct sw_err *err);
/** box_log_readable() - log_driver_readable(). */
int box_log_readable(const struct box *b, struct sw_err *err);
/** box_log_attributes() - what its log options show with each line: log_attributes(). Return:
 * sw_free(); NULL: memory is gone. */
char *box_log_attributes(const struct box *b);

#endif
