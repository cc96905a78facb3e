/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/requests.h"

#include "cli/cmd/common.h"

#define URL_MAX_BYTES 8000 /* RFC 9110, 4.1 */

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

int verdict_get(struct cli *cli, struct sw_buf *url, const char *since, json_t *slots, json_t **out,
                struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    const char *service, *slot;
    json_t *of_service, *value;

    json_object_foreach(slots, service, of_service)
    {
        json_object_foreach(of_service, slot, value)
            sw_buf_printf(&list, "%s%s.%s", list.len > 0 ? "," : "", service, slot);
    }
    if (list.len > 0)
        url_query(url, "replicas", sw_buf_str(&list));
    if (since != NULL)
        url_query(url, "since", since);
    *out = NULL;
    return url->len > URL_MAX_BYTES ? 0
                                    : verdict_get_extension(cli, sw_buf_str(url), NULL, out, err);
}

int verdict_get_replicas(struct cli *cli, struct replicas *r, struct replicas_input in,
                         json_t **nodes, struct finding *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    const char *id = js_str(in.service, "ID");
    json_auto_t *slots = json_pack("{s:O*}", id, in.slots);
    json_auto_t *verdict = NULL;
    json_auto_t *current = NULL;
    json_auto_t *outdated = NULL;

    url_path(&url, "/services/", id, "/verdict");
    if (in.until_complete)
        url_query(&url, "complete", "1");
    if (verdict_get(cli, &url, in.since, slots, &verdict, err) < 0)
        return err->code;
    if (verdict != NULL) {
        (void)replicas_accept(r, verdict, sw_mono_ns(), out);
        return 0;
    }
    if ((in.nodes == NULL && *nodes == NULL && verdict_get_nodes(cli, nodes, err) < 0) ||
        verdict_get_tasks(cli, "service", id, in.slots == NULL ? "true" : NULL, &current, err) <
            0 ||
        (in.slots == NULL && verdict_get_tasks(cli, "service", id, "false", &outdated, err) < 0))
        return err->code;
    in.current = current;
    in.outdated = outdated;
    in.nodes = in.nodes != NULL ? in.nodes : *nodes;
    in.now_ns = sw_mono_ns();
    (void)replicas_judge(r, &in, out);
    return 0;
}

int verdict_get_slots(struct cli *cli, struct replicas *r, const char *id, struct replicas_input in,
                      struct finding *out, struct sw_err *err)
{
    json_auto_t *service = NULL;
    json_auto_t *nodes = NULL;
    struct finding found = { 0 };

    out->state = FINDING_READY;
    if (cmd_get(cli, "/services/", id, &service, err) < 0)
        return err->code == SW_E_NOT_FOUND ? 0 : err->code;
    if (js_get(service, "StoppedAt") != NULL)
        return 0;
    in.service = service;
    if (verdict_get_replicas(cli, r, in, &nodes, &found, err) < 0)
        return err->code == SW_E_NOT_FOUND ? 0 : err->code;
    (void)finding_set(out, found.state, "service %s: %s", js_str(service, "Spec.Name"), found.text);
    return 0;
}
