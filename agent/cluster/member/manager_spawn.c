/* SPDX-License-Identifier: Apache-2.0
 * manager_spawn.c - spawn swarm-manager: its directories, user and arguments. */
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/cluster/member/manager_process_priv.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/log/log.h"

/* A manager allocates and frees small objects by the thousand, and glibc's per-thread cache keeps only
 * seven of each size. A process cannot change that once it runs. The cache takes at most 2 MiB
 * in each thread, and fills slowly in those that rarely free a block. */
#define TUNABLES "GLIBC_TUNABLES=glibc.malloc.tcache_count=1000:glibc.malloc.tcache_max=232"

void manager_paths(const struct manager_process *p, char dir[512], char run[512])
{
    (void)snprintf(dir, 512, "%s/manager", p->o.state_dir);
    (void)snprintf(run, 512, "%s/manager", p->o.run_dir);
}

/* Create the manager's directories, owned by the user that it runs as. */
static int prepare_dirs(const struct manager_process *p, struct sw_helper_options *o,
                        struct sw_err *err)
{
    const struct passwd *pw;
    char dir[512];
    char run[512];
    int r;

    manager_paths(p, dir, run);
    r = sw_dir_make(dir, 0700, err);
    if (r == 0)
        r = sw_dir_make(run, 0700, err);
    if (r < 0 || p->o.user == NULL || p->o.user[0] == '\0')
        return r;
    pw = getpwnam(p->o.user);
    if (pw == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "user \"%s\" for swarm-manager does not exist: create it with \"useradd "
                          "--system %s\" or start swarmd with --manager-user ''",
                          p->o.user, p->o.user);
    o->user = pw;
    /* On a read-only file system the manager is started nevertheless, because it sends the alert. */
    if ((chown(dir, pw->pw_uid, pw->pw_gid) < 0 && errno != EROFS) ||
        chown(run, pw->pw_uid, pw->pw_gid) < 0)
        return sw_err_errno(err, errno, "chown %s", dir);
    return 0;
}

/* Return: this process's environment with TUNABLES, unless it sets GLIBC_TUNABLES itself. Only the
 * array is returned; release it with sw_free(). */
static const char **environment(void)
{
    const char **env;
    size_t n = 0;

    while (environ[n] != NULL)
        n++;
    env = sw_calloc(n + 2, sizeof(*env));
    memcpy(env, environ, n * sizeof(*env));
    if (getenv("GLIBC_TUNABLES") == NULL)
        env[n] = TUNABLES;
    return env;
}

int manager_spawn(struct manager_process *p, void (*on_exit)(void *arg, int64_t status, int signo),
                  struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) const char **env = environment();
    char program[512];
    char dir[512];
    char run[512];
    const char *argv[] = { program,       "--state-dir",  dir, "--run-dir", run,
                           "--log-level", p->o.log_level, NULL };
    struct sw_helper_options o = { .loop = p->o.loop,
                                   .argv = argv,
                                   .env = env,
                                   .stdin_fd = -1,
                                   .no_new_privs = true,
                                   .on_exit = on_exit,
                                   .arg = p };

    manager_paths(p, dir, run);
    (void)snprintf(program, sizeof(program), "%s/swarm-manager", p->o.libexec_dir);
    if (prepare_dirs(p, &o, err) < 0 || sw_helper_spawn(&p->child, &o, err) < 0)
        return err->code;
    sw_restart_started(&p->retry);
    log_info("manager process started pid=%d", sw_helper_pid(p->child));
    p->started_pid = 0;
    return 0;
}
