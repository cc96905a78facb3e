/* SPDX-License-Identifier: Apache-2.0
 * resources.h - the problems of stored resources, which belong to no node or service. Pure.
 *
 * Such a problem has the key of its resource. The result for each type of resource is cached until a
 * change or the passing of time can affect it. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_RESOURCES_H
#define SWARM_MANAGER_STATUS_PROBLEMS_RESOURCES_H

#include <jansson.h>

#include "manager/view/resource/resource.h"

#define RESOURCE_PROBLEMS_MAX 25 /* for each type, so that they do not displace those of services */

/* The search in the resources of one type. */
struct resource_search {
    const struct view *view;
    int64_t now_ms;
    uint64_t key;   /* of the resource that is being examined */
    int64_t due_ms; /* private, like the following */
    json_t *found;
    bool dirty;
};

/** resource_problem_add() - report a problem of the current resource, of the kind with the code @kind. The
 * texts are copied. Return: the problem, borrowed. */
json_t *resource_problem_add(struct resource_search *s, const char *kind, const char *name,
                             int64_t since_ms, const char *error);
/** resource_problem_defer() - make that problem pending until @until_ms. */
void resource_problem_defer(struct resource_search *s, json_t *problem, int64_t until_ms);
/** resource_problem_is_due() - true if @at_ms has been reached. Otherwise search again at that time. */
bool resource_problem_is_due(struct resource_search *s, int64_t at_ms);

struct resource_problems; /* opaque */

/** resource_problems_new() - @v is borrowed. Release the result with resource_problems_free(). */
struct resource_problems *resource_problems_new(const struct view *v);
void resource_problems_free(struct resource_problems *p); /* NULL is legal */
/** resource_problems_note() - look at an applied change. Return: true if a search is needed. */
bool resource_problems_note(struct resource_problems *p, const struct view_change *c);
/** resource_problems_step() - examine at most one resource.
 * Return: NULL if there is more to do. Otherwise an array of all problems, for json_decref(); @due_ms
 * is then set to when they change by themselves, or to 0. */
json_t *resource_problems_step(struct resource_problems *p, int64_t now_ms, int64_t *due_ms);
/** resource_problems_are_truncated() - true if problems of the type of @r may have been left out.
 * @r: NULL for any type. */
bool resource_problems_are_truncated(const struct resource_problems *p,
                                     const Swarm__V1__Resource *r);

#endif
