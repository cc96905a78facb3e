/* SPDX-License-Identifier: Apache-2.0
 * gc.h - garbage collection of the images that this node has fetched on its own, and of builds without a tag.
 *
 * How it works. A timer checks how full the image store's file system is. Above the threshold, a
 * run lists the candidates, least recently used first: images that are marked automatic (image.h)
 * or are untagged builds, and that no container or build uses. It sends them to the leader in batches. The leader knows the
 * services and the other nodes, and replies which may be removed
 * (manager/dispatcher/image/release.h). The run removes those until enough space is free. Without a
 * reply it removes nothing.
 *
 * Superseded builds go however empty the disk is: those that were deployed (image.deployed_in) and have
 * no tag any more. Such a build may exist nowhere else, so only the cluster state that once needed it
 * can release it. A restored state and another cluster cannot.
 *
 * Loop thread only. */
#ifndef SWARM_AGENT_IMAGE_GC_GC_H
#define SWARM_AGENT_IMAGE_GC_GC_H

#include "agent/image/peer/locate.h"

#define IMAGE_GC_MARGIN_PERCENT 5 /* a run frees space down to this far below the threshold */
/* A deploy builds all its images before it updates a service, and another deploy may take their tags
 * meanwhile. A build that no service has needed yet is not superseded for this long. */
#define IMAGE_GC_DEPLOY_WAIT_S 86400

struct image_gc;     /* opaque */
struct image_gc_run; /* opaque */

struct image_gc_options {
    const struct image_swarm *swarm; /* borrowed: the loop, the store and the way to the leader */
    unsigned threshold_percent;      /* of the file system; 100 turns automatic runs off */
    int64_t min_age_ns;              /* automatic runs keep images that were used more recently */
    int64_t superseded_min_age_ns;   /* the same for superseded builds */
    /** on_removed() - images have left the store, possibly before its index is written. */
    void (*on_removed)(void *arg);
    /** pull() - get @reference from another node or else from its registry, with the credentials of
     * @service. @done is called once; its @err has the code 0 on success. */
    void (*pull)(void *arg, const char *reference, uint64_t service,
                 void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    void *arg;
};

/** image_gc_new() - start watching the disk. @o is copied. Release the result with image_gc_free(). */
struct image_gc *image_gc_new(const struct image_gc_options *o);
/** image_gc_stop() - call it before the store is closed. Runs end with SW_E_CANCELED, possibly
 * inside this call, and from then on the functions below fail with it. */
void image_gc_stop(struct image_gc *gc);
void image_gc_free(struct image_gc *gc); /* after image_gc_stop() and the end of the loop */

struct image_gc_result {
    unsigned images;
    uint64_t bytes; /* their blobs and unpacked layers, except those that other images share */
};

/** image_gc_done() - @err is NULL if the run was complete and its removals are on disk. Otherwise
 * @result counts what was removed before the error. */
typedef void image_gc_done(void *arg, const struct image_gc_result *result,
                           const struct sw_err *err);

/**
 * image_gc_collect() - remove every candidate that the leader allows, whatever its age and however
 *                      full the disk is
 * @only_fetched: keep the images that were built on this node
 * @out:  borrowed until @done or image_gc_cancel()
 * @done: runs once, never from within this call
 *
 * Return: 0; SW_E_CANCELED.
 */
[[nodiscard]] int image_gc_collect(struct image_gc *gc, bool only_fetched,
                                   struct image_gc_run **out, image_gc_done *done, void *arg,
                                   struct sw_err *err);
/** image_gc_cancel() - stop @run, which may be NULL. Its callback does not run. */
void image_gc_cancel(struct image_gc_run *run);

/* As df(1) counts: blocks that are reserved for root are not part of the size. */
struct image_disk {
    uint64_t bytes;
    uint64_t used_bytes;
};
/** image_gc_disk() - measure the file system of the store. Return: 0; SW_E_CANCELED; -errno. */
[[nodiscard]] int image_gc_disk(const struct image_gc *gc, struct image_disk *out,
                                struct sw_err *err);

#endif
