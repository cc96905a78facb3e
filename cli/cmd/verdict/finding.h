/* SPDX-License-Identifier: Apache-2.0
 * finding.h - what one poll has found out about a service or a drain. Pure. */
#ifndef SWARM_CLI_CMD_VERDICT_FINDING_H
#define SWARM_CLI_CMD_VERDICT_FINDING_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/time.h"

enum finding_state { FINDING_PENDING, FINDING_READY, FINDING_FAILED };

struct finding {
    enum finding_state state;
    char text[1024]; /* not escaped */
};

/** finding_set() - Return: @state. */
enum finding_state finding_set(struct finding *f, enum finding_state state, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/** finding_lasts() - true if @condition has held in each call for @length_ns. @since_ns is the state,
 * initially 0. @now_ns is monotonic and positive. */
bool finding_lasts(int64_t *since_ns, bool condition, int64_t now_ns, int64_t length_ns);

#endif
