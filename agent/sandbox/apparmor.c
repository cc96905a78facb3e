/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/apparmor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/sandbox/container.h"
#include "common/base/alloc.h"

#define ENABLED   "/sys/module/apparmor/parameters/enabled"
#define PROFILES  "/sys/kernel/security/apparmor/profiles"
#define PARSER    "/sbin/apparmor_parser"
#define PARSER_MS 30000

extern const char apparmor_default_text[];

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

/* Start apparmor_parser with stdin @text, and @output as stdout and stderr. Return: 0 or a positive
 * errno. */
static int start_parser(int text, int output, pid_t *pid)
{
    char *argv[] = { (char[]){ PARSER }, (char[]){ "--replace" }, (char[]){ "--skip-cache" },
                     (char[]){ "--quiet" }, NULL };
    char *env[] = { NULL };
    posix_spawn_file_actions_t fa;
    int r = posix_spawn_file_actions_init(&fa);

    if (r != 0)
        return r;
    for (int fd = 0; fd < 3 && r == 0; fd++)
        r = posix_spawn_file_actions_adddup2(&fa, fd == 0 ? text : output, fd);
    if (r == 0)
        r = posix_spawn(pid, PARSER, &fa, NULL, argv, env);
    (void)posix_spawn_file_actions_destroy(&fa);
    return r;
}

/* Wait for @pid and kill it after PARSER_MS. Return: whether it exited with status 0. */
static bool wait_for_success(pid_t pid)
{
    SW_CLEANUP(sw_close_ptr) int fd = (int)syscall(SYS_pidfd_open, pid, 0);
    struct pollfd end = { .fd = fd, .events = POLLIN };
    int status = -1;

    if (fd < 0 || TEMP_FAILURE_RETRY(poll(&end, 1, PARSER_MS)) != 1)
        (void)kill(pid, SIGKILL);
    return TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid && status == 0;
}

int apparmor_load_default(struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int text = memfd_create("profile", MFD_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int output = memfd_create("output", MFD_CLOEXEC);
    size_t len = strlen(apparmor_default_text);
    char message[160] = "";
    pid_t pid;
    int r;

    if (access(PROFILES, R_OK) < 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, PROFILES " can't be read");
    if (text < 0 || output < 0 || pwrite(text, apparmor_default_text, len, 0) != (ssize_t)len)
        return sw_err_errno(err, errno, "write the profile");
    r = start_parser(text, output, &pid);
    if (r == ENOENT)
        return sw_err_set(err, SW_E_UNSUPPORTED, PARSER " is missing: install apparmor");
    if (r != 0)
        return sw_err_errno(err, r, "start " PARSER);
    if (wait_for_success(pid))
        return 0;
    if (pread(output, message, sizeof(message) - 1, 0) <= 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, PARSER " failed or took too long");
    return sw_err_set(err, SW_E_UNSUPPORTED, PARSER ": %.*s", (int)strcspn(message, "\n"), message);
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
