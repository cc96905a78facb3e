/* SPDX-License-Identifier: Apache-2.0
 * choices.h - what the user has decided about the paths that Git does not track. Pure. */
#ifndef SWARM_CLI_DEPLOY_SELECT_CHOICES_H
#define SWARM_CLI_DEPLOY_SELECT_CHOICES_H

#include "cli/base/js.h"

struct deploy_choices {            /* {0} is empty. Paths are absolute. */
    struct strv upload, no_upload; /* typed or remembered */
    struct strv patterns;          /* of project_find_patterns(): what they ignore is left out */
    struct strv ignored;           /* the typed paths of @no_upload that one of those ignores */
    struct strv
        untracked;      /* remembered: they are left out for as long as Git does not track them */
    struct strv filled; /* remembered: deploy_contexts.filled of the last deploy */
    json_t *links;      /* path in @upload -> its target, if it is or was a symbolic link */
};

enum choice : unsigned char {
    CHOICE_OPEN,
    CHOICE_SEND,
    CHOICE_OMIT,
    CHOICE_BY_ENTRY, /* an option names something inside the directory */
};

/**
 * choice_by_path() - what the options say about the untracked @path of a build context
 * @top: the outermost untracked directory above @path, or that itself
 *
 * The nearest option wins. A --no-upload above @top is about the files of a mount, and does not count.
 */
enum choice choice_by_path(const struct deploy_choices *c, const char *top, const char *path);
/** choice_for_untracked() - for a @path that no option names. @pattern: the one that ignores it, or NULL. */
enum choice choice_for_untracked(const struct deploy_choices *c, const char *path,
                                 const char *pattern);

void choices_fini(struct deploy_choices *c);

#endif
