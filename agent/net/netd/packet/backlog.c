/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/backlog.h"

#include <math.h>

/* RFC 8289, 5.4: soon after the last time, go on nearly as fast as it ended. */
#define RECENT_NS (16 * (int64_t)VTEP_BACKLOG_NS)

static int64_t pause_ns(uint32_t given_up)
{
    return (int64_t)(VTEP_BACKLOG_NS / sqrt((double)given_up));
}

void vtep_backlog_empty(struct vtep_backlog *b)
{
    b->since_ns = 0;
    b->standing = false;
}

bool vtep_backlog_shed(struct vtep_backlog *b, int64_t now_ns)
{
    if (b->since_ns == 0)
        b->since_ns = now_ns;
    if (now_ns - b->since_ns < VTEP_BACKLOG_NS)
        return false;
    if (!b->standing) {
        b->standing = true;
        b->given_up = b->given_up > 2 && now_ns - b->next_ns < RECENT_NS ? b->given_up - 2 : 1;
    } else if (now_ns < b->next_ns) {
        return false;
    } else {
        b->given_up++;
    }
    b->next_ns = now_ns + pause_ns(b->given_up);
    return true;
}
