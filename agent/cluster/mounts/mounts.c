/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. A round updates the table of places from the tasks and volumes, lets the scanner examine
 * those that are due, has the written slot volumes named, and publishes the report. The next round begins when a place
 * is due, or a second after a change. A node without places has no timer. */
#include "agent/cluster/mounts/mounts.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "agent/cluster/mounts/path_changes.h"
#include "agent/cluster/mounts/report.h"
#include "agent/cluster/mounts/scanner.h"
#include "agent/cluster/mounts/task_places.h"
#include "agent/cluster/mounts/write_watch.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/local.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/project/mount.h"
#include "proto/pb.h"

#define ROUND_MIN_MS   1000
#define WRITE_DELAY_MS 250   /* from a write to a watched place until the next round */
#define ROUND_MAX_MS   60000 /* the report also depends on the time */

/* Each change of the report is a write to the Raft log. */
#define PUBLISH_MS    UINT64_C(30000)
#define PUBLISH_BURST 20

#define START_WAIT_MS 5000  /* for the checksums of a task's paths */
#define NEW_DATA_MS   60000 /* new data is reported that long, even if its task is deleted */

#define MOVED_KEPT_MS                                                                              \
    600000 /* an unwritten project volume waits that long for a task after a move */

#define SAVED_BYTES_MAX ((size_t)16 << 20)

struct task_mounts {
    struct task_mounts_options o;
    struct worker *worker; /* NULL before task_mounts_start() */
    struct sw_map places;
    struct path_changes changes;
    struct task_places finder;
    struct scanner scanner;
    struct sw_timer round;
    bool changed; /* since the last round began */
    bool written; /* likewise; inotify has reported it */
    bool left;
    bool had_session;

    Swarm__V1__NodeDescription *published;
    uint64_t charged_ms; /* loop time up to which the rate limit is used */
};

/* ---- the table ------------------------------------------------------------------------------- */

/* A task counts for its project volumes even before it has a container, because its files are put there first. */
static void list_task(void *arg, const struct worker_task *t)
{
    const Swarm__V1__ContainerSpec *c =
        t->assigned->spec != NULL ? t->assigned->spec->container : NULL;
    struct task_mounts *m = arg;

    task_places_list(&m->finder, t);
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        struct place *p = place_find_named(&m->places, c->mounts[i]->source);

        if (p == NULL || !(p->of_project || sw_project_mount_is_named(c->mounts[i])))
            continue;
        p->of_project = true; /* a volume that a user has created or imported lacks the label */
        p->in_use |= t->status->state <= SWARM__V1__TASK_STATE__TASK_RUNNING;
        p->had_task |= p->in_use;
        p->listed_tasks += sw_hash_u64(sw_hash_u64(t->assigned->key) + t->status->state);
    }
}

static void on_write(void *arg, int wd)
{
    struct task_mounts *m = arg;
    struct place *p;

    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;) {
        /* The watches of a search that is under way are not known yet. */
        if (p->outdated ||
            (p->job == NULL &&
             (wd >= 0 ? sw_map_get(&p->watches, (uint64_t)wd) == NULL : p->watches.len == 0)))
            continue;
        scanner_note_write(p);
        if (!m->written && !scanner_is_busy(&m->scanner))
            sw_timer_start(&m->round, WRITE_DELAY_MS);
        m->changed = m->written = true;
    }
}

static void start_watching(struct task_mounts *m)
{
    if (m->scanner.watch == NULL && m->places.len > 0)
        m->scanner.watch = write_watch_new(m->o.loop, on_write, m);
}

/* Return: its place; NULL if it is not examined. */
static struct place *list_volume(struct task_mounts *m, const struct local_volume *v)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf("/%s", v->base.name);
    struct place *p = sw_strmap_get(&m->places, key);

    if (m->left || v->identity == NULL || v->missing)
        return NULL;
    if (p == NULL)
        p = place_add(&m->places, PLACE_NAMED, key, v->path, v->base.name);
    if (p->created_ns != v->record->created_ns) { /* it was removed and created again */
        p->created_ns = v->record->created_ns;
        p->content = MOUNT_CONTENT(UNKNOWN);
        p->added_ms = 0;
        p->had_task = false;
        p->first_seen_ms = uv_now(m->o.loop);
        p->of_project = false;
        p->removable = false;
        scanner_forget(p);
    }
    if (p->imported_ns != v->identity->imported_ns) { /* the watched directories were replaced */
        p->imported_ns = v->identity->imported_ns;
        p->content = MOUNT_CONTENT(UNKNOWN);
        p->had_task = false;
        scanner_forget(p);
    }
    for (size_t i = 0; i < v->record->n_labels; i++)
        p->of_project |= strcmp(v->record->labels[i]->key, SW_LABEL_PROJECT_PATH) == 0;
    p->listed = true;
    return p;
}

/* A volume that was imported or moved here stays until a task has used it, because that task's claim requires it. */
static void list_project_volume(struct task_mounts *m, struct place *p)
{
    const struct local_volume *v = local_volume_find(m->o.volumes, p->volume);
    const Swarm__V1__VolumeIdentity *identity = v->identity;
    const bool was_removable = p->removable;
    bool awaits_task;

    awaits_task = !p->had_task &&
                  (identity->imported_ns != 0 ||
                   (identity->move != 0 && uv_now(m->o.loop) < p->first_seen_ms + MOVED_KEPT_MS));
    p->removable = m->had_session && !p->in_use && !v->standalone && !awaits_task &&
                   local_volume_is_removable(m->o.volumes, p->volume);
    /* inotify can miss a write, so only a search that begins now may lead to the removal. */
    if (p->removable &&
        (!was_removable || (p->job == NULL && p->content == MOUNT_CONTENT(EMPTY) && !p->has_logs)))
        scanner_renew(p);
}

/* A path outlives its tasks until it was examined after their end, and the leader has had time to get the result.
 * A written folder stays for good, because the machine may join again, or the state may be restored. */
static void list_host_path(struct task_mounts *m, struct place *p)
{
    const Swarm__V1__HostPathRecord *r = p->changes->record;

    if (p->listed)
        return;
    if (p->ended_ns == 0)
        p->ended_ns = sw_now_ns();
    p->listed = !p->former && (!p->examined || uv_now(m->o.loop) < p->keep_until_ms);
    if (!p->listed)
        p->listed = p->former = r->changed && r->token != 0 && !place_is_unwritten(p);
}

static void update_table(struct task_mounts *m)
{
    struct place *p;

    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;) {
        p->listed = false;
        p->listed_tasks = 0;
        p->in_use = false;
    }
    for (size_t i = 0; i < local_volumes_count(m->o.volumes); i++)
        (void)list_volume(m, local_volumes_at(m->o.volumes, i));
    worker_each(m->worker, list_task, m);
    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;) {
        if (p->tasks != p->listed_tasks)
            scanner_renew(p);
        p->tasks = p->listed_tasks;
        if (p->kind == PLACE_HOST_PATH)
            list_host_path(m, p);
        if (p->of_project && p->listed)
            list_project_volume(m, p);
        if (p->listed)
            continue;
        scanner_forget(p);
        place_remove(&m->places, p);
    }
    path_changes_trim(&m->changes, &m->places);
    start_watching(m);
}

/* ---- the report ------------------------------------------------------------------------------ */

/* The next process reports this until its first round has ended. Otherwise each restart would resolve the
 * problems for a moment. It is not synced, because it can be found out again. */
static void save_report(const struct task_mounts *m)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/mounts.pb", m->o.state_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    (void)unlink(path);
    if (pb_pack(m->published, &bytes) < 0 || bytes.len == 0)
        return;
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && sw_write_all(fd, bytes.data, bytes.len) < 0)
        (void)unlink(path);
}

static Swarm__V1__NodeDescription *load_report(const char *state_dir)
{
    const ProtobufCMessageDescriptor *type = &swarm__v1__node_description__descriptor;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/mounts.pb", state_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    Swarm__V1__NodeDescription *report;
    struct sw_err ignored;

    if (sw_file_read(path, SAVED_BYTES_MAX, &bytes, &ignored) != 0 ||
        pb_unpack(type, bytes.data, bytes.len, &report, &ignored) < 0)
        return pb_new(type);
    return report;
}

/* The placement of the next task depends on new data, so the rate limit must not delay it. */
static bool has_new_data(const struct task_mounts *m)
{
    const struct place *p;

    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;) {
        const Swarm__V1__MountContent was =
            p->kind == PLACE_NAMED ? mount_report_content(m->published, p->volume) : p->content;

        if (p->keep_until_ms == UINT64_MAX ||
            (was != p->content &&
             (was == MOUNT_CONTENT(EMPTY) || p->content == MOUNT_CONTENT(HAS_DATA))))
            return true;
    }
    return false;
}

/* Return: the loop time at which a change that had to wait can be published; UINT64_MAX if there is none. */
static uint64_t publish(struct task_mounts *m)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeDescription *report = mount_report_build(&m->places, sw_now_ns());
    const uint64_t now_ms = uv_now(m->o.loop);
    const uint64_t burst_ms = PUBLISH_BURST * PUBLISH_MS;

    if (pb_equal(report, m->published))
        return UINT64_MAX;
    if (m->charged_ms > now_ms + burst_ms && !has_new_data(m))
        return m->charged_ms - burst_ms;
    if (m->charged_ms <= now_ms + burst_ms)
        m->charged_ms = SW_MAX(m->charged_ms, now_ms) + PUBLISH_MS;
    pb_free(m->published);
    m->published = sw_steal(report);
    save_report(m);
    m->o.on_change(m->o.arg);
    return UINT64_MAX;
}

/* The leader needs these before it places the first task of a folder. */
static void describe_remote(Swarm__V1__NodeDescription *d)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs points = { 0 };
    FILE *mountinfo = fopen("/proc/self/mountinfo", "re");

    if (mountinfo == NULL)
        return;
    mount_list_remote(mountinfo, &points);
    (void)fclose(mountinfo);
    for (size_t i = 0; i < points.n; i++)
        mount_report_add_remote(d, points.v[i]);
}

void task_mounts_describe(const struct task_mounts *m, Swarm__V1__NodeDescription *d)
{
    if (m == NULL)
        return;
    for (size_t i = 0; i < d->n_volumes;
         i++) { /* the listed identity is the last one that was synced */
        Swarm__V1__VolumeIdentity *identity = d->volumes[i]->identity;

        if (identity != NULL && identity->for_reader)
            identity->for_reader =
                local_volume_is_for_reader(local_volume_find(m->o.volumes, d->volumes[i]->name));
    }
    describe_remote(d);
    mount_report_apply(m->published, d);
}

/* ---- rounds ---------------------------------------------------------------------------------- */

static void on_round(void *arg)
{
    struct task_mounts *m = arg;

    m->changed = m->written = false;
    update_table(m);
    scanner_run(&m->scanner, &m->places);
}

/* The project's files may include keys, and the next task gets them anew. Nothing may have changed since the round
 * began. */
static void remove_unwritten_volumes(struct task_mounts *m)
{
    const bool is_current = !m->changed;
    const struct place *p;

    for (size_t it = 0; is_current && (p = sw_map_next(&m->places, &it)) != NULL;) {
        const struct local_volume *v =
            p->removable ? local_volume_find(m->o.volumes, p->volume) : NULL;

        if (v != NULL && v->identity != NULL && v->identity->imported_ns == p->imported_ns &&
            p->examined && p->job == NULL && p->content == MOUNT_CONTENT(EMPTY) && !p->has_logs)
            local_volume_remove_unwritten(m->o.volumes, v);
    }
}

static void name_written_volumes(struct task_mounts *m)
{
    const struct place *p;

    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;) {
        if (p->kind == PLACE_SLOT && p->searched_ns != 0 && p->job == NULL &&
            !place_is_unwritten(p))
            worker_on_slot_volume_written(m->worker, p->task, p->volume);
    }
}

static void on_scanned(void *arg)
{
    struct task_mounts *m = arg;
    const uint64_t now_ms = uv_now(m->o.loop);
    struct place *p;
    uint64_t due_ms;
    bool sent;

    path_changes_save(&m->changes);
    remove_unwritten_volumes(m);
    name_written_volumes(m);
    due_ms = publish(m);
    sent = due_ms == UINT64_MAX && m->had_session;
    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;) {
        if (sent && p->keep_until_ms == UINT64_MAX)
            p->keep_until_ms = now_ms + NEW_DATA_MS;
        due_ms = SW_MIN(due_ms, SW_MIN(p->due_ms, now_ms + ROUND_MAX_MS));
    }
    if (m->changed)
        due_ms = 0;
    if (m->written)
        sw_timer_start(&m->round, WRITE_DELAY_MS);
    else if (due_ms != UINT64_MAX)
        sw_timer_start(&m->round, SW_MAX(due_ms, now_ms + ROUND_MIN_MS) - now_ms);
}

void task_mounts_refresh(struct task_mounts *m)
{
    if (m == NULL || m->worker == NULL || m->changed)
        return;
    m->changed = true;
    if (!scanner_is_busy(&m->scanner))
        sw_timer_start(&m->round, ROUND_MIN_MS);
}

void task_mounts_start(struct task_mounts *m, struct worker *w)
{
    m->worker = w;
    update_table(m); /* before the tasks can be deleted */
    task_mounts_refresh(m);
}

/* The task may have ended by the next round, and a moved volume would then keep waiting for one. */
static void note_project_volumes(struct task_mounts *m, const Swarm__V1__TaskSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const struct local_volume *v = sw_project_mount_is_named(c->mounts[i])
                                           ? local_volume_find(m->o.volumes, c->mounts[i]->source)
                                           : NULL;
        struct place *p = v != NULL ? list_volume(m, v) : NULL;

        if (p == NULL)
            continue;
        p->of_project = p->in_use = p->had_task = true;
        list_project_volume(m, p);
    }
}

bool task_mounts_may_start(struct task_mounts *m, const struct worker_task *t, uint64_t waited_ms)
{
    const bool timed_out = waited_ms >= START_WAIT_MS;
    bool may_start;

    if (m->worker == NULL && !timed_out) /* the earlier tasks are not known yet */
        return false;
    may_start = task_places_may_start(&m->finder, t, timed_out);
    start_watching(m);
    note_project_volumes(m, t->assigned->spec);
    path_changes_save(&m->changes);
    task_mounts_refresh(m);
    return may_start;
}

bool task_mounts_find_written(struct task_mounts *m, const struct worker_task *t, int64_t since_ns,
                              struct sw_strs *out)
{
    if (t->assigned->spec == NULL || t->assigned->spec->container == NULL ||
        t->assigned->service_name[0] == '\0' || (t->spec != NULL && t->spec->https_proxy))
        return true;
    if (m->worker == NULL) /* the adoption is about to end */
        return false;
    note_project_volumes(m, t->assigned->spec);
    return task_places_find_written(&m->finder, t, since_ns, out);
}

bool task_mounts_list_data(struct task_mounts *m, const struct worker_task *t, struct sw_strs *out)
{
    return task_places_list_data(&m->finder, t, out);
}

/* ---- backups --------------------------------------------------------------------------------- */

void task_mounts_examine(struct task_mounts *m)
{
    bool any = false;
    struct place *p;

    if (m == NULL || m->worker == NULL)
        return;
    update_table(m);
    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;) {
        const bool open = p->content == MOUNT_CONTENT(EMPTY) ||
                          p->content == MOUNT_CONTENT(UNKNOWN) || place_is_unchanged(p);

        if (p->kind == PLACE_SLOT || (p->of_project && p->content == MOUNT_CONTENT(EMPTY))) {
            scanner_forget(p); /* a search that is under way may have missed a write */
            any = true;
        } else if (p->kind == PLACE_HOST_PATH && open && !p->remote) {
            p->due_ms = 0;
            any = true;
        }
    }
    if (any)
        scanner_run(&m->scanner, &m->places);
}

bool task_mounts_is_examining(const struct task_mounts *m)
{
    const struct place *p;

    for (size_t it = 0; m != NULL && (p = sw_map_next(&m->places, &it)) != NULL;) {
        if (p->kind == PLACE_SLOT && p->job != NULL) /* a large one takes longer than the round */
            return true;
    }
    return m != NULL && scanner_is_busy(&m->scanner);
}

bool task_mounts_is_unwritten(const struct task_mounts *m, const char *volume)
{
    const struct place *p = m != NULL ? place_find_named(&m->places, volume) : NULL;

    return p != NULL && p->of_project && p->examined && p->content == MOUNT_CONTENT(EMPTY);
}

bool task_mounts_find(const struct task_mounts *m, const char *name, struct task_mount *out)
{
    const struct place *best = NULL;
    const struct place *p;
    bool written = false;

    for (size_t it = 0; m != NULL && (p = sw_map_next(&m->places, &it)) != NULL;) {
        if (p->kind != PLACE_HOST_PATH || p->former || strcmp(p->backup_name, name) != 0)
            continue;
        if (best == NULL || p->examined)
            best = p;
        written |= p->job != NULL || /* the search is slow */
                   (p->content != MOUNT_CONTENT(EMPTY) && !place_is_unchanged(p));
    }
    if (best != NULL)
        *out =
            (struct task_mount){ best->path, best->content, best->remote, best->is_file, written };
    return best != NULL;
}

/* ---- the membership -------------------------------------------------------------------------- */

void task_mounts_on_session(struct task_mounts *m)
{
    m->left = false;
    m->had_session = true;
    task_mounts_refresh(m);
}

void task_mounts_on_left(struct task_mounts *m)
{
    m->left = true;
    m->had_session = false;
    task_mounts_refresh(m);
}

/* ---- creation -------------------------------------------------------------------------------- */

struct task_mounts *task_mounts_new(const struct task_mounts_options *o)
{
    struct task_mounts *m = sw_calloc(1, sizeof(*m));

    m->o = *o;
    m->finder = (struct task_places){
        .places = &m->places, .changes = &m->changes, .scanner = &m->scanner, .volumes = o->volumes
    };
    scanner_init(&m->scanner, o->loop, on_scanned, m);
    sw_timer_init(&m->round, o->loop, on_round, m);
    m->published = load_report(o->state_dir);
    path_changes_init(&m->changes, o->loop, o->state_dir, &m->places);
    return m;
}

void task_mounts_free(struct task_mounts *m)
{
    struct place *p;

    if (m == NULL)
        return;
    scanner_fini(&m->scanner);
    write_watch_free(m->scanner.watch);
    sw_timer_fini(&m->round);
    for (size_t it = 0; (p = sw_map_next(&m->places, &it)) != NULL;)
        place_remove(&m->places, p);
    sw_map_fini(&m->places);
    path_changes_fini(&m->changes);
    pb_free(m->published);
    sw_free(m);
}
