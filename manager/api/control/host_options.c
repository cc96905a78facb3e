/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/host_options.h"

#include "common/base/alloc.h"
#include "common/rules/device.h"
#include "common/rules/service/host_options.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

static void add_device(Swarm__V1__HostOptions *to, const struct sw_device *d)
{
    Swarm__V1__ContainerDevice *node;

    if (d->target == NULL) {
        pb_add(&to->n_cdi_devices, &to->cdi_devices, sw_strdup(d->source));
        return;
    }
    node = pb_new(&swarm__v1__container_device__descriptor);
    pb_set_string(&node->source, d->source);
    pb_set_string(&node->target, d->target);
    pb_set_string(&node->permissions, d->permissions);
    pb_add(&to->n_devices, &to->devices, node);
}

static void store(Swarm__V1__ContainerSpec *c, const struct sw_host_options *o)
{
    Swarm__V1__HostOptions *to;

    if (!o->privileged && !o->host_pid && !o->host_ipc && !o->ipc_shareable && !o->no_shm &&
        o->shm_bytes == 0 && o->n_devices == 0)
        return;
    to = c->host_options = pb_new(&swarm__v1__host_options__descriptor);
    to->privileged = o->privileged;
    to->host_pid = o->host_pid;
    to->host_ipc = o->host_ipc;
    to->ipc_shareable = o->ipc_shareable;
    to->no_shm = o->no_shm;
    to->shm_bytes = o->shm_bytes;
    for (size_t i = 0; i < o->n_devices; i++) {
        add_device(to, &o->devices[i]);
    }
}

void host_options_resolve(Swarm__V1__ServiceSpec *spec)
{
    SW_CLEANUP(sw_host_options_fini) struct sw_host_options o = { 0 };
    Swarm__V1__ContainerSpec *c = spec->task->container;
    struct sw_labels labels = service_labels(spec);
    struct sw_label_err e;

    pb_free(sw_steal(c->host_options));
    if (sw_host_options_parse(&labels, &o, &e) == 0)
        store(c, &o);
}
