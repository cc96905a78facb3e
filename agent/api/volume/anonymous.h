/* SPDX-License-Identifier: Apache-2.0
 * anonymous.h - remove an anonymous volume that is still in the directory of its container. */
#ifndef SWARM_AGENT_API_VOLUME_ANONYMOUS_H
#define SWARM_AGENT_API_VOLUME_ANONYMOUS_H

struct agent_api;
struct http_request;

/** api_anonymous_volume_remove() - answer a DELETE of the volume @name of the container @user; both are
 * copied. If that belongs to a task that has ended, both are removed. Otherwise the status is 409. */
void api_anonymous_volume_remove(struct http_request *req, const struct agent_api *a,
                                 const char *name, const char *user);

#endif
