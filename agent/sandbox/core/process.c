/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/process.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/keyctl.h>
#include <linux/seccomp.h>
#include <search.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/caps.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/ulimit.h"
#include "agent/sandbox/core/user.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"

/* ---- environment ---- */

struct env {
    char **vars; /* room for all that may come; a removed variable is NULL until env_build() ends */
    size_t len;
    void *index; /* a tsearch(3) tree of pointers into @vars, ordered by name */
    bool failed; /* out of memory */
};

static int compare_names(const void *a, const void *b)
{
    const char *x = *(char *const *)a;
    const char *y = *(char *const *)b;
    const size_t x_len = strcspn(x, "=");
    const size_t y_len = strcspn(y, "=");

    if (x_len != y_len)
        return x_len < y_len ? -1 : 1;
    return memcmp(x, y, x_len);
}

static char **env_find(const struct env *e, const char *var)
{
    char ***node = tfind(&var, &e->index, compare_names);

    return node != NULL ? *node : NULL;
}

/* A later value takes the place of an earlier one; a name without "=" takes the variable away. */
static void env_put(struct env *e, char *var)
{
    char **at = env_find(e, var);

    if (strchr(var, '=') == NULL) {
        if (at != NULL) {
            (void)tdelete(at, &e->index, compare_names);
            *at = NULL;
        }
        return;
    }
    if (at != NULL) {
        *at = var;
        return;
    }
    at = &e->vars[e->len++];
    *at = var;
    if (tsearch(at, &e->index, compare_names) == NULL)
        e->failed = true;
}

/* Nothing is freed, because the process is about to call execve(2) or to exit. */
static int env_build(const struct process_options *o, const char *home, struct env *e,
                     struct sw_err *err)
{
    char *host = sw_try_asprintf("HOSTNAME=%s", o->hostname);
    char *homevar = sw_try_asprintf("HOME=%s", home);
    char **given_home;
    size_t kept = 0;

    e->vars = sw_try_calloc(o->env_len + o->env_more_len + 5, sizeof(*e->vars));
    if (e->vars == NULL || host == NULL || homevar == NULL)
        return sw_err_set(err, -ENOMEM, "prepare environment");
    env_put(e, (char *)(uintptr_t) "PATH=" CONTAINER_PATH);
    env_put(e, host);
    if (o->tty)
        env_put(e, (char *)(uintptr_t) "TERM=xterm");
    for (size_t i = 0; i < o->env_len; i++)
        env_put(e, o->env[i]);
    for (size_t i = 0; i < o->env_more_len; i++)
        env_put(e, o->env_more[i]);
    given_home = env_find(e, "HOME");
    if (given_home == NULL || strcmp(*given_home, "HOME=") == 0) /* as runc */
        env_put(e, homevar);
    for (size_t i = 0; i < e->len; i++)
        if (e->vars[i] != NULL)
            e->vars[kept++] = e->vars[i];
    e->vars[kept] = NULL;
    return e->failed ? sw_err_set(err, -ENOMEM, "prepare environment") : 0;
}

/* ---- identity and confinement ---- */

int process_make_cwd(int root, const char *cwd, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = -1;

    if (cwd[0] != '/')
        return sw_err_set(err, SW_E_INVALID,
                          "the working directory '%s' is invalid, it needs to be an absolute path",
                          cwd);
    dir = inroot_mkdirs(root, cwd);
    if (dir == -EROFS)
        return 0; /* a read-only volume in the way: chdir(2) will tell */
    if (dir == -ENOTDIR)
        return sw_err_set(err, SW_E_INVALID, "Cannot mkdir: %s is not a directory", cwd);
    return dir < 0 ? sw_err_errno(err, -dir, "mkdir %s", cwd) : 0;
}

/* A directory outside of the root can be entered through a leaked descriptor (CVE-2024-21626):
 * getcwd(2) tells such a one by "(unreachable)". */
static int enter_cwd(const char *cwd, struct sw_err *err)
{
    char now[PATH_MAX];

    if (chdir(cwd) < 0)
        return sw_err_errno(err, errno, "chdir to cwd (\"%s\") failed", cwd);
    if (syscall(SYS_getcwd, now, sizeof(now)) < 0 || now[0] != '/')
        return sw_err_set(err, SW_E_PERMISSION,
                          "current working directory is outside of container mount namespace root");
    return 0;
}

/* The largest hard limit below @refused that setrlimit(2) accepts. It depends on fs.nr_open, which
 * cannot be read here, and on CAP_SYS_RESOURCE, so it is found by bisection. That raises the limit
 * of this process, which is about to exit. */
static rlim_t largest_rlimit(__rlimit_resource_t resource, rlim_t refused)
{
    struct rlimit allowed = { 0 };

    (void)getrlimit(resource, &allowed);
    while (allowed.rlim_max < refused && refused - allowed.rlim_max > 1) {
        struct rlimit next = allowed;

        next.rlim_max += (refused - allowed.rlim_max) / 2;
        if (setrlimit(resource, &next) == 0)
            allowed = next;
        else
            refused = next.rlim_max;
    }
    return allowed.rlim_max;
}

/* EPERM means that the limit is above fs.nr_open, or above swarmd's own without
 * CAP_SYS_RESOURCE. */
static int rlimit_error(const Swarm__V1__ShimRlimit *l, struct sw_err *err)
{
    if (errno == EPERM)
        return sw_err_set(
            err, -EPERM, "ulimit %s: %llu is more than this node allows (%llu)%s",
            ulimit_name(l->resource), (unsigned long long)l->hard,
            (unsigned long long)largest_rlimit((__rlimit_resource_t)l->resource, l->hard),
            sw_user_ns_hint(SW_USER_NS_RLIMIT, EPERM));
    return sw_err_errno(err, errno, "ulimit %s", ulimit_name(l->resource));
}

static int set_rlimits(const struct process_options *o, struct sw_err *err)
{
    for (size_t i = 0; i < o->rlimits_len; i++) {
        struct rlimit lim = { .rlim_cur = o->rlimits[i]->soft, .rlim_max = o->rlimits[i]->hard };

        if (setrlimit((__rlimit_resource_t)o->rlimits[i]->resource, &lim) < 0)
            return rlimit_error(o->rlimits[i], err);
    }
    return 0;
}

/* Raise the hard limits now, because inside a user namespace they can only be lowered. */
static int raise_rlimits(const Swarm__V1__ShimSpec *spec, struct sw_err *err)
{
    for (size_t i = 0; i < spec->n_rlimits; i++) {
        const Swarm__V1__ShimRlimit *l = spec->rlimits[i];
        struct rlimit lim;

        if (getrlimit((__rlimit_resource_t)l->resource, &lim) < 0 || lim.rlim_max >= l->hard)
            continue;
        lim.rlim_max = l->hard;
        if (setrlimit((__rlimit_resource_t)l->resource, &lim) < 0)
            return rlimit_error(l, err);
    }
    return 0;
}

struct userns_map process_ids(const Swarm__V1__ShimSpec *spec)
{
    const Swarm__V1__ShimIds *ids = spec->ids;

    return ids != NULL ? (struct userns_map){ ids->uid, ids->gid, ids->count }
                       : (struct userns_map){ 0 };
}

int process_enter_userns(const Swarm__V1__ShimSpec *spec, int fd, int attr, const int stdio[3],
                         struct sw_err *err)
{
    struct stat st;

    if (spec->ids == NULL)
        return 0;
    for (int i = 0; i < 3; i++)
        if (fstat(stdio[i], &st) == 0 && S_ISFIFO(st.st_mode) &&
            fchown(stdio[i], spec->ids->uid, spec->ids->gid) < 0)
            return sw_err_errno(err, errno, "set the owner of a pipe");
    if (raise_rlimits(spec, err) < 0)
        return err->code;
    if (attr >= 0 && (dprintf(attr, "changeprofile %s", spec->apparmor) < 0 || close(attr) < 0))
        return sw_err_errno(err, errno, "apply AppArmor profile \"%s\"", spec->apparmor);
    return userns_enter(fd, err);
}

int process_apparmor(const char *profile, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (profile[0] == '\0')
        return 0;
    fd = open("/proc/thread-self/attr/apparmor/exec", O_WRONLY | O_CLOEXEC);
    if (fd < 0 || dprintf(fd, "exec %s", profile) < 0)
        return sw_err_errno(err, errno, "apply AppArmor profile \"%s\"", profile);
    return 0;
}

int process_request_apparmor(const Swarm__V1__ShimSpec *spec, int *attr, struct sw_err *err)
{
    *attr = -1;
    if (spec->ids == NULL || strcmp(spec->apparmor, CONTAINER_APPARMOR) != 0)
        return process_apparmor(spec->apparmor, err);
    *attr = open("/proc/thread-self/attr/apparmor/current", O_WRONLY | O_CLOEXEC);
    if (*attr < 0)
        return sw_err_errno(err, errno, "apply AppArmor profile \"%s\"", spec->apparmor);
    return 0;
}

static int load_seccomp(const struct process_options *o, struct sw_err *err)
{
    struct sock_fprog prog = {
        .len = (unsigned short)(o->seccomp_len / sizeof(struct sock_filter)),
        .filter = (struct sock_filter *)(uintptr_t)o->seccomp,
    };

    if (o->seccomp_len == 0)
        return 0;
    if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, o->seccomp_flags, &prog) < 0)
        return sw_err_errno(err, errno, "load seccomp filter");
    return 0;
}

/* /dev/stdout can only be opened again by a user who owns the pipe behind it. */
static void own_stdio(uid_t uid)
{
    struct stat st;

    for (int fd = 0; fd < 3; fd++) {
        if (fstat(fd, &st) < 0 || st.st_uid == uid)
            continue;
        if (S_ISCHR(st.st_mode) && st.st_rdev == makedev(1, 3))
            continue;
        if (fchown(fd, uid, (gid_t)-1) < 0)
            continue; /* a read-only or foreign file system: its owner stays */
    }
}

static int setuid_error(const struct user *u, struct sw_err *err)
{
    if (errno == EINVAL)
        return sw_err_set(
            err, SW_E_INVALID,
            "user %u:%u or one of its groups is beyond the ids of the user namespace%s", u->uid,
            u->gid, sw_user_ns_hint(SW_USER_NS_SET_ID, EINVAL));
    return sw_err_errno(err, errno, "become user %u:%u", u->uid, u->gid);
}

static int become(const struct process_options *o, const struct user *u, struct sw_err *err)
{
    /* See process_request_apparmor(). execve(2) drops it, because it is neither inheritable nor in the
     * bounding set. */
    const uint64_t until_exec = o->has_apparmor ? caps_available() & CAPS_BIT(CAP_MAC_OVERRIDE) : 0;
    int r;

    if (setgroups(u->groups_len, u->groups) < 0)
        return setuid_error(u, err);
    if (!o->no_new_privs && load_seccomp(o, err) < 0)
        return err->code;
    r = caps_drop_bounding(o->capabilities);
    if (r < 0)
        return sw_err_errno(err, -r, "drop capabilities");
    if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) < 0 || setresgid(u->gid, u->gid, u->gid) < 0 ||
        setresuid(u->uid, u->uid, u->uid) < 0)
        return setuid_error(u, err);
    r = caps_apply(o->capabilities | until_exec);
    if (r < 0)
        return sw_err_errno(err, -r, "apply capabilities");
    if (o->no_new_privs) {
        if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
            return sw_err_errno(err, errno, "set no_new_privs");
        return load_seccomp(o, err);
    }
    return 0;
}

int process_prepare(const struct process_options *o, char ***env_out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct env env = { 0 };
    struct user u;
    int r;

    r = user_resolve(root, o->user, o->groups, o->groups_len, &u, err);
    if (r == 0)
        r = env_build(o, u.home, &env, err);
    if (r < 0)
        return r;
    (void)close(sw_steal_fd(&root)); /* no descriptor of a directory may be open from here on */
    r = enter_cwd(o->cwd, err);
    if (r == 0)
        r = set_rlimits(o, err);
    if (r < 0)
        return r;
    /* the agent's session keyring is not the container's business */
    (void)syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL, 0, 0, 0);
    own_stdio(u.uid);
    r = become(o, &u, err);
    if (r < 0)
        return r;
    *env_out = env.vars;
    return 0;
}

/* ---- execve ---- */

/* 0 when @path may be executed: Go's exec.LookPath has the same order of tests. */
static int check_executable(const char *path)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return -errno;
    if (S_ISDIR(st.st_mode))
        return -EISDIR;
    /* A seccomp profile may deny faccessat2(2). The mode bits and execve(2) then decide. */
    if (faccessat(AT_FDCWD, path, X_OK, AT_EACCESS) < 0 && errno != EPERM && errno != ENOSYS)
        return -errno;
    return (st.st_mode & 0111) != 0 ? 0 : -EACCES;
}

static int look_up(const char *name, const char *path, char *out, size_t size)
{
    int worst = -ENOENT;

    while (*path != '\0') {
        size_t n = strcspn(path, ":");

        if (snprintf(out, size, "%.*s%s%s", (int)n, path, n > 0 ? "/" : "./", name) < (int)size) {
            int r = check_executable(out);

            if (r == 0)
                return 0;
            if (r == -EACCES)
                worst = r;
        }
        path += n;
        path += *path == ':';
    }
    return worst;
}

static const char *path_of(char *const *env)
{
    for (; *env != NULL; env++)
        if (strncmp(*env, "PATH=", 5) == 0)
            return *env + 5;
    return "";
}

int process_exec(const struct process_options *o, char *const *env, int *exit_code,
                 struct sw_err *err)
{
    const char *name = o->argv[0];
    char path[PATH_MAX];
    char **argv;
    int r;

    *exit_code = PROCESS_EXIT_NOT_FOUND;
    if (strchr(name, '/') != NULL) {
        r = check_executable(name);
        if (r == -ENOENT || r == -ENOTDIR)
            return sw_err_set(err, r, "exec: \"%s\": stat %s: %s", name, name,
                              r == -ENOENT ? "no such file or directory" : "not a directory");
        (void)snprintf(path, sizeof(path), "%s", name);
    } else {
        r = name[0] != '\0' ? look_up(name, path_of(env), path, sizeof(path)) : -ENOENT;
        if (r == -ENOENT)
            return sw_err_set(err, r, "exec: \"%s\": executable file not found in $PATH", name);
    }
    *exit_code = PROCESS_EXIT_CANNOT;
    if (r < 0)
        return sw_err_set(err, r, "exec: \"%s\": permission denied", name);
    argv = sw_try_calloc(o->argv_len + 1, sizeof(*argv));
    if (argv == NULL)
        return sw_err_set(err, -ENOMEM, "exec");
    memcpy(argv, o->argv, o->argv_len * sizeof(*argv));
    (void)execve(path, argv, env);
    r = -errno;
    if (r == -ENOENT) /* the interpreter is missing */
        *exit_code = PROCESS_EXIT_NOT_FOUND;
    return sw_err_set(err, r, "exec %s: %s", path,
                      r == -ENOENT    ? "no such file or directory"
                      : r == -ENOEXEC ? "exec format error"
                      : r == -EACCES  ? "permission denied"
                      : r == -E2BIG   ? "argument list too long"
                                      : strerror(-r));
}
