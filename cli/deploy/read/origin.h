/* SPDX-License-Identifier: Apache-2.0
 * origin.h - where a deploy comes from. */
#ifndef SWARM_CLI_DEPLOY_READ_ORIGIN_H
#define SWARM_CLI_DEPLOY_READ_ORIGIN_H

#include "cli/deploy/read/cluster.h"
#include "cli/deploy/read/source.h"

struct deploy_origin { /* The members are NULL unless the leader gets the deploy. */
    char *commit;      /* of Git */
    char *folder;      /* of stack_folder() */
};

/** origin_read() - call it before any build, during which the user may commit. Release with origin_fini(). */
struct deploy_origin origin_read(const struct deploy_source *source,
                                 const struct deploy_cluster *cluster);
void origin_fini(struct deploy_origin *o);

/** stack_folder() - the digest by which the leader knows the stacks that were deployed from the project
 * directory @dir on this machine. Release with sw_free(). */
char *stack_folder(const char *dir);

#endif
