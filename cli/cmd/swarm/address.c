/* SPDX-License-Identifier: Apache-2.0
 * address.c - swarm address: floating addresses. */

#include "cli/client/poll.h"
#include "cli/cmd/common.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/floating_address.h"
#include "common/rules/shown_text.h"

#define POLL_MS 100
#define WAIT_NS (300 * SW_NS_PER_S)

static const struct table_column columns[] = {
    { "Address", "ADDRESS" },     { "State", "STATE" },
    { "Node", "NODE" },           { "Standbys", "STANDBYS" },
    { "Hook", "HOOK" },           { "Problem", "PROBLEM" },
    { "Interface", "INTERFACE" }, { "Constraints", "CONSTRAINTS" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Address}}\t{{.State}}\t{{.Node}}\t{{.Standbys}}\t{{.Hook}}\t{{.Problem}}",
    "Address",
};

/* The items are strings or nodes. */
static void set_list(json_t *row, const json_t *address, const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *item;
    size_t i;

    json_array_foreach(js_get(address, name), i, item)
    {
        sw_buf_printf(&text, "%s%s%s", i > 0 ? "," : "", js_text(item), js_str(item, "Hostname"));
    }
    row_take(row, name, sw_shown_copy(sw_buf_str(&text)));
}

static json_t *row_of(const json_t *address, bool full)
{
    static const char *const texts[] = { "Address", "State", "Hook", "Problem", "Interface" };
    json_t *row = json_object();

    (void)full;
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++)
        row_take(row, texts[i], sw_shown_copy(js_str(address, texts[i])));
    row_take(row, "Node", sw_shown_copy(js_str(address, "Holder.Hostname")));
    set_list(row, address, "Standbys");
    set_list(row, address, "Constraints");
    return row;
}

static int address_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct cmd_listing listing = { "/addresses", &table, row_of, "Address", NULL };

    return cmd_ls(cli, args, &listing, err);
}

static int address_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_inspect(cli, args, (struct inspection){ .path = "/addresses/{}" }, err);
}

static int show_outcome(const json_t *address, const char *node_id, struct sw_err *err)
{
    json_auto_t *row = row_of(address, false);
    const json_t *failure;
    size_t i;

    if (!js_is(row, "State", "active"))
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s is configured, but not active: %s",
                          js_str(row, "Address"), js_str(row, "Problem"));
    json_array_foreach(js_get(address, "Failures"), i, failure)
    {
        escape_print_line(stderr, "WARNING: %s cannot hold it: %s", js_str(failure, "Hostname"),
                          js_str(failure, "Error"));
    }
    if (node_id != NULL && !js_is(address, "Holder.NodeID", node_id))
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s is on %s instead", js_str(row, "Address"),
                          js_str(row, "Node"));
    printf("%s is on %s.\n", js_str(row, "Address"), js_str(row, "Node"));
    return 0;
}

struct activation {
    struct cli *cli;
    const char *name;
    json_t *address; /* the last answer */
};

static int check_address(void *arg, struct sw_err *err)
{
    struct activation *a = arg;

    json_decref(sw_steal(a->address));
    if (cmd_get(a->cli, "/addresses/", a->name, &a->address, err) < 0)
        return poll_request_failed(err);
    if (!js_is(a->address, "State", "pending") || *js_str(a->address, "Problem") != '\0')
        return 0;
    return POLL_PENDING;
}

/* @node_id: the expected holder; NULL for any. */
static int wait_until_active(struct cli *cli, const struct args *args, const char *node_id,
                             struct sw_err *err)
{
    struct activation a = { cli, args->pos.v[0], NULL };
    const struct poll_options poll = { .client = cli->client,
                                       .check = check_address,
                                       .arg = &a,
                                       .interval_ms = POLL_MS,
                                       .deadline_ns = poll_deadline(WAIT_NS) };
    int r;

    if (args_bool(args, "detach")) {
        printf("%s\n", a.name);
        return 0;
    }
    r = poll_until(&poll, err);
    if (r == 0 || r == SW_E_DEADLINE)
        r = show_outcome(a.address, node_id, err);
    json_decref(a.address);
    return r;
}

static int address_add(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();

    js_set_str(body, "Address", args->pos.v[0]);
    js_set_str(body, "Hook", args_str(args, "hook"));
    js_set_str(body, "Interface", args_str(args, "interface"));
    js_set(body, "Constraints", js_strings(args_list(args, "constraint")));
    if (cmd_post(cli, "/addresses/create", body, err) < 0)
        return err->code;
    return wait_until_active(cli, args, NULL, err);
}

static int address_move(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();
    json_auto_t *node = NULL;

    if (sw_floating_address_parse(args->pos.v[0], &(struct sw_ip){ 0 }, err) < 0 ||
        cmd_get(cli, "/nodes/", args->pos.v[1], &node, err) < 0)
        return err->code;
    js_set_str(body, "Node", js_str(node, "ID"));
    if (cmd_call(cli, "POST /addresses/{}/move", args->pos.v[0], body, NULL, err) < 0)
        return err->code;
    return wait_until_active(cli, args, js_str(node, "ID"), err);
}

static int remove_one(struct cli *cli, const struct args *args, const char *address,
                      struct sw_err *err)
{
    (void)args;
    if (sw_floating_address_parse(address, &(struct sw_ip){ 0 }, err) < 0 ||
        cmd_call(cli, "DELETE /addresses/{}", address, NULL, NULL, err) < 0)
        return err->code;
    printf("%s\n", address);
    return 0;
}

#define OPTION_DETACH OPTION_BOOL("detach", 'd', "Do not wait until a node has the address")

static const struct option add_options[] = {
    OPTION_LIST("constraint", 0, "Constraint on the nodes that may hold the address"),
    OPTION_DETACH,
    { "hook", 0, OPT_STRING, "name",
      "Program in the nodes' hook directory that makes the provider move the address", NULL, NULL,
      false },
    { "interface", 0, OPT_STRING, "name",
      "Interface to use, instead of the one whose subnet contains the address", NULL, NULL, false },
    OPTION_END,
};
static const struct option ls_options[] = {
    OPTION_FORMAT,
    OPTION_BOOL("quiet", 'q', "Only display addresses"),
    OPTION_END,
};
static const struct option move_options[] = { OPTION_DETACH, OPTION_END };

const struct command cmd_address[] = {
    { .name = "add",
      .usage = "[OPTIONS] ADDRESS",
      .summary = "Add an IP address that moves to another node when its node fails",
      .options = add_options,
      .run = address_add },
    { .name = "inspect",
      .usage = "[OPTIONS] ADDRESS [ADDRESS...]",
      .summary = "Display detailed information on one or more floating addresses",
      .options = cmd_inspect_options,
      .run = address_inspect },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List floating addresses",
      .options = ls_options,
      .run = address_ls },
    { .name = "move",
      .usage = "[OPTIONS] ADDRESS NODE",
      .summary = "Move a floating address to a node",
      .options = move_options,
      .run = address_move },
    { .name = "rm",
      .aliases = "remove",
      .usage = "ADDRESS [ADDRESS...]",
      .summary = "Remove one or more floating addresses",
      .run_each = remove_one },
    { .name = NULL },
};
