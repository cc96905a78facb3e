/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/disk/contents.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/size.h"

#define TREE_NS  (20 * SW_NS_PER_S)
#define TOTAL_NS (120 * SW_NS_PER_S)

struct count {
    uint64_t max_entries;
    int64_t deadline_ns;
    uint64_t used[DISK_RESOURCES];
    uint64_t counted[DISK_RESOURCES];
    bool incomplete;
    struct disk_part sums[DISK_RESOURCES][DISK_PART_KINDS];
    struct disk_contents *out;
};

static bool is_notable(const struct count *c, enum disk_resource r, const struct disk_part *p)
{
    return p->amount > 0 && (p->amount >= c->used[r] / 10 || p->incomplete);
}

static void rank(struct disk_part largest[DISK_PARTS_MAX], struct disk_part part)
{
    for (size_t i = 0; i < DISK_PARTS_MAX; i++) {
        const struct disk_part other = largest[i];

        if (part.amount > other.amount) {
            largest[i] = part;
            part = other;
        }
    }
}

/* @volume: NULL unless @kind is DISK_PART_SMALL_VOLUMES. */
static void count_tree(struct count *c, const char *path, enum disk_part_kind kind,
                       const char *volume)
{
    const int64_t deadline_ns = SW_MIN(sw_mono_ns() + TREE_NS, c->deadline_ns);
    const struct sw_tree_usage tree = sw_tree_count(path, c->max_entries, deadline_ns);

    c->incomplete |= tree.incomplete;
    for (enum disk_resource r = 0; r < DISK_RESOURCES; r++) {
        struct disk_part part = { .kind = DISK_PART_VOLUME,
                                  .amount = r == DISK_BYTES ? tree.allocated_bytes : tree.inodes,
                                  .incomplete = tree.incomplete };

        c->counted[r] += part.amount;
        if (volume != NULL && is_notable(c, r, &part)) {
            (void)snprintf(part.volume, sizeof(part.volume), "%s", volume);
            rank(c->out->largest[r], part);
        } else {
            c->sums[r][kind].amount += part.amount;
            c->sums[r][kind].incomplete |= part.incomplete;
        }
    }
}

static void each_entry(struct count *c, const char *dir,
                       void (*visit)(struct count *c, const char *path, const char *name))
{
    DIR *d = opendir(dir);
    const struct dirent *e;

    if (d == NULL)
        return;
    while ((e = readdir(d)) != NULL) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, e->d_name);

        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            visit(c, path, e->d_name);
    }
    (void)closedir(d);
}

/* The files of a bundle are listed in agent/sandbox/container.h. */
static void count_bundle_entry(struct count *c, const char *path, const char *name)
{
    enum disk_part_kind kind = DISK_PART_CONTAINER_FILES;

    if (strcmp(name, "volumes") == 0)
        kind = DISK_PART_ANONYMOUS_VOLUMES;
    else if (strstr(name, "log") != NULL)
        kind = DISK_PART_LOGS;
    count_tree(c, path, kind, NULL);
}

static void count_bundle(struct count *c, const char *path, const char *name)
{
    (void)name;
    each_entry(c, path, count_bundle_entry);
}

/* The name of a volume cannot begin with a dot. */
static void count_if_hidden(struct count *c, const char *path, const char *name)
{
    if (name[0] == '.')
        count_tree(c, path, DISK_PART_VOLUME_COPIES, NULL);
}

static void count_place(struct count *c, const struct disk_place *p)
{
    static const enum disk_part_kind whole[] = {
        [DISK_PLACE_IMAGES] = DISK_PART_IMAGES,
        [DISK_PLACE_BUILD] = DISK_PART_BUILD_CACHE,
        [DISK_PLACE_MANAGER] = DISK_PART_MANAGER,
        [DISK_PLACE_REPLICATED] = DISK_PART_REPLICATED,
        [DISK_PLACE_PLUGINS] = DISK_PART_PLUGINS,
        [DISK_PLACE_BACKUP] = DISK_PART_VOLUME_COPIES,
        [DISK_PLACE_VOLUME] = DISK_PART_SMALL_VOLUMES,
    };

    if (p->kind == DISK_PLACE_CONTAINERS)
        each_entry(c, p->path, count_bundle);
    else if (p->kind == DISK_PLACE_VOLUMES)
        each_entry(c, p->path, count_if_hidden);
    else if (p->kind != DISK_PLACE_STATE)
        count_tree(c, p->path, whole[p->kind], p->volume);
}

static void rank_sums(struct count *c, enum disk_resource r)
{
    struct disk_part *largest = c->out->largest[r];

    c->sums[r][c->incomplete ? DISK_PART_UNCOUNTED : DISK_PART_OUTSIDE].amount =
        c->used[r] - SW_MIN(c->counted[r], c->used[r]);
    for (enum disk_part_kind k = 0; k < DISK_PART_KINDS; k++) {
        c->sums[r][k].kind = k;
        if (is_notable(c, r, &c->sums[r][k]))
            rank(largest, c->sums[r][k]);
    }
}

void disk_contents_count(const struct disk_places *places, const struct disk_space *space,
                         uint64_t max_entries, struct disk_contents *out)
{
    struct count c = { .max_entries = max_entries,
                       .deadline_ns = sw_mono_ns() + TOTAL_NS,
                       .out = out };

    memset(out, 0, sizeof(*out));
    for (enum disk_resource r = 0; r < DISK_RESOURCES; r++)
        c.used[r] = space->of[r].total - space->of[r].available;
    for (size_t i = 0; i < places->n; i++)
        count_place(&c, &places->v[i]);
    for (enum disk_resource r = 0; r < DISK_RESOURCES; r++)
        rank_sums(&c, r);
}
