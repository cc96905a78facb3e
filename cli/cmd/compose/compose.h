/* SPDX-License-Identifier: Apache-2.0
 * compose.h - declarations shared by the "compose" commands.
 *
 * A project has no state other than the labels on its containers, networks and volumes. Labels and
 * names are the same as Docker Compose's, so either program can manage a project that the other one
 * created. Release returned JSON values with json_decref() and strings with sw_free(). */
#ifndef SWARM_CLI_CMD_COMPOSE_COMPOSE_H
#define SWARM_CLI_CMD_COMPOSE_COMPOSE_H

#include "cli/client/concurrent/streams.h"
#include "cli/cmd/common.h"
#include "cli/composefile/request.h"

#define COMPOSE_LABEL "com.docker.compose."

/* The state of one compose command. */
struct composing {
    struct cli *cli;
    const struct args *args;
    const struct args *options; /* those that select the project, such as --file */
    struct client *client;
    struct streams *streams;
    json_t *model, *dormant; /* the project and its disabled services; see project.h */
    const char *name;
    char *dir;
    struct strv files; /* empty if the model was reconstructed from labels */
    struct strv env_files, variables, profiles;
    struct strv named;  /* services named on the command line */
    struct strv chosen; /* services to act on, each after its dependencies */
    /* The project's containers as the API lists them, sorted by name, with the added members
     * "Name", "Service", "Number" and "OneOff". */
    json_t *containers;
    json_t *images;        /* service -> image ID, set by compose_ensure_images() */
    struct follow *follow; /* NULL unless logs are shown */
    bool no_recreate;      /* do not recreate outdated containers and networks */
    bool keep_surplus;     /* do not remove surplus replicas */
};

/* Return: as for command.run. */
typedef int compose_fn(struct composing *x, struct sw_err *err);

/* ---- compose_open.c -------------------------------------------------------------------------- */

enum {
    COMPOSE_FILES = 1 << 0,   /* compose files are required; labels are not enough */
    COMPOSE_DEPS = 1 << 1,    /* also select the dependencies of the named services */
    COMPOSE_FIRST = 1 << 2,   /* only the first operand is a service */
    COMPOSE_PATHS = 1 << 3,   /* operands are "service:path" or local paths */
    COMPOSE_NUMBERS = 1 << 4, /* operands are "service=number" */
    COMPOSE_OFFLINE = 1 << 5, /* do not connect to the daemon */
    COMPOSE_STARTS = 1 << 6,  /* refuse the name of a stack */
    COMPOSE_CHANGES =
        1 << 7, /* likewise, unless the project has containers and keeps its volumes */
};
/** compose_with() - open the project that the options select and run @fn on it. @how is a
 * combination of the flags above. */
[[nodiscard]] int compose_with(struct cli *cli, const struct args *args, unsigned how,
                               compose_fn *fn, struct sw_err *err);
/** compose_find_files() - set the directory, files, variables and profiles of @x from its options and
 * the environment. Release them with compose_files_fini(). Return: 0; the error of an env file. */
[[nodiscard]] int compose_find_files(struct composing *x, const struct compose_world *w,
                                     struct sw_err *err);
void compose_files_fini(struct composing *x);
/** compose_default_dir() - the nearest directory at or above the working directory that has a compose file
 * with a default name. Return: NULL if there is none. */
char *compose_default_dir(void);
/** compose_split_setting() - append the values @given for an option to @out, or else those in the value of its
 * @variable, which may be NULL. */
void compose_split_setting(const struct strv *given, const char *variable, char separator,
                           struct strv *out);
/** compose_getenv() - an env_lookup for a struct composing: the environment first, then ".env". */
const char *compose_getenv(void *composing, const char *name);
/** compose_is_on() - the value of the boolean @option if it was given, otherwise of @variable. */
bool compose_is_on(struct composing *x, const char *option, const char *variable);
/** compose_progress() - the progress mode from the options or COMPOSE_PROGRESS; "" if unset. */
const char *compose_progress(struct composing *x);

/* ---- compose_state.c ------------------------------------------------------------------------- */

json_t *compose_service(const struct composing *x, const char *name); /* borrowed, or NULL */
const char *compose_label(const json_t *object, const char *name); /* @name omits COMPOSE_LABEL */
/** compose_set_labels() - add the project, version and config-hash labels to the request @body, and the
 * label @kind with the value @key. The hash is computed from @hashed. */
void compose_set_labels(const struct composing *x, json_t *body, const char *kind, const char *key,
                        const json_t *hashed);
char *compose_hash(const json_t *hashed); /* returned */
/** compose_list() - GET @path, filtered by the project label. @out: returned. */
[[nodiscard]] int compose_list(struct composing *x, const char *path, json_t **out,
                               struct sw_err *err);
/** compose_refresh() - reload @x->containers from the daemon. */
[[nodiscard]] int compose_refresh(struct composing *x, struct sw_err *err);
/** compose_replicas() - the containers of @service, or of all selected services if it is NULL.
 * One-off containers are excluded. @states: a list like "running paused"; NULL for any.
 * Returned. */
json_t *compose_replicas(const struct composing *x, const char *service, const char *states);
/** compose_orphans() - the containers of services that are not in the compose files. Returned. */
json_t *compose_orphans(const struct composing *x);
/** compose_pick() - the replica that --index selects, or else the first. @id: borrowed.
 * Return: 0; SW_E_NOT_FOUND. */
[[nodiscard]] int compose_pick(const struct composing *x, const char *service, const char *states,
                               const char **id, struct sw_err *err);
/** compose_report() - print a progress line like " Container p-web-1 Started" to standard error. */
void compose_report(struct composing *x, const char *kind, const char *name, const char *what);
/** compose_report_begin() - likewise for " Container p-web-1 Starting", but only with
 * "--progress plain". Ansible recognizes a change by these lines. A NULL @what prints nothing. */
void compose_report_begin(struct composing *x, const char *kind, const char *name,
                          const char *what);

#define COMPOSE_ALIVE "running paused restarting"
enum compose_action {
    ACT_START,
    ACT_STOP,
    ACT_RESTART,
    ACT_KILL,
    ACT_PAUSE,
    ACT_UNPAUSE,
    ACT_REMOVE
};
/** compose_act() - apply @action to all @containers concurrently. Runs their lifecycle hooks and
 * honours --timeout, --signal and --volumes. Return: 0, or the first error, once all requests have
 * finished. */
[[nodiscard]] int compose_act(struct composing *x, enum compose_action action,
                              const json_t *containers, struct sw_err *err);
/** compose_discard() - stop and remove @containers. */
[[nodiscard]] int compose_discard(struct composing *x, const json_t *containers,
                                  struct sw_err *err);

/* ---- creating images, networks, volumes and containers --------------------------------------- */

/** compose_image_name() - the service's "image", or else "PROJECT-SERVICE". Returned. */
char *compose_image_name(const struct composing *x, const char *service);
/* These bring the selected services up to date. */
compose_fn compose_ensure_images;   /* pull or build images according to the pull policy */
compose_fn compose_ensure_objects;  /* create the networks and volumes that they use */
compose_fn compose_ensure_replicas; /* create, recreate and remove containers */
compose_fn compose_handle_orphans;  /* remove orphans or warn about them */
/** compose_is_used() - whether a selected service uses @key of a @section such as "volumes". */
bool compose_is_used(const struct composing *x, const char *section, const char *key);
int64_t compose_scale_of(const json_t *service);
/** compose_append_option() - append @value from the model (may be NULL) to the command line @words, as one
 * or more --@option arguments. */
void compose_append_option(struct strv *words, const char *option, json_t *value);
/** compose_build_options() - append the options of "build" for the "build" and "platform" of @service,
 * except its secrets, to @words. @name is used in warnings. */
void compose_build_options(const json_t *service, const char *name, struct strv *words);
/** compose_wants_tty() - as set by -T or -t; by default, whether stdin and stdout are terminals. */
bool compose_wants_tty(const struct args *args);
/** compose_build_one() - build the image of @service, passing on the command's build options. */
[[nodiscard]] int compose_build_one(struct composing *x, const char *service, struct sw_err *err);
/** compose_content() - the data of a secret or config that is defined by "content" or
 * "environment". @out: borrowed. Return: 0; SW_E_INVALID. */
[[nodiscard]] int compose_content(struct composing *x, const char *section, const char *key,
                                  const char **out, struct sw_err *err);

/** compose_hashed() - the part of @service that goes into the config hash. If it changes, the
 * containers are recreated. Returned. */
json_t *compose_hashed(const struct composing *x, const json_t *service);
struct compose_replica {
    const char *service;
    const char *name;
    const char *interim; /* temporary name while the old container still has @name; or NULL */
    int64_t number;      /* 0 for a one-off container ("compose run") */
    /* inspect result of the container whose anonymous volumes it takes over; may be NULL */
    const json_t *predecessor;
};
/** compose_body() - the body for POST /containers/create. @out: returned. */
[[nodiscard]] int compose_body(struct composing *x, const struct compose_replica *r, json_t **out,
                               struct sw_err *err);
/** compose_make() - create the container and copy its secrets and configs into it. If that fails,
 * the container is removed again. @id: returned. */
[[nodiscard]] int compose_make(struct composing *x, const struct compose_replica *r, json_t *body,
                               char **id, struct sw_err *err);

/* ---- compose_start.c ------------------------------------------------------------------------- */

compose_fn compose_start_chosen; /* in dependency order; with --wait, waits for health */
/** compose_await_dependencies() - wait until the selected dependencies of @service meet their depends_on
 * conditions. */
[[nodiscard]] int compose_await_dependencies(struct composing *x, const char *service,
                                             struct sw_err *err);
/** compose_hooks() - run the service's hooks of type @which ("post_start") in @container. */
[[nodiscard]] int compose_hooks(struct composing *x, const json_t *container, const char *which,
                                struct sw_err *err);

/* ---- compose_follow.c ------------------------------------------------------------------------ */

struct follow_end {
    bool all;   /* no container is running or restarting, and all output is printed */
    bool abort; /* a container's exit triggered one of the --abort-on-* options */
    int status; /* that container's exit code */
};
/** compose_follow() - make compose_poll() print the logs of @services (copied) from now on. If
 * @past is set, existing output is printed too, as limited by --tail and --since. */
[[nodiscard]] int compose_follow(struct composing *x, const struct strv *services, bool past,
                                 struct sw_err *err);
/** compose_poll() - wait up to @ms milliseconds, processing responses and logs. */
[[nodiscard]] int compose_poll(struct composing *x, int ms, struct sw_err *err);
compose_fn compose_follow_refresh; /* check for started containers immediately */
/** compose_followed() - the state as of the last compose_poll(). Borrowed. */
const struct follow_end *compose_followed(const struct composing *x);
void compose_follow_free(struct follow *f);
/** compose_interrupts() - the number of SIGINT and SIGTERM signals that an attached "up" has
 * received. */
[[nodiscard]] int compose_interrupts(void);

/* ---- the commands ---------------------------------------------------------------------------- */

compose_fn compose_up, compose_create, compose_scale;    /* compose_up.c */
compose_fn compose_start, compose_stop, compose_restart; /* compose_start.c */
compose_fn compose_down, compose_rm, compose_kill, compose_pause,
    compose_unpause;                                  /* compose_down.c */
compose_fn compose_pull, compose_push, compose_build; /* compose_images.c */
compose_fn compose_logs;                              /* compose_follow.c */
compose_fn compose_run;                               /* compose_run.c */
/* compose_inside.c */
compose_fn compose_exec, compose_attach, compose_cp, compose_top, compose_stats, compose_events,
    compose_volumes, compose_wait;
/* compose_show.c */
compose_fn compose_ps, compose_port, compose_images, compose_config;
[[nodiscard]] int compose_ls(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
