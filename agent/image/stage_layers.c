/* SPDX-License-Identifier: Apache-2.0
 * stage_layers.c - unpack the layers of an image in parallel when their blobs are already on
 * disk. */
#include <string.h>

#include "agent/image/parallel.h"
#include "agent/image/remote.h"
#include "agent/image/stage.h"
#include "common/base/alloc.h"

/* Below this total blob size, starting more swarm-unpack processes costs more than it saves. */
#define WORTH_BYTES ((uint64_t)4 << 20)

struct unpacking {
    const struct stage_image *what;
    struct stage *lanes;
    bool *missing; /* one per layer */
};

static int unpack_one(void *arg, unsigned lane, size_t i, struct sw_err *err)
{
    const struct unpacking *u = arg;
    uint64_t bytes;
    int r = !u->missing[i]
                ? 0
                : stage_layer(&u->lanes[lane], u->what->manifest->items[i].digest,
                              u->what->layer_blobs[i], u->what->facts->diff_ids[i], &bytes, err);

    return r == 0 || r == SW_E_CANCELED ? r : sw_err_wrap(err, "layer %zu", i + 1);
}

static void end_lane(void *arg, unsigned lane)
{
    const struct unpacking *u = arg;

    child_close(&u->lanes[lane].child); /* it would die with this thread anyway */
}

/* Fills @missing, and returns whether unpacking in parallel is worthwhile. */
static bool find_missing(const struct stage *s, const struct manifest *m, bool *missing)
{
    struct disk_layer_meta meta;
    uint64_t bytes = 0;
    size_t n = 0;

    for (size_t i = 0; i < m->n_items; i++) {
        missing[i] = !stage_layer_is_there(s, m->items[i].digest, &meta);
        for (size_t k = 0; k < i; k++)
            missing[i] = missing[i] && strcmp(m->items[k].digest, m->items[i].digest) != 0;
        n += missing[i];
        bytes += missing[i] ? m->items[i].size : 0;
    }
    return n > 1 && bytes >= WORTH_BYTES;
}

int stage_layers(struct stage *s, const struct stage_image *what, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    bool *missing = sw_calloc(what->manifest->n_items + 1, sizeof(*missing));
    SW_CLEANUP(sw_free_ptr) struct stage *lanes = sw_calloc(IMAGE_LANES, sizeof(*lanes));
    struct unpacking u = { what, lanes, missing };
    const struct parallel_job job = { .n = what->manifest->n_items,
                                      .run = unpack_one,
                                      .end = end_lane,
                                      .arg = &u,
                                      .cancel_fd = s->cancel_fd };
    int r;

    if (!find_missing(s, what->manifest, missing))
        return 0; /* stage_image() unpacks them one by one */
    for (unsigned i = 0; i < IMAGE_LANES; i++)
        stage_lane(&lanes[i], s);
    r = parallel_run(&job, err);
    for (unsigned i = 0; i < IMAGE_LANES; i++)
        stage_join(s, &lanes[i]);
    return r;
}
