/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/backup/lines.h"

#include "common/backup/line.h"

void api_lines_progress(void *req, json_t *line)
{
    (void)http_stream_json(req, json_incref(line));
}

void api_lines_done(void *req, json_t *result, const struct sw_err *failed)
{
    (void)http_stream_json(req, failed != NULL
                                    ? BACKUP_LINE(.error = failed->msg, .code = failed->code)
                                    : BACKUP_LINE(.result = result != NULL ? result : json_null()));
    http_stream_end(req);
}

int api_backup_job(const struct api *a, struct backup_job **out, const struct backup_job_options *o,
                   struct sw_err *err)
{
    return backup_job_start(
        out, &(struct backup_sessions){ a->view, a->o.conns, a->o.self, a->o.arg }, o, err);
}
