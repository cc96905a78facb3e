/* SPDX-License-Identifier: Apache-2.0
 * holders.h - what an image's name means, and which nodes to ask for the image.
 *
 * What comes for a digest is checked against it, so any node may send it. What a name means can't
 * be checked, so it comes from managers alone (names.h): whoever loads, tags or pulls there may run
 * anything anywhere as it is. Where the table can't be used, as the manager that has the name or
 * the node that asks is of an earlier build, those managers are asked that list the name. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_HOLDERS_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_HOLDERS_H

#include "manager/dispatcher/dispatcher.h"

/**
 * holders_of() - fill @reply, best first; without memory it names fewer
 * @req:  its reference is a full name, or a digest
 * @slot: another number each time, so that they share the work
 *
 * Return: 0; SW_E_NOT_FOUND: only workers have that name, and @err names one; -ENOMEM.
 */
int holders_of(const struct dispatcher *d, const Swarm__V1__LocateImageRequest *req, size_t slot,
               Swarm__V1__LocateImageReply *reply, struct sw_err *err);

#endif
