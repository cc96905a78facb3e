/* SPDX-License-Identifier: Apache-2.0
 * manager_spawn.c - start swarm-manager: its folders, user and arguments. */
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/member/manager_process_priv.h"
#include "agent/member/spawn_bare.h"
#include "common/io/file.h"
#include "common/log/log.h"

void manager_paths(const struct manager_process *p, char dir[512], char run[512])
{
    (void)snprintf(dir, 512, "%s/manager", p->o.state_dir);
    (void)snprintf(run, 512, "%s/manager", p->o.run_dir);
}

/* Its directories belong to the user it runs as. */
static int prepare_dirs(const struct manager_process *p, uv_process_options_t *o,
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
    o->uid = pw->pw_uid;
    o->gid = pw->pw_gid;
    o->flags |= UV_PROCESS_SETUID | UV_PROCESS_SETGID;
    if (chown(dir, pw->pw_uid, pw->pw_gid) < 0 || chown(run, pw->pw_uid, pw->pw_gid) < 0)
        return sw_err_errno(err, errno, "chown %s", dir);
    return 0;
}

int manager_spawn(struct manager_process *p, uv_exit_cb on_exit, struct sw_err *err)
{
    uv_process_options_t o = { 0 };
    uv_stdio_container_t stdio[3];
    char program[512];
    char dir[512];
    char run[512];
    char *argv[] = { program,
                     (char[]){ "--state-dir" },
                     dir,
                     (char[]){ "--run-dir" },
                     run,
                     (char[]){ "--log-level" },
                     (char *)(uintptr_t)p->o.log_level,
                     NULL };
    int r;

    manager_paths(p, dir, run);
    (void)snprintf(program, sizeof(program), "%s/swarm-manager", p->o.libexec_dir);
    stdio[0].flags = UV_IGNORE;
    stdio[1].flags = stdio[2].flags = UV_INHERIT_FD;
    stdio[1].data.fd = stdio[2].data.fd = STDERR_FILENO;
    o.file = program;
    o.args = argv;
    o.exit_cb = on_exit;
    o.flags = UV_PROCESS_DETACHED;
    o.stdio = stdio;
    o.stdio_count = 3;
    r = prepare_dirs(p, &o, err);
    if (r < 0)
        return r;
    p->process.data = p;
    r = spawn_bare(p->o.loop, &p->process, &o, &p->spawned);
    if (r < 0)
        return sw_err_set(err, r, "start %s: %s", program, uv_strerror(r));
    uv_unref((uv_handle_t *)&p->process);
    log_info("manager process started pid=%d", p->process.pid);
    p->o.on_started(p->o.arg, p->process.pid);
    return 0;
}
