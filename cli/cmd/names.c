/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/names.h"

#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/common.h"
#include "cli/cmd/system/context_managers.h"
#include "common/base/macro.h"

#define IDS_PER_URL ((size_t)100) /* 4 KB; some proxies refuse 8 */

void names_init(struct names *n, struct cli *cli, bool off)
{
    *n = (struct names){ cli, off, json_object() };
}

void names_fini(struct names *n)
{
    json_decref(n->known);
}

/* @object is NULL if nobody knows the name. */
static void remember(struct names *n, const char *list, const char *id, const json_t *object)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s/%s", list, id);
    const char *name = js_str(object, "Spec.Name");

    if (*name == '\0')
        name = js_str(object, "Description.Hostname");
    json_object_set_new(n->known, key, js_string(*name != '\0' ? name : id));
}

/* Return: NULL if the name must be asked for. */
static const char *recall(const struct names *n, const char *list, const char *id)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s/%s", list, id);

    return n->off || *id == '\0' ? id : json_string_value(json_object_get(n->known, key));
}

static const char *lookup(struct names *n, const char *list, const char *id)
{
    SW_CLEANUP(sw_free_ptr) char *before = cli_printf("%s/", list);
    json_auto_t *object = NULL;
    struct sw_err ignored;

    if (recall(n, list, id) == NULL) {
        (void)cmd_get(n->cli, before, id, &object, &ignored);
        remember(n, list, id, object);
    }
    return recall(n, list, id);
}

const char *names_node(struct names *n, const char *id)
{
    return lookup(n, "/nodes", id);
}

const char *names_service(struct names *n, const char *id)
{
    return lookup(n, "/services", id);
}

/* Adds {"List", "URL", "IDs"} to @requests, for the unknown IDs that @tasks have as @member. */
static void plan_requests(const struct names *n, const json_t *tasks, const char *member,
                          const char *list, json_t *requests)
{
    json_auto_t *unknown = json_object();
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    const json_t *task;
    size_t i;

    json_array_foreach(tasks, i, task)
    {
        if (recall(n, list, js_str(task, member)) == NULL)
            json_object_set_new(unknown, js_str(task, member), json_true());
    }
    js_sorted_keys(unknown, &ids);
    for (size_t first = 0; first < ids.n; first += IDS_PER_URL) {
        const struct strv some = { .v = ids.v + first, .n = SW_MIN(ids.n - first, IDS_PER_URL) };
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        json_auto_t *filters = json_object();

        for (i = 0; i < some.n; i++)
            filters_set(filters, "id", some.v[i]);
        sw_buf_puts(&url, list);
        url_filters(&url, filters);
        json_array_append_new(requests, json_pack("{s:s,s:s,s:o}", "List", list, "URL",
                                                  sw_buf_str(&url), "IDs", js_strings(&some)));
    }
}

void names_read(struct names *n, const json_t *tasks)
{
    json_auto_t *requests = json_array();
    const json_t *request, *each;
    struct sw_err ignored;
    struct client *c;
    size_t i, k;

    if (cli_client(n->cli, &c, &ignored) < 0)
        return;
    plan_requests(n, tasks, "ServiceID", "/services", requests);
    plan_requests(n, tasks, "NodeID", "/nodes", requests);
    json_array_foreach(requests, i, request) client_prefetch(c, js_str(request, "URL"));
    json_array_foreach(requests, i, request)
    {
        json_auto_t *objects = NULL;

        if (cli_get(n->cli, js_str(request, "URL"), &objects, &ignored) < 0)
            continue;
        json_array_foreach(js_get(request, "IDs"), k, each) /* some may have been removed */
            remember(n, js_str(request, "List"), js_text(each), NULL);
        json_array_foreach(objects, k, each)
            remember(n, js_str(request, "List"), js_str(each, "ID"), each);
    }
}

int names_node_in_use(struct cli *cli, char **out, struct sw_err *err)
{
    json_auto_t *info = NULL;

    if (cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    if (*js_str(info, "Swarm.NodeID") == '\0') {
        /* Ask for something only managers answer: its error says what is wrong. */
        json_auto_t *nodes = NULL;

        if (cli_get(cli, "/nodes", &nodes, err) < 0)
            return err->code;
        return sw_err_set(err, SW_E_UNAVAILABLE, "node ID not found in /info");
    }
    *out = cli_strdup(js_str(info, "Swarm.NodeID"));
    return 0;
}

int names_self(struct cli *cli, const char *name, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *in_use = NULL;
    const json_t *own;

    if (strcmp(name, "self") != 0) {
        *out = cli_strdup(name);
        return 0;
    }
    if (names_node_in_use(cli, &in_use, err) < 0)
        return err->code;
    own = context_managers_passed_over(cli);
    if (own != NULL && *js_str(own, "ID") == '\0')
        return sw_err_set(err, SW_E_UNAVAILABLE, "the node ID of %s is not known: name the node",
                          js_str(own, "Host"));
    *out = own != NULL ? cli_strdup(js_str(own, "ID")) : sw_steal(in_use);
    return 0;
}
