/* SPDX-License-Identifier: Apache-2.0
 * manager_force_new_cluster.c - `swarm init --force-new-cluster`: recover from lost quorum by
 * continuing without the other managers.
 *
 * 1. Set ManagerFile.force_new_cluster, then give the Raft log a configuration with this member only.
 * 2. As the leader, commit Cluster.restored_ns, which tells the control loops that the store may
 *    have lost writes. Then start the leader's loops, and remove the nodes of all managers that
 *    are not Raft members, one by one.
 * 3. Clear ManagerFile.force_new_cluster.
 *
 * The manager does no other work until step 2 is done. If there are other members, because step 1
 * was interrupted or new ones have joined since, step 2 waits until this manager happens to become
 * the leader.
 *
 * The user has declared the other managers permanently lost. One that comes back anyway is not a
 * member and must leave and rejoin, because two clusters with a common history must not be
 * merged. */
#include <stdio.h>
#include <string.h>

#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/api/control/control.h"
#include "manager/daemon/manager_members.h"
#include "manager/daemon/manager_priv.h"
#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "manager/volume/batch.h"
#include "manager/volume/restored.h"
#include "proto/pb.h"

#define LOST_MIN 1000000
#define RETRY_MS 100
/* Extra time for workers to learn this manager's address (manager/leader/announce.h). */
#define ANNOUNCE_NS (20 * SW_NS_PER_S)
/* A recovery this soon after another one may be the repetition of an interrupted one. */
#define REPEATED_NS (3600 * SW_NS_PER_S)

uint64_t manager_lost_numbers(const struct manager *m)
{
    return LOST_MIN + (uint64_t)SW_MAX((sw_now_ns() - view_time(m->view)) / SW_NS_PER_MS, 0);
}

int manager_force_new_cluster(struct manager *m, struct sw_err *err)
{
    struct sw_err ignored;
    int r;

    m->file->force_new_cluster = true;
    r = manager_file_save(m->state_dir, m->file, err);
    if (r < 0)
        return r;
    r = consensus_recover(m->raft_dir, m->file->raft_id, m->file->advertise_addr, err);
    if (r < 0) {
        m->file->force_new_cluster = false;
        (void)manager_file_save(m->state_dir, m->file, &ignored);
    }
    return r;
}

static const struct view_node *lost_manager(const struct manager *m)
{
    uint64_t ids[CONSENSUS_MEMBERS_MAX];
    size_t n = manager_raft_members(m, ids);

    return manager_members_lost(m->view, &m->identity->cert.node_id, ids, n);
}

bool manager_is_clearing(const struct manager *m)
{
    struct consensus_status st;

    if (!m->file->force_new_cluster || m->lingering || m->consensus == NULL)
        return m->file->force_new_cluster && !m->lingering;
    consensus_status(m->consensus, &st);
    return st.n_members == 1;
}

static void drop_next(struct manager *m);

/* Gives up removing lost managers until this manager next becomes the leader. */
static void postpone_removal(struct manager *m, const struct sw_err *err)
{
    log_warn("the node of a lost manager is still listed: %s", err->msg);
    m->lingering = true;
    manager_setup_progress(m);
}

static void on_dropped(void *arg, const char *id, const struct sw_err *err)
{
    struct manager *m = arg;

    (void)id;
    if (m->stopping)
        return;
    m->dropping = false;
    if (err->code == 0)
        drop_next(m);
    else
        postpone_removal(m, err);
}

static void drop_next(struct manager *m)
{
    const struct view_node *n = lost_manager(m);
    struct sw_err err;

    if (n != NULL) {
        log_warn("lost manager removed node=%s hostname=%s", n->o->id, node_hostname(n->n));
        m->dropping = control_node_drop(&m->control, n->o->id, on_dropped, m, &err) == 0;
        if (!m->dropping)
            postpone_removal(m, &err);
        return;
    }
    m->file->force_new_cluster = false;
    if (manager_file_save(m->state_dir, m->file, &err) < 0)
        log_error("%s", err.msg);
    manager_setup_progress(m);
}

static void on_restored_written(void *arg, uint64_t index, const struct sw_err *err)
{
    struct manager *m = arg;

    (void)index;
    if (m->stopping || !m->leading)
        return;
    if (err->code != 0) {
        log_debug("time of the recovery not written, retrying: %s", err->msg);
        sw_timer_start(&m->restored_timer, RETRY_MS);
        return;
    }
    dispatcher_note_restore(m->dispatcher);
    runner_set_leading(m->runner, true);
    if (!m->dropping)
        drop_next(m);
}

/* Their nodes are about to be removed, but the machines may rejoin with volumes. */
static void list_lost_managers(const struct manager *m, Swarm__V1__Cluster *edit, int64_t now_ns)
{
    uint64_t machines[CONSENSUS_MEMBERS_MAX] = { 0 };

    while (edit->n_lost_managers > 0 && now_ns > (int64_t)edit->restored_ns + REPEATED_NS)
        sw_free(edit->lost_managers[--edit->n_lost_managers]);
    for (size_t i = 0; i < SW_MIN(edit->n_lost_machines, SW_ARRAY_LEN(machines)); i++)
        machines[i] = edit->lost_machines[i];
    view_each_node(n, m->view)
    {
        if (n->n->role != SWARM__V1__NODE_ROLE__MANAGER || n->n->description == NULL ||
            edit->n_lost_managers >= CONSENSUS_MEMBERS_MAX ||
            memcmp(n->n->meta->id.data, m->identity->cert.node_id.b, SW_ID_BYTES) == 0)
            continue;
        machines[edit->n_lost_managers] = node_machine(n->n);
        pb_add(&edit->n_lost_managers, &edit->lost_managers,
               sw_strdup(n->n->description->hostname));
    }
    edit->n_lost_machines = SW_MIN(edit->n_lost_managers, SW_ARRAY_LEN(machines));
    edit->lost_machines = sw_realloc(edit->lost_machines, sizeof(machines));
    memcpy(edit->lost_machines, machines, sizeof(machines));
}

static void write_restored(void *arg)
{
    struct manager *m = arg;
    const Swarm__V1__Cluster *cluster = view_cluster(m->view);
    const int64_t now_ns = sw_now_ns();
    Swarm__V1__Cluster *edit;
    struct sw_err err;
    struct txn *x;

    if (!m->leading || cluster == NULL)
        return;
    x = txn_new(proposer_keys(m->proposer), now_ns, proposer_random());
    edit = txn_edit(x, view_object(m->view, cluster->meta->key));
    list_lost_managers(m, edit, now_ns);
    edit->restored_ns = (uint64_t)now_ns;
    edit->restored_key = view_next_key(m->view);
    volume_restored_renew(m->view, now_ns, x);
    /* Only a new object stores the gap in the keys, which must survive a restart. */
    volume_batch_consume_key(m->view, x);
    if (proposer_propose_all(m->proposer, x, on_restored_written, m, &err) < 0)
        on_restored_written(m, 0, &err);
}

void manager_drop_others(struct manager *m)
{
    if (!m->file->force_new_cluster)
        return;
    proposer_claim(m->proposer, view_next_key(m->view) + manager_lost_numbers(m));
    dispatcher_wait_longer(m->dispatcher, ANNOUNCE_NS);
    sw_timer_fini(&m->restored_timer); /* of an earlier term */
    sw_timer_init(&m->restored_timer, m->loop, write_restored, m);
    write_restored(m);
}
