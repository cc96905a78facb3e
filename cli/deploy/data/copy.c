/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/data/copy.h"

#include <sys/stat.h>
#include <unistd.h>

#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/render/escape.h"
#include "cli/render/progress.h"

int copy_read(struct deploy_mounts *m, struct sw_err *err)
{
    const struct deploy_command *c = m->command;
    const char *source = args_str(c->args, "data-from");
    const json_t *uploads = js_get(m->source->project.inputs, "Uploads");
    struct project_plan *plan = &m->plan;
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;
    json_auto_t *record = NULL;
    json_auto_t *copies = NULL;
    const json_t *each;
    const char *given;
    size_t i;

    if (*source == '\0')
        return 0;
    prefix = cli_printf("%s.", source);
    sw_buf_puts(&url, "/nodes/volumes/copies");
    url_query(&url, "unrecorded", prefix);
    /* The leader refuses a source that does not exist. */
    if ((cli_get(c->cli, sw_buf_str(&url), &copies, err) < 0 ||
         cmd_get(c->cli, "/stacks/", source, &record, err) < 0) &&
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
        struct stat st;

        if (project_nearest(&plan->copied, path) == NULL &&
            !project_contains_any(path, &plan->copied))
            continue;
        /* Nothing tells a key in such a directory from the initial data, so it cannot be left out. */
        if (json_is_true(each) && (stat(path, &st) < 0 || S_ISDIR(st.st_mode)))
            strv_add(&m->copied_uploads, given);
        if (!json_is_true(each) && json_object_get(uploads, given) == NULL)
            strv_add(&m->excluded, path);
    }
    return 0;
}

/* Return: whether the stack loses data. */
static bool print_plan(const struct deploy_mounts *m, const struct deploy_preview *preview,
                       const char *source)
{
    bool replaces = false;
    const json_t *each;
    const char *name;

    escape_print_line(stdout, "To be copied from stack %s:", source);
    json_object_foreach(preview_kind(preview, "copied-volume"), name, each)
    {
        replaces |= js_bool(each, "Replaces");
        escape_print_line(stdout, "  volume %s on %s, to %s on %s%s", js_str(each, "From"),
                          js_str(each, "FromNode"), name, js_str(each, "Node"),
                          js_bool(each, "Replaces") ? ", replacing its data" : "");
    }
    json_object_foreach(preview_kind(preview, "copied-secret"), name, each)
    {
        replaces |= js_bool(each, "Replaces");
        escape_print_line(stdout, "  generated secret %s, to %s%s", js_str(each, "From"), name,
                          js_bool(each, "Replaces") ? ", replacing its content" : "");
    }
    for (size_t i = 0; i < m->copied_uploads.n; i++)
        escape_print_line(stdout,
                          "  with the volumes, the files of its --upload %s, including any keys "
                          "and passwords if that is a directory",
                          m->copied_uploads.v[i]);
    json_object_foreach(preview_kind(preview, "not-copied"), name, each)
        escape_print_line(stdout, "Not copied: %s", name);
    escape_print_line(stdout,
                      "Variables are not copied. A copied database keeps its passwords, so those "
                      "of %s must match those of %s.",
                      m->command->stack, source);
    fflush(stdout);
    return replaces;
}

int copy_confirm(const struct deploy_mounts *m, const struct deploy_preview *preview)
{
    const struct deploy_command *c = m->command;
    SW_CLEANUP(sw_free_ptr) char *question = NULL;

    if (!args_set(c->args, "data-from"))
        return 0;
    if (preview_kind(preview, "copied-volume") == NULL)
        deploy_refuse(
            c, "--data-from needs the name of a stack, and managers with swarmd of this release");
    else if (args_set(c->args, "import"))
        deploy_refuse(c, "--data-from cannot be combined with --import");
    if (deploy_is_refused(c))
        return deploy_print_refusals(c);
    if (!print_plan(m, preview, args_str(c->args, "data-from")) || args_bool(c->args, "dry-run") ||
        args_bool(c->args, "yes"))
        return 0;
    if (!isatty(STDIN_FILENO)) {
        deploy_refuse(c,
                      "the data of stack %s would be replaced, and there is no terminal to ask\n"
                      "  To replace it, add --yes.",
                      c->stack);
        return deploy_print_refusals(c);
    }
    question = cli_printf("Replace this data of stack %s?", c->stack);
    return cmd_confirm(question) ? 0 : 1;
}

/* @out: gets what volume_await_report() compares with. */
static int locate_targets(const struct deploy_command *c, const struct deploy_preview *preview,
                          json_t *out, struct sw_err *err)
{
    const json_t *each;
    const char *name;

    json_object_foreach(preview_kind(preview, "copied-volume"), name, each)
    {
        SW_CLEANUP(sw_free_ptr) char *ref = cli_printf("%s/%s", js_str(each, "NodeID"), name);
        json_t *found = NULL;

        if (js_bool(each, "Replicated"))
            continue;
        if (volume_import_locate(c->cli, ref, c->args, &found, err) < 0)
            return err->code;
        json_array_append_new(out, found);
    }
    return 0;
}

static int copy(const struct deploy_request *r, const struct deploy_preview *preview,
                struct sw_err *err)
{
    const struct deploy_command *c = r->plan->command;
    SW_CLEANUP(progress_fini) struct progress progress = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *targets = json_array();
    SW_CLEANUP(request_body_fini) struct request_body request = { 0 };
    json_auto_t *result = NULL;
    const json_t *each;
    const char *name;
    size_t i;

    url_path(&url, "/stacks/", c->stack, "/copy");
    progress_init(&progress, stdout, args_bool(c->args, "quiet"));
    if (locate_targets(c, preview, targets, err) < 0 || request_make(r, true, &request, err) < 0 ||
        snapshot_call_path(r->plan->cluster->client, sw_buf_str(&url), request.json, &progress,
                           &result, err) < 0)
        return err->code;
    json_array_foreach(js_get(result, "Warnings"), i, each)
        escape_print_line(stderr, "WARNING: %s", js_text(each));
    json_object_foreach(js_get(result, "Kept"), name, each) escape_print_line(
        stdout, "Until the next refresh, the former files of volume %s are in volume %s on %s.",
        name, js_text(each), js_str(preview_object(preview, "copied-volume", name), "Node"));
    /* Without the node's report, the first task could start elsewhere with an empty volume. */
    json_array_foreach(targets, i, each)
    {
        if ((js_bool(each, "Use") ? volume_use_imported(c->cli, c->args, each, err)
                                  : volume_await_report(c->cli, each, err)) < 0) {
            copy_explain(r->plan->cluster);
            return sw_err_wrap(err, "volume %s was copied", js_str(each, "Name"));
        }
    }
    return 0;
}

int copy_run(const struct deploy_request *r, const struct deploy_preview *shown, struct sw_err *err)
{
    const struct deploy_command *c = r->plan->command;
    SW_CLEANUP(preview_fini) struct deploy_preview now = { 0 };
    const json_t *each;
    const char *text;

    if (!args_set(c->args, "data-from"))
        return 0;
    /* The nodes and the images may have changed during the build. */
    if (preview_read(r, &now, err) < 0)
        return err->code;
    if (deploy_is_refused(c))
        return deploy_print_refusals(c);
    json_object_foreach(preview_kind(&now, "not-copied"), text, each)
    {
        if (preview_object(shown, "not-copied", text) == NULL)
            escape_print_line(stdout, "Not copied: %s", text);
    }
    return copy(r, &now, err) < 0
               ? sw_err_wrap(err, "--data-from %s", args_str(c->args, "data-from"))
               : 0;
}

void copy_explain(const struct deploy_cluster *cluster)
{
    const struct deploy_command *c = cluster->command;

    if (args_set(c->args, "data-from"))
        escape_print_line(
            stderr, "The data of stack %s has been copied.%s", args_str(c->args, "data-from"),
            json_object_size(cluster->services) > 0
                ? " The services were stopped for that, and the next deploy starts them."
                : "");
}
