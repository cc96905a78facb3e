/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/clone.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/image/registry/helper/retry.h"
#include "agent/image/registry/helper/serve.h"
#include "agent/image/registry/protocol.h"
#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/room.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define OUTPUT_MAX ((size_t)64 << 10)
#define NO_GIT     127

/* git starts other programs, which could outlive it. When PID 1 of a PID namespace exits, the
 * kernel kills all other processes in it. */
static int become_pid1(struct sw_err *err)
{
    int status = 0;
    pid_t pid = -1;

    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && unshare(CLONE_NEWPID) == 0)
        pid = fork();
    if (pid <= 0)
        return pid == 0 ? 0 : sw_err_errno(err, errno, "prepare a process for git");
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 1);
}

int clone_prepare(const char *dir, uid_t owner, struct sw_err *err)
{
    if (chown(dir, owner, owner) < 0 || unshare(CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount(dir, "/tmp", NULL, MS_BIND, NULL) < 0 || chdir("/tmp") < 0)
        return sw_err_errno(err, errno, "prepare a directory for git");
    return become_pid1(err);
}

/* ---- running git ----------------------------------------------------------------------------- */

/* Runs between fork(2) and exec in a threaded program, so it must not allocate or take locks. */
_Noreturn static void become_git(const char *const argv[], char *const env[], int out)
{
    int none = open("/dev/null", O_RDONLY);

    (void)signal(SIGPIPE, SIG_DFL);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && dup2(none, 0) == 0 && dup2(out, 1) == 1 &&
        dup2(out, 2) == 2)
        (void)execvpe("git", (char *const *)(uintptr_t)argv, env);
    _exit(NO_GIT);
}

static bool has_room(void)
{
    SW_CLEANUP(sw_close_ptr) int dir = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return room_is_left(dir);
}

/* Collects git's output, and sends keepalive frames to swarmd meanwhile.
 * Return: 0; SW_E_CANCELED; -ENOSPC. */
static int read_output(const struct lane *l, int out, struct sw_buf *text, struct sw_err *err)
{
    char block[4096];
    ssize_t n = 1;

    while (n != 0) {
        struct pollfd p = { .fd = out, .events = POLLIN };

        if (poll(&p, 1, REGISTRY_ALIVE_MS / 2) == 0) {
            if (frame_write(l->report, FRAME_ALIVE, NULL, 0) < 0)
                return sw_err_set(err, SW_E_CANCELED, "canceled");
            if (!has_room())
                return sw_err_set(err, -ENOSPC, ROOM_NONE);
            continue;
        }
        n = read(out, block, sizeof(block));
        if (n < 0 && errno != EINTR)
            return sw_err_errno(err, errno, "read the output of git");
        if (n > 0 && text->len < OUTPUT_MAX)
            sw_buf_add(text, block, (size_t)n);
    }
    return 0;
}

/* The last line of git's output gives the reason. */
static int git_failed(struct sw_buf *text, int status, struct sw_err *err)
{
    const char *s = sw_buf_str(text);
    size_t n = text->len;
    size_t at;

    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_GIT)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "repositories are fetched by git, which is not installed on this node");
    while (n > 0 && isspace((unsigned char)s[n - 1]))
        n--;
    for (at = n; at > 0 && s[at - 1] != '\n'; at--)
        continue;
    return sw_err_set(err, SW_E_UNAVAILABLE, "git: %.*s", (int)(n - at), s + at);
}

static int git(const struct lane *l, const char *const argv[], struct sw_buf *text,
               struct sw_err *err)
{
    /* No prompts, no system configuration, and only the standard transports. */
    static const char *const own[] = { "PATH=/usr/local/bin:/usr/bin:/bin",
                                       "HOME=/tmp",
                                       "LC_ALL=C",
                                       "GIT_TERMINAL_PROMPT=0",
                                       "GIT_CONFIG_NOSYSTEM=1",
                                       "GIT_ALLOW_PROTOCOL=http:https:git:ssh",
                                       "GIT_SSH_COMMAND=ssh -oBatchMode=yes" };
    static const char *const names[] = { "http_proxy", "https_proxy", "no_proxy" };
    char *env[SW_ARRAY_LEN(own) + SW_ARRAY_LEN(names) + 1] = { NULL };
    SW_CLEANUP(sw_close_ptr) int out = -1;
    size_t n = SW_ARRAY_LEN(own);
    int ends[2];
    int status = 0;
    pid_t pid;
    int r;

    for (size_t i = 0; i < SW_ARRAY_LEN(own); i++)
        env[i] = (char *)(uintptr_t)own[i];
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (getenv(names[i]) != NULL)
            env[n++] = sw_asprintf("%s=%s", names[i], getenv(names[i]));
    }
    sw_buf_clear(text);
    if (pipe2(ends, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "start git");
    out = ends[0];
    pid = fork();
    if (pid == 0)
        become_git(argv, env, ends[1]);
    (void)close(ends[1]);
    r = pid < 0 ? sw_err_errno(err, errno, "start git") : read_output(l, out, text, err);
    if (pid > 0 && r < 0)
        (void)kill(pid, SIGKILL);
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    for (size_t i = SW_ARRAY_LEN(own); i < n; i++)
        sw_free(env[i]);
    return r == 0 && status != 0 ? git_failed(text, status, err) : r;
}

/* ---- fetching a ref -------------------------------------------------------------------------- */

static bool is_commit(const char *ref)
{
    size_t n = strlen(ref);

    return n >= 7 && strspn(ref, "0123456789abcdef") == n;
}

/* Tries a shallow fetch of @ref first. A server may refuse to send a commit by its ID; then all
 * branches and tags are fetched. */
static int get(const struct lane *l, const char *url, const char *ref, struct sw_buf *text,
               struct sw_err *err)
{
    const char *const one[] = {
        "git", "fetch", "-q", "--depth=1", "--no-tags", "--", url, ref, NULL
    };
    const char *const same[] = { "git", "fetch", "-q", "--no-tags", "--", url, ref, NULL };
    const char *const all[] = { "git",
                                "fetch",
                                "-q",
                                "--",
                                url,
                                "+refs/heads/*:refs/remotes/origin/*",
                                "+refs/tags/*:refs/tags/*",
                                NULL };
    const char *const take[] = { "git", "checkout", "-q", "--detach", "FETCH_HEAD", NULL };
    const char *const take_ref[] = { "git", "checkout", "-q", "--detach", ref, NULL };
    int r = git(l, one, text, err);

    if (r == SW_E_UNAVAILABLE && !is_commit(ref) && strstr(sw_buf_str(text), "shallow") != NULL)
        r = git(l, same, text, err); /* a "dumb" HTTP server has no shallow fetch */
    if (r == 0)
        return git(l, take, text, err);
    if (r != SW_E_UNAVAILABLE || !is_commit(ref))
        return r;
    r = git(l, all, text, err);
    return r == 0 ? git(l, take_ref, text, err) : r;
}

int clone_repository(struct lane *l, const struct request *o, json_t *out, struct sw_err *err)
{
    static const char *const init[] = { "git", "init", "-q", NULL };
    static const char *const which[] = { "git", "rev-parse", "HEAD", NULL };
    static const char *const modules[] = { "git",    "submodule",   "-q",        "update",
                                           "--init", "--recursive", "--depth=1", NULL };
    const char *const origin[] = { "git", "remote", "add", "origin", o->what, NULL };
    const char *ref = o->repo != NULL && *o->repo != '\0' ? o->repo : "HEAD";
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r;

    if (*ref == '-' || *o->what == '-')
        return sw_err_set(err, SW_E_INVALID, "invalid repository or ref: %s#%s", o->what, ref);
    r = git(l, init, &text, err);
    if (r == 0)
        r = git(l, origin, &text, err);
    if (r == 0)
        r = get(l, o->what, ref, &text, err);
    if (r == 0 && access(".gitmodules", F_OK) == 0)
        r = git(l, modules, &text, err);
    if (r == 0)
        r = git(l, which, &text, err);
    (void)json_object_set_new(
        out, "commit",
        json_stringn(sw_buf_str(&text), strspn(sw_buf_str(&text), "0123456789abcdef")));
    return r;
}
