/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/report.h"

#include <stdlib.h>
#include <string.h>

#include "agent/cluster/mounts/path_changes.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

/* Tasks that come and go within this time do not change the report. */
#define STEADY_NS (60 * SW_NS_PER_S)

#define ENTRY_BYTES   4 /* the tag and length of an entry */
#define CONTENT_BYTES 4 /* NodeVolume.content, and perhaps a longer length */

/* ---- building -------------------------------------------------------------------------------- */

static int by_key(const void *x, const void *y)
{
    return strcmp((*(struct place *const *)x)->key, (*(struct place *const *)y)->key);
}

static void add_host_path(Swarm__V1__NodeDescription *d, const struct place *p, int64_t now_ns)
{
    Swarm__V1__NodeMount *m = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&m->service, p->service);
    pb_set_string(&m->target, p->target);
    pb_set_string(&m->host_path, p->path);
    if (p->volume != NULL)
        pb_set_string(&m->volume, p->volume);
    m->content = p->content;
    m->remote = p->remote;
    m->ended = p->former || (p->ended_ns != 0 && p->ended_ns <= now_ns - STEADY_NS);
    m->former = p->former;
    m->token = p->changes != NULL ? p->changes->record->token : 0;
    m->unchanged = place_is_unchanged(p);
    m->incomplete = p->incomplete && p->content == MOUNT_CONTENT(UNKNOWN);
    pb_add(&d->n_mounts, &d->mounts, m);
}

static void add_named(Swarm__V1__NodeDescription *d, const struct place *p)
{
    Swarm__V1__NodeVolume *volume = pb_new(&swarm__v1__node_volume__descriptor);

    pb_set_string(&volume->name, p->volume);
    volume->content = p->content;
    pb_add(&d->n_volumes, &d->volumes, volume);
}

/* Without an entry, the leader still knows a path of the host from the service, and takes it for data. */
static bool is_urgent(const struct place *p)
{
    return p->remote || p->content == MOUNT_CONTENT(SPECIAL);
}

Swarm__V1__NodeDescription *mount_report_build(const struct sw_map *places, int64_t now_ns)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    SW_CLEANUP(sw_free_ptr) struct place **v = sw_calloc(places->len + 1, sizeof(struct place *));
    size_t n = 0;

    for (size_t it = 0; (v[n] = sw_map_next(places, &it)) != NULL;)
        n++;
    qsort(v, n, sizeof(struct place *), by_key);
    for (size_t i = 0; i < n; i++) {
        if (v[i]->kind == PLACE_NAMED)
            add_named(d, v[i]);
        else if (v[i]->kind == PLACE_HOST_PATH && is_urgent(v[i]))
            add_host_path(d, v[i], now_ns);
    }
    for (size_t i = 0; i < n; i++) {
        if (v[i]->kind == PLACE_HOST_PATH && !is_urgent(v[i]))
            add_host_path(d, v[i], now_ns);
    }
    return d;
}

/* ---- fitting it into a description ----------------------------------------------------------- */

static size_t room_in(const Swarm__V1__NodeDescription *d, size_t spare)
{
    const size_t limit = (size_t)DESCRIPTION_BYTES_MAX;

    return limit - SW_MIN(protobuf_c_message_get_packed_size(&d->base) + spare, limit);
}

static int compare_with_name(const void *name, const void *volume)
{
    return strcmp(name, (*(Swarm__V1__NodeVolume *const *)volume)->name);
}

Swarm__V1__MountContent mount_report_content(const Swarm__V1__NodeDescription *report,
                                             const char *volume)
{
    Swarm__V1__NodeVolume *const *found = NULL;

    if (report->n_volumes > 0)
        found = bsearch(volume, report->volumes, report->n_volumes, sizeof(Swarm__V1__NodeVolume *),
                        compare_with_name);
    return found != NULL ? (*found)->content : MOUNT_CONTENT(UNKNOWN);
}

static void apply_volumes(const Swarm__V1__NodeDescription *report, size_t room,
                          Swarm__V1__NodeDescription *d)
{
    for (size_t i = 0; i < d->n_volumes && room >= CONTENT_BYTES; i++) {
        const Swarm__V1__VolumeIdentity *identity = d->volumes[i]->identity;
        const Swarm__V1__MountContent content =
            identity != NULL && identity->for_reader
                ? MOUNT_CONTENT(EMPTY)
                : mount_report_content(report, d->volumes[i]->name);

        if (content == MOUNT_CONTENT(UNKNOWN) || d->volumes[i]->mounted)
            continue;
        d->volumes[i]->content = content;
        room -= CONTENT_BYTES;
    }
}

void mount_report_add_remote(Swarm__V1__NodeDescription *d, const char *point)
{
    if (strlen(point) + ENTRY_BYTES <= room_in(d, ENTRY_BYTES))
        pb_add(&d->n_remote_mounts, &d->remote_mounts, sw_strdup(point));
}

/* Return: false if they do not all fit. */
static bool apply_mounts(const Swarm__V1__NodeDescription *report, bool former,
                         Swarm__V1__NodeDescription *d)
{
    size_t room = room_in(d, ENTRY_BYTES);

    for (size_t i = 0; i < report->n_mounts; i++) {
        const size_t bytes =
            protobuf_c_message_get_packed_size(&report->mounts[i]->base) + ENTRY_BYTES;

        if ((report->mounts[i]->former != 0) != former)
            continue;
        if (bytes > room)
            return false;
        pb_add(&d->n_mounts, &d->mounts, pb_clone(report->mounts[i]));
        room -= bytes;
    }
    return true;
}

void mount_report_apply(const Swarm__V1__NodeDescription *report, Swarm__V1__NodeDescription *d)
{
    const bool complete = apply_mounts(report, false, d);

    if (!complete) /* an entry without a service says that the list is truncated */
        pb_add(&d->n_mounts, &d->mounts, pb_new(&swarm__v1__node_mount__descriptor));
    apply_volumes(report, room_in(d, 0), d);
    if (complete)
        (void)apply_mounts(report, true, d);
}
