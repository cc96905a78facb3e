/* SPDX-License-Identifier: Apache-2.0
 * describe.c - build the NodeDescription that this node reports to the managers: resources,
 * addresses, labels, plugins, images and volumes. */
#include <stdio.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/base/problem/problem.h"
#include "agent/base/software/software.h"
#include "agent/cluster/member/address.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/cluster/mounts/mounts.h"
#include "agent/cluster/worker/worker.h"
#include "agent/https/health/health.h"
#include "agent/net/host_routes.h"
#include "agent/volume/describe.h"
#include "agent/volume/plugin/client/plugin.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/base/version.h"
#include "common/rules/log_driver.h"
#include "common/rules/node/release.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

#define PROBLEM_BYTES 512 /* room for the problem "volume-list" */

static size_t size_of(const Swarm__V1__NodeDescription *d)
{
    return protobuf_c_message_get_packed_size(&d->base);
}

static void add_plugin(Swarm__V1__NodeDescription *d, const char *type, const char *name)
{
    Swarm__V1__Plugin *p = pb_new(&swarm__v1__plugin__descriptor);

    pb_set_string(&p->type, type);
    pb_set_string(&p->name, name);
    pb_add(&d->n_plugins, &d->plugins, p);
}

static void add_image(Swarm__V1__NodeDescription *d, const char *name)
{
    pb_add(&d->n_images, &d->images, sw_strdup(name));
}

/* Report each image by its tags and by its digests. Services refer to an image, tagged or not, by
 * the digest of its manifest or of an index that contains it. */
static void add_images(const struct member *m, Swarm__V1__NodeDescription *d)
{
    for (size_t i = 0; i < image_count(m->with.images); i++) {
        const struct image *img = image_at(m->with.images, i);

        if (image_is_step(img) && img->tagged_ns == 0 && img->digests.n == 0)
            continue; /* it has never been more than build cache */
        add_image(d, img->manifest);
        for (size_t k = 0; k < img->names.n; k++)
            add_image(d, img->names.v[k]);
        for (size_t k = 0; k < img->digests.n; k++) {
            const char *at = strchr(img->digests.v[k], '@');

            if (at != NULL && strcmp(at + 1, img->manifest) != 0)
                add_image(d, at + 1);
        }
    }
}

/* The leader drops the end of a list that is too long, so such a list begins with the digests of the
 * images that services need. They may be the oldest ones. */
static void describe_images(const struct member *m, Swarm__V1__NodeDescription *d)
{
    add_images(m, d);
    if (size_of(d) <= DESCRIPTION_BYTES_MAX) {
        problem_clear("image-list", 0);
        return;
    }
    while (d->n_images > 0)
        sw_free(d->images[--d->n_images]);
    for (size_t i = 0; i < image_count(m->with.images); i++)
        if (image_at(m->with.images, i)->needed)
            add_image(d, image_at(m->with.images, i)->manifest);
    add_images(m, d);
    problem_set("image-list", 0, PROBLEM_WARNING,
                "it has more images and tags than it can report, so other nodes do not find "
                "its oldest ones: remove some, for example with \"swarm image prune --all\"");
}

struct task_volumes {
    bool ended; /* selects the tasks */
    struct sw_strs *names;
};

static void add_task_volumes(void *arg, const struct worker_task *t)
{
    const struct task_volumes *l = arg;

    if ((t->status->state > SWARM__V1__TASK_STATE__TASK_RUNNING) != l->ended)
        return;
    for (size_t i = 0; i < t->assigned->n_volume_claims; i++)
        sw_strs_add(l->names, t->assigned->volume_claims[i]->name);
    for (size_t i = 0; t->spec != NULL && i < t->spec->container->n_mounts; i++) {
        if (t->spec->container->mounts[i]->type == SWARM__V1__MOUNT__TYPE__VOLUME)
            sw_strs_add(l->names, t->spec->container->mounts[i]->source);
    }
}

static void list_task_volumes(void *worker, struct sw_strs *names)
{
    worker_each(worker, add_task_volumes, &(struct task_volumes){ false, names });
    worker_each(worker, add_task_volumes, &(struct task_volumes){ true, names });
}

static size_t size_of_problems(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);

    problem_describe(d);
    return size_of(d);
}

/* The leader takes a volume that is not listed for lost, unless the same description has the problem
 * "volume-list". */
static void add_volumes_and_problems(const struct member *m, Swarm__V1__NodeDescription *d)
{
    const size_t limit = DESCRIPTION_BYTES_MAX;
    const size_t used = size_of(d) + size_of_problems() + PROBLEM_BYTES;
    const struct volumes_describe_options o = { .max_bytes = limit - SW_MIN(used, limit),
                                                .preferred = list_task_volumes,
                                                .arg = m->with.worker };
    const size_t omitted = volumes_describe(m->with.volumes, &o, d);

    if (omitted > 0)
        problem_set("volume-list", 0, PROBLEM_WARNING,
                    "it can report only %zu of %zu named volumes, so a new service that uses one "
                    "of the others may be placed on another node: remove unused volumes",
                    d->n_volumes, d->n_volumes + omitted);
    else
        problem_clear("volume-list", 0);
    problem_publish_exact("volume-list", sw_mono_ns(), sw_now_ns());
    problem_describe(d);
}

/* The scheduler places a task only on nodes that have its log driver. */
static void add_log_drivers(Swarm__V1__NodeDescription *d)
{
    for (const char *const *name = sw_log_drivers; *name != NULL; name++)
        add_plugin(d, "Log", *name);
}

/* A plugin that does not answer is left out, so that the node gets no new tasks that need it. */
static void add_volume_drivers(const struct member *m, Swarm__V1__NodeDescription *d)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    add_plugin(d, "Volume", "local");
    plugins_names(m->with.plugins, PLUGIN_READY, &names);
    for (size_t i = 0; i < names.n; i++)
        add_plugin(d, "Volume", names.v[i]);
}

static void add_labels(const struct member *m, Swarm__V1__NodeDescription *d)
{
    for (size_t i = 0; i < m->o.n_labels; i++) {
        const char *text = m->o.labels[i];
        size_t n = strcspn(text, "=");
        Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

        l->key = sw_strndup(text, n);
        pb_set_string(&l->value, text + n + 1);
        pb_add(&d->n_engine_labels, &d->engine_labels, l);
    }
}

Swarm__V1__NodeDescription *describe_node(void *arg)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    struct member *m = arg;
    const Swarm__V1__NodeFile *node = m->node != NULL ? m->node : m->member_request.entering;
    struct utsname un;
    char host[256] = "";
    char peer[300] = "";

    (void)uname(&un);
    d->resources = pb_clone(worker_resources(m->with.worker));
    d->resources->nano_cpus = (int64_t)get_nprocs() * SW_NS_PER_S;
    d->resources->memory_bytes = (int64_t)sw_node_memory_bytes();
    d->system_memory_bytes = m->o.system_memory_bytes;
    d->data_workers = net_data_workers(m->with.net);
    d->ports_at_start = true;
    d->ipv6 = access("/proc/sys/net/ipv6", F_OK) == 0;
    d->release = SW_RELEASE;
    if (machine_identity_load(&m->machine, &(struct sw_err){}) == 0) /* logged with each session */
        d->machine_id = m->machine.asserted_id;
    if (node != NULL) {
        address_host(node->advertise_addr, host, sizeof(host));
        address_join(host, address_peer_port(node), peer, sizeof(peer));
        d->data_port = node->data_port;
        pb_set_string(&d->data_addr, node->data_addr[0] != '\0' ? node->data_addr : host);
    }
    pb_set_string(&d->hostname, m->o.hostname);
    pb_set_string(&d->os, "linux");
    pb_set_string(&d->arch, un.machine);
    pb_set_string(&d->kernel, un.release);
    pb_set_string(&d->engine_version, sw_version);
    pb_set_string(&d->peer_addr, peer);
    add_log_drivers(d);
    add_plugin(d, "Network", "overlay");
    add_plugin(d, "Network", "bridge");
    add_plugin(d, "Network", "host");
    add_volume_drivers(m, d);
    add_labels(m, d);
    if (m->with.software != NULL && software_monitor_record(m->with.software) != NULL)
        d->software = pb_clone(software_monitor_record(m->with.software));
    (void)host_routes_describe(d); /* unknown routes must not keep the node from joining */
    net_standalone_endpoints(m->with.net, d);
    net_firewall_describe(m->with.net, d);
    if (m->with.https_health != NULL)
        https_health_describe(m->with.https_health, d);
    if (m->o.metrics_addr != NULL)
        pb_set_string(&d->metrics_addr, m->o.metrics_addr);
    if (m->identity != NULL)
        pb_set_bytes(&d->trust_root, m->identity->roots[0].record,
                     m->identity->roots[0].record_len);
    /* These get the room that is left. */
    add_volumes_and_problems(m, d);
    task_mounts_describe(m->with.mounts, d);
    describe_images(m, d);
    return d;
}
