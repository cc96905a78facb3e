/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/requests.h"

#include "cli/cmd/common.h"

int verdict_get_nodes(struct cli *cli, json_t **out, struct sw_err *err)
{
    json_auto_t *list = NULL;
    json_t *node;
    size_t i;

    if (cmd_list(cli, "/nodes", NULL, &list, err) < 0)
        return err->code;
    *out = json_object();
    json_array_foreach(list, i, node) json_object_set(*out, js_str(node, "ID"), node);
    return 0;
}

int verdict_get_tasks(struct cli *cli, const char *key, const char *id, const char *up_to_date,
                      json_t **out, struct sw_err *err)
{
    json_auto_t *filters = json_object();

    filters_set(filters, key, id);
    if (up_to_date != NULL)
        filters_set(filters, "_up-to-date", up_to_date);
    return cmd_list(cli, "/tasks", filters, out, err);
}

int verdict_get_extension(struct cli *cli, const char *path, const json_t *filters, json_t **out,
                          struct sw_err *err)
{
    int r = cmd_list(cli, path, filters, out, err);

    if (r != SW_E_NOT_FOUND && r != SW_E_UNSUPPORTED)
        return r;
    *out = NULL;
    return 0;
}

static void verdict_url(const struct replicas_input *in, struct sw_buf *url)
{
    const char *separator = "&slots=";
    const char *slot;
    json_t *value;

    url_path(url, "/services/", js_str(in->service, "ID"), "/verdict");
    url_query(url, "since", in->since);
    if (in->until_complete)
        url_query(url, "complete", "1");
    json_object_foreach(in->slots, slot, value)
    {
        sw_buf_printf(url, "%s%s", separator, slot);
        separator = ",";
    }
}

int verdict_get_replicas(struct cli *cli, struct replicas *r, struct replicas_input in,
                         json_t **nodes, struct finding *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    const char *id = js_str(in.service, "ID");
    json_auto_t *verdict = NULL;
    json_auto_t *current = NULL;
    json_auto_t *outdated = NULL;

    verdict_url(&in, &url);
    if (verdict_get_extension(cli, sw_buf_str(&url), NULL, &verdict, err) < 0)
        return err->code;
    if (verdict != NULL) {
        (void)replicas_accept(r, verdict, sw_mono_ns(), out);
        return 0;
    }
    if ((*nodes == NULL && verdict_get_nodes(cli, nodes, err) < 0) ||
        verdict_get_tasks(cli, "service", id, in.slots == NULL ? "true" : NULL, &current, err) <
            0 ||
        (in.slots == NULL && verdict_get_tasks(cli, "service", id, "false", &outdated, err) < 0))
        return err->code;
    in.current = current;
    in.outdated = outdated;
    in.nodes = *nodes;
    in.now_ns = sw_mono_ns();
    (void)replicas_judge(r, &in, out);
    return 0;
}
