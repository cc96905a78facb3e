/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-snapshot: carry out one operation on a backup repository. See ../README.md. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <curl/curl.h>

#include "agent/storage/backup/helper/backup.h"
#include "agent/storage/backup/helper/copy.h"
#include "agent/storage/backup/helper/files/files.h"
#include "agent/storage/backup/helper/list_files.h"
#include "agent/storage/backup/helper/read.h"
#include "agent/storage/backup/helper/repository/damage.h"
#include "agent/storage/backup/helper/repository/password.h"
#include "agent/storage/backup/helper/repository/prune.h"
#include "agent/storage/backup/helper/repository/verify.h"
#include "agent/storage/backup/helper/restic.h"
#include "agent/storage/backup/helper/restore_volumes.h"
#include "agent/storage/backup/helper/setup.h"
#include "common/backup/key.h"
#include "common/backup/line.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/json/member.h"

#define OUTPUT_FD          3
#define DEFAULT_TIMEOUT_NS (120 * SW_NS_PER_S)

static const char usage[] =
    "Usage: swarm-snapshot SOCKET DIRECTORY\n\n"
    "Runs restic for one operation on a backup repository. It is started by swarmd.\n"
    "See 'swarm snapshot --help' and swarmd(8).\n";

static const struct command {
    const char *name;
    operation_fn *run;
    const char *lock; /* NULL for none */
    int lock_type;
} commands[] = {
    { "probe", setup_probe, NULL, 0 },
    { "setup", setup_repository, NULL, 0 },
    { "create", backup_create, LOCK_WRITER, LOCK_EX },
    { "remove", prune_remove, LOCK_WRITER, LOCK_EX },
    { "check", damage_check_part, LOCK_WRITER, LOCK_EX },
    { "add-password", password_add, LOCK_WRITER, LOCK_EX },
    { "remove-passwords", password_remove, LOCK_WRITER, LOCK_EX },
    { "list", read_list, NULL, 0 },
    { "history", read_history, NULL, 0 },
    { "manifest", read_manifest, LOCK_PRUNE, LOCK_SH },
    { "files", list_files, LOCK_PRUNE, LOCK_SH },
    { "verify", verify_backup, LOCK_PRUNE, LOCK_SH },
    { "restore-volumes", restore_volumes, LOCK_PRUNE, LOCK_SH },
    { "restore", read_restore, LOCK_PRUNE, LOCK_SH },
    { BACKUP_COPY, copy_volumes, LOCK_WRITER, LOCK_EX }, /* a backup would end its captures */
    { BACKUP_SAVE_FILES, files_save, NULL, 0 },
    { BACKUP_STAGE_FILES, files_stage, NULL, 0 },
    { BACKUP_PROBE_FILES, files_probe, NULL, 0 },
};

static int dispatch(struct operation *op, json_t **result, struct sw_err *err)
{
    const char *name = op->request->operation;
    SW_CLEANUP(sw_close_ptr) int lock = -1;

    for (const struct command *c = commands; c < commands + SW_ARRAY_LEN(commands); c++) {
        if (strcmp(c->name, name) != 0)
            continue;
        if (c->lock != NULL && (lock = operation_lock(op, c->lock, c->lock_type, err)) < 0)
            return lock;
        op->writes = c->run == setup_repository || c->lock_type == LOCK_EX;
        return c->run(op, result, err);
    }
    return sw_err_set(err, SW_E_UNSUPPORTED, "unknown operation \"%s\"", name);
}

static int run(const char *api_socket, const char *directory, json_t **result, struct sw_err *err)
{
    json_auto_t *input = json_loadf(stdin, 0, NULL);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupRequest *request = NULL;
    SW_CLEANUP(sw_free_ptr) char *restic = NULL;
    char work_dir[PATH_MAX];
    struct operation op = { .key = json_object_get(input, "Key"),
                            .api_socket = api_socket,
                            .work_dir = work_dir,
                            .output_fd = OUTPUT_FD };

    if (codec_decode(&backup_request_codec, input, &request, err) < 0 ||
        (strcmp(request->operation, BACKUP_COPY) != 0 &&
         (backup_key_check(op.key, err) < 0 || restic_find(&restic, err) < 0)) ||
        sw_crypto_init(err) < 0 || sw_dir_make(directory, 0700, err) < 0)
        return err->code;
    if (realpath(directory, work_dir) == NULL)
        return sw_err_errno(err, errno, "%s", directory);
    if (curl_global_init(CURL_GLOBAL_NOTHING) != CURLE_OK)
        return sw_err_set(err, SW_E_INTERNAL, "libcurl cannot be initialized");
    op.restic = restic;
    op.request = request;
    if (request->damage == NULL)
        request->damage = pb_new(&swarm__v1__snapshot_damage__descriptor);
    op.damage = request->damage;
    op.timeout_ns = request->timeout_ns > 0 ? request->timeout_ns : DEFAULT_TIMEOUT_NS;
    return dispatch(&op, result, err);
}

int main(int argc, char **argv)
{
    struct operation output = { .output_fd = OUTPUT_FD };
    json_auto_t *result = NULL;
    struct sw_err err;

    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        (void)printf("swarm-snapshot %s\n", sw_version);
        return 0;
    }
    if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        (void)fputs(usage, stdout);
        return 0;
    }
    if (argc != 3 || argv[1][0] == '-' || fcntl(OUTPUT_FD, F_SETFD, FD_CLOEXEC) < 0) {
        (void)fputs(
            "swarm-snapshot: this program is started by swarmd\nSee 'swarm-snapshot --help'.\n",
            stderr);
        return 2;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    (void)prctl(PR_SET_DUMPABLE, 0); /* a core dump would contain the key */
    /* A failed allocation must end the process, not drop an entry from a manifest. */
    json_set_alloc_funcs(sw_malloc, sw_free);
    if (run(argv[1], argv[2], &result, &err) < 0) {
        operation_emit(&output, BACKUP_LINE(.error = err.msg, .code = err.code));
        return 1;
    }
    operation_emit(&output, BACKUP_LINE(.result = result != NULL ? result : json_null()));
    return 0;
}
