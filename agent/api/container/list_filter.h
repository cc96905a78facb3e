/* SPDX-License-Identifier: Apache-2.0
 * list_filter.h - the filters of GET /containers/json, except "before" and "since". */
#ifndef SWARM_AGENT_API_CONTAINER_LIST_FILTER_H
#define SWARM_AGENT_API_CONTAINER_LIST_FILTER_H

#include <jansson.h>
#include <stdbool.h>

#include "common/base/err.h"

struct agent_api;
struct docker_filters;

/** list_filter_check() - Return: 0; SW_E_INVALID for an invalid value. */
int list_filter_check(const struct docker_filters *f, struct sw_err *err);
/** list_filter_matches() - whether the summary @c passes all filters. */
bool list_filter_matches(const struct agent_api *a, const struct docker_filters *f,
                         const json_t *c);

#endif
