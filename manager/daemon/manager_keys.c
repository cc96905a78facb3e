/* SPDX-License-Identifier: Apache-2.0
 * manager_keys.c - store the keyring, exchange it with the other managers, and rotate it on the
 * leader.
 *
 * Every change is made on a copy, which commit_ring() writes to disk before anything uses it (see
 * manager/trust/keys/keyring.h). Pending work is derived only from the keyring, the store and the Raft
 * membership, so manager_keys_update() finishes whatever a crash interrupted, here or on the next
 * leader. */
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"

#define AGAIN_MS 1000

static Swarm__V1__Keyring *copy_ring(const struct manager *m)
{
    return pb_clone(m->keys.secrets->keyring);
}

static void ignore_result(void *arg, int status, uint64_t index, int result)
{
    (void)arg;
    (void)status;
    (void)index;
    (void)result;
}

/* Writes *@next to disk and makes it the keyring. On success, *@next is set to the old one. */
static int commit_ring(struct manager *m, Swarm__V1__Keyring **next, struct sw_err *err)
{
    Swarm__V1__ManagerSecrets secrets = *m->keys.secrets;
    Swarm__V1__Keyring *before = secrets.keyring;
    const Swarm__V1__Keyring *now;
    struct sw_err ignored;

    if (pb_equal(before, *next))
        return 0;
    secrets.keyring = *next;
    if (vault_put(m->file, &secrets, err) < 0 ||
        manager_file_save(m->state_dir, m->file, err) < 0 ||
        sealer_learn(m->keys.sealer, *next, err) < 0)
        return err->code;
    m->keys.secrets->keyring = *next;
    m->keys.edition++;
    *next = before;
    now = m->keys.secrets->keyring;
    if (!pb_equal(keyring_sealing(before), keyring_sealing(now))) {
        log_info("data key changed generation=%llu",
                 (unsigned long long)keyring_sealing(now)->generation);
        if (m->consensus != NULL) /* a snapshot re-encrypts the state with the new key */
            (void)consensus_snapshot_now(m->consensus, ignore_result, NULL, &ignored);
    }
    if (keyring_generation(before->shown) != keyring_generation(now->shown)) {
        log_info("autolock %s generation=%llu", keyring_locks(now->shown) ? "on" : "off",
                 (unsigned long long)keyring_generation(now->shown));
        manager_push_status(m);
        if (m->leading) /* the keyring is only sent ahead of a Raft message, so cause one */
            (void)consensus_barrier(m->consensus, ignore_result, NULL, &ignored);
    }
    manager_keys_update_soon(m, 0);
    return 0;
}

static void add_members(const struct manager *m, Swarm__V1__Keyring *ring)
{
    uint64_t ids[CONSENSUS_MEMBERS_MAX];

    keyring_add_holders(ring, ids, manager_raft_members(m, ids));
}

int manager_keys_follow(struct manager *m, struct sw_err *err)
{
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *next = copy_ring(m);
    const Swarm__V1__Cluster *c = view_cluster(m->view);

    if (c != NULL) {
        next->release = SW_MAX(next->release, c->release);
        keyring_commit(next, c->unlock_key);
    }
    if (m->keys.fetched == keyring_generation(next->latest))
        keyring_show(next);
    /* A follower may not know of a removal yet, so it takes the holders from the leader's keyring,
     * unless it has none at all. */
    if (m->consensus != NULL && (m->leading || next->n_holders == 0))
        add_members(m, next);
    return commit_ring(m, &next, err);
}

/* ---- the leader ---- */

int manager_keys_rotate(struct manager *m, struct sw_err *err)
{
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *next = NULL;

    if (!m->leading)
        return sw_err_set(err, SW_E_NO_LEADER, "this manager does not lead");
    next = copy_ring(m);
    if (keyring_rotate(next, err) < 0)
        return err->code;
    add_members(m, next);
    return commit_ring(m, &next, err);
}

static bool has_lost_holder(const struct manager *m)
{
    const Swarm__V1__Keyring *ring = m->keys.secrets->keyring;

    for (size_t i = 0; i < ring->n_holders; i++) {
        if (manager_raft_member(m, ring->holders[i]).member == 0)
            return true;
    }
    return false;
}

static void on_written(void *arg, uint64_t index, const struct sw_err *err)
{
    struct manager *m = arg;

    (void)index;
    m->keys.writing = false;
    manager_keys_update_soon(m, err->code == 0 || err->code == SW_E_SEQUENCE ? 0 : AGAIN_MS);
}

/* Updates the cluster object if the keyring has a newer unlock key. That happens after init, and after
 * --force-new-cluster on a manager whose log was behind. */
static int write_cluster(struct manager *m, struct sw_err *err)
{
    const Swarm__V1__Keyring *ring = m->keys.secrets->keyring;
    const Swarm__V1__Cluster *c = view_cluster(m->view);
    Swarm__V1__Cluster *edit;
    struct txn *x;
    int r;

    if (c == NULL || m->keys.writing ||
        keyring_generation(c->unlock_key) >= keyring_generation(ring->latest))
        return 0;
    x = txn_new(proposer_keys(m->proposer), sw_now_ns(), proposer_random());
    edit = txn_edit(x, view_object(m->view, c->meta->key));
    pb_free(edit->unlock_key);
    edit->unlock_key = pb_clone(ring->latest);
    edit->spec->autolock = keyring_locks(ring->latest);
    r = proposer_propose_all(m->proposer, x, on_written, m, err);
    m->keys.writing = r == 0;
    return r;
}

void manager_keys_update(void *arg)
{
    struct manager *m = arg;
    struct sw_err err;
    int r;

    if (m->stopping)
        return;
    r = manager_keys_follow(m, &err);
    if (r == 0 && m->leading && has_lost_holder(m))
        r = manager_keys_rotate(m, &err);
    if (r == 0 && m->leading)
        r = write_cluster(m, &err);
    if (r < 0 && r != m->keys.trouble)
        log_warn("key update postponed: %s", err.msg);
    if (r < 0)
        manager_keys_update_soon(m, AGAIN_MS);
    m->keys.trouble = r;
}

void manager_keys_update_soon(struct manager *m, uint64_t ms)
{
    if (!m->stopping)
        sw_timer_start(&m->keys.timer, ms);
}

void manager_keys_cluster_changed(struct manager *m)
{
    struct sw_err ignored; /* manager_keys_update() retries and logs the error */

    (void)manager_keys_follow(m, &ignored); /* write to disk before the user gets a response */
    manager_keys_update_soon(m, 0);
}

/* ---- the other managers ---- */

const ProtobufCMessage *manager_keys_preface(void *arg, uint64_t member, uint64_t *edition)
{
    const struct manager *m = arg;
    const Swarm__V1__Keyring *ring = m->keys.secrets->keyring;
    struct consensus_status st;

    if (*edition == m->keys.edition || m->consensus == NULL)
        return NULL;
    /* Only the leader sends encrypted data, and only it knows for sure who is still a member. */
    consensus_status(m->consensus, &st);
    if (!keyring_has_holder(ring, member) &&
        !(st.role == CONSENSUS_LEADER && manager_raft_member(m, member).member != 0))
        return NULL;
    *edition = m->keys.edition;
    return &ring->base;
}

int manager_keys_on_preface(void *arg, const uint8_t *bytes, size_t len, struct sw_err *err)
{
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *theirs = NULL;
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *next = NULL;
    struct manager *m = arg;

    if (pb_unpack(&swarm__v1__keyring__descriptor, bytes, len, &theirs, err) < 0 ||
        keyring_check(theirs, err) < 0)
        return err->code;
    next = copy_ring(m);
    keyring_merge(next, theirs);
    return commit_ring(m, &next, err);
}

int manager_keys_hand_out(void *arg, Swarm__V1__RaftJoinReply *reply)
{
    struct manager *m = arg;
    struct sw_err err;

    if (manager_keys_follow(m, &err) < 0)
        return err.code;
    reply->keyring = copy_ring(m);
    return 0;
}

/* ---- initial keys ---- */

int manager_keys_take(struct manager *m, const Swarm__V1__Keyring *ring, struct sw_err *err)
{
    vault_free(sw_steal(m->keys.secrets));
    m->keys.locked = false;
    if (vault_new(&m->keys.secrets, ring, err) < 0)
        return err->code;
    return vault_put(m->file, m->keys.secrets, err);
}

int manager_keys_make(struct manager *m, const Swarm__V1__UnlockKey *lock, struct sw_err *err)
{
    SW_CLEANUP(keyring_free_ptr) Swarm__V1__Keyring *ring = NULL;

    if (keyring_first(&ring, NULL, err) < 0)
        return err->code;
    keyring_commit(ring, lock);
    keyring_show(ring);
    return manager_keys_take(m, ring, err);
}

int manager_keys_start(struct manager *m, struct sw_err *err)
{
    if (m->keys.sealer != NULL)
        return 0;
    m->keys.edition = 1;
    sw_timer_init(&m->keys.timer, m->loop, manager_keys_update, m);
    m->keys.sealer = sealer_new(&m->identity->cert.cluster_id);
    return sealer_learn(m->keys.sealer, m->keys.secrets->keyring, err);
}
