/* SPDX-License-Identifier: Apache-2.0
 * files_list.h - the file list of a DiffCopy transfer, validated entry by entry. No I/O.
 *
 * Entries are in depth-first order: a directory precedes its content, and names are sorted
 * bytewise. The previous entry is therefore enough to check that a new entry's parent was listed,
 * and two lists can be compared in a single pass. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_LIST_H
#define SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_LIST_H

#include "common/base/err.h"
#include "common/grpc/packet.h"

#define FILES_LIST_MAX   2000000u            /* entries */
#define FILES_LIST_BYTES ((size_t)512 << 20) /* total size of the encoded entries */
#define FILES_PATH_MAX   4096u               /* including the terminating NUL */

struct files_entry {
    uint32_t at, len; /* position of the encoded stat in the list's @bytes */
    uint32_t state;   /* for use by the owner of the list */
};

struct files_list {      /* {0}: empty */
    struct sw_buf bytes; /* per entry: 4-byte length, then the output of packet_put_stat() */
    struct files_entry *v;
    size_t n, cap;
};

/** files_list_add() - append an entry.
 * Return: 0; SW_E_INVALID if the path escapes the directory, the entry is out of order, its link
 * is invalid or the list is too long; -ENOMEM. */
[[nodiscard]] int files_list_add(struct files_list *l, const struct packet_stat *s,
                                 struct sw_err *err);
/** files_list_load() - restore a list from its saved @bytes. Return: 0; SW_E_CORRUPT; -ENOMEM. */
[[nodiscard]] int files_list_load(struct files_list *l, const void *bytes, size_t len,
                                  struct sw_err *err);
void files_list_fini(struct files_list *l);

/** files_list_stat() - decode entry @i. The pointers in @out are valid until the next add. */
void files_list_stat(const struct files_list *l, size_t i, struct packet_stat *out);
/** files_list_path() - copy the path of entry @i as a NUL-terminated string. */
void files_list_path(const struct files_list *l, size_t i, char out[FILES_PATH_MAX]);
/** files_list_find() - look up an entry by path. Return: its index, or SIZE_MAX. */
size_t files_list_find(const struct files_list *l, const char *path, size_t len);
/** files_list_order() - compare the paths of entry @i of @a and entry @k of @b in list order.
 * Return: < 0, 0 or > 0, like strcmp(). */
int files_list_order(const struct files_list *a, size_t i, const struct files_list *b, size_t k);
/** files_list_same() - whether two entries have the same path and identical metadata. */
bool files_list_same(const struct files_list *a, size_t i, const struct files_list *b, size_t k);
/** files_list_same_content() - whether two entries are files with the same digest, and differ at
 * most in their mtime. */
bool files_list_same_content(const struct files_list *a, size_t i, const struct files_list *b,
                             size_t k);
/** files_list_skip_subtree() - index of the first entry after @i that is not below it in the
 * tree. */
size_t files_list_skip_subtree(const struct files_list *l, size_t i);

/** files_is_link() - whether the entry is a hard link to an earlier entry. */
bool files_is_link(const struct packet_stat *s);

#endif
