/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/builds.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/deploy/build/graph.h"
#include "cli/project/build_inputs.h"
#include "cli/spec/imageref.h"
#include "cli/stackfile/adapt.h"
#include "common/base/parse.h"

void builds_name_images(const char *stack, struct compose *c)
{
    const struct yn *services = yn_get(c->root, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        struct yn *service = services->items[i].value;
        const struct yn *build = yn_get(service, "build");
        SW_CLEANUP(sw_free_ptr) char *name = cli_printf("%s-%s", stack, services->items[i].key);
        SW_CLEANUP(sw_free_ptr) char *image = text_lower(name);

        if (build != NULL && *yn_text(yn_get(service, "image")) == '\0')
            yn_set(service, "image", yn_string(image, build));
    }
}

/* Appends the option for the secret @use of a build to the array @out. */
static int add_secret(const struct compose *c, const struct compose_world *w,
                      const struct yn *build, const json_t *use, json_t *out, struct sw_err *err)
{
    const char *key = js_str(use, "source");
    const char *id = js_get(use, "target") != NULL ? js_str(use, "target") : key;
    const struct yn *secret = yn_get(yn_get(c->root, "secrets"), key);
    const char *variable = yn_text(yn_get(secret, "environment"));
    const char *value = *variable != '\0' ? w->getenv(w->arg, variable) : NULL;
    SW_CLEANUP(sw_free_ptr) char *option = NULL;

    if (yn_get(secret, "file") != NULL)
        option = cli_printf("id=%s,\"src=%s\"", id, yn_text(yn_get(secret, "file")));
    else if (value != NULL && setenv(variable, value, 0) == 0) /* it may come from ".env" */
        option = cli_printf("id=%s,env=%s", id, variable);
    else
        return yn_fail(yn_get(build, "secrets"), err,
                       "secret \"%s\" must be defined with \"file\", or with an \"environment\" "
                       "variable that is set",
                       key);
    js_append_str(out, option);
    return 0;
}

/* Replaces each "service:NAME" among the contexts of @build by the image of that service, and adds that to its
 * "needs". */
static void resolve_services(const struct deploy_source *s, const struct compose *c,
                             const struct yn *service, json_t *build)
{
    json_t *contexts = js_get(build, "build.additional_contexts");
    const struct yn *services = yn_get(c->root, "services");
    const char *name;
    json_t *value;

    json_object_foreach(contexts, name, value)
    {
        const char *key =
            text_prefix(js_text(value), "service:") ? strchr(js_text(value), ':') + 1 : NULL;
        SW_CLEANUP(sw_free_ptr)
        char *adapted = key != NULL ? adapt_service_key(s->command->stack, key) : NULL;
        const struct yn *other =
            key != NULL ? yn_get(services, s->command->mode->is_project ? adapted : key) : NULL;
        SW_CLEANUP(sw_free_ptr) char *place = NULL;
        SW_CLEANUP(sw_free_ptr) char *image = NULL;

        if (key == NULL)
            continue;
        place = yn_place(yn_at(service, "build.additional_contexts"));
        if (other == service)
            deploy_refuse(s->command, "%s: the context %s is the service's own image", place, name);
        else if (other == NULL)
            deploy_refuse(s->command,
                          "%s: service %s is not in the files, or not in a selected profile\n"
                          "  For a service that is only built, set deploy.replicas to 0.",
                          place, key);
        image = cli_printf(BUILD_IMAGE_SCHEME "%s", yn_text(yn_get(other, "image")));
        (void)json_string_set(value, image);
        js_put(js_obj(build, "needs"), build_context_image(image), place);
    }
}

static void add_tag(json_t *build, const char *image)
{
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(image);

    js_append_str(js_arr(build, "tags"), tagged != NULL ? tagged : image);
}

static int read_build(const struct compose *c, struct stack_files *files, const struct yn *service,
                      json_t *out, struct sw_err *err)
{
    struct compose_world world = stack_files_world(files);
    const struct yn *build = yn_get(service, "build");
    const char *image = yn_text(yn_get(service, "image"));
    json_t *section = NULL;
    const json_t *use;
    size_t i;

    if (strchr(image, '@') != NULL)
        return yn_fail(yn_get(service, "image"), err,
                       "an image that is built cannot have a digest");
    world.unset = files->unset; /* only here does a stack file get the values of bare arguments */
    if (project_build_section(build, files->dir, &world, &section, err) < 0)
        return err->code;
    js_set(out, "build", section);
    js_set_str(out, "image", image);
    add_tag(out, image);
    json_array_foreach(js_get(section, "tags"), i, use) add_tag(out, js_text(use));
    js_del(section, "tags");
    if (yn_get(service, "platform") != NULL)
        js_set_str(out, "platform", yn_text(yn_get(service, "platform")));
    json_array_foreach(js_get(section, "secrets"), i, use)
    {
        if (add_secret(c, &world, build, use, js_arr(out, "secrets"), err) < 0)
            return err->code;
    }
    return 0;
}

/* As in Compose, -1 means no limit. */
static size_t read_parallel_limit(const struct deploy_source *s, struct stack_files *files)
{
    const struct compose_world world = stack_files_world(files);
    const char *text = world.getenv(world.arg, "COMPOSE_PARALLEL_LIMIT");
    uint64_t limit = 0;

    if (text != nullptr && *text != '\0' && strcmp(text, "-1") != 0 &&
        sw_uint_parse(text, SIZE_MAX, &limit) < 0)
        deploy_refuse(s->command,
                      "COMPOSE_PARALLEL_LIMIT is \"%.40s\", which is not a number of builds\n"
                      "  Set it to 1 to build one image at a time, or to -1 for no limit.",
                      text);
    return (size_t)limit;
}

int builds_read(struct deploy_source *s, const struct compose *c, struct stack_files *files,
                struct sw_err *err)
{
    const struct yn *services = yn_get(c->root, "services");
    json_auto_t *sections = json_object();

    for (size_t i = 0; i < yn_count(services); i++) {
        /* A project is in the order of depends_on, which is all that is known about remote Dockerfiles. */
        const char *sorted = js_str(json_array_get(s->services, i), "Name");
        const char *key = s->command->mode->is_project ? sorted + strlen(s->command->stack) + 1
                                                       : services->items[i].key;
        const struct yn *service = yn_get(services, key);
        SW_CLEANUP(sw_free_ptr) char *name = compose_scope(s->command->stack, key);
        json_t *build;

        if (yn_get(service, "build") == NULL)
            continue;
        build = json_object();
        json_object_set_new(sections, name, build);
        if (read_build(c, files, service, build, err) < 0)
            return err->code;
        resolve_services(s, c, service, build);
    }
    s->builds = build_graph_new(s->command, sections);
    if (json_object_size(sections) > 0)
        s->builds->parallel_limit = read_parallel_limit(s, files);
    return 0;
}
