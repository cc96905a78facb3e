/* SPDX-License-Identifier: Apache-2.0
 * service.h - what the files of "service" share. */
#ifndef SWARM_CLI_CMD_SERVICE_SERVICE_H
#define SWARM_CLI_CMD_SERVICE_SERVICE_H

#include "cli/cmd/common.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/service/service_labels.h"
#include "cli/cmd/verdict/verdict.h"

/* Options create and update have in common. STD(x): the default its help shows, create only. */
/* clang-format off */
#define SERVICE_OPTIONS(STD)                                                                       \
    VERDICT_SERVICE_OPTIONS,                                                                       \
    SERVICE_LABEL_OPTIONS                                                                          \
    OPTION_LIST("cap-add", 0, "Add Linux capabilities"),                 \
    OPTION_LIST("cap-drop", 0, "Drop Linux capabilities"),               \
    OPTION_BOOL("detach", 'd', "Exit immediately instead of waiting for the service to converge"), \
    { "endpoint-mode", 0, OPT_STRING, NULL, "Endpoint mode (vip or dnsrr)", STD("vip"), NULL, false }, \
    { "entrypoint", 0, OPT_STRING, "command", "Overwrite the default ENTRYPOINT of the image", NULL, words_check, false }, \
    OPTION_STRING("health-cmd", 0, "Command to run to check health"),    \
    { "health-interval", 0, OPT_DURATION, NULL, "Time between running the check (ms|s|m|h)", NULL, NULL, false }, \
    OPTION_INT("health-retries", 0, "Consecutive failures needed to report unhealthy"), \
    { "health-start-interval", 0, OPT_DURATION, NULL, "Time between running the check during the start period (ms|s|m|h)", NULL, NULL, false }, \
    { "health-start-period", 0, OPT_DURATION, NULL, "Start period for the container to initialize before counting retries towards unstable (ms|s|m|h)", NULL, NULL, false }, \
    { "health-timeout", 0, OPT_DURATION, NULL, "Maximum time to allow one check to run (ms|s|m|h)", NULL, NULL, false }, \
    OPTION_STRING("hostname", 0, "Container hostname"),                  \
    OPTION_BOOL("init", 0, "Use an init inside each service container to forward signals and reap processes"), \
    OPTION_STRING("isolation", 0, "Service container isolation mode"),   \
    { "limit-cpu", 0, OPT_CPUS, NULL, "Limit CPUs", NULL, NULL, false },                           \
    { "limit-memory", 0, OPT_BYTES, NULL, "Limit Memory", NULL, NULL, false },                     \
    OPTION_INT("limit-pids", 0, "Limit maximum number of processes (default 0 = unlimited)"), \
    OPTION_STRING("log-driver", 0, "Logging driver for service"),        \
    OPTION_LIST("log-opt", 0, "Logging driver options"),                 \
    { "max-concurrent", 0, OPT_UINT, NULL, "Number of job tasks to run concurrently (default equal to --replicas)", NULL, NULL, false }, \
    OPTION_BOOL("no-healthcheck", 0, "Disable any container-specified HEALTHCHECK"), \
    OPTION_BOOL("no-resolve-image", 0, "Do not query the registry to resolve image digest and supported platforms"), \
    OPTION_INT("oom-score-adj", 0, "Tune host's OOM preferences (-1000 to 1000) "), \
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),               \
    OPTION_BOOL("read-only", 0, "Mount the container's root filesystem as read only"), \
    { "replicas", 0, OPT_UINT, NULL, "Number of tasks", NULL, NULL, false },                       \
    { "replicas-max-per-node", 0, OPT_UINT, NULL, "Maximum number of tasks per node (default 0 = unlimited)", NULL, NULL, false }, \
    { "reserve-cpu", 0, OPT_CPUS, NULL, "Reserve CPUs", NULL, NULL, false },                       \
    { "reserve-memory", 0, OPT_BYTES, NULL, "Reserve Memory", NULL, NULL, false },                 \
    { "restart-condition", 0, OPT_STRING, NULL, "Restart when condition is met (\"none\", \"on-failure\", \"any\")", STD("any"), NULL, false }, \
    { "restart-delay", 0, OPT_DURATION, NULL, "Delay between restart attempts (ns|us|ms|s|m|h)", STD("5s"), NULL, false }, \
    { "restart-max-attempts", 0, OPT_UINT, NULL, "Maximum number of restarts before giving up", NULL, NULL, false }, \
    { "restart-window", 0, OPT_DURATION, NULL, "Window used to evaluate the restart policy (ns|us|ms|s|m|h)", NULL, NULL, false }, \
    { "rollback-delay", 0, OPT_DURATION, NULL, "Delay between task rollbacks (ns|us|ms|s|m|h)", STD("0s"), NULL, false }, \
    { "rollback-failure-action", 0, OPT_STRING, NULL, "Action on rollback failure (\"pause\", \"continue\")", STD("pause"), NULL, false }, \
    { "rollback-max-failure-ratio", 0, OPT_FLOAT, NULL, "Failure rate to tolerate during a rollback", STD("0"), NULL, false }, \
    { "rollback-monitor", 0, OPT_DURATION, NULL, "Duration after each task rollback to monitor for failure (ns|us|ms|s|m|h)", STD("5s"), NULL, false }, \
    { "rollback-order", 0, OPT_STRING, NULL, "Rollback order (\"start-first\", \"stop-first\")", STD("stop-first"), NULL, false }, \
    { "rollback-parallelism", 0, OPT_UINT, NULL, "Maximum number of tasks rolled back simultaneously (0 to roll back all at once)", STD("1"), NULL, false }, \
    { "stop-grace-period", 0, OPT_DURATION, NULL, "Time to wait before force killing a container (ns|us|ms|s|m|h)", STD("10s"), NULL, false }, \
    OPTION_STRING("stop-signal", 0, "Signal to stop the container"),     \
    OPTION_BOOL("tty", 't', "Allocate a pseudo-TTY"),                    \
    { "update-delay", 0, OPT_DURATION, NULL, "Delay between updates (ns|us|ms|s|m|h)", STD("0s"), NULL, false }, \
    { "update-failure-action", 0, OPT_STRING, NULL, "Action on update failure (\"pause\", \"continue\", \"rollback\")", STD("pause"), NULL, false }, \
    { "update-max-failure-ratio", 0, OPT_FLOAT, NULL, "Failure rate to tolerate during an update", STD("0"), NULL, false }, \
    { "update-monitor", 0, OPT_DURATION, NULL, "Duration after each task update to monitor for failure (ns|us|ms|s|m|h)", STD("5s"), NULL, false }, \
    { "update-order", 0, OPT_STRING, NULL, "Update order (\"start-first\", \"stop-first\")", STD("stop-first"), NULL, false }, \
    { "update-parallelism", 0, OPT_UINT, NULL, "Maximum number of tasks updated simultaneously (0 to update all at once)", STD("1"), NULL, false }, \
    OPTION_STRING("user", 'u', "Username or UID (format: <name|uid>[:<group|gid>])"), \
    OPTION_BOOL("with-registry-auth", 0, "Send registry authentication details to swarm agents"), \
    OPTION_STRING("workdir", 'w', "Working directory inside the container")
/* clang-format on */

/** service_flags() - put the options of SERVICE_OPTIONS that were given into @spec. */
[[nodiscard]] int service_flags(json_t *spec, const struct args *args, struct sw_err *err);
/** service_networks() - replace names in the Networks array of the task template by ids. */
[[nodiscard]] int service_network_id(struct cli *cli, const char *name, char **id,
                                     struct sw_err *err);
/** service_network_url() - the path that inspects the cluster's network @name. Release with sw_free(). */
char *service_network_url(const char *name);
/** service_refs() - look the ids of Secrets or Configs up. @kind: "Secret" or "Config".
 * @refs: array of references, changed in place. Return: 0; SW_E_NOT_FOUND "secret not found: x". */
[[nodiscard]] int service_refs(struct cli *cli, const char *kind, json_t *refs, struct sw_err *err);
/** service_resolve_image() - give the image its tag and, when the registry answers, its digest and
 * platforms. Never fails: what could not be found out is said on standard error by the caller.
 * @auth: X-Registry-Auth or NULL. Return: true when the registry answered. */
bool service_resolve_image(struct cli *cli, json_t *spec, const char *auth);
/** service_prefetch_image() - announce the request of service_resolve_image() for @image, which has a tag.
 * @with_auth: that call will get the result of service_auth() */
void service_prefetch_image(struct client *c, const char *image, bool with_auth);
void service_warn_unresolved(const char *image);
/** service_auth() - X-Registry-Auth for the spec's image, NULL when nobody is logged in. Returned.
 */
char *service_auth(const json_t *spec);
/** service_send() - POST a spec to @path, print warnings. @answer: must point to NULL; returned, possibly
 * also with an error. */
[[nodiscard]] int service_send(struct cli *cli, const char *path, const json_t *spec,
                               const char *auth, json_t **answer, struct sw_err *err);
/** service_post() - like service_send(), but does not print the warnings. @answer: the response,
 * returned; it is also set if the service was stored without its host addresses, which is an error. */
[[nodiscard]] int service_post(struct cli *cli, const char *path, const json_t *spec,
                               const char *auth, json_t **answer, struct sw_err *err);

/** service_check_deploy() - check that every node has this release, before a service is created or its
 * specification is changed. A leader of the previous release would accept the request and apply its own
 * defaults. @info: the borrowed answer to GET /info, or NULL if only one request follows, which a daemon of this
 * release refuses by itself.
 * Return: 0; SW_E_PRECONDITION, which names the nodes; an error of the client. */
[[nodiscard]] int service_check_deploy(struct cli *cli, const json_t *info, struct sw_err *err);

/** task_has_ended() - true if the observed state of @task is final. */
bool task_has_ended(const json_t *task);
/** task_slot_name() - "SERVICE.SLOT", or "SERVICE.NODE_ID" if @task has no slot. Returned. */
char *task_slot_name(const char *service, const json_t *task);
extern const struct table task_table;
/** tasks_print() - a list of tasks, newest of each slot first, as "service ps" shows them.
 * @full: nothing is shortened. */
[[nodiscard]] int tasks_print(struct cli *cli, const json_t *tasks, const struct args *args,
                              bool full, struct sw_err *err);
extern const struct table service_table;
/** services_rows() - rows of "service ls" out of the API's list. Returned. */
json_t *services_rows(const json_t *services);
/** services_print() - print those rows, and on stderr a warning for each service that has left data
 * behind. Return: as cmd_table_configured(). */
[[nodiscard]] int services_print(const json_t *services, const struct args *args,
                                 struct sw_err *err);

[[nodiscard]] int service_run_create(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_update(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_rollback(struct cli *cli, const struct args *args,
                                       struct sw_err *err);
[[nodiscard]] int service_run_history(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_stop(struct cli *cli, const struct args *args, struct sw_err *err);
/** service_wait_stopped() - wait until the tasks of the stopped service @name have ended, or those of the stopped
 * services of that stack. It warns of tasks on nodes that cannot be reached. */
[[nodiscard]] int service_wait_stopped(struct cli *cli, const char *name, bool is_stack,
                                       struct sw_err *err);
[[nodiscard]] int service_run_start(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_restart(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_promote(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_scale(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_ls(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option service_run_options[];
[[nodiscard]] int service_run_job(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_runs(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_ps(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_logs(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option service_logs_options[];
extern const struct option task_ps_options[]; /* of "service ps" and "node ps" */
/** service_print_stack_logs() - the logs of the stack that @args names, with service_logs_options.
 * @services: those that it has now, which decide the width of the prefixes. */
[[nodiscard]] int service_print_stack_logs(struct cli *cli, const struct args *args,
                                           const json_t *services, struct sw_err *err);
void service_pretty(struct cli *cli, struct sw_buf *out, const json_t *service);

extern const struct option service_create_options[];
extern const struct option service_update_options[];
extern const struct option service_history_options[];

/* service_edit.c - the -add and -rm options of "service update". */
/** service_edit() - apply them to @spec. Lists keep their order where the engine sees it (env,
 * hosts), and are sorted where it does not, so that nothing looks changed that is not. */
[[nodiscard]] int service_edit(struct cli *cli, json_t *spec, const struct args *args,
                               struct sw_err *err);

/* service_exec.c - "service exec", "service cp" and "service stats". They find the containers of
 * tasks and then use the container endpoints, which a manager passes to the task's node. */
extern const struct option service_exec_options[];
extern const struct option service_stats_options[];
/** service_exec_target() - how @args, of "service exec" or "service run", connects the streams. It has no container. */
struct exec_target service_exec_target(const struct args *args);
[[nodiscard]] int service_run_exec(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_cp(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int service_run_stats(struct cli *cli, const struct args *args, struct sw_err *err);

/* one_off.c - "service run SERVICE COMMAND". agent/api/container/one_off.c has the protocol. */
/** one_off_run() - run the command of @args to its end. Return: its exit status; < 0. */
[[nodiscard]] int one_off_run(struct cli *cli, const struct args *args, struct sw_err *err);

/* service_forward.c - "service forward" and "visualizer". */
extern const struct option visualizer_options[];
[[nodiscard]] int service_run_forward(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int visualizer_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
