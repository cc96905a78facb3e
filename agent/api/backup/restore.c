/* SPDX-License-Identifier: Apache-2.0
 * restore.c - replace the files of several volumes with those of a backup.
 *
 *   stage each volume, while its users run -> commit: stop the users, exchange all directories, start the users
 *
 * The caller chooses the ID of a restore. Each volume notes the ID of its last restore, so a commit that is
 * repeated after a lost reply does not undo what has been written since. */
#include <assert.h>
#include <string.h>

#include "agent/api/backup/priv.h"
#include "agent/api/backup/record.h"
#include "agent/api/backup/stop_users.h"
#include "agent/api/volume/archive.h"
#include "agent/volume/copy/local.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define ID_CHARS "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define ID_MAX   64

struct staged {
    struct sw_list link;
    char *name;
    struct volume_staging *staging;
    Swarm__V1__VolumeRecord *record; /* from the commit */
};

struct restore {
    struct sw_list link; /* node_backup.restores */
    struct node_backup *b;
    char *id;
    struct sw_list staged;
    struct sw_timer idle;

    /* The commit in progress. */
    struct http_request *req; /* NULL: none */
    struct sw_strs names;
    struct stop_users *users;
};

static struct restore *find_restore(const struct node_backup *b, const char *id)
{
    sw_list_each(l, &b->restores)
    {
        struct restore *r = sw_list_entry(l, struct restore, link);

        if (strcmp(r->id, id) == 0)
            return r;
    }
    return NULL;
}

static struct staged *find_staged(const struct restore *r, const char *name)
{
    sw_list_each(l, &r->staged)
    {
        struct staged *s = sw_list_entry(l, struct staged, link);

        if (strcmp(s->name, name) == 0)
            return s;
    }
    return NULL;
}

static void staged_free(struct staged *s)
{
    if (s == NULL)
        return;
    sw_list_del(&s->link);
    volume_staging_free(s->staging);
    pb_free(s->record);
    sw_free(s->name);
    sw_free(s);
}

static void end_commit(struct restore *r)
{
    if (r->req != NULL)
        http_reply_error(sw_steal(r->req), 503, "the restore was interrupted on node %s",
                         r->b->a->hostname);
    stop_users_free(sw_steal(r->users));
    sw_strs_fini(&r->names);
    sw_timer_start(&r->idle, sw_list_empty(&r->staged) ? 0 : BACKUP_IDLE_S * UINT64_C(1000));
}

static void restore_free(void *arg)
{
    struct restore *r = arg;

    end_commit(r);
    sw_list_each_safe(l, &r->staged) staged_free(sw_list_entry(l, struct staged, link));
    sw_timer_fini(&r->idle);
    sw_list_del(&r->link);
    sw_free(r->id);
    sw_free(r);
}

/* A request for a restore replaces its commit in progress, which a former leader may have sent. */
static struct restore *open_restore(struct node_backup *b, const char *id)
{
    struct restore *r = find_restore(b, id);

    if (r == NULL) {
        r = sw_calloc(1, sizeof(*r));
        r->b = b;
        r->id = sw_strdup(id);
        sw_list_init(&r->staged);
        sw_timer_init(&r->idle, b->a->loop, restore_free, r);
        sw_list_push_back(&b->restores, &r->link);
    }
    end_commit(r);
    sw_timer_start(&r->idle, BACKUP_IDLE_S * UINT64_C(1000));
    return r;
}

void backup_drop_restores(struct node_backup *b)
{
    sw_list_each_safe(l, &b->restores) restore_free(sw_list_entry(l, struct restore, link));
}

void backup_on_restore_delete(struct http_request *req, void *arg)
{
    struct restore *r = find_restore(arg, http_arg(req, "restore"));

    if (r != NULL)
        restore_free(r);
    http_reply_empty(req, 204);
}

/* ---- staging --------------------------------------------------------------------------------- */

static int on_stage_progress(const struct http_request *req, void *arg, struct sw_err *err)
{
    const struct node_backup *b = arg;
    const struct local_copy_room room = local_copy_room(b->volumes_dir);
    struct restore *r = find_restore(b, http_query(req, "restore"));

    if (r != NULL && r->req == NULL)
        sw_timer_start(&r->idle, BACKUP_IDLE_S * UINT64_C(1000));
    if (room.available_bytes < room.reserve_bytes / 2)
        return sw_err_set(err, SW_E_CONFLICT,
                          "node %s has no room for volume %s: its disk is almost full",
                          b->a->hostname, http_arg(req, "name"));
    return 0;
}

static void on_staged(const struct http_request *req, void *arg, struct volume_staging *staging)
{
    struct restore *r = open_restore(arg, http_query(req, "restore"));
    struct staged *s = sw_calloc(1, sizeof(*s));

    s->name = sw_strdup(http_arg(req, "name"));
    s->staging = staging;
    staged_free(find_staged(r, s->name));
    sw_list_push_back(&r->staged, &s->link);
}

void backup_on_stage(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    const struct volume_stage_events events = { on_stage_progress, on_staged, b };
    const char *id = http_query(req, "restore");
    struct restore *r;

    if (!backup_check_policy(b, req))
        return;
    if (id == NULL || id[0] == '\0' || strlen(id) > ID_MAX || id[strspn(id, ID_CHARS)] != '\0') {
        http_reply_error(req, 400, "the ID of a restore has 1 to %d letters and digits", ID_MAX);
        return;
    }
    r = find_restore(b, id);
    if (r != NULL && r->req == NULL) /* the space of an earlier attempt is needed */
        staged_free(find_staged(r, http_arg(req, "name")));
    volume_stage(req, b->a, &events);
}

/* ---- the commit ------------------------------------------------------------------------------ */

static void add_if_committed(const struct node_backup *b, const char *id, const char *name,
                             json_t *list)
{
    SW_CLEANUP(sw_free_ptr) char *kept = volume_restored_by(b->a->volumes, name, id);

    if (kept != NULL)
        (void)json_array_append_new(list, json_pack("{s:s,s:s}", "Name", name, "Kept", kept));
}

static void reply_committed(struct http_request *req, const struct node_backup *b)
{
    const char *id = http_arg(req, "restore");
    json_t *list = json_array();

    for (size_t i = 0; i < volumes_count(b->a->volumes); i++)
        add_if_committed(b, id, volumes_at(b->a->volumes, i)->name, list);
    volume_reply_when_synced(req, b->a, json_pack("{s:o}", "Committed", list));
}

void backup_on_restore_inspect(struct http_request *req, void *arg)
{
    if (backup_check_policy(arg, req))
        reply_committed(req, arg);
}

static void fail_commit(struct restore *r, const struct sw_err *err)
{
    http_reply_err(sw_steal(r->req), err);
    end_commit(r);
}

static int exchange_all(struct restore *r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct volume_restore *list = sw_calloc(r->names.n + 1, sizeof(*list));

    for (size_t i = 0; i < r->names.n; i++) {
        const struct staged *s = find_staged(r, r->names.v[i]);

        assert(s != NULL);
        list[i] = (struct volume_restore){ s->staging, s->record };
    }
    return volumes_restore(list, r->names.n, r->id, err);
}

static void on_users_stopped(void *arg, const struct sw_err *failed)
{
    struct restore *r = arg;
    struct sw_err err;

    if (failed == NULL && exchange_all(r, &err) < 0)
        failed = &err;
    for (size_t i = 0; i < r->names.n; i++) {
        if (failed == NULL)
            log_info("volume restored volume=%s restore=%s", r->names.v[i], r->id);
        staged_free(find_staged(r, r->names.v[i]));
    }
    if (failed != NULL) {
        fail_commit(r, failed);
        return;
    }
    reply_committed(sw_steal(r->req), r->b);
    end_commit(r);
}

static int add_to_commit(struct restore *r, const json_t *wanted, bool keep_identity,
                         struct sw_err *err)
{
    const char *name = docker_json_str(wanted, "Name");
    const char *record = docker_json_str(wanted, "Record");
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;
    struct staged *s;

    if (name == NULL || sw_strs_has(&r->names, name))
        return sw_err_set(err, SW_E_INVALID, "each volume needs a Name of its own");
    s = find_staged(r, name);
    kept = volume_restored_by(r->b->a->volumes, name, r->id);
    if (kept != NULL) {
        staged_free(s);
        return 0;
    }
    if (s == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "node %s no longer has the staged files of volume %.200s",
                          r->b->a->hostname, name);
    pb_free(sw_steal(s->record));
    if (backup_record_decode(record != NULL ? record : "", &s->record, err) < 0)
        return sw_err_wrap(err, "volume %s", name);
    if (!keep_identity)
        pb_free(sw_steal(s->record->identity));
    sw_strs_add(&r->names, name);
    return 0;
}

static int read_commit(struct restore *r, struct sw_err *err)
{
    json_auto_t *body = NULL;
    const json_t *wanted;
    size_t i;

    if (http_body_json(r->req, false, &body, err) < 0)
        return err->code;
    json_array_foreach(docker_json_get(body, "Volumes"), i, wanted)
    {
        if (add_to_commit(r, wanted, docker_json_bool(body, "KeepIdentity", false), err) < 0)
            return err->code;
    }
    return i == 0 ? sw_err_set(err, SW_E_INVALID, "Volumes must not be empty") : 0;
}

/* The users are stopping by now, so a commit goes on if its client disconnects. */
void backup_on_restore_commit(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    struct restore *r;
    struct sw_err err;

    if (!backup_check_policy(b, req))
        return;
    r = open_restore(b, http_arg(req, "restore"));
    r->req = req;
    sw_timer_stop(&r->idle);
    if (read_commit(r, &err) < 0)
        fail_commit(r, &err);
    else
        r->users = stop_users_new(b->a, &r->names, on_users_stopped, r);
}
