/* SPDX-License-Identifier: Apache-2.0
 * compose.h - what the files of "compose" share.
 *
 * A project has no state but the labels of its containers, networks and volumes. They are those of
 * Docker's compose, as are all names, so that either program goes on where the other left off. */
#ifndef SWARM_CLI_CMD_COMPOSE_COMPOSE_H
#define SWARM_CLI_CMD_COMPOSE_COMPOSE_H

#include "cli/client/streams.h"
#include "cli/cmd/common.h"
#include "cli/composefile/request.h"

#define COMPOSE_LABEL "com.docker.compose."

/* One command at work on a project. */
struct composing {
    struct cli *cli;
    const struct args *args;
    struct client *client;
    struct streams *streams;
    json_t *model, *dormant; /* project.h */
    const char *name;
    char *dir;
    struct strv files; /* none: the model is made of labels */
    struct strv env_files, variables;
    struct strv named;  /* services that the user has named */
    struct strv chosen; /* that the command is about, each behind those it depends on */
    /* As the API lists them, with "Name", "Service", "Number" and "OneOff"; by name. */
    json_t *containers;
    json_t *images;        /* service -> id, after compose_have_images() */
    struct follow *follow; /* NULL: no logs are shown */
    bool keeps;            /* what is out of date stays */
    bool beside;           /* and so do replicas that are too many */
};

/* Return: as a command's run. */
typedef int compose_fn(struct composing *x, struct sw_err *err);

/* ---- compose_open.c -------------------------------------------------------------------------- */

enum {
    COMPOSE_FILES = 1 << 0,   /* labels won't do */
    COMPOSE_NEEDS = 1 << 1,   /* what the named services depend on is chosen, too */
    COMPOSE_FIRST = 1 << 2,   /* only the first operand is a service */
    COMPOSE_PATHS = 1 << 3,   /* operands are "service:path", or paths here */
    COMPOSE_NUMBERS = 1 << 4, /* operands are "service=number" */
    COMPOSE_OFFLINE = 1 << 5,
};
/** compose_with() - find the project that the options mean, and run @fn on it. */
int compose_with(struct cli *cli, const struct args *args, unsigned how, compose_fn *fn,
                 struct sw_err *err);
/** compose_getenv() - an env_lookup of a struct composing: the environment, then ".env". */
const char *compose_getenv(void *composing, const char *name);
/** compose_is_on() - @option was given, or else @variable is true. */
bool compose_is_on(struct composing *x, const char *option, const char *variable);
/** compose_progress() - what --progress says; "": nothing. */
const char *compose_progress(struct composing *x);

/* ---- compose_state.c ------------------------------------------------------------------------- */

json_t *compose_service(const struct composing *x, const char *name); /* borrowed; NULL: none */
const char *compose_label(const json_t *object, const char *name);    /* without COMPOSE_LABEL */
/** compose_mark() - the labels that all of a project have, and @kind = @key. @hashed: what it is made of. */
void compose_mark(const struct composing *x, json_t *body, const char *kind, const char *key,
                  const json_t *hashed);
char *compose_hash(const json_t *hashed); /* returned */
/** compose_list() - GET @path, with the filter for the project. @out: returned. */
int compose_list(struct composing *x, const char *path, json_t **out, struct sw_err *err);
/** compose_look() - read @x->containers anew. */
int compose_look(struct composing *x, struct sw_err *err);
/** compose_replicas() - the containers of @service, or with NULL of all chosen; none of "run".
 * @states: "running paused"; NULL: any. Returned. */
json_t *compose_replicas(const struct composing *x, const char *service, const char *states);
/** compose_orphans() - containers of services that the files do not have. Returned. */
json_t *compose_orphans(const struct composing *x);
/** compose_pick() - the replica of --index, or the first. @id: borrowed. Return: 0; SW_E_NOT_FOUND. */
int compose_pick(const struct composing *x, const char *service, const char *states,
                 const char **id, struct sw_err *err);
/** compose_say() - " Container p-web-1  Started", on standard error. */
void compose_say(struct composing *x, const char *kind, const char *name, const char *what);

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
/** compose_act() - on all @containers at a time, with their hooks, and with the options --timeout,
 * --signal and --volumes. Return: 0, or the first failure when all have answered. */
int compose_act(struct composing *x, enum compose_action action, const json_t *containers,
                struct sw_err *err);
/** compose_discard() - stop and remove. */
int compose_discard(struct composing *x, const json_t *containers, struct sw_err *err);

/* ---- making ---------------------------------------------------------------------------------- */

/** compose_image_name() - its "image", or what its build is called. Returned. */
char *compose_image_name(const struct composing *x, const char *service);
compose_fn compose_have_images;   /* of the chosen: pulled or built, as options and policies say */
compose_fn compose_have_objects;  /* the networks and volumes that they use */
compose_fn compose_have_replicas; /* their containers, as many and as new as they should be */
compose_fn compose_mind_orphans;  /* removed or warned of, as the options say */
/** compose_is_used() - one of the chosen uses @key of a @section such as "volumes". */
bool compose_is_used(const struct composing *x, const char *section, const char *key);
int64_t compose_scale_of(const json_t *service);
/** compose_spell() - append a @value of the model (NULL: none) as options of another command. */
void compose_spell(struct strv *words, const char *option, json_t *value);
/** compose_wants_tty() - as -T and -t say, else whether the user is at one. */
bool compose_wants_tty(const struct args *args);
/** compose_build_one() - with those of the command's options that "build" has. */
int compose_build_one(struct composing *x, const char *service, struct sw_err *err);
/** compose_content() - of a secret or config that is no file. @out: borrowed. Return: 0; SW_E_INVALID. */
int compose_content(struct composing *x, const char *section, const char *key, const char **out,
                    struct sw_err *err);

/** compose_hashed() - what of @service makes a container another one. Returned. */
json_t *compose_hashed(const struct composing *x, const json_t *service);
struct compose_replica {
    const char *service;
    const char *name;
    const char *interim;   /* its name while an older one has @name; NULL: that */
    int64_t number;        /* 0: one of "run" */
    const json_t *heir_of; /* inspected: whose volumes without a name it takes over; may be NULL */
};
/** compose_body() - the request for it. @out: returned. */
int compose_body(struct composing *x, const struct compose_replica *r, json_t **out,
                 struct sw_err *err);
/** compose_make() - the container, with its secrets and configs, or nothing. @id: returned. */
int compose_make(struct composing *x, const struct compose_replica *r, json_t *body, char **id,
                 struct sw_err *err);

/* ---- compose_start.c ------------------------------------------------------------------------- */

compose_fn compose_start_chosen; /* in order; with --wait, until they are healthy */
/** compose_await_needs() - until those of the chosen that @service depends on are as it wants them. */
int compose_await_needs(struct composing *x, const char *service, struct sw_err *err);
/** compose_hooks() - run the commands @which ("post_start") of a container's service in it. */
int compose_hooks(struct composing *x, const json_t *container, const char *which,
                  struct sw_err *err);

/* ---- compose_follow.c ------------------------------------------------------------------------ */

struct follow_end {
    bool all;   /* none runs or will, and all is shown */
    bool abort; /* one has ended the way that an option of "up" waits for */
    int status; /* its own */
};
/** compose_follow() - from now on compose_pass() shows the logs of @services (copied).
 * @past: also what is there already, as far as --tail and --since say. */
int compose_follow(struct composing *x, const struct strv *services, bool past, struct sw_err *err);
/** compose_pass() - let up to @ms milliseconds go by, in which answers and logs come. */
int compose_pass(struct composing *x, int ms, struct sw_err *err);
compose_fn compose_follow_look; /* now, since containers were started */
/** compose_followed() - as of the last compose_pass(). Borrowed. */
const struct follow_end *compose_followed(const struct composing *x);
void compose_follow_free(struct follow *f);
/** compose_interrupts() - how often the user has asked an attached "up" to end. */
int compose_interrupts(void);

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
int compose_ls(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
