/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/prefetch.h"

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/service/service.h"
#include "cli/deploy/build/graph.h"
#include "cli/deploy/mounts/mounts.h"
#include "cli/deploy/watch/notices.h"
#include "cli/deploy/watch/survival.h"

static bool has_driver_options(const json_t *spec)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, "TaskTemplate.ContainerSpec.Mounts"), i, mount)
    {
        if (js_len(mount, "VolumeOptions.DriverConfig.Options") > 0)
            return true;
    }
    return false;
}

void prefetch_lists(const struct deploy_source *source, const struct deploy_cluster *cluster)
{
    const json_t *spec;
    size_t i;

    cluster_prefetch(cluster, source);
    json_array_foreach(source->services, i, spec)
    {
        if (has_driver_options(spec))
            client_prefetch(cluster->client, "/volumes");
    }
    build_reuse_prefetch(cluster, source->builds);
}

void prefetch_project(const struct deploy_source *source, const struct deploy_cluster *cluster)
{
    client_prefetch(cluster->client, "/nodes");
    mounts_prefetch(source, cluster);
    if (!source->command->is_preview) {
        notices_prefetch(cluster);
        survival_prefetch(cluster);
    }
}

void prefetch_networks(const struct deploy_cluster *cluster)
{
    json_auto_t *listed = json_object();
    const json_t *each, *attachment;
    const char *name;
    size_t i;

    json_object_foreach(js_get(cluster->all, "networks"), name, each)
        json_object_set_new(listed, js_str(each, "Id"), json_true());
    json_object_foreach(cluster->services, name, each)
    {
        json_array_foreach(js_get(each, "Spec.TaskTemplate.Networks"), i, attachment)
        {
            SW_CLEANUP(sw_free_ptr) char *url = service_network_url(js_str(attachment, "Target"));

            if (json_object_get(listed, js_str(attachment, "Target")) == NULL)
                client_prefetch(cluster->client, url);
        }
    }
}
