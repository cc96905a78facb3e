/* SPDX-License-Identifier: Apache-2.0
 * api_priv.h - what the files of routes share. */
#ifndef SWARM_MANAGER_API_API_PRIV_H
#define SWARM_MANAGER_API_API_PRIV_H

#include <jansson.h>

#include "common/base/ip.h"
#include "common/http/docker.h"
#include "common/http/logs.h"
#include "common/http/object_name.h"
#include "manager/api/api.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/api/codec/task_json.h"
#include "manager/api/list.h"
#include "manager/api/service/task_access.h"
#include "manager/api/wait.h"
#include "manager/storage/check/check.h"
#include "manager/view/view.h"

#define API_NO_LEADER_TEXT                                                                         \
    "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too "   \
    "few managers are online. Make sure more than half of the managers are online."
#define API_NOT_LOADED_TEXT "this manager has not loaded the cluster's state yet"

struct api {
    struct api_options o;
    struct control *control;
    struct view *view;
    struct api_waiting *waiting; /* for a leader; NULL once stopped */
    struct api_barrier *barrier; /* NULL once stopped */
    struct api_lists *lists;     /* NULL once stopped */
    struct task_json *task_json;
    struct sw_list forwarded; /* see forward.h */
    struct view_observer observer;
    struct sw_list follows; /* logs of services that new tasks join: logs.c */
    struct api_events *events;
    struct sw_list zones; /* time zones that were read recently: zones.c */
    struct why *why;      /* NULL once stopped */
    struct interrupted_execs interrupted_execs;
    struct read_only *read_only; /* NULL until its first request, and once stopped */
    struct stack_judge *judge;
    struct sw_list stack_watches;       /* see stack/watch.h */
    struct sw_list stack_requests;      /* see stack/routes.h */
    struct sw_list response_watches;    /* see response_watch.h */
    struct http_router *watched_routes; /* the routes that those may use */
};

/* A write under way: the request waits for the store. One per request. */
struct api_write;

/**
 * api_write_new() - from here on the request is answered by api_done() or api_refuse()
 * @ok: called when the change is committed; finishes the request
 *
 * A client that goes away does not undo the write. A write undecided for API_DEADLINE_MS is
 * answered with an error that says it may still happen.
 */
#define API_DEADLINE_MS 20000
struct api_write *api_write_new(struct api *a, struct http_request *req,
                                void (*ok)(struct http_request *req, const char *id));
/** api_write_warn() - add the array @warnings (owned) to the response of api_ok_created() or
 * api_ok_warnings(), unless it is empty. That of api_ok_network() gets the first one. */
void api_write_warn(struct api_write *w, json_t *warnings);
/** api_write_check_data() - add the warnings of data_check() to @w. The view and the time are filled in. */
void api_write_check_data(struct api_write *w, struct data_change change);
/** api_write_created() - respond with status 201 and @body (owned), instead of calling ok(). */
void api_write_created(struct api_write *w, json_t *body);
/** api_warnings_json() - @texts as an array for api_write_warn(), without control characters. Returned. */
json_t *api_warnings_json(const struct sw_strs *texts);
control_done api_done; /* control's callback; its arg is the api_write */
/** api_create_done() - api_done() for a change that is proposed once. If it lost a race with another
 * change, the handler runs again. */
control_done api_create_done;
/** api_refuse() - control refused at once. */
void api_refuse(struct api_write *w, const struct sw_err *err);

/* Ready-made ok(): 200 empty, 204, 201 {"ID"}, 200 {"Warnings":null}. */
void api_ok_empty(struct http_request *req, const char *id);
void api_ok_no_content(struct http_request *req, const char *id);
void api_ok_created(struct http_request *req, const char *id);
void api_ok_network(struct http_request *req, const char *id); /* 201 {"Id", "Warning"} */
void api_ok_warnings(struct http_request *req, const char *id);

enum api_lock api_lock_state(const struct api *a);
bool api_is_loaded(const struct api *a);
/** api_enter() - first line of every handler. Return: true if this manager leads and its view is
 * confirmed to be current. Otherwise the request has been taken over, and the handler may be run
 * again later. */
bool api_enter(struct api *a, struct http_request *req);
/** api_enter_reading() - like api_enter(), for reads that must work without a leader. This manager
 * then answers from its own state as soon as that is loaded, with a Warning header that it may be
 * stale. */
bool api_enter_reading(struct api *a, struct http_request *req);
/** api_find() - view_find() of the request's {id}; answers 404 itself. NULL: answered. */
struct view_object *api_find(struct api *a, struct http_request *req, enum view_kind kind);
/** api_find_node() - view_find() for nodes, which can also be named by hostname. With @loosely,
 * case is ignored, and a node that was given a name is still found by its hostname. Of several nodes
 * with that hostname, the only one that is not down is meant. @out: borrowed from @v.
 * Return: as view_find(). */
[[nodiscard]] int api_find_node(const struct view *v, const char *what, bool loosely,
                                struct view_object **out, struct sw_err *err);
/** api_version_of() - the query's version. Return: 0; SW_E_INVALID "invalid node version ''...". */
[[nodiscard]] int api_version_of(struct http_request *req, const char *kind, uint64_t *out,
                                 struct sw_err *err);

/* ---- encoders (object_codec.c, node_object.c) ------------------------------------------------ */

/** api_head() - {"ID","Version":{"Index"},"CreatedAt","UpdatedAt"} to begin an object with. */
json_t *api_head(const struct view_object *o);
void api_set_time(json_t *o, const char *name, uint64_t ns);
/* These leave the member out if its value is 0, false, "" or NULL. api_put_text() is for a text that a node or a
 * program has chosen, and applies why_text(). */
void api_put_time(json_t *o, const char *name, uint64_t ns);
void api_put_flag(json_t *o, const char *name, bool value);
void api_put_string(json_t *o, const char *name, const char *value);
void api_put_text(json_t *o, const char *name, const char *text);
/** api_messages_json() - an array with the codec_write() of each of the @n in the repeated field @messages. */
json_t *api_messages_json(const struct codec *c, size_t n, const void *messages);
json_t *api_service_json(const struct api *a, const struct view_service *s, bool defaults);
#define API_TASK_NAME_MAX 192 /* room for task_name() */
/** api_address_text() - an address on network @n with its prefix length. */
struct sw_ip_text api_address_text(const Swarm__V1__Network *n, uint32_t addr);
/** api_attached_network_json() - a network as it appears inside a task. */
json_t *api_attached_network_json(const struct view_object *o);
json_t *api_node_json(const struct api *a, const struct view_node *n);
struct unconfirmed;
/* api_unconfirmed() - the nodes that have not reported yet (verdict/unconfirmed.h), borrowed; may be NULL. */
const struct unconfirmed *api_unconfirmed(const struct api *a);
/** api_is_docker_program() - true if the request comes from the program "docker". */
bool api_is_docker_program(const struct http_request *req);
/** api_listed_node_json() - a node in a list. With @for_docker, Status.State also names the
 * problems that prevent tasks, as in "ready (disk-full)", because "docker node ls" shows no other
 * part of the status. Other clients get the plain state: some reject one that they do not know. */
json_t *api_listed_node_json(const struct api *a, const struct view_node *n, bool for_docker);
/** api_node_add_software() - add the extension Description.Software to the @object of @n, if @req asks for it.
 * Return: @object. */
json_t *api_node_add_software(json_t *object, const struct view_node *n,
                              const struct http_request *req);
/** api_node_name() - what people call a node by: its given name, else its hostname; borrowed. */
const char *api_node_name(const struct view_node *n);
/** api_tls_json() - the "TLSInfo" of node @n, or of the swarm if @n is NULL. */
json_t *api_tls_json(const struct view *v, const Swarm__V1__Node *n);
json_t *api_network_json(const struct view_object *o);
/** api_read_network() - decode the @body of /networks/create, and append to @warnings what is ignored.
 * @out: returned, pb_free(). Return: as codec_read_request(). */
[[nodiscard]] int api_read_network(const json_t *body, Swarm__V1__NetworkSpec **out,
                                   struct sw_strs *warnings, struct sw_err *err);

/* ---- logs (logs.c) --------------------------------------------------------------------------- */

/** api_logs() - stream the logs of @of, a service or a task, and finish the request. Whoever
 * follows a service gets the logs of later tasks, too. */
void api_logs(struct api *a, struct http_request *req, const struct view_object *of,
              const struct docker_log_query *r);
http_handler api_on_stack_logs; /* GET /stacks/{name}/logs; its arg is the struct api */
/** api_logs_init() - before the first api_logs(): observes the view until api_logs_fini(). */
void api_logs_init(struct api *a);
void api_logs_fini(struct api *a);

/* ---- events (events.c) ----------------------------------------------------------------------- */

struct api_events; /* opaque */
/** api_events_new() - start recording the changes of @v as events, until api_events_free(). */
struct api_events *api_events_new(struct view *v);
void api_events_stop(struct api_events *e); /* disconnects all subscribers */
void api_events_free(struct api_events *e); /* after api_events_stop() */
http_handler api_on_events;                 /* GET /events; its arg is the struct api */

/* ---- routes ---------------------------------------------------------------------------------- */

/* Each table ends with an empty row. The argument of all handlers is the struct api. */
extern const struct http_route api_address_routes[], api_alert_routes[], api_backup_routes[],
    api_certificate_routes[], api_history_routes[], api_https_routes[], api_network_routes[],
    api_node_routes[], api_problem_routes[], api_replicated_routes[], api_restore_routes[],
    api_secret_routes[], api_service_routes[], api_stack_claims_routes[], api_stack_read_routes[],
    api_stack_write_routes[], api_swarm_routes[], api_task_access_routes[], api_task_routes[],
    api_volume_backup_routes[], api_volume_move_routes[], api_volume_restore_routes[],
    api_volume_routes[];
/** api_add_get_route() - add the one route GET @pattern to @router. The whole pattern is compared, so
 * /services/{id} does not also add a route such as /services/summary. Return: as http_router_add(). */
[[nodiscard]] int api_add_get_route(struct api *a, struct http_router *router, const char *pattern,
                                    struct sw_err *err);

/* The handlers that are not in the file of their table. */
http_handler api_on_backup_new_key, api_on_backup_setup, api_on_node_df, api_on_node_diagnose,
    api_on_node_ping, api_on_node_prune, api_on_node_reboot_end, api_on_node_reboot_plan,
    api_on_one_off, api_on_send_capture, api_on_status, api_on_verdict, api_on_volume_copies;

/** api_https_updating_proxy() - the hostname of a node whose proxy has not confirmed the routes. Borrowed; NULL if
 * there is none. */
const char *api_https_updating_proxy(const struct api *a);
/** api_no_leader() - the error while there is no leader. It names a manager that is too old. */
struct sw_err api_no_leader(const struct api *a);

/* Label lookup for docker_filters_labels(); @annotations: Swarm__V1__Annotations. */
const char *api_label(const void *annotations, const char *name);

/** api_report_name() - pass the name in @annotations (may be NULL) to http_set_object_name(). */
void api_report_name(struct http_request *req, const Swarm__V1__Annotations *annotations);
/** api_report_name_of_id() - the same for the request's {id}, if view_find() finds it. Handlers that
 * use api_find() need not call it. */
void api_report_name_of_id(const struct api *a, struct http_request *req, enum view_kind kind);

/** cron_json_add() - if @s has a schedule, set "CronStatus", an extension, and "UpdateStatus" in its
 * object @service. Both are borrowed. */
void cron_json_add(json_t *service, const Swarm__V1__Service *s);

#endif
