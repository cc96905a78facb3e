/* SPDX-License-Identifier: Apache-2.0
 * project_parts.h - the secrets that hold the archives of a project's mounts.
 *
 * A part is never changed, so an interrupted deploy cannot mix two versions. Its name is random,
 * because a read-only client could test guessed passwords against a digest.
 *
 * A *version* is {"Labels": those of each part, "Parts": their names, in order}. Functions that take
 * @err return 0 or an error of the client. */
#ifndef SWARM_CLI_CMD_STACK_PROJECT_PARTS_H
#define SWARM_CLI_CMD_STACK_PROJECT_PARTS_H

#include "cli/cmd/stack/stack_deploy.h"

/* These labels are not compared, so that neither an upgrade nor "git add" restarts a task. */
#define PARTS_LABEL_NO_PRIVATE "swarm.project.no-private-files"
#define PARTS_LABEL_UNTRACKED  "swarm.project.untracked" /* project_archive.first_untracked */

/** parts_deployed() - the versions that d->services have.
 * Return: for json_decref(); relative path -> list of versions, the newest first. */
json_t *parts_deployed(const struct deploy *d);
/** parts_prefetch() - announce the requests of parts_find() with the same arguments. */
void parts_prefetch(struct deploy *d, const json_t *versions, const json_t *labels,
                    const struct sw_buf *tar);
/** parts_find() - the element of @versions that has @labels and the content @tar.
 * @out: borrowed from @versions; NULL if there is none. */
int parts_find(struct deploy *d, const json_t *versions, const json_t *labels,
               const struct sw_buf *tar, json_t **out, struct sw_err *err);
/** parts_add() - add the secrets for @tar to d->parts. Return: the version, for json_decref(). */
json_t *parts_add(struct deploy *d, json_t *labels, const struct sw_buf *tar);
/** parts_refer() - give the mount of the service @spec at @target the files of @version, if any. */
void parts_refer(json_t *spec, const char *target, const json_t *version);

/** parts_upload() - create the secrets of d->parts, and call project_data_permit(). The leader removes the
 * parts that nothing needs. */
int parts_upload(struct deploy *d, struct sw_err *err);

#endif
