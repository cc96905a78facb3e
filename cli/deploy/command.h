/* SPDX-License-Identifier: Apache-2.0
 * command.h - what the user has asked for, and the reasons why it must not be done. */
#ifndef SWARM_CLI_DEPLOY_COMMAND_H
#define SWARM_CLI_DEPLOY_COMMAND_H

#include "cli/cmd/common.h"

/* How stages that the three modes have in common differ. deploy.c has the values. */
struct deploy_mode {
    bool is_project;         /* the files are a Compose project, and the leader is told so */
    bool prunes;             /* services that have left the files are removed without --prune */
    bool prints_differences; /* before they are applied, in place of a line for each service */
    bool
        omits_unchanged; /* outside a dry run, it prints only what changes, what is slow, and the result */
    bool reuses_images;     /* a build whose inputs have not changed is skipped */
    bool refuses_conflicts; /* or else it warns of changes that cannot be applied */
    bool speaks_as_docker;  /* the messages are those of Docker's client */
};

/* Where the objects are in the files. The members are borrowed from the source, and NULL before it is read. */
struct deploy_positions {
    const json_t *objects;  /* "KIND NAME" -> "file:line: key" */
    const json_t *settings; /* service -> {"places": {label: "file:line"}} */
    const json_t *refused;  /* the texts of the conversion's refusals */
};

/* The only thing that every stage may change. */
struct deploy_refusals {
    struct strv texts;
    struct deploy_positions positions;
};

struct deploy_command {
    struct cli *cli;
    const struct deploy_mode *mode;
    const char *name; /* such as "stack diff" */
    const char *stack;
    const struct args *typed;
    const struct args *args; /* @typed with the defaults and remembered options of "swarm deploy" */
    bool is_preview;         /* it only shows the differences */
    bool may_use_leader; /* or else it sends one request for each object, as Docker's client does */
    struct deploy_refusals *refusals;
};

/** deploy_refuse() - record why the deploy must not run, and go on checking, so that all reasons are printed together.
 * The text has the cause, and then an indented line for each remedy. */
void deploy_refuse(const struct deploy_command *c, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/** deploy_refuse_at() - likewise, after the position of the object @name of @kind in the files. */
void deploy_refuse_at(const struct deploy_command *c, const char *kind, const char *name,
                      const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/** deploy_refuse_scope() - refuse the external network @name, which has this @scope. */
void deploy_refuse_scope(const struct deploy_command *c, const char *name, const char *scope);
bool deploy_is_refused(const struct deploy_command *c);
/** deploy_print_refusals() - Return: the exit status, which is 1 if there are any. */
[[nodiscard]] int deploy_print_refusals(const struct deploy_command *c);

/** deploy_position() - file and line of the object @name of @kind, or of its label if the message @text begins
 * with "label KEY:". Borrowed; "" if unknown. */
const char *deploy_position(const struct deploy_command *c, const char *kind, const char *name,
                            const char *text);
/** deploy_place_error() - prefix @err with the position of the object, unless the program is called as "docker".
 * Return: err->code. */
[[nodiscard]] int deploy_place_error(const struct deploy_command *c, const char *kind,
                                     const char *name, struct sw_err *err);
/** deploy_fail() - likewise, after wrapping it as "failed to VERB KIND NAME". */
[[nodiscard]] int deploy_fail(const struct deploy_command *c, const char *kind, const char *name,
                              const char *verb, struct sw_err *err);

/** deploy_program() - the program with the global options that were typed, so that a remedy addresses the same
 * cluster. Release with sw_free(). */
char *deploy_program(const struct cli *cli);
/** deploy_command_line() - the command as the user has typed it, with the further @options, for a remedy.
 * Release with sw_free(). */
char *deploy_command_line(const struct deploy_command *c, const char *options);

#endif
