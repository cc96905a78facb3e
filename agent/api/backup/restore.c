/* SPDX-License-Identifier: Apache-2.0
 * restore.c - replace the files of several volumes with those of a backup.
 *
 *   check the room (room.h) -> stage each volume, while its users run
 *   -> commit: stop the users, exchange all directories, start the users
 *
 * The caller chooses the ID of a restore. Each volume notes the ID of its last restore, so a commit that is
 * repeated after a lost reply does not undo what has been written since.
 *
 * Replicated volumes are replaced one after the other. If the commit then fails, they get their former files
 * back before the users start, so that the users never see a partly restored group. */
#include <assert.h>
#include <string.h>

#include "agent/api/backup/priv.h"
#include "agent/api/backup/room.h"
#include "agent/api/backup/stop_users.h"
#include "agent/api/volume/archive.h"
#include "agent/volume/local.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define ID_CHARS "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define ID_MAX   64

#define ROLLBACK_WAIT_MS 100
#define ROLLBACK_WAITS   300

struct staged {
    struct sw_list link;
    char *name;
    struct volume_staging *staging;
    Swarm__V1__VolumeRecord *record; /* the labels, from the commit */
    char *path;                      /* the only one to restore, from the commit; or NULL */
};

struct rollback {
    struct sw_err cause;
    size_t next;    /* index into restore.names */
    unsigned waits; /* for that volume */
    bool failed;    /* a volume may still have the files of the backup */
};

struct restore {
    struct sw_list link; /* node_backup.restores */
    struct node_backup *b;
    char *id;
    struct sw_list staged;
    struct room *room; /* or NULL */
    struct sw_timer idle;

    /* The commit in progress. */
    struct http_request *req; /* NULL: none */
    struct sw_strs names;
    struct stop_users *users;
    struct staged *copying; /* into a replicated volume, which cannot be interrupted; or NULL */
    struct rollback rollback;
    struct sw_timer rollback_wait;
};

static void continue_rollback(void *arg);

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
    sw_free(s->path);
    sw_free(s->name);
    sw_free(s);
}

static void end_commit(struct restore *r)
{
    if (r->req != NULL)
        http_reply_error(sw_steal(r->req), 503, "the restore was interrupted on node %s",
                         r->b->a->hostname);
    stop_users_free(sw_steal(r->users));
    room_free(sw_steal(r->room));
    sw_strs_fini(&r->names);
    sw_timer_start(&r->idle, sw_list_empty(&r->staged) ? 0 : BACKUP_IDLE_S * UINT64_C(1000));
}

static void restore_free(void *arg)
{
    struct restore *r = arg;

    assert(r->copying == NULL);
    end_commit(r);
    sw_list_each_safe(l, &r->staged) staged_free(sw_list_entry(l, struct staged, link));
    sw_timer_fini(&r->idle);
    sw_timer_fini(&r->rollback_wait);
    sw_list_del(&r->link);
    sw_free(r->id);
    sw_free(r);
}

static void on_idle(void *arg)
{
    struct restore *r = arg;

    if (room_is_busy(r->room))
        sw_timer_start(&r->idle, BACKUP_IDLE_S * UINT64_C(1000));
    else
        restore_free(r);
}

/* A new leader finds the commit of the former one in progress, and gets its reply.
 * Return: false if there is no such commit. @r may be NULL. */
static bool take_over_commit(struct restore *r, struct http_request *req)
{
    if (r == NULL || r->req == NULL)
        return false;
    http_reply_error(r->req, 503, "another request has taken the restore over");
    r->req = req;
    return true;
}

static struct restore *open_restore(struct node_backup *b, const char *id)
{
    struct restore *r = find_restore(b, id);

    if (r == NULL) {
        r = sw_calloc(1, sizeof(*r));
        r->b = b;
        r->id = sw_strdup(id);
        sw_list_init(&r->staged);
        sw_timer_init(&r->idle, b->a->loop, on_idle, r);
        sw_timer_init(&r->rollback_wait, b->a->loop, continue_rollback, r);
        sw_list_push_back(&b->restores, &r->link);
    }
    if (r->req == NULL)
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

    if (r != NULL && r->req == NULL)
        restore_free(r);
    http_reply_empty(req, 204);
}

/* Restores run one after the other, so the others were given up, and their space and their users are released. */
void backup_on_restore_room(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    struct restore *r;

    if (!backup_check_policy(b, req))
        return;
    r = open_restore(b, http_arg(req, "restore"));
    if (r->req != NULL) {
        http_reply_error(req, 503, "the restore is being committed");
        return;
    }
    sw_list_each_safe(l, &b->restores)
    {
        struct restore *other = sw_list_entry(l, struct restore, link);

        if (other != r && other->req == NULL && other->room != NULL)
            restore_free(other);
    }
    sw_list_each_safe(l, &r->staged) staged_free(sw_list_entry(l, struct staged, link));
    if (r->room == NULL)
        r->room = room_new(b);
    room_answer(r->room, req);
}

/* ---- staging --------------------------------------------------------------------------------- */

static int on_stage_progress(const struct http_request *req, void *arg, struct sw_err *err)
{
    const struct node_backup *b = arg;
    struct restore *r = find_restore(b, http_query(req, "restore"));

    if (r != NULL && r->req == NULL)
        sw_timer_start(&r->idle, BACKUP_IDLE_S * UINT64_C(1000));
    return room_check_transfer(b, http_arg(req, "name"), err);
}

static void on_staged(const struct http_request *req, void *arg, struct volume_staging *staging)
{
    struct restore *r = open_restore(arg, http_query(req, "restore"));
    struct staged *s;

    if (sw_strs_has(&r->names, http_arg(req, "name"))) { /* it is being committed already */
        volume_staging_free(staging);
        return;
    }
    s = sw_calloc(1, sizeof(*s));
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
    if (strcmp(strrchr(http_path(req), '/'), "/download") == 0)
        backup_download(req, b, &events);
    else
        volume_stage(req, b->a, &events);
}

/* ---- the commit ------------------------------------------------------------------------------ */

struct committed {
    const struct volumes *volumes;
    const char *id;
    json_t *list;
};

static void add_if_committed(void *arg, const struct volume *v)
{
    const struct committed *c = arg;
    SW_CLEANUP(sw_free_ptr)
    char *kept = v->driver->files != NULL ? volume_restored_by(c->volumes, v->name, c->id) : NULL;

    if (kept != NULL)
        (void)json_array_append_new(c->list, json_pack("{s:s,s:s}", "Name", v->name, "Kept", kept));
}

static void reply_committed(struct http_request *req, const struct node_backup *b)
{
    struct committed c = { b->a->volumes, http_arg(req, "restore"), json_array() };
    const struct restore *r = find_restore(b, c.id);

    volumes_each(c.volumes, NULL, add_if_committed, &c);
    volume_reply_when_synced(req, b->a,
                             json_pack("{s:o,s:b}", "Committed", c.list, "Staged",
                                       r != NULL && !sw_list_empty(&r->staged)));
}

void backup_on_restore_inspect(struct http_request *req, void *arg)
{
    struct restore *r = find_restore(arg, http_arg(req, "restore"));

    if (!backup_check_policy(arg, req) || take_over_commit(r, req))
        return;
    if (r != NULL) /* the leader is downloading the next volume */
        sw_timer_start(&r->idle, BACKUP_IDLE_S * UINT64_C(1000));
    reply_committed(req, arg);
}

static void fail_commit(struct restore *r, const struct sw_err *err)
{
    http_reply_err(sw_steal(r->req), err);
    end_commit(r);
}

/* ---- the rollback of a failed commit ---- */

static void end_volume_rollback(struct restore *r, const struct sw_err *failed)
{
    if (failed != NULL)
        log_warn("volume not rolled back volume=%s restore=%s: %s", r->names.v[r->rollback.next],
                 r->id, failed->msg);
    r->rollback.failed |= failed != NULL;
    r->rollback.next++;
    r->rollback.waits = 0;
}

static void on_rolled_back(void *arg, const struct sw_err *failed)
{
    end_volume_rollback(arg, failed);
    continue_rollback(arg);
}

/* Return: true if the rollback continues later. */
static bool roll_back_volume(struct restore *r, const char *name)
{
    const struct volumes *all = r->b->a->volumes;
    SW_CLEANUP(sw_free_ptr) char *kept = volume_restored_by(all, name, r->id);
    const struct volume *by_copy = volume_replaced_by_copy(all, name);
    struct sw_err err;

    if (kept == NULL) {
        end_volume_rollback(r, NULL);
        return false;
    }
    /* After a replacement, a replicated volume is busy until agent/storage/replication has polled it. */
    if (by_copy != NULL && by_copy->driver->is_busy(by_copy) &&
        r->rollback.waits++ < ROLLBACK_WAITS) {
        sw_timer_start(&r->rollback_wait, ROLLBACK_WAIT_MS);
        return true;
    }
    if (by_copy == NULL)
        (void)sw_err_set(&err, SW_E_UNSUPPORTED, "it is a local volume");
    else if (volume_undo_restore_by_copy(all, by_copy, r->id, on_rolled_back, r, &err) == 0)
        return true;
    end_volume_rollback(r, &err);
    return false;
}

static void continue_rollback(void *arg)
{
    struct restore *r = arg;

    while (r->rollback.next < r->names.n) {
        if (roll_back_volume(r, r->names.v[r->rollback.next]))
            return;
    }
    if (r->rollback.failed)
        (void)sw_err_wrap(&r->rollback.cause,
                          "only some of the volumes were restored, so repeat the restore");
    fail_commit(r, &r->rollback.cause);
}

/* ---- replacing the files ---- */

static void continue_commit(void *arg, const struct sw_err *failed);

/* Replicated volumes come first, one after the other, because they are more likely to fail. */
static int replace_next(struct restore *r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    struct volume_restore *local = sw_calloc(r->names.n + 1, sizeof(*local));
    size_t n_local = 0;

    for (size_t i = 0; i < r->names.n; i++) {
        const struct volume *by_copy = volume_replaced_by_copy(r->b->a->volumes, r->names.v[i]);
        struct staged *s = find_staged(r, r->names.v[i]);

        if (s == NULL)
            continue;
        if (by_copy == NULL) {
            local[n_local++] = (struct volume_restore){ s->staging, s->record, s->path };
            continue;
        }
        if (volume_restore_by_copy(by_copy, s->staging, r->id, continue_commit, r, err) < 0)
            return err->code;
        r->copying = s;
        return 0;
    }
    return volumes_restore(local, n_local, r->id, err);
}

/* Called when the users have stopped, and after each replicated volume. */
static void continue_commit(void *arg, const struct sw_err *failed)
{
    struct restore *r = arg;
    struct sw_err err;

    staged_free(sw_steal(r->copying));
    if (failed == NULL && replace_next(r, &err) < 0)
        failed = &err;
    if (r->copying != NULL)
        return;
    for (size_t i = 0; i < r->names.n; i++) {
        if (failed == NULL)
            log_info("volume restored volume=%s restore=%s", r->names.v[i], r->id);
        staged_free(find_staged(r, r->names.v[i]));
    }
    if (failed != NULL) {
        r->rollback = (struct rollback){ .cause = *failed };
        continue_rollback(r);
        return;
    }
    reply_committed(sw_steal(r->req), r->b);
    end_commit(r);
}

static int read_labels(struct staged *s, json_t *labels, struct sw_err *err)
{
    const char *key;
    json_t *value;

    pb_free(s->record);
    s->record = pb_new(&swarm__v1__volume_record__descriptor);
    json_object_foreach(labels, key, value)
    {
        Swarm__V1__Label *label;

        if (!json_is_string(value))
            return sw_err_set(err, SW_E_INVALID, "the labels of volume %s must be strings",
                              s->name);
        label = pb_new(&swarm__v1__label__descriptor);
        pb_set_string(&label->key, key);
        pb_set_string(&label->value, json_string_value(value));
        pb_add(&s->record->n_labels, &s->record->labels, label);
    }
    return 0;
}

static int read_path(struct staged *s, const char *path, struct sw_err *err)
{
    sw_free(s->path);
    s->path = path != NULL && *path != '\0' ? sw_strdup(path) : NULL;
    return s->path != NULL ? volume_check_restore_path(s->staging, s->path, err) : 0;
}

static int add_to_commit(struct restore *r, const json_t *wanted, struct sw_err *err)
{
    const char *name = docker_json_str(wanted, "Name");
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;
    const struct volume *by_copy;
    const struct local_volume *created;
    struct staged *s;

    if (name == NULL || name[0] == '\0' || sw_strs_has(&r->names, name))
        return sw_err_set(err, SW_E_INVALID, "each volume needs a Name of its own");
    if (docker_json_bool(wanted, "Empty", false))
        return local_volume_create(r->b->a->volumes, &(struct volume_wish){ .name = name },
                                   &created, err);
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
    if (read_labels(s, docker_json_get(wanted, "Labels"), err) < 0 ||
        read_path(s, docker_json_str(wanted, "Path"), err) < 0)
        return err->code;
    sw_strs_add(&r->names, name);
    by_copy = volume_replaced_by_copy(r->b->a->volumes, name);
    return by_copy != NULL ? volume_check_restore_by_copy(r->b->a->volumes, by_copy, err) : 0;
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
        if (add_to_commit(r, wanted, err) < 0)
            return err->code;
    }
    return i == 0 ? sw_err_set(err, SW_E_INVALID, "Volumes must not be empty") : 0;
}

/* Rule 1. */
static void assert_all_files_are_staged(const struct restore *r)
{
    for (size_t i = 0; i < r->names.n; i++)
        assert(find_staged(r, r->names.v[i]) != NULL);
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
    if (take_over_commit(r, req))
        return;
    r->req = req;
    sw_timer_stop(&r->idle);
    if (read_commit(r, &err) < 0) {
        fail_commit(r, &err);
        return;
    }
    assert_all_files_are_staged(r);
    r->users = stop_users_new(b->a, &r->names, continue_commit, r);
}
