/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/sources.h"

#include "agent/api/backup/mounts.h"
#include "agent/api/volume/users.h"
#include "agent/volume/copy/local.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/json/codec.h"
#include "common/rules/service/backup_mount.h"

struct sources *sources_new(const struct node_backup *b)
{
    struct sources *s = sw_calloc(1, sizeof(*s));

    s->refs = 1;
    s->volumes_dir = sw_strdup(b->volumes_dir);
    return s;
}

struct sources *sources_ref(struct sources *s)
{
    s->refs++;
    return s;
}

void sources_unref(struct sources *s)
{
    if (s == NULL || --s->refs > 0)
        return;
    for (size_t i = 0; i < s->n; i++) {
        sw_free(s->v[i].name);
        sw_free(s->v[i].path);
        sw_free(s->v[i].own_disk);
        sw_free(s->v[i].driver);
        pb_free(s->v[i].annotations);
        bind_root_free(s->v[i].bind);
        archive_command_free(s->v[i].archive);
        sw_free(s->v[i].archive_problem);
    }
    sw_free(s->v);
    sw_free(s->ways);
    sw_free(s->volumes_dir);
    sw_free(s);
}

/* @path: returned. */
static int find(const struct agent_api *a, const struct writers *all, const char *name, char **path,
                struct volume_info *info, struct sw_err *err)
{
    const struct volume *v = volume_find(a->volumes, name, VOLUME_FOR_FILES);

    if (v == NULL && sw_backup_is_bind(name)) {
        *info = (struct volume_info){ .driver = "local" };
        return backup_mount_source(a, all, name, path, err);
    }
    if (volume_find_files(a, name, path, err) < 0)
        return err->code;
    if (v == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "volume %s is anonymous", name);
    *info = v->driver->describe(v);
    return volume_check_not_discarded(a->volumes, name, err);
}

static void note_running_writers(struct way_group *g, const struct writers *all, const char *name)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    sw_strs_add(&names, name);
    for (size_t i = 0; i < all->n; i++) {
        if ((all->v[i].running || all->v[i].should_run) && writer_has_any(&all->v[i], &names)) {
            g->has_writer = true;
            g->has_after_command |= writer_label(&all->v[i], SW_LABEL_BACKUP_AFTER) != NULL;
        }
    }
}

/* Return: NULL unless @name is a bind mount. */
static struct bind_root *find_bind_root(const struct agent_api *a, const struct writers *all,
                                        const char *name, const char *path)
{
    struct bind_root *root;

    if (!sw_backup_is_bind(name) || volume_find(a->volumes, name, VOLUME_FOR_FILES) != NULL)
        return NULL;
    root = bind_root_new(path, a->state_dir);
    for (size_t i = 0; i < all->n; i++) {
        const struct backup_mount *m = backup_mounts_find(&all->v[i].mounts, name);

        if (m != NULL && all->v[i].running)
            bind_root_add_user(root, all->v[i].pid, m->target);
    }
    return root;
}

int sources_add(struct sources *s, const struct agent_api *a, const struct writers *all,
                const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct volume_info info = { 0 };
    struct source *source;
    bool live;

    if (find(a, all, name, &path, &info, err) < 0)
        return err->code;
    live = writers_mode(all, name, info.labels, info.n_labels) == SW_BACKUP_LIVE;
    sw_array_grow(s->v, s->n, 1);
    sw_array_grow(s->ways, s->n, 1);
    source = &s->v[s->n];
    *source = (struct source){ .name = sw_strdup(name),
                               .path = sw_steal(path),
                               .own_disk = volume_own_disk(a->volumes, name),
                               .driver = sw_strdup(info.driver),
                               .annotations = pb_new(&swarm__v1__annotations__descriptor),
                               .mount_id = info.mount_id };
    for (size_t i = 0; i < info.n_labels; i++)
        pb_add(&source->annotations->n_labels, &source->annotations->labels,
               pb_clone(info.labels[i]));
    source->bind = find_bind_root(a, all, name, source->path);
    if (!live)
        source->archive = archive_command_find(all, name, &source->archive_problem);
    s->ways[s->n++] = (struct way_volume){ .live = live,
                                           .replicated = info.may_freeze,
                                           .has_archive = source->archive != NULL,
                                           .has_own_disk = source->own_disk != NULL };
    s->group.must_copy |= info.unmount_due;
    if (!live)
        note_running_writers(&s->group, all, name);
    return 0;
}

void sources_choose(struct sources *s)
{
    s->group.usable_bytes = local_copy_usable_bytes(s->volumes_dir);
    for (size_t i = 0; i < s->n; i++) {
        const char *own_disk = s->v[i].own_disk;
        struct way_volume *w = &s->ways[i];

        w->can_clone =
            !w->replicated && !w->live &&
            local_copy_can_clone(s->v[i].path, own_disk != NULL ? own_disk : s->volumes_dir);
        w->own_usable_bytes = own_disk != NULL ? local_copy_usable_bytes(own_disk) : 0;
    }
    ways_choose(&s->group, s->ways, s->n);
}
