/* SPDX-License-Identifier: Apache-2.0
 * checkout.h - ask Git about the repository and the commit of a directory. The calls block, and use no network.
 *
 * Nothing here fails: if Git is not installed or does not answer, the answer is "none" or "no". */
#ifndef SWARM_CLI_PROJECT_CHECKOUT_H
#define SWARM_CLI_PROJECT_CHECKOUT_H

#include <stdint.h>

#include "cli/base/mem.h"

constexpr size_t CHECKOUT_COMMITS_MAX = 200;
constexpr size_t CHECKOUT_ID_CHARS = 12; /* of an abbreviated commit, and of a digest */

struct project_checkout {
    char *
        commit; /* HEAD, with "-dirty" if tracked files differ from it; "" without Git, and then the rest is empty */
    char *path; /* of the directory in the repository, such as "apps/shop/"; "" at its top */
    char *branch;   /* "" if HEAD is detached */
    int64_t time_s; /* of the commit */
    bool is_shallow;
    struct strv commits;       /* HEAD and its nearest ancestors, newest first and abbreviated */
    struct strv remotes;       /* of checkout_remote_key() */
    struct strv local_remotes; /* the absolute paths among their URLs */
};

/** checkout_read() - the cost does not depend on the length of the history. Release with checkout_fini(). */
struct project_checkout checkout_read(const char *dir);
void checkout_fini(struct project_checkout *c);

/** checkout_roots() - append the commits without a parent below HEAD to @out, abbreviated. It reads the whole history. */
void checkout_roots(const char *dir, struct strv *out);
/** checkout_has_commit() - whether the repository of @dir has @commit, on any branch or on none. */
bool checkout_has_commit(const char *dir, const char *commit);
/** checkout_is_before() - whether HEAD is @commit or an ancestor of it. */
bool checkout_is_before(const char *dir, const char *commit);
/** checkout_has_path() - whether @commit, which may be "HEAD", has @path, which is as in struct project_checkout. */
bool checkout_has_path(const char *dir, const char *commit, const char *path);

/** checkout_remote_key() - "PATH@HOST" for the @url of a remote, where both are abbreviated digests, so that no
 * credentials are in it. It is equal for "git@example.org:ann/shop.git" and "https://TOKEN@example.org/ann/shop".
 * Clusters store it. Pure. Release with sw_free(). */
char *checkout_remote_key(const char *url);

#endif
