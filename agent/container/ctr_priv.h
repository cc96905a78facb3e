/* SPDX-License-Identifier: Apache-2.0
 * ctr_priv.h - struct ctr, and the functions shared by the files that implement ctr.h. Private to
 * the folder. */
#ifndef SWARM_AGENT_CONTAINER_CTR_PRIV_H
#define SWARM_AGENT_CONTAINER_CTR_PRIV_H

#include "agent/base/event/event.h"
#include "agent/container/ctr.h"
#include "agent/container/record.h"
#include "agent/container/volume_servers.h"
#include "agent/image/image.h"
#include "agent/net/net.h"
#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/io/timer.h"

/* The operation that is moving the container through its stages. */
enum ctr_work { CTR_WORK_NONE, CTR_WORK_ADOPT, CTR_WORK_PREPARE, CTR_WORK_START };

enum ctr_network_state {
    CTR_NETWORK_NONE,      /* agent/net holds nothing for the container */
    CTR_NETWORK_ATTACHING, /* net_attach() is in progress */
    CTR_NETWORK_ATTACHED, /* also in the modes host, none and container:, which need no interface */
    CTR_NETWORK_LOST,     /* net_readopt() failed; rejoin.c or the start attaches it again */
};

struct ctr_plugins {
    enum { CTR_PLUGINS_LIST, CTR_PLUGINS_MOUNT, CTR_PLUGINS_DONE } next; /* step of the prepare */
    struct volume_request *request; /* that a prepare or a stop waits for, or NULL */
    bool unmounted; /* this prepare only creates the volumes; its sandbox is never started */
    struct sw_timer progress; /* runs while the sandbox is being created */
    uint64_t cpu_ns;          /* that the sandbox had used at the last check */
    unsigned blocked_s;       /* for how long that has not changed */
};

struct ctr_oom {
    uint64_t kills;  /* in the current run, at the last check */
    bool counted;    /* false from adoption to the first check, whose kills may be of any age */
    int64_t last_ns; /* monotonic time at which the latest kill was noticed; 0: none */
};

struct ctr {
    struct sw_list link; /* ctr_table.list */
    struct ctr_table *table;
    const struct ctr_ops *ops; /* never NULL */
    void *arg;
    Swarm__V1__ContainerRecord *record; /* saved once the container has an id */
    bool unsaved;                       /* the last write or erase of the record has failed */
    char id[CONTAINER_ID_CHARS + 1];
    char *reserved_id; /* see ctr_reserve_id(); or NULL */

    /* The state machine; see state.c. */
    enum ctr_stage stage; /* assigned by ctr_go() only */
    enum ctr_work work;
    enum ctr_network_state network;
    bool stopping;        /* ctr_stop() has not completed; it waits while there is @work */
    unsigned answers_due; /* SW_BIT() of each completed enum ctr_op not yet reported to the owner */
    int result;           /* of the owner's last prepare or start */
    struct sw_err err;    /* the last error reported to the owner */
    struct sw_timer answer; /* reports @answers_due from the loop */
    unsigned refs;          /* one until ctr_free(), and one for each pending callback */

    struct container *container; /* the sandbox, or NULL */
    bool holds_files;            /* ops->ask_files() has succeeded and ops->drop_files() is due */
    bool awaits_volume;          /* see volume_hold.h */
    bool reused;                 /* after ctr_reset(): keeps its image, writable layer and ports */
    int64_t grace_ms;            /* of the last ctr_stop() */
    struct sw_timer stop_delay;  /* sends the stop request after draining, or retries it */
    bool awaits_requests;        /* see ctr_await_requests() */
    struct ctr_listening_query *requests; /* looks for them before the stop signal; or NULL */
    struct ctr_unsent *unsent;            /* from that signal until the exit is reported; or NULL */
    int64_t delayed_ns; /* monotonic time since which the stop signal is delayed; 0: it is not */
    bool draining;      /* see ctr_set_draining() */
    bool pids_unrestricted; /* it is known to have no limit from process_limit_restrict() */
    int pid;
    int64_t created_ns, started_ns, finished_ns;
    struct container_exit exit;
    struct ctr_oom oom;
    struct ctr_plugins plugins;
    struct ctr_fetch *fetch;             /* the image fetch in progress, or NULL */
    struct servers *servers;             /* NULL if no volume names a file server */
    struct ctr_health *health;           /* NULL without a health check */
    struct ctr_restart *restart;         /* NULL until the restart policy first applies */
    struct ctr_rejoin *rejoin;           /* NULL unless a lost network is being attached again */
    struct ctr_log_forwarder *forwarder; /* NULL unless the log is forwarded to a server */
    struct sw_list clients;              /* struct ctr_client */
    struct sw_list waiting;              /* struct ctr_wait */
    struct sw_list connects;             /* struct ctr_connect */
};

struct ctr_table {
    struct ctr_table_options o;
    char *data_dir, *hostname;
    Swarm__V1__LogDriver *log_driver; /* NULL: json-file */
    char *logger;                     /* path of swarm-logger; NULL: logs are not forwarded */
    sqlite3 *file;
    struct wal *wal; /* NULL without a syncer */
    struct records records;
    bool has_unsaved;        /* ctr_table_flush() has something to do */
    int64_t write_failed_ns; /* monotonic time of the last failed write of a synced record */
    struct sw_strs unerased; /* the ids of removed containers that still have a record */
    bool incomplete; /* some records are unreadable, so unknown sandboxes must not be removed */
    struct sw_list list;
    struct sw_map by_id;         /* the containers that have an id */
    struct sw_strs held_volumes; /* see volume_hold.h */
    struct ctr_probe_counts probe_counts;
    int64_t next_early_probe_ns; /* monotonic; see health.c */
    uint64_t kernel_oom_kills;   /* in /proc/vmstat, at the last check */
    struct adoption *adoption;   /* set while ctr_table_start() is in progress */
};

static inline const Swarm__V1__ContainerConfig *ctr_spec(const struct ctr *ctr)
{
    return ctr->record->spec;
}

/* state.c */
extern const struct sw_state ctr_stages[];
/** ctr_go() - make a transition. Asserts that it is legal and that the invariants of @next hold. */
void ctr_go(struct ctr *ctr, enum ctr_stage next);
/** ctr_begin() - begin a prepare or a start. It replaces a restart that is only scheduled. */
void ctr_begin(struct ctr *ctr, enum ctr_work work);
/** ctr_complete() - end the prepare or start in progress, report it to the owner or the restart
 * policy, and continue a stop that waited for it. @err: copied; NULL on success. */
void ctr_complete(struct ctr *ctr, const struct sw_err *err);
/** ctr_answer() - call ops->done() for @op in a later loop iteration. @err: copied; NULL on
 * success. */
void ctr_answer(struct ctr *ctr, enum ctr_op op, const struct sw_err *err);
void ctr_on_answer(void *arg); /* callback of ctr.answer */
/** ctr_ref() - keep the struct allocated for a callback that cannot be cancelled. The callback must
 * expect the stage CTR_FREED and end with ctr_unref(). */
void ctr_ref(struct ctr *ctr);
void ctr_unref(struct ctr *ctr);

/* ctr.c */
/** ctr_is_claimed() - whether the container has an owner. */
bool ctr_is_claimed(const struct ctr *ctr);
/** ctr_from_record() - add a container that is to be adopted. @r: owned. */
struct ctr *ctr_from_record(struct ctr_table *table, const char *id, Swarm__V1__ContainerRecord *r);
/** ctr_set_id() - set the id, once. @id: copied. */
void ctr_set_id(struct ctr *ctr, const char *id);
/** ctr_reserve_id() - the id that the container has, or will get with its first sandbox. Borrowed. */
const char *ctr_reserve_id(struct ctr *ctr);
/** ctr_free() - release everything in memory and drop the table's reference. The sandbox and the
 * record are left alone. */
void ctr_free(struct ctr *ctr);
/** ctr_created_at() - the modification time of the sandbox's specification in @bundle, which
 * survives a restart of swarmd. Return: ns; 0 if there is none. */
int64_t ctr_created_at(const char *bundle);

/* save.c */
/** ctr_save() - write the record to the database and begin to sync it. Return: 0; < 0, for example
 * after an I/O error, in which case ctr_table_flush() tries again. */
[[nodiscard]] int ctr_save(struct ctr *ctr);
/** ctr_erase() - erase the record and begin to sync that. Return: 0; < 0. */
[[nodiscard]] int ctr_erase(struct ctr *ctr);
/** ctr_erase_later() - like ctr_erase(), but after a failure ctr_table_flush() tries again, even if
 * @ctr has been freed by then. */
void ctr_erase_later(struct ctr *ctr);
/** ctr_save_run() - record the start or the exit that has just led to CTR_RUNNING or CTR_DEAD. */
void ctr_save_run(struct ctr *ctr);
/** ctr_restore_run() - at the end of adoption, take the exit status from the record if a power
 * failure or a full disk has kept it from the bundle, and otherwise update the record. */
void ctr_restore_run(struct ctr *ctr);

/* ops.c */
/** ctr_fail() - fail the prepare or start in progress before the process was asked to start.
 * @err: copied; replaced by SW_E_CANCELED, and may be NULL, if a stop is waiting. */
void ctr_fail(struct ctr *ctr, const struct sw_err *err);
/** ctr_launch() - the last step of a start: the network is attached, let the process execute. */
void ctr_launch(struct ctr *ctr);
/** ctr_stop_sandbox() - carry out the requested stop, now that no other operation is in progress. */
void ctr_stop_sandbox(struct ctr *ctr);
void ctr_answer_stop(struct ctr *ctr);
void ctr_on_stop_delay(void *arg); /* callback of ctr.stop_delay */
/** ctr_sandbox_events() - the callbacks for container_create() and container_adopt(). */
struct container_events ctr_sandbox_events(struct ctr *ctr);

/* prepare.c */
struct spec;
/** ctr_make_volumes() - create the named volumes of @c, and the directories that the mounts of @s need.
 * @task: as for volumes_provide(). */
[[nodiscard]] int ctr_make_volumes(const struct ctr *ctr, const Swarm__V1__ContainerSpec *c,
                                   const struct spec *s, const struct volume_claims *task,
                                   struct sw_err *err);
/** ctr_resume_prepare() - an input that the prepare operation waited for has arrived, or has failed.
 * @err: code 0 on success. */
void ctr_resume_prepare(struct ctr *ctr, const struct sw_err *err);
void ctr_drop_files(struct ctr *ctr);
void ctr_drop_fetch(struct ctr *ctr);
/** ctr_cancel_inputs() - stop waiting for volumes, the image or the owner's files, and go to CTR_IDLE.
 * Return: whether the container was waiting for one of them. */
bool ctr_cancel_inputs(struct ctr *ctr);

/* plugin_mounts.c: these do nothing for a container without volumes of plugins. */
#define CTR_PLUGINS_PENDING 1
/** ctr_plugins_prepare() - take the next step towards mounted volumes. Return: 0 if none is left;
 * CTR_PLUGINS_PENDING, and ctr_resume_prepare() follows; < 0. */
[[nodiscard]] int ctr_plugins_prepare(struct ctr *ctr, const struct image_config *image,
                                      struct sw_err *err);
/** ctr_plugins_watch_create() - fail the creation of the sandbox if it stops making progress. */
void ctr_plugins_watch_create(struct ctr *ctr);
void ctr_plugins_check_progress(void *arg); /* callback of ctr_plugins.progress */
/** ctr_plugins_cancel() - stop waiting for ctr_plugins_prepare() or ctr_plugins_delay_stop(). */
void ctr_plugins_cancel(struct ctr *ctr);
/** ctr_plugins_unmount() - unmount the volumes in the background. Idempotent. */
void ctr_plugins_unmount(struct ctr *ctr);
/** ctr_plugins_hide_exit() - clear the exit status of the sandbox that was stopped after "create". */
void ctr_plugins_hide_exit(struct ctr *ctr);
/** ctr_plugins_delay_stop() - Return: true if ctr_answer_stop() will be called after the Unmounts. */
bool ctr_plugins_delay_stop(struct ctr *ctr);
/** ctr_plugins_remove() - unmount the volumes, and remove the anonymous ones unless
 * ctr_plugins_keep_anonymous() was called. */
void ctr_plugins_remove(struct ctr *ctr);
void ctr_plugins_keep_anonymous(const struct ctr *ctr);
/** ctr_table_recover_mounts() - after adoption, unmount the volumes of containers that have exited. */
void ctr_table_recover_mounts(struct ctr_table *table);

/* attach.c */
/* the argument of net_attach() with its arrays; release with ctr_attach_fini() */
struct ctr_attach {
    struct net_attach a;
    struct net_attachment *nets;
    struct net_port *ports;
    struct sw_strs hosts; /* with links: the configured extra hosts, followed by the linked ones */
    char *link_sysctls;
    char *user_sysctls;
    struct sw_buf avoid; /* array of struct sw_ip */
};
/** ctr_attach_current() - describe the configured networks and ports, with the port numbers chosen
 * earlier. The sandbox must exist. */
void ctr_attach_current(struct ctr *ctr, struct ctr_attach *out);
void ctr_attach_fini(struct ctr_attach *a);
/** ctr_attach_as() - like ctr_attach_current(), for the configuration @s. */
void ctr_attach_as(struct ctr *ctr, const Swarm__V1__ContainerConfig *s, struct ctr_attach *out);
/** ctr_attach() - attach the network, then continue or fail the prepare or start in progress. */
void ctr_attach(struct ctr *ctr);
/** ctr_detach() - remove the network, or cancel attaching it. Does nothing if there is none. */
void ctr_detach(struct ctr *ctr);
/** ctr_save_ports() - record the published ports of @n, so that the next swarmd adopts the same
 * ones, and report them to the owner. */
void ctr_save_ports(struct ctr *ctr, const struct net_result *n);
/** ctr_has_no_interfaces() - whether the network mode is host, none or container:, in which there
 * is nothing to attach or adopt. */
bool ctr_has_no_interfaces(const struct ctr *ctr);
/** ctr_shares_network() - whether the network mode is container:. */
bool ctr_shares_network(const struct ctr *ctr);

/* endpoint.c */
/** ctr_endpoint_option() - the value of the driver option @key, borrowed from @at, or NULL. */
const char *ctr_endpoint_option(const Swarm__V1__NetworkAttachment *at, const char *key);
/** ctr_endpoint_sysctl_list() - the endpoint's sysctls, borrowed from @at; NULL if it has none or they
 * are malformed. */
const char *ctr_endpoint_sysctl_list(const Swarm__V1__NetworkAttachment *at);
/** ctr_endpoint_of() - the interface name, gateway priority and link-local addresses of @at. */
struct net_endpoint ctr_endpoint_of(const Swarm__V1__NetworkAttachment *at);
/** ctr_endpoint_sysctls() - add the sysctls of @c that concern interfaces. */
void ctr_endpoint_sysctls(const Swarm__V1__ContainerSpec *c, struct ctr_attach *out);
/** ctr_endpoint_avoid() - add the static addresses of all other containers. */
void ctr_endpoint_avoid(const struct ctr *ctr, struct ctr_attach *out);

/* net_files.c: /etc/hosts and /etc/resolv.conf */
struct ctr_net_files {
    char *hosts, *resolv_conf;
};
/** ctr_check_net_files() - Return: 0; SW_E_INVALID if a text in @a would add a line to them. */
[[nodiscard]] int ctr_check_net_files(const struct net_attach *a, struct sw_err *err);
/** ctr_write_net_files() - replace the container's files. Return: 0; -errno. */
[[nodiscard]] int ctr_write_net_files(const struct ctr *ctr, const char *hosts,
                                      const char *resolv_conf, struct sw_err *err);
/** ctr_copy_net_files() - replace the files of the containers that run in the network namespace of
 * @ctr. Failures are logged. */
void ctr_copy_net_files(const struct ctr *ctr, const struct net_result *r);
/** ctr_merge_net_files() - apply the change of the generated texts from @before to @after to the
 * files of @ctr and of those containers. Failures are logged. */
void ctr_merge_net_files(const struct ctr *ctr, const struct ctr_net_files *before,
                         const struct net_result *after);

/* compose/guard.c */
/** ctr_check_compose() - may @ctr write to its volumes and folders?
 * Return: 0; SW_E_FORBIDDEN for a container of Compose; -EAGAIN for a task, which must wait. */
[[nodiscard]] int ctr_check_compose(const struct ctr *ctr, struct sw_err *err);

/* health.c: the health check of a running container. Its results are kept until
 * ctr_health_free(). */
void ctr_health_start(struct ctr *ctr);
void ctr_health_stop(struct ctr *ctr);
void ctr_health_free(struct ctr *ctr);
void ctr_health_get_info(const struct ctr *ctr, struct ctr_info *out);

/* router.c */
bool ctr_is_router(const Swarm__V1__ContainerConfig *s);

/* share.c */
/** ctr_join_namespaces() - set the namespaces in @c that are shared with other containers. Return:
 * 0; SW_E_NOT_FOUND; SW_E_CONFLICT if one is not running or does not share. */
[[nodiscard]] int ctr_join_namespaces(const struct ctr *ctr, struct container_spec *c,
                                      struct sw_err *err);
/** ctr_network_owner() - the container named by the network mode container:, or NULL if it has been
 * removed. */
const struct ctr *ctr_network_owner(const struct ctr *ctr);
/** ctr_runs_in_network_of() - whether @ctr is running and its network mode names @owner. */
bool ctr_runs_in_network_of(const struct ctr *ctr, const struct ctr *owner);
/** ctr_read_shared_file() - the file @name, such as "hosts", from the bundle of
 * ctr_network_owner(). Release with sw_free(); NULL on failure. */
char *ctr_read_shared_file(const struct ctr *ctr, const char *name);
/** ctr_transfer_volumes() - before the bundle is removed, move each anonymous volume that another
 * container uses into that container's bundle. */
void ctr_transfer_volumes(const struct ctr *ctr);
/** ctr_find_volumes() - repair the record if swarmd exited between moving a volume and saving its
 * new location. */
void ctr_find_volumes(struct ctr *ctr);

/* wait.c */
/** ctr_clients_notify() - call the waiting clients. @c: the sandbox that is about to start; NULL if
 * @ctr is being freed. */
void ctr_clients_notify(struct ctr *ctr, struct container *c);
/** ctr_wake() - complete the waits for @reached and for the conditions before it in the enum. */
void ctr_wake(struct ctr *ctr, enum ctr_until reached, int code);
/** ctr_wake_if_stopped() - complete the waits for CTR_NOT_RUNNING if a restart was abandoned. */
void ctr_wake_if_stopped(struct ctr *ctr);

/* restart.c */
/** ctr_enable_restart() - record that the container was started, so that its policy applies. */
void ctr_enable_restart(struct ctr *ctr);
/** ctr_restart_ended() - schedule a restart if the policy wants one. @adopted: the container was
 * found stopped during adoption. */
void ctr_restart_ended(struct ctr *ctr, bool adopted);
/** ctr_restart_in_progress() - whether the prepare or start in progress belongs to the restart
 * policy rather than to the owner. */
bool ctr_restart_in_progress(const struct ctr *ctr);
void ctr_restart_completed(struct ctr *ctr, enum ctr_op op, const struct sw_err *err);
void ctr_restart_stop(struct ctr *ctr);
void ctr_restart_get_info(const struct ctr *ctr, struct ctr_info *out);
/** ctr_restart_reset() - reset the restart count and the back-off if the owner starts the
 * container. */
void ctr_restart_reset(struct ctr *ctr);
void ctr_restart_free(struct ctr *ctr);

/* rejoin.c: a network for a living container whose own was lost. */
void ctr_rejoin_start(struct ctr *ctr);
void ctr_rejoin_stop(struct ctr *ctr);

/* log_forward.c: these do nothing unless the log driver forwards to a server. */
/** ctr_log_forward_prepare() - write the log's destination and metadata into the bundle. Return: 0;
 * -errno. */
[[nodiscard]] int ctr_log_forward_prepare(const struct ctr *ctr, const struct spec *spec,
                                          const struct image_config *image, struct sw_err *err);
void ctr_log_forward_start(struct ctr *ctr); /* when the container has started */
/** ctr_log_forward_resume() - after adoption, forward what the previous swarm-logger has not
 * sent. */
void ctr_log_forward_resume(struct ctr *ctr);
/** ctr_log_forward_drain() - before a removal, wait briefly for the rest of the log to be sent.
 * Return: true if @then will be called; false if there is nothing to wait for. */
bool ctr_log_forward_drain(struct ctr *ctr, void (*then)(struct ctr *ctr));
void ctr_log_forward_free(struct ctr *ctr);

/* events.c */
/** ctr_emit_action() - emit a container event without further attributes, such as "start". */
void ctr_emit_action(const struct ctr *ctr, const char *action);
void ctr_emit_die(const struct ctr *ctr); /* from ctr->exit; nothing if the process never ran */
/** ctr_emit_network_events() - emit "connect" after attaching, or "disconnect" before detaching,
 * for each network. */
void ctr_emit_network_events(const struct ctr *ctr, bool connected);

/** ctr_emit_network_event() - likewise, for the network @n only, which is borrowed. */
void ctr_emit_network_event(const struct ctr *ctr, bool connected, const struct ctr_network *n);

/* links.c */
/** ctr_links_check() - check that the linked containers are running. Return: 0; SW_E_NOT_FOUND;
 * SW_E_INTERNAL. */
[[nodiscard]] int ctr_links_check(const struct ctr *ctr, struct sw_err *err);
/** ctr_links_env() - append the environment variables that describe the linked containers. */
void ctr_links_env(const struct ctr *ctr, struct sw_strs *out);
/** ctr_has_links() - whether there are links on the default bridge. */
bool ctr_has_links(const Swarm__V1__ContainerConfig *s);
/** ctr_links_add() - add the linked containers to the extra hosts in @out. */
void ctr_links_add(const struct ctr *ctr, const Swarm__V1__ContainerConfig *s,
                   struct ctr_attach *out);

/* connect.c */
/** ctr_connects_resume() - begin the next queued connect or disconnect, if one may run now. */
void ctr_connects_resume(struct ctr *ctr);
void ctr_connects_cancel(struct ctr *ctr); /* when @ctr is freed */

/* adopt.c */
/* Events of the sandbox during adoption. ctr_adopt_started() returns false if the event comes too
 * late, because the stages are final. */
void ctr_adopt_created(struct ctr *ctr);
bool ctr_adopt_started(struct ctr *ctr);
void ctr_adopt_ended(struct ctr *ctr);
void adoption_free(struct ctr_table *table);

#endif
