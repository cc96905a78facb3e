/* SPDX-License-Identifier: Apache-2.0
 * stack_prepare.c - what "deploy", "stack deploy" and "stack diff" do first: load and convert the files,
 * read the stack's objects, and refuse what cannot be deployed. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/project_files.h"
#include "cli/cmd/stack/project_inputs.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/render/escape.h"
#include "cli/spec/job_mode.h"
#include "cli/stackfile/adapt.h"
#include "cli/stackfile/dependencies.h"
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
    d->must_wait = true;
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
    if (js_bool(info, "Swarm.ControlAvailable"))
        return check_release(d, info, err);
    return sw_err_set(
        err, SW_E_UNAVAILABLE,
        "this node is not a swarm manager. Use \"%s\" or \"%s\" to connect this node to swarm and "
        "try again",
        init, join);
}

/* Objects of the stack by name. @name_path: where the name is. */
static int existing(struct deploy *d, const char *path, const char *name_path, json_t **out,
                    struct sw_err *err)
{
    json_auto_t *filters = NULL;
    json_auto_t *list = NULL;
    json_t *by_name;
    size_t i;
    json_t *o;

    if (stack_filter(NULL, d->stack, &filters, err) < 0 ||
        cmd_list(d->cli, path, filters, &list, err) < 0)
        return err->code;
    by_name = json_object();
    json_array_foreach(list, i, o)
    {
        json_object_set(by_name, js_str(o, name_path), o);
    }
    *out = by_name;
    return 0;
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

/* Docker's own notice; the swarm program has always deployed in the background. */
static void say_detached(const struct args *args)
{
    if (!args_set(args, "detach"))
        fprintf(stderr,
                "Since --detach=false was not specified, tasks will be created in the background.\n"
                "In a future release, --detach=false will become the default.\n");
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
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *local = NULL;
    struct sw_err ignored;

    url_path(&url, "/images/", image, "/json");
    return strchr(image, '@') != NULL ||
           (strchr(image, '/') != NULL &&
            (cli_get(d->cli, sw_buf_str(&url), &local, &ignored) < 0 ||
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
    if (d->as_docker)
        say_detached(d->args);
    stack_name_built_images(d, c);
    if (compose_convert(c, d->stack, &world, &d->wanted, err) < 0)
        return err->code;
    for (size_t i = 0; i < js_len(d->wanted, "refusals"); i++)
        stack_refuse(d, "%s", js_text(json_array_get(js_get(d->wanted, "refusals"), i)));
    if (!d->as_docker)
        compose_dependencies(c, d->stack, &world, d->wanted);
    js_set(d->wanted, "relative", adapt_relative_mounts(c, d->stack, files->dir));
    for (size_t i = 0; !d->as_docker && !d->as_project && i < yn_count(services); i++) {
        json_t *spec = json_array_get(js_get(d->wanted, "services"), i); /* in another order */

        check_differences(d, yn_get(services, js_str(spec, "Name") + strlen(d->stack) + 1), spec);
    }
    return build ? stack_read_builds(d, c, files, err) : 0;
}

/* Without this, an invalid service would be refused only after those before it had changed. */
static void validate_service(struct deploy *d, const json_t *spec)
{
    const char *name = js_str(spec, "Name");
    json_auto_t *preview = stack_preview(d, spec);

    /* An indented line is a remedy, and belongs to the refusal before it. */
    for (const char *at = js_str(preview, "Refusal"); *at != '\0';) {
        size_t n;

        if (text_prefix(at, "rpc error: ") && strstr(at, " desc = ") != NULL)
            at = strstr(at, " desc = ") + strlen(" desc = ");
        for (n = strcspn(at, "\n"); text_prefix(at + n, "\n ");)
            n += 1 + strcspn(at + n + 1, "\n");
        stack_refuse_at(d, "service", name, "%.*s", (int)n, at);
        at += n + (at[n] != '\0');
    }
}

static void imply_job_modes(struct deploy *d)
{
    json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        const char *name = js_str(spec, "Name");

        if (job_mode_imply_json(spec, js_get(json_object_get(d->services, name), "Spec")))
            compose_warn(&stack_world,
                         "service %s: update_config is ignored, because " SW_CRON " makes it a job",
                         name);
    }
}

static int check_cluster(struct deploy *d, struct sw_err *err)
{
    if (cli_client(d->cli, &d->client, err) < 0 || check_manager(d, err) < 0 ||
        existing(d, "/services", "Spec.Name", &d->services, err) < 0 || stack_check(d, err) < 0 ||
        stack_check_generated(d, err) < 0 ||
        existing(d, "/networks", "Name", &d->networks, err) < 0)
        return err->code;
    imply_job_modes(d);
    if (d->as_project && project_files_prepare(d, err) < 0)
        return err->code;
    if (d->as_project)
        deploy_set_defaults(d);
    if ((!d->as_docker && stack_check_data(d, err) < 0) ||
        (d->as_project && deploy_check_shared(d, err) < 0))
        return err->code;
    if ((!d->as_docker && project_check_inputs(d, err) < 0) || stack_check_conflicts(d, err) < 0)
        return err->code;
    /* Scripts for Docker's client expect the error of the request that creates the service. */
    for (size_t i = 0; !d->as_docker && i < js_len(d->wanted, "services"); i++)
        validate_service(d, json_array_get(js_get(d->wanted, "services"), i));
    return 0;
}

static void deploy_fini(struct deploy *d)
{
    json_decref(d->wanted);
    json_decref(d->services);
    json_decref(d->networks);
    json_decref(d->cluster);
    json_decref(d->builds);
    json_decref(d->built);
    strv_fini(&d->restarted);
    sw_free(d->project_dir);
    sw_free(d->project_name);
    strv_fini(&d->pinned);
    strv_fini(&d->ids);
    strv_fini(&d->made);
    strv_fini(&d->refusals);
    json_decref(d->parts);
    strv_fini(&d->inactive_writable);
    strv_fini(&d->files_only);
    strv_fini(&d->private_files);
}

int stack_with_deploy(struct cli *cli, const struct args *args, enum file_format format,
                      int (*run)(struct deploy *d, struct sw_err *err), struct sw_err *err)
{
    SW_CLEANUP(args_fini) struct args with_defaults = { 0 };
    SW_CLEANUP(deploy_fini)
    struct deploy d = { .cli = cli,
                        .args = format == COMPOSE_FILE ? &with_defaults : args,
                        .typed = args,
                        .run = run,
                        .stack = format == STACK_FILE ? args->pos.v[0] : "",
                        .as_project = format == COMPOSE_FILE,
                        .as_docker = format == STACK_FILE && strcmp(cli->program, "docker") == 0,
                        .cluster = json_object(),
                        .builds = json_object(),
                        .built = json_object() };
    struct stack_files files = { 0 };
    struct compose c;
    int r;

    if ((d.as_project && deploy_arguments(args, &with_defaults, err) < 0) ||
        check_arguments(&d, err) < 0)
        return err->code;
    files.unset = d.as_docker ? NULL : json_object();
    r = d.as_project ? deploy_load(&d, &files, &c, err) : stack_load(cli, args, &files, &c, err);
    if (!d.as_docker)
        stack_refuse_variables(&d, &files, r == 0);
    for (size_t i = 0; i < c.refusals.n; i++)
        stack_refuse(&d, "%s", c.refusals.v[i]);
    if (r == 0)
        r = convert(&d, &c, &files, err);
    stack_unload(&files, &c);
    if (r == 0)
        r = check_cluster(&d, err);
    fflush(stdout);
    for (size_t i = 0; i < d.refusals.n; i++)
        escape_printf(stderr, "%s\n", d.refusals.v[i]);
    if (r < 0)
        return r;
    return d.refusals.n > 0 ? 1 : run(&d, err);
}
