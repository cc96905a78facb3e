/* SPDX-License-Identifier: Apache-2.0
 * stack_preview.c - ask the leader what a deploy means for the data of the services. */
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/render/escape.h"
#include "cli/stackfile/single_host.h"
#include "common/base/macro.h"

#define CONTAINER         "TaskTemplate.ContainerSpec."
#define DROPPED_BYTES_MAX 4096 /* of the names in a URL */

void stack_name_dropped(const struct deploy *d, struct sw_buf *url)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    const char *name;
    json_t *old;

    json_object_foreach(d->services, name, old)
    {
        if (names.len < DROPPED_BYTES_MAX && !stack_is_wanted(d, name))
            sw_buf_printf(&names, "%s%s", names.len > 0 ? "," : "", name);
    }
    url_query(url, "dropped", sw_buf_str(&names));
}

static int post(const struct deploy *d, const char *path, const json_t *body, json_t **answer,
                struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, path);
    stack_name_dropped(d, &url);
    if (args_bool(d->args, "prune"))
        url_query(&url, "prune", "1");
    return client_call(d->client, "POST", sw_buf_str(&url), body, answer, err);
}

json_t *stack_preview(const struct deploy *d, const json_t *spec)
{
    json_t *preview = NULL;
    struct sw_err err;
    const int r = d->must_wait ? 0 : post(d, "/services/preview", spec, &preview, &err);

    if (r == SW_E_INVALID || r == SW_E_UNSUPPORTED) /* the specification cannot be decoded */
        return json_pack("{s:s}", "Refusal", cli_error(d->cli, &err));
    if (r < 0 && r != SW_E_NOT_FOUND) /* dockerd does not have the route */
        escape_printf(stderr, "cannot check the placement of service %s: %s\n",
                      js_str(spec, "Name"), err.msg);
    return preview;
}

/* The whole specifications of a large stack would not fit into one request. */
static json_t *data_members_of(const json_t *spec)
{
    static const char *const paths[] = { "Name",
                                         "Labels",
                                         "Mode",
                                         "EndpointSpec",
                                         "TaskTemplate.Placement",
                                         CONTAINER "Image",
                                         CONTAINER "Command",
                                         CONTAINER "Args",
                                         CONTAINER "Mounts" };
    json_t *part = json_object();

    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++) {
        if (js_get(spec, paths[i]) != NULL)
            js_set(part, paths[i], json_incref(js_get(spec, paths[i])));
    }
    return part;
}

static int ask_leader(struct deploy *d, struct sw_err *err)
{
    json_auto_t *body = json_pack("{s:[]}", "Services");
    json_auto_t *answer = NULL;
    const json_t *each;
    size_t i;
    int r;

    json_array_foreach(js_get(d->wanted, "services"), i, each)
        json_array_append_new(js_get(body, "Services"), data_members_of(each));
    r = post(d, "/services/preview-deploy", body, &answer, err);
    /* 1.9 lacks the route. stack_preview() reports an invalid specification, with its position. */
    if (r == SW_E_NOT_FOUND || r == SW_E_INVALID || r == SW_E_UNSUPPORTED)
        return 0;
    d->is_previewed = r == 0;
    json_array_foreach(js_get(answer, "Refusals"), i, each)
        stack_refuse_at(d, "service", js_str(each, "Service"), "%s", js_str(each, "Message"));
    return r;
}

int stack_check_data(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv warnings = { 0 };

    if (!d->is_swarmd)
        return 0;
    /* The leader gets the constraints as the files have them, so that its message names the right service. */
    if (!d->must_wait && ask_leader(d, err) < 0)
        return err->code;
    compose_group_volumes(js_get(d->wanted, "services"), d->services, &d->files_only, &warnings);
    for (size_t i = 0; d->refusals.n == 0 && i < warnings.n; i++)
        compose_warn(&stack_world, "%s", warnings.v[i]);
    return 0;
}
