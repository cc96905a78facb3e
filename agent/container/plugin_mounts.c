/* SPDX-License-Identifier: Apache-2.0
 * plugin_mounts.c - the volumes of plugins, and replicated ones, are mounted from just before a container's
 * sandbox is created until it has exited. The first sandbox of a standalone container is stopped without being
 * started, so it needs the volumes only to copy the image's files into them. */
#include <fcntl.h>
#include <signal.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/spec/spec.h"
#include "agent/sandbox/core/copy_tree.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "common/base/alloc.h"
#include "common/project/mount.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

/* How long a stop waits for Unmount. A task's replacement may need the disk on another node, while a
 * client's request has a deadline in standalone.c. */
#define TASK_UNMOUNT_MS       60000
#define STANDALONE_UNMOUNT_MS 10000

#define BLOCKED_MAX_S 120u /* as long as a plugin may take to reply */

static Swarm__V1__ContainerSpec *spec_of(const struct ctr *ctr)
{
    return ctr->record->spec->container;
}

static bool has_plugin_volumes(const struct ctr *ctr)
{
    return ctr->table->o.volumes != NULL && spec_of(ctr) != NULL &&
           volumes_need_mount(spec_of(ctr));
}

static bool is_standalone(const struct ctr *ctr)
{
    return ctr_spec(ctr)->owner[0] == '\0';
}

void ctr_plugins_cancel(struct ctr *ctr)
{
    volume_request_cancel(sw_steal(ctr->plugins.request));
}

/* ---- mount ---- */

/* --volume-driver also applies to the image's VOLUME paths. */
static void add_image_volumes(struct ctr *ctr, const struct image_config *image)
{
    const Swarm__V1__StandaloneOptions *o = ctr_spec(ctr)->options;
    Swarm__V1__ContainerSpec *c = spec_of(ctr);

    if (o == NULL || o->without_volumes || !sw_driver_is_plugin(o->volume_driver))
        return;
    for (size_t i = 0; i < image->n_volumes; i++) {
        Swarm__V1__Mount *m;

        if (spec_find_mount(c, image->volumes[i]) != NULL)
            continue;
        m = pb_new(&swarm__v1__mount__descriptor);
        m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        pb_set_string(&m->target, image->volumes[i]);
        pb_set_string(&m->volume_driver, o->volume_driver);
        pb_add(&c->n_mounts, &c->mounts, m);
    }
}

static int stop_at_entry(void *arg, int dir, const char *name)
{
    (void)arg, (void)dir, (void)name;
    return 1;
}

static bool layer_has_files(const char *layer, const char *path)
{
    SW_CLEANUP(sw_close_ptr) int root = open(layer, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr)
    int dir = root >= 0 ? inroot_open(root, path, O_PATH | O_DIRECTORY, 0) : -1;

    return dir >= 0 && copy_tree_each(dir, stop_at_entry, NULL) > 0;
}

/* This misses a symbolic link into another layer. The start copies the files in that case. */
static bool has_files_to_copy(const Swarm__V1__ContainerSpec *c, const struct image_config *image)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        for (size_t k = 0; volume_needs_mount(m) && !m->volume_nocopy && k < image->n_lower; k++) {
            if (layer_has_files(image->lower[k], m->target))
                return true;
        }
    }
    return false;
}

static void on_step_done(void *arg, const struct sw_err *failed)
{
    struct sw_err err = failed != NULL ? *failed : (struct sw_err){ 0 };
    struct ctr *ctr = arg;

    ctr->plugins.request = NULL;
    if (err.code == SW_E_NOT_FOUND) /* clients take a 404 to mean that the image is missing */
        err.code = SW_E_INVALID;
    ctr_resume_prepare(ctr, &err);
}

void ctr_mount_volumes(struct ctr *ctr)
{
    ctr->plugins.request = volumes_mount(ctr->table->o.volumes, spec_of(ctr), ctr_reserve_id(ctr),
                                         !ctr->reused, on_step_done, ctr);
}

/* --volumes-from can copy such a mount from a task. The leader could not stop this container for a move. */
static int refuse_replicated(const Swarm__V1__ContainerSpec *c, struct sw_err *err)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (c->mounts[i]->replicated)
            return sw_err_set(err, SW_E_CONFLICT,
                              "%s is a replicated volume, which only services and jobs can mount",
                              c->mounts[i]->source);
    }
    return 0;
}

/* The predecessor of a task must keep its version of the files while it runs, so the same pause applies. */
static bool updates_project_volume(const struct ctr *ctr)
{
    for (size_t i = 0; ctr->ops->before_mount != NULL && i < spec_of(ctr)->n_mounts; i++) {
        if (sw_project_mount_is_named(spec_of(ctr)->mounts[i]))
            return true;
    }
    return false;
}

static bool takes_over_files(const struct ctr *ctr)
{
    return !ctr->reused && ctr->ops->takes_over_files != nullptr &&
           ctr->ops->takes_over_files(ctr->arg);
}

int ctr_plugins_prepare(struct ctr *ctr, const struct image_config *image, struct sw_err *err)
{
    struct volumes *volumes = ctr->table->o.volumes;

    if (volumes == NULL || ctr->plugins.next == CTR_PLUGINS_DONE)
        return 0;
    if (ctr->plugins.next == CTR_PLUGINS_LIST && plugin_volumes_may_have(volumes, spec_of(ctr))) {
        ctr->plugins.next = CTR_PLUGINS_MOUNT;
        ctr->plugins.request = plugin_volumes_list(volumes, on_step_done, ctr);
        if (ctr->plugins.request != NULL)
            return CTR_PLUGINS_PENDING;
    }
    ctr->plugins.next = CTR_PLUGINS_DONE;
    add_image_volumes(ctr, image);
    plugin_volumes_settle(volumes, spec_of(ctr));
    if (!has_plugin_volumes(ctr) && !updates_project_volume(ctr) && !takes_over_files(ctr))
        return 0;
    if (is_standalone(ctr) && refuse_replicated(spec_of(ctr), err) < 0)
        return err->code;
    ctr->plugins.unmounted =
        is_standalone(ctr) && !ctr->reused && !has_files_to_copy(spec_of(ctr), image);
    if (ctr->plugins.unmounted)
        ctr->plugins.request = plugin_volumes_create(volumes, spec_of(ctr), on_step_done, ctr);
    else if (ctr->ops->before_mount == NULL)
        ctr_mount_volumes(ctr);
    else if (ctr->ops->before_mount(ctr->arg, err) < 0)
        return err->code;
    return CTR_PLUGINS_PENDING;
}

/* ---- a mounted file system that hangs ---- */

void ctr_plugins_watch_create(struct ctr *ctr)
{
    ctr->plugins.blocked_s = 0;
    if (has_plugin_volumes(ctr))
        sw_timer_start(&ctr->plugins.progress, 1000);
}

/* Copying the image's files to a remote volume may take any time, but it uses some CPU time. */
void ctr_plugins_check_progress(void *arg)
{
    struct ctr *ctr = arg;
    struct container_stats stats;
    struct sw_err err;

    if (ctr->stage != CTR_CREATING)
        return;
    if (container_stats(ctr->container, &stats, &err) == 0 && stats.cpu_ns != ctr->plugins.cpu_ns) {
        ctr->plugins.cpu_ns = stats.cpu_ns;
        ctr->plugins.blocked_s = 0;
    }
    if (!ctr->stopping && ctr->plugins.blocked_s++ < BLOCKED_MAX_S) {
        sw_timer_start(&ctr->plugins.progress, 1000);
        return;
    }
    /* A process that waits for FUSE may survive SIGKILL, so the answer does not wait for the exit. */
    (void)container_stop(ctr->container, SIGKILL, 0, &err);
    (void)sw_err_set(&err, SW_E_DEADLINE,
                     "the file system of a volume has not responded for %u s: check its plugin",
                     BLOCKED_MAX_S);
    ctr_fail(ctr, &err);
}

/* ---- unmount ---- */

void ctr_plugins_unmount(struct ctr *ctr)
{
    if (has_plugin_volumes(ctr))
        (void)volumes_unmount(ctr->table->o.volumes, spec_of(ctr), ctr_reserve_id(ctr), 0, NULL,
                              NULL);
}

void ctr_plugins_hide_exit(struct ctr *ctr)
{
    if (!is_standalone(ctr) || !has_plugin_volumes(ctr) || ctr->exit.started ||
        ctr->exit.signal != SIGKILL)
        return;
    ctr->exit = (struct container_exit){ 0 };
    ctr->finished_ns = 0;
}

static void on_unmounted(void *arg, const struct sw_err *err)
{
    struct ctr *ctr = arg;

    (void)err;
    ctr->plugins.request = NULL;
    ctr_answer_stop(ctr);
}

bool ctr_plugins_delay_stop(struct ctr *ctr)
{
    const uint64_t wait_ms = is_standalone(ctr) ? STANDALONE_UNMOUNT_MS : TASK_UNMOUNT_MS;

    if (ctr->stage != CTR_DEAD || !has_plugin_volumes(ctr))
        return false;
    ctr->plugins.request =
        volumes_unmount(ctr->table->o.volumes, spec_of(ctr), ctr->id, wait_ms, on_unmounted, ctr);
    return true;
}

void ctr_plugins_keep_anonymous(const struct ctr *ctr)
{
    for (size_t i = 0; i < spec_of(ctr)->n_mounts; i++)
        spec_of(ctr)->mounts[i]->generated_source = false;
}

void ctr_plugins_remove(struct ctr *ctr)
{
    if (has_plugin_volumes(ctr))
        plugin_volumes_discard(ctr->table->o.volumes, spec_of(ctr), ctr_reserve_id(ctr));
    ctr_plugins_unmount(ctr);
}

static bool is_alive(void *arg, const char *id)
{
    const struct ctr_table *table = arg;
    const struct ctr *ctr = ctr_table_find(table, id);

    return ctr != NULL ? ctr->stage != CTR_DEAD : table->incomplete;
}

void ctr_table_recover_mounts(struct ctr_table *table)
{
    if (table->o.volumes != NULL)
        plugin_volumes_recover(table->o.volumes, is_alive, table);
}
