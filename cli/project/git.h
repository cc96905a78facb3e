/* SPDX-License-Identifier: Apache-2.0
 * git.h - ask Git which files it tracks. The calls block. */
#ifndef SWARM_CLI_PROJECT_GIT_H
#define SWARM_CLI_PROJECT_GIT_H

#include "cli/base/js.h"
#include "common/base/err.h"

/* How a pointer of Git LFS begins. Its length is a multiple of 3, so its base64 begins that of the file. */
#define PROJECT_LFS_START "version https://git-lfs.github.com/spec/v1"

/* The ends of refusals, after the name of a file. */
#define PROJECT_LFS_POINTER                                                                        \
    "is only a Git LFS pointer\n  Run \"git lfs install\" and \"git lfs pull\"."
#define PROJECT_SPARSE_FILE                                                                        \
    "is missing from this sparse checkout\n  Run \"git sparse-checkout disable\"."
#define PROJECT_MISSING_SUBMODULE                                                                  \
    "is not checked out\n  Run \"git submodule update --init --recursive\"."

struct project_git { /* {0} is empty */
    /* The tracked files and their parent directories: absolute path -> the read and write permissions
     * that the umask of its checkout allows. Keys need not be UTF-8. */
    json_t *tracked;
    struct strv directories; /* those among them */
    json_t *inodes;          /* "DEVICE:INODE" -> the key in @tracked */
    struct strv listed;      /* the paths for which Git has answered */
    struct strv missing;     /* the submodules that are not checked out */
    struct strv sparse;      /* the files that a sparse checkout has left out */
    char *failure;           /* Git's first error other than "not a git repository"; or NULL */
    char *unread; /* the top of a checkout in which Git could not list a directory; or NULL */
};

/** project_git_list() - add what is tracked at or below @path, also in submodules.
 * Return: 0, also without Git or a repository; the errors of process_wait(); SW_E_INTERNAL if a
 * repository cannot be read. */
[[nodiscard]] int project_git_list(struct project_git *g, const char *path, struct sw_err *err);
/** project_git_ask() - run Git in @dir with the @arguments, which end with NULL, and append its output to @out.
 * @input may be NULL. Return: its exit status; the errors of process_wait(). */
[[nodiscard]] int project_git_ask(const char *dir, const char *const *arguments,
                                  const struct sw_buf *input, struct sw_buf *out,
                                  struct sw_err *err);
/** project_git_parse() - add the records "TAG MODE OBJECT STAGE\tPATH\0" that git-ls-files(1) has printed in
 * @dir to g->tracked, those with skip-worktree to g->sparse, and the submodules to @submodules. Pure. */
void project_git_parse(struct project_git *g, const char *dir, const struct sw_buf *list,
                       unsigned permissions, struct strv *submodules);
/** project_git_read_inodes() - fill @g->inodes, after the last project_git_list(). */
void project_git_read_inodes(struct project_git *g);
/** project_git_find() - Return: the value in @g->tracked for the file @path, borrowed; NULL if it is not
 * tracked. As on macOS, its name may differ from Git's in case or in Unicode normalization. */
const json_t *project_git_find(const struct project_git *g, const char *path);
/** project_git_is_lfs_pointer() - whether the file @path stands for content that Git LFS has not fetched. */
bool project_git_is_lfs_pointer(const char *path);
void project_git_fini(struct project_git *g);

#endif
