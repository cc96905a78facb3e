/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/apparmor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/sandbox/container.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/run.h"

#define ENABLED     "/sys/module/apparmor/parameters/enabled"
#define PROFILES    "/sys/kernel/security/apparmor/profiles"
#define PARSER      "/sbin/apparmor_parser"
#define PARSER_MS   30000
#define MESSAGE_MAX 159u /* bytes of its first line */

static const char apparmor_default_text[] = {
#embed "../../deploy/apparmor/swarm-default" suffix(, 0)
};

bool apparmor_is_enabled(void)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(ENABLED, O_RDONLY | O_CLOEXEC);
    char answer;

    return fd >= 0 && read(fd, &answer, 1) == 1 && answer == 'Y';
}

/* Each line of PROFILES has the form "name (mode)". */
static bool is_loaded(const char *profile)
{
    FILE *f = fopen(PROFILES, "re");
    size_t n = strlen(profile);
    char line[1024];
    bool found = false;

    if (f == NULL)
        return false;
    while (!found && fgets(line, sizeof(line), f) != NULL)
        found = strncmp(line, profile, n) == 0 && strncmp(line + n, " (", 2) == 0;
    (void)fclose(f);
    return found;
}

int apparmor_load_default(struct sw_err *err)
{
    static const char *const argv[] = { PARSER, "--replace", "--skip-cache", "--quiet", NULL };
    static const char *const env[] = { NULL };
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    const struct sw_run_options o = { .argv = argv,
                                      .env = env,
                                      .input = apparmor_default_text,
                                      .output = &output,
                                      .errors = &output,
                                      .timeout_ms = PARSER_MS };
    const char *message;
    int r;

    if (access(PROFILES, R_OK) < 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, PROFILES " can't be read");
    r = sw_run(&o, err);
    if (r == 0)
        return 0;
    if (r == -ENOENT)
        return sw_err_set(err, SW_E_UNSUPPORTED, PARSER " is missing: install apparmor");
    if (r < 0 && r != SW_E_DEADLINE)
        return sw_err_errno(err, -r, "start " PARSER);
    if (output.len == 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, PARSER " failed or took too long");
    message = sw_buf_str(&output);
    return sw_err_set(err, SW_E_UNSUPPORTED, PARSER ": %.*s",
                      (int)SW_MIN(strcspn(message, "\n"), MESSAGE_MAX), message);
}

int apparmor_provide(const char *profile, struct sw_err *err)
{
    int r;

    if (is_loaded(profile))
        return 0;
    if (!apparmor_is_enabled())
        r = sw_err_set(err, SW_E_INVALID, "the kernel of this node has no AppArmor");
    else if (strcmp(profile, CONTAINER_APPARMOR) == 0)
        r = apparmor_load_default(err);
    else
        r = sw_err_set(err, SW_E_INVALID, "it is not loaded on this node");
    return r < 0 ? sw_err_wrap(err, "AppArmor profile \"%s\"", profile) : 0;
}
