/* SPDX-License-Identifier: Apache-2.0
 *
 *   anonymous, in the bundle --found written--> named --> mounted by each later task of the slot
 *              \--found unwritten after the end of the container--> removed with the container
 *
 * The container's record is changed after the rename. If swarmd ends in between, the next one finds that the
 * anonymous volume is gone and the named one exists. */
#include "agent/cluster/worker/slot_volumes.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/cluster/worker/image_files.h"
#include "agent/cluster/worker/translate.h"
#include "agent/cluster/worker/unit.h"
#include "agent/volume/local.h"
#include "agent/volume/need.h"
#include "agent/volume/slot.h"
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/base/text.h"
#include "common/crypto/anonymous_volume.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/project/mount.h"
#include "common/rules/label.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"
#include "common/rules/service/volume_name.h"
#include "proto/data_mount.h"
#include "proto/label_list.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

#define LABEL_IMAGE_FILES "swarm.image-files" /* the checksum of those with which it was filled */
#define UNWRITTEN         "unwritten"         /* a marker beside "_data" */
#define CHECKSUM_WAIT_MS  3000

/* ---- the list -------------------------------------------------------------------------------- */

static struct volumes *volumes_of(const struct unit *u)
{
    return ctr_table_volumes(u->w->o.ctr_table);
}

static bool has_started(const struct unit *u)
{
    return task_status(u->task)->state >= SWARM__V1__TASK_STATE__TASK_STARTING;
}

/* Return: the container's mount for @s; NULL for a VOLUME that is anonymous. */
static const Swarm__V1__Mount *mount_of(const struct unit *u, const struct worker_slot_volume *s)
{
    const Swarm__V1__ContainerSpec *c = unit_info(u).spec->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->target, s->path) == 0)
            return c->mounts[i];
    }
    return NULL;
}

/* Return: the directory of the anonymous volume, which contains "_data". Release it with sw_free(). */
static char *anonymous_dir(const struct unit *u, const struct worker_slot_volume *s)
{
    char name[SW_ANONYMOUS_VOLUME_BYTES];
    char bundle[PATH_MAX];

    ctr_bundle_path(u->ctr, bundle, sizeof(bundle));
    sw_anonymous_volume_name(unit_info(u).id, s->path, name);
    return sw_asprintf("%s/volumes/%s", bundle, name);
}

static void add(struct unit *u, const char *target, const char *path, bool from_image)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    struct worker_slot_volume *s;

    sw_array_grow(u->slots.v, u->slots.n, 1);
    s = &u->slots.v[u->slots.n++];
    *s = (struct worker_slot_volume){ .target = sw_strdup(target),
                                      .path = sw_strdup(path),
                                      .name = sw_slot_volume_name(t->service_name, target, t->slot),
                                      .from_image = from_image };
    s->named = mount_of(u, s) != NULL && mount_of(u, s)->source[0] != '\0';
}

static bool applies(const struct unit *u, const struct sw_labels *labels,
                    const struct worker_slot_volume *s)
{
    if (!sw_slot_volume_applies(labels, s->target))
        return false;
    if (s->is_kept || (s->image_has_files && sw_mount_follows_image(labels, s->target)))
        return s->named || (!has_started(u) && local_volume_find(volumes_of(u), s->name) != NULL);
    return true;
}

/* The labels of a service can change while its tasks run. */
static void apply_labels(struct unit *u)
{
    const struct sw_labels labels = translate_labels(task_assigned(u->task));

    for (struct worker_slot_volume *s = u->slots.v; s != NULL && s < u->slots.v + u->slots.n; s++) {
        s->applies = applies(u, &labels, s);
        if (s->applies && s->from_image)
            task_add_image_volume(u->task, s->target);
    }
}

/* @n_mounts: those of the container that are from the specification. */
static void add_kept(struct unit *u, size_t n_mounts)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const Swarm__V1__ContainerSpec *c = unit_info(u).spec->container;

    for (size_t i = 0; i < t->n_kept_paths; i++) {
        const char *path = t->kept_paths[i];
        bool hidden = path[0] != '/';

        for (size_t k = 0; k < n_mounts; k++)
            hidden |= sw_container_path_equal(c->mounts[k]->target, path) ||
                      sw_container_path_equal(unit_container(u)->mounts[k]->target, path);
        for (size_t k = 0; k < u->slots.n; k++)
            hidden |= sw_container_path_equal(u->slots.v[k].path, path);
        if (hidden)
            continue;
        add(u, path, path, true);
        u->slots.v[u->slots.n - 1].is_kept = true;
    }
}

static void find_image_files(struct unit *u, const struct image_config *image)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs layers = { 0 };

    for (size_t i = 0; u->slots.n > 0 && i < image->n_lower; i++)
        sw_strs_add(&layers, image->lower[i]);
    for (size_t i = 0; i < u->slots.n; i++)
        u->slots.v[i].image_has_files = image_files_exist(&layers, u->slots.v[i].path);
}

/* @image: NULL if it has been removed. */
static void list(struct unit *u, const struct image_config *image)
{
    const Swarm__V1__ContainerSpec *assigned = unit_container(u);
    const Swarm__V1__ContainerSpec *c = unit_info(u).spec->container;
    const size_t n_mounts = SW_MIN(assigned->n_mounts, c->n_mounts);

    slot_volumes_fini(&u->slots);
    u->slots.listed = true;
    if (image != NULL)
        memcpy(u->slots.image_id, image->id, sizeof(image->id));
    if (volumes_of(u) == NULL || unit_info(u).spec->https_proxy ||
        task_assigned(u->task)->service_name[0] == '\0')
        return;
    for (size_t i = 0; i < n_mounts; i++) {
        const Swarm__V1__Mount *m = assigned->mounts[i];

        if (data_mount_kind(m) == DATA_MOUNT_ANONYMOUS && !m->read_only &&
            sw_project_mount_path(m) == NULL)
            add(u, m->target, c->mounts[i]->target, false);
    }
    for (size_t i = 0; image != NULL && i < image->n_volumes; i++) {
        bool hidden = image->volumes[i][0] != '/';

        for (size_t k = 0; k < n_mounts; k++)
            hidden |= sw_container_path_equal(c->mounts[k]->target, image->volumes[i]);
        for (size_t k = i + 1; k < image->n_volumes; k++) /* as with "/data" and "/data/" */
            hidden |= sw_container_path_equal(image->volumes[k], image->volumes[i]);
        if (!hidden)
            add(u, image->volumes[i], image->volumes[i], true);
    }
    if (image != NULL)
        find_image_files(u, image);
    add_kept(u, n_mounts);
    apply_labels(u);
}

void slot_volumes_fini(struct slot_volumes *all)
{
    sw_work_abandon(all->work);
    for (size_t i = 0; i < all->n; i++) {
        sw_free(all->v[i].target);
        sw_free(all->v[i].path);
        sw_free(all->v[i].name);
    }
    sw_free(all->v);
    *all = (struct slot_volumes){ 0 };
}

bool slot_volumes_are_pending(const struct unit *u)
{
    for (size_t i = 0; i < u->slots.n; i++) {
        if (u->slots.v[i].applies && !u->slots.v[i].named)
            return has_started(u) && task_holds_resources(u->task);
    }
    return false;
}

/* ---- files of the image that a volume hides -------------------------------------------------- */

struct checksums { /* belongs to the thread */
    struct sw_strs layers, paths;
    struct sw_strs results; /* "" if it is not known */
};

static int compute_checksums(void *data, struct sw_err *err)
{
    struct checksums *c = data;
    uint64_t sum;

    (void)err;
    for (size_t i = 0; i < c->paths.n; i++) {
        if (c->paths.v[i][0] != '\0' && image_files_checksum(&c->layers, c->paths.v[i], &sum))
            sw_strs_take(&c->results, sw_asprintf("%" PRIx64, sum));
        else
            sw_strs_add(&c->results, "");
    }
    return 0;
}

static void free_checksums(void *data)
{
    struct checksums *c = data;

    sw_strs_fini(&c->layers);
    sw_strs_fini(&c->paths);
    sw_strs_fini(&c->results);
    sw_free(c);
}

static void add_notice(struct unit *u, char *text)
{
    sw_text_repair(text);
    task_add_notice(u->task, text);
    sw_free(text);
    sw_timer_start(&u->step, 0);
}

static void warn_of_hidden_files(struct unit *u, const struct worker_slot_volume *s)
{
    const struct local_volume *v = s->named ? local_volume_find(volumes_of(u), s->name) : NULL;

    if (v == NULL || s->image_files[0] == '\0' || strcmp(s->image_files, "0") == 0)
        return;
    for (size_t i = 0; i < v->record->n_labels; i++) {
        const Swarm__V1__Label *l = v->record->labels[i];

        if (strcmp(l->key, LABEL_IMAGE_FILES) == 0 && strcmp(l->value, s->image_files) != 0)
            add_notice(u,
                       sw_asprintf(SW_PROJECT_KEPT_NOTICE
                                   "the image has changed its files in %.100s, but volume %s "
                                   "hides them, because a task has written there. If that data is "
                                   "not needed, set the service label " SW_LABEL_MOUNT
                                   "%.100s=disposable",
                                   s->target, s->name, s->target));
    }
}

static void on_checksums(void *arg, void *data, const struct sw_err *err)
{
    const struct checksums *c = data;
    struct unit *u = arg;

    u->slots.work = NULL;
    for (size_t i = 0; err == NULL && u->ctr != NULL && i < u->slots.n; i++) {
        struct worker_slot_volume *s = &u->slots.v[i];

        (void)snprintf(s->image_files, sizeof(s->image_files), "%s", c->results.v[i]);
        warn_of_hidden_files(u, s);
    }
}

static void start_checksums(struct unit *u, const struct image_config *image)
{
    struct checksums *c = sw_calloc(1, sizeof(*c));
    const struct sw_work_ops ops = { .work = compute_checksums,
                                     .done = on_checksums,
                                     .free = free_checksums,
                                     .data = c,
                                     .arg = u,
                                     .deadline_ms = CHECKSUM_WAIT_MS,
                                     .what = "read the files of an image" };
    struct sw_err ignored;
    bool any = false;

    for (const struct worker_slot_volume *s = u->slots.v; s != NULL && s < u->slots.v + u->slots.n;
         s++) {
        const bool is_filled =
            s->applies && (mount_of(u, s) == NULL || !mount_of(u, s)->volume_nocopy);

        sw_strs_add(&c->paths, is_filled ? s->path : "");
        any |= is_filled;
    }
    for (size_t i = 0; any && i < image->n_lower; i++)
        sw_strs_add(&c->layers, image->lower[i]);
    if (c->layers.n == 0 || sw_work_start(&u->slots.work, u->w->o.loop, &ops, &ignored) < 0)
        free_checksums(c);
}

/* ---- which volume a container gets ----------------------------------------------------------- */

static void mount_by_name(struct unit *u, struct worker_slot_volume *s, const char *name)
{
    ctr_mount_by_name(u->ctr, s->path, name);
    s->named = true;
}

/* Return: true if the container now gets another directory. */
static bool choose(struct unit *u, struct worker_slot_volume *s)
{
    const struct local_volume *v = local_volume_find(volumes_of(u), s->name);
    SW_CLEANUP(sw_free_ptr) char *dir = NULL;

    if (!s->applies || v == NULL || v->record->created_ns == s->created_ns)
        return false;
    dir = anonymous_dir(u, s);
    if (!s->named && has_started(u) && access(dir, F_OK) == 0)
        return false; /* it may have written to its own */
    if (!s->named)
        mount_by_name(u, s, s->name);
    s->created_ns = v->record->created_ns;
    return true;
}

void slot_volumes_prepare(struct unit *u, const struct image_config *image)
{
    /* A tag can move while the prepare operation waits. */
    const bool is_listed = strcmp(u->slots.image_id, image->id) == 0 && u->slots.listed;
    char bundle[PATH_MAX];

    if (!is_listed)
        list(u, image);
    if (u->slots.n == 0)
        return;
    ctr_bundle_path(u->ctr, bundle, sizeof(bundle));
    do /* the directory of all bundles is created with the first one */
        *strrchr(bundle, '/') = '\0';
    while (access(bundle, F_OK) < 0 && strchr(bundle, '/') != NULL);
    for (struct worker_slot_volume *s = u->slots.v; s != NULL && s < u->slots.v + u->slots.n; s++) {
        (void)choose(u, s);
        /* If it could not be renamed later, it has its name from the beginning. */
        if (s->applies && !s->named && !has_started(u) &&
            !volumes_can_take_from(volumes_of(u), bundle))
            mount_by_name(u, s, s->name);
    }
    if (is_listed)
        return;
    volume_wait_add(u, unit_info(u).spec);
    start_checksums(u, image);
}

static struct image_config *list_from_record(struct unit *u)
{
    struct image_config *image = ctr_image(u->ctr);

    list(u, image);
    return image;
}

void slot_volumes_adopt(struct unit *u)
{
    struct image_config *image;

    if (u->ctr == NULL || task_status(u->task)->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
        return;
    image = list_from_record(u);
    for (size_t i = 0; has_started(u) && i < u->slots.n; i++)
        (void)choose(u, &u->slots.v[i]);
    volume_wait_add(u, unit_info(u).spec);
    if (image != NULL && (!has_started(u) || slot_volumes_are_pending(u)))
        start_checksums(u, image);
    image_config_free(image);
}

void slot_volumes_update(struct unit *u)
{
    bool changed = false;

    if (u->slots.n == 0 || u->ctr == NULL || !task_holds_resources(u->task))
        return;
    apply_labels(u);
    for (size_t i = 0; task_is_about_to_start(u->task) && i < u->slots.n; i++) {
        if (!choose(u, &u->slots.v[i]))
            continue;
        changed = true;
        warn_of_hidden_files(u, &u->slots.v[i]);
    }
    if (changed && unit_info(u).stage == CTR_PREPARED)
        (void)task_restart(u->task);
}

/* ---- a written volume gets its name ---------------------------------------------------------- */

static void add_label(Swarm__V1__VolumeRecord *r, const char *key, const char *value)
{
    if (label_list_get(r->n_labels, r->labels, key) == NULL)
        label_list_add(&r->n_labels, &r->labels, key, value);
}

/* Return: a record without an identity. Release it with pb_free(). */
static Swarm__V1__VolumeRecord *new_record(const struct unit *u, const struct worker_slot_volume *s)
{
    Swarm__V1__VolumeRecord *r = pb_new(&swarm__v1__volume_record__descriptor);
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const Swarm__V1__Mount *m = mount_of(u, s);

    for (size_t i = 0; m != NULL && i < m->n_volume_labels; i++) {
        if (strcmp(m->volume_labels[i]->key, VOLUME_ANONYMOUS) != 0)
            add_label(r, m->volume_labels[i]->key, m->volume_labels[i]->value);
    }
    for (size_t i = 0; i < t->n_service_labels; i++) {
        if (strcmp(t->service_labels[i]->key, SW_LABEL_STACK) == 0)
            add_label(r, SW_LABEL_STACK, t->service_labels[i]->value);
    }
    if (s->image_files[0] != '\0')
        add_label(r, LABEL_IMAGE_FILES, s->image_files);
    return r;
}

/* @former: of the volume that has the name now, or NULL. Return: release with pb_free(). */
static Swarm__V1__VolumeIdentity *new_identity(const struct unit *u,
                                               const struct worker_slot_volume *s,
                                               const Swarm__V1__VolumeIdentity *former)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    Swarm__V1__VolumeIdentity *identity =
        former != NULL ? pb_clone(former) : pb_new(&swarm__v1__volume_identity__descriptor);

    for (size_t i = 0; i < t->n_volume_claims; i++) {
        const Swarm__V1__VolumeClaim *claim = t->volume_claims[i];

        if (strcmp(claim->name, s->name) != 0)
            continue;
        identity->id = former != NULL ? former->id : claim->id;
        identity->token = claim->token != 0 ? claim->token : identity->token;
        identity->slot = claim->slot;
    }
    /* A token would make the copies of a global service, whose slot is 0, hold each other. */
    while (identity->token == 0 && t->slot != 0 && translate_setting(t, SW_LABEL_FOLLOW_VOLUME))
        sw_random(&identity->token, sizeof(identity->token));
    identity->for_reader = false;
    if (strlen(t->service_name) + strlen(s->target) <= VOLUME_IDENTITY_NAMES_MAX) {
        pb_set_string(&identity->service, t->service_name);
        pb_set_string(&identity->target, s->target);
    }
    return identity;
}

struct running_users {
    const struct ctr_table *table;
    bool any;
};

static void note_user(void *arg, const char *id)
{
    struct running_users *users = arg;
    struct ctr_info info;

    ctr_get_info(ctr_table_find(users->table, id), &info);
    users->any |= info.stage == CTR_STARTING || info.stage == CTR_RUNNING;
}

static bool has_running_user(const struct unit *u, const char *volume)
{
    struct running_users users = { .table = u->w->o.ctr_table };

    (void)ctr_table_volume_users(users.table, volume, note_user, &users);
    return users.any;
}

/* Return: 0 if the data of @u has the name now; otherwise it is still anonymous. */
static int take_name(struct unit *u, const struct worker_slot_volume *s, const char *aside,
                     bool *made_room, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *record = new_record(u, s);
    SW_CLEANUP(sw_free_ptr) char *dir = anonymous_dir(u, s);
    const struct local_volume *v = local_volume_find(volumes_of(u), s->name);

    if (v != NULL && (v->identity == NULL || has_running_user(u, s->name) ||
                      v->identity->imported_ns > (uint64_t)unit_info(u).created_ns))
        return sw_err_set(err, SW_E_CONFLICT, "the volume has other data");
    record->identity = new_identity(u, s, v != NULL ? v->identity : NULL);
    if (v != NULL && volume_set_aside(volumes_of(u), s->name, aside, err) < 0)
        return err->code;
    *made_room = v != NULL;
    return volume_take_named(volumes_of(u), s->name, dir, record, err);
}

static void give_name(struct unit *u, struct worker_slot_volume *s)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *record = new_record(u, s);
    SW_CLEANUP(sw_free_ptr) char *aside = sw_asprintf("%s.other-%.12s", s->name, unit_info(u).id);
    SW_CLEANUP(sw_free_ptr) char *dir = anonymous_dir(u, s);
    const char *name = s->name;
    bool made_room = false;
    struct sw_err err;

    if (take_name(u, s, aside, &made_room, &err) < 0) {
        name = aside;
        if (volume_take_named(volumes_of(u), aside, dir, record, &err) < 0) {
            if (!s->warned)
                log_error("the data of a task is still anonymous volume=%s: %s", s->name, err.msg);
            s->warned = true;
            return;
        }
    }
    mount_by_name(u, s, name);
    volumes_note_task(volumes_of(u), unit_info(u).spec->container,
                      task_assigned(u->task)->service_name);
    if (name == s->name && !made_room)
        return;
    log_warn("a slot has data in two volumes volume=%s other=%s", s->name, aside);
    add_notice(u, sw_asprintf(SW_PROJECT_KEPT_NOTICE "%.100s had data in two volumes. The next "
                                                     "task gets %s, and the other is %s/%s",
                              s->target, s->name, u->w->hostname, aside));
}

void worker_on_slot_volume_written(struct worker *w, uint64_t task, const char *name)
{
    struct unit *u = sw_map_get(&w->by_key, task);

    /* A sandbox that is being created has the former path. */
    if (u == NULL || u->ctr == NULL || u->removing || unit_info(u).stage == CTR_CREATING)
        return;
    for (struct worker_slot_volume *s = u->slots.v; s != NULL && s < u->slots.v + u->slots.n; s++) {
        /* Of two tasks that run, the one that remains keeps the name. */
        if (strcmp(s->name, name) == 0 && s->applies && !s->named && !has_running_user(u, name))
            give_name(u, s);
    }
}

/* ---- the end --------------------------------------------------------------------------------- */

void slot_volumes_end(struct unit *u, const struct sw_strs *written)
{
    for (size_t i = 0; u->ctr != NULL && i < u->slots.n; i++) {
        struct worker_slot_volume *s = &u->slots.v[i];
        SW_CLEANUP(sw_free_ptr) char *dir = anonymous_dir(u, s);
        SW_CLEANUP(sw_free_ptr) char *marker = sw_asprintf("%s/" UNWRITTEN, dir);

        if (!s->applies || s->named)
            continue;
        if (sw_strs_has(written, s->target))
            give_name(u, s);
        else
            (void)mknod(marker, S_IFREG | 0600, 0);
    }
}

/* Release 1.9 did not examine a volume at the end of its task. Its data may be older than that of the named
 * volume, so it does not get the name. */
int slot_volumes_keep(struct unit *u, struct sw_err *err)
{
    if (!u->slots.listed)
        image_config_free(list_from_record(u));
    for (size_t i = 0; i < u->slots.n; i++) {
        const struct worker_slot_volume *s = &u->slots.v[i];
        SW_CLEANUP(sw_free_ptr) char *dir = anonymous_dir(u, s);
        SW_CLEANUP(sw_free_ptr) char *marker = sw_asprintf("%s/" UNWRITTEN, dir);
        SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/_data", dir);

        if (!s->applies || s->named || access(marker, F_OK) == 0 || rmdir(data) == 0 ||
            access(data, F_OK) < 0)
            continue;
        if (volume_take(volumes_of(u), strrchr(dir, '/') + 1, dir, err) < 0)
            return sw_err_wrap(err, "cannot keep the volume at %s", s->target);
    }
    return 0;
}
