/* SPDX-License-Identifier: Apache-2.0
 * questions.h - the one refusal for all untracked paths about which the user has not decided. Pure. */
#ifndef SWARM_CLI_DEPLOY_SELECT_QUESTIONS_H
#define SWARM_CLI_DEPLOY_SELECT_QUESTIONS_H

#include "cli/deploy/command.h"

struct question {
    char *path; /* absolute */
    bool is_directory;
    char *pattern; /* the one that ignores it, or NULL */
    /* If a build would copy it: */
    char *ignore_file; /* absolute */
    char *ignore_line;
    bool copies_git; /* that build would copy ".git" too */
};

struct questions { /* {0} is empty */
    struct question *v;
    size_t n;
};

/** questions_add() - the strings of @q are owned. */
void questions_add(struct questions *all, struct question q);
void questions_fini(struct questions *all);

/** questions_refuse() - refuse the deploy of the project in @dir, unless both lists are empty. */
void questions_refuse(const struct deploy_command *c, const char *dir,
                      const struct questions *of_mounts, const struct questions *of_builds);

#endif
