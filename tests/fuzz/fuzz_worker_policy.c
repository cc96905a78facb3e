/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the node policy file against a fixed container, and a container configuration against a
 * fixed policy. */
// uses: agent_worker
#include <string.h>

#include "agent/container/policy.h"
#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/fuzz/files.h"

static struct sw_err err;

static void file(const uint8_t *data, size_t size)
{
    Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;
    Swarm__V1__ContainerSpec c = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__ContainerConfig ctr = SWARM__V1__CONTAINER_CONFIG__INIT;

    mount.type = SWARM__V1__MOUNT__TYPE__BIND;
    mount.source = (char[]){ "/" };
    c.n_mounts = 1;
    c.mounts = (Swarm__V1__Mount *[]){ &mount };
    ctr.container = &c;
    if (policy_check(files_put("policy.conf", data, size), &ctr, &err) == 0 &&
        memchr(data, '/', size) == NULL)
        abort(); /* a path that the policy does not list must be denied */
}

static void container(const uint8_t *data, size_t size)
{
    static const uint8_t policy[] = "bind = /a\nvolume-type = nfs\nlog-driver = gelf\n";
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *ctr = NULL;
    const Swarm__V1__HostOptions *host;

    if (pb_unpack(&swarm__v1__container_config__descriptor, data, size, &ctr, &err) < 0 ||
        ctr->container == NULL ||
        policy_check(files_put("policy.conf", policy, sizeof(policy) - 1), ctr, &err) < 0)
        return;
    host = ctr->container->host_options;
    if (host != NULL && (host->privileged || host->host_pid || host->host_ipc ||
                         host->n_devices + host->n_cdi_devices > 0))
        abort();
    for (size_t i = 0; i < ctr->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = ctr->container->mounts[i];

        if (m->type == SWARM__V1__MOUNT__TYPE__BIND &&
            (strncmp(m->source, "/a", 2) != 0 || m->source[2 + strspn(m->source + 2, "/")] != '\0'))
            abort();
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    file(data, size);
    container(data, size);
    return 0;
}
