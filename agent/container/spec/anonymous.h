/* SPDX-License-Identifier: Apache-2.0
 * anonymous.h - the name of an anonymous volume. Its files are in volumes/NAME/_data of the bundle. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_ANONYMOUS_H
#define SWARM_AGENT_CONTAINER_SPEC_ANONYMOUS_H

#define SPEC_ANONYMOUS_BYTES 65

/** spec_anonymous_name() - the name is not stored, so it is derived from the container and the path. */
void spec_anonymous_name(const char *container_id, const char *target,
                         char out[SPEC_ANONYMOUS_BYTES]);

#endif
