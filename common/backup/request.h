/* SPDX-License-Identifier: Apache-2.0
 * request.h - a request to swarm-snapshot, and the result of a backup. backup.proto has the types.
 *
 * The key is not part of the type, so that a request can be copied and kept without it. */
#ifndef SWARM_COMMON_BACKUP_REQUEST_H
#define SWARM_COMMON_BACKUP_REQUEST_H

#include "common/backup/manifest.h"

/* These operations name directories, so only the swarmd of their own node may ask for them. */
#define BACKUP_SAVE_FILES  "save-files"
#define BACKUP_STAGE_FILES "stage-files"
#define BACKUP_PROBE_FILES "probe-files"

#define BACKUP_COPY "copy" /* the only operation without a repository and a key */

/* swarmd exports WORK_DIR/scratch/NAME/files for the helper. */
#define BACKUP_SCRATCH_DIR   "scratch"
#define BACKUP_SCRATCH_FILES "files"

/* For codec_decode() and codec_write(). */
extern const struct codec backup_request_codec;
extern const struct codec backup_result_codec;
extern const struct codec backup_report_codec;

#define BACKUP_CHECK_PARTS 28 /* one is read each day */

/** backup_request_json() - @request with the member Key, which gets a reference to @key unless that
 * is NULL. Release with json_decref(). */
json_t *backup_request_json(const Swarm__V1__BackupRequest *request, json_t *key);

#endif
