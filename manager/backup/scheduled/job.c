/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/scheduled/job.h"

#include <string.h>

#include "common/backup/line.h"
#include "common/backup/manifest.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/view/node_index.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"
#include "swarm/v1/restore.pb-c.h"

struct backup_job {
    struct node_request request;
    const struct view *view;
    Swarm__V1__SnapshotSchedule *schedule; /* as at the start */
    Swarm__V1__SnapshotDamage *damage;     /* likewise; may be NULL */
    char *where;                           /* the node, for messages */
    void (*on_progress)(void *arg, json_t *line);
    void (*on_report)(void *arg, Swarm__V1__BackupReport *report,
                      const Swarm__V1__SnapshotDamage *known);
    void (*done)(void *arg, json_t *result, const struct sw_err *failed);
    void *arg;
};

void backup_job_cancel(struct backup_job *job)
{
    if (job == NULL)
        return;
    node_request_cancel(&job->request);
    pb_free(job->schedule);
    pb_free(job->damage);
    sw_free(job->where);
    sw_free(job);
}

static void finish(struct backup_job *job, json_t *result, const struct sw_err *failed)
{
    const struct backup_job copy = *job;

    backup_job_cancel(job);
    copy.done(copy.arg, result, failed);
}

static void fail(struct backup_job *job, int code, const char *message)
{
    struct sw_err err;

    (void)sw_err_set(&err, code < 0 ? code : SW_E_INTERNAL, "%s", message);
    /* These depend on the request or on the backup, not on the machine. */
    if (code != SW_E_NOT_FOUND && code != SW_E_CONFLICT && code != SW_E_CORRUPT)
        (void)sw_err_wrap(&err, "on %s", job->where);
    finish(job, NULL, &err);
}

static void pass_report(const struct backup_job *job, const json_t *object)
{
    Swarm__V1__BackupReport *report = NULL;
    struct sw_err ignored;

    if (job->on_report != NULL &&
        backup_same_repository(backup_schedule(job->view), job->schedule) &&
        codec_decode(&backup_report_codec, object, &report, &ignored) == 0)
        job->on_report(job->arg, report, job->damage);
}

static void on_line(void *arg, const void *part)
{
    const struct node_bytes *bytes = part;
    json_auto_t *object = json_loadb((const char *)bytes->data, bytes->len, 0, NULL);
    const struct backup_line line = backup_line_read(object);
    struct backup_job *job = arg;

    if (line.result != NULL)
        finish(job, line.result, NULL);
    else if (line.error != NULL)
        fail(job, line.code, line.error);
    else if (line.report != NULL)
        pass_report(job, line.report);
    else if (object != NULL && job->on_progress != NULL)
        job->on_progress(job->arg, object);
}

static void on_ended(void *job, const void *reply, const struct sw_err *err)
{
    (void)reply;
    fail(job, err != NULL ? err->code : SW_E_UNAVAILABLE,
         err != NULL ? err->msg : "swarm-snapshot ended without a result");
}

static bool can_run(const struct backup_sessions *s, const struct view_node *node)
{
    return node != NULL && node->n->role == SWARM__V1__NODE_ROLE__MANAGER &&
           node_conn(s->conns, node->o->key) != NULL;
}

/* Another manager may have a directory too, if that is on shared storage. If not, the job fails. */
static const struct view_node *choose_node(const struct backup_sessions *s,
                                           const struct view_node *preferred)
{
    const struct sw_id self = s->self(s->arg);

    if (can_run(s, preferred))
        return preferred;
    if (can_run(s, view_node_by_id(s->view, self.b)))
        return view_node_by_id(s->view, self.b);
    sw_list_each(l, view_managers(s->view))
    {
        if (can_run(s, sw_list_entry(l, struct view_node, of_managers)))
            return sw_list_entry(l, struct view_node, of_managers);
    }
    return NULL;
}

static json_t *build_request(const struct view *v, const struct backup_job_options *o,
                             const Swarm__V1__SnapshotSchedule *schedule,
                             const struct view_node *node)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *r = o->parameters != NULL
                                      ? pb_clone(o->parameters)
                                      : pb_new(&swarm__v1__backup_request__descriptor);
    const Swarm__V1__Restore *restore =
        resource_get(v, RESOURCE_RESTORE, "", &swarm__v1__restore__descriptor);
    json_auto_t *key =
        strcmp(o->operation, BACKUP_COPY) != 0 ? backup_schedule_key(schedule) : NULL;

    pb_set_string(&r->operation, o->operation);
    pb_set_string(&r->cluster_id, view_object(v, view_cluster(v)->meta->key)->id);
    pb_set_string(&r->restored_from, restore != NULL ? restore->backup_id : "");
    pb_set_string(&r->node_id, node->o->id);
    r->keep = schedule->keep;
    r->timeout_ns = schedule->timeout_ns;
    r->keep_hourly = schedule->keep_hourly;
    r->keep_daily = schedule->keep_daily;
    r->keep_weekly = schedule->keep_weekly;
    r->keep_monthly = schedule->keep_monthly;
    r->last_copies_since_ns = schedule->last_copies_since_ns;
    pb_free(r->damage);
    r->damage = backup_status(v)->damage != NULL ? pb_clone(backup_status(v)->damage) : NULL;
    return backup_request_json(r, key);
}

/* @request is owned. */
static void send_request(struct backup_job *job, const struct node_conns *conns, uint64_t node,
                         json_t *request)
{
    size_t len = json_dumpb(request, NULL, 0, JSON_COMPACT);
    SW_CLEANUP(sw_free_ptr) void *text = sw_malloc(len + 1);
    const struct node_request_options o = {
        .conns = conns,
        .node = node,
        .method = SWARM__V1__SNAPSHOT_METHOD__SNAPSHOT_METHOD_RUN,
        .bytes = { text, json_dumpb(request, text, len, JSON_COMPACT) },
        .on_part = on_line,
        .done = on_ended,
        .arg = job,
    };

    node_request_start(&job->request, &o);
    sw_wipe(text, len);
    json_decref(request);
}

int backup_job_start(struct backup_job **out, const struct backup_sessions *s,
                     const struct backup_job_options *o, struct sw_err *err)
{
    const Swarm__V1__SnapshotSchedule *schedule =
        o->schedule != NULL ? o->schedule : backup_schedule(s->view);
    static const Swarm__V1__SnapshotSchedule none = SWARM__V1__SNAPSHOT_SCHEDULE__INIT;
    const struct view_node *preferred, *node;
    struct backup_job *job;

    /* With a schedule, a copy runs on the manager of the backups, where they exclude each other. */
    if (schedule == NULL && strcmp(o->operation, BACKUP_COPY) == 0)
        schedule = &none;
    if (schedule == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, BACKUP_NO_SCHEDULE);
    preferred = view_as_node(view_by_id(s->view, VIEW_NODE, schedule->node_id));
    node = o->node != NULL ? o->node : choose_node(s, preferred);
    if (!can_run(s, node))
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "the manager that would run restic is not connected");
    job = sw_malloc(sizeof(*job));
    *job = (struct backup_job){ .view = s->view,
                                .schedule = pb_clone(schedule),
                                .on_progress = o->on_progress,
                                .on_report = o->on_report,
                                .done = o->done,
                                .arg = o->arg };
    if (backup_status(s->view)->damage != NULL)
        job->damage = pb_clone(backup_status(s->view)->damage);
    job->where = sw_asprintf("%s%s", view_node_name(node),
                             schedule->node_id[0] != '\0' && node != preferred
                                 ? ", because the manager with the directory is unavailable"
                                 : "");
    send_request(job, s->conns, node->o->key, build_request(s->view, o, schedule, node));
    *out = job;
    return 0;
}
