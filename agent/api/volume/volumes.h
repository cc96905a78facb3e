/* SPDX-License-Identifier: Apache-2.0
 * volumes.h - the handlers of /volumes/{name}, which also serve the leader. Their argument is the
 * struct agent_api. */
#ifndef SWARM_AGENT_API_VOLUME_VOLUMES_H
#define SWARM_AGENT_API_VOLUME_VOLUMES_H

#include "common/http/http.h"

http_handler volume_on_inspect;
http_handler volume_on_delete;

#endif
