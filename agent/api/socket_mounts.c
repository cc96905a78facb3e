/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/socket_mounts.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/api/socket/holder.h"
#include "agent/api/socket/protocol.h"
#include "agent/container/ctr.h"
#include "agent/sandbox/remount_socket.h"
#include "common/base/alloc.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define REPAIR_MS 60000 /* the source of a bind mount may be on a file server that is down */

struct running {
    struct sw_list link;
    char *bundle;
    int pid;
    int mount_ns; /* unlike a pid, this cannot come to mean another process */
};

struct repair {
    struct sw_list containers; /* struct running */
    char paths[SOCKET_HELD_MAX][sizeof(((struct sockaddr_un *)NULL)->sun_path)];
    size_t n_paths;
};

static void add_if_running(void *arg, struct ctr *ctr)
{
    struct repair *repair = arg;
    struct ctr_info info;
    struct running *c;
    char path[64];

    ctr_get_info(ctr, &info);
    if (info.pid <= 0)
        return;
    c = sw_calloc(1, sizeof(*c));
    (void)snprintf(path, sizeof(path), "/proc/%d/ns/mnt", info.pid);
    c->mount_ns = open(path, O_RDONLY | O_CLOEXEC);
    c->pid = info.pid;
    c->bundle = ctr_bundle(ctr);
    sw_list_push_back(&repair->containers, &c->link);
}

/* Unlike the repair, this looks at no mount's source, which may be on a file server. The kernel
 * appends "//deleted" to the root of such a mount. */
static bool mounts_deleted_file(int pid)
{
    char path[64];
    char *line = NULL;
    size_t size = 0;
    bool found = false;
    FILE *mounts;

    (void)snprintf(path, sizeof(path), "/proc/%d/mountinfo", pid);
    mounts = fopen(path, "re");
    if (mounts == NULL)
        return false;
    while (!found && getline(&line, &size, mounts) > 0)
        found = strstr(line, "//deleted ") != NULL;
    free(line);
    (void)fclose(mounts);
    return found;
}

static void repair_container(const struct running *c, const char *path)
{
    struct sw_err err;
    int r = container_remount_socket(c->bundle, c->mount_ns, path, &err);

    if (r < 0)
        log_warn("container needs a restart to use the API socket bundle=%s error=\"%s\"",
                 c->bundle, err.msg);
    else if (r > 0)
        log_info("mounted the new API socket bundle=%s", c->bundle);
}

static int repair_work(void *data, struct sw_err *err)
{
    struct repair *repair = data;

    (void)err;
    sw_list_each(l, &repair->containers)
    {
        const struct running *c = sw_list_entry(l, struct running, link);

        if (c->mount_ns < 0 || !mounts_deleted_file(c->pid))
            continue;
        for (size_t i = 0; i < repair->n_paths; i++)
            repair_container(c, repair->paths[i]);
    }
    return 0;
}

static void repair_done(void *arg, void *data, const struct sw_err *err)
{
    struct sw_work **job = arg;

    (void)data;
    *job = NULL;
    if (err != NULL)
        log_warn("%s", err->msg);
}

static void repair_free(void *data)
{
    struct repair *repair = data;

    sw_list_each_safe(l, &repair->containers)
    {
        struct running *c = sw_list_entry(l, struct running, link);

        sw_close_ptr(&c->mount_ns);
        sw_free(c->bundle);
        sw_free(c);
    }
    sw_free(repair);
}

void socket_mounts_repair(struct sw_work **job, struct uv_loop_s *loop,
                          const struct ctr_table *table, const struct socket_holder *sockets)
{
    struct repair *repair = sw_calloc(1, sizeof(*repair));
    const struct sw_work_ops ops = { .work = repair_work,
                                     .done = repair_done,
                                     .free = repair_free,
                                     .data = repair,
                                     .arg = job,
                                     .deadline_ms = REPAIR_MS,
                                     .what = "mount the new API socket in containers" };
    struct sw_err err;
    const char *path;

    sw_list_init(&repair->containers);
    while ((path = socket_holder_path(sockets, repair->n_paths)) != NULL)
        (void)snprintf(repair->paths[repair->n_paths++], sizeof(repair->paths[0]), "%s", path);
    if (repair->n_paths > 0)
        ctr_table_each(table, NULL, add_if_running, repair);
    if (sw_list_empty(&repair->containers)) {
        repair_free(repair);
    } else if (sw_work_start(job, loop, &ops, &err) < 0) {
        log_warn("%s", err.msg);
        repair_free(repair);
    }
}
