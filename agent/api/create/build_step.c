/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/create/build_step.h"

#include "agent/api/create/priv.h"
#include "common/json/member.h"

int create_build_step(const struct container_host *machine, json_t *host_config, json_t *warnings,
                      Swarm__V1__ContainerConfig **out, struct sw_err *err)
{
    json_auto_t *body = json_pack("{s:s, s:O}", "Image", "scratch", "HostConfig", host_config);
    const char *network = docker_json_str(host_config, "NetworkMode");

    if (network != NULL && create_other(network) != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "networkmode %.100s of a build is not supported by swarmd", network);
    if (create_host_support(host_config, machine, warnings, err) < 0)
        return err->code;
    return create_decode(out, body, NULL, err);
}
