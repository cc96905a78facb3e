/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - the stage "mounts": which volume each relative mount of a project gets. cli/project/README.md has the rules. */
#ifndef SWARM_CLI_DEPLOY_MOUNTS_MOUNTS_H
#define SWARM_CLI_DEPLOY_MOUNTS_MOUNTS_H

#include "cli/deploy/data/import.h"
#include "cli/deploy/read/cluster.h"
#include "cli/deploy/read/source.h"
#include "cli/deploy/select/choices.h"
#include "cli/project/git.h"
#include "cli/project/plan.h"

struct deploy_mounts {
    const struct deploy_command *command;
    const struct deploy_source *source;
    const struct deploy_cluster *cluster;
    const struct deploy_choices *choices;

    json_t *services; /* those of the source, with project mounts in place of the relative ones */
    json_t *relative; /* that of the source, without the bound volumes that are deployed */
    json_t *copies;   /* as for project_plan_apply() */
    struct project_plan plan;
    struct project_git git; /* of the mounted paths */

    /* Of --data-from. */
    struct strv
        excluded; /* absolute: what the other stack does not send, and this one has no choice for */
    struct strv copied_uploads; /* relative: its uploads that may be directories */
};

/** mounts_prefetch() - announce the first request of mounts_place(). */
void mounts_prefetch(const struct deploy_source *source, const struct deploy_cluster *cluster);
/** mounts_place() - it changes nothing in the cluster. @out, @imports: zero; release both also after a failure.
 * Return: 0; SW_E_UNSUPPORTED if the daemon is not swarmd; an error of the client. */
[[nodiscard]] int mounts_place(const struct deploy_source *source,
                               const struct deploy_cluster *cluster,
                               const struct deploy_choices *choices, struct deploy_mounts *out,
                               struct deploy_imports *imports, struct sw_err *err);
void mounts_fini(struct deploy_mounts *m);

#endif
