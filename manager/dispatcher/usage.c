/* SPDX-License-Identifier: Apache-2.0
 * usage.c - keep the resource usage and the time that heartbeats carry. None of it is stored. */
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"

#define FILE_SYSTEMS_MAX  32
#define MOUNT_POINT_BYTES 320
#define AMOUNT_MAX        ((uint64_t)1 << 62)
#define TIME_MAX_NS       ((uint64_t)1 << 62) /* the year 2116, so that differences cannot overflow */

static Swarm__V1__FileSystemUsage *checked_copy(const Swarm__V1__FileSystemUsage *reported)
{
    Swarm__V1__FileSystemUsage *fs = pb_new(&swarm__v1__file_system_usage__descriptor);

    fs->mount_point = sw_strndup(reported->mount_point, MOUNT_POINT_BYTES);
    sw_text_repair(fs->mount_point);
    for (char *c = fs->mount_point; *c != '\0'; c++) {
        if ((unsigned char)*c < 0x20 || *c == 0x7f)
            *c = '?';
    }
    fs->size_bytes = SW_MIN(reported->size_bytes, AMOUNT_MAX);
    fs->available_bytes = SW_MIN(reported->available_bytes, fs->size_bytes);
    fs->inodes = SW_MIN(reported->inodes, AMOUNT_MAX);
    fs->available_inodes = SW_MIN(reported->available_inodes, fs->inodes);
    return fs;
}

void session_note_usage(struct session *s, const Swarm__V1__Heartbeat *heartbeat)
{
    int64_t clock_ns;

    if (s->used == NULL || heartbeat->n_file_systems > 0) {
        pb_free(s->used);
        s->used = pb_new(&swarm__v1__node_usage__descriptor);
    }
    s->used->node = s->node;
    s->used->nano_cpus = heartbeat->used_nano_cpus;
    s->used->memory_bytes = heartbeat->used_memory_bytes;
    for (size_t i = 0; i < heartbeat->n_file_systems && i < FILE_SYSTEMS_MAX; i++)
        pb_add(&s->used->n_file_systems, &s->used->file_systems,
               checked_copy(heartbeat->file_systems[i]));
    clock_ns = (int64_t)SW_MIN(heartbeat->time_ns, TIME_MAX_NS) - sw_mono_ns();
    if (!s->has_clock || clock_ns > s->clock_ns)
        s->clock_ns = clock_ns;
    s->has_clock = true;
}

const Swarm__V1__NodeUsage *dispatcher_node_usage(const struct dispatcher *d, uint64_t node)
{
    const struct session *s = sw_map_get(&d->by_node, node);

    return s != NULL && s->up ? s->used : NULL;
}

void dispatcher_usage(const struct dispatcher *d,
                      void (*each)(void *arg, const Swarm__V1__NodeUsage *usage), void *arg)
{
    sw_list_each(l, &d->sessions)
    {
        const struct session *s = sw_list_entry(l, struct session, link);

        if (s->up && s->used != NULL)
            each(arg, s->used);
    }
}

bool dispatcher_take_clock(struct dispatcher *d, uint64_t node, int64_t *offset_ns)
{
    struct session *s = sw_map_get(&d->by_node, node);

    if (s == NULL || !s->has_clock)
        return false;
    *offset_ns = s->clock_ns + sw_mono_ns() - sw_now_ns();
    s->has_clock = false;
    return true;
}
