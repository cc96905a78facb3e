/* SPDX-License-Identifier: Apache-2.0
 * plan.h - the stage "plan": the objects that the stack is to have, apart from the digests of their images. Pure. */
#ifndef SWARM_CLI_DEPLOY_PLAN_PLAN_H
#define SWARM_CLI_DEPLOY_PLAN_PLAN_H

#include "cli/deploy/read/origin.h"
#include "cli/deploy/select/files.h"

struct deploy_plan {
    const struct deploy_command *command;
    const struct deploy_source *source;
    const struct deploy_cluster *cluster;

    json_t *services, *networks; /* arrays of specifications */
    struct strv
        keep_replicas; /* the services whose number of replicas the files leave open; sorted */
    json_t *inputs;    /* what the stack is to remember; or NULL */

    struct strv notes, warnings;    /* for standard output and standard error */
    struct strv placement_warnings; /* they do not apply after a refusal */
};

/* Release the results with plan_fini(). */

/** plan_as_docker() - the source as it is. */
struct deploy_plan plan_as_docker(const struct deploy_source *source,
                                  const struct deploy_cluster *cluster);
/** plan_stack_file() - the same, but services that share local volumes are placed together. */
struct deploy_plan plan_stack_file(const struct deploy_source *source,
                                   const struct deploy_cluster *cluster);
/** plan_project() - the same, with the project's files and the defaults of "swarm deploy". */
struct deploy_plan plan_project(const struct deploy_mounts *mounts,
                                const struct deploy_files *files,
                                const struct deploy_imports *imports);
/** plan_remember() - complete p->inputs with @origin and the names that have a value, unless @origin is zero. */
void plan_remember(struct deploy_plan *p, const struct deploy_origin *origin);
void plan_fini(struct deploy_plan *p);

/** plan_prunes() - whether the deploy removes @service, which the stack has. */
bool plan_prunes(const struct deploy_plan *p, const char *service);
/** plan_writes_host_path() - whether @mount is a bind mount that may hold data. */
bool plan_writes_host_path(const json_t *mount);

#endif
