/* SPDX-License-Identifier: Apache-2.0
 * take_snapshot.h - all steps of a snapshot in one call. */
#ifndef SWARM_TESTS_UNIT_MANAGER_STATE_STORE_TAKE_SNAPSHOT_H
#define SWARM_TESTS_UNIT_MANAGER_STATE_STORE_TAKE_SNAPSHOT_H

#include <errno.h>

#include "common/base/buf.h"
#include "manager/state/store/snapshot.h"

/** take_snapshot() - append the whole state to @out. Return: 0; the errors in snapshot.h. */
static inline int take_snapshot(struct store *s, struct sw_buf *out, struct sw_err *err)
{
    struct store_snapshot *snap = NULL;
    int r = store_snapshot_begin(&snap, s, err);

    if (snap == NULL)
        return r;
    while (r == 0 && (r = store_snapshot_step(snap, err)) > 0)
        r = store_snapshot_work(snap, err);
    if (r == 0) {
        size_t len;
        const uint8_t *data = store_snapshot_data(snap, &len);

        sw_buf_add(out, data, len);
    }
    if (r == 0 && sw_buf_failed(out))
        r = sw_err_set(err, -ENOMEM, "take a snapshot");
    store_snapshot_free(snap);
    return r;
}

#endif
