/* SPDX-License-Identifier: Apache-2.0
 * mem.h - memory of the command line: strings, string lists.
 *
 * A failed allocation ends the process (common/base/alloc.h), so nothing below returns NULL.
 * Release the results with sw_free(). */
#ifndef SWARM_CLI_BASE_MEM_H
#define SWARM_CLI_BASE_MEM_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/strs.h"

void *cli_alloc(size_t n);       /* zeroed */
char *cli_strdup(const char *s); /* NULL becomes "" */
char *cli_strndup(const char *s, size_t n);
char *cli_printf(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/** cli_take() - the text of @b, which is empty afterwards; returned, release with sw_free(). */
char *cli_take(struct sw_buf *b);

/* The client's list of strings is struct sw_strs. Unlike sw_strs_add(), strv_add() accepts NULL. */
#define strv        sw_strs
#define strv_fini   sw_strs_fini
#define strv_has    sw_strs_has
#define strv_remove sw_strs_remove

void strv_add(struct strv *l, const char *s); /* copied */
void strv_take(struct strv *l, char *s);      /* owned */
/** strv_join() - join the strings with the separator @between. Release with sw_free(). */
char *strv_join(const struct strv *l, const char *between);
void strv_sort(struct strv *l); /* by bytes */

#endif
