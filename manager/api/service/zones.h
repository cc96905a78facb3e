/* SPDX-License-Identifier: Apache-2.0
 * zones.h - add the rules of a job's time zone to its specification.
 *
 * The leader reads them from its own time zone database whenever a job is created or updated. The
 * file is read on another thread while the request waits, and the result is kept for a minute. One
 * loop thread. */
#ifndef SWARM_MANAGER_API_SERVICE_ZONES_H
#define SWARM_MANAGER_API_SERVICE_ZONES_H

#include "manager/api/api_priv.h"

/**
 * api_zones_attach() - set @spec->time_zone, if its labels name a zone that the database has
 * @was: the specification that @spec replaces, or NULL. If it names the same zone and this manager
 *       cannot read that, its rules are kept.
 *
 * Return: true if the handler may go on. Otherwise @req has been refused, or its handler will run
 * again. @spec is borrowed in either case.
 */
bool api_zones_attach(struct api *a, struct http_request *req, Swarm__V1__ServiceSpec *spec,
                      const Swarm__V1__ServiceSpec *was);

/** api_zones_fini() - free @a->zones. A zone that is being read is freed when that has ended. */
void api_zones_fini(struct api *a);

#endif
