/* SPDX-License-Identifier: Apache-2.0
 * filter.h - the filters of `docker events --filter`. No I/O.
 *
 * Clients depend on two quirks of dockerd: names and IDs match by prefix, and a filter such as
 * "container=x" is compared with the ID and name of every event, whatever its type.
 * Source: moby daemon/events/filter.go. */
#ifndef SWARM_AGENT_BASE_EVENT_FILTER_H
#define SWARM_AGENT_BASE_EVENT_FILTER_H

#include "agent/base/event/event.h"
#include "common/http/docker.h"

/** event_matches() - whether @e passes all filters in @f. Filters unknown to dockerd are
 * ignored. */
bool event_matches(const struct event *e, const struct docker_filters *f);

#endif
