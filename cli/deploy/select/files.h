/* SPDX-License-Identifier: Apache-2.0
 * files.h - the stage "select": which files of the mounts leave this machine. */
#ifndef SWARM_CLI_DEPLOY_SELECT_FILES_H
#define SWARM_CLI_DEPLOY_SELECT_FILES_H

#include "cli/deploy/mounts/mounts.h"
#include "cli/deploy/select/contexts.h"

struct deploy_files {   /* {0} is empty */
    json_t *references; /* service -> the elements for its "Secrets" that name the parts; or NULL */
    json_t *parts;      /* the secrets to create; or NULL */
    json_t *chunks;     /* of @parts: SHA-256 in hex -> the bytes */
    struct strv sent;   /* the regular files in @parts; absolute */
    struct strv spent;  /* the paths whose --upload later deploys do not need; absolute */
    struct strv permits; /* the requests that let the nodes replace what tasks have changed */
    struct questions open;
    struct strv
        untracked;       /* the typed paths of --no-upload that only answer a question; absolute */
    struct strv filled;  /* as in deploy_contexts */
    struct strv mounted; /* the open paths of builds from which a mount sends files; absolute */
};

/** files_select() - pack the mounted paths, compare them with the cluster's, and print those that change.
 * It changes nothing in the cluster. @out: zero; release with files_fini() also after a failure.
 * Return: 0; as project_archive_make(); an error of the client. */
[[nodiscard]] int files_select(const struct deploy_mounts *m,
                               const struct deploy_contexts *contexts, struct deploy_files *out,
                               struct sw_err *err);
void files_fini(struct deploy_files *f);

#endif
