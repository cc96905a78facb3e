/* SPDX-License-Identifier: Apache-2.0
 * dump.h - get the whole state from a feed in one call. Include it after cmocka.h. */
#ifndef SWARM_TESTS_UNIT_MANAGER_STATUS_VISUALIZER_DUMP_H
#define SWARM_TESTS_UNIT_MANAGER_STATUS_VISUALIZER_DUMP_H

#include <string.h>

#include "manager/status/visualizer/feed.h"

/** dump_at() - Return: the state at @at_ms or FEED_PRESENT, to release with json_decref(). */
static inline json_t *dump_at(const struct feed *f, int64_t at_ms)
{
    struct sw_buf text = SW_BUF_INIT;
    struct feed_dump d;
    json_t *j;
    int r;

    feed_dump_init(&d, at_ms);
    do {
        r = feed_dump_more(f, &d, &text);
    } while (r > 0);
    feed_dump_fini(&d);
    assert_int_equal(r, 0);
    assert_null(strchr(sw_buf_str(&text), '\n'));
    j = json_loads(sw_buf_str(&text), JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(j);
    sw_buf_fini(&text);
    return j;
}

#endif
