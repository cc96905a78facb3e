/* SPDX-License-Identifier: Apache-2.0
 * stack_revisions.c - "stack history" and "rollback". */
#include <string.h>

#include "cli/cmd/stack/short_names.h"
#include "cli/cmd/stack/stack.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/read/stack_file.h"
#include "cli/deploy/watch/watch.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"

#define COMMIT_DIGITS 12

/* dockerd answers 404 too. */
static int explain_not_found(const char *stack, struct sw_err *err)
{
    if (err->code != SW_E_NOT_FOUND)
        return err->code;
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "stack %s has no revisions: it does not exist, or has not been deployed by "
                      "this release of swarm",
                      stack);
}

/* ---- history --------------------------------------------------------------------------------- */

static const struct table_column columns[] = {
    { "Revision", "REVISION" },    { "Current", "CURRENT" }, { "CreatedSince", "CREATED" },
    { "CreatedAt", "CREATED AT" }, { "Author", "AUTHOR" },   { "Commit", "COMMIT" },
    { "Origin", "ORIGIN" },        { "Result", "RESULT" },   { "Failure", "FAILURE" },
};
static const struct table history_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Revision}}{{if .Current}} "
    "*{{end}}\t{{.CreatedSince}}\t{{.Author}}\t{{.Commit}}\t{{.Origin}}\t"
    "{{.Result}}\t{{.Failure}}",
    "Revision",
};

static json_t *row_of(const json_t *stack, const json_t *revision, bool full)
{
    const char *commit = js_str(revision, "Commit");
    const int digits = (int)strcspn(commit, "-");
    json_t *row = json_object();

    js_set(row, "Revision", json_sprintf("%lld", (long long)js_int(revision, "Number")));
    js_set_bool(row, "Current", js_int(revision, "Number") == js_int(stack, "Revision"));
    row_take(row, "CreatedSince", cmd_ago(cmd_time(revision, "Time")));
    js_set_str(row, "CreatedAt", js_str(revision, "Time"));
    js_set_str(row, "Author", js_str(revision, "Author"));
    js_set(row, "Commit",
           json_sprintf("%.*s%s", full ? digits : SW_MIN(digits, COMMIT_DIGITS), commit,
                        commit + digits));
    js_set_str(row, "Origin", js_str(revision, "Origin"));
    if (js_int(revision, "Restores") != 0)
        js_set(row, "Origin",
               json_sprintf("rollback to %lld", (long long)js_int(revision, "Restores")));
    js_set_str(row, "Result", js_str(revision, "Result"));
    js_set_str(row, "Failure", js_str(revision, "Failure"));
    return row;
}

int stack_run_history(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *rows = json_array();
    json_auto_t *stack = NULL;
    const json_t *revision;
    size_t i;

    if (cmd_get(cli, "/stacks/", args->pos.v[0], &stack, err) < 0)
        return explain_not_found(args->pos.v[0], err);
    json_array_foreach(js_get(stack, "Revisions"), i, revision)
        json_array_append_new(rows, row_of(stack, revision, args_bool(args, "no-trunc")));
    return cmd_table(&history_table, rows, args, err);
}

/* ---- rollback -------------------------------------------------------------------------------- */

const struct option stack_rollback_options[] = {
    OPTION_BOOL("detach", 'd', "Do not wait for the result"),
    OPTION_BOOL("dry-run", 0, "Only show what would change"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    { "to", 0, OPT_UINT, NULL, "Return to this revision of \"stack history\"", NULL, NULL, false },
    VERDICT_OPTIONS("Fail unless the result runs and is healthy (the default without --detach)"),
    OPTION_END,
};

static void print_plan(const char *stack, const json_t *plan, bool is_dry)
{
    const json_t *object, *warning;
    size_t i, k;

    escape_print_line(stdout, "Stack %s %s to revision %lld", stack,
                      is_dry ? "would return" : "returns", (long long)js_int(plan, "Restores"));
    json_array_foreach(js_get(plan, "Objects"), i, object)
    {
        const bool changes =
            js_is(object, "Action", "update") || js_is(object, "Action", "new-content");

        if (!js_is(object, "Action", "keep"))
            escape_print_line(stdout, "%-7s %s %s", changes ? "change" : js_str(object, "Action"),
                              js_str(object, "Kind"), js_str(object, "Name"));
        fflush(stdout);
        json_array_foreach(js_get(object, "Warnings"), k, warning)
            compose_warn(&stack_world, "%s %s: %s", js_str(object, "Kind"), js_str(object, "Name"),
                         js_text(warning));
    }
    fflush(stdout);
}

static int roll_back(struct cli *cli, const struct args *args, const char *stack,
                     struct sw_err *err)
{
    const bool is_dry = args_bool(args, "dry-run");
    json_auto_t *body = json_pack("{s:I}", "Patience", (json_int_t)stack_patience_ns(args));
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *plan = NULL;
    json_auto_t *record = NULL;
    const json_t *each;
    size_t i;

    if (args_set(args, "to"))
        js_set_int(body, "To", (int64_t)args_uint(args, "to"));
    url_path(&url, "/stacks/", stack, is_dry ? "/rollback?dry-run=1" : "/rollback");
    if (cmd_get(cli, "/stacks/", stack, &record, err) < 0)
        return explain_not_found(stack, err);
    js_set_int(body, "Base",
               js_int(record, "Serial")); /* so that a repeated request goes back only once */
    if (stack_send(cli, "POST", sw_buf_str(&url), body, &plan, err) < 0)
        return err->code;
    json_array_foreach(js_get(plan, "Refusals"), i, each) escape_printf(
        stderr, "%s %s: %s\n", js_str(each, "Kind"), js_str(each, "Name"), js_str(each, "Message"));
    if (js_len(plan, "Refusals") > 0)
        return 1;
    print_plan(stack, plan, is_dry);
    if (is_dry)
        return 0;
    return stack_watch(cli, &(struct stack_watch){ .stack = stack,
                                                   .plan = plan,
                                                   .request = STACK_ROLLBACK,
                                                   .waits = args_set(args, "wait")
                                                                ? args_bool(args, "wait")
                                                                : !args_bool(args, "detach"),
                                                   .is_quiet = args_bool(args, "quiet"),
                                                   .timeout_ns = verdict_timeout_ns(args) });
}

int stack_run_rollback(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv found = { 0 };
    int r;

    if (verdict_check_options(args, err) < 0)
        return err->code;
    if (args_set(args, "to") && (int64_t)args_uint(args, "to") <= 0)
        return sw_err_set(err, SW_E_INVALID, "--to needs the number of a revision");
    if (args->pos.n > 0)
        return roll_back(cli, args, args->pos.v[0], err);
    r = short_names_only_stack(cli, "rollback", &found, err);
    return r != 0 ? r : roll_back(cli, args, found.v[0], err);
}
