/* SPDX-License-Identifier: Apache-2.0
 * shutdown.c - unmount the plugins' volumes while swarmd is not running. */
#include <uv.h>

#include "agent/volume/plugin/priv.h"
#include "proto/pb.h"

static size_t count_mounts(const struct volumes *all)
{
    const struct volume_entry *e;
    size_t it = 0, n = 0;

    while ((e = sw_map_next(&all->of_plugins->entries, &it)) != NULL)
        n += e->v.record->n_mounts;
    return n;
}

static void stop_loop(void *loop, const struct sw_err *err)
{
    (void)err;
    uv_stop(loop);
}

static void unmount_and_wait(struct volumes *all, uint64_t wait_ms)
{
    struct volume_request *r = volume_request_new(all, wait_ms, true, stop_loop, all->o.loop);
    const struct volume_op_options o = { .kind = VOLUME_OP_CLEAN_UP, .request = r };
    struct volume_entry *e;
    size_t it = 0;

    all->of_plugins->stopping = true;
    while ((e = sw_map_next(&all->of_plugins->entries, &it)) != NULL) {
        for (size_t i = 0; i < e->v.record->n_mounts; i++)
            pb_set_string(&e->v.record->mounts[i]->container, "");
        if (e->v.record->n_mounts > 0)
            volume_op_queue(e, &o);
    }
    (void)uv_run(all->o.loop, UV_RUN_DEFAULT);
}

int plugin_volumes_unmount_all(struct uv_loop_s *loop, struct plugins *plugins, const char *dir,
                               uint64_t wait_ms, struct sw_err *err)
{
    /* volumes_new() would also load the local volumes and resume their removals. */
    struct volumes all = { .o = { .loop = loop, .plugins = plugins }, .dir = sw_strdup(dir) };
    int r = plugin_volumes_init(&all, err);

    if (count_mounts(&all) > 0)
        unmount_and_wait(&all, wait_ms);
    if (count_mounts(&all) > 0)
        r = sw_err_set(err, SW_E_UNAVAILABLE, "no reply for %zu of the mounts", count_mounts(&all));
    plugin_volumes_fini(&all);
    sw_free(all.dir);
    return r;
}
