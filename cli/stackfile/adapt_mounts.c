/* SPDX-License-Identifier: Apache-2.0
 * adapt_mounts.c - the keys volumes, volumes_from and tmpfs of a project. */
#include <ctype.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/stackfile/adapt_priv.h"
#include "common/base/path.h"

static const struct refused_key bind_keys[] = {
    { "recursive", "enabled", "a stack's bind mounts are always recursive" },
    { NULL, NULL, NULL },
};

static bool has_type(const struct yn *mount, const char *type)
{
    return strcmp(yn_text(yn_get(mount, "type")), type) == 0;
}

static int adapt_mount(const struct adapter *a, struct yn *mount)
{
    struct yn *size = yn_at(mount, "tmpfs.size");

    if (has_type(mount, "image"))
        return yn_fail(mount, a->err,
                       "not supported in a cluster: a service cannot mount an image");
    if (size != NULL)
        yn_type_scalar(size);
    if (!has_type(mount, "bind"))
        yn_del(mount, "bind"); /* left by "name:/path:z" */
    if (!has_type(mount, "volume"))
        yn_del(mount, "volume");
    adapt_refuse(a, yn_get(mount, "bind"), bind_keys);
    return 0;
}

/* The tmpfs of a task belongs to root. That matters only if a mode keeps other users out. */
static int check_tmpfs(const struct adapter *a, const struct yn *list)
{
    for (size_t i = 0; i < yn_count(list); i++) {
        const char *text = yn_text(list->items[i].value);
        const char *mode = strstr(text, "mode=");

        if (mode != NULL && mode[strcspn(mode, ",") - 1] != '7' &&
            (strstr(text, "uid=") != NULL || strstr(text, "gid=") != NULL))
            return yn_fail(list->items[i].value, a->err,
                           "not supported in a cluster: uid and gid of a tmpfs; use mode=1777");
    }
    return 0;
}

/* Only a named volume can be shared. */
static int name_volume(const struct adapter *a, const char *service, struct yn *mount)
{
    SW_CLEANUP(sw_free_ptr)
    char *key = cli_printf("%s%s", service, yn_text(yn_get(mount, "target")));
    struct yn *declared = yn_get(a->root, "volumes");

    if (!has_type(mount, "volume") || *yn_text(yn_get(mount, "source")) != '\0')
        return 0;
    for (char *p = key; *p != '\0'; p++)
        *p = isalnum((unsigned char)*p) ? *p : '-';
    if (yn_get(declared, key) != NULL)
        return yn_fail(mount, a->err, "volumes_from shares this volume, so it needs a name");
    yn_set(declared, key, yn_new(YN_MAP, mount));
    yn_set(mount, "source", yn_string(key, mount));
    return 0;
}

static void inherit_mount(struct yn *service, const struct yn *mount, bool read_only)
{
    struct yn *own = yn_ensure(service, "volumes", YN_SEQ);
    struct yn *copy;

    for (size_t i = 0; i < own->n; i++) {
        if (strcmp(yn_text(yn_get(own->items[i].value, "target")),
                   yn_text(yn_get(mount, "target"))) == 0)
            return;
    }
    copy = yn_copy(mount);
    if (read_only)
        yn_set(copy, "read_only", yn_bool(true, mount));
    yn_append(own, copy);
}

/* The service's own mounts take precedence, and then those of later entries. */
static int apply_volumes_from(const struct adapter *a, struct yn *service)
{
    SW_CLEANUP(yn_free_ptr) struct yn *list = yn_take(service, "volumes_from");

    for (size_t i = yn_count(list); i-- > 0;) {
        const struct yn *entry = list->items[i].value;
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *mode = text_cut(yn_text(entry), ':', &name);
        const struct yn *mounts;

        if (apply_volumes_from(a, yn_get(a->services, name)) < 0)
            return a->err->code;
        mounts = yn_get(yn_get(a->services, name), "volumes");
        if (yn_count(mounts) == 0)
            return yn_fail(entry, a->err,
                           "not supported in a cluster: only what a service of the project lists "
                           "under volumes can be shared");
        for (size_t k = 0; k < yn_count(mounts); k++) {
            if (name_volume(a, name, mounts->items[k].value) < 0)
                return a->err->code;
            if (!has_type(mounts->items[k].value, "tmpfs"))
                inherit_mount(service, mounts->items[k].value,
                              mode != NULL && strcmp(mode, "ro") == 0);
        }
    }
    return 0;
}

void adapt_mounts(const struct adapter *a)
{
    for (size_t i = 0; i < a->services->n; i++) {
        struct yn *service = a->services->items[i].value;
        const struct yn *mounts;

        adapt_collect(a, apply_volumes_from(a, service));
        adapt_collect(a, check_tmpfs(a, yn_get(service, "tmpfs")));
        mounts = yn_get(service, "volumes");
        for (size_t k = 0; k < yn_count(mounts); k++)
            adapt_collect(a, adapt_mount(a, mounts->items[k].value));
    }
}

static bool is_relative(const struct yn *source, const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_path_clean(yn_text(source));
    size_t len = strlen(dir);

    /* With a project in "/", every path of the nodes would be inside it. */
    return (source != NULL && source->was_relative) ||
           (len > 1 && text_prefix(path, dir) && (path[len] == '/' || path[len] == '\0'));
}

/* A declared volume can stand for a directory too. */
static bool is_bound_to_project(const struct compose *c, const struct yn *mount, const char *dir)
{
    const struct yn *options =
        yn_get(yn_get(yn_get(c->root, "volumes"), yn_text(yn_get(mount, "source"))), "driver_opts");
    const struct yn *device = yn_get(options, "device");

    return has_type(mount, "volume") && strstr(yn_text(yn_get(options, "o")), "bind") != NULL &&
           (*yn_text(device) == '.' || is_relative(device, dir));
}

json_t *adapt_relative_mounts(const struct compose *c, const char *stack, const char *dir)
{
    const struct yn *services = yn_get(c->root, "services");
    json_t *all = json_object();

    for (size_t i = 0; i < yn_count(services); i++) {
        SW_CLEANUP(sw_free_ptr) char *name = compose_scope(stack, services->items[i].key);
        const struct yn *mounts = yn_get(services->items[i].value, "volumes");

        for (size_t k = 0; k < yn_count(mounts); k++) {
            const struct yn *mount = mounts->items[k].value;
            SW_CLEANUP(sw_free_ptr) char *place = cli_printf("%s:%u", mount->file, mount->line);

            if ((has_type(mount, "bind") && is_relative(yn_get(mount, "source"), dir)) ||
                is_bound_to_project(c, mount, dir))
                js_put(js_obj(all, name), yn_text(yn_get(mount, "target")), place);
        }
    }
    return all;
}
