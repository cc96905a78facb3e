/* SPDX-License-Identifier: Apache-2.0
 * restore.c - restore a backup: a node outside any swarm replaces the manager that wrote it.
 *
 * This works like init (init_join.c), with the identity and the state taken from the backup. swarmd
 * decrypts the backup first, so that a wrong file or key changes nothing. swarm-manager then reads
 * it from a temporary copy, which is still encrypted. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/cluster/member/member_priv.h"
#include "common/crypto/backup.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "common/rules/name.h"
#include "common/rules/node/release.h"
#include "proto/pb.h"

struct restore { /* in secret memory */
    member_answer *answer;
    void *arg;
    struct sw_identity *identity;
    uint8_t key[SW_UNLOCK_KEY_BYTES];
};

static void path_of_copy(const struct member *m, char out[512])
{
    (void)snprintf(out, 512, "%s/restoring", m->o.state_dir);
}

void restore_clear(struct member *m)
{
    struct sw_err err;
    char path[512];

    path_of_copy(m, path);
    if (sw_file_remove(path, &err) < 0)
        log_warn("%s", err.msg);
    if (m->restore != NULL)
        sw_identity_unref(m->restore->identity);
    sw_secret_free(sw_steal(m->restore));
}

static void on_done(void *arg, const char *node_id, const struct sw_err *err)
{
    struct member *m = arg;
    member_answer *answer = m->restore->answer;
    void *answer_arg = m->restore->arg;

    restore_clear(m);
    if (err == NULL)
        renew_now(m); /* see manager/daemon/manager_restore.c */
    answer(answer_arg, node_id, err);
}

/* With a root of its own, the cluster and the one that made the backup refuse each other's nodes. */
static int set_up_new_cluster(struct member *m, const json_t *body, Swarm__V1__ManagerSetup **setup,
                              struct sw_err *err)
{
    struct sw_root_key root;
    int r = bootstrap_cluster(m, body, &root, err);

    if (r == 0)
        r = promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__RESTORE, setup, err);
    if (r == 0) {
        pb_set_string(&(*setup)->backup_id, docker_json_str(body, "BackupID"));
        (*setup)->bootstrap = pb_new(&swarm__v1__bootstrap__descriptor);
        r = bootstrap_fill(m, body, &root, (*setup)->bootstrap, err);
    }
    sw_wipe(&root, sizeof(root));
    return r;
}

static int set_up(struct member *m, const json_t *body, Swarm__V1__ManagerSetup **setup,
                  struct sw_err *err)
{
    if (docker_json_str(body, "BackupID") != NULL)
        return set_up_new_cluster(m, body, setup, err);
    renew_set_identity(m, sw_steal(m->restore->identity));
    return promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__RESTORE, setup, err);
}

static int begin(struct member *m, const json_t *body, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerSetup *setup = NULL;
    char path[512];

    if (enter_as_first(m, body, err) < 0 || set_up(m, body, &setup, err) < 0)
        return err->code;
    path_of_copy(m, path);
    pb_set_string(&setup->backup_path, path);
    pb_set_bytes(&setup->backup_key, m->restore->key, sizeof(m->restore->key));
    enter_start_first(m, sw_steal(setup));
    return 0;
}

/* Decrypt the backup, take the identity from it, and add its data path port to the init request
 * @body. */
static int open_backup(struct restore *r, const struct member_backup *given, json_t *body,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_backup_fini) struct sw_backup b = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupHead *head = NULL;

    if (sw_unlock_key_parse(given->key != NULL ? given->key : "", r->key, err) < 0)
        return sw_err_wrap(err, "header " SW_BACKUP_KEY_HEADER);
    if (sw_backup_open(given->file, given->len, r->key, &b, err) < 0 ||
        pb_unpack(&swarm__v1__backup_head__descriptor, b.head.data, b.head.len, &head, err) < 0)
        return err->code;
    if (head->release > SW_RELEASE)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the backup needs a later release than swarm " SW_RELEASE_NAME
                          ": upgrade this node");
    if (json_object_set_new(body, "DataPathPort", json_integer(head->data_path_port)) < 0)
        return sw_err_set(err, SW_E_INVALID, "an address is not valid text");
    if (given->backup_id != NULL &&
        (!sw_name_is_data(given->backup_id) ||
         json_object_set_new(body, "BackupID", json_string(given->backup_id)) < 0))
        return sw_err_set(err, SW_E_INVALID, "invalid backupID");
    return sw_identity_decode(&r->identity, head->identity.data, head->identity.len, err);
}

static int write_copy(const struct member *m, const struct member_backup *given, struct sw_err *err)
{
    char path[512];

    path_of_copy(m, path);
    if (sw_file_write(path, given->file, given->len, 0600, err) < 0)
        return err->code;
    /* The manager's user must be able to read the copy, whatever the umask is. */
    return chmod(path, 0644) < 0 ? sw_err_errno(err, errno, "chmod %s", path) : 0;
}

void member_restore(struct member *m, const struct member_backup *b, member_answer *answer,
                    void *arg)
{
    SW_CLEANUP(json_decrefp)
    json_t *body = json_pack("{s:s*,s:s*,s:s*}", "AdvertiseAddr", b->advertise_addr, "ListenAddr",
                             b->listen_addr, "DataPathAddr", b->data_path_addr);
    struct sw_err err;
    int r = enter_check(m, &err);

    if (r == 0 && (m->restore = sw_secret_alloc(sizeof(*m->restore))) == NULL)
        r = sw_err_set(&err, -ENOMEM, "restore the backup");
    if (r != 0) {
        answer(arg, NULL, &err);
        return;
    }
    m->restore->answer = answer;
    m->restore->arg = arg;
    if (open_backup(m->restore, b, body, &err) < 0 || write_copy(m, b, &err) < 0)
        on_done(m, NULL, &err);
    else
        enter_begin(m, body, on_done, m, begin);
}
