/* SPDX-License-Identifier: Apache-2.0
 * needed.h - this node's part in keeping the images that services need
 * (manager/dispatcher/image/copies.h). Loop thread only. */
#ifndef SWARM_AGENT_IMAGE_GC_NEEDED_H
#define SWARM_AGENT_IMAGE_GC_NEEDED_H

#include "agent/image/gc/gc.h"

/** image_on_keep_call() - serve METHOD_KEEP_IMAGES: set image.needed of all images, and write the
 * index if that changed any. @arg is the struct image_gc. */
void image_on_keep_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

/** image_on_copy_call() - serve METHOD_COPY_IMAGE. The call fails with SW_E_EXHAUSTED if the image
 * would take the disk above the threshold of the garbage collection. A transfer that has begun
 * continues if the call is canceled. @arg is the struct image_gc. */
void image_on_copy_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

#endif
