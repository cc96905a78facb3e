/* SPDX-License-Identifier: Apache-2.0
 * files_list.h - what a client says that a folder of its has, checked entry by entry. Pure.
 *
 * The order is that of a walk: folders before what is in them, names by their bytes. Hence the entry
 * before tells whether the next one's folder was there, and two lists are compared side by side. */
#ifndef SWARM_AGENT_BUILDKIT_FILESYNC_FILES_LIST_H
#define SWARM_AGENT_BUILDKIT_FILESYNC_FILES_LIST_H

#include "common/base/err.h"
#include "common/grpc/packet.h"

#define FILES_LIST_MAX   2000000u            /* entries */
#define FILES_LIST_BYTES ((size_t)512 << 20) /* of their names and the like */
#define FILES_PATH_MAX   4096u               /* with a zero behind it */

struct files_entry {
    uint32_t at, len; /* its stat in the list's bytes */
    uint32_t state;   /* whoever has the list: what was done about it */
};

struct files_list {      /* {0}: empty */
    struct sw_buf bytes; /* of each: length (4), then as packet_put_stat() makes it */
    struct files_entry *v;
    size_t n, cap;
};

/** files_list_add() - Return: 0; SW_E_INVALID: it leads out of the folder, comes in a wrong order, or
 * there is no end; -ENOMEM. */
int files_list_add(struct files_list *l, const struct packet_stat *s, struct sw_err *err);
/** files_list_load() - @bytes of a list of before. Return: 0; SW_E_CORRUPT; -ENOMEM. */
int files_list_load(struct files_list *l, const void *bytes, size_t len, struct sw_err *err);
void files_list_fini(struct files_list *l);

/** files_list_stat() - what it was made from; borrowed until the next add. */
void files_list_stat(const struct files_list *l, size_t i, struct packet_stat *out);
/** files_list_path() - with a zero behind it. */
void files_list_path(const struct files_list *l, size_t i, char out[FILES_PATH_MAX]);
/** files_list_find() - by its path. Return: its position; SIZE_MAX: there is none. */
size_t files_list_find(const struct files_list *l, const char *path, size_t len);
/** files_list_order() - does entry @i of @a come before (< 0), behind (> 0) or at the place of @k of @b? */
int files_list_order(const struct files_list *a, size_t i, const struct files_list *b, size_t k);
/** files_list_same() - in all that is known of them? */
bool files_list_same(const struct files_list *a, size_t i, const struct files_list *b, size_t k);
/** files_list_behind() - the first entry behind @i that is not inside of it. */
size_t files_list_behind(const struct files_list *l, size_t i);

/** files_is_link() - one more name of a file that came before */
bool files_is_link(const struct packet_stat *s);

#endif
