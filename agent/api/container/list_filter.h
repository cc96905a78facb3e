/* SPDX-License-Identifier: Apache-2.0
 * list_filter.h - the filters of GET /containers/json, except "before" and "since". */
#ifndef SWARM_AGENT_API_CONTAINER_LIST_FILTER_H
#define SWARM_AGENT_API_CONTAINER_LIST_FILTER_H

#include <jansson.h>
#include <stdbool.h>

#include "common/base/err.h"

struct list_filter; /* opaque */
struct docker_filters;
struct image_store;

/**
 * list_filter_new() - validate the filters and resolve the ancestors
 * @out:    returned; release with list_filter_free() before control returns to the loop
 * @f:      borrowed until then
 * @images: borrowed until then
 *
 * Return: 0; SW_E_INVALID for an invalid value.
 */
int list_filter_new(struct list_filter **out, const struct docker_filters *f,
                    const struct image_store *images, struct sw_err *err);
/** list_filter_free() - @l may be NULL. */
void list_filter_free(struct list_filter *l);
/** list_filter_matches() - whether the container passes all filters. @c is its summary, borrowed. */
bool list_filter_matches(const struct list_filter *l, const json_t *c);
/** list_filter_check() - sw_patterns_check() for the "name" filter. Call it after the last container. */
int list_filter_check(const struct list_filter *l, struct sw_err *err);

#endif
