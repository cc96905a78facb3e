/* SPDX-License-Identifier: Apache-2.0
 * inputs.h - the options of "swarm deploy" that a stack remembers. */
#ifndef SWARM_CLI_DEPLOY_READ_INPUTS_H
#define SWARM_CLI_DEPLOY_READ_INPUTS_H

#include "cli/deploy/read/cluster.h"

struct deploy_recalled {
    struct strv options; /* the remembered ones that are not replaced, as words of a command line */
    char *dir;           /* of the project, with those options */
    json_t *inputs;      /* those and the typed ones, with absolute paths */
};

/** inputs_recall() - read the options from the stack's record. @dir: the project's directory without them.
 * @out: zero; release with inputs_fini(). Return: false after a refusal, because a remembered file is missing. */
bool inputs_recall(const struct deploy_cluster *cluster, const char *dir,
                   struct deploy_recalled *out);
void inputs_fini(struct deploy_recalled *r);
/** inputs_relate() - r->inputs as they are stored, with paths relative to the project's directory @dir.
 * Release with json_decref(). */
json_t *inputs_relate(const struct deploy_recalled *r, const char *dir);
/** inputs_check_forget() - an option.check for --forget. */
[[nodiscard]] int inputs_check_forget(const char *value, struct sw_err *err);

/** inputs_path() - the absolute path for the path @given of the project in @dir; see project_resolve().
 * Release with sw_free(). */
char *inputs_path(const char *dir, const char *given);
/** inputs_entry() - the same, but if @given itself is a symbolic link, that is not followed. */
char *inputs_entry(const char *dir, const char *given);

#endif
