/* SPDX-License-Identifier: Apache-2.0
 * copy.h - the path rules of "cp": where an archive is extracted and how its entries are renamed.
 * Pure.
 *
 * The entries of an archive start with the last component of the requested path: "etc" and
 * "etc/passwd" for /etc, but "." and "./passwd" for "/etc/.". The archive is extracted into a
 * directory. If the copy is to have a different name, the entries are renamed on the way. Release
 * returned strings with sw_free().
 * Source: the rules of "docker cp", moby/go-archive copy.go. */
#ifndef SWARM_CLI_SPEC_COPY_H
#define SWARM_CLI_SPEC_COPY_H

#include "cli/base/mem.h"
#include "common/base/err.h"

/**
 * copy_split() - split "web:/etc" into "web" and "/etc". "./a:b" and "/a:b" are local paths.
 * @container: returned; "" for a local path
 *
 * Return: the path, which points into @s.
 */
const char *copy_split(const char *s, char **container);
/** copy_cut() - split @path into its directory and its last component, which is "." for "x/." and
 * "/" for "/". Both are returned. */
void copy_cut(const char *path, char **folder, char **last);
/** copy_clean() - make @path absolute, relative to @folder, and normalize it. A trailing "/" or
 * "/." is kept, because it changes the meaning of a copy. Returned. */
char *copy_clean(const char *folder, const char *path);

struct copy_end {
    const char *path;
    bool exists, is_folder;
};
struct copy_plan {
    char *folder; /* the directory to extract into */
    char *from;   /* first component of the entries; NULL: do not rename */
    char *to;     /* its replacement */
};

/**
 * copy_plan() - decide how to copy @from to @to
 * @named: the name of @from in the archive if that is not its last component; otherwise NULL
 * @out:   release with copy_plan_fini()
 *
 * Return: 0; SW_E_INVALID if Docker's rules forbid the copy.
 */
[[nodiscard]] int copy_plan(const struct copy_end *from, const char *named,
                            const struct copy_end *to, struct copy_plan *out, struct sw_err *err);
void copy_plan_fini(struct copy_plan *p);
/** copy_name() - the name of the entry @name after renaming. Returned. */
char *copy_name(const struct copy_plan *p, const char *name);

#endif
