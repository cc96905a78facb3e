/* SPDX-License-Identifier: Apache-2.0
 * operation.h - the one operation that a swarm-snapshot process carries out. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_OPERATION_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_OPERATION_H

#include <jansson.h>

#include "common/backup/manifest.h"
#include "common/backup/request.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/crypto/token.h"

#define OPERATION_TICK_MS 250

struct operation { /* all borrowed */
    const Swarm__V1__BackupRequest *request;
    const json_t *key; /* checked; see common/backup/key.h */
    const char *api_socket;
    const char *work_dir;                    /* accessible only to root */
    const char *restic;                      /* absolute path */
    int64_t timeout_ns;                      /* how long restic may make no progress */
    bool writes;                             /* to the repository */
    bool must_finish;                        /* it can no longer be canceled */
    bool bypass_cache;                       /* read everything from the repository */
    Swarm__V1__SnapshotDamage *damage;       /* that of the request, kept up to date */
    char state_key[SW_UNLOCK_KEY_CHARS + 1]; /* see state_open(); otherwise empty */
    struct sw_buf *messages; /* gets what restic writes to standard error; may be NULL */
    int output_fd;           /* a socket to swarmd, which closes it to cancel the operation */
    int64_t output_ns;       /* monotonic time of the last line */
};

/* Return: 0 with @result set (returned; NULL counts as JSON null); < 0. */
typedef int operation_fn(struct operation *op, json_t **result, struct sw_err *err);

/** operation_emit() - send @line, which is owned, to swarmd. */
void operation_emit(struct operation *op, json_t *line);
/** operation_report() - have the leader store @report. */
void operation_report(struct operation *op, const Swarm__V1__BackupReport *report);
/** operation_status() - report what happens to the object @id. */
void operation_status(struct operation *op, const char *id, const char *status);
/** operation_progress() - the same with a number of bytes. It is rate limited. */
void operation_progress(struct operation *op, const char *id, const char *status, int64_t current,
                        int64_t total);
/** operation_tick() - send a heartbeat if one is due. Every wait must call it at least once a second.
 * Return: 0; SW_E_CANCELED. */
[[nodiscard]] int operation_tick(struct operation *op, struct sw_err *err);
/** operation_lock() - flock(2) the file @name in the work directory with the flags @how.
 * Return: the descriptor, which the caller closes; -EBUSY with LOCK_NB; SW_E_CANCELED; -errno. */
[[nodiscard]] int operation_lock(struct operation *op, const char *name, int how,
                                 struct sw_err *err);
/** operation_state_key() - the key that encrypts the cluster state: @op->state_key if that is set;
 * the repository's password if that has the form of such a key; otherwise its SHA-256. */
void operation_state_key(const struct operation *op, char out[SW_UNLOCK_KEY_CHARS + 1]);
/** operation_set_text() - set a string of a message to @s, which need not be valid UTF-8. */
void operation_set_text(char **field, const char *s);
/** operation_warn() - append @s, as for operation_set_text(), to the warnings of @m. */
void operation_warn(Swarm__V1__Manifest *m, const char *s);
/** operation_text() - a new JSON string of @s, which need not be valid UTF-8. */
json_t *operation_text(const char *s);

#define LOCK_WRITER "writer.lock" /* held by operations that change the repository */
#define LOCK_PRUNE  "prune.lock"  /* shared by readers, which take no lock in the repository */

#endif
