/* SPDX-License-Identifier: Apache-2.0
 * strs.h - a growable list of strings. A failed allocation ends the process. */
#ifndef SWARM_COMMON_BASE_STRS_H
#define SWARM_COMMON_BASE_STRS_H

#include <stdbool.h>
#include <stddef.h>

struct sw_strs { /* {0} is the empty list */
    char **v;    /* each from sw_malloc(); NULL-terminated unless the list is empty */
    size_t n;
    size_t cap;
};

/** sw_strs_add() - append a copy of @s. */
void sw_strs_add(struct sw_strs *l, const char *s);
/** sw_strs_add_n() - append a copy of @n bytes of @s. */
void sw_strs_add_n(struct sw_strs *l, const char *s, size_t n);
/** sw_strs_take() - append @s, which is owned. NULL counts as a failed allocation. */
void sw_strs_take(struct sw_strs *l, char *s);
/** sw_strs_insert() - add a copy of @s to a sorted list, unless it is there already. */
void sw_strs_insert(struct sw_strs *l, const char *s);
/** sw_strs_remove() - free the string at the index @i and close the gap. */
void sw_strs_remove(struct sw_strs *l, size_t i);
/** sw_strs_index() - the index of the first string that equals @s; @l->n if there is none. */
size_t sw_strs_index(const struct sw_strs *l, const char *s);
bool sw_strs_has(const struct sw_strs *l, const char *s);
/** sw_strs_fini() - free the strings and reset the list to {0}. Usable with SW_CLEANUP(). */
void sw_strs_fini(struct sw_strs *l);

#endif
