/* SPDX-License-Identifier: Apache-2.0
 * stack_prefetch.c - announce the requests that later steps of a deploy will make (cli/client/concurrent/prefetch.h).
 *
 * A missing or needless announcement costs only time. tests/integration/test_round_trips.py counts the result. */
#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/build_graph.h"
#include "cli/cmd/stack/project_files.h"
#include "cli/cmd/stack/project_notices.h"
#include "cli/cmd/stack/stack_deploy.h"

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

void stack_prefetch_lists(struct deploy *d)
{
    const json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        if (has_driver_options(spec))
            client_prefetch(d->client, "/volumes");
    }
    build_reuse_prefetch(d);
    if (!d->as_project)
        return;
    client_prefetch(d->client, "/nodes");
    project_files_prefetch(d);
    if (!args_bool(d->args, "dry-run"))
        project_notices_prefetch(d);
}

void stack_prefetch_networks(struct deploy *d)
{
    json_auto_t *listed = json_object();
    const json_t *each, *attachment;
    const char *name;
    size_t i;

    json_object_foreach(js_get(d->all, "networks"), name, each)
        json_object_set_new(listed, js_str(each, "Id"), json_true());
    json_object_foreach(d->services, name, each)
    {
        json_array_foreach(js_get(each, "Spec.TaskTemplate.Networks"), i, attachment)
        {
            SW_CLEANUP(sw_free_ptr) char *url = service_network_url(js_str(attachment, "Target"));

            if (json_object_get(listed, js_str(attachment, "Target")) == NULL)
                client_prefetch(d->client, url);
        }
    }
}
