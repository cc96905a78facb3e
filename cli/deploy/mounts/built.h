/* SPDX-License-Identifier: Apache-2.0
 * built.h - the mounts without a source that may expose the files of a build. Private to the folder. */
#ifndef SWARM_CLI_DEPLOY_MOUNTS_BUILT_H
#define SWARM_CLI_DEPLOY_MOUNTS_BUILT_H

#include "cli/deploy/mounts/mounts.h"

/** built_label_mounts() - set swarm.mount.PATH=image for them, unless the files set that label. With [".:/app", "/app/vendor"]
 * in a service that is built, that is /app/vendor if the project has no ./vendor. m->plan has been applied. */
void built_label_mounts(const struct deploy_mounts *m);

#endif
