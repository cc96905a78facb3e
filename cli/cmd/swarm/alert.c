/* SPDX-License-Identifier: Apache-2.0
 * alert.c - swarm alert: the webhooks that receive the cluster's problems. */
#include <string.h>

#include "cli/cmd/common.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/rules/name.h"

#define FILE_MAX_BYTES 16384

static const struct table_column columns[] = {
    { "Name", "NAME" },         { "Type", "TYPE" },         { "DeliveredAt", "LAST DELIVERY" },
    { "Pending", "PENDING" },   { "Dropped", "DROPPED" },   { "LastError", "LAST ERROR" },
    { "CreatedAt", "CREATED" }, { "Interval", "INTERVAL" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Name}}\t{{.Type}}\t{{.DeliveredAt}}\t{{.Pending}}\t{{.Dropped}}\t{{.LastError}}",
    "Name",
};

static json_t *row_of(const json_t *o, bool full)
{
    int64_t delivered_ns = cmd_time(o, "DeliveredAt");
    SW_CLEANUP(sw_free_ptr) char *delivered = cmd_ago(delivered_ns);
    SW_CLEANUP(sw_free_ptr) char *failed = cmd_ago(cmd_time(o, "LastErrorAt"));
    SW_CLEANUP(sw_free_ptr) char *error = cli_printf("%s: %s", failed, js_str(o, "LastError"));
    char interval[SW_DURATION_MAX] = "";
    json_t *row = json_object();

    (void)full;
    if (js_int(o, "Interval") != 0)
        sw_duration_format(js_int(o, "Interval"), interval);
    js_set_str(row, "Interval", interval);
    js_set_str(row, "Name", js_str(o, "Name"));
    js_set_str(row, "Type", js_str(o, "Type"));
    js_set_str(row, "DeliveredAt", delivered_ns != 0 ? delivered : "never");
    row_take(row, "Pending", cli_printf("%lld", (long long)js_int(o, "Pending")));
    row_take(row, "Dropped", cli_printf("%lld", (long long)js_int(o, "Dropped")));
    js_set_str(row, "LastError", js_str(o, "LastError")[0] != '\0' ? error : "");
    row_take(row, "CreatedAt", cmd_ago(cmd_time(o, "CreatedAt")));
    return row;
}

static int alert_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct cmd_listing listing = { "/alerts", &table, row_of, "Name", NULL };

    return cmd_ls(cli, args, &listing, err);
}

/* Sets @member of @body to the single line in the file that @option names, if that is given. */
static int set_from_file(json_t *body, const char *member, const struct args *args,
                         const char *option, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *line;

    if (!args_set(args, option))
        return 0;
    if (strstr(args_str(args, option), "://") != NULL) /* the error of cmd_read() would show it */
        return sw_err_set(err, SW_E_INVALID, "--%s takes the name of a file, not a URL", option);
    if (cmd_read(args_str(args, option), FILE_MAX_BYTES, &text, err) < 0 ||
        sw_text_clean_strict(&text, err) < 0)
        return sw_err_wrap(err, "--%s", option);
    while (text.len > 0 && text.data[text.len - 1] == '\n')
        text.data[--text.len] = '\0';
    line = sw_text_trim((char *)text.data);
    if (line[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "--%s: the file is empty", option);
    js_set_str(body, member, line);
    return 0;
}

static int set_interval(json_t *body, const struct args *args, struct sw_err *err)
{
    int64_t ns;

    if (strcmp(args_str(args, "type"), "heartbeat") != 0)
        return sw_err_set(err, SW_E_INVALID, "--interval needs --type heartbeat");
    if (!sw_duration_parse(args_str(args, "interval"), &ns) || ns == 0) /* 0 is the API's default */
        return sw_err_set(err, SW_E_INVALID, "--interval must be a duration of at least 1s");
    json_object_set_new(body, "Interval", json_integer(ns));
    return 0;
}

static int call_one(struct cli *cli, const char *route, const char *name, struct sw_err *err)
{
    /* An address that is given by mistake must not get into the path, which is logged. */
    if (!sw_name_is_data(name))
        return sw_err_set(err, SW_E_INVALID, "that is not the name of a webhook");
    return cmd_call(cli, route, name, NULL, NULL, err);
}

static int alert_test(struct cli *cli, const struct args *args, struct sw_err *err)
{
    if (call_one(cli, "POST /alerts/{}/test", args->pos.v[0], err) < 0)
        return err->code;
    printf("The test message was delivered to %s.\n", args->pos.v[0]);
    return 0;
}

/* The webhook is removed after a failure, so that the command can be repeated with another URL. */
static int test_new_webhook(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct sw_err removal;

    if (alert_test(cli, args, err) == 0)
        return 0;
    if (call_one(cli, "DELETE /alerts/{}", args->pos.v[0], &removal) < 0)
        return sw_err_wrap(
            err,
            "the webhook was added (remove it with \"swarm alert rm %s\"), but its test failed",
            args->pos.v[0]);
    return sw_err_wrap(err, "the webhook was not added, because its test failed");
}

static int alert_add(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();

    if ((args->pos.n > 1) == args_set(args, "url-file"))
        return sw_err_set(err, SW_E_INVALID, "give a name, and either a URL or --url-file");
    if (strcmp(args_str(args, "url-file"), "-") == 0 &&
        strcmp(args_str(args, "token-file"), "-") == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "only one of --url-file and --token-file can read standard input");
    if (args_set(args, "interval") && set_interval(body, args, err) < 0)
        return err->code;
    js_set_str(body, "Name", args->pos.v[0]);
    js_set_str(body, "Type", args_str(args, "type"));
    if (args->pos.n > 1)
        js_set_str(body, "URL", args->pos.v[1]);
    if (set_from_file(body, "URL", args, "url-file", err) < 0 ||
        set_from_file(body, "Token", args, "token-file", err) < 0 ||
        cmd_post(cli, "/alerts/create", body, err) < 0)
        return err->code;
    if (args_bool(args, "test"))
        return test_new_webhook(cli, args, err);
    printf("%s\n", args->pos.v[0]);
    return 0;
}

static int remove_one(struct cli *cli, const struct args *args, const char *name,
                      struct sw_err *err)
{
    (void)args;
    if (call_one(cli, "DELETE /alerts/{}", name, err) < 0)
        return err->code;
    printf("%s\n", name);
    return 0;
}

static const struct option add_options[] = {
    { "interval", 0, OPT_DURATION, NULL, "Time between the pings of a heartbeat", "1m", NULL,
      false },
    OPTION_BOOL("test", 0, "Send a test message, and keep the webhook only if it is delivered"),
    { "token-file", 0, OPT_STRING, "file", "Read a bearer token from a file (\"-\" for STDIN)",
      NULL, NULL, false },
    { "type", 0, OPT_STRING, NULL,
      "Format of the messages (\"json\", \"slack\", \"ntfy\", \"discord\"), or \"heartbeat\" for "
      "periodic pings instead",
      "json", NULL, false },
    { "url-file", 0, OPT_STRING, "file", "Read the URL from a file (\"-\" for STDIN)", NULL, NULL,
      false },
    OPTION_END,
};

const struct command cmd_alert[] = {
    { .name = "add",
      .usage = "[OPTIONS] NAME [URL]",
      .summary =
          "Add a webhook that is notified when a problem begins or ends, or is pinged periodically",
      .options = add_options,
      .run = alert_add },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List webhooks",
      .options = cmd_names_options,
      .run = alert_ls },
    { .name = "rm",
      .aliases = "remove",
      .usage = "WEBHOOK [WEBHOOK...]",
      .summary = "Remove one or more webhooks",
      .run_each = remove_one },
    { .name = "test",
      .usage = "WEBHOOK",
      .summary = "Send a test message to a webhook",
      .run = alert_test },
    { .name = NULL },
};
