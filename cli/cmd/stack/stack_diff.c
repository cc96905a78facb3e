/* SPDX-License-Identifier: Apache-2.0
 * stack_diff.c - "stack diff": print what "stack deploy" would do with the same arguments. It changes
 * nothing and builds nothing. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/project_files.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/render/escape.h"
#include "common/json/spec_diff.h"
#include "common/rules/shown_text.h"

#define EXIT_CHANGES 2

enum action { CREATE, CHANGE, RESTART, REMOVE, ACTIONS };

struct diff {
    struct deploy *d;
    unsigned count[ACTIONS];
    struct strv renewed[2]; /* the secrets and the configs that get new content */
    bool is_applied; /* the images are built, and a deploy follows that prints the warnings */
    bool uncertain;  /* the deploy may do more than is listed */
};

static const struct {
    const char *kind, *section, *references, *name;
} files[] = {
    { "secret", "secrets", "Spec.TaskTemplate.ContainerSpec.Secrets", "SecretName" },
    { "config", "configs", "Spec.TaskTemplate.ContainerSpec.Configs", "ConfigName" },
};

static void print_action(struct diff *x, enum action action, const char *kind, const char *name)
{
    static const char *const verbs[] = { "create", "change", "restart", "remove" };

    printf("%-7s %s %s\n", verbs[action], kind, name);
    x->count[action]++;
}

static void print_changes(json_t *changes)
{
    SW_CLEANUP(strv_fini) struct strv targets = { 0 };
    const json_t *change;
    size_t i;

    project_files_take_changes(changes, &targets);
    for (i = 0; i < targets.n; i++)
        escape_print_line(stdout, "        files of %s changed", targets.v[i]);
    json_array_foreach(changes, i, change)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
        SW_CLEANUP(sw_free_ptr) char *shown = NULL;

        spec_diff_format(&line, change);
        shown = sw_shown_copy(sw_buf_str(&line));
        printf("        %s\n", shown);
    }
}

static void print_generated(const json_t *spec, const json_t *stored, bool listed)
{
    SW_CLEANUP(sw_free_ptr)
    char *text =
        stored == NULL ? stack_describe_generated(spec) : stack_generated_difference(spec, stored);

    if (text != NULL && !listed)
        printf("keep    secret %s\n", js_str(spec, "Name"));
    if (text != NULL)
        escape_printf(stdout, "        %s%s\n", stored == NULL ? "generated with " : "", text);
}

static int diff_file(struct diff *x, size_t kind, const json_t *spec, struct sw_err *err)
{
    const char *name = js_str(spec, "Name");
    json_auto_t *before = json_object();
    json_auto_t *after = json_object();
    json_auto_t *changes = NULL;
    json_auto_t *stored = NULL;
    enum stack_content content;

    if (stack_compare_file(x->d, files[kind].section, spec, &stored, &content, err) < 0)
        return stack_fail(x->d, files[kind].kind, name, "compare", err);
    if (content == STACK_CONTENT_ABSENT) {
        print_action(x, CREATE, files[kind].kind, name);
        if (stack_is_generated(spec))
            print_generated(spec, NULL, true);
        return 0;
    }
    json_object_set(before, "Labels", js_get(stored, "Spec.Labels"));
    json_object_set(after, "Labels", js_get(spec, "Labels"));
    changes = spec_diff(before, after);
    if (content == STACK_CONTENT_CHANGED || json_array_size(changes) > 0)
        print_action(x, CHANGE, files[kind].kind, name);
    print_changes(changes);
    if (stack_is_generated(spec))
        print_generated(spec, stored, json_array_size(changes) > 0);
    if (content == STACK_CONTENT_CHANGED) {
        printf("        new content\n");
        strv_add(&x->renewed[kind], name);
    }
    if (content == STACK_CONTENT_UNKNOWN) {
        printf("unknown %s %s\n        this manager cannot compare its content\n", files[kind].kind,
               name);
        x->uncertain = true;
    }
    return 0;
}

/* Return: why tasks are started even if the specification is the same; or NULL. */
static const char *reason_without_change(const json_t *spec, const json_t *old)
{
    if (js_get(old, "JobStatus") != NULL &&
        json_object_get(js_get(spec, "Labels"), "swarm.cron") == NULL)
        return "a job runs again on every deploy";
    if (text_suffix(js_str(old, "UpdateStatus.State"), "paused") &&
        js_get(old, "UpdateStatus.StartedAt") != NULL && /* or it waits for its former name */
        !js_bool(old, "UpdateStatus.AwaitsPromotion"))
        return "its paused update continues";
    return NULL;
}

static void print_preview(const struct diff *x, const json_t *preview)
{
    const json_t *line;
    size_t i;

    if (x->is_applied)
        return;
    json_array_foreach(js_get(preview, "Warnings"), i, line)
        escape_printf(stdout, "        %s\n", js_text(line));
}

static int diff_service(struct diff *x, json_t *spec, struct sw_err *err)
{
    struct deploy *d = x->d;
    const char *name = js_str(spec, "Name");
    const json_t *old = json_object_get(d->services, name);
    const char *dependency = stack_restarts_with(d, name);
    const char *reason = reason_without_change(spec, old);
    SW_CLEANUP(sw_free_ptr) char *auth = NULL;
    json_auto_t *changes = NULL;
    json_auto_t *preview = NULL;
    bool stopped = js_get(old, "StoppedAt") != NULL; /* a deploy does not start it */
    bool changed;

    if (old == NULL) {
        preview = stack_preview(d, spec);
        print_action(x, CREATE, "service", name);
        print_preview(x, preview);
        return 0;
    }
    if (args_bool(d->args, "with-registry-auth"))
        auth = service_auth(spec);
    stack_pin_image(d, spec, old, auth);
    if (stack_compare_service(d, spec, old, &changes, err) < 0)
        return stack_fail(d, "service", name, "compare", err);
    preview = stack_preview(d, spec);
    changed = json_array_size(changes) > 0;
    if (!stopped && (reason != NULL || strv_has(&d->restarted, name) ||
                     (changed && js_bool(preview, "EvictsTasks"))))
        print_action(x, RESTART, "service", name);
    else if (changed)
        print_action(x, CHANGE, "service", name);
    else if (!x->is_applied && js_len(preview, "Warnings") > 0)
        printf("keep    service %s\n", name);
    print_changes(changes);
    print_preview(x, preview);
    if (stopped)
        return 0;
    if (reason != NULL)
        printf("        %s\n", reason);
    if (dependency != NULL)
        printf("        it restarts with %s\n", dependency);
    return 0;
}

/* Return: the name of a secret or config with new content that @service uses; or NULL. */
static const char *renewed_file_of(const struct diff *x, const json_t *service)
{
    const json_t *ref;
    size_t i;

    for (size_t kind = 0; kind < 2 && js_get(service, "JobStatus") == NULL; kind++) {
        json_array_foreach(js_get(service, files[kind].references), i, ref)
        {
            if (strv_has(&x->renewed[kind], js_str(ref, files[kind].name)))
                return js_str(ref, files[kind].name);
        }
    }
    return NULL;
}

/* The services that are not in the files, whether of this stack or not. */
static int diff_other_services(struct diff *x, struct sw_err *err)
{
    json_auto_t *all = NULL;
    const json_t *service;
    size_t i;

    if (cli_get(x->d->cli, "/services", &all, err) < 0)
        return err->code;
    json_array_foreach(all, i, service)
    {
        const char *name = js_str(service, "Spec.Name");
        const char *file = renewed_file_of(x, service);
        bool in_stack = json_object_get(x->d->services, name) != NULL;

        if (stack_is_wanted(x->d, name))
            continue;
        if (in_stack && args_bool(x->d->args, "prune")) {
            print_action(x, REMOVE, "service", name);
        } else if (file != NULL) {
            print_action(x, RESTART, "service", name);
            printf("        it gets the new content of %s\n", file);
        } else if (in_stack) {
            printf("keep    service %s\n        it is not in the file; --prune removes it\n", name);
        }
    }
    return 0;
}

static int diff_objects(struct diff *x, struct sw_err *err)
{
    struct deploy *d = x->d;
    const char *name;
    json_t *each;
    size_t i;

    json_object_foreach(d->builds, name, each)
    {
        if (x->is_applied)
            break;
        printf("build   image %s\n        service %s restarts if the image changes\n",
               js_str(each, "image"), name);
        x->uncertain = true;
    }
    json_array_foreach(js_get(d->wanted, "networks"), i, each)
    {
        if (json_object_get(d->networks, js_str(each, "Name")) == NULL)
            print_action(x, CREATE, "network", js_str(each, "Name"));
    }
    for (size_t kind = 0; kind < 2; kind++) {
        json_array_foreach(js_get(d->wanted, files[kind].section), i, each)
        {
            if (diff_file(x, kind, each, err) < 0)
                return err->code;
        }
    }
    json_array_foreach(js_get(d->wanted, "services"), i, each)
    {
        if (diff_service(x, each, err) < 0)
            return err->code;
    }
    return diff_other_services(x, err);
}

int stack_diff(struct deploy *d, struct sw_err *err)
{
    struct diff x = { .d = d, .is_applied = d->as_project && !args_bool(d->args, "dry-run") };
    int r = diff_objects(&x, err);
    bool any = x.count[CREATE] + x.count[CHANGE] + x.count[RESTART] + x.count[REMOVE] > 0;

    strv_fini(&x.renewed[0]);
    strv_fini(&x.renewed[1]);
    if (r < 0)
        return r;
    if (any)
        printf("%u to create, %u to change, %u to restart, %u to remove.\n", x.count[CREATE],
               x.count[CHANGE], x.count[RESTART], x.count[REMOVE]);
    else
        printf("No %schanges.\n", x.uncertain ? "other " : "");
    return (any || x.uncertain) && args_bool(d->args, "exit-code") ? EXIT_CHANGES : 0;
}

int stack_run_diff(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return stack_with_deploy(cli, args, STACK_FILE, stack_diff, err);
}
