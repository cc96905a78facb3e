/* SPDX-License-Identifier: Apache-2.0
 * spans.h - from when to when each problem of the last hour lasted. Pure.
 *
 * A span as JSON: kind, key and name of its problem (problems.h), from, and to unless it lasts;
 * milliseconds since 1970. Beyond SPANS_MAX the oldest that has ended is forgotten. */
#ifndef SWARM_MANAGER_VISUALIZER_SPANS_H
#define SWARM_MANAGER_VISUALIZER_SPANS_H

#include "manager/visualizer/past.h"

#define SPANS_MAX 400

struct spans {
    struct sw_list list; /* in the order of their beginnings */
    size_t n;
    struct past *past;
    bool problems_moved; /* one began, ended or reads differently; the owner clears it */
    bool spans_moved;    /* one began or ended; the same */
};

/** spans_init() - @past: borrowed; gets what problems said before they changed. */
void spans_init(struct spans *s, struct past *past);
void spans_fini(struct spans *s);
/** spans_update() - these are the @problems now; references to them are taken. Without memory a
 * span begins with a later call. */
void spans_update(struct spans *s, const json_t *problems, int64_t now_ms);
/** spans_json() - all of them. Return: json_decref(); NULL when memory is gone. */
json_t *spans_json(const struct spans *s);
/** spans_problems() - those that last and have not changed after @at_ms. Return: the same. */
json_t *spans_problems(const struct spans *s, int64_t at_ms);

#endif
