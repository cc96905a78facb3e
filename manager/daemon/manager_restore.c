/* SPDX-License-Identifier: Apache-2.0
 * manager_restore.c - create a manager's state directory from a backup.
 *
 * This node takes the identity of the manager that wrote the backup. It gets a new log with new
 * keys that starts with the backup's state, and then continues as after --force-new-cluster
 * (manager_force_new_cluster.c).
 *
 * For "snapshot restore" it becomes the first node of a new cluster instead (manager/backup/cluster_restore). */
#include <errno.h>
#include <stdio.h>

#include "common/base/time.h"
#include "common/crypto/backup.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "manager/backup/cluster_restore/restore.h"
#include "manager/daemon/manager_priv.h"
#include "manager/migrate/migrate.h"
#include "manager/trust/ca/bootstrap.h"
#include "proto/pb.h"

static struct txn *offline_txn(const struct manager *m)
{
    return txn_new(view_next_key(m->view), sw_now_ns(), proposer_random());
}

/* Applies @x, which is owned, to a store that has no log yet. */
static int apply_offline(struct manager *m, struct txn *x, struct sw_err *err)
{
    struct sw_err refusal = { 0 };
    int r = 0;

    while (r == 0 && refusal.code == 0) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Transaction *t = NULL;
        SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

        if (txn_take(x, &t) > 0)
            break;
        if (pb_pack(t, &bytes) < 0)
            r = sw_err_set(err, -ENOMEM, "restore the backup");
        else
            r = store_apply(m->store, view_index(m->view) + 1, bytes.data, bytes.len, &refusal,
                            err);
    }
    txn_free(x);
    if (r == 0)
        *err = refusal;
    return err->code;
}

static int migrate(struct manager *m, struct sw_err *err)
{
    for (bool more = true; more;) {
        struct txn *x = offline_txn(m);

        more = migrate_step(m->view, sw_now_ns(), x);
        if (apply_offline(m, x, err) < 0)
            return err->code;
    }
    return 0;
}

/* The lost manager may have renewed its key or been demoted after the backup. Workers would then
 * require a certificate with a higher serial, so the serial is raised; swarmd requests a new
 * certificate at once. */
static int raise_serial(struct manager *m, const struct view_node *self, uint64_t gap,
                        struct sw_err *err)
{
    struct txn *x = offline_txn(m);

    txn_edit_node(x, self)->certificate->serial += gap;
    return apply_offline(m, x, err);
}

static int become_new_cluster(struct manager *m, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Cluster *former = NULL;
    struct txn *x;

    if (view_cluster(m->view) == NULL)
        return sw_err_set(err, SW_E_INVALID, "the backup has no cluster");
    former = pb_clone(view_cluster(m->view));
    x = offline_txn(m);
    restore_convert(m->view, m->setup->backup_id, sw_now_ns(), x);
    txn_delete(x, VIEW_CLUSTER, view_cluster(m->view));
    if (apply_offline(m, x, err) < 0)
        return err->code;
    while (m->file->raft_id == 0)
        sw_random(&m->file->raft_id, sizeof(m->file->raft_id));
    x = offline_txn(m);
    bootstrap_successor(x, former, m->setup->bootstrap, m->identity, m->file);
    return apply_offline(m, x, err);
}

static int adopt_identity(struct manager *m, struct sw_err *err)
{
    const struct view_node *self = view_node_by_id(m->view, m->identity->cert.node_id.b);
    uint64_t gap = manager_lost_numbers(m);

    if (view_cluster(m->view) == NULL || self == NULL || self->n->manager == NULL ||
        self->n->certificate == NULL)
        return sw_err_set(err, SW_E_INVALID, "the node that wrote this backup was not a manager");
    m->file->raft_id = self->n->manager->raft_id;
    m->file->force_new_cluster = true;
    return store_leap(m->store, gap, err) < 0 ? err->code : raise_serial(m, self, gap, err);
}

static int load(struct manager *m, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    SW_CLEANUP(sw_backup_fini) struct sw_backup b = { 0 };
    const Swarm__V1__ManagerSetup *s = m->setup;
    int r = sw_file_read(s->backup_path, SW_BACKUP_MAX_BYTES, &file, err);

    if (r == SW_FILE_ABSENT || s->backup_key.len != SW_UNLOCK_KEY_BYTES)
        return sw_err_set(err, SW_E_INVALID, "restore without a backup");
    if (r == 0)
        r = sw_backup_open(file.data, file.len, s->backup_key.data, &b, err);
    sw_buf_fini(&file);
    if (r == 0)
        r = store_restore(m->store, b.state.data, b.state.len, err);
    if (r == 0)
        r = migrate(m, err);
    if (r < 0)
        return r;
    return s->bootstrap != NULL ? become_new_cluster(m, err) : adopt_identity(m, err);
}

static int seed(struct manager *m, struct sw_err *err)
{
    struct consensus_options o = { .dir = m->raft_dir,
                                   .member = m->file->raft_id,
                                   .address = m->file->advertise_addr,
                                   .fsm = proposer_fsm(m->proposer) };
    struct sealer *sealer = sealer_new(&m->identity->cert.cluster_id);
    int r = sealer_learn(sealer, m->keys.secrets->keyring, err);

    o.seal = sealer_hooks(sealer);
    if (r == 0)
        r = consensus_seed(&o, view_index(m->view), err);
    sealer_free(sealer);
    return r;
}

int manager_restore(struct manager *m, struct sw_err *err)
{
    int r;

    view_unobserve(&m->observer); /* the observer is notified when the log is opened */
    r = load(m, err);
    view_observe(m->view, &m->observer);
    if (r < 0)
        return r;
    if (manager_keys_make(m, view_cluster(m->view)->unlock_key, err) < 0 ||
        manager_serve(m, err) < 0 || seed(m, err) < 0 ||
        manager_file_save(m->state_dir, m->file, err) < 0)
        return err->code;
    log_info("backup restored services=%zu", view_count(m->view, VIEW_SERVICE));
    return manager_raft_open(m, err);
}
