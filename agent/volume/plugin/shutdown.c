/* SPDX-License-Identifier: Apache-2.0
 * shutdown.c - unmount the plugins' volumes while swarmd is not running. */
#include <uv.h>

#include "agent/volume/plugin/priv.h"
#include "proto/pb.h"

static size_t count_mounts(const struct volumes *all)
{
    size_t n = 0;

    for (size_t i = 0; i < volume_entries_count(all); i++)
        n += volume_entry_at(all, i)->record->n_mounts;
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

    all->of_plugins->stopping = true;
    for (size_t k = 0; k < volume_entries_count(all); k++) {
        struct volume_entry *e = volume_entry_at(all, k);

        for (size_t i = 0; i < e->record->n_mounts; i++)
            pb_set_string(&e->record->mounts[i]->container, "");
        if (e->record->n_mounts > 0)
            volume_op_queue(e, &o);
    }
    (void)uv_run(all->o.loop, UV_RUN_DEFAULT);
}

int plugin_volumes_unmount_all(struct uv_loop_s *loop, struct plugins *plugins, const char *dir,
                               uint64_t wait_ms, struct sw_err *err)
{
    /* volumes_new() would also load the local volumes and resume their removals. */
    struct volumes all = { .o = { .loop = loop, .plugins = plugins }, .dir = sw_strdup(dir) };
    int r;

    sw_list_init(&all.requests);
    r = plugin_volumes_init(&all, err);
    if (count_mounts(&all) > 0)
        unmount_and_wait(&all, wait_ms);
    if (count_mounts(&all) > 0)
        r = sw_err_set(err, SW_E_UNAVAILABLE, "no reply for %zu of the mounts", count_mounts(&all));
    plugin_volumes_fini(&all);
    volume_requests_abort(&all);
    sw_free(all.v);
    sw_free(all.dir);
    return r;
}
