/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/handover.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/wal.h"
#include "common/base/alloc.h"
#include "common/crypto/anonymous_volume.h"
#include "common/log/log.h"

#define MARKER ".files-moved-to-another-task"

static char *layer_of(const struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);

    return sw_asprintf("%s/upper", bundle);
}

static char *volume_of(const struct ctr *ctr, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);
    char name[SW_ANONYMOUS_VOLUME_BYTES];

    sw_anonymous_volume_name(ctr->id, target, name);
    return sw_asprintf("%s/volumes/%s/_data", bundle, name);
}

bool ctr_has_own_files(const struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *layer = layer_of(ctr);
    SW_CLEANUP(sw_close_ptr)
    int dir = ctr->id[0] != '\0' ? open(layer, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    struct stat st;

    return dir >= 0 && fstatat(dir, MARKER, &st, AT_SYMLINK_NOFOLLOW) < 0;
}

/* Return: 0; -errno. */
static int make_substitute(const char *layer)
{
    SW_CLEANUP(sw_close_ptr) int dir = -1;

    if (mkdir(layer, 0755) < 0 && errno != EEXIST)
        return -errno;
    dir = open(layer, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return dir < 0 || (mknodat(dir, MARKER, S_IFREG | 0444, 0) < 0 && errno != EEXIST) ? -errno : 0;
}

/* syscalls: renameat2 */
static int exchange(const char *a, const char *b)
{
    return renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE) < 0 ? -errno : 0;
}

int ctr_hand_over(const struct ctr *from, const struct ctr *to, const struct sw_strs *volumes,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *source = layer_of(from);
    SW_CLEANUP(sw_free_ptr) char *target = layer_of(to);
    int r;

    assert(from != to && strcmp(from->record->image, to->record->image) == 0);
    /* The record of a task is otherwise not synced, and a bundle without one is removed after a power failure. */
    wal_sync(to->table->wal);
    r = make_substitute(target);
    if (r == 0)
        r = exchange(source, target);
    if (r < 0)
        return sw_err_errno(err, -r, "take over the files of container %.12s", from->id);
    for (size_t i = 0; i < volumes->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *a = volume_of(from, volumes->v[i]);
        SW_CLEANUP(sw_free_ptr) char *b = volume_of(to, volumes->v[i]);

        r = exchange(a, b);
        if (r < 0 && r != -ENOENT)
            log_warn("anonymous volume was not taken over container=%.12s: %s", to->id,
                     strerror(-r));
    }
    return 0;
}
