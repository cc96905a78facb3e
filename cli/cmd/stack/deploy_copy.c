/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/stack/deploy_copy.h"

#include <sys/stat.h>
#include <unistd.h>

#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/render/escape.h"
#include "cli/render/progress.h"

int deploy_copy_read(struct deploy *d, struct project_plan *plan, struct strv *no_upload,
                     struct sw_err *err)
{
    const char *source = d->as_project ? args_str(d->args, "data-from") : NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;
    json_auto_t *record = NULL;
    json_auto_t *copies = NULL;
    const json_t *each;
    const char *given;
    size_t i;

    if (source == NULL || *source == '\0')
        return 0;
    prefix = cli_printf("%s.", source);
    sw_buf_puts(&url, "/nodes/volumes/copies");
    url_query(&url, "unrecorded", prefix);
    /* The leader refuses a source that does not exist. */
    if ((cli_get(d->cli, sw_buf_str(&url), &copies, err) < 0 ||
         cmd_get(d->cli, "/stacks/", source, &record, err) < 0) &&
        err->code != SW_E_NOT_FOUND)
        return sw_err_wrap(err, "--data-from %s", source);
    json_array_foreach(copies, i, each)
    {
        SW_CLEANUP(sw_free_ptr) char *relative = project_volume_path(source, js_str(each, "Name"));

        if (relative != NULL && !js_bool(each, "NoData"))
            strv_take(&plan->copied, project_join(plan->dir, relative));
    }
    json_object_foreach(js_get(record, "Inputs.Uploads"), given, each)
    {
        SW_CLEANUP(sw_free_ptr) char *path = project_join(plan->dir, given);
        json_t *uploads = js_obj(d->inputs, "Uploads");
        struct stat st;

        if (project_nearest(&plan->copied, path) == NULL &&
            !project_contains_any(path, &plan->copied))
            continue;
        /* Nothing tells a key in such a directory from the initial data, so it cannot be left out. */
        if (json_is_true(each) && (stat(path, &st) < 0 || S_ISDIR(st.st_mode)))
            js_append_str(js_arr(d->wanted, "copied_uploads"), given);
        if (json_is_true(each) || json_object_get(uploads, given) != NULL)
            continue;
        json_object_set_new(uploads, given, json_false());
        strv_add(no_upload, path);
    }
    return 0;
}

/* Return: whether the stack loses data. */
static bool print_plan(const struct deploy *d, const char *source)
{
    bool replaces = false;
    const json_t *each;
    const char *name;

    escape_print_line(stdout, "To be copied from stack %s:", source);
    json_object_foreach(js_get(d->plan, "copied-volume"), name, each)
    {
        replaces |= js_bool(each, "Replaces");
        escape_print_line(stdout, "  volume %s on %s, to %s on %s%s", js_str(each, "From"),
                          js_str(each, "FromNode"), name, js_str(each, "Node"),
                          js_bool(each, "Replaces") ? ", replacing its data" : "");
    }
    json_object_foreach(js_get(d->plan, "copied-secret"), name, each)
    {
        replaces |= js_bool(each, "Replaces");
        escape_print_line(stdout, "  generated secret %s, to %s%s", js_str(each, "From"), name,
                          js_bool(each, "Replaces") ? ", replacing its content" : "");
    }
    for (size_t i = 0; i < js_len(d->wanted, "copied_uploads"); i++)
        escape_print_line(stdout,
                          "  with the volumes, the files of its --upload %s, including any keys "
                          "and passwords if that is a directory",
                          js_text(json_array_get(js_get(d->wanted, "copied_uploads"), i)));
    json_object_foreach(js_get(d->plan, "not-copied"), name, each)
        escape_print_line(stdout, "Not copied: %s", name);
    escape_print_line(stdout,
                      "Variables are not copied. A copied database keeps its passwords, so those "
                      "of %s must match those of %s.",
                      d->stack, source);
    fflush(stdout);
    return replaces;
}

int deploy_copy_confirm(struct deploy *d)
{
    SW_CLEANUP(sw_free_ptr) char *question = NULL;

    if (!args_set(d->args, "data-from"))
        return 0;
    if (js_get(d->plan, "copied-volume") == NULL)
        stack_refuse(
            d, "--data-from needs the name of a stack, and managers with swarmd of this release");
    else if (args_set(d->args, "import"))
        stack_refuse(d, "--data-from cannot be combined with --import");
    if (d->refusals.n > 0)
        return stack_print_refusals(d);
    if (!print_plan(d, args_str(d->args, "data-from")) || args_bool(d->args, "dry-run") ||
        args_bool(d->args, "yes"))
        return 0;
    if (!isatty(STDIN_FILENO)) {
        stack_refuse(d,
                     "the data of stack %s would be replaced, and there is no terminal to ask\n"
                     "  To replace it, add --yes.",
                     d->stack);
        return stack_print_refusals(d);
    }
    question = cli_printf("Replace this data of stack %s?", d->stack);
    return cmd_confirm(question) ? 0 : 1;
}

/* @out: gets what volume_await_report() compares with. */
static int locate_targets(struct deploy *d, json_t *out, struct sw_err *err)
{
    const json_t *each;
    const char *name;

    json_object_foreach(js_get(d->plan, "copied-volume"), name, each)
    {
        SW_CLEANUP(sw_free_ptr) char *ref = cli_printf("%s/%s", js_str(each, "NodeID"), name);
        json_t *found = NULL;

        if (js_bool(each, "Replicated"))
            continue;
        if (volume_import_locate(d->cli, ref, d->args, &found, err) < 0)
            return err->code;
        json_array_append_new(out, found);
    }
    return 0;
}

static int copy(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress progress = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *targets = json_array();
    json_auto_t *request = NULL;
    json_auto_t *result = NULL;
    const json_t *each;
    const char *name;
    size_t i;

    url_path(&url, "/stacks/", d->stack, "/copy");
    progress_init(&progress, stdout, args_bool(d->args, "quiet"));
    if (locate_targets(d, targets, err) < 0 || stack_dry_request(d, &request, err) < 0 ||
        snapshot_call_path(d->client, sw_buf_str(&url), request, &progress, &result, err) < 0)
        return err->code;
    json_array_foreach(js_get(result, "Warnings"), i, each)
        escape_print_line(stderr, "WARNING: %s", js_text(each));
    json_object_foreach(js_get(result, "Kept"), name, each) escape_print_line(
        stdout, "Until the next refresh, the former files of volume %s are in volume %s on %s.",
        name, js_text(each),
        js_str(json_object_get(js_get(d->plan, "copied-volume"), name), "Node"));
    /* Without the node's report, the first task could start elsewhere with an empty volume. */
    json_array_foreach(targets, i, each)
    {
        if ((js_bool(each, "Use") ? volume_use_imported(d->cli, d->args, each, err)
                                  : volume_await_report(d->cli, each, err)) < 0) {
            deploy_copy_explain(d);
            return sw_err_wrap(err, "volume %s was copied", js_str(each, "Name"));
        }
    }
    return 0;
}

int deploy_copy_run(struct deploy *d, struct sw_err *err)
{
    json_auto_t *printed = json_incref(js_get(d->plan, "not-copied"));
    const json_t *each;
    const char *text;

    if (!args_set(d->args, "data-from"))
        return 0;
    /* The nodes and the images may have changed during the build. */
    if (stack_dry_run(d, err) < 0)
        return err->code;
    if (d->refusals.n > 0)
        return stack_print_refusals(d);
    json_object_foreach(js_get(d->plan, "not-copied"), text, each)
    {
        if (json_object_get(printed, text) == NULL)
            escape_print_line(stdout, "Not copied: %s", text);
    }
    return copy(d, err) < 0 ? sw_err_wrap(err, "--data-from %s", args_str(d->args, "data-from"))
                            : 0;
}

void deploy_copy_explain(const struct deploy *d)
{
    if (args_set(d->args, "data-from"))
        escape_print_line(
            stderr, "The data of stack %s has been copied.%s", args_str(d->args, "data-from"),
            json_object_size(d->services) > 0
                ? " The services were stopped for that, and the next deploy starts them."
                : "");
}
