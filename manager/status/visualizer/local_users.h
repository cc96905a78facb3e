/* SPDX-License-Identifier: Apache-2.0
 * local_users.h - admits a loopback connection if its owner may use an API socket.
 *
 * That is root or a member of a socket's group, unless the process is in a container on the host's
 * network, whose user IDs say nothing. The group database may be on a server, so a thread asks it. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_LOCAL_USERS_H
#define SWARM_MANAGER_STATUS_VISUALIZER_LOCAL_USERS_H

#include "common/base/list.h"
#include "common/http/http.h"
#include "swarm/v1/local.pb-c.h"

struct local_users {
    struct uv_loop_s *loop;
    struct sw_list waiting;        /* initialized by the caller */
    struct http_request *admitted; /* while its handler runs again */
};

/** local_users_admit() - true if @req may be served now. Otherwise it is refused, now or later, or
 * its handler runs again. @setup is copied. Loop thread. */
bool local_users_admit(struct local_users *u, struct http_request *req,
                       const Swarm__V1__VisualizerSetup *setup);
void local_users_fini(struct local_users *u); /* aborts the waiting requests */

#endif
