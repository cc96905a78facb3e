/* SPDX-License-Identifier: Apache-2.0
 * deploy.c - the stages of a deploy in their order, for each of the three modes.
 *
 * Functions return 0 to go on, an exit status once they have said why, or an error. */
#include "cli/deploy/deploy.h"

#include <string.h>

#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/check/check.h"
#include "cli/deploy/data/copy.h"
#include "cli/deploy/data/replicate.h"
#include "cli/deploy/diff.h"
#include "cli/deploy/options.h"
#include "cli/deploy/read/prefetch.h"
#include "cli/deploy/read/project.h"
#include "cli/deploy/read/uploads.h"
#include "cli/deploy/submit/submit.h"
#include "cli/deploy/watch/notices.h"
#include "cli/deploy/watch/survival.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"

static constexpr struct deploy_mode PROJECT = { .is_project = true,
                                                .prunes = true,
                                                .prints_differences = true,
                                                .omits_unchanged = true,
                                                .reuses_images = true,
                                                .refuses_conflicts = true };
static constexpr struct deploy_mode STACK = { .reuses_images = true, .refuses_conflicts = true };
static constexpr struct deploy_mode DOCKER = { .speaks_as_docker = true };

/* ---- stages that the modes have in common ---------------------------------------------------- */

static void refusals_fini(struct deploy_refusals *r)
{
    strv_fini(&r->texts);
}

static int check_resolve_option(const struct args *args, struct sw_err *err)
{
    static const char *const modes[] = { "always", "changed", "never" };
    const char *resolve = args_str(args, "resolve-image");
    bool known = !args_set(args, "resolve-image");

    for (size_t i = 0; i < SW_ARRAY_LEN(modes); i++)
        known |= strcmp(resolve, modes[i]) == 0;
    return known ? 0
                 : sw_err_set(err, SW_E_INVALID, "Invalid option %s for flag --resolve-image",
                              resolve);
}

/* The refusals so far are printed also after the @result of an error. */
static int stop_if_refused(const struct deploy_command *c, int result)
{
    return deploy_print_refusals(c) != 0 && result >= 0 ? 1 : result;
}

static int read_cluster(struct deploy_cluster *cluster, const struct deploy_images *images,
                        struct sw_err *err)
{
    const struct deploy_command *c = cluster->command;

    if (cluster_read(cluster, images->source, err) < 0 ||
        (!cluster->uses_leader && check_external_networks(images->source, err) < 0))
        return err->code;
    if (c->mode->prints_differences || c->is_preview)
        prefetch_networks(cluster);
    if (cluster->uses_leader)
        images_prefetch(images, false);
    return 0;
}

static void print_plan(const struct deploy_plan *p)
{
    for (size_t i = 0; i < p->warnings.n; i++)
        compose_warn(&stack_world, "%s", p->warnings.v[i]);
    for (size_t i = 0; i < p->notes.n; i++)
        escape_print_line(stdout, "%s", p->notes.v[i]);
}

static void print_placement_warnings(const struct deploy_plan *p)
{
    for (size_t i = 0; !deploy_is_refused(p->command) && i < p->placement_warnings.n; i++)
        compose_warn(&stack_world, "%s", p->placement_warnings.v[i]);
}

static int ask_leader(const struct deploy_request *r, struct deploy_preview *out,
                      struct sw_err *err)
{
    const int result = r->plan->cluster->uses_leader ? preview_read(r, out, err) : 0;

    if (r->plan->source->uses != nullptr)
        check_values(r->plan, out);
    return result;
}

static int watch(const struct deploy_cluster *cluster, const struct deploy_submitted *submitted,
                 const json_t *former_survival)
{
    const struct deploy_command *c = cluster->command;
    const bool has_verdict = verdict_is_requested(c->args);
    const bool as_in_docker = !has_verdict && args_set(c->args, "detach") &&
                              !args_bool(c->args, "detach"); /* it has no timeout */
    const struct stack_watch o = { .stack = c->stack,
                                   .plan = submitted->response,
                                   .request = STACK_DEPLOY,
                                   .waits = as_in_docker || has_verdict,
                                   .is_quiet = args_bool(c->args, "quiet"),
                                   .shows_only_slow = c->mode->omits_unchanged,
                                   .former_survival = former_survival,
                                   .shows_survival = c->mode->is_project && has_verdict &&
                                                     !args_bool(c->args, "quiet"),
                                   .timeout_ns = as_in_docker ? 0 : verdict_timeout_ns(c->args) };

    return c->mode->is_project ? replicate_watch(cluster, &o) : stack_watch(c->cli, &o);
}

static int submit_and_watch(const struct deploy_request *r, const struct deploy_preview *preview,
                            const struct deploy_origin *origin, struct deploy_submitted *out,
                            struct sw_err *err)
{
    json_auto_t *survival = nullptr;
    SW_CLEANUP(sw_free_ptr) char *ties = nullptr;
    struct deploy_request request = *r;
    int result;

    if (!r->plan->cluster->uses_leader)
        return submit_each_object(r->plan, r->images, err);
    if (r->plan->command->mode->is_project)
        survival = survival_read(r->plan->cluster);
    ties = survival_note_ties(r->plan->cluster, survival);
    request.ties = ties;
    result = submit_to_leader(&request, preview, origin, out, err);
    return result != 0 ? result : watch(r->plan->cluster, out, survival);
}

/* ---- "swarm deploy" -------------------------------------------------------------------------- */

static int check_project(const struct deploy_request *r, struct deploy_imports *imports,
                         struct deploy_preview *out, struct sw_err *err)
{
    const struct deploy_plan *p = r->plan;

    check_shared(p, imports);
    if (check_conflicts(p, err) < 0 || ask_leader(r, out, err) < 0)
        return err->code;
    imports_check(p->command, out, imports);
    print_placement_warnings(p);
    return 0;
}

static int apply_project(const struct deploy_request *r, struct deploy_imports *imports,
                         const struct deploy_preview *preview, const struct deploy_origin *origin,
                         struct sw_err *err)
{
    const struct deploy_command *c = r->plan->command;
    const struct deploy_cluster *cluster = r->plan->cluster;
    SW_CLEANUP(submitted_fini) struct deploy_submitted submitted = { 0 };
    json_auto_t *notices = nullptr;
    int result;

    if (images_build(r->images, err) < 0 ||
        (!args_bool(c->args, "quiet") && deploy_print_diff(r->plan, preview, r->images, err) < 0))
        return err->code;
    result = imports_run(r, imports, err);
    if (result == 0)
        result = copy_run(r, preview, err);
    if (result != 0)
        return result;
    notices = notices_read(cluster);
    result = submit_and_watch(r, preview, origin, &submitted, err);
    if (result < 0 || deploy_is_refused(c))
        copy_explain(cluster);
    if (result != 0 || !submitted.starts_no_task || args_set(c->args, "data-from"))
        notices_print(cluster, notices);
    return result;
}

static int run_project(const struct deploy_source *source, struct deploy_cluster *cluster,
                       struct sw_err *err)
{
    const struct deploy_command *c = source->command;
    SW_CLEANUP(images_fini) struct deploy_images images;
    SW_CLEANUP(origin_fini) struct deploy_origin origin = { 0 };
    SW_CLEANUP(choices_fini) struct deploy_choices choices = { 0 };
    SW_CLEANUP(contexts_fini) struct deploy_contexts contexts = { 0 };
    SW_CLEANUP(imports_fini) struct deploy_imports imports = { 0 };
    SW_CLEANUP(mounts_fini) struct deploy_mounts mounts = { 0 };
    SW_CLEANUP(files_fini) struct deploy_files files = { 0 };
    SW_CLEANUP(plan_fini) struct deploy_plan plan = { 0 };
    SW_CLEANUP(preview_fini) struct deploy_preview preview = { 0 };
    json_auto_t *sizes = nullptr;
    struct deploy_request request;
    int result;

    images_init(&images, source, cluster);
    /* The selection for builds comes first, so that their files are read while the cluster answers. */
    if (uploads_read(source, &choices, err) < 0 ||
        contexts_select(source, &choices, &contexts, err) < 0)
        return stop_if_refused(c, err->code);
    images_omit(&images, &contexts);
    prefetch_lists(source, cluster);
    prefetch_project(source, cluster);
    images_prefetch_tags(&images);
    origin = origin_read(cluster, source->dir);
    check_origin(cluster, &origin);
    if (read_cluster(cluster, &images, err) < 0 || images_read_tags(&images, err) < 0)
        return stop_if_refused(c, err->code);

    if (mounts_place(source, cluster, &choices, &mounts, &imports, err) < 0 ||
        files_select(&mounts, &contexts, &files, err) < 0 ||
        (cluster->uses_leader && replicate_measure(c, &sizes, err) < 0))
        return stop_if_refused(c, err->code);
    questions_refuse(c, source->dir, &files.open, &contexts.open, &files.mounted);
    plan = plan_project(&mounts, &files, &imports);
    plan_remember(&plan, &origin);
    print_plan(&plan);

    check_inputs(source, &choices, &contexts);
    request = (struct deploy_request){ &plan, &images, &files, &imports, sizes, nullptr };
    result = stop_if_refused(c, check_project(&request, &imports, &preview, err));
    if (result != 0)
        return result;
    check_print_ports(&plan);
    if (copy_confirm(&mounts, &preview) != 0)
        return 1;
    return c->is_preview ? deploy_print_diff(&plan, &preview, &images, err)
                         : apply_project(&request, &imports, &preview, &origin, err);
}

/* If the files cannot be read with the remembered options, those may be the options of another project. */
static int stop_before_source(const struct deploy_cluster *cluster, const char *dir, int result)
{
    SW_CLEANUP(origin_fini) struct deploy_origin origin = origin_read(cluster, dir);

    check_origin(cluster, &origin);
    return stop_if_refused(cluster->command, result);
}

int deploy_project(struct cli *cli, const struct args *typed, struct sw_err *err)
{
    SW_CLEANUP(refusals_fini) struct deploy_refusals refusals = { 0 };
    SW_CLEANUP(args_fini) struct args args = { 0 };
    SW_CLEANUP(project_name_fini) struct project_name name = { 0 };
    SW_CLEANUP(cluster_fini) struct deploy_cluster cluster = { 0 };
    SW_CLEANUP(inputs_fini) struct deploy_recalled recalled = { 0 };
    SW_CLEANUP(source_fini) struct deploy_source source = { 0 };
    struct deploy_command c = { .cli = cli,
                                .mode = &PROJECT,
                                .name = "deploy",
                                .typed = typed,
                                .args = &args,
                                .is_preview = args_bool(typed, "dry-run"),
                                .may_use_leader = true,
                                .refusals = &refusals };
    int result;

    if (deploy_options_complete(typed, nullptr, &args, err) < 0 ||
        check_resolve_option(&args, err) < 0 || project_name_find(cli, &args, &name, err) < 0)
        return err->code;
    c.stack = name.stack;
    if (cluster_open(&c, &cluster, err) < 0)
        return err->code;
    if (!inputs_recall(&cluster, name.dir, &recalled))
        return stop_before_source(&cluster, recalled.dir, 1);
    if (deploy_options_complete(typed, &recalled.options, &args, err) < 0)
        return err->code;
    result = source_read_project(&c, &name, &recalled, &source, err) < 0
                 ? stop_before_source(&cluster, recalled.dir, err->code)
                 : run_project(&source, &cluster, err);
    /* They may be the cause of a failure. A dry run has begun with them. */
    if (result != 0 && !c.is_preview)
        project_print_remembered(&recalled.options);
    return result;
}

/* ---- "stack deploy" and "stack diff", also as "docker" --------------------------------------- */

static int check_stack_file(const struct deploy_request *r, struct deploy_preview *out,
                            struct sw_err *err)
{
    const struct deploy_plan *p = r->plan;
    SW_CLEANUP(contexts_fini) struct deploy_contexts contexts = { 0 };

    if (p->command->mode != &DOCKER) {
        if (contexts_list(p->source, &contexts, err) < 0)
            return err->code;
        check_inputs(p->source, &(struct deploy_choices){ 0 }, &contexts);
    }
    if (check_conflicts(p, err) < 0 || ask_leader(r, out, err) < 0)
        return err->code;
    print_placement_warnings(p);
    return 0;
}

static int run_stack_file(const struct deploy_source *source, struct sw_err *err)
{
    const struct deploy_command *c = source->command;
    SW_CLEANUP(cluster_fini) struct deploy_cluster cluster = { 0 };
    SW_CLEANUP(images_fini) struct deploy_images images;
    SW_CLEANUP(origin_fini) struct deploy_origin origin = { 0 };
    SW_CLEANUP(plan_fini) struct deploy_plan plan = { 0 };
    SW_CLEANUP(preview_fini) struct deploy_preview preview = { 0 };
    SW_CLEANUP(submitted_fini) struct deploy_submitted submitted = { 0 };
    const struct deploy_request request = {
        &plan, &images, &(struct deploy_files){ 0 }, &(struct deploy_imports){ 0 }, nullptr, nullptr
    };
    int result;

    images_init(&images, source, &cluster);
    if (cluster_open(c, &cluster, err) < 0)
        return stop_if_refused(c, err->code);
    prefetch_lists(source, &cluster);
    if (read_cluster(&cluster, &images, err) < 0)
        return stop_if_refused(c, err->code);
    origin = origin_read(&cluster, source->dir);
    check_origin(&cluster, &origin);

    plan =
        c->mode == &DOCKER ? plan_as_docker(source, &cluster) : plan_stack_file(source, &cluster);
    plan_remember(&plan, &origin);
    print_plan(&plan);

    result = stop_if_refused(c, check_stack_file(&request, &preview, err));
    if (result != 0)
        return result;
    if (c->is_preview)
        return deploy_print_diff(&plan, &preview, &images, err);
    return images_build(&images, err) < 0
               ? err->code
               : submit_and_watch(&request, &preview, &origin, &submitted, err);
}

static int read_and_run_stack_file(struct cli *cli, const struct args *args, bool is_preview,
                                   struct sw_err *err)
{
    const bool is_docker = strcmp(cli->program, "docker") == 0;
    SW_CLEANUP(refusals_fini) struct deploy_refusals refusals = { 0 };
    SW_CLEANUP(source_fini) struct deploy_source source = { 0 };
    /* Docker has no "stack diff" whose requests would have to be the same. */
    const struct deploy_command c = { .cli = cli,
                                      .mode = is_docker ? &DOCKER : &STACK,
                                      .name = is_preview ? "stack diff" : "stack deploy",
                                      .stack = args->pos.v[0],
                                      .typed = args,
                                      .args = args,
                                      .is_preview = is_preview,
                                      .may_use_leader = !is_docker || is_preview,
                                      .refusals = &refusals };

    if (check_resolve_option(args, err) < 0 || compose_stack_name(c.stack, err) < 0)
        return err->code;
    if ((is_docker ? source_read_as_docker : source_read_stack_file)(&c, &source, err) < 0)
        return stop_if_refused(&c, err->code);
    return run_stack_file(&source, err);
}

int deploy_stack_file(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return verdict_check_options(args, err) < 0 ? err->code
                                                : read_and_run_stack_file(cli, args, false, err);
}

int deploy_compare_stack_file(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return read_and_run_stack_file(cli, args, true, err);
}
