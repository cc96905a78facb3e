/* SPDX-License-Identifier: Apache-2.0
 * event_codec.h - convert a change of the cluster state to a Docker event. Pure.
 * Source: moby daemon/events.go (ProcessClusterNotifications). */
#ifndef SWARM_MANAGER_API_CODEC_EVENT_CODEC_H
#define SWARM_MANAGER_API_CODEC_EVENT_CODEC_H

#include <jansson.h>

#include "manager/view/view.h"

/**
 * event_of() - the event for a change of a node, service, network, secret or config
 * @v: the view, to which the change has already been applied
 *
 * An update that changes only internal fields produces no event.
 *
 * Return: {"type","action","id","time","attributes"}, to release with json_decref(); NULL if there
 * is no event.
 */
json_t *event_of(const struct view *v, const struct view_change *c);

#endif
