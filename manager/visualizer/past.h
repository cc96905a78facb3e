/* SPDX-License-Identifier: Apache-2.0
 * past.h - what things looked like in the last hour, in bounded memory. Pure.
 *
 * How it works: when something changes, its former look is kept with the time from which and until
 * which it held. A moment is made of the looks that held then and of what has not changed since,
 * so a calm cluster costs nothing, however large it is.
 *
 * Only whole seconds can be asked for, and a look that held at none is not kept. When
 * PAST_BYTES_MAX is reached, what is there is thinned to every 2nd second, then every 4th, and so
 * on to every 256th: the hour gets coarser, and each moment that is left stays exact. Only when
 * that does not help does it get shorter. Times are milliseconds since 1970. */
#ifndef SWARM_MANAGER_VISUALIZER_PAST_H
#define SWARM_MANAGER_VISUALIZER_PAST_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "common/base/list.h"

#define PAST_MS        3600000
#define PAST_BYTES_MAX ((size_t)1536 << 10)
#define PAST_LEVELS    9

struct past {
    struct sw_list looks; /* in the order of their ends */
    size_t bytes;
    int64_t begin_ms;                /* nothing is known of before */
    int64_t thinned_ms[PAST_LEVELS]; /* before [n], moments are 2^n seconds apart at least */
};

void past_init(struct past *p, int64_t now_ms);
void past_fini(struct past *p);
/** past_wants() - would a look that held from @from_ms until before @to_ms be kept? */
bool past_wants(const struct past *p, int64_t from_ms, int64_t to_ms);
/**
 * past_keep() - something looks different from @to_ms on
 * @field: of the state, where it belongs; borrowed for ever
 * @look:  copied. When it is NULL or memory is gone, the past begins anew: it is never wrong
 */
void past_keep(struct past *p, const char *field, const json_t *look, int64_t from_ms,
               int64_t to_ms);
/** past_expire() - let go of what is older than PAST_MS. */
void past_expire(struct past *p, int64_t now_ms);
/** past_moment() - the last moment up to @at_ms that is known; else the first that is. */
int64_t past_moment(const struct past *p, int64_t at_ms);
/** past_fill() - put the looks of a past_moment() into @state: appended where their field is an
 * array, else in its place. Return: 0 or -ENOMEM. */
int past_fill(const struct past *p, int64_t moment_ms, json_t *state);

#endif
