/* SPDX-License-Identifier: Apache-2.0
 * restore.c - replace the files of several volumes with those of a backup.
 *
 *   check the room (room.h) -> stage each volume, while its users run
 *   -> commit: stop the users, exchange all directories, start the users
 *
 * The caller chooses the ID of a restore. Each volume notes the ID of its last restore, so a commit that is
 * repeated after a lost reply does not undo what has been written since.
 *
 * A commit goes through the replicated volumes twice, one after the other:
 *
 *   COPYING --all copied--> SYNCING --the local volumes exchanged--> COMPLETING
 *      '-----------------------'--error--> ROLLING_BACK
 *
 * Those of a group stay incomplete in between, so that after a crash no container gets a partly restored group. */
#include <assert.h>
#include <string.h>

#include "agent/api/backup/priv.h"
#include "agent/api/backup/room.h"
#include "agent/api/backup/stop_users.h"
#include "agent/api/volume/archive.h"
#include "agent/volume/local.h"
#include "agent/volume/project/project.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/syncer.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define ID_CHARS "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define ID_MAX   64

#define BUSY_WAIT_MS 100
#define BUSY_WAITS   300
#define SYNC_WAIT_MS 300000

struct staged {
    struct sw_list link;
    char *name;
    struct volume_staging *staging;
    Swarm__V1__VolumeRecord *record; /* the labels, from the commit */
    char *path;                      /* the only one to restore, from the commit; or NULL */
    bool replicated, had_files;      /* when the commit began */
};

struct pass {
    enum { COPYING, SYNCING, COMPLETING, ROLLING_BACK } kind;
    size_t next;    /* index into restore.names */
    unsigned waits; /* for that volume */
    bool running;   /* its replacement, which cannot be interrupted */
    struct sw_err error;
};

struct sync_wait {           /* freed by the syncer's callback, which cannot be canceled */
    struct restore *restore; /* NULL if it no longer waits */
};

struct restore {
    struct sw_list link; /* node_backup.restores */
    struct node_backup *b;
    char *id;
    struct sw_list staged;
    struct room *room; /* or NULL */
    struct sw_timer idle;
    bool is_copy; /* of another stack's volumes */

    /* The commit in progress. */
    struct http_request *req; /* NULL: none */
    struct sw_strs names;
    struct stop_users *users;
    struct pass pass;
    struct sw_timer busy_wait;
    struct sync_wait *sync; /* or NULL */
    struct sw_timer sync_deadline;
};

static void continue_commit(void *arg);
static void on_sync_deadline(void *arg);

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

static void end_sync_wait(struct restore *r)
{
    if (r->sync != NULL)
        r->sync->restore = NULL;
    r->sync = NULL;
    sw_timer_stop(&r->sync_deadline);
}

static void restore_free(void *arg)
{
    struct restore *r = arg;

    assert(!r->pass.running);
    end_sync_wait(r);
    end_commit(r);
    sw_list_each_safe(l, &r->staged) staged_free(sw_list_entry(l, struct staged, link));
    sw_timer_fini(&r->idle);
    sw_timer_fini(&r->busy_wait);
    sw_timer_fini(&r->sync_deadline);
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
        sw_timer_init(&r->busy_wait, b->a->loop, continue_commit, r);
        sw_timer_init(&r->sync_deadline, b->a->loop, on_sync_deadline, r);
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

/* Restores run one after the other, and so do copies. The others of the same kind were therefore given up, and their
 * space and their users are released. A copy learns the size of each volume only when the earlier ones are staged. */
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
    r->is_copy = http_query_bool(req, "copy", false);
    sw_list_each_safe(l, &b->restores)
    {
        struct restore *other = sw_list_entry(l, struct restore, link);

        if (other != r && other->req == NULL && other->room != NULL && other->is_copy == r->is_copy)
            restore_free(other);
    }
    if (!r->is_copy)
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
    const struct volume_stage_events events = { on_stage_progress, on_staged, b,
                                                http_query_bool(req, "copy", false)
                                                    ? project_prepare_copy
                                                    : NULL };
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
    Swarm__V1__RestoreReply *reply;
};

static void add_if_committed(void *arg, const struct volume *v)
{
    const struct committed *c = arg;
    SW_CLEANUP(sw_free_ptr)
    char *kept = v->driver->files != NULL ? volume_restored_by(c->volumes, v->name, c->id) : NULL;

    if (kept != NULL) {
        Swarm__V1__CommittedVolume *entry = pb_new(&swarm__v1__committed_volume__descriptor);

        pb_set_string(&entry->name, v->name);
        pb_set_string(&entry->kept, kept);
        pb_add(&c->reply->n_committed, &c->reply->committed, entry);
    }
}

static void reply_committed(struct http_request *req, const struct node_backup *b)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RestoreReply *reply = pb_new(&swarm__v1__restore_reply__descriptor);
    struct committed c = { b->a->volumes, http_arg(req, "restore"), reply };
    const struct restore *r = find_restore(b, c.id);
    const char *name = http_query(req, "volume");

    volumes_each(c.volumes, NULL, add_if_committed, &c);
    reply->has_staged = true;
    reply->staged =
        r != NULL && (name != NULL ? find_staged(r, name) != NULL : !sw_list_empty(&r->staged));
    volume_reply_when_synced(req, b->a, codec_write(&restore_reply_codec, reply));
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

/* ---- replacing the files ---- */

static size_t count_restored(const struct restore *r)
{
    size_t n = 0;

    for (size_t i = 0; i < r->names.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *kept = volume_restored_by(r->b->a->volumes, r->names.v[i], r->id);

        n += kept != NULL;
    }
    return n;
}

static void end_volume(struct restore *r, const struct sw_err *failed)
{
    struct pass *p = &r->pass;
    const char *name = r->names.v[p->next++];

    p->waits = 0;
    p->running = false;
    if (failed == NULL)
        return;
    if (p->kind == ROLLING_BACK) {
        log_warn("volume not rolled back volume=%s restore=%s: %s", name, r->id, failed->msg);
        return;
    }
    if (p->kind == COPYING)
        *p = (struct pass){ .kind = ROLLING_BACK };
    /* The leader repeats the restore only after the first of these codes. */
    (void)sw_err_set(&p->error, failed->code == SW_E_UNAVAILABLE ? SW_E_UNAVAILABLE : SW_E_CONFLICT,
                     "volume %s: %s", name, failed->msg);
}

static void on_replaced(void *arg, const struct sw_err *failed)
{
    end_volume(arg, failed);
    continue_commit(arg);
}

/* Return: VOLUME_PENDING if the commit continues later; 0 if this pass has nothing to do for @s; < 0. */
static int start_volume(struct restore *r, const struct staged *s, struct sw_err *err)
{
    struct volumes *all = r->b->a->volumes;
    const struct volume *v = volume_replaced_by_copy(all, s->name);
    struct volume_replacement files = { .done = on_replaced, .arg = r };
    const bool is_group = r->names.n > 1;

    if (!s->replicated || (r->pass.kind == COMPLETING && !is_group))
        return 0;
    /* After a replacement, a volume is busy until agent/storage/replication has polled it. */
    if (v == NULL || v->driver->is_busy(v)) {
        if (v == NULL || r->pass.waits++ == BUSY_WAITS)
            return sw_err_set(err, SW_E_UNAVAILABLE, "it is frozen, busy or not mounted");
        sw_timer_start(&r->busy_wait, BUSY_WAIT_MS);
        return VOLUME_PENDING;
    }
    if (r->pass.kind == COPYING) {
        files.from = volume_staging_path(s->staging);
        files.id = r->id;
        files.hold = is_group;
    } else if (r->pass.kind == ROLLING_BACK) {
        SW_CLEANUP(sw_free_ptr) char *name = volume_kept_by_copy(all, v);
        const struct local_volume *kept = local_volume_find(all, name);

        /* The former files do not match a volume that this or an earlier commit has restored. */
        if (!volume_is_incomplete(v) || !s->had_files || count_restored(r) > 0 || kept == NULL)
            return 0;
        files.from = kept->path;
    }
    if ((r->pass.kind == COPYING ? volume_restore_by_copy(all, v, r->b->a->hostname, files, err)
                                 : v->driver->replace_files(v, &files, err)) < 0)
        return err->code;
    r->pass.running = true;
    return VOLUME_PENDING;
}

static int replace_local(const struct restore *r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    struct volume_restore *local = sw_calloc(r->names.n + 1, sizeof(*local));
    size_t n_local = 0;

    for (size_t i = 0; i < r->names.n; i++) {
        const struct staged *s = find_staged(r, r->names.v[i]);

        if (!s->replicated)
            local[n_local++] = (struct volume_restore){ s->staging, s->record, s->path };
    }
    return volumes_restore(local, n_local, err);
}

static void continue_after_sync(struct restore *r, const struct sw_err *failed)
{
    end_sync_wait(r);
    if (failed != NULL)
        r->pass = (struct pass){ .kind = ROLLING_BACK, .error = *failed };
    continue_commit(r);
}

static void on_synced(void *arg, const struct sw_err *failed)
{
    SW_CLEANUP(sw_free_ptr) struct sync_wait *w = arg;

    if (w->restore != NULL)
        continue_after_sync(w->restore, failed);
}

static void on_sync_deadline(void *arg)
{
    continue_after_sync(arg, &(struct sw_err){ SW_E_UNAVAILABLE, "a sync to the disk timed out" });
}

/* Return: VOLUME_PENDING if the commit continues later; 0 if there is nothing to sync; < 0. */
static int prepare_local(struct restore *r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct sync_wait *w = sw_malloc(sizeof(*w));
    struct sw_syncer *syncer = r->b->a->syncer;
    const int64_t began_ns = sw_mono_ns();
    int result;

    for (size_t i = 0; i < r->names.n; i++) {
        const struct staged *s = find_staged(r, r->names.v[i]);
        const struct volume_restore local = { s->staging, s->record, s->path };

        if (!s->replicated && volume_prepare_restore(&local, r->id, err) < 0)
            return err->code;
    }
    w->restore = r;
    result = syncer != NULL ? sw_syncer_wait(syncer, began_ns, on_synced, w, err) : SW_SYNCER_CLEAN;
    if (result != 0)
        return result < 0 ? result : 0;
    r->sync = sw_steal(w);
    sw_timer_start(&r->sync_deadline, SYNC_WAIT_MS);
    return VOLUME_PENDING;
}

static void finish_commit(struct restore *r)
{
    struct sw_err *err = &r->pass.error;
    const size_t n_restored = count_restored(r);
    const bool failed = err->code != 0 && n_restored < r->names.n;

    for (size_t i = 0; i < r->names.n; i++) {
        const struct volume *v = volume_replaced_by_copy(r->b->a->volumes, r->names.v[i]);

        if (!failed) {
            log_info("volume restored volume=%s restore=%s", r->names.v[i], r->id);
        } else if (v != NULL && v->driver->describe(v).marker->incomplete) {
            SW_CLEANUP(sw_free_ptr) char *kept = volume_kept_by_copy(r->b->a->volumes, v);

            (void)sw_err_wrap(err, "%s has no files until the restore is repeated%s%s", v->name,
                              *kept != '\0' ? ", and its former ones are in volume " : "", kept);
        }
        staged_free(find_staged(r, r->names.v[i]));
    }
    if (failed && n_restored > 0)
        (void)sw_err_wrap(err, "only some of the volumes were restored, so repeat the restore");
    if (failed)
        http_reply_err(sw_steal(r->req), err);
    else
        reply_committed(sw_steal(r->req), r->b);
    end_commit(r);
}

static void continue_commit(void *arg)
{
    struct restore *r = arg;
    struct pass *p = &r->pass;
    struct sw_err err;

    while (p->next < r->names.n || p->kind == COPYING || p->kind == SYNCING) {
        if (p->next < r->names.n) {
            const int result = start_volume(r, find_staged(r, r->names.v[p->next]), &err);

            if (result == VOLUME_PENDING)
                return;
            end_volume(r, result < 0 ? &err : NULL);
        } else if (p->kind == COPYING) {
            const int result = prepare_local(r, &err);

            p->kind = SYNCING;
            if (result == VOLUME_PENDING)
                return;
            if (result < 0)
                *p = (struct pass){ .kind = ROLLING_BACK, .error = err };
        } else if (replace_local(r, &err) < 0) {
            *p = (struct pass){ .kind = ROLLING_BACK, .error = err };
        } else {
            *p = (struct pass){ .kind = COMPLETING };
        }
    }
    finish_commit(r);
}

static void on_users_stopped(void *arg, const struct sw_err *failed)
{
    struct restore *r = arg;

    r->pass = failed != NULL ? (struct pass){ .kind = ROLLING_BACK, .error = *failed }
                             : (struct pass){ .kind = COPYING };
    continue_commit(r);
}

static int set_labels_and_path(struct staged *s, const Swarm__V1__RestoreCommitVolume *wanted,
                               struct sw_err *err)
{
    pb_free(s->record);
    s->record = pb_new(&swarm__v1__volume_record__descriptor);
    for (size_t i = 0; i < wanted->n_labels; i++)
        pb_add(&s->record->n_labels, &s->record->labels, pb_clone(wanted->labels[i]));
    sw_free(s->path);
    s->path = *wanted->path != '\0' ? sw_strdup(wanted->path) : NULL;
    return s->path != NULL ? volume_check_restore_path(s->staging, s->path, err) : 0;
}

static int add_to_commit(struct restore *r, const Swarm__V1__RestoreCommitVolume *wanted,
                         struct sw_err *err)
{
    const char *name = wanted->name;
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;
    const struct volume *by_copy;
    const struct local_volume *created;
    struct staged *s;

    if (name[0] == '\0' || sw_strs_has(&r->names, name))
        return sw_err_set(err, SW_E_INVALID, "each volume needs a Name of its own");
    if (wanted->empty)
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
    if (set_labels_and_path(s, wanted, err) < 0)
        return err->code;
    sw_strs_add(&r->names, name);
    by_copy = volume_replaced_by_copy(r->b->a->volumes, name);
    s->replicated = by_copy != NULL;
    s->had_files = !volume_is_incomplete(by_copy);
    return by_copy != NULL ? volume_check_restore_by_copy(r->b->a->volumes, by_copy, err) : 0;
}

static int read_commit(struct restore *r, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreCommit *body = NULL;

    if (backup_read_body(r->req, &restore_commit_codec, &body, err) < 0)
        return err->code;
    for (size_t i = 0; i < body->n_volumes; i++) {
        if (add_to_commit(r, body->volumes[i], err) < 0)
            return err->code;
    }
    return body->n_volumes == 0 ? sw_err_set(err, SW_E_INVALID, "Volumes must not be empty") : 0;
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
    r->users = stop_users_new(b->a, &r->names, on_users_stopped, r);
}
