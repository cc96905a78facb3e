/* SPDX-License-Identifier: Apache-2.0
 * send_capture.h - stream the archive of a captured volume from its node to the staging directory of another. */
#ifndef SWARM_MANAGER_API_VOLUME_SEND_CAPTURE_H
#define SWARM_MANAGER_API_VOLUME_SEND_CAPTURE_H

#include "common/http/http.h"

/** api_on_send_capture() - POST /nodes/{id}/captures/{capture}/volumes/{name}/send, with the node in "To", its "Volume"
 * and the ID of the "Restore". It responds with the lines of common/backup/line.h, whose progress repeats "Shown" and
 * "Bytes". Its argument is the struct api. */
http_handler api_on_send_capture;

#endif
