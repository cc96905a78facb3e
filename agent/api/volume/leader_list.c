/* SPDX-License-Identifier: Apache-2.0
 * leader_list.c - the reply is bounded in size and time. A warning states what it lacks because of
 * that. */
#include "agent/api/volume/leader_list.h"

#include <errno.h>
#include <string.h>

#include "agent/api/volume/list.h"
#include "agent/container/policy.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/json/member.h"
#include "proto/pb.h"
#include "swarm/v1/disk.pb-c.h"

/* These are below the leader's limits (manager/api/volume/volume_routes.c). */
#define MEASURE_MS         20000
#define REPLY_MAX_BYTES    (240u << 10)
#define REPLY_MAX_ELEMENTS 4000u /* volumes and users */

#define USERS_MAX 8 /* that are named for one volume */

struct listing {
    struct sw_rpc_stream *stream;
    Swarm__V1__ListVolumesReply *reply;
    bool restricted; /* the node's policy hides what belongs to standalone containers */
    struct sw_sizes *sizes;
    struct sw_timer deadline;
};

static void listing_free(struct listing *l)
{
    sw_sizes_cancel(l->sizes);
    sw_timer_fini(&l->deadline);
    pb_free(l->reply);
    sw_free(l);
}

/* @err: NULL to send the reply. */
static void listing_end(struct listing *l, const struct sw_err *err)
{
    sw_rpc_stream_set_cb(l->stream, NULL, NULL);
    if (err == NULL)
        sw_rpc_reply_msg(l->stream, &l->reply->base);
    else
        sw_rpc_stream_fail(l->stream, err);
    listing_free(l);
}

static void on_stream_closed(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    listing_free(arg);
}

/* @text: owned. */
static void add_warning(struct listing *l, char *text)
{
    pb_add(&l->reply->n_warnings, &l->reply->warnings, text);
}

/* ---- the list -------------------------------------------------------------------------------- */

static bool is_running(const json_t *container)
{
    const char *state = docker_json_str(container, "State");

    return strcmp(state, "running") == 0 || strcmp(state, "paused") == 0;
}

/* Return: a new object that maps the name of a volume to its containers, the running ones first;
 * NULL if out of memory. */
static json_t *index_users(const struct agent_api *a)
{
    json_auto_t *containers = api_container_list(a, true);
    json_t *users = containers != NULL ? json_object() : NULL;
    json_t *c, *m;
    size_t i, k;

    json_array_foreach(containers, i, c)
    {
        json_auto_t *seen = json_object(); /* it may mount a volume twice */

        json_array_foreach(docker_json_get(c, "Mounts"), k, m)
        {
            const char *name = docker_json_str(m, "Name");
            json_t *list;

            if (name == NULL || json_object_get(seen, name) != NULL)
                continue;
            (void)json_object_set_new(seen, name, json_true());
            if (json_object_get(users, name) == NULL)
                (void)json_object_set_new(users, name, json_array());
            list = json_object_get(users, name);
            (void)json_array_insert(list, is_running(c) ? 0 : json_array_size(list), c);
        }
    }
    return users;
}

static void add_user(const struct listing *l, Swarm__V1__ListedVolume *v, const json_t *container)
{
    const char *name = json_string_value(json_array_get(docker_json_get(container, "Names"), 0));
    const bool of_task =
        json_object_get(docker_json_get(container, "Labels"), "com.docker.swarm.task.id") != NULL;
    Swarm__V1__VolumeHolder *u = pb_new(&swarm__v1__volume_holder__descriptor);

    pb_add(&v->n_users, &v->users, u);
    u->running = is_running(container);
    if (name != NULL && (of_task || !l->restricted))
        pb_set_string(&u->name, name + 1);
}

static void add_volume(struct listing *l, const json_t *volume, const json_t *users)
{
    Swarm__V1__ListedVolume *v = pb_new(&swarm__v1__listed_volume__descriptor);

    pb_add(&l->reply->n_volumes, &l->reply->volumes, v);
    v->bytes = -1;
    v->has_driver_options = json_object_size(docker_json_get(volume, "Options")) > 0 ||
                            strcmp(docker_json_str(volume, "Driver"), "local") != 0;
    v->user_count = (uint32_t)json_array_size(users);
    pb_set_string(&v->name, docker_json_str(volume, "Name"));
    for (size_t i = 0; i < SW_MIN(json_array_size(users), (size_t)USERS_MAX); i++)
        add_user(l, v, json_array_get(users, i));
}

/* The reply gets the first elements of @volumes. Return: 0; -ENOMEM. */
static int add_volumes(struct listing *l, const struct agent_api *a, const json_t *volumes)
{
    json_auto_t *users = index_users(a);
    const size_t n = json_array_size(volumes);
    size_t bytes = 0;
    size_t elements = 0;
    size_t i;

    if (users == NULL)
        return -ENOMEM;
    for (i = 0; i < n && bytes < REPLY_MAX_BYTES && elements < REPLY_MAX_ELEMENTS; i++) {
        const json_t *v = json_array_get(volumes, i);

        add_volume(l, v, json_object_get(users, docker_json_str(v, "Name")));
        /* 16 bytes for the size, which is set later, and for the element's own header */
        bytes += protobuf_c_message_get_packed_size(&l->reply->volumes[i]->base) + 16;
        elements += 1 + l->reply->volumes[i]->n_users;
    }
    if (i < n)
        add_warning(l, sw_asprintf("only %zu of %zu volumes are listed; use a filter", i, n));
    return 0;
}

/* ---- sizes ----------------------------------------------------------------------------------- */

static void on_measured(void *arg, const uint64_t *bytes)
{
    struct listing *l = arg;

    l->sizes = NULL;
    for (size_t i = 0; i < l->reply->n_volumes; i++)
        if (!l->reply->volumes[i]->has_driver_options)
            l->reply->volumes[i]->bytes = (int64_t)bytes[i];
    listing_end(l, NULL);
}

static void on_deadline(void *arg)
{
    add_warning(arg, sw_asprintf("the volumes could not be measured in %d s", MEASURE_MS / 1000));
    listing_end(arg, NULL);
}

static void measure(struct listing *l, const struct agent_api *a, const json_t *volumes)
{
    const size_t n = l->reply->n_volumes;
    SW_CLEANUP(sw_free_ptr) const char **paths = sw_calloc(n, sizeof(*paths));

    /* The mount of a plugin may hang, and must not occupy a shared thread. */
    for (size_t i = 0; i < n; i++)
        paths[i] = l->reply->volumes[i]->has_driver_options
                       ? ""
                       : docker_json_str(json_array_get(volumes, i), "Mountpoint");
    sw_timer_init(&l->deadline, a->loop, on_deadline, l);
    sw_timer_start(&l->deadline, MEASURE_MS);
    l->sizes = sw_sizes_start(a->loop, paths, n, on_measured, l);
}

/* ---- the call -------------------------------------------------------------------------------- */

static int start(struct listing *l, const struct agent_api *a, const uint8_t *bytes, size_t len,
                 struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ListVolumesRequest *asked = NULL;
    json_auto_t *volumes = NULL;
    struct sw_err refusal;

    l->restricted = policy_check_volume_transfer(a->policy, &refusal) < 0;
    if (pb_unpack(&swarm__v1__list_volumes_request__descriptor, bytes, len, &asked, err) < 0 ||
        api_volume_list(a, asked->filters, &volumes, err) < 0)
        return err->code;
    /* The name of an anonymous volume would let a manager mount it in a task. */
    for (size_t i = json_array_size(volumes); l->restricted && i-- > 0;)
        if (json_object_get(docker_json_get(json_array_get(volumes, i), "Labels"),
                            VOLUME_ANONYMOUS) != NULL)
            (void)json_array_remove(volumes, i);
    l->reply = pb_new(&swarm__v1__list_volumes_reply__descriptor);
    if (add_volumes(l, a, volumes) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (asked->sizes && l->reply->n_volumes > 0)
        measure(l, a, volumes);
    return 0;
}

void volume_on_leader_list(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_stream_closed };
    struct listing *l = sw_calloc(1, sizeof(*l));
    struct sw_err err;

    l->stream = s;
    sw_rpc_stream_set_cb(s, &cb, l);
    if (start(l, arg, bytes, len, &err) < 0)
        listing_end(l, &err);
    else if (l->sizes == NULL)
        listing_end(l, NULL);
}
