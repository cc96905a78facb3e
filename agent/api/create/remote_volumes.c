/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/create/remote_volumes.h"

#include "agent/cluster/member/member.h"
#include "agent/volume/local.h"
#include "agent/volume/need.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"
#include "proto/volume_need_limits.h"

#define DEADLINE_MS 2000

static bool may_be_namesake(const struct volumes *all, const Swarm__V1__Mount *m)
{
    const struct local_volume *v;

    if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->source[0] == '\0' || m->generated_source ||
        m->volume_of[0] != '\0' || m->n_volume_driver_opts > 0 ||
        sw_driver_is_plugin(m->volume_driver) ||
        volume_get(all, &volume_driver_replicated, m->source) != NULL)
        return false;
    v = local_volume_find(all, m->source);
    if (v == NULL)
        return volume_find(all, m->source, VOLUME_FOR_COMMAND) == NULL;
    return v->record->n_options == 0 && !local_volume_is_anonymous(v) &&
           (!v->standalone || v->missing || volume_path_is_empty(v->path));
}

static int check_found(const struct remote_volumes *r, const Swarm__V1__FoundVolume *f,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    if (f->replicated)
        return sw_err_set(err, SW_E_CONFLICT,
                          "%.200s is a replicated volume, which only services and jobs can mount",
                          f->name);
    if (r->warnings == NULL)
        return 0;
    if (f->service[0] != '\0')
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %.80s of service %.40s is on node %.40s: run the container "
                          "there, or use \"swarm volume export\"",
                          f->name, f->service, f->hostname);
    if (local_volume_find(r->api->volumes, f->name) != NULL)
        return 0;
    text = sw_asprintf("volume %.200s is created empty on this node; %.64s has another volume "
                       "of that name",
                       f->name, f->hostname);
    (void)json_array_append_new(r->warnings, json_string(text));
    return 0;
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *failure, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FindVolumesReply *reply = NULL;
    struct remote_volumes *r = arg;
    struct sw_err err;

    r->call = NULL;
    if (failure == NULL)
        (void)pb_unpack(&swarm__v1__find_volumes_reply__descriptor, bytes, len, &reply, &err);
    for (size_t i = 0; reply != NULL && i < reply->n_volumes; i++) {
        if (check_found(r, reply->volumes[i], &err) < 0) {
            r->done(r->arg, &err);
            return;
        }
    }
    r->done(r->arg, NULL);
}

static bool ask_leader(struct remote_volumes *r, const struct sw_strs *names)
{
    Swarm__V1__FindVolumesRequest request = SWARM__V1__FIND_VOLUMES_REQUEST__INIT;
    const struct sw_rpc_call call = { .method = SWARM__V1__VOLUME_NEED_METHOD__METHOD_FIND_VOLUMES,
                                      .deadline_ms = DEADLINE_MS,
                                      .msg = &request.base,
                                      .done = on_reply,
                                      .arg = r,
                                      .handle = &r->call };
    struct sw_err ignored;

    request.names = names->v;
    request.n_names = names->n;
    if (names->n > 0 && member_call(r->api->member, &call, &ignored) == 0)
        return true;
    r->call = NULL;
    return false;
}

static bool has_session(const struct volumes *all)
{
    return all != NULL && volumes_swarm_state(all) == VOLUME_SWARM_CONNECTED;
}

bool remote_volumes_start(struct remote_volumes *r, const Swarm__V1__ContainerSpec *c)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (!has_session(r->api->volumes))
        return false;
    for (size_t i = 0; i < c->n_mounts && names.n < FIND_VOLUMES_MAX; i++) {
        if (may_be_namesake(r->api->volumes, c->mounts[i]))
            sw_strs_insert(&names, c->mounts[i]->source);
    }
    return ask_leader(r, &names);
}

bool remote_volumes_start_name(struct remote_volumes *r, const char *name)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (has_session(r->api->volumes) &&
        volume_find(r->api->volumes, name, VOLUME_FOR_COMMAND) == NULL)
        sw_strs_add(&names, name);
    return ask_leader(r, &names);
}

void remote_volumes_cancel(struct remote_volumes *r)
{
    sw_rpc_stream_cancel(sw_steal(r->call));
}
