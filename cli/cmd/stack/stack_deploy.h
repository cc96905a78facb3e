/* SPDX-License-Identifier: Apache-2.0
 * stack_deploy.h - declarations shared by the files of "deploy", "stack deploy" and "stack diff". */
#ifndef SWARM_CLI_CMD_STACK_STACK_DEPLOY_H
#define SWARM_CLI_CMD_STACK_STACK_DEPLOY_H

#include "cli/cmd/stack/stack.h"

#define STACK_SERVICES_MAX 2000 /* in one request to the leader */

/* A *set* is a JSON object whose keys are its elements. */
struct deploy {
    struct cli *cli;
    struct client *client;
    const struct args *args;
    const struct args
        *typed; /* @args without the defaults and remembered options of "swarm deploy" */
    int (*run)(struct deploy *d, struct sw_err *err); /* of stack_with_deploy() */
    const char *stack;
    bool as_docker;       /* called as "docker": ignore what Docker's client ignores */
    bool as_project;      /* "swarm deploy" */
    char *project_dir;    /* absolute */
    char *project_name;   /* NULL unless @as_project; @stack points to it */
    struct strv refusals; /* of stack_refuse() */

    /* From the files. */
    char *commit;    /* of Git, before any build; or NULL */
    json_t *wanted;  /* the result of compose_convert(); "relative" is adapt_relative_mounts() */
    json_t *specs;   /* name -> element of its "services" */
    json_t *awaited; /* the result of compose_awaited() */
    json_t *
        builds; /* service -> {"image", "tags", "build", "platform", "secrets"}; empty without --build */
    struct build_graph *graph; /* of @builds; NULL without --build */

    /* From the cluster. */
    bool is_swarmd;   /* the daemon is not dockerd */
    bool uses_leader; /* the leader checks and applies the stack; see stack_request.c */
    json_t *record;   /* the answer to GET /stacks/{name}; NULL if there is none */
    json_t *
        all; /* "services", "networks", "local" (networks), "secrets" or "configs" -> name -> object of any stack */
    json_t *services; /* name -> existing service of the stack */
    json_t *networks; /* name -> existing network of the stack */
    json_t
        *plan; /* of the dry run: kind -> name -> element of "Objects"; NULL without @uses_leader */

    json_t *
        built; /* tag of @builds -> the image that this run has built or kept (build_graph.h); or null */
    json_t *resolved; /* image -> a specification with the registry's answer */

    /* Only for "swarm deploy". */
    struct args with_defaults;   /* @args points to it */
    json_t *inputs;              /* what the stack is to remember; see deploy_inputs.c */
    json_t *inactive, *exposing; /* sets of full names; see struct project_options */
    json_t
        *keep_replicas; /* the set of the services whose number of replicas the files leave open */
    json_t *parts;      /* the secrets to create for the project's files, or NULL */
    json_t *chunks;     /* of @parts: SHA-256 in hex -> the bytes; or NULL */
    struct strv sent_files;        /* the regular files in @parts; absolute */
    bool starts_no_task;           /* stack_apply() has only repeated a revision that worked */
    struct strv inactive_writable; /* see struct project_options */
    struct strv private_files;     /* absolute; see project_inputs.h */
    struct strv files_only;        /* see struct project_plan */
};

/* Functions that take @err return 0 or an error of the client, unless they say otherwise. */

/** stack_with_deploy() - load the files, check them against the cluster without changing it, and call
 * @run. Return: the first error; 1 if refusals have been printed; or the result of @run. */
[[nodiscard]] int stack_with_deploy(struct cli *cli, const struct args *args,
                                    enum file_format format,
                                    int (*run)(struct deploy *d, struct sw_err *err),
                                    struct sw_err *err);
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
/** stack_refuse_scope() - refuse the external network @name, which has this @scope. */
void stack_refuse_scope(struct deploy *d, const char *name, const char *scope);
/** stack_program() - the program with the global options that were typed, so that a remedy addresses the same
 * cluster. Release with sw_free(). */
char *stack_program(const struct cli *cli);
/** stack_command() - the command as the user has typed it, with the further @options, for a remedy.
 * Release with sw_free(). */
char *stack_command(const struct deploy *d, const char *options);
/** stack_refuse_variables() - refuse the unset variables of @files, and its use of a replaced ".env".
 * @loaded: as for unset_found(). */
void stack_refuse_variables(struct deploy *d, const struct stack_files *files, bool loaded);
/** stack_diff() - print what stack_apply() would do. Return: also the status for --exit-code. */
[[nodiscard]] int stack_diff(struct deploy *d, struct sw_err *err);
/** stack_open() - connect, and fill d->record. It must be read before anything else of the stack. */
[[nodiscard]] int stack_open(struct deploy *d, struct sw_err *err);
/** stack_existing() - the object @name of a @section of d->all. Borrowed; NULL if there is none. */
const json_t *stack_existing(const struct deploy *d, const char *section, const char *name);
/** stack_stored_spec() - the deployed specification of the service @spec, or NULL. Borrowed. */
const json_t *stack_stored_spec(const struct deploy *d, const json_t *spec);
/** stack_is_wanted() - whether the files have the service with this full name. */
bool stack_is_wanted(const struct deploy *d, const char *service);
/** stack_is_step() - whether another service of the files waits for @service to complete. */
bool stack_is_step(const struct deploy *d, const char *service);
/** stack_is_pruned() - whether the deploy removes @service, which the stack has. */
bool stack_is_pruned(const struct deploy *d, const char *service);
/** stack_fail() - wrap @err as "<file position>: failed to <verb> <kind> <name>: <daemon's
 * message>". When called as "docker" the position is omitted, as in Docker's client.
 * Return: err->code. */
[[nodiscard]] int stack_fail(const struct deploy *d, const char *kind, const char *name,
                             const char *verb, struct sw_err *err);
/** stack_place() - prefix @err with the position of the object in the compose file, if known.
 * Return: err->code. */
[[nodiscard]] int stack_place(const struct deploy *d, const char *kind, const char *name,
                              struct sw_err *err);
/** stack_print_refusals() - Return: the exit status, which is 1 if there are any. */
[[nodiscard]] int stack_print_refusals(const struct deploy *d);

/* ---- stack_request.c, and stack_plain.c without d->uses_leader ------------------------------- */

/** stack_dry_request() - @out: returned; the body of a dry run. */
[[nodiscard]] int stack_dry_request(struct deploy *d, json_t **out, struct sw_err *err);
/** stack_dry_run() - have the leader check the stack. It fills d->plan, and adds to the refusals. */
[[nodiscard]] int stack_dry_run(struct deploy *d, struct sw_err *err);
/** stack_apply() - after stack_build(), change the cluster and wait. Return: also an exit status. */
[[nodiscard]] int stack_apply(struct deploy *d, struct sw_err *err);
/** stack_plain_check() - refuse the external networks that services cannot use. */
[[nodiscard]] int stack_plain_check(struct deploy *d, struct sw_err *err);
/** stack_plain_apply() - stack_apply() with one request for each object. */
[[nodiscard]] int stack_plain_apply(struct deploy *d, struct sw_err *err);

/* ---- only for "swarm deploy" ----------------------------------------------------------------- */

/** deploy_arguments() - set d->args to d->typed with the defaults of the command, and the options
 * @remembered, which may be NULL. */
[[nodiscard]] int deploy_arguments(struct deploy *d, const struct strv *remembered,
                                   struct sw_err *err);
/** deploy_load() - like stack_load(), for a project. It calls stack_open() once it knows the name.
 * Return: also 1 if a refusal prevents the loading. */
[[nodiscard]] int deploy_load(struct deploy *d, struct stack_files *files, struct compose *out,
                              struct sw_err *err);
/** deploy_recall_inputs() - append the options that the stack remembers and that are not replaced to
 * @options, and set d->inputs and d->project_dir. @dir: the project directory without them.
 * Return: false after a refusal, because a remembered file is missing. */
bool deploy_recall_inputs(struct deploy *d, const char *dir, struct strv *options);
/** deploy_relate_inputs() - make the paths in d->inputs relative, once the files have decided d->project_dir. */
void deploy_relate_inputs(struct deploy *d);
/** deploy_forget_upload() - do not remember the choice for the absolute @path. */
void deploy_forget_upload(struct deploy *d, const char *path);
/** deploy_check_forget() - an option.check for --forget. */
[[nodiscard]] int deploy_check_forget(const char *value, struct sw_err *err);
/** deploy_set_defaults() - set the replicas, the order of updates and the wait for ports unless the files do, and
 * adapt the mounts and host names. Call it after project_files_prepare(). */
void deploy_set_defaults(struct deploy *d);
/** deploy_adapt_mounts() - have the missing host paths of @spec created, and declare the mounts without a
 * source disposable that expose the files of a build. */
void deploy_adapt_mounts(const struct deploy *d, json_t *spec);
/** deploy_unbind_volumes() - turn the volumes whose device is a path of the project into relative mounts, unless
 * they are deployed. Call it before project_files_prepare(). */
void deploy_unbind_volumes(const struct deploy *d);
/** deploy_check_shared() - warn of what another stack uses too. The mounts must be final. It refuses
 * an object that cannot be shared, and a missing external volume. */
void deploy_check_shared(struct deploy *d);
/** deploy_print_ports() - name the ports that become reachable from other machines. */
void deploy_print_ports(const struct deploy *d);
/** deploy_writes_host_path() - whether @mount is a bind mount that may hold data. */
bool deploy_writes_host_path(const json_t *mount);

/** deploy_may_write_data() - whether a task of @spec can write to a volume or folder that its replacement
 * would mount too. The mounts must be final. */
bool deploy_may_write_data(const json_t *spec);

/* ---- stack_prefetch.c ------------------------------------------------------------------------ */

/** stack_prefetch_lists() - announce what the checks read besides d->all. Call it after stack_open(). */
void stack_prefetch_lists(struct deploy *d);
/** stack_prefetch_networks() - announce the networks that d->services have and d->all lacks, for stack_diff(). */
void stack_prefetch_networks(struct deploy *d);

/* ---- stack_conflicts.c ----------------------------------------------------------------------- */

/** stack_check_conflicts() - refuse the changes of networks, volumes and service modes that cannot be
 * applied, and warn of the keys that take effect in an existing service for the first time. */
[[nodiscard]] int stack_check_conflicts(struct deploy *d, struct sw_err *err);

/* ---- stack_diff.c ---------------------------------------------------------------------------- */

enum stack_content {
    STACK_CONTENT_SAME,
    STACK_CONTENT_CHANGED,
    STACK_CONTENT_UNKNOWN, /* the manager cannot compare it */
};

/** stack_compare_content() - have the manager compare @spec with the object of its name in @section
 * ("secrets" or "configs"). */
[[nodiscard]] int stack_compare_content(struct deploy *d, const char *section, const json_t *spec,
                                        enum stack_content *out, struct sw_err *err);

/* ---- stack_generated.c ----------------------------------------------------------------------- */

/** stack_is_generated() - whether @spec is that of a secret with the driver "generate". */
bool stack_is_generated(const json_t *spec);
/** stack_describe_generated() - such as "32 alphanumeric characters". Release with sw_free(). */
char *stack_describe_generated(const json_t *spec);
/** stack_generated_difference() - a sentence on the options of @spec that the existing secret @stored
 * does not have. Return: release with sw_free(); NULL if there are none. */
char *stack_generated_difference(const json_t *spec, const json_t *stored);
/** stack_explain_generated() - for "stack config": say on standard error what a deploy does with the
 * generated secrets. Return: 0; SW_E_INVALID for their options. */
[[nodiscard]] int stack_explain_generated(const struct compose *c, struct sw_err *err);

/* ---- stack_build.c --------------------------------------------------------------------------- */

/** stack_name_built_images() - give the services of @c that have "build" and no "image" the image
 * "<stack>-<service>". As "docker", it does so only with --build. */
void stack_name_built_images(const struct deploy *d, struct compose *c);
/** stack_read_builds() - fill d->builds and d->graph. Return: 0; SW_E_INVALID. */
[[nodiscard]] int stack_read_builds(struct deploy *d, const struct compose *c,
                                    struct stack_files *files, struct sw_err *err);
/** stack_keep_images() - for a diff: fill d->built with the images that stack_build() would keep. */
[[nodiscard]] int stack_keep_images(struct deploy *d, struct sw_err *err);
/** stack_must_build() - whether the element @build of d->builds has no image yet. */
bool stack_must_build(const struct deploy *d, const json_t *build);
/** stack_build() - build the images of d->builds on the manager, or keep the deployed ones, and fill d->built. */
[[nodiscard]] int stack_build(struct deploy *d, struct sw_err *err);
/** stack_pin_image() - set the image of @spec as --build and --resolve-image say. Before stack_build(), a
 * built image is taken to be the deployed one. It may be called again. */
void stack_pin_image(struct deploy *d, json_t *spec);
/** stack_prefetch_images() - announce the lookups of stack_pin_image(), for the new or the existing services. */
void stack_prefetch_images(struct deploy *d, bool of_new_services);

#endif
