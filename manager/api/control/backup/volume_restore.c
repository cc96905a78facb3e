/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/backup/volume_restore.h"

#include "common/base/time.h"
#include "manager/api/control/submit.h"
#include "manager/view/node/release.h"

int control_volume_restore(struct control *c, const Swarm__V1__VolumeRestore *request, json_t *lost,
                           control_done *done, void *arg, struct sw_err *err)
{
    const Swarm__V1__Cluster *cluster = view_cluster(c->view);
    Swarm__V1__VolumeRestore record = *request;
    struct txn *x = control_txn(c);
    char id[SW_ID_CHARS + 1];
    struct sw_id random;

    sw_id_random(&random);
    sw_id_format(&random, id);
    record.started_ns = sw_now_ns();
    record.restored_ns = cluster != NULL ? cluster->restored_ns : 0;
    if (lost == NULL ? volume_restore_create(c->view, id, &record, x, err) < 0
                     : release_check(c->view, "the restore of a lost node", err) < 0 ||
                           volume_restore_lost_node(c->view, id, &record, x, lost, err) < 0) {
        txn_free(x);
        return err->code;
    }
    return control_submit(c, x, id, done, arg, err);
}

int control_volume_restore_cancel(struct control *c, const Swarm__V1__Resource *stored,
                                  control_done *done, void *arg, struct sw_err *err)
{
    struct txn *x = control_txn(c);

    volume_restore_fail(c->view, stored, "it was canceled", x);
    return control_submit(c, x, stored->name, done, arg, err);
}
