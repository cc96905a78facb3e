/* SPDX-License-Identifier: Apache-2.0
 * The parsers of HAProxy's replies. The input is the stick table and then the reply to each command,
 * separated by "|". */
// uses: agent_proxy_model
#include "agent/https/proxy/model/stats.h"
#include "tests/fuzz/proxy_plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strndup((const char *)data, size);
    SW_CLEANUP(sw_buf_fini) struct sw_buf metrics = SW_BUF_INIT;
    struct proxy_group group = { 0 };
    struct proxy_stats *stats;
    struct controller c;

    controller_init(&c);
    c.replies = text;
    proxy_items_put(&c.desired.items, &group, PROXY_ROUTE, "a.test/", "0123456789abcdef:b::0::::a");
    stats = proxy_stats_new(&c.desired.items);
    proxy_stats_read(stats, strsep(&c.replies, "|"));
    proxy_stats_write(stats, &metrics);
    proxy_stats_free(stats);
    controller_run(&c);
    proxy_items_release(&c.desired.items, &group);
    controller_fini(&c);
    return 0;
}
