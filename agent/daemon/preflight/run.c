/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/preflight/run.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/io/run.h"

#define TIMEOUT_MS 5000

void preflight_ask_version(struct preflight_program *p, const char *dir, const char *version)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    char wanted[64];
    char path[4096];
    const struct sw_run_options o = { .argv = (const char *const[]){ path, "--version", NULL },
                                      .input_fd = -1,
                                      .output = &output,
                                      .errors = &output,
                                      .max_bytes = sizeof(p->answer),
                                      .timeout_ms = TIMEOUT_MS };
    struct sw_err ignored;
    int r;

    p->error = ENOENT;
    if (dir == NULL)
        return;
    (void)snprintf(path, sizeof(path), "%s/%s", dir, p->name);
    r = sw_run(&o, &ignored);
    (void)snprintf(p->answer, sizeof(p->answer), "%s", sw_buf_str(&output));
    p->answer[strcspn(p->answer, "\n")] = '\0';
    if (r >= 0 || p->answer[0] != '\0')
        p->error = 0;
    else
        p->error = r == SW_E_DEADLINE ? ETIMEDOUT : -r;
    (void)snprintf(wanted, sizeof(wanted), "%s %s", p->name, version);
    p->same = strcmp(p->answer, wanted) == 0;
}
