/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/rollback.h"

#include <string.h>

#include "cli/cmd/service/service.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/command.h"
#include "cli/deploy/diff.h"
#include "cli/deploy/read/stack_file.h"
#include "cli/deploy/submit/subpaths.h"
#include "cli/deploy/watch/watch.h"
#include "cli/render/escape.h"
#include "cli/stackfile/compare.h"

struct rollback {
    struct cli *cli;
    const char *stack;
    bool is_dry;
    json_t *body, *plan;
    json_t
        *revisions; /* of the secrets and configs that get other content, for compare_service() */
    json_t *restarted; /* the set of the services whose tasks are replaced */
    struct deploy_counts counts;
};

static void rollback_fini(struct rollback *r)
{
    json_decref(r->body);
    json_decref(r->plan);
    json_decref(r->revisions);
    json_decref(r->restarted);
}

/* ---- the request ----------------------------------------------------------------------------- */

static bool registry_has(struct cli *cli, const char *image)
{
    json_auto_t *spec = json_object();

    js_set_str(spec, "TaskTemplate.ContainerSpec.Image", image);
    return service_resolve_image(cli, spec, nullptr);
}

/* The leader refuses an image that no node has. Return: true if a registry has one of those. */
static bool find_missing_images(struct rollback *r)
{
    json_auto_t *asked = json_object();
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(r->plan, "Refusals"), i, each)
    {
        const char *image = js_str(each, "MissingImage");

        if (*image == '\0' || json_object_get(asked, image) != nullptr)
            continue;
        json_object_set_new(asked, image, json_true());
        if (registry_has(r->cli, image))
            js_append_str(js_arr(r->body, "InRegistry"), image);
    }
    return js_len(r->body, "InRegistry") > 0;
}

static int send_request(struct rollback *r, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    bool has_changed;

    url_path(&url, "/stacks/", r->stack, r->is_dry ? "/rollback?dry-run=1" : "/rollback");
    if (stack_send(r->cli, "POST", sw_buf_str(&url), r->body, &r->plan, err) < 0)
        return err->code;
    has_changed = subpaths_examine(r->cli, r->plan, r->body);
    if (!find_missing_images(r) && !has_changed)
        return 0;
    json_decref(sw_steal(r->plan));
    return stack_send(r->cli, "POST", sw_buf_str(&url), r->body, &r->plan, err);
}

/* Return: the command that also takes back the services of @list that have @member; for sw_free(). NULL if there are none. */
static char *downgrade_command(const struct rollback *r, const char *list, const char *member)
{
    SW_CLEANUP(sw_free_ptr) char *program = deploy_program(r->cli);
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(r->plan, list), i, each)
    {
        if (js_get(each, member) != nullptr)
            sw_buf_printf(&options, " --downgrade %s", js_str(each, "Name"));
    }
    if (options.len == 0)
        return nullptr;
    json_array_foreach(js_get(r->body, "Downgrade"), i, each)
        sw_buf_printf(&options, " --downgrade %s", js_text(each));
    return cli_printf("%s rollback --to %lld%s %s", program, (long long)js_int(r->plan, "Restores"),
                      sw_buf_str(&options), r->stack);
}

static void print_refusals(const struct rollback *r)
{
    SW_CLEANUP(sw_free_ptr) char *command = downgrade_command(r, "Refusals", "IsDowngrade");
    const json_t *each;
    size_t i;

    escape_print_line(stderr, "Stack %s cannot return to revision %lld, so nothing was changed.",
                      r->stack, (long long)js_int(r->plan, "Restores"));
    json_array_foreach(js_get(r->plan, "Refusals"), i, each)
    {
        SW_CLEANUP(sw_free_ptr)
        char *subject = cli_printf("%s %s", js_str(each, "Kind"), js_str(each, "Name"));
        const bool is_named = strncmp(js_str(each, "Message"), subject, strlen(subject)) == 0;

        escape_printf(stderr, "%s%s%s\n", is_named ? "" : subject, is_named ? "" : ": ",
                      js_str(each, "Message"));
    }
    if (command != nullptr)
        escape_print_line(stderr, "  If the older image can read that data, run: %s", command);
}

/* ---- the differences ------------------------------------------------------------------------- */

static const char *restarted_dependency(const struct rollback *r, const json_t *service)
{
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(service, "RestartsWith"), i, each)
    {
        if (json_object_get(r->restarted, js_text(each)) != nullptr)
            return js_text(each);
    }
    return nullptr;
}

static void print_existing_service(struct rollback *r, const json_t *o)
{
    const char *name = js_str(o, "Name"), *dependency = restarted_dependency(r, o);
    const bool runs = !js_bool(o, "IsStopped") && !js_bool(o, "IsSkipped");
    json_auto_t *changes =
        js_get(o, "Spec") != nullptr
            ? compare_service(js_get(o, "PreviousSpec"), js_get(o, "Spec"), r->revisions)
            : json_array();
    const bool is_changed = json_array_size(changes) > 0;
    const bool is_replaced =
        dependency != nullptr || (is_changed && compare_replaces_tasks(changes));

    if (is_replaced)
        json_object_set_new(r->restarted, name, json_true());
    if (runs && (is_replaced || js_bool(o, "StartsAgain") || js_bool(o, "EvictsTasks")))
        deploy_print_action(&r->counts, DEPLOY_RESTART, "service", name);
    else if (is_changed)
        deploy_print_action(&r->counts, DEPLOY_CHANGE, "service", name);
    else if (js_get(o, "HeldImage") != nullptr)
        escape_print_line(stdout, "keep    service %s", name);
    deploy_print_changes(changes);
    if (js_get(o, "HeldImage") != nullptr)
        puts("        a newer image has written its data");
    if (is_changed && js_bool(o, "IsSkipped"))
        puts("        a rollback does not run it");
    if (runs && js_bool(o, "StartsAgain"))
        puts("        it was stopped with its stack");
    if (runs && dependency != nullptr)
        escape_print_line(stdout, "        it restarts with %s", dependency);
}

static void print_object(struct rollback *r, const json_t *o)
{
    const char *kind = js_str(o, "Kind"), *name = js_str(o, "Name");

    if (js_is(o, "Action", "create"))
        deploy_print_action(&r->counts, DEPLOY_CREATE, kind, name);
    else if (js_is(o, "Action", "remove"))
        deploy_print_action(&r->counts, DEPLOY_REMOVE, kind, name);
    else if (js_is(o, "Kind", "service"))
        print_existing_service(r, o);
    else if (!js_is(o, "Action", "keep"))
        deploy_print_action(&r->counts, DEPLOY_CHANGE, kind, name);
    if (js_is(o, "Action", "new-content")) {
        puts("        new content");
        json_object_set(js_obj(r->revisions, js_is(o, "Kind", "secret") ? "Secrets" : "Configs"),
                        name, js_get(o, "Revision"));
    }
}

static void print_plan(struct rollback *r)
{
    const json_t *object, *warning;
    size_t i, k;

    escape_print_line(stdout, "Stack %s %s to revision %lld", r->stack,
                      r->is_dry ? "would return" : "returns",
                      (long long)js_int(r->plan, "Restores"));
    json_array_foreach(js_get(r->plan, "Objects"), i, object)
    {
        print_object(r, object);
        fflush(stdout);
        json_array_foreach(js_get(object, "Warnings"), k, warning)
            compose_warn(&stack_world, "%s %s: %s", js_str(object, "Kind"), js_str(object, "Name"),
                         js_text(warning));
    }
    (void)deploy_print_totals(&r->counts, r->is_dry, false);
    fflush(stdout);
}

/* Return: true if a service keeps its specification. */
static bool print_held(const struct rollback *r)
{
    SW_CLEANUP(sw_free_ptr) char *command = downgrade_command(r, "Objects", "HeldImage");
    const json_t *each;
    size_t i;

    if (command == nullptr)
        return false;
    fflush(stdout);
    json_array_foreach(js_get(r->plan, "Objects"), i, each)
    {
        const char *image = js_str(each, "HeldImage");

        if (*image != '\0')
            escape_print_line(stderr,
                              "Service %s %s taken back: it has written data under the newer image "
                              "%.*s, which may have converted it.",
                              js_str(each, "Name"), r->is_dry ? "would not be" : "was not",
                              (int)strcspn(image, "@"), image);
    }
    escape_print_line(stderr, "  If the older image can read that data, run: %s", command);
    fputs(
        "  For an image from your own CI, the label swarm.own-image=true under deploy.labels says "
        "that in advance.\n",
        stderr);
    return true;
}

int deploy_roll_back(struct cli *cli, const struct args *args, const char *stack,
                     const json_t *record, struct sw_err *err)
{
    /* With "Base", a repeated request goes back only once. */
    SW_CLEANUP(rollback_fini)
    struct rollback r = {
        .cli = cli,
        .stack = stack,
        .is_dry = args_bool(args, "dry-run"),
        .body = json_pack("{s:I,s:I}", "Patience", (json_int_t)stack_patience_ns(args), "Base",
                          (json_int_t)js_int(record, "Serial")),
        .revisions = json_object(),
        .restarted = json_object(),
    };
    const struct strv *downgraded = args_list(args, "downgrade");
    int status = 0;

    if (args_set(args, "to"))
        js_set_int(r.body, "To", (int64_t)args_uint(args, "to"));
    for (size_t i = 0; i < downgraded->n; i++)
        js_append_str(js_arr(r.body, "Downgrade"), downgraded->v[i]);
    if (send_request(&r, err) < 0)
        return err->code;
    if (js_len(r.plan, "Refusals") > 0) {
        print_refusals(&r);
        return 1;
    }
    print_plan(&r);
    if (!r.is_dry)
        status = stack_watch(cli, &(struct stack_watch){ .stack = stack,
                                                         .plan = r.plan,
                                                         .request = STACK_ROLLBACK,
                                                         .waits = args_set(args, "wait")
                                                                      ? args_bool(args, "wait")
                                                                      : !args_bool(args, "detach"),
                                                         .is_quiet = args_bool(args, "quiet"),
                                                         .shows_only_slow = true,
                                                         .timeout_ns = verdict_timeout_ns(args) });
    return print_held(&r) ? 1 : status;
}
