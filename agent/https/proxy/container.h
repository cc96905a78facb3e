/* SPDX-License-Identifier: Apache-2.0
 * container.h - the container in which the node's own HAProxy runs. */
#ifndef SWARM_AGENT_HTTPS_PROXY_CONTAINER_H
#define SWARM_AGENT_HTTPS_PROXY_CONTAINER_H

#include "agent/https/proxy/model/config.h"
#include "agent/sandbox/container.h"
#include "swarm/v1/container.pb-c.h"

#define PROXY_VERIFIER "swarm-htpasswd" /* mounted in the root directory of the container */

/**
 * proxy_container_configure() - turn the configuration of the proxy's task into that of HAProxy
 * @libexec_dir: contains swarm-htpasswd. Without that, passwords that are stored as hashes get 503.
 *
 * Of what the managers have specified for the process, only the labels, the stop grace period and the
 * number of backends remain.
 *
 * Return: 0; SW_E_PRECONDITION if HAProxy is not installed; SW_E_INVALID.
 */
[[nodiscard]] int proxy_container_configure(Swarm__V1__ContainerConfig *config,
                                            const char *libexec_dir, struct sw_err *err);
/** proxy_container_backends() - the number of spare backends, 1 to PROXY_BACKENDS_MAX. */
unsigned proxy_container_backends(const Swarm__V1__ContainerConfig *config);

struct proxy_files { /* the in-memory files of the container */
    struct container_file files[PROXY_EMPTY_FILES + 4];
    char paths[PROXY_EMPTY_FILES][32];
    char *config;
    char *certificate;
};

/** proxy_files_new() - release the result with proxy_files_free(). */
struct proxy_files *proxy_files_new(const Swarm__V1__ContainerConfig *config);
void proxy_files_free(struct proxy_files *f); /* NULL is allowed */

#endif
