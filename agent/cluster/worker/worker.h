/* SPDX-License-Identifier: Apache-2.0
 * worker.h - the tasks of this node. One loop thread. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_WORKER_H
#define SWARM_AGENT_CLUSTER_WORKER_WORKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/container/cdi/cdi.h"
#include "agent/container/ctr.h"
#include "common/base/err.h"
#include "common/base/strs.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct proxy;
struct uv_loop_s;
struct worker; /* opaque */
struct worker_task;

#define WORKER_EXAMINATION_MS 5000 /* see worker_options.find_written */

struct worker_options {
    struct uv_loop_s *loop;      /* all borrowed */
    struct ctr_table *ctr_table; /* must outlive the worker */
    struct proxy *proxy;         /* likewise; the controller of the HTTPS proxy. May be NULL. */
    const char *libexec_dir;     /* borrowed; needed only with @proxy */
    const char *hostname;        /* of the node, for templates; copied */
    const char *policy;          /* path of the node's policy (policy.h), borrowed; or NULL */
    /* the generic resources that the node offers, as for resources_parse(); copied */
    const char *const *resources;
    size_t n_resources;
    struct cdi_dirs cdi_dirs; /* borrowed */
    /** report() - a task's status changed; @status is borrowed. */
    void (*report)(void *arg, uint64_t task, const Swarm__V1__TaskStatus *status);
    /** leader() - the connection of the node's session, or NULL if it has none. Without this function,
     * exclusive tasks never start. */
    struct sw_rpc_conn *(*leader)(void *arg);
    /** ask_content() - request the content of a task's secret or config. @done: called once, never
     * inside this call. On success @err has the code 0, and @reply is borrowed and wiped
     * afterwards. Return: 0; < 0 if no manager is reachable, in which case @done is not called. */
    int (*ask_content)(void *arg, const Swarm__V1__ContentRequest *req,
                       void (*done)(void *done_arg, const Swarm__V1__ContentReply *reply,
                                    const struct sw_err *err),
                       void *done_arg, struct sw_err *err);
    /** check_volume() - the task must not start if the volume @name has been moved away. May be NULL.
     * Return: 0; < 0 to reject the task. */
    int (*check_volume)(void *arg, const char *name, struct sw_err *err);
    /** check_claim() - compare @claim (borrowed) with the node's volume, as volume_claim_check() of
     * agent/volume/claim.h does. May be NULL. Return: 0; < 0 ends the task. */
    int (*check_claim)(void *arg, const Swarm__V1__VolumeClaim *claim, struct sw_err *err);
    /** store_claim() - begin to store the token and the slot of @claim (borrowed). May be NULL. */
    void (*store_claim)(void *arg, const Swarm__V1__VolumeClaim *claim);
    /** await_token() - has that ended for the volume @name? May be NULL.
     * Return: 0 if it is on disk; > 0 to be called again soon; < 0 ends the task. */
    int (*await_token)(void *arg, const char *name, struct sw_err *err);
    /** may_start() - the container of @t is prepared, and has waited for @waited_ms. May be NULL.
     * Return: false to be called again soon; it must be true after a few seconds. */
    bool (*may_start)(void *arg, const struct worker_task *t, uint64_t waited_ms);
    /** find_written() - the container of @t has ended before @since_ns, by sw_mono_ns(). Add to @out the paths
     * for TaskData.written. May be NULL. Return: false to be called again soon; it must be true after
     * WORKER_EXAMINATION_MS. */
    bool (*find_written)(void *arg, const struct worker_task *t, int64_t since_ns,
                         struct sw_strs *out);
    /** list_data() - add to @out the paths of the node that have the data to which @t can write. May be NULL.
     * Return: false if it has further data, such as a volume of a plugin. */
    bool (*list_data)(void *arg, const struct worker_task *t, struct sw_strs *out);
    void *arg;
};

/** worker_new() - open the table of tasks in the node's database. @out: returned; release with
 * worker_free(). Return: 0; SW_E_INVALID for a generic resource; SW_E_CORRUPT; -errno. */
[[nodiscard]] int worker_new(struct worker **out, const struct worker_options *o,
                             struct sw_err *err);
/** worker_free() - forget; containers live on. */
void worker_free(struct worker *w);

/** worker_resources() - the generic resources that this node offers. Borrowed; never NULL. */
const Swarm__V1__Resources *worker_resources(const struct worker *w);

/** worker_start() - load the tasks, adopt all containers with ctr_table_start(), and resume the
 * tasks. @done: called once, on the loop. Assignments that arrive earlier wait until then. */
void worker_start(struct worker *w, void (*done)(void *arg), void *arg);

/** worker_assign() - what the managers want; complete or a change. Borrowed. Its tasks are handled
 * at once, so the caller passes a large set in slices (Assignments.kept). */
void worker_assign(struct worker *w, const Swarm__V1__Assignments *a);
/** worker_on_session_lost() - limit the time for which interrupted tasks wait for the managers. */
void worker_on_session_lost(struct worker *w);
/** worker_drain() - handle `draining` and `drained` of @down, which is borrowed. Call it before
 * worker_assign() for the same message. Unknown tasks are ignored. */
void worker_drain(struct worker *w, const Swarm__V1__SessionDown *down);
/** worker_report_all() - a new session: say every status again, and renew the leases. */
void worker_report_all(struct worker *w);
/** worker_list_restarting() - fill in SessionRequest.restarting. @request owns the array. */
void worker_list_restarting(const struct worker *w, Swarm__V1__SessionRequest *request);
/** worker_forget_all() - the node leaves its swarm: stop and remove every task. @done: once, when
 * the last container is gone, or after @limit_ms. */
void worker_forget_all(struct worker *w, uint64_t limit_ms, void (*done)(void *arg), void *arg);

/* A client's request to stop or remove the container of a task. */
struct worker_request {
    bool remove;      /* false: stop it */
    int signo;        /* stop: 0 for the container's stop signal */
    int64_t grace_ms; /* stop: time until SIGKILL; -1 for the task's own */
    bool force;       /* remove: kill it if it is running */
    bool volumes;     /* remove: remove its anonymous volumes too */
    /** done() - called once, never inside worker_request(), when the task has ended or the container
     * is gone. @err: NULL on success; SW_E_INTERNAL if the process survives SIGKILL. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};
/** worker_request() - begin @r, which is copied, for the container with the full ID @container_id.
 * Return: 0; SW_E_NOT_FOUND; SW_E_NOT_MODIFIED for a stop of one that is not running; SW_E_CONFLICT
 * for a removal of one that is, without force. */
[[nodiscard]] int worker_request(struct worker *w, const char *container_id,
                                 const struct worker_request *r, struct sw_err *err);

/* The client of a one-off task, which runs only while that is connected. */
struct worker_client {
    /** ended() - the task has ended with @status, which is borrowed and NULL if swarmd stops. It is called at most
     * once, and the client is detached by then. */
    void (*ended)(struct worker_client *c, const Swarm__V1__TaskStatus *status);
    struct unit *unit; /* private; NULL once it is detached */
};
/** worker_client_join() - make @c, which is borrowed until it is detached, the client of the container with the full
 * ID @container_id. Return: 0; SW_E_CONFLICT unless that has a one-off task that waits for one. */
[[nodiscard]] int worker_client_join(struct worker *w, const char *container_id,
                                     struct worker_client *c, struct sw_err *err);
/** worker_client_start() - let the task start, if @c is not detached. */
void worker_client_start(struct worker_client *c);
/** worker_client_leave() - detach @c, unless it is detached already, and stop the task. */
void worker_client_leave(struct worker_client *c);

/** worker_task_has_ended() - whether the container with the full ID @container_id belongs to a task
 * that has ended, so that it will never run again. */
bool worker_task_has_ended(const struct worker *w, const char *container_id);

/** worker_on_logs() - on_open of METHOD_LOGS; @arg is the worker. */
void worker_on_logs(struct sw_rpc_stream *s, void *arg);

/* A writable mount without a source, or a VOLUME of the image that has no mount. */
struct worker_slot_volume {
    char *target; /* as assigned */
    char *path;   /* the same, with its templates expanded */
    char *name;   /* that it has once it is written */
    bool applies; /* false: it stays anonymous, see sw_slot_volume_applies() */
    bool named;   /* the container has a named volume there */
    /* Private to the folder: */
    bool from_image;
    bool
        is_kept; /* only an earlier image had the VOLUME, so nothing is mounted unless the named volume exists */
    bool image_has_files;
    bool warned;
    int64_t created_ns;   /* of the named volume that the sandbox has; 0: not known */
    char image_files[17]; /* their checksum; "": not known */
};

/** worker_on_slot_volume_written() - the @task has written to its slot volume @name, which is still anonymous.
 * That may not get its name at once, so call this again as long as it has not. */
void worker_on_slot_volume_written(struct worker *w, uint64_t task, const char *name);

/* One task with its container, for lists and inspection. Borrowed for the call. */
struct worker_task {
    const Swarm__V1__AssignedTask *assigned;
    const Swarm__V1__TaskStatus *status;
    const Swarm__V1__ContainerConfig *spec; /* of its container; NULL before there is one */
    const char *container_id;               /* "" before there is one */
    const char *image_id;                   /* "" before it is known */
    const char *bundle;
    struct container *container; /* NULL: none, or it has ended and is forgotten */
    int64_t created_ns, started_ns, finished_ns;
    bool oom_killed;          /* it has exited, and the OOM killer killed one of its processes */
    const char *health;       /* as in struct ctr_info */
    unsigned health_failures; /* in a row */
    const struct ctr_probe *probes; /* the latest results, oldest first */
    size_t n_probes;
    const struct worker_slot_volume
        *slots; /* once the image is known, and until the task has ended */
    size_t n_slots;
};
void worker_each(struct worker *w, void (*visit)(void *arg, const struct worker_task *t),
                 void *arg);
/** worker_visit_container() - visit the task, if any, whose container has the full ID @container_id. */
void worker_visit_container(const struct worker *w, const char *container_id,
                            void (*visit)(void *arg, const struct worker_task *t), void *arg);

#endif
