/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/write_check.h"

#include <errno.h>
#include <stdio.h>

bool write_check_is_disk_error(int code)
{
    return code == SW_E_EXHAUSTED || code == -ENOSPC || code == -EDQUOT || code == -EROFS ||
           code == -EIO;
}

void write_check_failed(struct write_check *w, int64_t wall_ms, const char *error)
{
    if (w->since_ms == 0)
        w->since_ms = wall_ms;
    (void)snprintf(w->error, sizeof(w->error), "%s", error);
    w->failed = true;
    w->running_ms = 0;
}

/* A follower still stores entries while its disk is only nearly full. But that does not end a problem,
 * because the space may be no more than the reserve that a failed write has released.
 * Return: the text that follows the directory; NULL if nothing is wrong. */
static const char *disk_trouble(const struct write_check *w, const struct consensus_status *st,
                                int64_t mono_ms)
{
    if (st->read_only)
        return "is read-only";
    if (st->disk_full)
        return "is full";
    if (st->write_wait_ms >= WRITE_CHECK_STALL_MS)
        return "has not completed a write for 15 seconds";
    if (w->refusing_ms != 0 && mono_ms - w->refusing_ms >= WRITE_CHECK_HANDOVER_MS)
        return "is nearly full and no other manager can lead, so all changes are refused";
    return st->disk_low && w->since_ms != 0 ? "is still nearly full" : NULL;
}

void write_check_update(struct write_check *w, const struct consensus_status *st, const char *dir,
                        int64_t mono_ms, int64_t wall_ms)
{
    const char *trouble;

    if (w->running_ms == 0)
        w->running_ms = mono_ms;
    if (!st->ready || !st->disk_low)
        w->refusing_ms = 0;
    else if (w->refusing_ms == 0)
        w->refusing_ms = mono_ms;
    w->failed = w->failed && mono_ms - w->running_ms < WRITE_CHECK_RECOVERY_MS;
    trouble = disk_trouble(w, st, mono_ms);
    if (trouble != NULL)
        (void)snprintf(w->error, sizeof(w->error), "the file system of %s %s", dir, trouble);
    else if (st->commit_wait_ms >= WRITE_CHECK_STALL_MS)
        (void)snprintf(w->error, sizeof(w->error),
                       "it leads, but too few managers have stored its changes for 15 seconds");
    else if (!w->failed)
        w->error[0] = '\0';
    if (w->error[0] == '\0')
        w->since_ms = 0;
    else if (w->since_ms == 0)
        w->since_ms = wall_ms;
}
