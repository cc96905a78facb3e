/* SPDX-License-Identifier: Apache-2.0
 * inspect_task.c - "HostConfig" of a task's container. There is no create request to show, so the
 * fields are translated from the service's specification.
 *
 * Source: moby daemon/cluster/executor/container/container.go, hostConfig(). */
#include <string.h>

#include "agent/api/container/inspect.h"
#include "common/json/container.h"

/* @value: owned. An empty list or map is left to inspect_defaults_add(). */
static void set_unless_empty(json_t *host, const char *member, json_t *value)
{
    if (json_array_size(value) + json_object_size(value) > 0)
        (void)json_object_set(host, member, value);
    json_decref(value);
}

static json_t *messages(const struct codec *codec, void *const *items, size_t n)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(list, codec_write(codec, items[i]));
    return list;
}

/* The line "10.0.0.9 db cache" becomes "db:10.0.0.9" and "cache:10.0.0.9". */
static json_t *extra_hosts(const Swarm__V1__ContainerSpec *c)
{
    json_t *list = json_array();

    for (size_t i = 0; i < c->n_hosts; i++) {
        const char *address = c->hosts[i] + strspn(c->hosts[i], " \t");
        size_t len = strcspn(address, " \t");
        const char *name = address + len;

        while (*(name += strspn(name, " \t")) != '\0') {
            size_t n = strcspn(name, " \t");

            (void)json_array_append_new(list,
                                        json_sprintf("%.*s:%.*s", (int)n, name, (int)len, address));
            name += n;
        }
    }
    return list;
}

static json_t *security_options(const Swarm__V1__Privileges *p)
{
    json_t *list = json_array();

    if (p->selinux_disabled)
        (void)json_array_append_new(list, json_string("label=disable"));
    if (strcmp(p->seccomp_mode, "unconfined") == 0)
        (void)json_array_append_new(list, json_string("seccomp=unconfined"));
    if (strcmp(p->seccomp_mode, "custom") == 0 && p->seccomp_profile.len > 0)
        (void)json_array_append_new(list, json_sprintf("seccomp=%.*s", (int)p->seccomp_profile.len,
                                                       (const char *)p->seccomp_profile.data));
    if (strcmp(p->apparmor_mode, "disabled") == 0)
        (void)json_array_append_new(list, json_string("apparmor=unconfined"));
    if (p->no_new_privileges)
        (void)json_array_append_new(list, json_string("no-new-privileges=true"));
    return list;
}

static void add_memory(json_t *host, const Swarm__V1__ResourceRequirements *rr)
{
    int64_t memory = rr->limits != NULL ? rr->limits->memory_bytes : 0;
    int64_t swap = rr->swap_bytes != NULL ? rr->swap_bytes->value : memory;

    if (rr->reservations != NULL)
        (void)json_object_set_new(host, "MemoryReservation",
                                  json_integer(rr->reservations->memory_bytes));
    if (memory > 0)
        (void)json_object_set_new(
            host, "MemorySwap",
            json_integer(swap < 0 || swap > INT64_MAX - memory ? -1 : memory + swap));
}

static const char *ipc_mode(const Swarm__V1__HostOptions *o)
{
    if (o->host_ipc)
        return "host";
    if (o->no_shm)
        return "none";
    return o->ipc_shareable ? "shareable" : "private";
}

static void add_host_options(json_t *host, const Swarm__V1__HostOptions *o)
{
    json_t *devices = json_array();

    for (size_t i = 0; i < o->n_devices; i++)
        (void)json_array_append_new(devices,
                                    json_pack("{s:s,s:s,s:s}", "PathOnHost", o->devices[i]->source,
                                              "PathInContainer", o->devices[i]->target,
                                              "CgroupPermissions", o->devices[i]->permissions));
    set_unless_empty(host, "Devices", devices);
    if (o->n_cdi_devices > 0)
        (void)json_object_set_new(
            host, "DeviceRequests",
            json_pack("[{s:s,s:i,s:o,s:n,s:n}]", "Driver", "cdi", "Count", 0, "DeviceIDs",
                      codec_strings(o->n_cdi_devices, o->cdi_devices), "Capabilities", "Options"));
    (void)json_object_set_new(host, "Privileged", json_boolean(o->privileged));
    (void)json_object_set_new(host, "IpcMode", json_string(ipc_mode(o)));
    (void)json_object_set_new(host, "PidMode", json_string(o->host_pid ? "host" : ""));
    if (o->shm_bytes > 0)
        (void)json_object_set_new(host, "ShmSize", json_integer(o->shm_bytes));
}

void inspect_task_options(json_t *host, const Swarm__V1__ContainerConfig *s)
{
    const Swarm__V1__ContainerSpec *c = s->container;

    set_unless_empty(host, "Mounts", messages(&codec_mount, (void *const *)c->mounts, c->n_mounts));
    set_unless_empty(host, "Sysctls", codec_labels(c->n_sysctls, (void *const *)c->sysctls));
    set_unless_empty(host, "Ulimits",
                     messages(&codec_ulimit, (void *const *)c->ulimits, c->n_ulimits));
    set_unless_empty(host, "GroupAdd", codec_strings(c->n_groups, c->groups));
    set_unless_empty(host, "ExtraHosts", extra_hosts(c));
    if (c->init != NULL)
        (void)json_object_set_new(host, "Init", json_boolean(c->init->value));
    if (c->dns != NULL) {
        set_unless_empty(host, "Dns", codec_strings(c->dns->n_nameservers, c->dns->nameservers));
        set_unless_empty(host, "DnsSearch", codec_strings(c->dns->n_search, c->dns->search));
        set_unless_empty(host, "DnsOptions", codec_strings(c->dns->n_options, c->dns->options));
    }
    if (c->privileges != NULL)
        set_unless_empty(host, "SecurityOpt", security_options(c->privileges));
    if (s->resources != NULL)
        add_memory(host, s->resources);
    if (c->host_options != NULL)
        add_host_options(host, c->host_options);
}
