/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/system/all_nodes.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/natural.h"
#include "cli/render/gojson.h"
#include "common/base/macro.h"

#define BATCH_NODES 64u /* that the leader asks at the same time */

/* Sends one request for the nodes from index @first on, and adds each reply to its node. */
static int ask_batch(struct client *c, const char *path, json_t *body, json_t *nodes, size_t first,
                     struct sw_err *err)
{
    size_t n = SW_MIN(json_array_size(nodes) - first, (size_t)BATCH_NODES);
    json_auto_t *answer = NULL;

    js_set(body, "Nodes", json_array());
    for (size_t i = 0; i < n; i++)
        json_array_append_new(
            js_get(body, "Nodes"),
            json_pack("{s:s}", "ID", js_str(json_array_get(nodes, first + i), "ID")));
    if (client_call(c, "POST", path, body, &answer, err) < 0)
        return err->code;
    if (js_len(answer, "Nodes") != n)
        return sw_err_set(err, SW_E_PROTOCOL,
                          "the response does not list the nodes of the request");
    for (size_t i = 0; i < n; i++)
        json_object_update_missing(json_array_get(nodes, first + i),
                                   json_array_get(js_get(answer, "Nodes"), i));
    return 0;
}

static int list_nodes(struct cli *cli, json_t *nodes, struct sw_err *err)
{
    json_auto_t *listed = NULL;
    const json_t *one;
    size_t i;

    if (cli_get(cli, "/nodes", &listed, err) < 0)
        return err->code;
    json_array_foreach(listed, i, one)
    {
        const char *hostname = js_str(one, "Description.Hostname");
        json_t *node = json_object();

        js_set_str(node, "ID", js_str(one, "ID"));
        js_set_str(node, "Hostname", *hostname != '\0' ? hostname : js_str(one, "ID"));
        json_array_append_new(nodes, node);
    }
    natural_sort(nodes, "Hostname");
    return 0;
}

int all_nodes_ask(struct cli *cli, const char *path, json_t *body, json_t **out, struct sw_err *err)
{
    json_auto_t *nodes = json_array();
    struct client *c = NULL;
    size_t asked = 0;

    if (cli_client(cli, &c, err) < 0 || list_nodes(cli, nodes, err) < 0)
        return err->code;
    while (asked < json_array_size(nodes) && ask_batch(c, path, body, nodes, asked, err) == 0)
        asked += BATCH_NODES;
    if (asked == 0 && json_array_size(nodes) > 0)
        return err->code;
    for (; asked < json_array_size(nodes); asked++) {
        js_set_str(json_array_get(nodes, asked), "Reason", "failed");
        js_set_str(json_array_get(nodes, asked), "Error", err->msg);
    }
    *out = json_incref(nodes);
    return 0;
}

int all_nodes_volumes(struct cli *cli, const json_t *filters, bool sizes, json_t **out,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *body = json_pack("{s:b}", "Sizes", sizes);

    gojson_compact(&text, filters, false);
    js_set_str(body, "Filters", sw_buf_str(&text));
    return all_nodes_ask(cli, "/nodes/volumes", body, out, err);
}

bool all_nodes_answered(const json_t *node)
{
    return js_get(node, "Reason") == NULL;
}

/* A worker chooses these texts, so they must not reach the terminal as control characters. */
static void print_line(const json_t *node, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *line = cli_printf("node %s: %s", js_str(node, "Hostname"), text);

    for (char *p = line; *p != '\0'; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    (void)fprintf(stderr, "%s\n", line);
}

int all_nodes_report(const json_t *nodes)
{
    const json_t *node, *warning;
    int status = 0;
    size_t i, k;

    (void)fflush(stdout);
    json_array_foreach(nodes, i, node)
    {
        if (!all_nodes_answered(node))
            print_line(node, js_str(node, "Error"));
        json_array_foreach(js_get(node, "Warnings"), k, warning) print_line(node, js_text(warning));
        status |= !all_nodes_answered(node) || js_len(node, "Warnings") > 0;
    }
    return status;
}
