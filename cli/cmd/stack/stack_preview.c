/* SPDX-License-Identifier: Apache-2.0
 * stack_preview.c - ask the leader what a deploy means for the data of the services. */
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/render/escape.h"

#define MOUNTS            "TaskTemplate.ContainerSpec.Mounts"
#define DROPPED_BYTES_MAX 4096 /* of the names in a URL */

void stack_name_dropped(const struct deploy *d, const json_t *spec, struct sw_buf *url)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    const char *name;
    json_t *old;

    if (js_len(spec, MOUNTS) == 0)
        return;
    json_object_foreach(d->services, name, old)
    {
        if (js_len(old, "Spec." MOUNTS) > 0 && names.len < DROPPED_BYTES_MAX &&
            !stack_is_wanted(d, name))
            sw_buf_printf(&names, "%s%s", names.len > 0 ? "," : "", name);
    }
    url_query(url, "dropped", sw_buf_str(&names));
}

json_t *stack_preview(const struct deploy *d, const char *name, const json_t *spec)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_t *preview = NULL;
    struct sw_err err;
    int r;

    if (d->must_wait)
        return NULL;
    if (spec == NULL)
        url_path(&url, "/services/", name, "/preview-removal");
    else
        sw_buf_puts(&url, "/services/preview");
    stack_name_dropped(d, spec, &url);
    if (args_bool(d->args, "prune"))
        url_query(&url, "prune", "1");
    r = client_call(d->client, spec != NULL ? "POST" : "GET", sw_buf_str(&url), spec, &preview,
                    &err);
    if (r == SW_E_INVALID || r == SW_E_UNSUPPORTED) /* the specification cannot be decoded */
        return json_pack("{s:s}", "Refusal", cli_error(d->cli, &err));
    if (r < 0 && r != SW_E_NOT_FOUND) /* dockerd does not have the routes */
        escape_printf(stderr, "cannot check the placement of service %s: %s\n", name, err.msg);
    return preview;
}

json_t *stack_preview_new_services(const struct deploy *d)
{
    json_t *previews = json_object();
    bool drops = false;
    const char *name;
    json_t *each;
    size_t i;

    json_object_foreach(d->services, name, each) drops |= !stack_is_wanted(d, name);
    json_array_foreach(js_get(d->wanted, "services"), i, each)
    {
        name = js_str(each, "Name");
        if (drops && js_len(each, MOUNTS) > 0 && json_object_get(d->services, name) == NULL)
            (void)json_object_set_new(previews, name, stack_preview(d, name, each));
    }
    return previews;
}

void stack_add_preview(json_t *answer, const json_t *preview)
{
    json_t *line;
    size_t i;

    json_array_foreach(js_get(preview, "Warnings"), i, line)
    {
        if (!js_array_has(js_get(answer, "Warnings"), js_text(line)))
            (void)json_array_append(js_arr(answer, "Warnings"), line);
    }
    if (js_get(preview, "WithoutData") != NULL)
        js_set_str(answer, "WithoutData", js_str(preview, "WithoutData"));
}
