/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/diff.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/service/service.h"
#include "cli/deploy/generated.h"
#include "cli/render/escape.h"
#include "cli/stackfile/compare.h"
#include "common/base/macro.h"
#include "common/json/spec_diff.h"
#include "common/rules/service/project_files.h"

#define EXIT_CHANGES 2

struct diff {
    const struct deploy_plan *p;
    const struct deploy_preview *preview;
    struct deploy_images *images;
    struct deploy_counts counts;
    json_t *cluster;   /* for compare_service() */
    json_t *renewed;   /* section -> the set of the secrets or configs that get new content */
    json_t *restarted; /* the set of the services whose tasks are replaced */
    bool is_applied;   /* the images are built, and a deploy follows that prints the warnings;
                        * what stays as it is gets no line */
    bool uncertain;    /* the deploy may do more than is listed */
};

static const struct {
    const char *kind, *section, *member, *references, *name;
} files[] = {
    { "secret", "secrets", "Secrets", "Spec.TaskTemplate.ContainerSpec.Secrets", "SecretName" },
    { "config", "configs", "Configs", "Spec.TaskTemplate.ContainerSpec.Configs", "ConfigName" },
};

void deploy_print_action(struct deploy_counts *counts, enum deploy_action action, const char *kind,
                         const char *name)
{
    static const char *const verbs[] = { "create", "change", "restart", "remove" };

    escape_print_line(stdout, "%-7s %s %s", verbs[action], kind, name);
    counts->of[action]++;
}

bool deploy_print_totals(const struct deploy_counts *counts, bool is_preview, bool is_uncertain)
{
    const unsigned *n = counts->of;
    const bool any = n[DEPLOY_CREATE] + n[DEPLOY_CHANGE] + n[DEPLOY_RESTART] + n[DEPLOY_REMOVE] > 0;

    if (any && is_preview)
        printf("%u to create, %u to change, %u to restart, %u to remove.\n", n[DEPLOY_CREATE],
               n[DEPLOY_CHANGE], n[DEPLOY_RESTART], n[DEPLOY_REMOVE]);
    else if (!any)
        printf("No %schanges.\n", is_uncertain ? "other " : "");
    return any;
}

void deploy_take_file_changes(json_t *changes, struct strv *targets)
{
    static const char prefix[] = "TaskTemplate.ContainerSpec.Secrets[" SW_PROJECT_PARTS;

    for (size_t i = json_array_size(changes); i-- > 0;) {
        const char *path = js_str(json_array_get(changes, i), "Path");
        const char *start = text_prefix(path, prefix) ? strchr(path + strlen(prefix), '/') : NULL;
        const char *end = start != NULL ? strrchr(start, ']') : NULL;
        SW_CLEANUP(sw_free_ptr) char *target = NULL;

        if (end == NULL)
            continue;
        target = cli_strndup(start, (size_t)(end - start));
        sw_strs_insert(targets, target);
        json_array_remove(changes, i);
    }
}

void deploy_print_changes(json_t *changes)
{
    SW_CLEANUP(strv_fini) struct strv targets = { 0 };
    const json_t *change;
    size_t i;

    deploy_take_file_changes(changes, &targets);
    for (i = 0; i < targets.n; i++)
        escape_print_line(stdout, "        files of %s changed", targets.v[i]);
    json_array_foreach(changes, i, change)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;

        spec_diff_format(&line, change);
        escape_print_line(stdout, "        %s", sw_buf_str(&line));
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

enum stack_content {
    STACK_CONTENT_SAME,
    STACK_CONTENT_CHANGED,
    STACK_CONTENT_UNKNOWN, /* the manager cannot compare it */
};

static int compare_content(const struct deploy_plan *p, const char *section, const json_t *spec,
                           enum stack_content *out, struct sw_err *err)
{
    const json_t *stored = cluster_object(p->cluster, section, js_str(spec, "Name"));
    SW_CLEANUP(sw_free_ptr) /* "users" allows empty content */
    char *url = cli_printf("/%s/%s/compare?users=others", section, js_str(stored, "ID"));
    json_auto_t *answer = NULL;
    const int r = stored != NULL ? client_call(p->cluster->client, "POST", url, spec, &answer, err)
                                 : SW_E_NOT_FOUND;

    if (r < 0 && r != SW_E_NOT_FOUND)
        return r;
    *out = r < 0                        ? STACK_CONTENT_UNKNOWN
           : js_bool(answer, "Changed") ? STACK_CONTENT_CHANGED
                                        : STACK_CONTENT_SAME;
    return 0;
}

static int diff_file(struct diff *x, size_t kind, const json_t *spec, struct sw_err *err)
{
    const char *name = js_str(spec, "Name");
    json_auto_t *before = json_object();
    json_auto_t *after = json_object();
    json_auto_t *changes = NULL;
    const json_t *stored = cluster_object(x->p->cluster, files[kind].section, name);
    const json_t *planned = preview_object(x->preview, files[kind].kind, name);
    enum stack_content content =
        js_is(planned, "Action", "new-content") ? STACK_CONTENT_CHANGED : STACK_CONTENT_SAME;

    if (stored == NULL) {
        deploy_print_action(&x->counts, DEPLOY_CREATE, files[kind].kind, name);
        if (stack_is_generated(spec))
            print_generated(spec, NULL, true);
        return 0;
    }
    if (planned == NULL && !stack_is_generated(spec) &&
        compare_content(x->p, files[kind].section, spec, &content, err) < 0)
        return deploy_fail(x->p->command, files[kind].kind, name, "compare", err);
    /* After a rollback, a service may have the same content under an earlier number. */
    if (planned == NULL || content == STACK_CONTENT_CHANGED)
        json_object_set_new(js_obj(x->cluster, files[kind].member), name,
                            json_integer(SW_MAX(js_int(stored, "Revision"), 1) +
                                         (content == STACK_CONTENT_CHANGED)));
    json_object_set(before, "Labels", js_get(stored, "Spec.Labels"));
    json_object_set(after, "Labels", js_get(spec, "Labels"));
    changes = spec_diff(before, after);
    if (content == STACK_CONTENT_CHANGED || json_array_size(changes) > 0)
        deploy_print_action(&x->counts, DEPLOY_CHANGE, files[kind].kind, name);
    deploy_print_changes(changes);
    if (stack_is_generated(spec) && !x->is_applied)
        print_generated(spec, stored, json_array_size(changes) > 0);
    if (content == STACK_CONTENT_CHANGED) {
        printf("        new content\n");
        json_object_set_new(js_obj(x->renewed, files[kind].section), name, json_true());
    }
    if (content == STACK_CONTENT_UNKNOWN) {
        printf("unknown %s %s\n        this manager cannot compare its content\n", files[kind].kind,
               name);
        x->uncertain = true;
    }
    return 0;
}

/* Return: why tasks are started even if the specification is the same; or NULL. */
static const char *reason_without_change(const json_t *spec, const json_t *old,
                                         const json_t *planned)
{
    if (js_bool(planned, "StartsAgain"))
        return js_get(old, "StoppedAt") != NULL ? "it was stopped with its stack"
                                                : "a task has ended and was not replaced";
    if (js_get(old, "JobStatus") != NULL &&
        json_object_get(js_get(spec, "Labels"), "swarm.cron") == NULL)
        return "a job runs again on every deploy";
    if (text_suffix(js_str(old, "UpdateStatus.State"), "paused") &&
        js_get(old, "UpdateStatus.StartedAt") != NULL && /* or it waits for its former name */
        !js_bool(old, "UpdateStatus.AwaitsPromotion"))
        return "its paused update continues";
    return NULL;
}

static void print_warnings(const struct diff *x, const json_t *planned)
{
    const json_t *line;
    size_t i;

    if (x->is_applied)
        return;
    json_array_foreach(js_get(planned, "Warnings"), i, line)
        escape_printf(stdout, "        %s\n", js_text(line));
}

/* The list of networks lacks the IDs that services have for "host" and "bridge". */
static int name_networks(struct diff *x, const json_t *stored, struct sw_err *err)
{
    json_t *names = js_obj(x->cluster, "Networks");
    const json_t *attachment;
    size_t i;

    json_array_foreach(js_get(stored, "TaskTemplate.Networks"), i, attachment)
    {
        const char *id = js_str(attachment, "Target");
        SW_CLEANUP(sw_free_ptr) char *url = service_network_url(id);
        json_auto_t *network = NULL;

        if (json_object_get(names, id) != NULL)
            continue;
        if (cli_get(x->p->command->cli, url, &network, err) < 0)
            return err->code;
        js_put(names, id, js_str(network, "Name"));
    }
    return 0;
}

/* Return: a dependency of @service with "restart: true" whose tasks are replaced; or NULL. */
static const char *restarted_dependency(const struct diff *x, const char *service)
{
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(x->p->source->restart_with, service), i, each)
    {
        if (x->p->cluster->is_swarmd && json_object_get(x->restarted, js_text(each)) != NULL)
            return js_text(each);
    }
    return NULL;
}

/* Return: @spec, which is owned, with the mounts that the leader gives it after "stack claim". */
static json_t *with_aliases(json_t *spec, const json_t *planned)
{
    json_t *copy;

    if (js_get(planned, "Mounts") == nullptr)
        return spec;
    copy = json_deep_copy(spec);
    json_decref(spec);
    js_set(copy, PROJECT_MOUNTS, json_deep_copy(js_get(planned, "Mounts")));
    return copy;
}

static int diff_service(struct diff *x, const json_t *spec, struct sw_err *err)
{
    const struct deploy_plan *p = x->p;
    const char *name = js_str(spec, "Name");
    const json_t *old = json_object_get(p->cluster->services, name);
    const json_t *planned = preview_object(x->preview, "service", name);
    const char *dependency = restarted_dependency(x, name);
    const char *reason = reason_without_change(spec, old, planned);
    json_auto_t *changes = NULL;
    json_auto_t *pinned = NULL;
    bool stopped = js_get(old, "StoppedAt") != NULL && !js_bool(planned, "StartsAgain");
    bool changed, replaced;

    if (old == NULL) {
        deploy_print_action(&x->counts, DEPLOY_CREATE, "service", name);
        print_warnings(x, planned);
        return 0;
    }
    if (name_networks(x, js_get(old, "Spec"), err) < 0)
        return deploy_fail(p->command, "service", name, "compare", err);
    pinned = with_aliases(images_pin(x->images, spec), planned);
    changes = compare_service(js_get(old, "Spec"), pinned, x->cluster);
    changed = json_array_size(changes) > 0;
    replaced = dependency != NULL || (changed && compare_replaces_tasks(changes));
    if (replaced)
        json_object_set_new(x->restarted, name, json_true());
    if (!stopped && (reason != NULL || replaced || (changed && js_bool(planned, "EvictsTasks"))))
        deploy_print_action(&x->counts, DEPLOY_RESTART, "service", name);
    else if (changed)
        deploy_print_action(&x->counts, DEPLOY_CHANGE, "service", name);
    else if (!x->is_applied && !stopped && p->cluster->is_swarmd && p->command->mode->is_project &&
             source_has_step(p->source, name))
        printf("run     service %s\n        others wait for it, so it runs in every deploy\n",
               name);
    else if (!x->is_applied && js_len(planned, "Warnings") > 0)
        printf("keep    service %s\n", name);
    deploy_print_changes(changes);
    print_warnings(x, planned);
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
            if (json_object_get(js_get(x->renewed, files[kind].section),
                                js_str(ref, files[kind].name)) != NULL)
                return js_str(ref, files[kind].name);
        }
    }
    return NULL;
}

static bool changes_profiles(const struct deploy_plan *p)
{
    const json_t *before = js_get(p->cluster->record, "Inputs.Profiles");
    const json_t *after = js_get(p->inputs, "Profiles");

    return json_array_size(before) + json_array_size(after) > 0 && !json_equal(before, after);
}

/* The services that are not in the files, whether of this stack or not. */
static void diff_other_services(struct diff *x)
{
    const json_t *service;
    const char *name;

    json_object_foreach(js_get(x->p->cluster->all, "services"), name, service)
    {
        const char *file = renewed_file_of(x, service);
        bool in_stack = json_object_get(x->p->cluster->services, name) != NULL;

        if (source_has_service(x->p->source, name))
            continue;
        if (in_stack && plan_prunes(x->p, name)) {
            deploy_print_action(&x->counts, DEPLOY_REMOVE, "service", name);
        } else if (file != NULL) {
            deploy_print_action(&x->counts, DEPLOY_RESTART, "service", name);
            printf("        it gets the new content of %s\n", file);
        } else if (in_stack &&
                   (!x->is_applied || !x->p->cluster->uses_leader || changes_profiles(x->p))) {
            printf("keep    service %s\n        it is not in %s; --prune removes it\n", name,
                   strv_has(&x->p->source->project.inactive, name) ? "a selected profile"
                                                                   : "the file");
        }
    }
}

static void diff_conversions(struct diff *x)
{
    const json_t *each, *service;
    const char *name;
    size_t i;

    json_object_foreach(preview_kind(x->preview, "conversion"), name, each)
    {
        deploy_print_action(&x->counts, DEPLOY_CHANGE, "volume", name);
        printf("        it becomes %s\n", js_str(each, "Action"));
        json_array_foreach(js_get(each, "Stops"), i, service)
            printf("        service %s stops while the files are copied\n", js_text(service));
    }
    if (args_bool(x->p->command->args, "replicate"))
        printf("keep    other mounts\n        each is replicated once it is written, which stops "
               "its services briefly\n");
}

static int diff_objects(struct diff *x, struct sw_err *err)
{
    const struct deploy_plan *p = x->p;
    const struct build_graph *builds = x->images->builds;
    const char *name;
    json_t *each;
    size_t i;

    json_object_foreach(js_get(p->cluster->all, "networks"), name, each)
        js_put(js_obj(x->cluster, "Networks"), js_str(each, "Id"), name);
    if (!x->is_applied && images_keep(x->images, err) < 0)
        return err->code;
    json_object_foreach(builds != NULL ? builds->sections : NULL, name, each)
    {
        if (build_graph_find(builds, js_str(each, "image"))->image != NULL)
            continue;
        printf("build   image %s\n        service %s restarts if the image changes\n",
               js_str(each, "image"), name);
        x->uncertain = true;
    }
    json_array_foreach(p->networks, i, each)
    {
        if (json_object_get(p->cluster->networks, js_str(each, "Name")) == NULL)
            deploy_print_action(&x->counts, DEPLOY_CREATE, "network", js_str(each, "Name"));
    }
    for (size_t kind = 0; kind < 2; kind++) {
        json_array_foreach(source_files(p->source, files[kind].section), i, each)
        {
            if (diff_file(x, kind, each, err) < 0)
                return err->code;
        }
    }
    json_array_foreach(p->services, i, each)
    {
        if (diff_service(x, each, err) < 0)
            return err->code;
    }
    diff_other_services(x);
    diff_conversions(x);
    return 0;
}

int deploy_print_diff(const struct deploy_plan *p, const struct deploy_preview *preview,
                      struct deploy_images *images, struct sw_err *err)
{
    json_auto_t *cluster = json_object();
    json_auto_t *renewed = json_object();
    json_auto_t *restarted = json_object();
    struct diff x = { .p = p,
                      .preview = preview,
                      .images = images,
                      .cluster = cluster,
                      .renewed = renewed,
                      .restarted = restarted,
                      .is_applied = !p->command->is_preview };
    int r = diff_objects(&x, err);
    bool any;

    if (r < 0)
        return r;
    any = deploy_print_totals(&x.counts, !x.is_applied, x.uncertain);
    return (any || x.uncertain) && args_bool(p->command->args, "exit-code") ? EXIT_CHANGES : 0;
}
