/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/logger/confine.h"

#include <errno.h>
#include <linux/capability.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/confine/confine.h"

static const struct sw_calls calls[] = {
    { .names = "pwrite64" }, /* for the saved position, whose file is already open */
    { 0 },
};

/* A socket that does not exist yet counts as restricted, because it may be created that way. */
static bool is_world_writable(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && (st.st_mode & S_IWOTH) != 0;
}

int logger_confine(const char *socket_path, struct sw_err *err)
{
    struct sw_privileges p = { .uid = SW_NOBODY, .gid = SW_NOBODY, .no_ptrace = true };

    if (geteuid() == 0) {
        p.change_user = true;
        /* Rotated log files and TLS keys belong to root and are opened later. */
        p.keep_caps = 1u << CAP_DAC_READ_SEARCH;
        /* dockerd connects as root, so users name sockets that only root may write to. */
        if (socket_path != NULL && !is_world_writable(socket_path))
            p.keep_caps |= 1u << CAP_DAC_OVERRIDE;
    }
    if (sw_confine_privileges(&p, err) < 0)
        return err->code;
    return sw_confine_calls((const struct sw_calls *[]){ sw_calls_network_client, calls, NULL },
                            EPERM, err);
}
