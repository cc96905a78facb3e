/* SPDX-License-Identifier: Apache-2.0
 * import.h - "swarm deploy --import". README.md has the rules. The functions are in the order of their calls. */
#ifndef SWARM_CLI_DEPLOY_DATA_IMPORT_H
#define SWARM_CLI_DEPLOY_DATA_IMPORT_H

#include "cli/deploy/read/source.h"
#include "cli/project/plan.h"

struct deploy_import {
    char *name;       /* of the volume */
    char *shown;      /* for messages: the relative path, or the key of a declared volume */
    char *path;       /* in the project; NULL for a declared volume */
    char *source;     /* a path, or "-" */
    bool is_tree;     /* the source is not an archive */
    struct strv skip; /* below the source */
    char *strip;      /* the number in --strip-components; or NULL */

    /* Of imports_check(). */
    int64_t bytes;
    int64_t archive_bytes; /* an estimate, with the headers */

    /* Of imports_run(). */
    char *filled;    /* NODE/NAME, once it has the files */
    bool supersedes; /* they have replaced an unused import */
    char *state;     /* changes when somebody else replaces or mounts it after that */
};

struct deploy_imports { /* {0} is empty */
    struct deploy_import *v;
    size_t n;
};

struct deploy_preview;
struct deploy_request;

/** imports_read() - fill @out from the options, and add their paths to plan->imported. The plan has its mounts.
 * Invalid options are refused. */
void imports_read(const struct deploy_source *s, struct project_plan *plan,
                  struct deploy_imports *out);
/** imports_relate() - after project_plan_apply(), find the other volumes above and below those paths. */
void imports_relate(const struct deploy_source *s, const struct project_plan *plan,
                    struct deploy_imports *all);
/** imports_check() - refuse the sources that cannot be read, and the data of other imports. */
void imports_check(const struct deploy_command *c, const struct deploy_preview *preview,
                   struct deploy_imports *all);
/** imports_run() - after images_build(), fill the volumes of @all, which is r->imports, and wait until the leader knows that.
 * After a failure, it removes those that it has filled. Return: 0; 1 if refusals have been printed; an error. */
[[nodiscard]] int imports_run(const struct deploy_request *r, struct deploy_imports *all,
                              struct sw_err *err);
void imports_fini(struct deploy_imports *all);

/** imports_have() - whether one fills the volume @name. */
bool imports_have(const struct deploy_imports *all, const char *name);
/** import_is_directory() - whether @path is one, after following links. */
bool import_is_directory(const char *path);

#endif
