/* SPDX-License-Identifier: Apache-2.0
 * priv.h - parts of codec.c with files of their own. */
#ifndef SWARM_AGENT_API_CREATE_PRIV_H
#define SWARM_AGENT_API_CREATE_PRIV_H

#include "agent/api/create/codec.h"

struct agent_api;

/** create_limits() - Memory, CpuShares, ...; what is 0 stays as it is. */
int create_limits(Swarm__V1__ContainerConfig *s, const json_t *host, struct sw_err *err);
/** create_devices() - Devices, DeviceRequests and how much of which disk; an update can't. */
int create_devices(Swarm__V1__StandaloneOptions *o, const json_t *host, struct sw_err *err);
/** create_namespaces() - PidMode, IpcMode, ..., and what does not go together with them. */
int create_namespaces(Swarm__V1__StandaloneOptions *o, const json_t *config, const json_t *host,
                      struct sw_err *err);
/** create_other() - "web" of the mode "container:web", else NULL. */
const char *create_other(const char *mode);
/** create_security() - codec_field.read of SecurityOpt. @msg: a ContainerSpec. */
int create_security(void *msg, const json_t *v, struct sw_err *err);
struct container_host;
/**
 * create_host_support() - what this machine can't do, and does not have
 * @host:     HostConfig, or the body of an update; what Docker discards is removed from it
 * @warnings: what it says of that
 * Return: 0; SW_E_INVALID: more processors than there are.
 */
int create_host_support(json_t *host, const struct container_host *machine, json_t *warnings,
                        struct sw_err *err);
/** create_resolve_references() - "container:web" of HostConfig's modes becomes "container:<id>". */
int create_resolve_references(const struct agent_api *n, json_t *host, struct sw_err *err);
/** create_hostname() - that of the container whose network it shares. */
int create_hostname(const struct agent_api *n, Swarm__V1__ContainerConfig *s, struct sw_err *err);
/** create_mounts() - Binds, Tmpfs and Volumes, beside the Mounts that are there. */
int create_mounts(Swarm__V1__ContainerSpec *c, const json_t *config, const json_t *host,
                  struct sw_err *err);
/** create_mounts_sort() - what is mounted inside another one comes after it. */
void create_mounts_sort(Swarm__V1__ContainerSpec *c);
/** create_volumes_from() - VolumesFrom: volumes_from.c. Return: 0; SW_E_NOT_FOUND; SW_E_INVALID. */
int create_volumes_from(const struct agent_api *n, const json_t *host, Swarm__V1__ContainerSpec *to,
                        struct sw_err *err);
/** create_network_name() - "bridge" for "default" and "", "host" for its id. */
const char *create_network_name(const char *name);
/** create_endpoint() - how it is on a network. @settings: EndpointSettings, may be NULL. @out:
 * pb_free(). Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED; -ENOMEM. */
int create_endpoint(Swarm__V1__NetworkAttachment **out, const char *network, const json_t *settings,
                    struct sw_err *err);
/** create_network() - NetworkMode, EndpointsConfig, PortBindings, ExposedPorts, PublishAllPorts. */
int create_network(Swarm__V1__ContainerConfig *s, const json_t *body,
                   const struct image_config *image, struct sw_err *err);

#endif
