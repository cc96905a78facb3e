/* SPDX-License-Identifier: Apache-2.0
 * The visualizer's saved history, after decryption. What is accepted gives states that are JSON on
 * one line, and can be saved again. */
// uses: manager_visualizer
#include <stdlib.h>
#include <string.h>

#include "manager/status/visualizer/feed.h"

#define NOW_MS 1800000000000

static int64_t now_ms(void)
{
    return NOW_MS;
}

static void on_changed(void *arg)
{
    (void)arg;
}

static void check_state(const struct feed *feed, int64_t at_ms)
{
    struct sw_buf text = SW_BUF_INIT;
    struct feed_dump dump;
    json_error_t error;
    json_t *state;
    int r;

    feed_dump_init(&dump, at_ms);
    do
        r = feed_dump_more(feed, &dump, &text);
    while (r > 0);
    feed_dump_fini(&dump);
    state = json_loadb(sw_buf_str(&text), text.len, 0, &error);
    if (r == 0 && (strpbrk(sw_buf_str(&text), "\r\n") != NULL ||
                   (state == NULL && json_error_code(&error) != json_error_stack_overflow)))
        abort();
    json_decref(state);
    sw_buf_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct view *view = view_new();
    struct sw_buf text = SW_BUF_INIT;
    struct feed *feed = feed_new(&(struct feed_options){ view, now_ms, on_changed, NULL });
    struct sw_err err;

    sw_buf_add(&text, data, size);
    (void)feed_restore(feed, &text, NOW_MS - 30000, &err);
    view_set_position(view, 7, 1); /* the index in the seed */
    view_told_reset(view);
    (void)feed_judge(feed);
    check_state(feed, FEED_PRESENT);
    check_state(feed, NOW_MS - 100000);
    check_state(feed, 0);
    if (feed_save(feed, &text) < 0)
        abort();
    sw_buf_fini(&text);
    feed_free(feed);
    view_free(view);
    return 0;
}
