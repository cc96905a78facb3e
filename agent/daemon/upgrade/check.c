/* SPDX-License-Identifier: Apache-2.0
 * check.c - refuse running containers that this release cannot adopt. deploy/packaging/preinst
 * makes the same check before the package is installed. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/api/socket/holder.h"
#include "agent/daemon/upgrade/upgrade.h"
#include "agent/sandbox/stop_all.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/exe.h"
#include "common/io/run.h"
#include "common/log/log.h"
#include "common/rules/node/release.h"
#include "common/rules/node/software.h"

#define OLDEST_SHIM "1.7" /* see README.md */
#define VERSION_MS  10000

struct search {
    const struct upgrade_node *node;
    struct stat last; /* the executable that was last asked, which most shims share */
    bool has_shim, has_old_shim;
};

/* Whether the process @pid, which is a @program, has a version before @than. Its file has usually been
 * deleted by the upgrade. A version that cannot be determined must not keep the node down. */
static bool is_older(const struct upgrade_node *node, const char *program, pid_t pid,
                     const char *than)
{
    SW_CLEANUP(sw_free_ptr) char *installed = sw_asprintf("%s/%s", node->libexec_dir, program);
    SW_CLEANUP(sw_free_ptr) char *exe = sw_asprintf("/proc/%d/exe", (int)pid);
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT; /* "PROGRAM VERSION" */
    const struct sw_run_options o = { .argv = (const char *const[]){ program, "--version", NULL },
                                      .path = exe,
                                      .env = (const char *const[]){ NULL },
                                      .input_fd = -1,
                                      .output = &output,
                                      .max_bytes = 256,
                                      .timeout_ms = VERSION_MS };
    const char *space;
    struct sw_err ignored;

    if (!sw_exe_is_replaced(pid, installed))
        return false;
    (void)sw_run(&o, &ignored);
    space = strchr(sw_buf_str(&output), ' ');
    if (space == NULL)
        log_warn("cannot determine the version of %s pid=%d", program, (int)pid);
    return space != NULL && sw_version_is_older(space + 1, than);
}

static void visit_shim(void *arg, const char *, pid_t pid)
{
    SW_CLEANUP(sw_free_ptr) char *exe = sw_asprintf("/proc/%d/exe", (int)pid);
    struct search *s = arg;
    struct stat st;

    if (stat(exe, &st) < 0)
        return; /* it has just exited */
    if (st.st_dev != s->last.st_dev || st.st_ino != s->last.st_ino)
        s->has_old_shim |= is_older(s->node, "swarm-shim", pid, OLDEST_SHIM);
    s->last = st;
    s->has_shim = true;
}

/* Each swarmd starts its own swarm-socket, which outlives it. */
static bool last_swarmd_was_too_old(const struct upgrade_node *node)
{
    const pid_t pid = socket_holder_find(node->run_dir);

    return pid > 0 && is_older(node, "swarm-socket", pid, SW_RELEASE_PREVIOUS_NAME);
}

int upgrade_check(const struct upgrade_node *node, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundles = sw_asprintf("%s/containers", node->state_dir);
    struct search s = { .node = node };

    if (container_each_shim(bundles, visit_shim, &s, err) < 0)
        return err->code;
    if (s.has_old_shim || (s.has_shim && last_swarmd_was_too_old(node)))
        return sw_release_admit(node->hostname, 0, SW_RELEASE, err);
    return 0;
}
