/* SPDX-License-Identifier: Apache-2.0
 * spec_options.c - the options that only standalone containers and build steps have
 * (StandaloneOptions), and those of them that a task can have too (HostOptions). */
#include "agent/container/spec/spec_priv.h"
#include "common/base/alloc.h"

static const char *or_null(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static void add_devices(struct spec *s, Swarm__V1__ContainerDevice *const *devices, size_t n,
                        const struct spec_input *in)
{
    static const struct cdi_edits no_edits;
    const struct cdi_edits *cdi = in->cdi != NULL ? in->cdi : &no_edits;

    s->devices = sw_calloc(n + cdi->n_devices + 1, sizeof(*s->devices));
    for (size_t i = 0; i < n; i++)
        s->devices[i] =
            (struct container_device){ .source = devices[i]->source,
                                       .target = or_null(devices[i]->target),
                                       .permissions = or_null(devices[i]->permissions) };
    for (size_t i = 0; i < cdi->n_devices; i++)
        s->devices[n + i] = cdi->devices[i];
    s->c.devices = s->devices;
    s->c.devices_len = n + cdi->n_devices;
    s->c.hooks = cdi->hooks;
    s->c.hooks_len = cdi->n_hooks;
}

/* Return: never NULL, which would select the default paths. */
static const char *const *path_list(struct sw_strs *l, char *const *paths, size_t n)
{
    static const char *const empty[] = { NULL };

    for (size_t i = 0; i < n; i++)
        sw_strs_add(l, paths[i]);
    return l->n > 0 ? spec_list(l) : empty;
}

static enum container_ns namespace_of(bool host)
{
    return host ? CONTAINER_NS_HOST : CONTAINER_NS_PRIVATE;
}

static void add_block_limits(struct spec *s, const Swarm__V1__StandaloneOptions *o)
{
    s->block_limits = sw_calloc(o->n_block_limits + 1, sizeof(*s->block_limits));
    for (size_t i = 0; i < o->n_block_limits; i++)
        s->block_limits[i] = (struct container_block_limit){
            (enum container_block)o->block_limits[i]->what, /* both enums have the same values */
            o->block_limits[i]->device, o->block_limits[i]->value
        };
    s->c.resources.block_weight = o->block_weight;
    s->c.resources.block_limits = s->block_limits;
    s->c.resources.block_limits_len = o->n_block_limits;
}

void spec_options(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__StandaloneOptions *o = in->ctr->options;
    struct container_resources *r = &s->c.resources;

    /* After a power failure, the containers of build steps and those with AutoRemove are removed.
     * Any other can be started again or, like that of a task, be read with cp and commit. */
    s->c.volatile_upper = o->single_use || o->auto_remove;
    s->c.privileged = o->privileged;
    s->c.unmask = o->unmasked;
    if (o->has_masked_paths)
        s->c.masked_paths = path_list(&s->masked, o->masked_paths, o->n_masked_paths);
    if (o->has_readonly_paths)
        s->c.readonly_paths = path_list(&s->readonly, o->readonly_paths, o->n_readonly_paths);
    add_devices(s, o->devices, o->n_devices, in);
    for (size_t i = 0; i < o->n_device_rules; i++)
        sw_strs_add(&s->rules, o->device_rules[i]);
    s->c.device_rules = spec_list(&s->rules);
    s->c.shm_bytes = (uint64_t)o->shm_bytes;
    s->c.tty_rows = o->tty_rows;
    s->c.tty_cols = o->tty_cols;
    s->c.domainname = or_null(o->domainname);
    s->c.pid_ns = namespace_of(o->host_pid);
    s->c.ipc_ns = namespace_of(o->host_ipc);
    s->c.uts_ns = namespace_of(o->host_uts);
    if (o->host_user)
        s->c.userns = CONTAINER_USERNS_HOST;
    s->c.no_shm = o->no_shm;
    for (size_t i = 0; i < o->n_folders; i++)
        sw_strs_add(&s->folders, o->folders[i]);
    s->c.folders = spec_list(&s->folders);
    s->c.cgroup_ns = namespace_of(o->host_cgroup);
    r->cpu_shares = (uint64_t)o->cpu_shares;
    r->cpu_period_us = (uint64_t)o->cpu_period_us;
    r->cpu_quota_us = o->cpu_quota_us;
    r->cpuset_cpus = or_null(o->cpuset_cpus);
    r->cpuset_mems = or_null(o->cpuset_mems);
    r->swappiness_set = o->swappiness != NULL;
    r->swappiness = o->swappiness != NULL ? o->swappiness->value : 0;
    r->oom_kill_disable = o->oom_kill_disable;
    s->c.cgroup_parent = or_null(o->cgroup_parent);
    add_block_limits(s, o);
    if (o->host_uts) /* it shares the node's host name */
        s->c.hostname = in->node_hostname;
}

void spec_host_options(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__HostOptions *o = in->ctr->container->host_options;

    s->c.privileged = o->privileged;
    add_devices(s, o->devices, o->n_devices, in);
    s->c.shm_bytes = (uint64_t)o->shm_bytes;
    s->c.no_shm = o->no_shm;
    s->c.pid_ns = namespace_of(o->host_pid);
    s->c.ipc_ns = namespace_of(o->host_ipc);
}
