/* SPDX-License-Identifier: Apache-2.0
 * stack_prepare.c - what "deploy", "stack deploy" and "stack diff" do first: load and convert the files,
 * read the stack's objects, and refuse what cannot be deployed. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/build_graph.h"
#include "cli/cmd/stack/deploy_import.h"
#include "cli/cmd/stack/project_files.h"
#include "cli/cmd/stack/project_inputs.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/project/git.h"
#include "cli/render/escape.h"
#include "cli/spec/job_mode.h"
#include "cli/spec/ports.h"
#include "cli/stackfile/adapt.h"
#include "cli/stackfile/dependencies.h"
#include "cli/stackfile/single_host.h"
#include "common/base/macro.h"
#include "common/rules/service/cron.h"

/* The differences can be shown meanwhile. The checks of the leader and the nodes cannot be trusted. */
static int check_release(struct deploy *d, const json_t *info, struct sw_err *err)
{
    const int r = service_check_deploy(d->cli, info, err);

    if (r != SW_E_PRECONDITION ||
        (d->run != stack_diff && !(d->as_project && args_bool(d->args, "dry-run"))))
        return r;
    escape_printf(stderr, "WARNING: %s. Until then, the cluster does not check these changes.\n",
                  err->msg);
    d->uses_leader = false;
    return 0;
}

static int check_manager(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *init = command_say(d->cli, "swarm init");
    SW_CLEANUP(sw_free_ptr) char *join = command_say(d->cli, "swarm join");
    json_auto_t *info = NULL;

    if (cli_get(d->cli, "/info", &info, err) < 0)
        return err->code;
    d->is_swarmd = cmd_is_swarmd(info);
    d->uses_leader = d->is_swarmd && (!d->as_docker || d->run == stack_diff);
    if (js_bool(info, "Swarm.ControlAvailable"))
        return check_release(d, info, err);
    return sw_err_set(
        err, SW_E_UNAVAILABLE,
        "this node is not a swarm manager. Use \"%s\" or \"%s\" to connect this node to swarm and "
        "try again",
        init, join);
}

int stack_open(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    int r;

    if (cli_client(d->cli, &d->client, err) < 0)
        return err->code;
    url_path(&url, "/stacks/", d->stack, "");
    if (!d->as_docker) {
        client_prefetch(d->client, "/info");
        client_prefetch(d->client, sw_buf_str(&url));
    }
    if (check_manager(d, err) < 0)
        return err->code;
    r = d->uses_leader ? cli_get(d->cli, sw_buf_str(&url), &d->record, err) : 0;
    return r == SW_E_NOT_FOUND ? 0 : r;
}

/* Fills the section of d->all for @path. The objects of the stack are also added to @own, unless that is NULL. */
static int read_section(struct deploy *d, const char *path, json_t *own, struct sw_err *err)
{
    const char *section = path + 1;
    json_auto_t *list = NULL;
    json_t *object;
    size_t i;

    if (cli_get(d->cli, path, &list, err) < 0)
        return err->code;
    json_array_foreach(list, i, object)
    {
        const json_t *spec = js_get(object, "Spec") != NULL ? js_get(object, "Spec") : object;
        const char *stack = cmd_label(spec, STACK_LABEL);

        if (own != NULL && strcmp(stack, d->stack) == 0)
            json_object_set(own, js_str(spec, "Name"), object);
        json_object_set(js_obj(d->all, js_is(object, "Scope", "local") ? "local" : section),
                        js_str(spec, "Name"), object);
    }
    return 0;
}

static int read_sections(struct deploy *d, struct sw_err *err)
{
    const struct {
        const char *path;
        bool is_needed;
        json_t *own;
    } lists[] = { { "/services", true, d->services },
                  { "/networks", true, d->networks },
                  { "/secrets", d->as_project || js_len(d->wanted, "secrets") > 0, NULL },
                  { "/configs", js_len(d->wanted, "configs") > 0, NULL } };

    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        if (lists[i].is_needed)
            client_prefetch(d->client, lists[i].path);
    }
    stack_prefetch_lists(d);
    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        if (lists[i].is_needed && read_section(d, lists[i].path, lists[i].own, err) < 0)
            return err->code;
    }
    return 0;
}

const json_t *stack_existing(const struct deploy *d, const char *section, const char *name)
{
    return json_object_get(js_get(d->all, section), name);
}

const json_t *stack_stored_spec(const struct deploy *d, const json_t *spec)
{
    return js_get(json_object_get(d->services, js_str(spec, "Name")), "Spec");
}

bool stack_is_wanted(const struct deploy *d, const char *service)
{
    return json_object_get(d->specs, service) != NULL;
}

bool stack_is_step(const struct deploy *d, const char *service)
{
    return json_is_true(json_object_get(d->awaited, service));
}

/* Only the leader can wait with the removal until the rest works. */
bool stack_is_pruned(const struct deploy *d, const char *service)
{
    return !stack_is_wanted(d, service) &&
           (args_bool(d->args, "prune") ||
            (d->as_project && d->is_swarmd && json_object_get(d->inactive, service) == NULL));
}

static void say_ignored(const struct compose *c)
{
    for (size_t i = 0; i < c->unsupported.n; i++)
        fprintf(stderr, "%s%s%s", i == 0 ? "Ignoring unsupported options: " : ", ",
                c->unsupported.v[i], i + 1 == c->unsupported.n ? "\n\n" : "");
    if (c->deprecated.n > 0)
        fprintf(stderr, "Ignoring deprecated options:\n\n");
    for (size_t i = 0; i < c->deprecated.n; i++)
        fprintf(stderr, "%s\n\n", c->deprecated.v[i]);
}

static int check_arguments(const struct deploy *d, struct sw_err *err)
{
    static const char *const modes[] = { "always", "changed", "never" };
    const char *resolve = args_str(d->args, "resolve-image");
    bool known = !args_set(d->args, "resolve-image");

    for (size_t i = 0; i < SW_ARRAY_LEN(modes); i++)
        known |= strcmp(resolve, modes[i]) == 0;
    if (!known)
        return sw_err_set(err, SW_E_INVALID, "Invalid option %s for flag --resolve-image", resolve);
    return d->as_project ? 0 : compose_stack_name(d->stack, err);
}

static void omit_from_unsupported(struct compose *c, const char *key)
{
    if (strv_has(&c->unsupported, key))
        strv_remove(&c->unsupported, sw_strs_index(&c->unsupported, key));
}

/* Whether @image was presumably pushed by the step before the deploy: it has the name of a registry or of
 * an account, and is not the result of a build on this manager. */
static bool comes_from_registry(struct deploy *d, const char *image)
{
    json_auto_t *local = NULL;
    struct sw_err ignored;

    return strchr(image, '@') != NULL ||
           (strchr(image, '/') != NULL &&
            (cmd_call(d->cli, "GET /images/{}/json", image, NULL, &local, &ignored) < 0 ||
             js_len(local, "RepoDigests") > 0));
}

static void check_build(struct deploy *d, const struct yn *service)
{
    const struct yn *build = yn_get(service, "build");
    const char *image = yn_text(yn_get(service, "image"));

    if (build != NULL && !args_set(d->args, "build") && !comes_from_registry(d, image)) {
        SW_CLEANUP(sw_free_ptr) char *place = yn_place(build);
        SW_CLEANUP(sw_free_ptr) char *with = stack_command(d, "--build");
        SW_CLEANUP(sw_free_ptr) char *without = stack_command(d, "--build=false");

        stack_refuse(d,
                     "%s: without --build, the service would run an earlier build of %s\n"
                     "  To build it: %s\n  To run the existing image: %s",
                     place, image, with, without);
    }
}

static size_t count_no_new_privileges(const struct yn *service)
{
    const struct yn *options = yn_get(service, "security_opt");
    size_t n = 0;

    for (size_t i = 0; i < yn_count(options); i++) {
        const char *text = yn_text(options->items[i].value);

        n += text_prefix(text, "no-new-privileges") && !text_suffix(text, "false");
    }
    return n;
}

/* What somebody who knows the file from Compose does not expect of "stack deploy". @spec: of @service. */
static void check_differences(struct deploy *d, const struct yn *service, json_t *spec)
{
    const char *name = js_str(spec, "Name");
    const struct yn *restart = yn_get(service, "restart");
    const struct yn *mode = yn_get(service, "network_mode");
    const char *target;
    json_t *place;

    check_build(d, service);
    if (count_no_new_privileges(service) > 0)
        js_set_bool(spec, "TaskTemplate.ContainerSpec.Privileges.NoNewPrivileges", true);
    if (strcmp(yn_text(restart), "no") == 0 &&
        *js_str(spec, "TaskTemplate.RestartPolicy.Condition") == '\0' &&
        js_get(spec, "Mode.ReplicatedJob") == NULL && js_get(spec, "Mode.GlobalJob") == NULL &&
        json_object_get(js_get(spec, "Labels"), SW_CRON) == NULL)
        stack_refuse(d,
                     "%s:%u: restart: \"no\" has no effect in a stack file, so service %s would "
                     "run again and again\n"
                     "  To run it once, set deploy.restart_policy.condition to none.\n"
                     "  To keep it running, remove the key.",
                     restart->file, restart->line, name);
    if (strcmp(yn_text(mode), "none") == 0 || strchr(yn_text(mode), ':') != NULL)
        stack_refuse(d,
                     "%s:%u: network_mode has no effect in a stack file, so service %s would reach "
                     "the outside directly\n"
                     "  To prevent that, replace the key with a network that has internal: true.\n"
                     "  To allow it, remove the key.",
                     mode->file, mode->line, name);
    if (text_prefix(d->cli->host, "unix://"))
        return;
    json_object_foreach(json_object_get(js_get(d->wanted, "relative"), name), target, place)
        compose_warn(&stack_world,
                     "%s: the source of %s is not sent, so the same absolute path must exist on "
                     "the nodes; \"swarm deploy\" sends a project's files",
                     js_text(place), target);
}

static int convert(struct deploy *d, struct compose *c, struct stack_files *files,
                   struct sw_err *err)
{
    const struct compose_world world = stack_files_world(files);
    const struct yn *services = yn_get(c->root, "services");
    bool build = args_bool(d->args, "build");
    bool ignores_security = d->as_docker;

    if (!d->as_docker && yn_count(services) > STACK_SERVICES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the stack has %zu services, and the limit is %d",
                          yn_count(services), STACK_SERVICES_MAX);
    if (build || !d->as_docker)
        omit_from_unsupported(c, "build");
    if (!d->as_docker)
        omit_from_unsupported(c, "restart");
    for (size_t i = 0; i < yn_count(services); i++) {
        const struct yn *service = services->items[i].value;

        ignores_security |=
            yn_count(yn_get(service, "security_opt")) > count_no_new_privileges(service);
    }
    if (!ignores_security)
        omit_from_unsupported(c, "security_opt");
    say_ignored(c);
    /* Docker's own notice; the swarm program has always deployed in the background. */
    if (d->as_docker && !args_set(d->args, "detach"))
        fprintf(stderr,
                "Since --detach=false was not specified, tasks will be created in the background.\n"
                "In a future release, --detach=false will become the default.\n");
    stack_name_built_images(d, c);
    if (compose_convert(c, d->stack, &world, &d->wanted, err) < 0)
        return err->code;
    for (size_t i = 0; i < js_len(d->wanted, "refusals"); i++)
        stack_refuse(d, "%s", js_text(json_array_get(js_get(d->wanted, "refusals"), i)));
    if (!d->as_docker)
        compose_dependencies(c, d->stack, &world, d->wanted);
    d->awaited = compose_awaited(js_get(d->wanted, "services"));
    for (size_t i = 0; i < js_len(d->wanted, "services"); i++) {
        json_t *spec = json_array_get(js_get(d->wanted, "services"), i);

        json_object_set(d->specs, js_str(spec, "Name"), spec);
    }
    js_set(d->wanted, "relative", adapt_relative_mounts(c, d->stack, files->dir));
    for (size_t i = 0; !d->as_docker && !d->as_project && i < yn_count(services); i++) {
        json_t *spec = json_array_get(js_get(d->wanted, "services"), i); /* in another order */

        check_differences(d, yn_get(services, js_str(spec, "Name") + strlen(d->stack) + 1), spec);
    }
    return build ? stack_read_builds(d, c, files, err) : 0;
}

static void adapt_to_existing(struct deploy *d)
{
    json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        const char *name = js_str(spec, "Name");

        /* Also in a new service, so that a repeated deploy sends the same revision. */
        if (d->uses_leader || json_object_get(d->services, name) != NULL)
            ports_mark_default(js_get(spec, "EndpointSpec.Ports"));
        if (job_mode_imply_json(spec, js_get(json_object_get(d->services, name), "Spec")))
            compose_warn(&stack_world,
                         "service %s: update_config is ignored, because " SW_CRON " makes it a job",
                         name);
    }
}

static int check_cluster(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv warnings = { 0 };

    if ((!d->as_project && stack_open(d, err) < 0) || read_sections(d, err) < 0 ||
        (!d->uses_leader && stack_plain_check(d, err) < 0))
        return err->code;
    if (d->as_project || d->run == stack_diff)
        stack_prefetch_networks(d);
    if (d->uses_leader)
        stack_prefetch_images(d, false);
    if (d->uses_leader && d->run != stack_diff)
        d->commit = project_git_commit(d->project_dir);
    adapt_to_existing(d);
    if (d->as_project)
        deploy_unbind_volumes(d);
    if (d->as_project && project_files_prepare(d, err) < 0)
        return err->code;
    if (d->as_project)
        deploy_set_defaults(d);
    if (d->is_swarmd && !d->as_docker)
        compose_group_volumes(js_get(d->wanted, "services"), d->services, &d->files_only,
                              &warnings);
    if (d->as_project)
        deploy_check_shared(d);
    if ((!d->as_docker && project_check_inputs(d, err) < 0) || stack_check_conflicts(d, err) < 0 ||
        (d->uses_leader && stack_dry_run(d, err) < 0))
        return err->code;
    deploy_import_check(d);
    for (size_t i = 0; d->refusals.n == 0 && i < warnings.n; i++)
        compose_warn(&stack_world, "%s", warnings.v[i]);
    return 0;
}

static void deploy_fini(struct deploy *d)
{
    json_t *const owned[] = { d->wanted,   d->specs,    d->awaited,  d->builds,        d->record,
                              d->all,      d->services, d->networks, d->plan,          d->built,
                              d->resolved, d->inputs,   d->inactive, d->keep_replicas, d->exposing,
                              d->parts,    d->chunks };

    build_graph_free(d->graph); /* its thread reads d->builds */
    for (size_t i = 0; i < SW_ARRAY_LEN(owned); i++)
        json_decref(owned[i]);
    sw_free(d->commit);
    sw_free(d->project_dir);
    sw_free(d->project_name);
    args_fini(&d->with_defaults);
    strv_fini(&d->refusals);
    strv_fini(&d->inactive_writable);
    strv_fini(&d->files_only);
    strv_fini(&d->private_files);
    strv_fini(&d->sent_files);
}

int stack_with_deploy(struct cli *cli, const struct args *args, enum file_format format,
                      int (*run)(struct deploy *d, struct sw_err *err), struct sw_err *err)
{
    SW_CLEANUP(deploy_fini)
    struct deploy d = { .cli = cli,
                        .args = args,
                        .typed = args,
                        .run = run,
                        .stack = format == STACK_FILE ? args->pos.v[0] : "",
                        .as_project = format == COMPOSE_FILE,
                        .as_docker = format == STACK_FILE && strcmp(cli->program, "docker") == 0,
                        .specs = json_object(),
                        .all = json_object(),
                        .services = json_object(),
                        .networks = json_object(),
                        .resolved = json_object(),
                        .keep_replicas = json_object(),
                        .builds = json_object(),
                        .built = json_object() };
    struct stack_files files = { 0 };
    struct compose c;
    int r;

    if ((d.as_project && deploy_arguments(&d, NULL, err) < 0) || check_arguments(&d, err) < 0)
        return err->code;
    files.unset = d.as_docker ? NULL : json_object();
    r = d.as_project ? deploy_load(&d, &files, &c, err) : stack_load(cli, args, &files, &c, err);
    if (!d.as_docker)
        stack_refuse_variables(&d, &files, r == 0);
    for (size_t i = 0; i < c.refusals.n; i++)
        stack_refuse(&d, "%s", c.refusals.v[i]);
    if (r == 0)
        r = convert(&d, &c, &files, err);
    if (!d.as_project)
        d.project_dir = cli_strdup(files.dir);
    stack_unload(&files, &c);
    if (r == 0)
        r = check_cluster(&d, err);
    if (stack_print_refusals(&d) != 0 && r >= 0)
        return 1;
    return r != 0 ? r : run(&d, err);
}

static int build_and_apply(struct deploy *d, struct sw_err *err)
{
    return stack_build(d, err) < 0 ? err->code : stack_apply(d, err);
}

int stack_run_deploy(struct cli *cli, const struct args *args, struct sw_err *err)
{
    if (verdict_check_options(args, err) < 0)
        return err->code;
    return stack_with_deploy(cli, args, STACK_FILE, build_and_apply, err);
}
