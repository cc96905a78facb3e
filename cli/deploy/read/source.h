/* SPDX-License-Identifier: Apache-2.0
 * source.h - the stage "read", for this machine: what the files ask for. */
#ifndef SWARM_CLI_DEPLOY_READ_SOURCE_H
#define SWARM_CLI_DEPLOY_READ_SOURCE_H

#include <sys/types.h>

#include "cli/deploy/command.h"
#include "cli/deploy/read/stack_file.h"

struct build_graph;

/* What only a Compose project has. Paths are absolute. */
struct deploy_project {
    json_t *inputs;       /* the options to remember; see inputs.c */
    struct strv inactive; /* the services of profiles that are not selected; sorted */
    json_t *exposed;      /* the name of a service -> its value of SW_LABEL_EXPOSE; may be NULL */
    struct strv inactive_writable; /* the paths that the first may write to */
    struct strv private_files;     /* see private.c */
    uid_t uid;                     /* of the directory; 0 if that cannot be read */
    gid_t gid;
};

struct deploy_source {
    const struct deploy_command *command;
    char *dir; /* absolute; relative paths begin there */
    char *
        stack_file; /* the first file of "stack deploy" without its directory; NULL for a project */
    struct deploy_project project;
    struct build_graph *builds; /* NULL without --build */

    json_t *
        converted; /* the result of compose_convert(). The next members are borrowed from it, and may be NULL. */
    json_t *services, *networks, *secrets, *configs; /* arrays of specifications */
    json_t *external;                                /* the names of external networks */
    json_t *always_pulled;                           /* the names of services */
    json_t *restart_with; /* service -> the dependencies with which it restarts */
    json_t *creatable;    /* service -> the targets whose host paths may be created */
    json_t *volume_names; /* key of a declared volume -> its name */

    json_t *by_name;  /* service -> element of @services */
    json_t *awaited;  /* the result of compose_awaited() */
    json_t *relative; /* the result of adapt_relative_mounts() */
    json_t *uses;     /* of variables and secrets, as in values.h; NULL for Docker's behaviour */
};

/* The three ways to read a source. @out: zero; release with source_fini() also after a failure.
 * Return: 0, also after a refusal; an error. */

struct deploy_recalled;
struct project_name;

/** source_read_project() - for "swarm deploy". @name: of project_name_find(). @recalled: of inputs_recall(). */
[[nodiscard]] int source_read_project(const struct deploy_command *command,
                                      const struct project_name *name,
                                      const struct deploy_recalled *recalled,
                                      struct deploy_source *out, struct sw_err *err);
/** source_read_stack_file() - for "stack deploy", which refuses what would surprise a user of Compose. */
[[nodiscard]] int source_read_stack_file(const struct deploy_command *command,
                                         struct deploy_source *out, struct sw_err *err);
/** source_read_as_docker() - the same, but it ignores what Docker's client ignores. */
[[nodiscard]] int source_read_as_docker(const struct deploy_command *command,
                                        struct deploy_source *out, struct sw_err *err);
void source_fini(struct deploy_source *s);

/** source_files() - s->secrets or s->configs, by the name of the @section. */
json_t *source_files(const struct deploy_source *s, const char *section);
/** source_has_service() - whether the files have the service with this full name. */
bool source_has_service(const struct deploy_source *s, const char *service);
/** source_has_step() - whether another service of the files waits for @service to complete. */
bool source_has_step(const struct deploy_source *s, const char *service);
/** source_builds() - whether @service has a section "build" that the deploy uses. */
bool source_builds(const struct deploy_source *s, const char *service);

#endif
