/* SPDX-License-Identifier: Apache-2.0
 * spans.h - when each problem of the last hour began and ended. Pure.
 *
 * As JSON, a span has the kind, key and name of its problem (problems.h), "from", and "to" once it
 * has ended, both in milliseconds since the epoch. Above SPANS_MAX, the oldest ended span is
 * discarded.
 *
 * A span of the kind "gap" is not a problem, but a time in which this manager recorded none. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_SPANS_H
#define SWARM_MANAGER_STATUS_VISUALIZER_SPANS_H

#include "manager/status/visualizer/past.h"

#define SPANS_MAX 400

struct spans {
    struct sw_list list; /* ordered by start time */
    size_t n;
    struct past *past;
    uint64_t edition;    /* counts the changes */
    bool problems_moved; /* a problem began, ended or changed; the owner clears this */
    bool spans_moved;    /* a span began or ended; the owner clears this */
};

/** spans_init() - @past is borrowed and receives the old versions of problems that change. */
void spans_init(struct spans *s, struct past *past);
void spans_fini(struct spans *s);
/** spans_update() - set the current @problems, taking a reference to each. */
void spans_update(struct spans *s, const json_t *problems, int64_t now_ms);
/** spans_expire() - discard spans that ended more than an hour ago. spans_update() does so too. */
void spans_expire(struct spans *s, int64_t now_ms);
/** spans_json() - all spans. Return: an array to release with json_decref(); NULL if out of
 * memory. */
json_t *spans_json(const struct spans *s);
/** spans_problems() - the current problems that have not changed since @at_ms. Return: as
 * spans_json(). */
json_t *spans_problems(const struct spans *s, int64_t at_ms);

/** spans_save() - like spans_json(), and each open span also has its problem. */
json_t *spans_save(const struct spans *s);
/** spans_restore() - add the spans of @saved (borrowed), a result of spans_save(). The open ones end
 * at @end_ms, and their problems go into the history.
 * Return: 0; SW_E_CORRUPT, and some may have been added. */
[[nodiscard]] int spans_restore(struct spans *s, const json_t *saved, int64_t end_ms);
/** spans_add_gap() - add a span of the kind "gap". */
void spans_add_gap(struct spans *s, int64_t from_ms, int64_t to_ms);

#endif
