/* SPDX-License-Identifier: Apache-2.0
 * share.c - resources shared between containers: network, PID and IPC namespaces, and anonymous
 * volumes (--volumes-from), which must survive the removal of the container that created them. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/spec/spec.h"
#include "agent/volume/project/project.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/crypto/anonymous_volume.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* ---- namespaces ------------------------------------------------------------------------------ */

bool ctr_depends_on_others(const Swarm__V1__ContainerConfig *s)
{
    const Swarm__V1__StandaloneOptions *o = s->options;

    if (o != NULL && o->n_cdi_devices > 0)
        return true; /* a driver upgrade may change the CDI files in the meantime */
    for (size_t i = 0; i < s->container->n_mounts; i++)
        if (s->container->mounts[i]->subpath_enabled)
            return true; /* another container may create the subpath in the meantime */
    return ctr_has_links(s) || (o != NULL && (o->network_of[0] != '\0' || o->pid_of[0] != '\0' ||
                                              o->ipc_of[0] != '\0'));
}

static struct ctr *find_other(const struct ctr *ctr, const char *id)
{
    struct ctr *found = ctr_table_find(ctr->table, id);

    return found != NULL ? found : ctr_table_find_by_name(ctr->table, id);
}

/* If @of uses the host's network namespace, directly or through other containers, a container that
 * joins it is in host mode too and must not change network sysctls. */
static bool uses_host_network(const struct ctr *of)
{
    char path[64];
    struct stat theirs;
    struct stat ours;

    (void)snprintf(path, sizeof(path), "/proc/%d/ns/net", of->pid);
    return stat(path, &theirs) == 0 && stat("/proc/self/ns/net", &ours) == 0 &&
           theirs.st_dev == ours.st_dev && theirs.st_ino == ours.st_ino;
}

/* Docker's message for a container that is not running: the text before and after its id. */
typedef const char *const not_running_message[2];

/* Return: the container @id, whose namespace is joined; NULL with @err filled. */
static const struct ctr *join(const struct ctr *ctr, const char *id, not_running_message message,
                              enum container_ns *ns, pid_t *pid, struct sw_err *err)
{
    const struct ctr *of = find_other(ctr, id);

    if (of == NULL) {
        (void)sw_err_set(err, SW_E_NOT_FOUND, "No such container: %s", id);
        return NULL;
    }
    if (of->stage != CTR_RUNNING || container_pid(of->container) == 0) {
        (void)sw_err_set(err, SW_E_CONFLICT, "%s%s%s", message[0], of->id, message[1]);
        return NULL;
    }
    *ns = CONTAINER_NS_JOIN;
    *pid = of->pid;
    return of;
}

static int join_network(const struct ctr *ctr, const char *id, struct container_spec *c,
                        struct sw_err *err)
{
    static not_running_message message = { "cannot join network of a non running container: ", "" };
    const struct ctr *of = join(ctr, id, message, &c->net_ns, &c->net_pid, err);

    if (of == NULL)
        return err->code;
    if (uses_host_network(of))
        c->net_ns = CONTAINER_NS_HOST;
    return 0;
}

static int join_ipc(const struct ctr *ctr, const char *id, struct container_spec *c,
                    struct sw_err *err)
{
    static not_running_message message = { "container ", " is not running" };
    const struct ctr *of = join(ctr, id, message, &c->ipc_ns, &c->ipc_pid, err);
    const Swarm__V1__StandaloneOptions *theirs = of != NULL ? ctr_spec(of)->options : NULL;
    const Swarm__V1__HostOptions *task = of != NULL ? ctr_spec(of)->container->host_options : NULL;

    if ((theirs != NULL && theirs->ipc_shareable) || (task != NULL && task->ipc_shareable))
        return 0;
    if (of != NULL)
        (void)sw_err_set(err, SW_E_CONFLICT,
                         "non-shareable IPC (hint: use IpcMode:shareable for the donor container)");
    return sw_err_wrap(err, "can't join IPC of container %s", id);
}

bool ctr_runs_in_network_of(const struct ctr *ctr, const struct ctr *owner)
{
    return ctr->stage == CTR_RUNNING && ctr_shares_network(ctr) && ctr_network_owner(ctr) == owner;
}

/* False if its process has exited and the shim has not reported that yet. */
static bool has_network_namespace(const struct ctr *ctr)
{
    char path[64];

    (void)snprintf(path, sizeof(path), "/proc/%d/ns/net", ctr->pid);
    return access(path, F_OK) == 0;
}

/* A process cannot be moved to another network namespace. If containers still run in the namespace
 * that @ctr had before it stopped, @ctr therefore returns to it, and its interfaces are created
 * there again. */
static void return_to_own_network(const struct ctr *ctr, struct container_spec *c)
{
    const struct ctr *latest = NULL;

    sw_list_each(l, &ctr->table->list)
    {
        const struct ctr *other = sw_list_entry(l, struct ctr, link);

        if (ctr_runs_in_network_of(other, ctr) && !other->stopping &&
            has_network_namespace(other) &&
            (latest == NULL || other->started_ns > latest->started_ns))
            latest = other;
    }
    /* Containers that share a namespace also share their user namespace. */
    if (latest == NULL || uses_host_network(latest) ||
        ctr_spec(latest)->options->host_user != ctr_spec(ctr)->options->host_user)
        return;
    c->net_ns = CONTAINER_NS_JOIN;
    c->net_pid = latest->pid;
}

int ctr_join_namespaces(const struct ctr *ctr, struct container_spec *c, struct sw_err *err)
{
    static not_running_message message = { "cannot join PID of a non running container: container ",
                                           " is not running" };
    const Swarm__V1__StandaloneOptions *o = ctr_spec(ctr)->options;

    if (!ctr->reused || o == NULL)
        return 0; /* standalone.c creates the sandbox again before the start */
    if (o->network_of[0] != '\0' && join_network(ctr, o->network_of, c, err) < 0)
        return err->code;
    if (c->net_ns == CONTAINER_NS_PRIVATE)
        return_to_own_network(ctr, c);
    if (o->pid_of[0] != '\0' && join(ctr, o->pid_of, message, &c->pid_ns, &c->pid_pid, err) == NULL)
        return err->code;
    return o->ipc_of[0] != '\0' ? join_ipc(ctr, o->ipc_of, c, err) : 0;
}

const struct ctr *ctr_network_owner(const struct ctr *ctr)
{
    return find_other(ctr, ctr_spec(ctr)->options->network_of);
}

char *ctr_read_shared_file(const struct ctr *ctr, const char *name)
{
    const struct ctr *of = ctr_network_owner(ctr);
    SW_CLEANUP(sw_free_ptr)
    char *path =
        of != NULL ? sw_asprintf("%s/containers/%s/%s", ctr->table->data_dir, of->id, name) : NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    return path != NULL && sw_file_read(path, 1 << 20, &text, &ignored) == 0
               ? sw_strdup(sw_buf_str(&text))
               : NULL;
}

/* ---- volumes --------------------------------------------------------------------------------- */

static bool uses_volume(const struct ctr *ctr, const char *owner, const char *volume)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    for (size_t i = 0; i < c->n_mounts; i++)
        if (strcmp(c->mounts[i]->volume_of, owner) == 0 &&
            strcmp(c->mounts[i]->source, volume) == 0)
            return true;
    return false;
}

static void set_volume_owner(struct ctr *ctr, const char *was, const char *volume,
                             const char *owner)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;

    for (size_t i = 0; i < c->n_mounts; i++)
        if (strcmp(c->mounts[i]->volume_of, was) == 0 && strcmp(c->mounts[i]->source, volume) == 0)
            pb_set_string(&c->mounts[i]->volume_of, owner);
    (void)ctr_save(ctr);
}

/* Moves a volume into the bundle of the first other container that uses it. Existing mounts are not
 * affected by the rename. Return: whether it was moved. */
static bool transfer_volume(const struct ctr *ctr, const char *volume)
{
    const char *dir = ctr->table->data_dir;
    SW_CLEANUP(sw_free_ptr) char *from = NULL;
    SW_CLEANUP(sw_free_ptr) char *folder = NULL;
    SW_CLEANUP(sw_free_ptr) char *to = NULL;
    const char *new_owner = NULL;
    struct sw_err err;

    sw_list_each(l, &ctr->table->list)
    {
        const struct ctr *h = sw_list_entry(l, struct ctr, link);

        if (new_owner == NULL && h != ctr && h->id[0] != '\0' && h->stage != CTR_REMOVING &&
            uses_volume(h, ctr->id, volume))
            new_owner = h->id;
    }
    if (new_owner == NULL)
        return false;
    from = sw_asprintf("%s/containers/%s/volumes/%s", dir, ctr->id, volume);
    folder = sw_asprintf("%s/containers/%s/volumes", dir, new_owner);
    to = sw_asprintf("%s/containers/%s/volumes/%s", dir, new_owner, volume);
    if (sw_dir_make(folder, 0755, &err) < 0 || rename(from, to) < 0) {
        log_warn("volume=%.12s of container=%.12s not kept for container=%.12s: %s", volume,
                 ctr->id, new_owner, strerror(errno));
        return false;
    }
    sw_list_each(l, &ctr->table->list)
    {
        struct ctr *h = sw_list_entry(l, struct ctr, link);

        if (h != ctr && uses_volume(h, ctr->id, volume))
            set_volume_owner(h, ctr->id, volume, new_owner);
    }
    return true;
}

static bool volume_exists(const struct ctr *ctr, const char *owner, const char *volume)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("%s/containers/%s/volumes/%s", ctr->table->data_dir, owner, volume);

    return access(path, F_OK) == 0;
}

void ctr_find_volumes(struct ctr *ctr)
{
    const Swarm__V1__ContainerSpec *c = ctr_spec(ctr)->container;
    bool found = false;

    for (size_t i = 0; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];

        if (m->volume_of[0] == '\0' || volume_exists(ctr, m->volume_of, m->source))
            continue;
        sw_list_each(l, &ctr->table->list)
        {
            const struct ctr *h = sw_list_entry(l, struct ctr, link);

            if (h->id[0] == '\0' || !volume_exists(ctr, h->id, m->source))
                continue;
            pb_set_string(&m->volume_of, h->id);
            found = true;
            break;
        }
    }
    if (found)
        (void)ctr_save(ctr);
}

/* @node: receives the volumes that no other container uses; with NULL they stay in the bundle.
 *        @own: see ctr_keep_volumes(). */
static int transfer_all(const struct ctr *ctr, struct volumes *node, bool own, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("%s/containers/%s/volumes", ctr->table->data_dir, ctr->id);
    const struct dirent *e;
    DIR *d;
    int r = 0;

    d = opendir(path);
    if (d == NULL)
        return errno == ENOENT ? 0 : sw_err_errno(err, errno, "read '%s'", path);
    while (r == 0 && (e = readdir(d)) != NULL) {
        SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", path, e->d_name);
        SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/_data", dir);

        /* The files of a project are hard links to those of tasks, and a volume of the node is writable. */
        if (e->d_name[0] == '.' || transfer_volume(ctr, e->d_name) || node == NULL ||
            project_has_records(data) || (!own && !uses_volume(ctr, ctr->id, e->d_name)))
            continue;
        r = volume_take(node, e->d_name, dir, err);
    }
    (void)closedir(d);
    return r;
}

void ctr_transfer_volumes(const struct ctr *ctr)
{
    struct sw_err err;

    if (ctr->id[0] != '\0' && transfer_all(ctr, NULL, false, &err) < 0)
        log_warn("cannot move shared anonymous volumes: container=%.12s error=\"%s\"", ctr->id,
                 err.msg);
}

int ctr_keep_volumes(const struct ctr *ctr, bool own, struct sw_err *err)
{
    if (ctr->id[0] != '\0' && transfer_all(ctr, ctr->table->o.volumes, own, err) < 0)
        return sw_err_wrap(err, "cannot keep an anonymous volume of %s (\"rm -v\" removes both)",
                           ctr_spec(ctr)->name);
    if (own)
        ctr_plugins_keep_anonymous(ctr);
    return 0;
}

static Swarm__V1__Mount *mount_at(Swarm__V1__ContainerSpec *c, const char *target)
{
    Swarm__V1__Mount *m = spec_find_mount(c, target);

    if (m != NULL)
        return m;
    m = pb_new(&swarm__v1__mount__descriptor);
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->target, target);
    pb_add(&c->n_mounts, &c->mounts, m);
    return m;
}

void ctr_mount_by_name(struct ctr *ctr, const char *target, const char *name)
{
    char anonymous[SW_ANONYMOUS_VOLUME_BYTES];

    pb_set_string(&mount_at(ctr_spec(ctr)->container, target)->source, name);
    if (ctr->record->image[0] == '\0')
        return; /* it has no record and no volumes yet */
    (void)ctr_save(ctr);
    sw_anonymous_volume_name(ctr->id, target, anonymous);
    sw_list_each(l, &ctr->table->list)
    {
        struct ctr *h = sw_list_entry(l, struct ctr, link);
        const Swarm__V1__ContainerSpec *c = ctr_spec(h)->container;

        for (size_t i = 0; i < c->n_mounts; i++) {
            if (c->mounts[i]->volume_of[0] == '\0' || strcmp(c->mounts[i]->source, anonymous) != 0)
                continue;
            pb_set_string(&c->mounts[i]->volume_of, "");
            pb_set_string(&c->mounts[i]->source, name);
            (void)ctr_save(h);
        }
    }
}
