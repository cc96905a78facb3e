/* SPDX-License-Identifier: Apache-2.0
 * container.h - codecs for the parts of a container specification that services and standalone
 * containers share. */
#ifndef SWARM_COMMON_JSON_CONTAINER_H
#define SWARM_COMMON_JSON_CONTAINER_H

#include "common/json/codec.h"

extern const struct codec codec_mount;
extern const struct codec codec_health;
extern const struct codec codec_ulimit;

#endif
