/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/node.h"

#include "cli/cmd/names.h"
#include "cli/cmd/natural.h"
#include "common/base/macro.h"

static const struct table_column columns[] = {
    { "ID", "ID" },   { "Peer", "PEER" }, { "Path", "PATH" }, { "Via", "VIA" },
    { "RTT", "RTT" }, { "Loss", "LOSS" }, { "MTU", "MTU" },
};
static const struct table path_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Peer}}\t{{.Path}}\t{{.Via}}\t{{.RTT}}\t{{.Loss}}\t{{.MTU}}",
    "ID",
};

static json_t *row_of(const json_t *path)
{
    const char *relay = js_str(path, "RelayHostname");
    int64_t sent = js_int(path, "Sent");
    int64_t received = js_int(path, "Received");
    char rtt[32] = "-", loss[32] = "-", mtu[32] = "-";
    json_t *row = json_object();

    if (received > 0)
        (void)snprintf(rtt, sizeof(rtt), "%.2fms", (double)js_int(path, "RTT") / 1e6);
    if (sent > 0)
        (void)snprintf(loss, sizeof(loss), "%lld%%", (long long)(100 * (sent - received) / sent));
    if (js_int(path, "MTU") > 0)
        (void)snprintf(mtu, sizeof(mtu), "%lld", (long long)js_int(path, "MTU"));
    js_set_str(row, "ID", js_str(path, "NodeID"));
    js_set_str(row, "Peer", js_str(path, "Hostname"));
    js_set_str(row, "Path", js_str(path, "Path"));
    js_set_str(row, "Via", relay[0] != '\0' ? relay : js_str(path, "Addr"));
    js_set_str(row, "RTT", rtt);
    js_set_str(row, "Loss", loss);
    js_set_str(row, "MTU", mtu);
    return row;
}

static int request(struct cli *cli, const struct args *args, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    for (size_t i = 0; i < args->pos.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *id = NULL;

        if (names_self(cli, args->pos.v[i], &id, err) < 0)
            return err->code;
        if (i == 0)
            url_path(&url, "/nodes/", id, "/ping");
        else
            url_query(&url, "peer", id);
    }
    return cli_call(cli, "POST", sw_buf_str(&url), NULL, out, err);
}

int node_ping_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *report = NULL;
    json_auto_t *rows = json_array();
    size_t unreachable = 0;
    json_t *path;
    size_t i;

    if (request(cli, args, &report, err) < 0)
        return err->code;
    natural_sort(js_get(report, "Paths"), "Hostname");
    json_array_foreach(js_get(report, "Paths"), i, path)
    {
        json_array_append_new(rows, row_of(path));
        unreachable += js_is(path, "Path", "unreachable");
    }
    if (cmd_table(&path_table, rows, args, err) < 0)
        return err->code;
    (void)fflush(stdout);
    if (js_int(report, "Omitted") > 0)
        fprintf(stderr, "WARNING: %lld more peers were not probed; name them after the node\n",
                (long long)js_int(report, "Omitted"));
    if (unreachable > 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%zu of %zu peers are unreachable", unreachable,
                          json_array_size(rows));
    return 0;
}
