/* SPDX-License-Identifier: Apache-2.0
 * ctr.h - all containers of this node: those of tasks, standalone containers and build steps.
 *
 * A struct ctr is what Docker calls a container: a sandbox (struct container of agent/sandbox) with
 * its image, volumes, networks, health check and database record. Its owner requests one operation
 * at a time, and each operation is answered exactly once through ctr_ops.done(). There are two
 * exceptions to "one at a time": ctr_stop() cancels a prepare or a start, and ctr_remove() cancels
 * any operation. The cancelled operation is answered first, with SW_E_CANCELED or with its result.
 * state.c has the state machine.
 *
 * Containers outlive swarmd. ctr_table_new() loads their records, the owners take theirs with
 * ctr_claim(), and ctr_table_start() adopts them, which means finding out the state of each. No
 * operation may be requested for a loaded container before adoption is complete.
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
struct image_config;
struct servers;
struct sqlite3;
struct sw_syncer;
struct volume_claims;
struct volumes;
struct ctr_table; /* all containers of a node; opaque */
struct ctr;       /* opaque */

enum ctr_stage {
    CTR_IDLE,      /* there is no sandbox */
    CTR_ADOPTING,  /* loaded from the database; its shim has not reported a state yet */
    CTR_RESOLVING, /* its volumes wait for the DNS lookup of a file server, a plugin or the disk */
    CTR_FETCHING,  /* its image is being fetched */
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

/* ---- the table of containers ----------------------------------------------------------------- */

struct ctr_table_options {
    struct uv_loop_s *loop; /* all borrowed */
    struct container_host *host;
    struct image_store *images;
    struct net *net;
    struct volumes *volumes;  /* NULL: named volumes are plain directories */
    struct event_log *events; /* NULL: no events are emitted */
    struct sw_syncer *syncer; /* NULL: records are not synced */
    const char *data_dir;     /* containers/, volumes/ and worker.db in it; copied */
    const char *hostname;     /* of the node; copied */
    const char *logger_path;  /* path of swarm-logger; copied. NULL: logs are not forwarded */
    /* default for containers that specify no log driver; copied. NULL: json-file */
    const Swarm__V1__LogDriver *log_driver;
    struct ctr_defaults defaults;
    /** fetch_image() - get an image from a node that has it. @done: once, never inside the call.
     * @done_arg goes with it. */
    void (*fetch_image)(void *arg, const char *reference,
                        void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    /** pull_image() - like fetch_image(), but falls back to the image's registry. @task is the
     * result of ctr_ops.pull_task(). */
    void (*pull_image)(void *arg, const char *reference, uint64_t task,
                       void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    /** is_other_sandbox() - whether another module owns the sandbox @id, so that adoption must not
     * kill it. May be NULL. */
    bool (*is_other_sandbox)(void *arg, const char *id);
    void *arg;
};

/** ctr_table_new() - open the database and load the container records. No sandbox is contacted yet.
 * @out: returned; release with ctr_table_free(). Return: 0; SW_E_CORRUPT; -errno. */
[[nodiscard]] int ctr_table_new(struct ctr_table **out, const struct ctr_table_options *o,
                                struct sw_err *err);
/** ctr_table_free() - release the memory. The containers keep running, and pending operations are
 * not answered. */
void ctr_table_free(struct ctr_table *table);

/**
 * ctr_table_start() - adopt the loaded containers; call once, after all owners have claimed theirs
 * @complete: whether every owner could read all of its records. If so, unknown sandboxes and the
 *            containers that their owner did not claim are killed and removed. If not, they are
 *            left alone.
 * @done:     called once, on the loop, when the stage of every container is known
 */
void ctr_table_start(struct ctr_table *table, bool complete, void (*done)(void *arg), void *arg);

/** ctr_table_db() - the node's database, in which owners keep their own tables (db.h). Borrowed. */
struct sqlite3 *ctr_table_db(const struct ctr_table *table);

/**
 * ctr_table_flush() - write the records again whose last write has failed
 * @since_ns: by sw_mono_ns(), a time before the caller's change; earlier failures are not reported
 *
 * If this and then sw_syncer_wait() succeed, all changes to standalone containers are on disk.
 *
 * Return: 0; SW_E_INTERNAL.
 */
[[nodiscard]] int ctr_table_flush(struct ctr_table *table, int64_t since_ns, struct sw_err *err);

/** ctr_table_link_target() - resolve @path, such as "web/db" for the link "db" of the container
 * "web" on the default bridge. Return: the ID of the linked container, borrowed; or NULL. */
const char *ctr_table_link_target(const struct ctr_table *table, const char *path);
/** ctr_table_log_driver() - the name of the default log driver. Borrowed. */
const char *ctr_table_log_driver(const struct ctr_table *table);
/** ctr_table_check_log() - fill in the node's default log driver in @spec and validate the result.
 * Return: 0; SW_E_INVALID with dockerd's message. */
[[nodiscard]] int ctr_table_check_log(const struct ctr_table *table,
                                      Swarm__V1__ContainerConfig *spec, struct sw_err *err);

struct ctr_probe_counts { /* health probes that have ended since swarmd started */
    uint64_t all, failed;
};
struct ctr_probe_counts ctr_table_probe_counts(const struct ctr_table *table);

/** ctr_table_find() - the container with the full id @id, or NULL. */
struct ctr *ctr_table_find(const struct ctr_table *table, const char *id);

/** ctr_table_find_by_name() - the container called @name, or NULL. It may belong to any owner and
 * may not have been created yet. */
struct ctr *ctr_table_find_by_name(const struct ctr_table *table, const char *name);
/** ctr_table_each() - visit the containers whose ContainerConfig.owner is @owner, or all if that is
 * NULL. @visit must not request operations. */
void ctr_table_each(const struct ctr_table *table, const char *owner,
                    void (*visit)(void *arg, struct ctr *ctr), void *arg);

/** ctr_table_image_user() - the id of a container that uses the image @id, or NULL. Borrowed until
 * the next loop iteration. It also works before adoption is complete. @running: set if such a
 * container is running or may be about to. */
const char *ctr_table_image_user(const struct ctr_table *table, const char *id, bool *running);

/** ctr_table_volumes() - Return: ctr_table_options.volumes. */
struct volumes *ctr_table_volumes(const struct ctr_table *table);
/** ctr_table_volume_users() - call @seen with the id of each container that is configured to mount
 * the volume @name. Return: false if the list may be incomplete because records are unreadable. */
bool ctr_table_volume_users(const struct ctr_table *table, const char *name,
                            void (*seen)(void *seen_arg, const char *id), void *seen_arg);
/** ctr_table_volume_holders() - find a container that is configured to mount the volume @name and
 * belongs to no task (@standalone), and one that has or may have it mounted (@active). Each is set to
 * a borrowed id, or NULL. Return: as ctr_table_volume_users(). */
bool ctr_table_volume_holders(const struct ctr_table *table, const char *name,
                              const char **standalone, const char **active);

/* ---- one container --------------------------------------------------------------------------- */

enum ctr_op { CTR_PREPARE, CTR_START, CTR_STOP, CTR_REMOVE };

#define CTR_NO_FILES     1
#define CTR_DRAIN_MAX_MS 5000 /* see ctr_set_draining() */

struct ctr_listening;
struct ctr_probe;

/* The callbacks of an owner; each may be NULL. Those up to broken() run on the loop, never inside a
 * call that requests an operation, and may request the next operation. */
struct ctr_ops {
    /** done() - @op has completed. @err: NULL on success; a stop and a removal always succeed.
     * After CTR_REMOVE the container has been freed. */
    void (*done)(void *arg, enum ctr_op op, const struct sw_err *err);
    /** ended() - the process has exited, by itself or because of ctr_stop(). An exit during a
     * prepare or start fails that operation instead. @exit: borrowed. */
    void (*ended)(void *arg, const struct container_exit *exit);
    /** health() - the health check has succeeded for the first time, or the container is
     * unhealthy. */
    void (*health)(void *arg, bool healthy);
    /** broken() - the container is running but unusable, because its network is lost. */
    void (*broken)(void *arg, const char *why);
    /** ports() - the network is attached, with these published ports. @ports: borrowed. Must not
     * request operations. */
    void (*ports)(void *arg, Swarm__V1__PortConfig *const *ports, size_t n);

    /* The following are called inside ctr_prepare() or from the loop and must not request
     * operations. */

    /** creating() - the sandbox is about to be created for the first time, so the owner should save
     * the ids. Return: 0; < 0 fails the prepare operation. */
    int (*creating)(void *arg, const char *id, const char *image_id, struct sw_err *err);
    /** ask_files() - begin to fetch the in-memory files (secrets and configs). Return: 0, and
     * ctr_files_ready() must follow; CTR_NO_FILES if there are none; < 0. */
    int (*ask_files)(void *arg, struct sw_err *err);
    /** files() - the fetched files; borrowed until drop_files(). */
    const struct container_file *(*files)(void *arg, size_t *n);
    /** drop_files() - wipe the files, or cancel fetching them. */
    void (*drop_files)(void *arg);
    /** pull_task() - the key of the task for which a missing image may be pulled from its registry.
     * If this callback is NULL, images are only fetched from other nodes. */
    uint64_t (*pull_task)(void *arg);
    /** probed() - a health probe has ended; health() follows if it is due. @probe: borrowed. */
    void (*probed)(void *arg, const struct ctr_probe *probe);
    /** may_probe_early() - whether a health probe may run before it is due, if the container listens
     * on @ports (borrowed). If this callback is NULL, probes follow Docker's schedule. */
    bool (*may_probe_early)(void *arg, const struct ctr_listening *ports);
    /** image_found() - the prepare operation has the @image, which is borrowed. It is called again after each
     * later step that had to wait. May be NULL. */
    void (*image_found)(void *arg, const struct image_config *image);
    /** check_volumes() - missing named volumes are about to be created for a task. NULL for other owners.
     * @claims: set to those of the task. Return: 0; < 0 fails the prepare operation. */
    int (*check_volumes)(void *arg, struct volume_claims *claims, struct sw_err *err);
    /** before_mount() - the volumes of plugins are the next step, and the prepare operation pauses until
     * ctr_mount_volumes(). If this callback is NULL, it does not pause. Return: 0; < 0 fails it. */
    int (*before_mount)(void *arg, struct sw_err *err);
    /** takes_over_files() - whether creating() will need the files of a container that may still be running
     * (handover.h). The first prepare operation then pauses in before_mount() too. */
    bool (*takes_over_files)(void *arg);
};

/** ctr_new() - allocate a container in the stage CTR_IDLE. It is freed by ctr_remove() or with the
 * table. @spec: owned. @ops: borrowed. */
struct ctr *ctr_new(struct ctr_table *table, Swarm__V1__ContainerConfig *spec,
                    const struct ctr_ops *ops, void *arg);
/** ctr_claim() - become the owner. @ops: borrowed; NULL gives up ownership. */
void ctr_claim(struct ctr *ctr, const struct ctr_ops *ops, void *arg);
/** ctr_owner_arg() - the @arg of the owner if that has @ops; otherwise NULL. */
void *ctr_owner_arg(const struct ctr *ctr, const struct ctr_ops *ops);

/** ctr_prepare() - fetch the image and the files, create the sandbox and attach the network.
 * Succeeds at once in CTR_PREPARED, and fails in any other stage but CTR_IDLE. */
void ctr_prepare(struct ctr *ctr);
/** ctr_start() - let the process execute. Fails unless the stage is CTR_PREPARED. */
void ctr_start(struct ctr *ctr);
/** ctr_stop() - send the stop signal, and SIGKILL after @grace_ms; disables the restart policy. A
 * task with networks is first given a moment to leave service discovery. It is answered when no
 * process is left, and must not be called again before that. */
void ctr_stop(struct ctr *ctr, int64_t grace_ms);
/** ctr_set_draining() - while @draining is true, other nodes may still route to the container, and
 * the stop signal of ctr_stop() waits for up to CTR_DRAIN_MAX_MS. Legal before and during the stop. */
void ctr_set_draining(struct ctr *ctr, bool draining);
/** ctr_await_requests() - that signal also waits while a connection to the container has a request in progress, for up
 * to the grace period if that is longer. The process still gets all of that period afterwards. The exit waits as in
 * monitor/unsent.h. Call it before ctr_stop(). */
void ctr_await_requests(struct ctr *ctr);
/** ctr_remove() - kill the container and remove everything that was created for it. Legal in every
 * stage once adoption is over, but only once. */
void ctr_remove(struct ctr *ctr);
/** ctr_keep_volumes() - move the anonymous volumes out of the bundle, so that they survive the
 * ctr_remove() that follows. Synchronous. @own: false keeps only those inherited from other
 * containers. Return: 0; -errno if a volume would be lost. */
[[nodiscard]] int ctr_keep_volumes(const struct ctr *ctr, bool own, struct sw_err *err);
/** ctr_mount_by_name() - the next sandbox gets the named volume @name in place of the anonymous one at @target.
 * Containers that share that one do so too. The strings are copied. */
void ctr_mount_by_name(struct ctr *ctr, const char *target, const char *name);
/** ctr_image() - Return: the container's image, or NULL if it has none. Release with image_config_free(). */
struct image_config *ctr_image(const struct ctr *ctr);
/** ctr_disable_restart() - suspend the restart policy until the container is started again. */
void ctr_disable_restart(struct ctr *ctr);
/** ctr_update_config() - replace and save the configuration. A new name and restart policy take
 * effect at once, the rest at the next start. @spec: owned, also on failure. Return: 0; < 0 if it
 * cannot be saved, in which case nothing has changed. */
[[nodiscard]] int ctr_update_config(struct ctr *ctr, Swarm__V1__ContainerConfig *spec);
struct ctr_network { /* borrowed */
    const char *name, *id, *driver;
    size_t shadowed_len; /* only longer prefixes of @id match; this one is another network's name */
};
/** ctr_is_connected() - whether a standalone container is configured for the network @n. */
bool ctr_is_connected(const Swarm__V1__ContainerConfig *s, const struct ctr_network *n);
/**
 * ctr_connect() - connect a standalone container to a network, now and at every later start
 * @n:    copied
 * @at:   owned; replaces an existing attachment to that network
 * @done: called once, possibly inside this call; @err is NULL on success
 */
void ctr_connect(struct ctr *ctr, const struct ctr_network *n, Swarm__V1__NetworkAttachment *at,
                 void (*done)(void *arg, const struct sw_err *err), void *arg);
/** ctr_disconnect() - the reverse of ctr_connect(), with the same rules. */
void ctr_disconnect(struct ctr *ctr, const struct ctr_network *n,
                    void (*done)(void *arg, const struct sw_err *err), void *arg);
/** ctr_refresh_networks() - apply the saved configuration to the networks and the hosts file of a
 * running container, with the rules of ctr_connect(). */
void ctr_refresh_networks(struct ctr *ctr, void (*done)(void *arg, const struct sw_err *err),
                          void *arg);
/** ctr_release_egress() - clear ContainerConfig.egress_held, at any stage and without a restart. */
void ctr_release_egress(struct ctr *ctr);

/** ctr_reset() - let the next ctr_prepare() create a new sandbox with the same image and writable
 * layer. Synchronous; only in CTR_DEAD or CTR_IDLE with no operation in progress. */
void ctr_reset(struct ctr *ctr);

/** ctr_depends_on_others() - whether it shares namespaces with other containers or links to them.
 * Its sandbox is then created again for each start, because the others must be running. The same
 * holds if it mounts a volume's subpath, which another container may create, or has CDI devices. */
bool ctr_depends_on_others(const Swarm__V1__ContainerConfig *s);

/** ctr_mount_volumes() - continue after before_mount(), from a later loop iteration, unless the prepare
 * operation has been canceled. */
void ctr_mount_volumes(struct ctr *ctr);

/** ctr_files_ready() - the result of ask_files(), from a later loop iteration. @err: code 0 on
 * success. */
void ctr_files_ready(struct ctr *ctr, const struct sw_err *err);

/* The result of one run of the health check. */
struct ctr_probe {
    int64_t start_ns, end_ns;
    int exit_code; /* 0: healthy; -1: timed out or could not be run */
    char *output;  /* the first 4 KiB, as valid UTF-8 */
};

struct ctr_info { /* pointers are borrowed until the next loop iteration */
    const Swarm__V1__ContainerConfig *spec;
    const char *id;       /* "" until just before the sandbox is first created */
    const char *image_id; /* "" before it is known */
    enum ctr_stage stage;
    struct container *container; /* the sandbox, which may be dead; or NULL */
    int pid;
    int64_t created_ns; /* 0 for a task whose sandbox was never created */
    int64_t started_ns, finished_ns;
    const struct container_exit *exit; /* the last exit */
    bool restarting;   /* the restart policy has scheduled or is carrying out a restart */
    unsigned restarts; /* by the restart policy, since the last start by a client */
    Swarm__V1__PortConfig *const *ports; /* published ports, with the numbers that were chosen */
    size_t n_ports;
    /* "starting", "healthy" or "unhealthy", kept after the exit; NULL without a health check */
    const char *health;
    unsigned health_failures;       /* in a row */
    bool writes_data;               /* it can write to a volume or folder; set only with @health */
    const struct ctr_probe *probes; /* the latest results, oldest first */
    size_t n_probes;
};
void ctr_get_info(const struct ctr *ctr, struct ctr_info *out);

struct ctr_client { /* waits to attach to stdio; borrowed until joined() or ctr_client_end() */
    struct sw_list link;
    /** joined() - the next process is about to start, and a client that attaches now misses no
     * output. Must not request operations. @c: NULL if the container is being freed. */
    void (*joined)(struct ctr_client *w, struct container *c);
};
void ctr_client_wait(struct ctr *ctr, struct ctr_client *w);
void ctr_client_end(struct ctr_client *w);

enum ctr_until { CTR_NOT_RUNNING, CTR_NEXT_EXIT, CTR_REMOVED };

struct ctr_wait { /* borrowed until done() or ctr_wait_end() */
    struct sw_list link;
    enum ctr_until until;
    /** done() - called once, never inside ctr_wait(); must not request operations. @code: the exit
     * code, or -1 if swarmd is exiting. */
    void (*done)(struct ctr_wait *w, int code);
};
/** ctr_wait() - wait for @w->until. Return: false if that holds already; done() is not called
 * then. */
bool ctr_wait(struct ctr *ctr, struct ctr_wait *w);
void ctr_wait_end(struct ctr_wait *w);

struct ctr_root {
    int fd;    /* O_PATH; the caller closes it. Resolve paths below it with inroot.h only */
    int lease; /* the caller closes it when it has finished with the files; -1: none */
    bool read_only;
    uint32_t uid, gid;     /* the container's user; 0 if unknown */
    struct userns_map ids; /* maps the container's ids to the owners on disk */
};
/* Access to the root file system of a running or stopped container. A stopped container must not be
 * started while its files are open. */
struct ctr_files;
/** ctr_files_find_servers() - volume_servers_find() for the volumes that ctr_files_new() mounts for @path. */
[[nodiscard]] int ctr_files_find_servers(struct servers **out, const struct ctr *ctr,
                                         const char *path,
                                         void (*done)(void *arg, const struct sw_err *err),
                                         void *arg, struct sw_err *err);
/**
 * ctr_files_new() - prepare the access
 * @out:     returned; release with ctr_files_free()
 * @path:    what will be copied, normalized; copied. If a standalone container is stopped, its volumes
 *           with a type such as nfs are mounted only above and below this path. NULL: none of them is.
 * @servers: the result of ctr_files_find_servers(); borrowed for the call
 *
 * Return: 0; SW_E_NOT_FOUND if the image has been removed; -errno.
 */
[[nodiscard]] int ctr_files_new(struct ctr_files **out, const struct ctr *ctr, const char *path,
                                const struct servers *servers, struct sw_err *err);
/** ctr_files_allow_writes() - let @f write to the root of @ctr even if that is read-only, unless
 * @ctr is running. Call it right after ctr_files_new(). Return: 0; -errno. */
[[nodiscard]] int ctr_files_allow_writes(struct ctr_files *f, const struct ctr *ctr,
                                         struct sw_err *err);
/** ctr_files_open() - open the root directory, once. Call it on a thread other than the loop's,
 * because a mounted file server may hang. @into: the path, without "..", of the directory that will be
 * written to, or NULL; if it is in a volume's subpath that is missing, that is created.
 * Return: 0; -errno. */
[[nodiscard]] int ctr_files_open(struct ctr_files *f, const char *into, struct ctr_root *out,
                                 struct sw_err *err);
/** ctr_files_lack_volume() - true if, because of symbolic links, a copy of the entry @name of @dir may
 * need a volume that was not mounted for the path of ctr_files_new(). Never true if that path was "/".
 * @root: from ctr_files_open(), on whose thread this is called. */
bool ctr_files_lack_volume(const struct ctr_files *f, int root, const char *dir, const char *name);
struct sw_buf;
/**
 * ctr_files_check_mounts() - would a copy of the entry @name of @dir miss a mount that @root lacks?
 * @root:  from ctr_files_open(), on whose thread this is called
 * @below: for a copy into @dir, where @name is ".": gets a line with the relative path of each such
 *         mount below @dir, which is then no error. NULL for a copy out of the container.
 *
 * Return: 0; SW_E_CONFLICT.
 */
[[nodiscard]] int ctr_files_check_mounts(const struct ctr_files *f, int root, const char *dir,
                                         const char *name, struct sw_buf *below,
                                         struct sw_err *err);
void ctr_files_free(struct ctr_files *f); /* on any thread */

struct changes;
/** ctr_changes() - compare the writable layer with the image (changes.h). @done: called once,
 * later, with @c borrowed, or NULL and @err. Return: 0; < 0, in which case @done is not called. */
[[nodiscard]] int ctr_changes(const struct ctr *ctr,
                              void (*done)(void *arg, const struct changes *c,
                                           const struct sw_err *err),
                              void *arg, struct sw_err *err);

struct event_attribute;
/** ctr_emit_event() - emit a container event such as "attach" or "exec_die". @more: further
 * attributes; borrowed. */
void ctr_emit_event(const struct ctr *ctr, const char *action, const struct event_attribute *more,
                    size_t n);
/** ctr_stop_signal() - the signal that a stop sends: the container's, the image's or SIGTERM. */
int ctr_stop_signal(const struct ctr *ctr);
/** ctr_emit_kill() - emit the event "kill". @signo: 0 for the container's stop signal. */
void ctr_emit_kill(const struct ctr *ctr, int signo);

/** ctr_allow_routing() - exempt the network namespace that the container has or shares from
 * anti-spoofing (net_let_route()). @ctr may be NULL. */
void ctr_allow_routing(const struct ctr *ctr);

/** ctr_exit_reason() - a static text that explains the exit beyond its code, or NULL. */
const char *ctr_exit_reason(const struct container_exit *exit);

/** ctr_bundle() - the path of the container's directory. Release with sw_free(). */
char *ctr_bundle(const struct ctr *ctr);
/** ctr_bundle_path() - write that path to @out, which cannot fail. PATH_MAX bytes are enough. */
void ctr_bundle_path(const struct ctr *ctr, char *out, size_t size_bytes);
/** ctr_log_open() - container_log_open() for this container's bundle. */
[[nodiscard]] int ctr_log_open(const struct ctr *ctr, struct container_log **out,
                               const struct container_log_options *o, struct sw_err *err);
/** ctr_log_readable() - log_driver_readable() for this container's log driver. */
[[nodiscard]] int ctr_log_readable(const struct ctr *ctr, struct sw_err *err);
/** ctr_log_attributes() - log_attributes() for this container. Release with sw_free(). */
char *ctr_log_attributes(const struct ctr *ctr);

#endif
