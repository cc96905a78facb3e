/* SPDX-License-Identifier: Apache-2.0
 * stack_revisions.c - "stack history" and "rollback". */
#include <string.h>

#include "cli/cmd/stack/short_names.h"
#include "cli/cmd/stack/stack.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/rollback.h"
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
               json_sprintf("%s to %lld", js_str(revision, "Origin"),
                            (long long)js_int(revision, "Restores")));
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
    { "downgrade", 0, OPT_LIST, "service",
      "Take this service back although a newer image has written its data", NULL, NULL, false },
    OPTION_BOOL("dry-run", 0, "Only show what would change"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    { "to", 0, OPT_UINT, NULL, "Return to this revision of \"stack history\"", NULL, NULL, false },
    VERDICT_OPTIONS("Fail unless the result runs and is healthy (the default without --detach)"),
    OPTION_END,
};

static int roll_back(struct cli *cli, const struct args *args, const char *stack,
                     struct sw_err *err)
{
    json_auto_t *record = NULL;

    if (cmd_get(cli, "/stacks/", stack, &record, err) < 0)
        return explain_not_found(stack, err);
    return deploy_roll_back(cli, args, stack, record, err);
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
