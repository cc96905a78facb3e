/* SPDX-License-Identifier: Apache-2.0
 * lock.c - autolock in swarmd: seal identity.pb, and handle "swarm unlock".
 *
 * With a manager's certificate, an attacker can get the whole state from the other managers, so
 * encrypting only the Raft log would protect nothing. Under autolock identity.pb is therefore
 * encrypted (sealed) too. Its key is stored among the locked keys of swarm-manager and never
 * changes, so only that process has to rewrite a file when the unlock key is rotated.
 *
 *   swarmd restarts     The manager still has the key, so nothing is locked.
 *   manager restarts    The manager is locked. The node keeps its identity and acts as a worker.
 *   both restart        The node has no identity and no session until the manager is unlocked.
 *                       Its containers and their networks are still supervised. */
#include <string.h>

#include "agent/cluster/member/member_priv.h"
#include "common/crypto/secret.h"
#include "common/log/log.h"

static void on_unlock_timeout(struct member *m)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the manager of this node does not answer. %s",
                     manager_process_trouble(m->manager)->msg);
    member_request_end(m, NULL, &err);
}

static void ignore_session_up(struct member *m)
{
    (void)m; /* a new session does not mean that the key was accepted */
}

void lock_answer(void *arg, const struct sw_err *err)
{
    struct member *m = arg;

    if (m->member_request.on_timeout == on_unlock_timeout)
        member_request_end(m, NULL, err);
}

bool lock_is_locked(const struct member *m)
{
    return member_active_belongs(m) &&
           (m->identity == NULL || manager_process_is_locked(m->manager));
}

bool lock_is_confirmed(const struct member *m)
{
    return manager_process_is_locked(m->manager) || (m->identity == NULL && m->trouble.code != 0);
}

static void write_identity(struct member *m)
{
    struct sw_err err;

    m->seal_unsaved = member_files_save(&m->files, m->identity, m->node, &err) < 0;
    if (m->seal_unsaved)
        log_error("%s", err.msg);
    else
        log_info("the identity of this node is %s", m->files.sealed ? "sealed" : "not sealed");
}

void lock_save(struct member *m)
{
    if (m->seal_unsaved && member_active_belongs(m) && m->identity != NULL)
        write_identity(m);
    if (member_files_exposed(&m->files))
        renew_now(m); /* new keys revoke the exposed ones */
}

/* A non-zero fingerprint of the identity key and the unlock key that reveals neither of them.
 * Return: 0 if autolock is off. */
static uint64_t lock_fingerprint(const Swarm__V1__ManagerLocalStatus *st)
{
    uint8_t digest[SW_SHA256_BYTES];
    struct sw_sha256 s;
    uint64_t lock = 0;

    if (st->unlock_key.len == 0)
        return 0;
    sw_sha256_init(&s);
    sw_sha256_add(&s, st->identity_key.data, st->identity_key.len);
    sw_sha256_add(&s, st->unlock_key.data, st->unlock_key.len);
    sw_sha256_final(&s, digest);
    sw_wipe(&s, sizeof(s));
    for (size_t i = 0; i < sizeof(lock); i++)
        lock = lock << 8 | digest[i];
    return lock | 1;
}

/* @lock is 0 if autolock is off. A new fingerprint can also mean a new identity key, after the
 * manager has rejoined, so identity.pb is written again. */
static void set_lock(struct member *m, uint64_t lock)
{
    struct member_files *f = &m->files;
    bool unwritten = !member_active_belongs(m) && m->member_request.token == NULL; /* during init */

    if (f->sealed != (lock != 0) || (f->lock != 0 && f->lock != lock))
        m->seal_unsaved = true;
    if (lock == 0 || unwritten)
        f->made_under = lock;
    f->sealed = lock != 0;
    f->lock = lock;
    lock_save(m);
}

static int unseal(struct member *m, bool has_key)
{
    struct sw_identity *id = NULL;

    if (!has_key)
        return sw_err_set(&m->trouble, SW_E_CORRUPT,
                          "the key to this node's identity was in %s/manager/manager.pb, which is "
                          "missing or damaged: put it back and restart swarmd, or run "
                          "\"swarm leave --force\" and join again",
                          m->o.state_dir);
    if (member_files_unseal(&m->files, &id, &m->trouble) < 0)
        return m->trouble.code;
    renew_set_identity(m, id);
    if (m->worker_ready)
        member_active_resume(m);
    return 0;
}

void lock_on_open(void *arg, const Swarm__V1__ManagerLocalStatus *st)
{
    struct member *m = arg;
    bool has_key = st->identity_key.len == sizeof(m->files.key);

    if (has_key)
        memcpy(m->files.key, st->identity_key.data, sizeof(m->files.key));
    if (member_active_belongs(m) && m->identity == NULL && unseal(m, has_key) < 0) {
        lock_answer(m, &m->trouble);
        return;
    }
    if (has_key) /* a manager that cannot read its keys does not know if autolock is on */
        set_lock(m, lock_fingerprint(st));
    lock_answer(m, NULL);
}

void lock_on_erase(void *arg)
{
    set_lock(arg, 0);
}

static int check(const struct member *m, const char *text, uint8_t *key, struct sw_err *err)
{
    if (!member_active_belongs(m))
        return sw_err_set(err, SW_E_UNAVAILABLE, "This node is not part of a swarm");
    if (!lock_is_locked(m))
        return sw_err_set(err, SW_E_CONFLICT, "swarm is not locked");
    if (m->member_request.answer != NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "another swarm operation is in progress on this node");
    if (text == NULL || sw_unlock_key_parse(text, key, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid key string");
    if (m->identity == NULL && m->trouble.code != 0)
        return sw_err_set(err, m->trouble.code, "%s", m->trouble.msg);
    return 0;
}

void member_unlock(struct member *m, const char *text, member_answer *answer, void *arg)
{
    uint8_t key[SW_UNLOCK_KEY_BYTES];
    struct sw_err err;

    if (check(m, text, key, &err) < 0) {
        answer(arg, NULL, &err);
    } else {
        member_request_wait(m, answer, arg);
        m->member_request.on_timeout = on_unlock_timeout;
        m->member_request.on_session_up = ignore_session_up;
        manager_process_unlock(m->manager, key);
    }
    sw_wipe(key, sizeof(key));
}
