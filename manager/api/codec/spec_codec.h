/* SPDX-License-Identifier: Apache-2.0
 * spec_codec.h - the tables of what users write: specifications. Engine API 1.44. */
#ifndef SWARM_MANAGER_API_CODEC_SPEC_CODEC_H
#define SWARM_MANAGER_API_CODEC_SPEC_CODEC_H

#include "common/json/codec.h"

extern const struct codec codec_service_spec;
extern const struct codec codec_task_spec;
extern const struct codec codec_container_spec;
extern const struct codec codec_endpoint_spec;
extern const struct codec codec_log_driver;
extern const struct codec codec_port;
extern const struct codec codec_node_spec;
extern const struct codec codec_resources;
extern const struct codec codec_cluster_spec;
extern const struct codec codec_secret_spec;
extern const struct codec codec_config_spec;
extern const struct codec codec_network_spec;       /* as posted to /networks/create */
extern const struct codec codec_local_network_spec; /* the same with NetworkSpec.node_local */

#endif
