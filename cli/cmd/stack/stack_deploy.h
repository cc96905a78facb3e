/* SPDX-License-Identifier: Apache-2.0
 * stack_deploy.h - declarations shared by the files of "deploy", "stack deploy" and "stack diff". */
#ifndef SWARM_CLI_CMD_STACK_STACK_DEPLOY_H
#define SWARM_CLI_CMD_STACK_STACK_DEPLOY_H

#include "cli/cmd/stack/stack.h"

struct deploy {
    struct cli *cli;
    struct client *client;
    const struct args *args;
    const struct args *typed; /* @args without the defaults of "swarm deploy" */
    int (*run)(struct deploy *d, struct sw_err *err); /* of stack_with_deploy() */
    const char *stack;
    bool as_docker;     /* called as "docker": ignore what Docker's client ignores */
    bool as_project;    /* "swarm deploy" */
    char *project_dir;  /* absolute; NULL unless @as_project */
    char *project_name; /* likewise; @stack points to it */
    json_t *wanted;     /* the result of compose_convert(); "relative" is adapt_relative_mounts() */
    bool is_swarmd;     /* the daemon is not dockerd */
    bool must_wait;     /* some node lacks this release, so changes are only shown */
    json_t *services;   /* name -> existing service of the stack */
    json_t *networks;   /* name -> existing network of the stack */
    json_t *cluster;    /* for compare_service() */
    json_t
        *builds;   /* service -> {"image", "build", "platform", "secrets"}; empty without --build */
    json_t *built; /* tag -> the manifest that this run built, as the API lists it */
    bool is_previewed;     /* the leader has checked the data of all services together */
    struct strv restarted; /* the compared services whose tasks are replaced */
    struct strv pinned;    /* the services that stack_pin_image() has been called for */
    struct strv ids;       /* IDs of the deployed services, to wait for */
    struct strv made;      /* API paths of the other objects that this run created */
    struct strv refusals;  /* of stack_refuse() */

    json_t *parts;                 /* the secrets to create for the project's files, or NULL */
    struct strv inactive_writable; /* see struct project_options */
    struct strv private_files;     /* absolute; see project_inputs.h */
    struct strv files_only;        /* see struct project_plan */
};

/* Functions that take @err return 0 or an error of the client, unless they say otherwise. */

/** stack_with_deploy() - load the files, check them against the cluster without changing it, and call
 * @run. Return: the first error; 1 if refusals have been printed; or the result of @run. */
int stack_with_deploy(struct cli *cli, const struct args *args, enum file_format format,
                      int (*run)(struct deploy *d, struct sw_err *err), struct sw_err *err);
/** stack_refuse() - record why the deploy must not run, and go on checking. stack_with_deploy() prints all
 * reasons together, before anything is changed. The text has the cause, and then an indented line for each remedy. */
void stack_refuse(struct deploy *d, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/** stack_position() - file and line of the object @name of @kind, or of its label if the message @text begins
 * with "label KEY:". Borrowed; "" if unknown. */
const char *stack_position(const struct deploy *d, const char *kind, const char *name,
                           const char *text);
/** stack_refuse_at() - likewise, after the position of the object @name of @kind in the files. */
void stack_refuse_at(struct deploy *d, const char *kind, const char *name, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/** stack_command() - the command as the user has typed it, with the further @options, for a remedy.
 * Release with sw_free(). */
char *stack_command(const struct deploy *d, const char *options);
/** stack_refuse_variables() - refuse the unset variables of @files, and its use of a replaced ".env".
 * @loaded: as for unset_found(). */
void stack_refuse_variables(struct deploy *d, const struct stack_files *files, bool loaded);
/** stack_diff() - print what stack_apply() would do. Return: also the status for --exit-code. */
int stack_diff(struct deploy *d, struct sw_err *err);
/** stack_apply() - after stack_build(), change the cluster and wait. Return: also an exit status. */
int stack_apply(struct deploy *d, struct sw_err *err);
/** stack_is_wanted() - whether the files have the service with this full name. */
bool stack_is_wanted(const struct deploy *d, const char *service);
/** stack_pin_image() - set the image of @spec as --build and --resolve-image say, once.
 * @old: the existing service, or NULL. @auth: X-Registry-Auth, or NULL. */
void stack_pin_image(struct deploy *d, json_t *spec, const json_t *old, const char *auth);

/* ---- only for "swarm deploy" ----------------------------------------------------------------- */

/** deploy_arguments() - @typed with the defaults of the command. Release @out with args_fini(). */
int deploy_arguments(const struct args *typed, struct args *out, struct sw_err *err);
/** deploy_load() - like stack_load(), for a project. It sets the name and the directory in @d. */
int deploy_load(struct deploy *d, struct stack_files *files, struct compose *out,
                struct sw_err *err);
/** deploy_set_defaults() - keep the number of replicas unless the files have one, and adapt the mounts and host
 * names. Call it after project_files_prepare(). */
void deploy_set_defaults(struct deploy *d);
/** deploy_adapt_mounts() - have the missing host paths of @spec created, and declare the mounts without a
 * source disposable that expose the files of a build. */
void deploy_adapt_mounts(const struct deploy *d, json_t *spec);
/** deploy_check_shared() - warn of what another stack uses too. The mounts must be final. It refuses
 * an object that cannot be shared, and a missing external volume. */
int deploy_check_shared(struct deploy *d, struct sw_err *err);
/** deploy_print_ports() - name the ports that become reachable from other machines. */
void deploy_print_ports(const struct deploy *d);
/** deploy_writes_host_path() - whether @mount is a bind mount that may hold data. */
bool deploy_writes_host_path(const json_t *mount);

/* ---- stack_check.c --------------------------------------------------------------------------- */

/** stack_check() - refuse what depends on the cluster's state: missing external networks,
 * secrets and configs, and published ports that are already in use. */
int stack_check(struct deploy *d, struct sw_err *err);
/** stack_fail() - wrap @err as "<file position>: failed to <verb> <kind> <name>: <daemon's
 * message>". When called as "docker" the position is omitted, as in Docker's client.
 * Return: err->code. */
int stack_fail(const struct deploy *d, const char *kind, const char *name, const char *verb,
               struct sw_err *err);
/** stack_place() - prefix @err with the position of the object in the compose file, if known.
 * Return: err->code. */
int stack_place(const struct deploy *d, const char *kind, const char *name, struct sw_err *err);

/* ---- stack_conflicts.c ----------------------------------------------------------------------- */

/** stack_check_conflicts() - refuse the changes of networks, volumes and service modes that cannot be
 * applied, and warn of the keys that take effect in an existing service for the first time. */
int stack_check_conflicts(struct deploy *d, struct sw_err *err);

/* ---- stack_changes.c ------------------------------------------------------------------------- */

enum stack_content {
    STACK_CONTENT_ABSENT, /* the object does not exist */
    STACK_CONTENT_SAME,
    STACK_CONTENT_CHANGED,
    STACK_CONTENT_UNKNOWN, /* the manager cannot compare it */
};

/** stack_note_revision() - record in d->cluster the revision that the object @stored of @section
 * ("secrets" or "configs") has after the deploy. @renewed: it gets new content. */
void stack_note_revision(struct deploy *d, const char *section, const json_t *stored, bool renewed);
/** stack_compare_file() - compare @spec with the object of its name in @section, and call
 * stack_note_revision(). @stored: returned unless it is absent. */
int stack_compare_file(struct deploy *d, const char *section, const json_t *spec, json_t **stored,
                       enum stack_content *content, struct sw_err *err);
/** stack_compare_service() - compare @spec, whose image has been pinned, with the service @old, and
 * add it to d->restarted if its tasks would be replaced. @changes: returned, as from spec_diff(). */
int stack_compare_service(struct deploy *d, const json_t *spec, const json_t *old, json_t **changes,
                          struct sw_err *err);
/** stack_restarts_with() - a dependency of @service with "restart: true" that is in d->restarted.
 * Borrowed; NULL if there is none. */
const char *stack_restarts_with(const struct deploy *d, const char *service);

/* ---- stack_generated.c ----------------------------------------------------------------------- */

/** stack_is_generated() - whether @spec is that of a secret with the driver "generate". */
bool stack_is_generated(const json_t *spec);
/** stack_describe_generated() - such as "32 alphanumeric characters". Release with sw_free(). */
char *stack_describe_generated(const json_t *spec);
/** stack_generated_difference() - a sentence on the options of @spec that the existing secret @stored
 * does not have. Return: release with sw_free(); NULL if there are none. */
char *stack_generated_difference(const json_t *spec, const json_t *stored);
/** stack_check_generated() - refuse other content for a generated secret that exists. */
int stack_check_generated(struct deploy *d, struct sw_err *err);
/** stack_put_generated() - create the secret unless it exists, or else update its labels. Options
 * that differ only cause a warning. @spec is borrowed.
 * Return: 0, also if another deploy has just created it; the API's error, which is SW_E_UNSUPPORTED
 * if the daemon is not swarmd. */
int stack_put_generated(struct deploy *d, json_t *spec, struct sw_err *err);
/** stack_explain_generated() - for "stack config": say on standard error what a deploy does with the
 * generated secrets. Return: 0; SW_E_INVALID for their options. */
int stack_explain_generated(const struct compose *c, struct sw_err *err);

/* ---- stack_preview.c ------------------------------------------------------------------------- */

/** stack_name_dropped() - add the parameter "dropped" to @url. It names the services of the stack that the files no
 * longer have, so that the leader can tell whether a new service replaces one of them. */
void stack_name_dropped(const struct deploy *d, struct sw_buf *url);
/** stack_preview() - what the leader expects for the tasks and data of the service @spec.
 * Return: for json_decref(); NULL if the leader cannot say. */
json_t *stack_preview(const struct deploy *d, const json_t *spec);
/** stack_check_data() - refuse what the leader has against the volumes of all services together, and then give
 * them their volume groups. The mounts must be final. */
int stack_check_data(struct deploy *d, struct sw_err *err);

/* ---- stack_build.c --------------------------------------------------------------------------- */

/** stack_name_built_images() - give the services of @c that have "build" and no "image" the image
 * "<stack>-<service>". As "docker", it does so only with --build. */
void stack_name_built_images(const struct deploy *d, struct compose *c);
/** stack_read_builds() - fill d->builds. Return: 0; SW_E_INVALID. */
int stack_read_builds(struct deploy *d, const struct compose *c, struct stack_files *files,
                      struct sw_err *err);
/** stack_build() - build the images of d->builds on the manager, and fill d->built. */
int stack_build(struct deploy *d, struct sw_err *err);
/** stack_pin_built_image() - pin @spec to its image if that is in d->builds. @old: the existing
 * service, or NULL. Return: false if it is not. */
bool stack_pin_built_image(const struct deploy *d, json_t *spec, const json_t *old);

#endif
