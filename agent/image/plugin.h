/* SPDX-License-Identifier: Apache-2.0
 * plugin.h - create the image of a managed plugin.
 *
 * A plugin is stored and distributed like an image. Its config has the media type
 * MEDIA_DOCKER_PLUGIN, and only "rootfs" in common with that of an image. */
#ifndef SWARM_AGENT_IMAGE_PLUGIN_H
#define SWARM_AGENT_IMAGE_PLUGIN_H

#include "agent/image/image.h"

/** image_plugin_parse() - convert config.json into the object to store, as a new reference. Runs on
 * the operation's thread. Return: 0 or a negative code. */
typedef int image_plugin_parse(struct json_t **out, const char *text, size_t len,
                               struct sw_err *err);

/** image_import_plugin() - like image_import(), for a tar that contains config.json and the
 * directory rootfs. The image gets no name; on_line() reports its ID. */
[[nodiscard]] int image_import_plugin(struct image_store *s, struct image_op **out,
                                      image_plugin_parse *parse, const struct image_op_cb *cb,
                                      void *arg, struct sw_err *err);

#endif
