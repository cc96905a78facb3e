/* SPDX-License-Identifier: Apache-2.0
 * pull.h - internals of a pull; private to agent/image. */
#ifndef SWARM_AGENT_IMAGE_PULL_PULL_H
#define SWARM_AGENT_IMAGE_PULL_PULL_H

#include "agent/image/op.h"
#include "agent/image/progress.h"
#include "agent/image/remote.h"

struct pull_layers {
    struct stage *stage;
    const struct image_remote *from;
    const struct progress *say;
    const struct manifest *manifest;
    const struct config_facts *facts;
    bool known; /* the config is already stored; if the layers are too, print nothing */
    bool missing[MANIFEST_LAYERS_MAX]; /* set by pull_layers() */
};

/** pull_layers() - download and unpack the missing layers in parallel. @blobs has one slot per
 * layer and receives the downloaded ones; the entries of @layers are set to point to those. */
[[nodiscard]] int pull_layers(struct pull_layers *p, struct staged_blob *blobs,
                              const struct staged_blob **layers, struct sw_err *err);
/** pull_layer_is_there() - whether the layer with the blob @digest is stored or staged, and
 * unpacked. */
bool pull_layer_is_there(const struct stage *s, const char *digest);
/** pull_blob_is_there() - whether the blob is in the store or already staged by this operation. */
bool pull_blob_is_there(const struct stage *s, const char *digest);

#endif
