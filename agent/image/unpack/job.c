/* SPDX-License-Identifier: Apache-2.0
 * job.c - how a job reports progress and failure. */
#include <stdarg.h>
#include <stdio.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "common/base/macro.h"
#include "common/base/time.h"

int job_fail(const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    int n;

    va_start(ap, fmt);
    n = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    frame_write(1, FRAME_ERROR, text, SW_MIN((size_t)n, sizeof(text) - 1));
    return 1;
}

void job_alive(const struct job_limits *limits)
{
    static int64_t told_ns;
    int64_t now = sw_mono_ns();

    if (now - told_ns < limits->alive_ms * SW_NS_PER_MS)
        return;
    told_ns = now;
    frame_write(1, FRAME_ALIVE, NULL, 0); /* a reader that went away is met by the next frame */
}
