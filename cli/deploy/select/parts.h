/* SPDX-License-Identifier: Apache-2.0
 * parts.h - the secrets that hold the archives of a project's mounts.
 *
 * A part is never changed, so an interrupted deploy cannot mix two versions. Its name is random,
 * because a read-only client could test guessed passwords against a digest. A new version has one
 * part, the index of its chunks (common/project/chunks.h).
 *
 * A *version* is {"Labels": those of each part, "Parts": their names, in order}. Functions that take
 * @err return 0 or an error of the client. */
#ifndef SWARM_CLI_DEPLOY_SELECT_PARTS_H
#define SWARM_CLI_DEPLOY_SELECT_PARTS_H

#include "cli/deploy/select/files.h"
#include "cli/project/archive.h"

/* These labels are not compared, so that neither an upgrade nor "git add" restarts a task. */
#define PARTS_LABEL_NO_PRIVATE "swarm.project.no-private-files"
#define PARTS_LABEL_UNTRACKED  "swarm.project.untracked" /* project_archive.first_untracked */
#define PARTS_LABEL_INDEX      "swarm.project.index" /* without it, the parts are the archive itself */

struct parts_content { /* {0} is empty */
    const struct project_archive *archive;
    struct sw_buf index;
};

/** parts_content_init() - make the index of @archive, which is borrowed. Release with parts_content_fini(). */
void parts_content_init(struct parts_content *c, const struct project_archive *archive);
void parts_content_fini(struct parts_content *c);

/** parts_deployed() - the versions that the services of the stack have.
 * Return: for json_decref(); relative path -> list of versions, the newest first. */
json_t *parts_deployed(const struct deploy_cluster *cluster);
/** parts_prefetch() - announce the requests of parts_find() with the same arguments. */
void parts_prefetch(const struct deploy_cluster *cluster, const json_t *versions,
                    const json_t *labels, const struct parts_content *c);
/** parts_find() - the element of @versions that has @labels and the content @c.
 * @out: borrowed from @versions; NULL if there is none. */
[[nodiscard]] int parts_find(const struct deploy_cluster *cluster, const json_t *versions,
                             const json_t *labels, const struct parts_content *c, json_t **out,
                             struct sw_err *err);
/** parts_add() - add the index of @c and its chunks to @out. Return: the version, for json_decref(). */
json_t *parts_add(const char *stack, json_t *labels, const struct parts_content *c,
                  struct deploy_files *out);
/** parts_refer() - give the mount of the @service at @target the files of @version, if any. */
void parts_refer(const char *service, const char *target, const json_t *version,
                 struct deploy_files *out);

#endif
