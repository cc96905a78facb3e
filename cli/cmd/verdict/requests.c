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
