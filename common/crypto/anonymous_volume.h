/* SPDX-License-Identifier: Apache-2.0
 * anonymous_volume.h - the name of an anonymous volume. Its files are in volumes/NAME/_data of the bundle.
 * Nodes and managers of different versions derive it, so it must never change. */
#ifndef SWARM_COMMON_CRYPTO_ANONYMOUS_VOLUME_H
#define SWARM_COMMON_CRYPTO_ANONYMOUS_VOLUME_H

#define SW_ANONYMOUS_VOLUME_BYTES 65

/** sw_anonymous_volume_name() - the name is not stored, so it is derived from the container and the path. */
void sw_anonymous_volume_name(const char *container_id, const char *target,
                              char out[SW_ANONYMOUS_VOLUME_BYTES]);

#endif
