/* SPDX-License-Identifier: Apache-2.0 */
#include "common/project/mount.h"

#include <string.h>

#include "common/base/parse.h"
#include "common/rules/service/container_path.h"

struct part_name {
    uint64_t number, count;
    const char *target;
};

const char *sw_project_mount_path(const Swarm__V1__Mount *m)
{
    if (!m->subpath_enabled || !sw_container_path_contains(SW_PROJECT_ROOT, m->volume_subpath))
        return NULL;
    for (size_t i = 0; i < m->n_volume_labels; i++) {
        if (strcmp(m->volume_labels[i]->key, SW_LABEL_PROJECT_PATH) == 0)
            return m->volume_labels[i]->value;
    }
    return NULL;
}

bool sw_project_mount_is_named(const Swarm__V1__Mount *m)
{
    return sw_project_mount_path(m) != NULL && m->source[0] != '\0';
}

bool sw_project_has_mounts(const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (sw_project_mount_path(c->mounts[i]) != NULL)
            return true;
    }
    return false;
}

static bool parse_part(const Swarm__V1__SecretReference *secret, struct part_name *out)
{
    const char *p = secret->file != NULL ? secret->file->name : "";

    if (strncmp(p, SW_PROJECT_PARTS, strlen(SW_PROJECT_PARTS)) != 0)
        return false;
    p += strlen(SW_PROJECT_PARTS);
    if (sw_uint_scan(&p, 10, &out->number) < 0 || *p++ != '-' ||
        sw_uint_scan(&p, 10, &out->count) < 0)
        return false;
    out->target = p;
    return *p == '/';
}

static bool is_part_of(const Swarm__V1__SecretReference *secret, const Swarm__V1__Mount *m,
                       struct part_name *out)
{
    return parse_part(secret, out) && sw_container_path_equal(out->target, m->target);
}

bool sw_project_is_part(const Swarm__V1__SecretReference *secret)
{
    struct part_name name;

    return parse_part(secret, &name);
}

Swarm__V1__SecretReference *sw_project_part(const Swarm__V1__ContainerSpec *c,
                                            const Swarm__V1__Mount *m, size_t number)
{
    struct part_name name;

    for (size_t i = 0; i < c->n_secrets; i++) {
        if (is_part_of(c->secrets[i], m, &name) && name.number == number)
            return c->secrets[i];
    }
    return NULL;
}

bool sw_project_mounts_overlap(const Swarm__V1__Mount *a, const Swarm__V1__Mount *b)
{
    return strcmp(a->source, b->source) == 0 && sw_project_mount_is_named(a) &&
           sw_project_mount_is_named(b) &&
           (sw_container_path_contains(a->volume_subpath, b->volume_subpath) ||
            sw_container_path_contains(b->volume_subpath, a->volume_subpath));
}

const Swarm__V1__Mount *sw_project_find_mount(const Swarm__V1__ContainerSpec *c,
                                              const Swarm__V1__Mount *m)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->volume_subpath, m->volume_subpath) == 0 &&
            sw_project_mounts_overlap(c->mounts[i], m))
            return c->mounts[i];
    }
    return NULL;
}

/* Other files get other parts, and the items of a stack have only their names. */
static const char *archive_name(const Swarm__V1__ContainerSpec *c, const Swarm__V1__Mount *m)
{
    const Swarm__V1__SecretReference *first = sw_project_part(c, m, 1);

    return first != NULL ? first->name : "";
}

bool sw_project_has_files(const Swarm__V1__ContainerSpec *c, const Swarm__V1__ContainerSpec *of,
                          const Swarm__V1__Mount *m)
{
    const Swarm__V1__Mount *own = c == of ? m : sw_project_find_mount(c, m);

    return own != NULL && strcmp(archive_name(c, own), archive_name(of, m)) == 0;
}

bool sw_project_has_all_files(const Swarm__V1__ContainerSpec *c, const Swarm__V1__ContainerSpec *of)
{
    for (size_t i = 0; i < of->n_mounts; i++) {
        if (sw_project_mount_is_named(of->mounts[i]) && !sw_project_has_files(c, of, of->mounts[i]))
            return false;
    }
    return true;
}

bool sw_project_path_is_valid(const char *path, unsigned depth_max)
{
    if (!sw_container_path_contains(SW_PROJECT_ROOT, path))
        return false;
    for (unsigned depth = 0; depth <= depth_max; depth++) {
        const size_t n = strcspn(path, "/");

        if (n <= 2 && strspn(path, ".") == n)
            return false;
        if (path[n] == '\0')
            return true;
        path += n + 1;
    }
    return false;
}

static bool has_all_parts(const Swarm__V1__ContainerSpec *c, const Swarm__V1__Mount *m)
{
    struct part_name name;
    uint64_t count = 0;
    size_t found = 0;

    for (size_t i = 0; i < c->n_secrets; i++) {
        if (!is_part_of(c->secrets[i], m, &name))
            continue;
        if ((found > 0 && name.count != count) || sw_project_part(c, m, ++found) == NULL)
            return false;
        count = name.count;
    }
    return found == count;
}

static const char *find_error(const Swarm__V1__ContainerSpec *c, const Swarm__V1__Mount *m)
{
    if (!sw_project_path_is_valid(m->volume_subpath, SW_PROJECT_DEPTH_MAX))
        return "its Subpath is not normalized, or is too deep";
    if (!m->volume_nocopy)
        return "it needs NoCopy";
    if (m->source[0] == '\0' && !m->read_only)
        return "it needs a named volume, or must be read-only";
    return has_all_parts(c, m) ? NULL : "the secrets with its files are incomplete";
}

int sw_project_check(const Swarm__V1__ContainerSpec *c, struct sw_err *err)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const char *why = sw_project_mount_path(m) != NULL ? find_error(c, m) : NULL;

        if (why != NULL)
            return sw_err_set(err, SW_E_INVALID, "invalid project mount at %.100s: %s", m->target,
                              why);
    }
    return 0;
}
