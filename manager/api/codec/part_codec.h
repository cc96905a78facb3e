/* SPDX-License-Identifier: Apache-2.0
 * part_codec.h - parts that several specifications share. */
#ifndef SWARM_MANAGER_API_CODEC_PART_CODEC_H
#define SWARM_MANAGER_API_CODEC_PART_CODEC_H

#include "common/json/codec.h"

extern const struct codec codec_platform;
extern const struct codec codec_generic;
extern const struct codec codec_secret_ref;
extern const struct codec codec_config_ref;

/* Name and labels stand beside the other members in JSON, in Annotations in the message. @msg is the
 * specification of a service, node, cluster, secret, config or network. */
[[nodiscard]] int part_read_name(void *msg, const json_t *v, struct sw_err *err);
[[nodiscard]] int part_write_name(const void *msg, json_t *o, const char *name);
[[nodiscard]] int part_read_labels(void *msg, const json_t *v, struct sw_err *err);
[[nodiscard]] int part_write_labels(const void *msg, json_t *o, const char *name);

#endif
