/* SPDX-License-Identifier: Apache-2.0
 * stack_changes.c - what a deploy changes in a service, a secret or a config that exists. */
#include <string.h>

#include "cli/cmd/stack/stack_deploy.h"
#include "cli/stackfile/compare.h"
#include "common/base/macro.h"

void stack_note_revision(struct deploy *d, const char *section, const json_t *stored, bool renewed)
{
    json_object_set_new(js_obj(d->cluster, strcmp(section, "secrets") == 0 ? "Secrets" : "Configs"),
                        js_str(stored, "Spec.Name"),
                        json_integer(SW_MAX(js_int(stored, "Revision"), 1) + renewed));
}

/* The content of a secret cannot be read, so the manager compares it. */
static int compare_content(struct deploy *d, const char *base, const json_t *stored,
                           const json_t *spec, enum stack_content *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = NULL;
    int r;

    *out = STACK_CONTENT_SAME;
    if (stack_is_generated(spec))
        return 0;
    url_path(&url, base, js_str(stored, "ID"), "/compare");
    url_query(&url, "users", "others"); /* as in the update, where it allows empty content */
    r = client_call(d->client, "POST", sw_buf_str(&url), spec, &answer, err);
    if (r < 0 && r != SW_E_NOT_FOUND)
        return r;
    *out = r < 0                        ? STACK_CONTENT_UNKNOWN
           : js_bool(answer, "Changed") ? STACK_CONTENT_CHANGED
                                        : STACK_CONTENT_SAME;
    return 0;
}

int stack_compare_file(struct deploy *d, const char *section, const json_t *spec, json_t **stored,
                       enum stack_content *content, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *base = cli_printf("/%s/", section);
    json_auto_t *object = NULL;
    int r = cmd_get(d->cli, base, js_str(spec, "Name"), &object, err);

    *content = STACK_CONTENT_ABSENT;
    if (r == SW_E_NOT_FOUND)
        return 0;
    if (r < 0 || compare_content(d, base, object, spec, content, err) < 0)
        return err->code;
    stack_note_revision(d, section, object, *content == STACK_CONTENT_CHANGED);
    *stored = sw_steal(object);
    return 0;
}

static int name_networks(struct deploy *d, const json_t *stored, struct sw_err *err)
{
    json_t *names = js_obj(d->cluster, "Networks");
    const json_t *attachment;
    size_t i;

    json_array_foreach(js_get(stored, "TaskTemplate.Networks"), i, attachment)
    {
        const char *id = js_str(attachment, "Target");
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        json_auto_t *network = NULL;

        if (json_object_get(names, id) != NULL)
            continue;
        url_path(&url, "/networks/", id, "");
        url_query(&url, "scope", "swarm");
        if (cli_get(d->cli, sw_buf_str(&url), &network, err) < 0)
            return err->code;
        js_put(names, id, js_str(network, "Name"));
    }
    return 0;
}

int stack_compare_service(struct deploy *d, const json_t *spec, const json_t *old, json_t **changes,
                          struct sw_err *err)
{
    if (name_networks(d, js_get(old, "Spec"), err) < 0)
        return err->code;
    *changes = compare_service(js_get(old, "Spec"), spec, d->cluster);
    if (compare_replaces_tasks(*changes) || stack_restarts_with(d, js_str(spec, "Name")) != NULL)
        strv_add(&d->restarted, js_str(spec, "Name"));
    return 0;
}

const char *stack_restarts_with(const struct deploy *d, const char *service)
{
    const json_t *dependency;
    size_t i;

    json_array_foreach(json_object_get(js_get(d->wanted, "restart_with"), service), i, dependency)
    {
        if (strv_has(&d->restarted, js_text(dependency)))
            return js_text(dependency);
    }
    return NULL;
}
