/* SPDX-License-Identifier: Apache-2.0
 * moved.c - markers for the volumes that were moved to another node.
 *
 * Managers that were restored from a backup do not know about later moves, and send a task back to
 * the source. The marker distinguishes that case from a volume that the user has removed. It is a
 * file with the target's hostname. Only its existence matters, so its contents are not synced.
 *
 * Only a task that was placed here for the volume's data is rejected. Other tasks and standalone
 * containers create the volume as usual. TaskVolume.expected is checked against this marker too. A restored
 * leader sets it for a task that may have run already. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/volume/claim.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/log/log.h"

static char *marker_path(const struct volumes *all, const char *name)
{
    return sw_asprintf("%s/" VOLUME_MOVED "%s", all->dir, name);
}

/* A full disk must not prevent the deletion of the volume, so a failure is only logged. */
void volume_mark_moved(const struct volumes *all, const char *name, const char *hostname)
{
    SW_CLEANUP(sw_free_ptr) char *path = marker_path(all, name);
    SW_CLEANUP(sw_close_ptr)
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : sw_write_all(fd, hostname, strlen(hostname));

    if (r < 0)
        log_warn("cannot record that a volume was moved volume=%s: %s", name, strerror(-r));
}

void volume_unmark_moved(const struct volumes *all, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = marker_path(all, name);

    (void)unlink(path);
}

const char *volume_moved_to(const struct volumes *all, const char *name,
                            char hostname[VOLUME_HOSTNAME_BYTES])
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sw_err invalid;

    if (local_volume_find(all, name) != NULL || sw_name_volume(name, &invalid) < 0)
        return NULL;
    path = marker_path(all, name);
    fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return NULL;
    memset(hostname, 0, VOLUME_HOSTNAME_BYTES);
    if (fd < 0 || read(fd, hostname, VOLUME_HOSTNAME_BYTES - 1) <= 0 || hostname[0] == '\0')
        memcpy(hostname, "another node", sizeof("another node"));
    return hostname;
}

int volume_check_not_moved_away(const struct volumes *all, const char *name, struct sw_err *err)
{
    char hostname[VOLUME_HOSTNAME_BYTES];

    return volume_moved_to(all, name, hostname) != NULL
               ? volume_claim_refuse_moved(name, hostname, err)
               : 0;
}
