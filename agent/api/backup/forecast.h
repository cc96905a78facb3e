/* SPDX-License-Identifier: Apache-2.0
 * forecast.h - tell which way each volume of a plan would get now, without copying anything. */
#ifndef SWARM_AGENT_API_BACKUP_FORECAST_H
#define SWARM_AGENT_API_BACKUP_FORECAST_H

#include "agent/api/backup/priv.h"

/** forecast_reply() - answer @req with @plan (owned) and the new member Ways, within seconds. */
void forecast_reply(struct node_backup *b, struct http_request *req, Swarm__V1__CapturePlan *plan);
/** forecasts_stop() - answer the remaining requests with an error. */
void forecasts_stop(struct node_backup *b);

#endif
