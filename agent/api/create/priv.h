/* SPDX-License-Identifier: Apache-2.0
 * priv.h - the steps of decoding a create request, each in its own file. Unless noted, they return
 * 0 or the errors of create_decode(). */
#ifndef SWARM_AGENT_API_CREATE_PRIV_H
#define SWARM_AGENT_API_CREATE_PRIV_H

#include "agent/api/create/codec.h"

struct agent_api;

/** create_limits() - decode Memory, CpuShares and the other limits. A value of 0 changes
 * nothing. */
[[nodiscard]] int create_limits(Swarm__V1__ContainerConfig *s, const json_t *host,
                                struct sw_err *err);
struct cdi_dirs;
/** create_device_requests() - translate DeviceRequests into names of CDI devices. If there are any,
 * it reads the files in @dirs and appends their problems to the array @warnings. */
[[nodiscard]] int create_device_requests(Swarm__V1__StandaloneOptions *o, const json_t *host,
                                         const struct cdi_dirs *dirs, json_t *warnings,
                                         struct sw_err *err);
/** create_namespaces() - decode PidMode, IpcMode and the other modes, and refuse conflicting
 * options. */
[[nodiscard]] int create_namespaces(Swarm__V1__StandaloneOptions *o, const json_t *config,
                                    const json_t *host, struct sw_err *err);
/** create_other() - Return: "web" for the mode "container:web", otherwise NULL. */
const char *create_other(const char *mode);
/** create_security() - the codec_field.read function for SecurityOpt. @msg: a ContainerSpec. */
[[nodiscard]] int create_security(void *msg, const json_t *v, struct sw_err *err);
struct container_host;
/**
 * create_host_support() - check the requested resources against this host
 * @host:     HostConfig or the body of an update; settings that the kernel lacks are set to null,
 *            as Docker discards them
 * @warnings: receives Docker's warnings
 *
 * Return: 0; SW_E_INVALID if the request names CPUs or memory nodes that the host does not have.
 */
[[nodiscard]] int create_host_support(json_t *host, const struct container_host *machine,
                                      json_t *warnings, struct sw_err *err);
/** create_default_modes() - set Docker's defaults in the create request @body where it names no mode:
 * the host's cgroup namespace on cgroup v1, and shareable IPC before API 1.40 (@api_version 140). */
void create_default_modes(json_t *body, const struct container_host *machine, unsigned api_version);
/** create_resolve_references() - replace "container:web" in the modes of @host with
 * "container:<id>", and a link "/db:/web/database" with "db:database". */
[[nodiscard]] int create_resolve_references(const struct agent_api *n, json_t *host,
                                            struct sw_err *err);
/** create_hostname() - if the container shares another's network, give it that container's
 * hostname and domain name. */
void create_hostname(const struct agent_api *n, Swarm__V1__ContainerConfig *s);
/** create_mounts() - add Binds, Tmpfs and Volumes to the mounts already decoded from Mounts. */
[[nodiscard]] int create_mounts(Swarm__V1__ContainerSpec *c, const json_t *config,
                                const json_t *host, struct sw_err *err);
/** create_mount_options() - check the options of each mount for the API @version (148 for 1.48), and
 * record the image of each image mount. Return: 0; SW_E_INVALID; SW_E_NOT_FOUND. */
[[nodiscard]] int create_mount_options(Swarm__V1__ContainerSpec *c,
                                       const struct image_store *images, unsigned version,
                                       struct sw_err *err);
/** create_mounts_sort() - sort the mounts so that a parent comes before those nested in it. */
void create_mounts_sort(Swarm__V1__ContainerSpec *c);
/** create_volumes_from() - add the mounts of the containers in VolumesFrom. Return: 0;
 * SW_E_NOT_FOUND; SW_E_INVALID. */
[[nodiscard]] int create_volumes_from(const struct agent_api *n, const json_t *host,
                                      Swarm__V1__ContainerSpec *to, struct sw_err *err);
/** create_network_name() - Return: "bridge" for "default" and "", the name for the ID of a
 * predefined network, otherwise @name. */
const char *create_network_name(const char *name);
/** create_endpoint() - decode the attachment to @network. @settings: EndpointSettings, may be NULL.
 * @out: returned; release with pb_free(). Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED. */
[[nodiscard]] int create_endpoint(Swarm__V1__NetworkAttachment **out, const char *network,
                                  const json_t *settings, struct sw_err *err);
/** create_check_endpoint() - check that the containers that @at links to on the default bridge exist,
 * and that its static addresses fit its network, if that is a local one. Return: 0; SW_E_INVALID. */
[[nodiscard]] int create_check_endpoint(const struct agent_api *n,
                                        const Swarm__V1__NetworkAttachment *at, struct sw_err *err);
/** create_network() - decode NetworkMode, EndpointsConfig, PortBindings, ExposedPorts and
 * PublishAllPorts. */
[[nodiscard]] int create_network(Swarm__V1__ContainerConfig *s, const json_t *body,
                                 const struct image_config *image, struct sw_err *err);

#endif
