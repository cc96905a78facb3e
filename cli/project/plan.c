/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/plan.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/stackfile/compose.h"
#include "common/base/array.h"
#include "common/rules/service/project_files.h"

void project_plan_add(struct project_plan *p, struct project_mount m)
{
    sw_array_grow(p->mounts, p->n_mounts, 1);
    p->mounts[p->n_mounts++] = m;
}

void project_plan_fini(struct project_plan *p)
{
    for (size_t i = 0; i < p->n_mounts; i++)
        sw_free(p->mounts[i].path);
    sw_free(p->mounts);
    strv_fini(&p->volumes);
    strv_fini(&p->writable);
    strv_fini(&p->written);
    strv_fini(&p->files_only);
    strv_fini(&p->omitted);
    strv_fini(&p->imported);
    strv_fini(&p->copied);
    strv_fini(&p->uploads);
    strv_fini(&p->notes);
}

bool project_plan_mounts(const struct project_plan *p, const char *path)
{
    for (size_t i = 0; i < p->n_mounts; i++) {
        if (project_below(p->mounts[i].path, path) != NULL)
            return true;
    }
    return false;
}

char *project_target_below(const json_t *outer, const json_t *inner)
{
    SW_CLEANUP(sw_free_ptr) char *dir = project_join("/", js_str(outer, "Target"));
    SW_CLEANUP(sw_free_ptr) char *path = project_join("/", js_str(inner, "Target"));
    const char *rest = project_below(dir, path);

    return rest != NULL ? cli_strdup(rest) : NULL;
}

/* ---- bind mounts that are kept --------------------------------------------------------------- */

/* Return: the mount of @service with the target of @m, or else one with its source; or NULL. */
static const json_t *matching_mount(const json_t *service, const struct project_mount *m)
{
    const json_t *old, *same_source = NULL;
    size_t i;

    json_array_foreach(js_get(service, "Spec." PROJECT_MOUNTS), i, old)
    {
        SW_CLEANUP(sw_free_ptr) char *rest = project_target_below(old, m->mount);

        if (rest != NULL && *rest == '\0')
            return old;
        if (strcmp(js_str(old, "Source"), js_str(m->mount, "Source")) == 0)
            same_source = old;
    }
    return same_source;
}

static bool is_bind(const json_t *mount)
{
    return strcmp(js_str(mount, "Type"), "bind") == 0;
}

/* Return: the mount that @m replaces; or NULL. If its service was renamed, that is a bind mount of
 * an omitted service, which may have been deployed from another directory. */
static const json_t *deployed_mount(const struct project_plan *p, const json_t *deployed,
                                    const struct project_mount *m)
{
    const json_t *old = matching_mount(json_object_get(deployed, js_str(m->spec, "Name")), m);
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(p->dir, m->path);
    SW_CLEANUP(sw_free_ptr) char *suffix = project_join("/", relative);

    for (size_t i = 0; old == NULL && i < p->omitted.n; i++) {
        const json_t *other = matching_mount(json_object_get(deployed, p->omitted.v[i]), m);

        if (is_bind(other) && !js_bool(other, "ReadOnly") &&
            (strcmp(suffix, "/") == 0 || text_suffix(js_str(other, "Source"), suffix)))
            old = other;
    }
    return old;
}

/* True if the service of @m has had its path in a volume, at another target. */
static bool has_moved(const struct project_plan *p, const json_t *deployed,
                      const struct project_mount *m)
{
    const json_t *old;
    size_t i;

    json_array_foreach(
        js_get(json_object_get(deployed, js_str(m->spec, "Name")), "Spec." PROJECT_MOUNTS), i, old)
    {
        const json_t *label =
            json_object_get(js_get(old, "VolumeOptions.Labels"), SW_LABEL_PROJECT_PATH);
        SW_CLEANUP(sw_free_ptr) char *path = project_join(p->dir, js_text(label));

        if (label != nullptr && strcmp(path, m->path) == 0)
            return true;
    }
    return false;
}

/* Return: the source on the nodes if @m stays a bind mount, for sw_free(); otherwise NULL. */
static char *kept_source(const struct project_plan *p, const json_t *deployed,
                         const struct project_mount *m)
{
    const json_t *old = deployed_mount(p, deployed, m);

    /* If it was deployed from this directory, the file may name another source by now. */
    if (is_bind(old))
        return cli_strdup(js_str(
            project_below(p->dir, js_str(old, "Source")) != NULL ? m->mount : old, "Source"));
    if (old != NULL || has_moved(p, deployed, m))
        return NULL;
    /* A new mount must see what the others have written. */
    for (size_t i = 0; i < p->n_mounts; i++) {
        const char *rest = project_below(p->mounts[i].path, m->path);
        const json_t *other = rest != NULL ? deployed_mount(p, deployed, &p->mounts[i]) : NULL;

        if (is_bind(other) && !js_bool(other, "ReadOnly"))
            return project_join(js_str(other, "Source"), rest);
    }
    return NULL;
}

static void keep_bind_mounts(struct project_plan *p, const json_t *deployed)
{
    SW_CLEANUP(sw_free_ptr) char **sources = cli_alloc((p->n_mounts + 1) * sizeof(*sources));
    size_t n = 0;

    for (size_t i = 0; i < p->n_mounts; i++)
        sources[i] = kept_source(p, deployed, &p->mounts[i]);
    for (size_t i = 0; i < p->n_mounts; i++) {
        struct project_mount m = p->mounts[i];
        SW_CLEANUP(sw_free_ptr) char *source = sources[i];
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(p->dir, m.path);

        if (source == NULL) {
            p->mounts[n++] = m;
            continue;
        }
        js_set_str(m.mount, "Source", source);
        strv_take(&p->notes,
                  cli_printf("%s: not sent; service %s keeps the bind mount of %s on its node",
                             relative, js_str(m.spec, "Name"), source));
        if (!js_bool(m.mount, "ReadOnly"))
            sw_strs_insert(&p->writable, m.path);
        sw_free(m.path);
    }
    p->n_mounts = n;
}

/* A backup service that mounts the parent of a database's bind mount would copy nothing.
 * So far, p->writable has only the bind mounts. */
static void note_binds_below(struct project_plan *p, const struct project_mount *m)
{
    SW_CLEANUP(sw_free_ptr) char *outer = project_relative(p->dir, m->path);

    for (size_t i = 0; i < p->writable.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *inner = project_relative(p->dir, p->writable.v[i]);

        if (project_below(m->path, p->writable.v[i]) != NULL)
            strv_take(
                &p->notes,
                cli_printf("%s: in service %s, it lacks the data of the bind mount %s, unless "
                           "that service mounts that path too",
                           outer, js_str(m->spec, "Name"), inner));
    }
}

/* ---- volumes --------------------------------------------------------------------------------- */

static bool overlaps_writable_mount(const struct project_plan *p, const char *path)
{
    for (const struct project_mount *m = p->mounts; m < p->mounts + p->n_mounts; m++) {
        if (!js_bool(m->mount, "ReadOnly") &&
            (project_below(m->path, path) != NULL || project_below(path, m->path) != NULL))
            return true;
    }
    return false;
}

static void add_written(struct project_plan *p, const char *relative, struct strv *existing)
{
    SW_CLEANUP(sw_free_ptr) char *path = project_join(p->dir, relative);

    sw_strs_insert(&p->written, path);
    sw_strs_insert(existing, path);
}

/* Finds the paths of the volumes that must stay in use. The other deployed ones are @read_only: they have no data
 * and no new task writes to them, but an old task may do so when it stops. */
static void find_existing(struct project_plan *p, json_t *deployed, const json_t *copies,
                          struct strv *existing, struct strv *read_only)
{
    json_auto_t *has_data = json_object();
    const json_t *service, *each;
    const char *name;
    size_t i;

    for (i = 0; i < p->imported.n; i++) {
        sw_strs_insert(&p->written, p->imported.v[i]);
        sw_strs_insert(existing, p->imported.v[i]);
    }
    for (i = 0; i < p->copied.n; i++) {
        sw_strs_insert(&p->written, p->copied.v[i]);
        sw_strs_insert(existing, p->copied.v[i]);
    }
    json_array_foreach(copies, i, each)
    {
        SW_CLEANUP(sw_free_ptr)
        char *relative = project_volume_path(p->stack, js_str(each, "Name"));

        if (!json_is_true(json_object_get(has_data, js_str(each, "Name"))))
            json_object_set(has_data, js_str(each, "Name"), json_boolean(!js_bool(each, "NoData")));
        if (relative != NULL && !js_bool(each, "NoData"))
            add_written(p, relative, existing);
    }
    json_object_foreach(deployed, name, service)
    {
        json_array_foreach(js_get(service, "Spec." PROJECT_MOUNTS), i, each)
        {
            const json_t *label =
                json_object_get(js_get(each, "VolumeOptions.Labels"), SW_LABEL_PROJECT_PATH);
            SW_CLEANUP(sw_free_ptr) char *path = project_join(p->dir, js_text(label));
            const json_t *written = json_object_get(has_data, js_str(each, "Source"));

            if (label == NULL || *js_str(each, "Source") == '\0')
                continue;
            if (written != NULL ? json_is_true(written) : !js_bool(each, "ReadOnly"))
                add_written(p, js_text(label), existing);
            else if (overlaps_writable_mount(p, path) ||
                     (strv_has(&p->omitted, name) && !js_bool(each, "ReadOnly")))
                sw_strs_insert(existing, path);
            else
                sw_strs_insert(read_only, path);
        }
    }
}

/* The volume of ".." cannot have "./data": its Subpath would contain the name of the project's
 * directory, which differs between clones. */
static bool can_contain(const struct project_plan *p, const char *volume, const char *path)
{
    const char *rest = project_below(volume, path);
    SW_CLEANUP(sw_free_ptr) char *child = NULL;

    if (rest == NULL || *rest == '\0')
        return rest != NULL;
    child = cli_strndup(path, (size_t)(rest + 1 - path) + strcspn(rest + 1, "/"));
    return project_below(child, p->dir) == NULL;
}

/* Return: the path of the named volume for @path, borrowed; NULL if nothing can write there. */
static const char *choose_volume(const struct project_plan *p, const struct strv *existing,
                                 const char *path)
{
    const char *volume = project_nearest(existing, path);

    if (volume != NULL && can_contain(p, volume, path))
        return volume;
    volume = volume != NULL ? path : NULL;
    for (size_t i = 0; i < p->n_mounts; i++) {
        const char *outer = p->mounts[i].path;

        if (js_bool(p->mounts[i].mount, "ReadOnly") || project_below(outer, path) == NULL)
            continue;
        if (!can_contain(p, outer, path))
            outer = path;
        /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): path is never NULL */
        if (volume == NULL || strlen(outer) < strlen(volume))
            volume = outer;
    }
    return volume;
}

/* Whether a mount of the file, other than @outer, covers the target of @nested. */
static bool is_covered(const struct project_mount *outer, const json_t *nested)
{
    const json_t *other;
    size_t i;

    json_array_foreach(js_get(outer->spec, PROJECT_MOUNTS), i, other)
    {
        SW_CLEANUP(sw_free_ptr) char *inside = project_target_below(outer->mount, other);
        SW_CLEANUP(sw_free_ptr) char *above = project_target_below(other, nested);

        if (other != outer->mount && inside != NULL && above != NULL)
            return true;
    }
    return false;
}

static void add_nested(struct project_plan *p, const struct strv *paths, struct project_mount outer)
{
    json_auto_t *added = json_array();

    for (size_t i = 0; i < paths->n; i++) {
        const char *rest = project_below(outer.path, paths->v[i]);
        SW_CLEANUP(sw_free_ptr) char *target = NULL;
        json_auto_t *nested = NULL;

        if (rest == NULL || *rest == '\0')
            continue;
        target = project_join(js_str(outer.mount, "Target"), rest);
        nested = json_deep_copy(outer.mount);
        js_set_str(nested, "Target", target);
        if (is_covered(&outer, nested))
            continue;
        json_array_append(added, nested);
        project_plan_add(
            p, (struct project_mount){ outer.spec, nested, outer.place, cli_strdup(paths->v[i]) });
    }
    json_array_extend(js_get(outer.spec, PROJECT_MOUNTS), added);
}

static void rewrite(const struct project_plan *p, const struct project_mount *m)
{
    const char *volume = project_nearest(&p->volumes, m->path);
    const char *root = volume != NULL ? volume : m->path;
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(p->dir, root);
    SW_CLEANUP(sw_free_ptr) char *name = project_volume_name(p->stack, relative);
    SW_CLEANUP(sw_free_ptr)
    char *subpath = project_join(SW_PROJECT_ROOT, project_below(root, m->path));
    json_t *labels = js_obj(m->mount, "VolumeOptions.Labels");

    js_set_str(m->mount, "Type", "volume");
    js_del(m->mount, "Source");
    js_del(m->mount, "BindOptions");
    js_del(m->mount, "Consistency");
    if (volume != NULL)
        js_set_str(m->mount, "Source", name);
    js_set_bool(m->mount, "VolumeOptions.NoCopy", true);
    js_set_str(m->mount, "VolumeOptions.Subpath", subpath);
    js_put(labels, STACK_LABEL, p->stack);
    js_put(labels, SW_LABEL_PROJECT_PATH, relative);
}

/* A volume that has only become read-only gets the same files and placement as a mount without a volume. */
static void classify_volume(struct project_plan *p, const struct strv *existing, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(p->dir, path);

    if (project_nearest(existing, path) != NULL || overlaps_writable_mount(p, path))
        strv_add(&p->writable, path);
    else
        strv_take(&p->files_only, project_volume_name(p->stack, relative));
}

void project_plan_apply(struct project_plan *p, json_t *deployed, const json_t *copies)
{
    SW_CLEANUP(strv_fini) struct strv existing = { 0 };
    SW_CLEANUP(strv_fini) struct strv candidates = { 0 };
    SW_CLEANUP(strv_fini) struct strv nested = { 0 };

    keep_bind_mounts(p, deployed);
    for (size_t i = 0; i < p->n_mounts; i++)
        note_binds_below(p, &p->mounts[i]);
    find_existing(p, deployed, copies, &existing, &candidates);
    for (size_t i = 0; i < existing.n; i++) {
        strv_add(&p->volumes, existing.v[i]);
        sw_strs_insert(&candidates, existing.v[i]);
    }
    for (size_t i = 0; i < p->n_mounts; i++) {
        const char *volume = choose_volume(p, &candidates, p->mounts[i].path);

        if (volume != NULL)
            sw_strs_insert(&p->volumes, volume);
    }
    for (size_t i = 0; i < p->volumes.n; i++)
        classify_volume(p, &existing, p->volumes.v[i]);
    for (size_t i = 0; i < p->volumes.n; i++)
        strv_add(&nested, p->volumes.v[i]);
    for (size_t i = 0; i < p->uploads.n; i++) {
        if (!strv_has(&nested, p->uploads.v[i]))
            strv_add(&nested, p->uploads.v[i]);
    }
    for (size_t i = 0, n = p->n_mounts; i < n; i++)
        add_nested(p, &nested, p->mounts[i]);
    for (size_t i = 0; i < p->n_mounts; i++)
        rewrite(p, &p->mounts[i]);
}
