/* SPDX-License-Identifier: Apache-2.0
 * volumes_from.c - docker run --volumes-from, and anonymous volumes that a recreated container
 * takes over from its predecessor.
 *
 * The new container's own mounts take precedence, and tmpfs mounts are not inherited. An anonymous
 * volume belongs to its container; when that is removed, it passes to the next container that
 * mounts it (agent/container/share.c).
 *
 * Source: moby daemon/volumes.go (registerMountPoints). */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/container/inspect.h"
#include "agent/api/create/priv.h"
#include "agent/container/spec/spec.h"
#include "agent/volume/project/project.h"
#include "common/base/alloc.h"
#include "common/json/member.h"
#include "proto/pb.h"

#define ANONYMOUS_NAME_CHARS 64 /* see agent/container/spec/spec.c */

struct inheritance {
    const struct agent_api *n;
    const char *id;
    Swarm__V1__ContainerSpec *to;
    bool read_only;
    int result;
    struct sw_err *err;
};

/* An anonymous volume is named after its directory, ".../volumes/NAME/_data". */
static void set_anonymous(Swarm__V1__Mount *mine, const struct container_mount *m,
                          const char *owner)
{
    const char *end = strrchr(m->source, '/');
    const char *start = end;

    while (start > m->source && start[-1] != '/')
        start--;
    mine->source = sw_strndup(start, (size_t)(end - start));
    mine->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&mine->target, m->target);
    pb_set_string(&mine->volume_of, owner);
}

/* @from: the mount as it was requested; NULL for a volume that the image declares. */
static void inherit_mount(struct inheritance *t, const struct container_mount *m,
                          const Swarm__V1__Mount *from)
{
    bool anonymous =
        from == NULL || (from->type == SWARM__V1__MOUNT__TYPE__VOLUME && from->source[0] == '\0');
    Swarm__V1__Mount *mine;

    if (m->type == CONTAINER_MOUNT_TMPFS || spec_find_mount(t->to, m->target) != NULL)
        return;
    if (anonymous && strchr(m->source, '/') == NULL) { /* such as device=tmpfs */
        t->result = sw_err_set(t->err, SW_E_INVALID,
                               "cannot share the anonymous volume at %s of container %.12s, "
                               "because it has driver options: use a named volume",
                               m->target, t->id);
        return;
    }
    mine = anonymous ? pb_new(&swarm__v1__mount__descriptor) : pb_clone(from);
    if (anonymous)
        set_anonymous(mine, m, t->id);
    pb_add(&t->to->n_mounts, &t->to->mounts, mine);
    mine->volume_nocopy = true;
    mine->generated_source = false;
    mine->read_only = m->read_only || t->read_only;
}

static void visit(void *arg, const struct container_view *b)
{
    struct inheritance *t = arg;
    const Swarm__V1__ContainerSpec *requested = b->spec->container;
    const struct container_spec *c;
    struct spec *s;
    struct inspect_ctx m;

    if (strcmp(b->container_id, t->id) != 0)
        return;
    inspect_ctx_init(&m, t->n);
    s = inspect_ctx_from(&m, b);
    c = s != NULL ? spec_container(s) : NULL;
    t->result = c != NULL ? 0
                          : sw_err_set(t->err, SW_E_NOT_FOUND,
                                       "the image of container %s no longer exists", t->id);
    if (m.no_memory)
        t->result = sw_err_set(t->err, -ENOMEM, "read the mounts of %s: out of memory", t->id);
    for (size_t i = 0; c != NULL && t->result == 0 && i < c->mounts_len; i++)
        inherit_mount(t, &c->mounts[i], i < requested->n_mounts ? requested->mounts[i] : NULL);
    spec_free(s);
    inspect_ctx_fini(&m);
}

/* "name[:mode]" */
static int inherit_from(const struct agent_api *n, const char *text, Swarm__V1__ContainerSpec *to,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(text);
    char *mode = strchr(name, ':');
    struct inheritance t = { .n = n, .to = to, .err = err };
    struct container_ref c;

    if (mode != NULL)
        *mode++ = '\0';
    t.read_only = mode != NULL && strcmp(mode, "ro") == 0;
    if (mode != NULL && !t.read_only && strcmp(mode, "rw") != 0 && strcmp(mode, "z") != 0 &&
        strcmp(mode, "Z") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid mode: %s", mode);
    if (api_container_find(n, name, &c, err) < 0)
        return err->code = SW_E_INVALID; /* clients take a 404 to mean that the image is missing */
    t.id = c.id;
    container_view_each(n, visit, &t);
    return t.result;
}

/* ---- recreated containers ---- */

/* Records @b as the owner if its bundle has a directory with the volume's name. */
static void visit_owner(void *arg, const struct container_view *b)
{
    Swarm__V1__Mount *m = arg;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/volumes/%s", b->bundle, m->source);

    if (m->volume_of[0] != '\0' || access(path, F_OK) < 0)
        return;
    m->volume_nocopy = true;
    pb_set_string(&m->volume_of, b->container_id);
}

static bool has_project_files(const struct agent_api *n, const Swarm__V1__Mount *m)
{
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("%s/containers/%s/volumes/%s/_data", n->state_dir, m->volume_of, m->source);

    return project_has_records(path);
}

/* When docker compose recreates a container, it mounts the old one's anonymous volumes by the names
 * that inspect shows, and then removes the old container. */
static int find_anonymous_owners(const struct agent_api *n, Swarm__V1__ContainerSpec *to,
                                 struct sw_err *err)
{
    for (size_t i = 0; i < to->n_mounts; i++) {
        Swarm__V1__Mount *m = to->mounts[i];

        if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->volume_of[0] == '\0' &&
            strlen(m->source) == ANONYMOUS_NAME_CHARS &&
            strspn(m->source, "0123456789abcdef") == ANONYMOUS_NAME_CHARS)
            container_view_each(n, visit_owner, m);
        if (m->volume_of[0] != '\0' && !m->read_only && has_project_files(n, m))
            return sw_err_set(err, SW_E_INVALID,
                              "volume %.12s has the files of a project, which several tasks share: "
                              "mount it read-only",
                              m->source);
    }
    return 0;
}

int create_volumes_from(const struct agent_api *n, const json_t *host, Swarm__V1__ContainerSpec *to,
                        struct sw_err *err)
{
    const json_t *v;
    size_t i;
    int r = docker_json_check(host, "VolumesFrom", JSON_ARRAY, "HostConfig.VolumesFrom", err);

    json_array_foreach(docker_json_get(host, "VolumesFrom"), i, v)
    {
        if (r == 0)
            r = json_is_string(v)
                    ? inherit_from(n, json_string_value(v), to, err)
                    : sw_err_set(err, SW_E_INVALID,
                                 "HostConfig.VolumesFrom must be an array of strings");
    }
    if (r == 0)
        r = find_anonymous_owners(n, to, err);
    if (r == 0)
        create_mounts_sort(to);
    return r;
}
