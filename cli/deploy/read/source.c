/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/source.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/deploy/build/graph.h"
#include "cli/deploy/read/builds.h"
#include "cli/deploy/read/project.h"
#include "cli/deploy/read/variables.h"
#include "cli/stackfile/adapt.h"
#include "cli/stackfile/dependencies.h"
#include "common/rules/service/cron.h"

static constexpr size_t SERVICES_MAX = 2000; /* in one request to the leader */

/* ---- keys that have no effect ---------------------------------------------------------------- */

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

static void omit_from_unsupported(struct compose *c, const char *key)
{
    if (strv_has(&c->unsupported, key))
        strv_remove(&c->unsupported, sw_strs_index(&c->unsupported, key));
}

/* Whether @image was presumably pushed by the step before the deploy: it has the name of a registry or of
 * an account, and is not the result of a build on this manager. */
static bool comes_from_registry(const struct deploy_source *s, const char *image)
{
    json_auto_t *local = NULL;
    struct sw_err ignored;

    return strchr(image, '@') != NULL ||
           (strchr(image, '/') != NULL &&
            (cmd_call(s->command->cli, "GET /images/{}/json", image, NULL, &local, &ignored) < 0 ||
             js_len(local, "RepoDigests") > 0));
}

static void check_build(const struct deploy_source *s, const struct yn *service)
{
    const struct yn *build = yn_get(service, "build");
    const char *image = yn_text(yn_get(service, "image"));

    if (build != NULL && !args_set(s->command->args, "build") && !comes_from_registry(s, image)) {
        SW_CLEANUP(sw_free_ptr) char *place = yn_place(build);
        SW_CLEANUP(sw_free_ptr) char *with = deploy_command_line(s->command, "--build");
        SW_CLEANUP(sw_free_ptr) char *without = deploy_command_line(s->command, "--build=false");

        deploy_refuse(s->command,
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
static void check_differences(const struct deploy_source *s, const struct yn *service, json_t *spec)
{
    const char *name = js_str(spec, "Name");
    const struct yn *restart = yn_get(service, "restart");
    const struct yn *mode = yn_get(service, "network_mode");
    const char *target;
    json_t *place;

    check_build(s, service);
    if (count_no_new_privileges(service) > 0)
        js_set_bool(spec, "TaskTemplate.ContainerSpec.Privileges.NoNewPrivileges", true);
    if (strcmp(yn_text(restart), "no") == 0 &&
        *js_str(spec, "TaskTemplate.RestartPolicy.Condition") == '\0' &&
        js_get(spec, "Mode.ReplicatedJob") == NULL && js_get(spec, "Mode.GlobalJob") == NULL &&
        json_object_get(js_get(spec, "Labels"), SW_CRON) == NULL)
        deploy_refuse(s->command,
                      "%s:%u: restart: \"no\" has no effect in a stack file, so service %s would "
                      "run again and again\n"
                      "  To run it once, set deploy.restart_policy.condition to none.\n"
                      "  To keep it running, remove the key.",
                      restart->file, restart->line, name);
    if (strcmp(yn_text(mode), "none") == 0 || strchr(yn_text(mode), ':') != NULL)
        deploy_refuse(
            s->command,
            "%s:%u: network_mode has no effect in a stack file, so service %s would reach "
            "the outside directly\n"
            "  To prevent that, replace the key with a network that has internal: true.\n"
            "  To allow it, remove the key.",
            mode->file, mode->line, name);
    if (text_prefix(s->command->cli->host, "unix://"))
        return;
    json_object_foreach(json_object_get(s->relative, name), target, place)
        compose_warn(&stack_world,
                     "%s: the source of %s is not sent, so the same absolute path must exist on "
                     "the nodes; \"swarm deploy\" sends a project's files",
                     js_text(place), target);
}

static void omit_supported(struct compose *c)
{
    const struct yn *services = yn_get(c->root, "services");
    bool ignores_security = false;

    omit_from_unsupported(c, "build");
    omit_from_unsupported(c, "restart");
    for (size_t i = 0; i < yn_count(services); i++) {
        const struct yn *service = services->items[i].value;

        ignores_security |=
            yn_count(yn_get(service, "security_opt")) > count_no_new_privileges(service);
    }
    if (!ignores_security)
        omit_from_unsupported(c, "security_opt");
}

/* ---- converting ------------------------------------------------------------------------------ */

/* The files while they are converted. */
struct loaded {
    struct stack_files files;
    struct compose compose;
};

static void loaded_fini(struct loaded *l)
{
    stack_unload(&l->files, &l->compose);
}

static int convert(struct deploy_source *s, struct loaded *l, struct sw_err *err)
{
    const struct compose_world world = stack_files_world(&l->files);
    const json_t *text;
    size_t i;

    if (compose_convert(&l->compose, s->command->stack, &world, &s->converted, err) < 0)
        return err->code;
    s->command->refusals->positions =
        (struct deploy_positions){ js_get(s->converted, "places"), js_get(s->converted, "settings"),
                                   js_get(s->converted, "refusals") };
    json_array_foreach(js_get(s->converted, "refusals"), i, text)
        deploy_refuse(s->command, "%s", js_text(text));
    return 0;
}

static void name_members(struct deploy_source *s, const struct loaded *l)
{
    json_t *spec;
    size_t i;

    s->services = js_get(s->converted, "services");
    s->networks = js_get(s->converted, "networks");
    s->secrets = js_get(s->converted, "secrets");
    s->configs = js_get(s->converted, "configs");
    s->external = js_get(s->converted, "external");
    s->always_pulled = js_get(s->converted, "always_pulled");
    s->restart_with = js_get(s->converted, "restart_with");
    s->creatable = js_get(s->converted, "creatable");
    s->volume_names = js_get(s->converted, "volume_names");
    s->awaited = compose_awaited(s->services);
    s->relative = adapt_relative_mounts(&l->compose, s->command->stack, l->files.dir);
    s->by_name = json_object();
    json_array_foreach(s->services, i, spec)
        json_object_set(s->by_name, js_str(spec, "Name"), spec);
}

/* @result: that of the loading. The variables may be the reason for its failure. */
static int check_loaded(const struct deploy_command *c, const struct loaded *l, int result)
{
    if (l->files.unset != nullptr)
        variables_check(c, &l->files, result == 0);
    for (size_t i = 0; i < l->compose.refusals.n; i++)
        deploy_refuse(c, "%s", l->compose.refusals.v[i]);
    return result;
}

static int convert_with_our_keys(struct deploy_source *s, struct loaded *l, struct sw_err *err)
{
    const struct compose_world world = stack_files_world(&l->files);
    const size_t n = yn_count(yn_get(l->compose.root, "services"));

    if (n > SERVICES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the stack has %zu services, and the limit is %zu", n,
                          SERVICES_MAX);
    omit_supported(&l->compose);
    say_ignored(&l->compose);
    builds_name_images(s->command->stack, &l->compose);
    if (convert(s, l, err) < 0)
        return err->code;
    compose_dependencies(&l->compose, s->command->stack, &world, s->converted);
    name_members(s, l);
    return 0;
}

static int read_builds(struct deploy_source *s, struct loaded *l, struct sw_err *err)
{
    return args_bool(s->command->args, "build") ? builds_read(s, &l->compose, &l->files, err) : 0;
}

int source_read_project(const struct deploy_command *c, const struct project_name *name,
                        const struct deploy_recalled *recalled, struct deploy_source *s,
                        struct sw_err *err)
{
    SW_CLEANUP(loaded_fini) struct loaded l = { .files.unset = json_object() };

    s->command = c;
    if (check_loaded(c, &l, project_read(s, name, recalled, &l.files, &l.compose, err)) < 0 ||
        convert_with_our_keys(s, &l, err) < 0 || read_builds(s, &l, err) < 0)
        return err->code;
    s->uses = variables_uses(s, &l.files);
    return 0;
}

int source_read_stack_file(const struct deploy_command *c, struct deploy_source *s,
                           struct sw_err *err)
{
    SW_CLEANUP(loaded_fini) struct loaded l = { .files.unset = json_object() };
    const char *slash;
    json_t *spec;
    size_t i;

    s->command = c;
    if (check_loaded(c, &l, stack_load(c->cli, c->args, &l.files, &l.compose, err)) < 0 ||
        convert_with_our_keys(s, &l, err) < 0)
        return err->code;
    s->dir = cli_strdup(l.files.dir);
    slash = strrchr(l.files.names.v[0], '/');
    s->stack_file = cli_strdup(slash != nullptr ? slash + 1 : l.files.names.v[0]);
    json_array_foreach(s->services, i, spec) check_differences(
        s, yn_get(yn_get(l.compose.root, "services"), js_str(spec, "Name") + strlen(c->stack) + 1),
        spec);
    if (read_builds(s, &l, err) < 0)
        return err->code;
    s->uses = variables_uses(s, &l.files);
    return 0;
}

int source_read_as_docker(const struct deploy_command *c, struct deploy_source *s,
                          struct sw_err *err)
{
    SW_CLEANUP(loaded_fini) struct loaded l = { 0 };

    s->command = c;
    if (check_loaded(c, &l, stack_load(c->cli, c->args, &l.files, &l.compose, err)) < 0)
        return err->code;
    s->dir = cli_strdup(l.files.dir);
    if (args_bool(c->args, "build")) {
        omit_from_unsupported(&l.compose, "build");
        builds_name_images(c->stack, &l.compose);
    }
    say_ignored(&l.compose);
    /* Docker's own notice; the swarm program has always deployed in the background. */
    if (!args_set(c->args, "detach"))
        fprintf(stderr,
                "Since --detach=false was not specified, tasks will be created in the background.\n"
                "In a future release, --detach=false will become the default.\n");
    if (convert(s, &l, err) < 0)
        return err->code;
    name_members(s, &l);
    return read_builds(s, &l, err);
}

void source_fini(struct deploy_source *s)
{
    build_graph_free(s->builds);
    json_decref(s->converted);
    json_decref(s->by_name);
    json_decref(s->awaited);
    json_decref(s->relative);
    json_decref(s->uses);
    sw_free(s->stack_file);
    json_decref(s->project.inputs);
    strv_fini(&s->project.inactive);
    json_decref(s->project.exposed);
    strv_fini(&s->project.inactive_writable);
    strv_fini(&s->project.private_files);
    sw_free(s->dir);
}

json_t *source_files(const struct deploy_source *s, const char *section)
{
    return js_get(s->converted, section);
}

bool source_has_service(const struct deploy_source *s, const char *service)
{
    return json_object_get(s->by_name, service) != nullptr;
}

bool source_has_step(const struct deploy_source *s, const char *service)
{
    return json_is_true(json_object_get(s->awaited, service));
}

bool source_builds(const struct deploy_source *s, const char *service)
{
    return s->builds != nullptr && json_object_get(s->builds->sections, service) != nullptr;
}
