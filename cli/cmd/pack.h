/* SPDX-License-Identifier: Apache-2.0
 * pack.h - create a tar stream from local files, and extract one safely. */
#ifndef SWARM_CLI_CMD_PACK_H
#define SWARM_CLI_CMD_PACK_H

#include "cli/client/client.h"
#include "cli/spec/copy.h"
#include "common/tar/tar.h"

struct pack; /* opaque */

/**
 * pack_open() - start archiving @path recursively
 * @out:  returned; release with pack_close()
 * @plan: borrowed; renames the entries, which otherwise start with the last component of @path
 */
[[nodiscard]] int pack_open(struct pack **out, const char *path, const struct copy_plan *plan,
                            struct sw_err *err);
enum pack_skip { PACK_TAKE, PACK_SKIP, PACK_SKIP_ALL /* also skip a directory's contents */ };
/** pack_filter() - let @skips decide which entries to omit. It gets paths relative to the root. */
void pack_filter(struct pack *p, enum pack_skip (*skips)(void *arg, const char *below), void *arg);
/** pack_strict() - make an unreadable file abort the archive and fill @why. By default such a file
 * is reported on standard error and skipped. */
void pack_strict(struct pack *p, struct sw_err *why);
/** pack_exact() - like pack_strict(), for data. Hard links, holes, extended attributes and fractions of seconds
 * are kept, the latter in a form that only an import reads. If anything changes while it is read, the archive gets no end, and @why has -EAGAIN. */
void pack_exact(struct pack *p, struct sw_err *why);
/** pack_measure() - check that every file can be read, without reading it.
 * @bytes: the sum of their sizes. @entries: their number, with directories and links.
 * Return: 0; as @why of pack_exact(). */
[[nodiscard]] int pack_measure(const struct pack *p, uint64_t *bytes, uint64_t *entries,
                               struct sw_err *err);
/** pack_read() - produce the next bytes of the archive; usable as client_stream.on_upload. */
[[nodiscard]] ssize_t pack_read(void *pack, char *out, size_t room);
uint64_t pack_size(const struct pack *p);         /* bytes produced so far */
uint64_t pack_content_size(const struct pack *p); /* how much of pack_measure() that covers */
void pack_close(struct pack *p);

/** pack_put() - append @e and its @e->size bytes of @content to the archive @out. */
void pack_put(struct sw_buf *out, const struct tar_entry *e, const void *content);

struct unpack; /* opaque */

/** unpack_open() - start extracting into @plan->folder. A malicious archive cannot write outside
 * that directory: ".." is rejected and symbolic links are never followed. Ownership is not
 * restored. @plan: borrowed. @out: returned, release with unpack_close(). */
[[nodiscard]] int unpack_open(struct unpack **out, const struct copy_plan *plan,
                              struct sw_err *err);
[[nodiscard]] int unpack_push(struct unpack *u, const char *data, size_t n, struct sw_err *err);
/** unpack_end() - check that the archive is complete and set the modes and times of directories. */
[[nodiscard]] int unpack_end(struct unpack *u, struct sw_err *err);
void unpack_close(struct unpack *u);

#endif
