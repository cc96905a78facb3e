/* SPDX-License-Identifier: Apache-2.0
 * run.h - one run of the garbage collection (private to the folder). */
#ifndef SWARM_AGENT_IMAGE_GC_RUN_H
#define SWARM_AGENT_IMAGE_GC_RUN_H

#include "agent/image/gc/gc.h"
#include "common/base/list.h"
#include "swarm/v1/disk.pb-c.h"

struct gc_goal {
    uint64_t bytes;         /* the run ends when it has freed this much */
    int64_t used_before_ns; /* images that were used later are not candidates */
    image_gc_done *done;
    void *arg;
    bool by_user;
    bool only_fetched; /* the builds of this node stay */
    bool only_superseded;
};

/** gc_options() - Return: those of @gc, borrowed; NULL with SW_E_CANCELED after image_gc_stop(). */
const struct image_gc_options *gc_options(const struct image_gc *gc, struct sw_err *err);
/** gc_add_to_batch() - append @img. Its digests[0] is the image ID, followed by one entry for each of
 * @img->digests. */
void gc_add_to_batch(Swarm__V1__ReleaseImagesRequest *batch, const struct image *img);

/** gc_is_candidate() - whether @img is automatic or an untagged build, is unused, and matches @goal. */
bool gc_is_candidate(const struct image_store *s, const struct image *img,
                     const struct gc_goal *goal);

/** gc_run_start() - like image_gc_collect(). @o is borrowed, and the run is in the list @runs, until
 * it ends. @goal is copied. */
struct image_gc_run *gc_run_start(const struct image_gc_options *o, struct sw_list *runs,
                                  const struct gc_goal *goal);
/** gc_run_stop_all() - end the @runs with @why, except those that only wait for the index to be
 * written. */
void gc_run_stop_all(struct sw_list *runs, const struct sw_err *why);

#endif
