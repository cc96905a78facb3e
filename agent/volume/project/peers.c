/* SPDX-License-Identifier: Apache-2.0
 * peers.c - share equal files between the read-only volumes of tasks. See rule 12 of the README. */
#include <fcntl.h>

#include "agent/volume/project/priv.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* Smaller files may be configuration, and cron refuses a crontab that has more than one link. */
constexpr uint64_t SHARED_BYTES_MIN = 64 << 10;

/* Return: its modification time in nanoseconds; -1 if the peer lacks it. */
static int64_t open_in_peer(struct project_file *f, const char *peer, const char *path)
{
    SW_CLEANUP(sw_close_ptr) int root = open(peer, O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (root < 0 || project_file_open(f, root, path) < 0 || f->st.st_mode == 0)
        return -1;
    return f->st.st_mtim.tv_sec * SW_NS_PER_S + f->st.st_mtim.tv_nsec;
}

bool project_link_from_peer(const struct project_update *u, const Swarm__V1__ProjectEntry *e,
                            int dir, const char *name)
{
    int64_t latest_ns = 0;

    if (e->size < SHARED_BYTES_MIN)
        return false;
    for (size_t i = 0; i < u->n_own_peers; i++) {
        PROJECT_FILE(f);
        const int64_t changed_ns = open_in_peer(&f, u->peers.v[i], e->path);

        latest_ns = SW_MAX(latest_ns, changed_ns);
    }
    for (size_t i = 0; i < u->peers.n; i++) {
        PROJECT_FILE(f);

        if (open_in_peer(&f, u->peers.v[i], e->path) >= latest_ns && f.st.st_mode == e->mode &&
            f.st.st_uid == u->uid && f.st.st_gid == u->gid && project_file_matches(&f, e))
            return project_file_link(&f, dir, name) == 0;
    }
    return false;
}
