/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/setup.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/backup/helper/inside.h"
#include "agent/storage/backup/helper/jail.h"
#include "agent/storage/backup/helper/repository/state.h"
#include "agent/storage/backup/helper/restic.h"
#include "agent/storage/backup/helper/volumes.h"
#include "common/backup/key.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/strs.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/json/member.h"

#define TIMEOUT_NS (30 * SW_NS_PER_S) /* a user is waiting, perhaps with a mistyped address */

#define NOT_CREATED                                                                                \
    "a new repository needs " BACKUP_KEY_PASSWORD                                                  \
    " in single quotes, and no existing one was opened"

int setup_probe(struct operation *op, json_t **result, struct sw_err *err)
{
    static const char prefix[] = "restic 0.";
    const char *repository = sw_json_text(op->key, BACKUP_KEY_REPOSITORY);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct stat st;

    (void)result;
    /* The jail cannot be made without the directory, which would look like a failure of restic. */
    if (backup_key_backend(op->key) == BACKUP_DIRECTORY && stat(repository, &st) < 0)
        return sw_err_set(err, SW_E_INVALID, "the repository %s is not accessible: %s", repository,
                          strerror(errno));
    op->timeout_ns = SW_MIN(op->timeout_ns, TIMEOUT_NS);
    if (restic_run(op, RESTIC_ARGS("version"), &text, err) < 0)
        return err->code;
    if (strncmp(sw_buf_str(&text), prefix, strlen(prefix)) == 0 &&
        sw_int_or(sw_buf_str(&text) + strlen(prefix), 0) < 14)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%s is too old: install version 0.14 or later from https://restic.net",
                          op->restic);
    return 0;
}

static int prepare_directory(const struct operation *op, Swarm__V1__Manifest *report,
                             struct sw_err *err)
{
    const char *path = sw_json_text(op->key, BACKUP_KEY_REPOSITORY);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    struct stat st, state;

    if (op->request->must_exist && stat(path, &st) < 0)
        return sw_err_errno(err, errno, NOT_CREATED ": %s", path);
    if (mkdir(path, 0700) < 0 && errno != EEXIST)
        return sw_err_errno(err, errno, "create %s", path);
    dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0 || fstat(dir, &st) < 0 || sw_dir_names(dir, &names) < 0)
        return sw_err_errno(err, errno, "open %s", path);
    if (stat(op->work_dir, &state) == 0 && state.st_dev == st.st_dev)
        operation_warn(report, "the directory is on the same file system as the "
                               "node's data, and would be lost with it");
    if (sw_strs_has(&names, "keys") &&
        (sw_strs_has(&names, "config") || sw_strs_has(&names, "snapshots")))
        return 0;
    if (names.n > (sw_strs_has(&names, "lost+found") ? 1 : 0))
        return sw_err_set(err, SW_E_INVALID, "%s is neither empty nor a restic repository", path);
    /* Some file systems have fixed owners. restic runs as the owner in any case. */
    if (st.st_uid == 0 && fchown(dir, JAIL_UID, JAIL_UID) < 0 && errno != EPERM)
        return sw_err_errno(err, errno, "chown %s", path);
    return 0;
}

/* "init" refuses to overwrite a repository, so it is harmless if the first command failed for another
 * reason. Storing the key of the state also tests the write access. During a drill, even its lock
 * could make the check or the prune of the former cluster fail. */
static int open_or_create(struct operation *op, Swarm__V1__Manifest *report, struct sw_err *err)
{
    const bool held = op->request->held;
    int r = held ? restic_run(op, RESTIC_ARGS("cat", "--no-lock", "config"), NULL, err)
                 : restic_run(op, RESTIC_ARGS("unlock"), NULL, err);

    if (r == SW_E_PERMISSION)
        return sw_err_set(err, r,
                          "a repository with another password exists there: pass its recovery key "
                          "with --env-file, or choose an empty location");
    if (r == -EIO && op->request->must_exist)
        return sw_err_wrap(err, NOT_CREATED);
    if (r == -EIO)
        r = restic_run(op, RESTIC_ARGS("init", "--repository-version=2"), NULL, err);
    if (r < 0)
        return r;
    if (!held)
        return state_store_key(op, NULL, err);
    operation_warn(report, "write access was not tested, because backups are held "
                           "until \"swarm snapshot release\"");
    return 0;
}

int setup_repository(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *report = pb_new(&swarm__v1__manifest__descriptor);

    op->timeout_ns = SW_MIN(op->timeout_ns, TIMEOUT_NS);
    if (backup_key_backend(op->key) == BACKUP_DIRECTORY && prepare_directory(op, report, err) < 0)
        return err->code;
    if (setup_probe(op, NULL, err) < 0 || volumes_survey(op, report, err) < 0 ||
        open_or_create(op, report, err) < 0)
        return err->code;
    inside_warn_of_server(op, report);
    *result = codec_write(&manifest_codec, report);
    return 0;
}
