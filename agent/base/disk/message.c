/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/disk/message.h"

#include <inttypes.h>
#include <string.h>

#include "agent/base/problem/problem.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"

#define MOUNT_POINT_BYTES 80
#define ENLARGE           "enlarge the file system"

static const struct {
    const char *name;
    const char *remedy; /* if it is the largest part; NULL: search with du(1) */
} kinds[DISK_PART_KINDS] = {
    [DISK_PART_NONE] = { "", "free some space, or " ENLARGE },
    [DISK_PART_VOLUME] = { "volume ", "delete data in the volume, or " ENLARGE },
    [DISK_PART_SMALL_VOLUMES] = { "smaller volumes",
                                  "compare them with \"swarm system df -v\" on the node" },
    [DISK_PART_VOLUME_COPIES] = { "temporary copies of volumes",
                                  "wait for the backup, move or restore to end, or " ENLARGE },
    [DISK_PART_REPLICATED] = { "replicated volumes", ENLARGE },
    [DISK_PART_IMAGES] = { "images", "remove unused ones with \"swarm system prune --all-nodes\"" },
    [DISK_PART_BUILD_CACHE] = { "the build cache",
                                "run \"swarm builder prune --all\" on the node" },
    [DISK_PART_LOGS] = { "container logs", "lower the log options max-size and max-file" },
    [DISK_PART_CONTAINER_FILES] = { "files written in containers",
                                    "find them with \"swarm ps --all --size\" on the node" },
    [DISK_PART_ANONYMOUS_VOLUMES] = { "anonymous volumes of containers",
                                      "delete data in them, or " ENLARGE },
    [DISK_PART_MANAGER] = { "the manager's Raft log", ENLARGE },
    [DISK_PART_PLUGINS] = { "plugins", "remove plugins or their data, or " ENLARGE },
    [DISK_PART_OUTSIDE] = { "data outside swarm's directory and volumes", NULL },
    [DISK_PART_UNCOUNTED] = { "data that was not counted", NULL },
};

/* The end of a long path is kept, because it has the name of the volume. */
static void put_path(struct sw_buf *out, const char *path)
{
    const size_t len = strlen(path);

    if (len > MOUNT_POINT_BYTES)
        sw_buf_printf(out, "...%s", path + len - MOUNT_POINT_BYTES);
    else
        sw_buf_puts(out, path);
}

static void put_state(struct sw_buf *out, const struct disk_finding *f)
{
    sw_buf_puts(out, "the file system at ");
    put_path(out, f->mount_point);
    if (f->level == DISK_FILLING)
        sw_buf_printf(out, f->resource == DISK_BYTES ? " is %u%% full" : " uses %u%% of its inodes",
                      f->percent);
    else
        sw_buf_puts(out, f->resource == DISK_BYTES ? " is full" : " has no free inodes");
    if (f->others > 0)
        sw_buf_printf(out, " (likewise %u other%s)", f->others, f->others > 1 ? "s" : "");
}

static void put_part(struct sw_buf *out, enum disk_resource resource, const struct disk_part *p)
{
    static const char *const units[] = { "KiB", "MiB", "GiB", "TiB", "PiB", "EiB" };
    double size = (double)p->amount / 1024;
    size_t unit = 0;

    for (; size >= 1024 && unit + 1 < SW_ARRAY_LEN(units); unit++)
        size /= 1024;
    sw_buf_printf(out, "%s%s (%s", kinds[p->kind].name, p->volume,
                  p->incomplete ? "at least " : "");
    if (resource == DISK_BYTES)
        sw_buf_printf(out, "%.*f %s)", size < 10, size, units[unit]);
    else
        sw_buf_printf(out, "%" PRIu64 " files)", p->amount);
}

static void put_message(struct sw_buf *out, const struct disk_finding *f, size_t max_parts)
{
    const char *remedy = kinds[f->parts[0].kind].remedy;

    put_state(out, f);
    for (size_t i = 0; i < max_parts && f->parts[i].kind != DISK_PART_NONE; i++) {
        sw_buf_puts(out, i == 0 ? "; it holds " : ", ");
        put_part(out, f->resource, &f->parts[i]);
    }
    if (remedy != NULL)
        sw_buf_printf(out, ": %s", remedy);
    else
        sw_buf_printf(out, ": find it with \"du -x %s -d 3\" at that mount point",
                      f->resource == DISK_BYTES ? "-h" : "--inodes");
}

char *disk_message(const struct disk_finding *f)
{
    struct sw_buf text = SW_BUF_INIT;

    for (size_t n = DISK_PARTS_MAX; n > 0 && (text.len == 0 || text.len > PROBLEM_MESSAGE_MAX);
         n--) {
        sw_buf_clear(&text);
        put_message(&text, f, n);
    }
    return sw_allocated(sw_buf_steal(&text));
}
