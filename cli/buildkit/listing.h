/* SPDX-License-Identifier: Apache-2.0
 * listing.h - list the files of a build context that the daemon has asked for. */
#ifndef SWARM_CLI_BUILDKIT_LISTING_H
#define SWARM_CLI_BUILDKIT_LISTING_H

#include <limits.h>
#include <stdatomic.h>

#include "cli/base/js.h"
#include "common/base/err.h"
#include "common/crypto/secret.h"
#include "common/grpc/packet.h"
#include "common/rules/ignore.h"

/* What a deploy leaves out besides the ignore file: these paths, and each recovery key for which no wanted pattern is
 * exactly its path. */
struct listing_omissions {
    const json_t *paths; /* absolute path -> true, or false if taking it is an error; may be NULL */
    json_t *sums;        /* as for listing_read() */
    struct strv *keys;   /* gets the recovery keys; may be NULL */
};

/**
 * listing_make() - list the paths under @root depth first, with siblings sorted bytewise
 * @wanted: path patterns; empty means everything. If a pattern names a symbolic link, its target is
 *          listed too, resolved as if @root were "/".
 * @ignore: paths to exclude; may be NULL
 * @omit:   may be NULL
 * @out:    must be empty
 *
 * Return: 0; SW_E_INVALID, see @omit; -errno.
 */
[[nodiscard]] int listing_make(const char *root, const struct strv *wanted,
                               const struct sw_ignore *ignore, const struct listing_omissions *omit,
                               struct strv *out, struct sw_err *err);

struct listing_entry {
    struct packet_stat stat;
    char link[PATH_MAX], names[4096], values[65536]; /* @stat points to them */
};

/**
 * listing_read() - describe the entry @name under @root, with the digest of a file that is not empty
 * @sums: an object that caches the digests, so that a file is read once unless it changes
 * @out:  borrows from @name and @sums
 *
 * Return: 0; -errno.
 */
[[nodiscard]] int listing_read(const char *root, const char *name, json_t *sums,
                               struct listing_entry *out, struct sw_err *err);

/** listing_digest_begin() - initialize @sum with the patterns @wanted. Others may match the same entries now, and
 * further ones later. */
void listing_digest_begin(struct sw_sha256 *sum, const struct strv *wanted);
/** listing_digest_add() - add to @sum what an image can keep of @entry, except its time. */
void listing_digest_add(struct sw_sha256 *sum, const struct packet_stat *entry);
/** listing_digest_end() - the digest in hexadecimal digits. Release with sw_free(). */
char *listing_digest_end(struct sw_sha256 *sum);
/** listing_digest() - the digest of all entries of listing_make().
 * Return: release with sw_free(); NULL if one cannot be read, or another thread has set *@stop. */
char *listing_digest(const char *root, const struct strv *wanted, const struct sw_ignore *ignore,
                     const struct listing_omissions *omit, const atomic_bool *stop);

#endif
