/* SPDX-License-Identifier: Apache-2.0
 * archive.h - select the files of a project, and pack those of one mounted path. The calls block.
 *
 * Whether a file is selected depends on its path and not on the mount through which it is reached.
 * Otherwise two services that share a volume would remove each other's files. */
#ifndef SWARM_CLI_PROJECT_ARCHIVE_H
#define SWARM_CLI_PROJECT_ARCHIVE_H

#include "cli/project/git.h"
#include "cli/project/plan.h"

struct project_tree {
    /* Set by the caller. The lists have absolute paths, and are owned. */
    const struct project_plan *plan;
    const struct project_git *git; /* of project_read_git() */
    json_t *
        links; /* borrowed: a path in @upload -> the target that it has if it is missing; or NULL */
    struct strv private_files;     /* have secrets, so a mount or --upload must name them */
    struct strv upload, no_upload; /* the options with these names */
    struct strv files; /* mounted single files; the caller adds those that only the cluster has */
    struct strv
        unsent; /* paths inside mounts whose deployed files stay; see SW_PROJECT_UID_UNSENT */
    bool
        keeps_untracked; /* the next archive deletes no untracked file on the node, in spite of @upload */

    struct strv sources;                 /* the mounted paths, sorted */
    struct strv mount_dirs, mount_files; /* mount points, which archives must have */
    size_t n_entries, len_bytes;         /* of all archives so far, without headers and padding */
};

struct project_archive {         /* {0} is empty */
    struct sw_buf tar;           /* empty if the path is a directory without files of the project */
    size_t n_files;              /* regular files and symbolic links, without mount points */
    size_t n_entries, len_bytes; /* its share of the totals in the tree */
    struct strv files;           /* the regular files that were read; absolute */
    bool is_missing;             /* the path does not exist */
    bool is_declined;            /* --no-upload applies to all of it */
    bool needs_upload;           /* it has files that are selected only because of --upload */
    char *first_untracked;       /* of the untracked files that need no option; relative */
    bool sends_private;          /* it has one of @private_files */
    bool withholds_private;      /* it lacks one only because that is private */
    /* What was left out, as relative paths. */
    struct strv untracked, special, unsent, private_files, recovery_keys;
    struct strv
        undecided; /* absolute: untracked in a mount that has tracked files, and no option names it */
};

/** project_resolve() - @source without symbolic links if it then lies in the project's directory @dir,
 * so that two names of one directory get one volume; otherwise @source. Release with sw_free(). */
char *project_resolve(const char *dir, const char *source);

/** project_read_git() - before project_plan_apply(), ask Git about the mounts of @plan, and fill plan->uploads: those
 * of the paths @upload that are untracked in a mount with tracked files, except the keys of @links.
 * @out: zero. Return: 0; as project_git_list(). */
[[nodiscard]] int project_read_git(struct project_plan *plan, const struct strv *upload,
                                   const json_t *links, struct project_git *out,
                                   struct sw_err *err);
/** project_git_decides() - whether @path is strictly inside the nearest mount, and that has tracked files. */
bool project_git_decides(const struct project_plan *plan, const struct project_git *git,
                         const char *path);

/** project_tree_read() - examine the mounts of t->plan. */
void project_tree_read(struct project_tree *t);
void project_tree_fini(struct project_tree *t);

/** project_concerns_mounts() - whether @path is in a mounted path, or has one. */
bool project_concerns_mounts(const struct project_tree *t, const char *path);
/** project_is_declined() - whether --no-upload applies to @path, unless a mount below that option has it. */
bool project_is_declined(const struct project_tree *t, const char *path);

/** project_archive_make() - pack @path, one of t->sources. Release @out also after a failure.
 * Return: 0; SW_E_INVALID if the user has to decide or a limit is exceeded; -errno. */
[[nodiscard]] int project_archive_make(struct project_tree *t, const char *path,
                                       struct project_archive *out, struct sw_err *err);
/** project_archive_discard() - make @a empty, so that it no longer counts for the limits. */
void project_archive_discard(struct project_tree *t, struct project_archive *a);
void project_archive_fini(struct project_archive *a);

/** project_shell_word() - @text, quoted for a shell if necessary. Release with sw_free(). */
char *project_shell_word(const char *text);

#endif
