/* SPDX-License-Identifier: Apache-2.0
 * lines.h - a response of JSON lines: progress, and last {"aux": RESULT} or {"error": TEXT, "code": N}. */
#ifndef SWARM_MANAGER_API_BACKUP_LINES_H
#define SWARM_MANAGER_API_BACKUP_LINES_H

#include "manager/api/api_priv.h"
#include "manager/backup/scheduled/job.h"

#define API_LINES_TYPE "application/x-ndjson"

/** api_lines_progress() - send the borrowed @line. @req is a struct http_request. */
void api_lines_progress(void *req, json_t *line);
/** api_lines_done() - send the last line and finish @req. The arguments are those of a job's done(). */
void api_lines_done(void *req, json_t *result, const struct sw_err *failed);
/** api_backup_job() - backup_job_start() with the sessions of this manager. */
[[nodiscard]] int api_backup_job(const struct api *a, struct backup_job **out,
                                 const struct backup_job_options *o, struct sw_err *err);

#endif
