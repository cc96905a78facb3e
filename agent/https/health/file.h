/* SPDX-License-Identifier: Apache-2.0
 * file.h - the HttpsHealthFile in the run directory. Blocks; any thread. Failures are logged. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_FILE_H
#define SWARM_AGENT_HTTPS_HEALTH_FILE_H

#include "swarm/v1/https_health.pb-c.h"

/** health_file_load() - release the result with pb_free(). Return: NULL unless there is an order. */
Swarm__V1__HttpsHealthFile *health_file_load(const char *run_dir);
/** health_file_save() - replace the file, or remove it if @file has no order. */
void health_file_save(const char *run_dir, const Swarm__V1__HttpsHealthFile *file);

#endif
