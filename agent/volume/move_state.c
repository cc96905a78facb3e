/* SPDX-License-Identifier: Apache-2.0
 * move_state.c - see move_state.h.
 *
 * A reservation begins in memory before it is on disk, and ends in memory after it has ended on
 * disk. Every change can be repeated, so a crash needs no recovery beyond loading the state. */
#include "agent/volume/move_state.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h> /* renameat2(2) */
#include <string.h>
#include <unistd.h>

#include "agent/volume/staging.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define STATE_FILE "state.pb"
#define STATE_MAX  ((size_t)1 << 20)
#define ENTRY_MAX  32 /* VOLUME_MOVE and a number */

struct move_state {
    struct sw_list link; /* volumes.moves */
    struct volumes *all;
    Swarm__V1__VolumeMoveState *now;
    Swarm__V1__VolumeMoveState *next; /* takes effect when @job succeeds; may be NULL */
    struct sw_work *job;
    volume_move_done *done;
    void *arg;
};

static void entry_name(uint64_t id, char out[ENTRY_MAX])
{
    (void)snprintf(out, ENTRY_MAX, VOLUME_MOVE "%" PRIu64, id);
}

static struct move_state *find(const struct volumes *all, uint64_t id)
{
    sw_list_each(l, &all->moves)
    {
        struct move_state *s = sw_list_entry(l, struct move_state, link);

        if (s->now->id == id)
            return s;
    }
    return NULL;
}

static struct move_state *state_new(struct volumes *all, uint64_t id)
{
    struct move_state *s = sw_calloc(1, sizeof(*s));

    s->now = pb_new(&swarm__v1__volume_move_state__descriptor);
    s->now->id = id;
    s->all = all;
    sw_list_push_back(&all->moves, &s->link);
    return s;
}

static void state_free(struct move_state *s)
{
    sw_list_del(&s->link);
    sw_work_abandon(s->job);
    pb_free(s->now);
    pb_free(s->next);
    sw_free(s);
}

void volume_moves_forget(struct volumes *all)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&all->moves)) != NULL)
        state_free(sw_list_entry(l, struct move_state, link));
}

Swarm__V1__VolumeMoveState__Stage volume_move_stage(const struct volumes *all, uint64_t id)
{
    const struct move_state *s = find(all, id);

    return s != NULL ? s->now->stage : VOLUME_MOVE_NONE;
}

void volume_moves_each(const struct volumes *all, void (*visit)(void *arg, uint64_t id), void *arg)
{
    sw_list_each(l, &all->moves)
    {
        visit(arg, sw_list_entry(l, struct move_state, link)->now->id);
    }
}

const char *volumes_dir(const struct volumes *all)
{
    return all->dir;
}

char *volume_move_copy_dir(const struct volumes *all, uint64_t id)
{
    return sw_asprintf("%s/" VOLUME_MOVE "%" PRIu64 "/volumes", all->dir, id);
}

/* ---- reserved names -------------------------------------------------------------------------- */

/* Finds the move that reserves @name, or with @installed also one that has brought it here. */
static const Swarm__V1__VolumeMoveState *find_name(const struct volumes *all, const char *name,
                                                   bool installed)
{
    sw_list_each(l, &all->moves)
    {
        const Swarm__V1__VolumeMoveState *s = sw_list_entry(l, struct move_state, link)->now;

        if (s->stage == VOLUME_MOVE_NONE || (s->stage == VOLUME_MOVE_INSTALLED && !installed))
            continue;
        for (size_t i = 0; i < s->n_volumes; i++) {
            if (strcmp(s->volumes[i], name) == 0)
                return s;
        }
    }
    return NULL;
}

static int refuse(const Swarm__V1__VolumeMoveState *s, const char *name, struct sw_err *err)
{
    if (s == NULL)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT, "volume %s is being moved to %s", name,
                      s->stage == VOLUME_MOVE_FROZEN ? "another node" : "this node");
}

int volume_check_not_reserved(const struct volumes *all, const char *name, struct sw_err *err)
{
    if (volume_check_not_converting(all, name, err) < 0)
        return err->code;
    return refuse(find_name(all, name, false), name, err);
}

/* An installed volume looks unused until its task has a container, and the source is deleting its
 * own copy meanwhile. */
int volume_check_not_moving(const struct volumes *all, const char *name, struct sw_err *err)
{
    if (volume_check_not_converting(all, name, err) < 0)
        return err->code;
    return refuse(find_name(all, name, true), name, err);
}

static bool exists(const char *dir, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, name);

    return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool has_only_own_files(int dir)
{
    static const char *const own[] = { VOLUME_DATA, VOLUME_RECORD, VOLUME_IDENTITY,
                                       VOLUME_STANDALONE, VOLUME_NEED };
    SW_CLEANUP(sw_strs_fini) struct sw_strs entries = { 0 };
    size_t found = 0;

    if (sw_dir_names(dir, &entries) < 0)
        return false;
    for (size_t i = 0; i < SW_ARRAY_LEN(own); i++)
        found += sw_strs_has(&entries, own[i]);
    return found == entries.n;
}

/* rmdir(2) is both the test and the removal, so no file can appear in between. It also fails for a mount point
 * and a symbolic link. A volume without an identity is anonymous or has driver options. */
static bool remove_if_empty(struct volumes *all, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", all->dir, name);
    SW_CLEANUP(sw_free_ptr) char *own_disk = NULL;
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    const struct local_volume *v = volume_refresh(all, name);
    struct sw_err ignored;

    if (v == NULL || v->identity == NULL || volume_check_not_moving(all, name, &ignored) < 0 ||
        volume_check_unused(all, name, "", &ignored) < 0)
        return false;
    own_disk = volume_own_disk(all, name);
    if (own_disk == NULL)
        dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return dir >= 0 && has_only_own_files(dir) && unlinkat(dir, VOLUME_DATA, AT_REMOVEDIR) == 0 &&
           local_volume_remove(all, name, false, &ignored) == 0;
}

static int check_names(struct volumes *all, const Swarm__V1__VolumeMoveState *next,
                       struct sw_err *err)
{
    for (size_t i = 0; i < next->n_volumes; i++) {
        const char *name = next->volumes[i];
        const Swarm__V1__VolumeMoveState *other = find_name(all, name, false);

        if (sw_name_volume(name, err) < 0)
            return err->code;
        if (other != NULL && other->id != next->id)
            return sw_err_set(err, SW_E_UNAVAILABLE, "an earlier move of volume %s has not ended",
                              name);
        if (next->stage == VOLUME_MOVE_FROZEN && volume_check_not_discarded(all, name, err) < 0)
            return err->code;
        if (next->stage == VOLUME_MOVE_RECEIVING && volume_check_not_of_plugin(all, name, err) < 0)
            return err->code;
        if (next->stage == VOLUME_MOVE_RECEIVING && exists(all->dir, name) &&
            !remove_if_empty(all, name))
            return sw_err_set(err, SW_E_CONFLICT,
                              "the target node already has a volume named %s: remove it if you do "
                              "not need its data, and update the node or the service to try again",
                              name);
    }
    return 0;
}

/* ---- loading --------------------------------------------------------------------------------- */

/* Without a state, the directory was being created, and the node has not reported that step. */
int volume_move_load(struct volumes *all, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s/" STATE_FILE, all->dir, name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeMoveState *stored = NULL;
    struct move_state *s;
    int r = sw_file_read(path, STATE_MAX, &bytes, err);

    if (r == SW_FILE_ABSENT)
        return volume_discard(all, name, err);
    if (r == 0)
        r = pb_unpack_exact(&swarm__v1__volume_move_state__descriptor, bytes.data, bytes.len,
                            &stored, err);
    if (r == SW_E_PROTOCOL) {
        log_error("discarding the unreadable state of a volume move: %s: %s", path, err->msg);
        return volume_discard(all, name, err);
    }
    if (r != 0)
        return r;
    s = state_new(all, stored->id);
    pb_free(s->now);
    s->now = sw_steal(stored);
    return 0;
}

/* ---- writing, on a thread -------------------------------------------------------------------- */

struct write {
    char *volumes_dir;
    char *path;          /* of the state file; NULL: only sync @volumes_dir */
    struct sw_buf state; /* its contents */
};

static void write_free(void *data)
{
    struct write *w = data;

    sw_free(w->volumes_dir);
    sw_free(w->path);
    sw_buf_fini(&w->state);
    sw_free(w);
}

static int write_work(void *data, struct sw_err *err)
{
    const struct write *w = data;
    SW_CLEANUP(sw_close_ptr) int dir = open(w->volumes_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (w->path != NULL && sw_dir_make_for(w->path, 0700, err) < 0)
        return err->code;
    /* This comes first, so that INSTALLED is never on disk without the renames. */
    if (dir < 0 || fsync(dir) < 0)
        return sw_err_errno(err, errno, "sync '%s'", w->volumes_dir);
    return w->path != NULL ? sw_file_write(w->path, w->state.data, w->state.len, 0600, err) : 0;
}

static void on_written(void *arg, void *data, const struct sw_err *err)
{
    struct move_state *s = arg;
    volume_move_done *done = s->done;
    void *done_arg = s->arg;

    (void)data;
    s->job = NULL;
    if (err == NULL && s->next != NULL) {
        pb_free(s->now);
        s->now = sw_steal(s->next);
    }
    pb_free(sw_steal(s->next));
    if (s->now->stage == VOLUME_MOVE_NONE)
        state_free(s);
    done(done_arg, err);
}

/* Syncs the volumes directory, and writes @state unless it is NULL. */
static int start_write(struct move_state *s, const Swarm__V1__VolumeMoveState *state,
                       struct sw_err *err)
{
    struct write *w = sw_calloc(1, sizeof(*w));
    const struct sw_work_ops job = { .work = write_work,
                                     .done = on_written,
                                     .free = write_free,
                                     .data = w,
                                     .arg = s,
                                     .what = "save the state of a volume move" };
    int r;

    w->volumes_dir = sw_strdup(s->all->dir);
    if (state != NULL)
        w->path = sw_asprintf("%s/" VOLUME_MOVE "%" PRIu64 "/" STATE_FILE, s->all->dir, state->id);
    if (state != NULL && pb_pack(state, &w->state) < 0)
        r = sw_err_set(err, -ENOMEM, "out of memory");
    else
        r = sw_work_start(&s->job, s->all->o.loop, &job, err);
    if (r < 0)
        write_free(w);
    return r;
}

/* ---- changes --------------------------------------------------------------------------------- */

/* A copy that is missing was renamed before a crash. */
static int install_one(struct volumes *all, const char *copies, const char *name,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/%s", copies, name);
    SW_CLEANUP(sw_free_ptr) char *to = sw_asprintf("%s/%s", all->dir, name);
    struct local_volume *v;

    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) < 0 && errno != ENOENT)
        return sw_err_errno(err, errno, "rename the copy to '%s'", to);
    if (local_volume_find(all, name) != NULL)
        return 0;
    if (volume_load(all, name, err) < 0)
        return err->code;
    /* The copy is synced, and the rename is repeated after a power failure. */
    v = local_volume_get(all, name);
    if (v->save.written)
        v->durable = pb_clone(v->identity);
    volume_emit(all, "create", name, "driver", "local");
    return 0;
}

static int install(const struct move_state *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copies = volume_move_copy_dir(s->all, s->now->id);
    int r = 0;

    assert(s->now->stage == VOLUME_MOVE_VERIFIED);
    for (size_t i = 0; r == 0 && i < s->now->n_volumes; i++)
        r = install_one(s->all, copies, s->now->volumes[i], err);
    volumes_notify(s->all);
    return r;
}

int volume_move_enter(struct volumes *all, const Swarm__V1__VolumeMoveState *next,
                      volume_move_done *done, void *arg, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeMoveState *copy = pb_clone(next);
    const bool reserves = next->stage == VOLUME_MOVE_FROZEN || next->stage == VOLUME_MOVE_RECEIVING;
    struct move_state *s = find(all, next->id);
    char entry[ENTRY_MAX];

    if (reserves && check_names(all, next, err) < 0)
        return err->code;
    if (s == NULL)
        s = state_new(all, next->id);
    assert(s->job == NULL);
    entry_name(next->id, entry);
    if ((next->stage == VOLUME_MOVE_INSTALLED && install(s, err) < 0) ||
        (next->stage == VOLUME_MOVE_NONE && volume_discard(all, entry, err) < 0) ||
        start_write(s, next->stage != VOLUME_MOVE_NONE ? next : NULL, err) < 0)
        return err->code;
    s->done = done;
    s->arg = arg;
    /* A user who has seen the end of the move may remove the volume without waiting for this. */
    if (reserves || s->now->stage == VOLUME_MOVE_INSTALLED) {
        pb_free(s->now);
        s->now = sw_steal(copy);
    }
    s->next = sw_steal(copy);
    return 0;
}

int volume_move_remove(struct volumes *all, uint64_t id, const char *target, volume_move_done *done,
                       void *arg, struct sw_err *err)
{
    struct move_state *s = find(all, id);
    int r = 0;

    assert(s != NULL && s->now->stage == VOLUME_MOVE_FROZEN && s->job == NULL);
    for (size_t i = 0; r == 0 && i < s->now->n_volumes; i++) {
        const char *name = s->now->volumes[i];

        volume_mark_moved(all, name, target);
        if (local_volume_find(all, name) == NULL || (r = volume_discard(all, name, err)) < 0)
            continue;
        volume_emit(all, "destroy", name, "driver", "local");
        volume_forget(all, name);
    }
    volumes_notify(all);
    s->done = done;
    s->arg = arg;
    return r < 0 ? r : start_write(s, NULL, err);
}
