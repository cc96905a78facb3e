/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/report.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

/* Tasks that come and go within this time do not change the report. */
#define STEADY_NS (60 * SW_NS_PER_S)

#define ENTRY_BYTES   4 /* the tag and length of an entry */
#define CONTENT_BYTES 4 /* NodeVolume.content, and perhaps a longer length */

/* ---- building -------------------------------------------------------------------------------- */

static int compare_paths(const struct place *a, const struct place *b)
{
    int order = (int)a->kind - (int)b->kind;

    if (order == 0)
        order = strcmp(a->mount->service, b->mount->service);
    if (order == 0)
        order = strcmp(a->mount->target, b->mount->target);
    return order != 0 || a->kind == PLACE_ANONYMOUS ? order : strcmp(a->key, b->key);
}

static int by_path_and_value(const void *x, const void *y)
{
    const struct place *a = *(struct place *const *)x;
    const struct place *b = *(struct place *const *)y;
    const int order = compare_paths(a, b);

    return order != 0 ? order : place_compare_value(a, b);
}

static void add_entry(Swarm__V1__NodeDescription *d, const struct place *p, bool ended)
{
    Swarm__V1__NodeMount *m = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&m->service, p->mount->service);
    pb_set_string(&m->target, p->mount->target);
    if (p->kind == PLACE_HOST_PATH)
        pb_set_string(&m->host_path, p->path);
    if (p->volume != NULL && (p->kind == PLACE_HOST_PATH || p->content == MOUNT_CONTENT(HAS_DATA) ||
                              p->incomplete || (ended && p->content == MOUNT_CONTENT(UNKNOWN))))
        pb_set_string(&m->volume, p->volume);
    m->content = p->content;
    m->from_image = p->mount->from_image;
    m->remote = p->remote;
    m->ended = ended;
    m->unchanged = place_is_unchanged(p);
    m->incomplete = p->incomplete && p->content == MOUNT_CONTENT(UNKNOWN);
    pb_add(&d->n_mounts, &d->mounts, m);
}

static bool is_in_use(const struct place *p, int64_t now_ns)
{
    return p->mount->ended_ns == 0 || p->mount->ended_ns > now_ns - STEADY_NS;
}

/* @v has the @n volumes of one service and path, the most valuable first. */
static void add_anonymous(Swarm__V1__NodeDescription *d, struct place *const *v, size_t n,
                          int64_t now_ns)
{
    const struct place *current = NULL; /* stands for all tasks that have not ended */
    const struct place *empty = NULL;
    size_t ended = 0;

    for (size_t i = 0; i < n; i++) {
        const struct place *p = v[i];

        if (p->mount->ended_ns != 0 && p->content != MOUNT_CONTENT(EMPTY)) {
            if (ended++ < PLACES_LONGEST_USED)
                add_entry(d, p, true);
        } else if (p->mount->ended_ns == 0 && current == NULL) {
            current = p;
        } else if (empty == NULL && is_in_use(p, now_ns)) {
            empty = p;
        }
    }
    if (ended >= PLACES_LONGEST_USED &&
        (current == NULL || current->mount->created_ns > now_ns - STEADY_NS))
        return;
    if (current != NULL || empty != NULL)
        add_entry(d, current != NULL ? current : empty, false);
}

static void add_named(Swarm__V1__NodeDescription *d, const struct place *p)
{
    Swarm__V1__NodeVolume *volume = pb_new(&swarm__v1__node_volume__descriptor);

    pb_set_string(&volume->name, p->volume);
    volume->content = p->content;
    pb_add(&d->n_volumes, &d->volumes, volume);
}

/* Without an entry, the leader still knows a path of the host from the service, and takes it for data. */
static int urgency_of(const Swarm__V1__NodeMount *m)
{
    if (m->host_path[0] == '\0' && (m->content == MOUNT_CONTENT(HAS_DATA) || m->incomplete))
        return 0;
    return m->remote || m->content == MOUNT_CONTENT(SPECIAL) ? 1 : m->host_path[0] != '\0' ? 2 : 3;
}

static void sort_by_urgency(Swarm__V1__NodeDescription *d)
{
    SW_CLEANUP(sw_free_ptr) Swarm__V1__NodeMount **all = d->mounts;
    const size_t n = d->n_mounts;

    d->mounts = NULL;
    d->n_mounts = 0;
    for (int urgency = 0; urgency < 4; urgency++) {
        for (size_t i = 0; i < n; i++) {
            if (urgency_of(all[i]) == urgency)
                pb_add(&d->n_mounts, &d->mounts, all[i]);
        }
    }
}

Swarm__V1__NodeDescription *mount_report_build(const struct sw_map *places, int64_t now_ns)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    SW_CLEANUP(sw_free_ptr) struct place **v = sw_calloc(places->len + 1, sizeof(struct place *));
    size_t n = 0;

    for (size_t it = 0; (v[n] = sw_map_next(places, &it)) != NULL;)
        n++;
    qsort(v, n, sizeof(struct place *), by_path_and_value);
    for (size_t i = 0, end; i < n; i = end) {
        for (end = i + 1; end < n && compare_paths(v[i], v[end]) == 0;)
            end++;
        if (v[i]->kind == PLACE_ANONYMOUS)
            add_anonymous(d, v + i, end - i, now_ns);
        else if (v[i]->kind == PLACE_HOST_PATH)
            add_entry(d, v[i], !is_in_use(v[i], now_ns));
        else
            add_named(d, v[i]);
    }
    sort_by_urgency(d);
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
        const Swarm__V1__MountContent content = mount_report_content(report, d->volumes[i]->name);

        if (content == MOUNT_CONTENT(UNKNOWN) || d->volumes[i]->mounted)
            continue;
        d->volumes[i]->content = content;
        room -= CONTENT_BYTES;
    }
}

void mount_report_apply(const Swarm__V1__NodeDescription *report, Swarm__V1__NodeDescription *d)
{
    size_t room = room_in(d, ENTRY_BYTES);

    for (size_t i = 0; i < report->n_mounts; i++) {
        const size_t bytes =
            protobuf_c_message_get_packed_size(&report->mounts[i]->base) + ENTRY_BYTES;

        if (bytes > room) { /* an entry without a service says that the list is truncated */
            pb_add(&d->n_mounts, &d->mounts, pb_new(&swarm__v1__node_mount__descriptor));
            break;
        }
        pb_add(&d->n_mounts, &d->mounts, pb_clone(report->mounts[i]));
        room -= bytes;
    }
    apply_volumes(report, room_in(d, 0), d);
}
