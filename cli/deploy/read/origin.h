/* SPDX-License-Identifier: Apache-2.0
 * origin.h - where a deploy comes from, and how that relates to the stack's earlier deploys. */
#ifndef SWARM_CLI_DEPLOY_READ_ORIGIN_H
#define SWARM_CLI_DEPLOY_READ_ORIGIN_H

#include "cli/deploy/read/cluster.h"
#include "cli/deploy/read/identity.h"
#include "cli/deploy/read/source.h"

struct deploy_origin { /* All is zero unless the leader gets the deploy. */
    char *commit;      /* of Git */
    char *folder;      /* of stack_folder() */
    enum identity identity;
    bool is_older;              /* than the running commit */
    json_t *project, *ancestry; /* what the stack is to remember; see identity.h and ancestry.h */
};

/** origin_read() - for the project in @dir. Call it before any build, during which the user may commit.
 * Release with origin_fini(). */
struct deploy_origin origin_read(const struct deploy_cluster *cluster, const char *dir);
void origin_fini(struct deploy_origin *o);

/** stack_folder() - the digest by which the leader knows the stacks that were deployed from the project
 * directory @dir on this machine. Release with sw_free(). */
char *stack_folder(const char *dir);

#endif
