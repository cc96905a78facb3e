/* SPDX-License-Identifier: Apache-2.0
 * stack_prefetch.c - announce the requests that later steps of a deploy will make (cli/client/concurrent/prefetch.h).
 *
 * A missing or needless announcement costs only time. tests/integration/test_round_trips.py counts the result. */
#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/project_files.h"
#include "cli/cmd/stack/project_notices.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/spec/imageref.h"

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

/* For build_reuse(). */
static void prefetch_local_images(struct deploy *d)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, "/images/json?manifests=1");
    url_query(&url, "filters", "{\"dangling\":{\"false\":true}}");
    client_prefetch(d->client, sw_buf_str(&url));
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
    if (d->uses_leader && json_object_size(d->builds) > 0)
        prefetch_local_images(d);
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

static const char *image_label(const json_t *spec)
{
    return js_text(json_object_get(js_get(spec, "Labels"), IMAGE_LABEL));
}

/* Whether stack_pin_image() is sure to ask the registry, unless the image is built. */
static bool is_resolved(const struct deploy *d, const json_t *spec, const json_t *old)
{
    const char *how = args_str(d->args, "resolve-image");

    return strcmp(how, "never") != 0 &&
           (strcmp(how, "changed") != 0 || strcmp(image_label(old), image_label(spec)) != 0 ||
            js_array_has(js_get(d->wanted, "always_pulled"), js_str(spec, "Name")));
}

void stack_prefetch_images(struct deploy *d, bool of_new_services)
{
    json_auto_t *seen = json_object();
    const json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        const json_t *old = js_get(json_object_get(d->services, js_str(spec, "Name")), "Spec");
        SW_CLEANUP(sw_free_ptr) char *image = imageref_tagged(image_label(spec));

        if (image == NULL || (old == NULL) != of_new_services || !is_resolved(d, spec, old) ||
            json_object_get(d->built, image) != NULL ||
            json_object_get(d->resolved, image) != NULL || json_object_get(seen, image) != NULL)
            continue;
        json_object_set_new(seen, image, json_true());
        service_prefetch_image(d->client, image, args_bool(d->args, "with-registry-auth"));
    }
}
