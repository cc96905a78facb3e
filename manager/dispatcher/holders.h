/* SPDX-License-Identifier: Apache-2.0
 * holders.h - which nodes to ask for an image.
 *
 * What comes for a digest is checked against it, so any node may send it. What a name means can't
 * be checked, so only managers are believed: whoever loads, tags or pulls there may run anything
 * anywhere as it is. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_HOLDERS_H
#define SWARM_MANAGER_DISPATCHER_HOLDERS_H

#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

/**
 * holders_of() - fill @reply, best first; without memory it names fewer
 * @reference: full name, or a digest
 * @turn:      another number each time, so that they share the work
 *
 * Return: 0; SW_E_NOT_FOUND: only workers have that name, and @err names one.
 */
int holders_of(const struct view *v, const char *reference, size_t turn,
               Swarm__V1__LocateImageReply *reply, struct sw_err *err);

#endif
