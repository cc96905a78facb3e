/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/stack/stack.h"

#include <string.h>

#include "cli/cmd/natural.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/deploy.h"
#include "cli/deploy/generated.h"
#include "cli/deploy/read/stack_file.h"
#include "common/base/macro.h"

static const struct table_column columns[] = { { "Name", "NAME" },
                                               { "Services", "SERVICES" },
                                               { "Problems", "PROBLEMS" } };
static const struct table stack_table = { columns, SW_ARRAY_LEN(columns),
                                          "{{.Name}}\t{{.Services}}", "Name" };

int stack_filter(const struct args *args, const char *stack, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *label = cli_printf("%s=%s", STACK_LABEL, stack);
    json_t *filters = NULL;

    if (args == NULL)
        filters = json_object();
    else if (cmd_filters(args, &filters, err) < 0)
        return err->code;
    filters_set(filters, "label", label);
    *out = filters;
    return 0;
}

int stack_list(struct cli *cli, const char *path, const char *stack, json_t **out,
               struct sw_err *err)
{
    json_auto_t *filters = NULL;

    return stack_filter(NULL, stack, &filters, err) < 0 ? err->code
                                                        : cmd_list(cli, path, filters, out, err);
}

/* Return: the kinds of the problems of @stack in @list, which may be NULL. Release with sw_free(). */
static char *problems_of(const json_t *list, const char *stack)
{
    SW_CLEANUP(strv_fini) struct strv kinds = { 0 };
    const json_t *problem;
    size_t i;

    json_array_foreach(js_get(list, "Problems"), i, problem)
    {
        if (js_is(problem, "Stack", stack) && !strv_has(&kinds, js_str(problem, "Kind")))
            strv_add(&kinds, js_str(problem, "Kind"));
    }
    if (kinds.n == 0 && (!js_bool(list, "Current") || js_bool(list, "Truncated")))
        return cli_strdup("unknown");
    return strv_join(&kinds, ",");
}

/* Only a template that names the field gets it, so that the other formats stay as in Docker. */
static void add_problems(struct cli *cli, const struct args *args, json_t *rows)
{
    json_auto_t *list = NULL;
    struct sw_err ignored;
    json_t *row;
    size_t i;

    if (strstr(args_str(args, "format"), ".Problems") == NULL)
        return;
    (void)cli_get(cli, "/problems", &list, &ignored);
    json_array_foreach(rows, i, row)
    {
        row_take(row, "Problems", problems_of(list, js_str(row, "Name")));
    }
}

static int run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *filters = json_object();
    json_auto_t *services = NULL;
    json_auto_t *counts = json_object();
    json_auto_t *rows = json_array();
    const char *name;
    json_t *each;
    size_t i;

    filters_set(filters, "label", STACK_LABEL);
    if (cmd_list(cli, "/services", filters, &services, err) < 0)
        return err->code;
    json_array_foreach(services, i, each)
    {
        const json_t *stack = json_object_get(js_get(each, "Spec.Labels"), STACK_LABEL);

        if (json_is_string(stack))
            json_object_set_new(
                counts, json_string_value(stack),
                json_integer(json_integer_value(json_object_get(counts, json_string_value(stack))) +
                             1));
    }
    json_object_foreach(counts, name, each)
    {
        json_t *row = json_object();

        js_set_str(row, "Name", name);
        row_take(row, "Services", cli_printf("%lld", (long long)json_integer_value(each)));
        json_array_append_new(rows, row);
    }
    natural_sort(rows, "Name");
    add_problems(cli, args, rows);
    return cmd_table(&stack_table, rows, args, err);
}

static int run_ps(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *stack = args->pos.v[0];
    json_auto_t *filters = NULL;
    json_auto_t *tasks = NULL;

    if (stack_filter(args, stack, &filters, err) < 0 ||
        cmd_list(cli, "/tasks", filters, &tasks, err) < 0)
        return err->code;
    if (json_array_size(tasks) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "nothing found in stack: %s", stack);
    return tasks_print(cli, tasks, args, args_bool(args, "no-trunc"), err);
}

static int run_services(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *stack = args->pos.v[0];
    json_auto_t *filters = NULL;
    json_auto_t *services = NULL;

    if (stack_filter(args, stack, &filters, err) < 0 ||
        cmd_list(cli, "/services?status=true", filters, &services, err) < 0)
        return err->code;
    if (json_array_size(services) == 0) {
        fprintf(stderr, "Nothing found in stack: %s\n", stack);
        return 0;
    }
    return services_print(services, args, err);
}

static int run_logs(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *stack = args->pos.v[0];
    json_auto_t *services = NULL;

    if (stack_list(cli, "/services", stack, &services, err) < 0)
        return err->code;
    if (json_array_size(services) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "nothing found in stack: %s", stack);
    return service_print_stack_logs(cli, args, services, err);
}

static int run_config(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct stack_files files = { 0 };
    struct compose c;
    int r = stack_load(cli, args, &files, &c, err);

    if (r == 0 && strcmp(cli->program, "docker") != 0)
        r = stack_explain_generated(&c, err);
    if (r == 0) {
        compose_dump(&c, &out);
        printf("%s", sw_buf_str(&out));
    }
    stack_unload(&files, &c);
    return r;
}

#define OPTION_COMPOSE                                                                             \
    {                                                                                              \
        "compose-file", 'c', OPT_LIST, "strings",                                                  \
            "Path to a Compose file, or \"-\" to read from stdin", NULL, NULL, false               \
    }

static const struct option config_options[] = {
    OPTION_COMPOSE,
    OPTION_ENV_FILE,
    OPTION_BOOL("skip-interpolation", 0, "Skip interpolation and output only merged config"),
    OPTION_END,
};

static const struct option diff_options[] = {
    OPTION_COMPOSE,
    OPTION_ENV_FILE,
    STACK_DEPLOY_OPTIONS("always"),
    OPTION_BOOL("build", 0, "List the images that a deploy with --build would build"),
    OPTION_BOOL("exit-code", 0, "Exit with status 2 if a deploy may change anything"),
    OPTION_END,
};
static const struct option deploy_options[] = {
    OPTION_COMPOSE,
    OPTION_ENV_FILE,
    STACK_DEPLOY_OPTIONS("always"),
    OPTION_BOOL("build", 0, "Build the images of services that have a \"build\" section"),
    { "detach", 'd', OPT_BOOL, NULL,
      "Exit immediately instead of waiting for the stack services to converge", "true", NULL,
      false },
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    VERDICT_SERVICE_OPTIONS,
    OPTION_END,
};
static const struct option history_options[] = {
    OPTION_FORMAT,
    OPTION_NO_TRUNC,
    OPTION_BOOL("quiet", 'q', "Only display revision numbers"),
    OPTION_END,
};
static const struct option ps_options[] = {
    OPTION_FILTER,
    OPTION_FORMAT,
    OPTION_BOOL("no-resolve", 0, "Do not map IDs to Names"),
    OPTION_NO_TRUNC,
    OPTION_BOOL("quiet", 'q', "Only display task IDs"),
    OPTION_END,
};
static const struct option rm_options[] = {
    { "detach", 'd', OPT_BOOL, NULL, "Do not wait for stack removal", "true", NULL, false },
    OPTION_BOOL("force", 'f', "With --volumes, do not prompt for confirmation"),
    OPTION_BOOL("volumes", 'v',
                "Delete the stack's volumes on all nodes too, except those that others use"),
    OPTION_END,
};

const struct command cmd_stack[] = {
    { .name = "claim",
      .usage = "STACK [DATA PLACE...]",
      .summary = "Continue with existing data under a new name, or list a stack's claims on data",
      .more = "DATA is a volume or a folder. PLACE is the name of one in the stack's file, or "
              "SERVICE:[NAME:]PATH. Nothing is copied, and the next deploy applies it. A deploy "
              "that is refused for its data prints this command.",
      .run = stack_run_claim },
    { .name = "config",
      .usage = "[OPTIONS]",
      .summary = "Outputs the final config file, after doing merges and interpolations",
      .options = config_options,
      .run = run_config },
    { .name = "deploy",
      .aliases = "up",
      .usage = "[OPTIONS] STACK",
      .summary = "Deploy a new stack or update an existing stack",
      .options = deploy_options,
      .run = deploy_stack_file },
    { .name = "diff",
      .usage = "[OPTIONS] [STACK]",
      .docker_usage = "[OPTIONS] STACK",
      .summary = "Show what a deploy would create, change, restart and remove",
      .options = diff_options,
      .run = deploy_compare_stack_file },
    { .name = "history",
      .usage = "[OPTIONS] [STACK]",
      .docker_usage = "[OPTIONS] STACK",
      .summary = "List the revisions of a stack, and their results",
      .options = history_options,
      .run = stack_run_history },
    { .name = "logs",
      .usage = "[OPTIONS] [STACK]",
      .docker_usage = "[OPTIONS] STACK",
      .summary = "Fetch the logs of all services in the stack",
      .options = service_logs_options,
      .run = run_logs },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List stacks",
      .options = cmd_format_options,
      .run = run_ls },
    { .name = "ps",
      .usage = "[OPTIONS] [STACK]",
      .docker_usage = "[OPTIONS] STACK",
      .summary = "List the tasks in the stack",
      .options = ps_options,
      .run = run_ps },
    { .name = "release",
      .usage = "STACK DATA [DATA...]",
      .summary = "Let the next deploy or rollback continue without some data",
      .more =
          "DATA is a volume or a folder, after SERVICE: if only that service is to leave it. "
          "SERVICE:DATA:PATH leaves it only at that path in the container. "
          "Nothing is deleted. It also undoes \"stack claim\". A deploy that is refused for its "
          "data prints this command.",
      .run = stack_run_release },
    { .name = "rm",
      .aliases = "remove down",
      .usage = "[OPTIONS] STACK [STACK...]",
      .summary = "Remove one or more stacks",
      .options = rm_options,
      .run = stack_run_rm },
    { .name = "rollback",
      .usage = "[OPTIONS] STACK",
      .summary = "Return a stack to the previous revision that worked",
      .options = stack_rollback_options,
      .run = stack_run_rollback },
    { .name = "services",
      .usage = "[OPTIONS] [STACK]",
      .docker_usage = "[OPTIONS] STACK",
      .summary = "List the services in the stack",
      .options = cmd_ls_options,
      .run = run_services },
    { .name = "start",
      .usage = "[OPTIONS] STACK",
      .summary = "Start the stopped services of a stack, each after its dependencies",
      .options = stack_start_options,
      .run = stack_run_start },
    { .name = "stop",
      .usage = "[OPTIONS] STACK",
      .summary = "Stop the services of a stack, each before its dependencies",
      .more = "Their data and their numbers of replicas are kept. A deploy or a rollback starts "
              "them again.",
      .options = stack_stop_options,
      .run = stack_run_stop },
    { .name = NULL },
};
