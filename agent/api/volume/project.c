/* SPDX-License-Identifier: Apache-2.0
 * project.c - the requests of "swarm deploy" about files of a project that tasks have changed too. */
#include <string.h>

#include "agent/api/volume/archive.h"
#include "agent/volume/project/project.h"
#include "agent/volume/volume.h"
#include "common/base/id.h"
#include "common/base/text.h"
#include "common/io/work.h"

#define DEADLINE_MS 60000

struct job {
    struct project_update update;     /* without check_only, its subpath may be replaced */
    uint8_t archive[SW_SHA256_BYTES]; /* with which it may be */
    struct sw_work *work;
    bool asks_if_written, is_written; /* of the subpath, whatever the archive is */
};

static int run(void *data, struct sw_err *err)
{
    struct job *job = data;
    struct project_update *u = &job->update;

    if (job->asks_if_written) {
        const int r = project_subpath_is_written(u->volume, u->subpath);

        job->is_written = r > 0;
        return r < 0 ? sw_err_set(err, r, "read %s", u->subpath) : 0;
    }
    return u->check_only ? project_update(u, err)
                         : project_permit_replacing(u->volume, u->subpath, job->archive, err);
}

static void free_job(void *data)
{
    project_update_fini(&((struct job *)data)->update);
    sw_free(data);
}

static void on_done(void *req, void *data, const struct sw_err *failed)
{
    const struct job *job = data;
    json_t *paths;

    if (failed != NULL) {
        http_reply_err(req, failed);
        return;
    }
    if (job->asks_if_written) {
        http_reply_json(req, 200, json_pack("{s:b}", "Written", job->is_written));
        return;
    }
    paths = json_array();
    for (size_t i = 0; i < job->update.conflicts.n; i++) {
        sw_text_repair(job->update.conflicts.v[i]);
        (void)json_array_append_new(paths, json_string(job->update.conflicts.v[i]));
    }
    http_reply_json(req, 200, paths);
}

static void on_close(struct http_request *req, void *job)
{
    sw_work_abandon(((struct job *)job)->work);
    http_reply_empty(req, 503);
}

static void start(struct http_request *req, const struct agent_api *a, bool check_only)
{
    const struct volume *v = volume_find(a->volumes, http_arg(req, "name"), VOLUME_FOR_FILES);
    const char *path = http_query(req, "path"), *files;
    const char *hex = http_query(req, "archive");
    uint8_t digest[SW_SHA256_BYTES] = { 0 };
    struct sw_work_ops ops = { run, on_done, free_job, NULL, req, DEADLINE_MS, "read a volume" };
    struct sw_err err;
    struct job *job;
    size_t len;
    const char *archive = http_body(req, &len);

    if (path == NULL ||
        !sw_project_path_is_valid(path, (check_only ? 1 : 2) * SW_PROJECT_DEPTH_MAX)) {
        http_reply_error(req, 400, "path must be " SW_PROJECT_ROOT " or lie below it");
        return;
    }
    if (!check_only && (hex == NULL || strlen(hex) != 2 * sizeof(digest) ||
                        !sw_hex_parse(hex, digest, sizeof(digest)))) {
        http_reply_error(req, 400, "archive must be a SHA-256 in hex");
        return;
    }
    if (v == NULL) {
        http_reply_error(req, 409, "node %s does not have this volume", a->hostname);
        return;
    }
    if (volume_files(v, &files, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    ops.data = job = sw_calloc(1, sizeof(*job));
    job->update.volume = sw_strdup(files);
    job->update.subpath = sw_strdup(path);
    job->update.check_only = check_only;
    job->asks_if_written = check_only && http_query_bool(req, "written", false);
    memcpy(job->archive, digest, sizeof(digest));
    sw_buf_add(&job->update.archive, archive, len);
    if (sw_buf_failed(&job->update.archive)) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "out of memory");
    } else if (sw_work_start(&job->work, a->loop, &ops, &err) == 0) {
        http_on_close(req, on_close, job);
        return;
    }
    free_job(job);
    http_reply_err(req, &err);
}

void volume_on_check_project(struct http_request *req, void *arg)
{
    start(req, arg, true);
}

void volume_on_permit_replacing(struct http_request *req, void *arg)
{
    start(req, arg, false);
}
