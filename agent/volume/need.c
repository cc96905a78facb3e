/* SPDX-License-Identifier: Apache-2.0
 * need.c - see need.h.
 *
 * When a prune may remove a volume:
 *
 * - It has the marker "standalone", and was never imported or moved: also without a leader.
 * - It lacks the marker, because a task has mounted it, it was needed once, or an earlier
 *   version created it: while the leader of the present session releases it.
 * - It has a need.pb from before a restore of the same cluster: only after it was needed and
 *   released again, because the backup may lack its service.
 * - It has driver options: never. In a swarm it is dangling only while a leader has answered and
 *   does not name it.
 * - It has a need.pb on a node that is in no swarm: never, because the node may join again.
 *
 * The marker is written with a new volume, and deleting it works on a full disk. need.pb also
 * names the service in the warning of volume rm. An anonymous volume is kept only while it has
 * that file. The tests are in test_need.c. */
#include "agent/volume/need.h"

#include <string.h>
#include <unistd.h>

#include "agent/volume/plugin/plugin_volume.h"
#include "agent/volume/volume_priv.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/syncer.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "proto/volume_need_limits.h"

#define NEED_FILE_MAX 4096

struct volume_answer { /* the leader's last one */
    Swarm__V1__VolumeNeeds *needs;
    struct sw_map needed;   /* by name -> VolumeNeed */
    struct sw_map released; /* by name -> OwnVolume */
};

void volumes_set_swarm(struct volumes *all, enum volume_swarm_state (*state)(void *arg), void *arg)
{
    all->swarm.state = state;
    all->swarm.arg = arg;
}

enum volume_swarm_state volumes_swarm_state(const struct volumes *all)
{
    return all->swarm.state != NULL ? all->swarm.state(all->swarm.arg) : VOLUME_SWARM_NONE;
}

static uint64_t imported_ns(const struct local_volume *v)
{
    return v->identity != NULL ? v->identity->imported_ns : 0;
}

static uint64_t token_of(const struct local_volume *v)
{
    return v->identity != NULL ? v->identity->token : 0;
}

static const Swarm__V1__VolumeNeed *said_needed(const struct volumes *all, const char *name)
{
    return all->swarm.answer != NULL ? sw_strmap_get(&all->swarm.answer->needed, name) : NULL;
}

static bool said_released(const struct volumes *all, const struct local_volume *v)
{
    const Swarm__V1__OwnVolume *own =
        all->swarm.answer != NULL ? sw_strmap_get(&all->swarm.answer->released, v->base.name)
                                  : NULL;

    return own != NULL && own->imported_ns == imported_ns(v) && own->token == token_of(v);
}

/* ---- the files ------------------------------------------------------------------------------- */

static char *path_of(const struct volumes *all, const struct local_volume *v, const char *file)
{
    return sw_asprintf("%s/%s/%s", all->dir, v->base.name, file);
}

static void remove_file(struct volumes *all, const struct local_volume *v, const char *file)
{
    SW_CLEANUP(sw_free_ptr) char *path = path_of(all, v, file);
    SW_CLEANUP(sw_free_ptr) char *dir = path_of(all, v, ".");

    if (unlink(path) == 0)
        sw_syncer_add(all->o.syncer, dir);
}

/* This is what protects the volume, and it works on a full disk. */
static void unmark_standalone(struct volumes *all, struct local_volume *v)
{
    if (v->standalone)
        remove_file(all, v, VOLUME_STANDALONE);
    v->standalone = false;
}

static void store(struct volumes *all, struct local_volume *v, const char *service,
                  const char *state, const Swarm__V1__VolumeNeeds *from)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StoredVolumeNeed *need = pb_new(&swarm__v1__stored_volume_need__descriptor);
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct sw_err err;

    pb_set_string(&need->service, service);
    pb_set_string(&need->state, state);
    pb_set_string(&need->cluster_id, from != NULL ? from->cluster_id : "");
    need->restored_ns = from != NULL ? from->restored_ns : 0;
    need->noted_ns = v->need != NULL ? v->need->noted_ns : 0;
    if (pb_equal(need, v->need))
        return;
    need->noted_ns = (uint64_t)sw_now_ns();
    path = path_of(all, v, VOLUME_NEED);
    if (volume_write_message(path, need, &err) < 0)
        log_warn("cannot record that a service needs a volume volume=%s: %s", v->base.name,
                 err.msg);
    pb_free(v->need);
    v->need = sw_steal(need);
}

/* A restored store lacks the services that were created after its backup, although nobody has removed them. */
static bool predates_restore(const Swarm__V1__StoredVolumeNeed *need,
                             const Swarm__V1__VolumeNeeds *needs)
{
    if (need->cluster_id[0] == '\0')
        return need->noted_ns < needs->restored_ns;
    return strcmp(need->cluster_id, needs->cluster_id) == 0 &&
           need->restored_ns != needs->restored_ns;
}

static void apply_answer(struct volumes *all, struct local_volume *v)
{
    const Swarm__V1__VolumeNeed *needed = said_needed(all, v->base.name);

    if (v->record->n_options > 0)
        return;
    if (needed != NULL) {
        store(all, v, needed->service, needed->state, all->swarm.answer->needs);
        unmark_standalone(all, v);
    } else if (v->need != NULL && said_released(all, v) &&
               !predates_restore(v->need, all->swarm.answer->needs)) {
        remove_file(all, v, VOLUME_NEED);
        pb_free(sw_steal(v->need));
    }
}

void volume_need_load(struct volumes *all, struct local_volume *v)
{
    SW_CLEANUP(sw_free_ptr) char *marker = path_of(all, v, VOLUME_STANDALONE);
    SW_CLEANUP(sw_free_ptr) char *path = path_of(all, v, VOLUME_NEED);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    struct sw_err ignored;
    const int r = sw_file_read(path, NEED_FILE_MAX, &bytes, &ignored);

    v->standalone = access(marker, F_OK) == 0;
    if (r == 0 && bytes.len > 0)
        (void)pb_unpack(&swarm__v1__stored_volume_need__descriptor, bytes.data, bytes.len, &v->need,
                        &ignored);
    if (r != SW_FILE_ABSENT && v->need == NULL)
        v->need = pb_new(&swarm__v1__stored_volume_need__descriptor);
    apply_answer(all, v);
}

/* ---- news ------------------------------------------------------------------------------------ */

void volumes_set_needs(struct volumes *all, const Swarm__V1__VolumeNeeds *needs)
{
    struct volume_answer *a = sw_steal(all->swarm.answer);

    if (a != NULL) {
        sw_map_fini(&a->needed);
        sw_map_fini(&a->released);
        pb_free(a->needs);
        sw_free(a);
    }
    if (needs == NULL)
        return;
    a = all->swarm.answer = sw_calloc(1, sizeof(*a));
    a->needs = pb_clone(needs);
    for (size_t i = 0; i < needs->n_needed; i++)
        sw_strmap_set(&a->needed, a->needs->needed[i]->name, a->needs->needed[i]);
    for (size_t i = 0; i < needs->n_released; i++)
        sw_strmap_set(&a->released, a->needs->released[i]->name, a->needs->released[i]);
    for (size_t i = 0; i < local_volumes_count(all); i++)
        apply_answer(all, local_volume_get_at(all, i));
}

/* An answer is never older than the tasks of its session. So if it releases the volume, the mount is
 * disposable or the service is gone, and no further answer would remove a new file. */
void volumes_note_task(struct volumes *all, const Swarm__V1__ContainerSpec *c, const char *service)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        struct local_volume *v = volume_mount_driver(c->mounts[i]) == &volume_driver_local
                                     ? local_volume_get(all, c->mounts[i]->source)
                                     : NULL;

        if (v == NULL || v->record->n_options > 0)
            continue;
        if (v->need == NULL && !said_released(all, v)) {
            store(all, v, service, "", NULL);
            if (local_volume_is_anonymous(v))
                volumes_notify(all); /* it must now be reported */
        }
        unmark_standalone(all, v);
    }
}

/* ---- questions ------------------------------------------------------------------------------- */

static bool may_be_needed(const struct local_volume *v)
{
    const Swarm__V1__VolumeIdentity *id = v->identity;

    if (v->record->n_options > 0)
        return false;
    if (v->need != NULL)
        return true;
    if (local_volume_is_anonymous(v))
        return false;
    /* The identity also shows what an earlier version has done with the volume. */
    return !v->standalone ||
           (id != NULL && (id->imported_ns != 0 || id->move != 0 || id->n_writers > 0));
}

/* No prune removes a plugin's volume or one with driver options, but scripts remove the dangling ones.
 * Nothing is stored for them. */
static enum volume_need need_of_external_volume(const struct volumes *all, const struct volume *v,
                                                bool answered)
{
    if (v->driver->describe(v).anonymous)
        return VOLUME_NOT_NEEDED;
    if (!answered)
        return VOLUME_NEED_UNKNOWN;
    return said_needed(all, v->name) != NULL ? VOLUME_NEEDED : VOLUME_NOT_NEEDED;
}

/* A release counts only during its session, because the service may be created again. */
enum volume_need volume_need(const struct volumes *all, const struct volume *v)
{
    const enum volume_swarm_state swarm = volumes_swarm_state(all);
    const bool answered = swarm == VOLUME_SWARM_CONNECTED && all->swarm.answer != NULL;
    const struct local_volume *local =
        v->driver == &volume_driver_local ? local_volume_get(all, v->name) : NULL;

    if (swarm != VOLUME_SWARM_NONE &&
        (v->driver == &volume_driver_plugin || (local != NULL && local->record->n_options > 0)))
        return need_of_external_volume(all, v, answered);
    if (local == NULL || !may_be_needed(local))
        return VOLUME_NOT_NEEDED;
    /* After a restore or --force-new-cluster, the other managers must leave and join again. */
    if (swarm == VOLUME_SWARM_NONE)
        return local->need != NULL ? VOLUME_NEED_LEFT : VOLUME_NOT_NEEDED;
    if (answered && said_released(all, local))
        return local->need != NULL ? VOLUME_NEED_RESTORED : VOLUME_NOT_NEEDED;
    return answered && said_needed(all, v->name) != NULL ? VOLUME_NEEDED : VOLUME_NEED_UNKNOWN;
}

const char *volume_needed_by(const struct volumes *all, const char *name)
{
    const struct local_volume *local = local_volume_get(all, name);
    const Swarm__V1__VolumeNeed *needed = said_needed(all, name);

    if (needed != NULL)
        return needed->service;
    return local != NULL && local->need != NULL && local->need->service[0] != '\0' &&
                   volume_need(all, &local->base) == VOLUME_NEED_UNKNOWN
               ? local->need->service
               : NULL;
}

char *volume_describe_removal(const struct volumes *all, const struct volume *v)
{
    const struct local_volume *local =
        v->driver == &volume_driver_local ? local_volume_get(all, v->name) : NULL;
    const Swarm__V1__VolumeNeed *needed = said_needed(all, v->name);
    const char *service = needed != NULL ? needed->service : "";
    const char *state = needed != NULL ? needed->state : "";

    if (local != NULL && local->need != NULL) {
        service = local->need->service;
        state = local->need->state;
    }
    if (service[0] == '\0' || volume_need(all, v) == VOLUME_NOT_NEEDED)
        return NULL;
    if (strcmp(state, "current") == 0)
        return sw_asprintf("volume %s was the current copy for service %s; its data is deleted",
                           v->name, service);
    if (strcmp(state, "diverged") == 0)
        return sw_asprintf("volume %s was a diverged copy, with data that the current copy of "
                           "service %s lacks; that data is deleted",
                           v->name, service);
    if (local != NULL && local->record->n_options > 0)
        return sw_asprintf("volume %s was kept for service %s; its driver options are deleted",
                           v->name, service);
    return sw_asprintf("volume %s was kept for service %s; its data is deleted", v->name, service);
}

/* ---- the report ------------------------------------------------------------------------------ */

static void add_own(Swarm__V1__OwnVolumes *out, const char *name, const struct local_volume *v)
{
    Swarm__V1__OwnVolume *own;

    if (out->n_volumes == OWN_VOLUMES_MAX)
        return;
    own = pb_new(&swarm__v1__own_volume__descriptor);
    pb_set_string(&own->name, name);
    own->imported_ns = v != NULL ? imported_ns(v) : 0;
    own->token = v != NULL ? token_of(v) : 0;
    pb_add(&out->n_volumes, &out->volumes, own);
}

static void add_plugin_volume(void *out, const struct volume *v)
{
    if (!v->driver->describe(v).anonymous)
        add_own(out, v->name, NULL);
}

Swarm__V1__OwnVolumes *volumes_list_own(const struct volumes *all)
{
    Swarm__V1__OwnVolumes *out = pb_new(&swarm__v1__own_volumes__descriptor);

    for (size_t i = 0; i < local_volumes_count(all); i++) {
        const struct local_volume *v = local_volumes_at(all, i);

        if (may_be_needed(v))
            add_own(out, v->base.name, v);
    }
    for (size_t i = 0; i < local_volumes_count(all); i++) {
        const struct local_volume *v = local_volumes_at(all, i);

        if (!may_be_needed(v) && !local_volume_is_anonymous(v))
            add_own(out, v->base.name, NULL);
    }
    volumes_each(all, &volume_driver_plugin, add_plugin_volume, out);
    return out;
}
