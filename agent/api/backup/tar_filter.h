/* SPDX-License-Identifier: Apache-2.0
 * tar_filter.h - check that a program's output is a complete tar archive, and make it one of a volume. Pure.
 *
 * Entries for the volume's root directory and for the directories of a prefix are put in front. Without a prefix the
 * input is passed on unchanged; with one, its headers are written anew. The end-of-archive marker is held back, so an
 * archive that fails never looks complete. */
#ifndef SWARM_AGENT_API_BACKUP_TAR_FILTER_H
#define SWARM_AGENT_API_BACKUP_TAR_FILTER_H

#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define TAR_SAMPLE_MAX 64 /* the bits of a uint64_t */

struct tar_filter; /* opaque */

struct tar_root { /* the volume's root directory */
    uint32_t uid, gid, mode;
    int64_t mtime_s;
};

/** tar_filter_new() - @prefix (copied) is the directory of the volume that the archive contains, as a relative
 * path without empty components; or "". Return: release with tar_filter_free(). */
struct tar_filter *tar_filter_new(const char *prefix, struct tar_root root);
void tar_filter_free(struct tar_filter *f);

/** tar_filter_feed() - append to @out what follows from the next @len bytes. Return: 0; SW_E_INVALID. */
[[nodiscard]] int tar_filter_feed(struct tar_filter *f, const uint8_t *p, size_t len,
                                  struct sw_buf *out, struct sw_err *err);
/** tar_filter_finish() - append the marker. Return: 0; SW_E_INVALID if the archive is empty or incomplete. */
[[nodiscard]] int tar_filter_finish(struct tar_filter *f, struct sw_buf *out, struct sw_err *err);

/* Regular files of an archive: the first ones, and the newest of the others. */
struct tar_sample {
    struct {
        char path[512];
        int64_t mtime_s;
    } v[TAR_SAMPLE_MAX];
    size_t n;
};

/** tar_sample_add() - offer the next file to @s. @path is copied. */
void tar_sample_add(struct tar_sample *s, const char *path, int64_t mtime_s);
/** tar_filter_sample() - the sample of the input so far, without the prefix. Borrowed. */
const struct tar_sample *tar_filter_sample(const struct tar_filter *f);

#endif
