/* SPDX-License-Identifier: Apache-2.0
 * edits.c - translates the "containerEdits" of CDI devices into the types of agent/sandbox.
 *
 * A later device node or mount replaces an earlier one with the same path in the container. */
#include <string.h>
#include <sys/mount.h>

#include "agent/container/cdi/priv.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define ENTRIES_MAX 1024 /* device nodes, mounts or hooks of one container */

static int invalid(const char *member, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "invalid value of %s", member);
}

static int unsupported(const char *what, const char *name, struct sw_err *err)
{
    return sw_err_set(err, SW_E_UNSUPPORTED, "%s %s is not supported by swarmd", what, name);
}

/* ---- members ---- */

static bool is_absent(const json_t *v)
{
    return v == NULL || json_is_null(v);
}

/* @block: owned. Return: @block. */
static void *keep(struct cdi_edits *e, void *block)
{
    sw_strs_take(&e->owned, block);
    return block;
}

/* Leaves *@out unchanged if the member is absent or empty. */
static int read_text(struct cdi_edits *e, const json_t *o, const char *member, const char **out,
                     struct sw_err *err)
{
    const json_t *v = json_object_get(o, member);

    if (!is_absent(v) && !json_is_string(v))
        return invalid(member, err);
    if (json_string_length(v) == 0)
        return 0;
    *out = keep(e, sw_strdup(json_string_value(v)));
    return 0;
}

static int read_path(struct cdi_edits *e, const json_t *o, const char *member, const char **out,
                     struct sw_err *err)
{
    int r = read_text(e, o, member, out, err);

    if (r < 0)
        return r;
    return *out != NULL && (*out)[0] == '/' ? 0 : invalid(member, err);
}

/* In a YAML file, numbers arrive as strings, and a mode may be octal. */
static bool to_number(const json_t *v, uint32_t *out)
{
    const char *text = json_string_value(v);
    int64_t n = json_is_integer(v) ? json_integer_value(v) : -1;

    if (text != NULL) {
        const bool is_octal = strncmp(text, "0o", 2) == 0;

        text += is_octal ? 2 : 0;
        if (is_octal && *text == '\0')
            n = 0;
        else if (sw_int_scan(&text, is_octal ? 8 : 0, &n) < 0 || *text != '\0')
            return false;
    }
    *out = (uint32_t)n;
    return n >= 0 && n <= UINT32_MAX;
}

/* @given: may be NULL. */
static int read_number(const json_t *o, const char *member, uint32_t *out, bool *given,
                       struct sw_err *err)
{
    const json_t *v = json_object_get(o, member);

    if (given != NULL)
        *given = !is_absent(v);
    return is_absent(v) || to_number(v, out) ? 0 : invalid(member, err);
}

/* @out: a NULL-terminated list. */
static int read_texts(struct cdi_edits *e, const json_t *o, const char *member,
                      const char *const **out, struct sw_err *err)
{
    const json_t *v = json_object_get(o, member);
    const char **list = keep(e, sw_calloc(json_array_size(v) + 1, sizeof(*list)));

    if (!is_absent(v) && !json_is_array(v))
        return invalid(member, err);
    for (size_t i = 0; i < json_array_size(v); i++) {
        const char *text = json_string_value(json_array_get(v, i));

        if (text == NULL)
            return invalid(member, err);
        list[i] = keep(e, sw_strdup(text));
    }
    *out = list;
    return 0;
}

static int check_room(size_t n, struct sw_err *err)
{
    return n < ENTRIES_MAX
               ? 0
               : sw_err_set(err, SW_E_INVALID, "more than %d edits of one kind", ENTRIES_MAX);
}

/* ---- the kinds of edit ---- */

static int add_variable(struct cdi_edits *e, const json_t *v, struct sw_err *err)
{
    const char *text = json_string_value(v);

    if (text == NULL || text[0] == '=' || strchr(text, '=') == NULL)
        return invalid("env", err);
    sw_strs_add(&e->env, text);
    return 0;
}

static int add_group(struct cdi_edits *e, const json_t *v, struct sw_err *err)
{
    uint32_t gid;

    if (!to_number(v, &gid))
        return invalid("additionalGids", err);
    if (gid != 0) /* the specification says to ignore root's group */
        sw_strs_take(&e->groups, sw_asprintf("%u", gid));
    return 0;
}

/* "type", "major" and "minor" describe the host's node, so they are taken from that node. */
static int add_device(struct cdi_edits *e, const json_t *o, struct sw_err *err)
{
    struct container_device d = { 0 };

    if (read_path(e, o, "path", &d.target, err) < 0)
        return err->code;
    d.source = d.target;
    if (read_path(e, o, "hostPath", &d.source, err) < 0 ||
        read_text(e, o, "permissions", &d.permissions, err) < 0 ||
        read_number(o, "fileMode", &d.mode, NULL, err) < 0 ||
        read_number(o, "uid", &d.uid, &d.uid_set, err) < 0 ||
        read_number(o, "gid", &d.gid, &d.gid_set, err) < 0)
        return err->code;
    for (size_t i = 0; i < e->n_devices; i++) {
        if (strcmp(e->devices[i].target, d.target) == 0) {
            e->devices[i] = d;
            return 0;
        }
    }
    if (check_room(e->n_devices, err) < 0)
        return err->code;
    sw_array_grow(e->devices, e->n_devices, 1);
    e->devices[e->n_devices++] = d;
    return 0;
}

static int read_bind_option(struct container_mount *m, const char *option, struct sw_err *err)
{
    static const char *const defaults[] = { "rw", "suid", "dev", "exec", "rbind" };
    static const char *const propagations[] = { "private", "rprivate", "shared",
                                                "rshared", "slave",    "rslave" };

    for (size_t i = 0; i < SW_ARRAY_LEN(defaults); i++)
        if (strcmp(option, defaults[i]) == 0)
            return 0;
    for (size_t i = 0; i < SW_ARRAY_LEN(propagations); i++) {
        if (strcmp(option, propagations[i]) == 0) {
            m->propagation = propagations[i];
            return 0;
        }
    }
    if (strcmp(option, "ro") == 0)
        m->read_only = true;
    else if (strcmp(option, "bind") == 0)
        m->non_recursive = true;
    else if (strcmp(option, "nosuid") == 0)
        m->attrs |= MOUNT_ATTR_NOSUID;
    else if (strcmp(option, "nodev") == 0)
        m->attrs |= MOUNT_ATTR_NODEV;
    else if (strcmp(option, "noexec") == 0)
        m->attrs |= MOUNT_ATTR_NOEXEC;
    else
        return unsupported("mount option", option, err);
    return 0;
}

static int add_mount(struct cdi_edits *e, const json_t *o, struct sw_err *err)
{
    struct container_mount m = { .type = CONTAINER_MOUNT_BIND };
    const char *const *options = NULL;
    const char *type = "bind";

    if (read_text(e, o, "type", &type, err) < 0)
        return err->code;
    if (strcmp(type, "bind") != 0 && strcmp(type, "none") != 0)
        return unsupported("mount type", type, err);
    if (read_path(e, o, "hostPath", &m.source, err) < 0 ||
        read_path(e, o, "containerPath", &m.target, err) < 0 ||
        read_texts(e, o, "options", &options, err) < 0)
        return err->code;
    for (; options != NULL && *options != NULL; options++)
        if (read_bind_option(&m, *options, err) < 0)
            return err->code;
    for (size_t i = 0; i < e->n_mounts; i++) {
        if (strcmp(e->mounts[i].target, m.target) == 0) {
            e->mounts[i] = m;
            return 0;
        }
    }
    if (check_room(e->n_mounts, err) < 0)
        return err->code;
    sw_array_grow(e->mounts, e->n_mounts, 1);
    e->mounts[e->n_mounts++] = m;
    return 0;
}

static int add_hook(struct cdi_edits *e, const json_t *o, struct sw_err *err)
{
    struct container_hook h = { 0 };
    const char *name = "without a name";
    uint32_t timeout_s = 0;

    if (read_text(e, o, "hookName", &name, err) < 0)
        return err->code;
    if (strcmp(name, "createContainer") != 0)
        return unsupported("hook", name, err);
    if (read_path(e, o, "path", &h.path, err) < 0 || read_texts(e, o, "args", &h.argv, err) < 0 ||
        read_texts(e, o, "env", &h.env, err) < 0 ||
        read_number(o, "timeout", &timeout_s, NULL, err) < 0)
        return err->code;
    h.timeout_s = timeout_s;
    if (check_room(e->n_hooks, err) < 0)
        return err->code;
    sw_array_grow(e->hooks, e->n_hooks, 1);
    e->hooks[e->n_hooks++] = h;
    return 0;
}

static int add_list(struct cdi_edits *e, const char *member, const json_t *list, struct sw_err *err)
{
    static const struct {
        const char *member;
        int (*add)(struct cdi_edits *e, const json_t *v, struct sw_err *err);
    } kinds[] = { { "env", add_variable },
                  { "additionalGids", add_group },
                  { "deviceNodes", add_device },
                  { "mounts", add_mount },
                  { "hooks", add_hook } };

    for (size_t k = 0; k < SW_ARRAY_LEN(kinds); k++) {
        if (strcmp(kinds[k].member, member) != 0)
            continue;
        if (!json_is_array(list))
            return invalid(member, err);
        for (size_t i = 0; i < json_array_size(list); i++)
            if (kinds[k].add(e, json_array_get(list, i), err) < 0)
                return err->code;
        return 0;
    }
    return unsupported("the edit", member, err);
}

/* @owner: a file or a device. */
static int add_edits(struct cdi_edits *e, const json_t *owner, struct sw_err *err)
{
    json_t *edits = json_object_get(owner, "containerEdits");
    const char *member;
    const json_t *list;

    if (!is_absent(edits) && !json_is_object(edits))
        return invalid("containerEdits", err);
    json_object_foreach(edits, member, list)
    {
        if (!is_absent(list) && add_list(e, member, list, err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- the requested devices ---- */

/* Whether one of the first @n devices has the same @member ("file" or "device") as @entry. */
static bool came_earlier(const struct cdi_registry *r, char *const *names, size_t n,
                         const json_t *entry, const char *member)
{
    for (size_t i = 0; i < n; i++)
        if (json_object_get(json_object_get(r->devices, names[i]), member) ==
            json_object_get(entry, member))
            return true;
    return false;
}

int cdi_resolve(const struct cdi_registry *r, char *const *names, size_t n, struct cdi_edits *out,
                struct sw_err *err)
{
    static const char *const owners[] = { "file", "device" };

    for (size_t i = 0; i < n; i++) {
        const json_t *entry = json_object_get(r->devices, names[i]);

        if (json_object_get(entry, "device") == NULL) {
            (void)sw_err_set(err, SW_E_INVALID,
                             "CDI device injection failed: unresolvable CDI devices %s", names[i]);
            return cdi_explain_missing(r, err);
        }
        for (size_t k = 0; k < SW_ARRAY_LEN(owners); k++)
            if (!came_earlier(r, names, i, entry, owners[k]) &&
                add_edits(out, json_object_get(entry, owners[k]), err) < 0)
                return sw_err_wrap(err, "CDI device %s in %s", names[i],
                                   json_string_value(json_object_get(entry, "path")));
    }
    return 0;
}

void cdi_device_nodes(const struct cdi_registry *r, const char *name, struct sw_strs *out)
{
    const json_t *device = json_object_get(json_object_get(r->devices, name), "device");
    const json_t *nodes = json_object_get(json_object_get(device, "containerEdits"), "deviceNodes");

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *path = json_object_get(json_array_get(nodes, i), "hostPath");

        if (json_string_length(path) == 0)
            path = json_object_get(json_array_get(nodes, i), "path");
        if (json_is_string(path))
            sw_strs_add(out, json_string_value(path));
    }
}

void cdi_edits_fini(struct cdi_edits *e)
{
    sw_strs_fini(&e->env);
    sw_strs_fini(&e->groups);
    sw_strs_fini(&e->owned);
    sw_free(e->devices);
    sw_free(e->mounts);
    sw_free(e->hooks);
    *e = (struct cdi_edits){ 0 };
}
