/* SPDX-License-Identifier: Apache-2.0
 * questions.h - the one refusal for all untracked paths about which the user has not decided. Pure. */
#ifndef SWARM_CLI_DEPLOY_SELECT_QUESTIONS_H
#define SWARM_CLI_DEPLOY_SELECT_QUESTIONS_H

#include "cli/deploy/command.h"
#include "cli/project/git.h"

struct question {
    char *path; /* absolute */
    bool is_directory;
    char *pattern; /* the one that ignores it, or NULL */
    /* If a build would copy it: */
    char *ignore_file; /* absolute */
    char *ignore_line;
};

struct questions { /* {0} is empty */
    struct question *v;
    size_t n;
};

/** questions_add() - the strings of @q are owned. */
void questions_add(struct questions *all, struct question q);
void questions_fini(struct questions *all);

/** questions_refuse() - refuse the deploy of the project in @dir, unless both lists are empty.
 * @mounted: the paths of @of_builds that a mount sends, and that --no-upload would therefore take from that too. */
void questions_refuse(const struct deploy_command *c, const char *dir,
                      const struct questions *of_mounts, const struct questions *of_builds,
                      const struct strv *mounted);
/** questions_refuse_unread() - refuse the deploy if Git has failed in a checkout, because all files would be sent. */
void questions_refuse_unread(const struct deploy_command *c, const struct project_git *git);

#endif
