/* SPDX-License-Identifier: Apache-2.0
 * past.h - the history of the last hour, in bounded memory. Pure.
 *
 * How it works. When an object changes, its old version is stored as JSON with the interval in
 * which it was valid. The state at a past moment consists of the versions that were valid then,
 * plus the objects that have not changed since. An idle cluster therefore needs no memory, however
 * large it is.
 *
 * Moments are whole seconds, and a version that was not valid at any moment is not stored. When
 * PAST_BYTES_MAX is reached, the history is thinned to every 2nd second, then every 4th, and so on
 * up to every 256th. The resolution drops, but each remaining moment stays exact. Only if that is
 * not enough is the history shortened. Times are milliseconds since the epoch. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_PAST_H
#define SWARM_MANAGER_STATUS_VISUALIZER_PAST_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "common/base/buf.h"
#include "common/base/list.h"

#define PAST_MS        3600000
#define PAST_BYTES_MAX ((size_t)1536 << 10)
#define PAST_LEVELS    9

struct past {
    struct sw_list versions; /* struct version, ordered by end time */
    size_t bytes;
    int64_t begin_ms;                /* start of the history */
    int64_t thinned_ms[PAST_LEVELS]; /* before [n], moments are at least 2^n seconds apart */
};

void past_init(struct past *p, int64_t now_ms);
void past_fini(struct past *p);
/** past_wants() - true if a version valid from @from_ms up to (not including) @to_ms would be
 * stored. */
bool past_wants(const struct past *p, int64_t from_ms, int64_t to_ms);
/**
 * past_keep() - store a version that was valid from @from_ms up to @to_ms
 * @field:   the member of the state that it belongs to; a static string
 * @version: copied. If it is NULL, the history restarts at @to_ms, so that it
 *           never shows a wrong state.
 */
void past_keep(struct past *p, const char *field, const json_t *version, int64_t from_ms,
               int64_t to_ms);
/** past_restart() - a version that was valid until @to_ms is not stored, so the history begins
 * there. */
void past_restart(struct past *p, int64_t to_ms);
/** past_expire() - discard versions older than PAST_MS. */
void past_expire(struct past *p, int64_t now_ms);
/** past_moment() - the last recorded moment at or before @at_ms, or else the first recorded one. */
int64_t past_moment(const struct past *p, int64_t at_ms);
/** past_fill() - add the versions valid at @moment_ms, a result of past_moment(), to @state. A
 * version is appended if its field is an array, and replaces the field otherwise. Fields that
 * @state does not have are left out. */
void past_fill(const struct past *p, int64_t moment_ms, json_t *state);
/** past_write() - append the text of each version of @field that was valid at @moment_ms to @out.
 * @n counts the elements of the JSON array that is being written, for the commas. */
void past_write(const struct past *p, int64_t moment_ms, const char *field, struct sw_buf *out,
                size_t *n);

/** past_is_time() - true if @ms is in the range that the history and the page can calculate with. */
bool past_is_time(int64_t ms);
/** past_save() - append @p to @out: a line with its start and resolutions, and then one line
 * "FIELD FROM TO JSON" for each version. */
void past_save(const struct past *p, struct sw_buf *out);
/** past_restore() - replace @p by @text from past_save().
 * Return: 0; SW_E_CORRUPT, and @p is partly filled. */
[[nodiscard]] int past_restore(struct past *p, const char *text);

#endif
