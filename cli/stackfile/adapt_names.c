/* SPDX-License-Identifier: Apache-2.0
 * adapt_names.c - the names of a project's services, and the tags of the images that it builds. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/spec/imageref.h"
#include "cli/stackfile/adapt_priv.h"

#define SERVICE_NAME_MAX 63 /* with the stack's name; a label of RFC 1035 */

/* ---- services -------------------------------------------------------------------------------- */

/* A long name loses its middle, because related services usually differ at one end. */
char *adapt_service_key(const char *stack, const char *key)
{
    char *name = cli_strdup(key);
    size_t len = strlen(name);
    size_t room = strlen(stack) + 1 < SERVICE_NAME_MAX ? SERVICE_NAME_MAX - strlen(stack) - 1 : len;

    for (char *dot = name; (dot = strchr(dot, '.')) != NULL;)
        *dot = '-';
    while (len > 1 && !isalnum((unsigned char)name[len - 1]))
        name[--len] = '\0';
    if (len > room)
        memmove(name + room / 2, name + len - (room - room / 2), room - room / 2 + 1);
    return name;
}

static void rename_key(struct yn *map, const char *from, const char *to)
{
    struct yn *value = yn_take(map, from);

    if (value != NULL)
        yn_set(map, to, value);
}

static int rename_services(const struct adapter *a)
{
    for (size_t i = a->services->n; i-- > 0;) { /* a renamed one moves to the end */
        SW_CLEANUP(sw_free_ptr) char *key = cli_strdup(a->services->items[i].key);
        SW_CLEANUP(sw_free_ptr) char *name = adapt_service_key(a->stack, key);

        if (strcmp(name, key) == 0)
            continue;
        if (yn_get(a->services, name) != NULL)
            return yn_fail(a->services->items[i].value, a->err,
                           "in a cluster its name is %s, like that of another service", name);
        adapt_add_name(a->services->items[i].value, key);
        rename_key(a->services, key, name);
        for (size_t k = 0; k < a->services->n; k++)
            rename_key(yn_get(a->services->items[k].value, "depends_on"), key, name);
    }
    return 0;
}

/* ---- images ---------------------------------------------------------------------------------- */

/* Published projects often have "build" beside "image", and are used without their source. */
static bool is_pulled(const struct adapter *a, const struct yn *service, const struct yn *build)
{
    const char *image = yn_text(yn_get(service, "image"));
    const char *policy = yn_text(yn_get(service, "pull_policy"));
    const char *context = yn_text(yn_get(build, "context"));
    SW_CLEANUP(sw_free_ptr)
    char *file = normalize_path(yn_text(yn_get(build, "dockerfile")), context);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err why;

    if (*image == '\0' || strcmp(policy, "build") == 0 || strcmp(policy, "never") == 0)
        return false;
    if (strcmp(policy, "always") == 0)
        return true;
    if (text_is_remote(context) || a->world->read(a->world->arg, file, &text, &why) != -ENOENT)
        return false;
    compose_warn(a->world, "%s:%u: %s does not exist, so %s is pulled and not built", build->file,
                 build->line, file, image);
    return true;
}

static bool same_image(const char *a, const char *b)
{
    SW_CLEANUP(sw_free_ptr) char *tagged_a = imageref_tagged(a);
    SW_CLEANUP(sw_free_ptr) char *tagged_b = imageref_tagged(b);

    return tagged_a != NULL && tagged_b != NULL && strcmp(tagged_a, tagged_b) == 0;
}

/* @n: how many of the @contexts are from the files. */
static bool has_context(const struct yn *contexts, size_t n, const char *image)
{
    for (size_t i = 0; i < n; i++) {
        if (same_image(contexts->items[i].key, image))
            return true;
    }
    return false;
}

/* Other services may run the built image, or name it in FROM. The context has the qualified name, so that
 * it does not replace a stage (stages_plan()).
 * @tags: the name under Compose -> the tag here. @own: that name of the service's own image. */
static void use_built_images(struct yn *service, const char *own, json_t *tags)
{
    struct yn *build = yn_get(service, "build");
    const size_t n_given = yn_count(yn_get(build, "additional_contexts"));
    const char *name;
    json_t *tag;

    json_object_foreach(tags, name, tag)
    {
        SW_CLEANUP(sw_free_ptr) char *qualified = imageref_qualified(name);
        SW_CLEANUP(sw_free_ptr) char *source = cli_printf("docker-image://%s", js_text(tag));
        struct yn *contexts;

        if (build == NULL && same_image(own, name))
            yn_set(service, "image", yn_string(js_text(tag), yn_get(service, "image")));
        if (build == NULL || same_image(own, name))
            continue;
        contexts = yn_ensure(build, "additional_contexts", YN_MAP);
        if (!has_context(contexts, n_given, name))
            yn_set(contexts, qualified, yn_string(source, build));
    }
}

/* The tag repeats the stack's name, because STACK-SERVICE alone is the same for a-b, c and a, b-c. */
static void name_built_images(const struct adapter *a)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    json_auto_t *tags = json_object();
    const char *separator = text_suffix(a->stack, "_") ? "" : "-"; /* "_-" is invalid */

    for (size_t i = 0; i < a->services->n; i++) {
        struct yn *service = a->services->items[i].value;
        struct yn *build = yn_get(service, "build");
        const char *image = yn_text(yn_get(service, "image"));
        SW_CLEANUP(sw_free_ptr) char *key = text_lower(a->services->items[i].key);
        SW_CLEANUP(sw_free_ptr)
        char *tag = cli_printf("%s%s%s:%s", a->stack, separator, key, a->stack);

        strv_take(&names, *image != '\0' ? cli_strdup(image) : cli_printf("%s-%s", a->stack, key));
        if (build == NULL || is_pulled(a, service, build)) {
            yn_del(service, "build");
            continue;
        }
        js_put(tags, names.v[i], tag);
        yn_del(build, "tags");
        yn_set(service, "image", yn_string(tag, build));
    }
    for (size_t i = 0; i < names.n; i++)
        use_built_images(a->services->items[i].value, names.v[i], tags);
}

int adapt_names(const struct adapter *a)
{
    if (rename_services(a) < 0)
        return a->err->code;
    name_built_images(a);
    return 0;
}
