/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stackfile/compose.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/schema/merge.h"
#include "cli/stackfile/dependencies.h"
#include "cli/stackfile/printed.h"
#include "cli/stackfile/stages.h"
#include "cli/yaml/interp.h"
#include "cli/yaml/unset.h"
#include "cli/yaml/yaml.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/rules/shown_text.h"

char *compose_scope(const char *stack, const char *name)
{
    return cli_printf("%s_%s", stack, name);
}

int compose_stack_name(const char *s, struct sw_err *err)
{
    size_t n = strlen(s);

    if (n == 0 || strspn(s, " \t'\"") == n)
        return sw_err_set(err, SW_E_INVALID, "invalid stack name: \"%s\"", s);
    for (size_t i = 0; i < n; i++) {
        if (!isalnum((unsigned char)s[i]) && s[i] != '-' && s[i] != '_')
            return sw_err_set(
                err, SW_E_INVALID,
                "invalid stack name: \"%s\": only letters, digits, '-' and '_' are allowed", s);
    }
    return 0;
}

/* Options docker knows of but a cluster has no use for. */
static int sort_out(struct compose *c, const struct yn *root, struct sw_err *err)
{
    const struct yn *services = yn_get(root, "services");
    SW_CLEANUP(strv_fini) struct strv bad = { 0 };
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    for (size_t i = 0; yn_is(services, YN_MAP) && i < services->n; i++) {
        for (const struct schema *m = schema_service; m->key != NULL; m++) {
            const struct yn *v = yn_get(services->items[i].value, m->key);

            if (v == NULL)
                continue;
            if (m->stack.forbidden != NULL)
                strv_take(&bad, cli_printf("%s: %s (%s:%u)", m->key, m->stack.forbidden, v->file,
                                           v->line));
            if ((m->stack.flags & STACK_IGNORED) != 0)
                sw_strs_insert(&c->unsupported, m->key);
            if (m->stack.deprecated != NULL) {
                SW_CLEANUP(sw_free_ptr)
                char *line = cli_printf("%s: %s", m->key, m->stack.deprecated);

                sw_strs_insert(&c->deprecated, line);
            }
        }
    }
    if (bad.n == 0)
        return 0;
    strv_sort(&bad);
    text = strv_join(&bad, "\n\n");
    return sw_err_set(err, SW_E_INVALID, "Compose file contains unsupported options:\n\n%s", text);
}

static int check_version(const struct yn *root, struct sw_err *err)
{
    const struct yn *v = yn_get(root, "version");

    if (v == NULL || strcmp(yn_text(v), "3") == 0 || text_prefix(yn_text(v), "3."))
        return 0;
    return yn_fail(v, err, "unsupported Compose file version: %s", yn_text(v));
}

static int interpolate_file(struct yn *root, struct interp *x, struct sw_err *err)
{
    static const char *const sections[] = { "services", "volumes", "networks", "secrets",
                                            "configs" };

    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++) {
        struct yn *s = yn_get(root, sections[i]);

        if (s != NULL && interp_tree(s, sections[i], x, err) < 0)
            return err->code;
    }
    return 0;
}

/* Unlike Docker Compose, "docker stack" reads only the first document of a file. */
static int parse_first_document(const struct compose_source *src, const struct compose_world *w,
                                struct yn **out, struct sw_err *err)
{
    SW_CLEANUP(yn_free_ptr) struct yn *documents = NULL;

    if (sw_text_clean(src->text, err) < 0)
        return sw_err_wrap(err, "%s", src->name);
    if (yaml_parse(src->name, sw_buf_str(src->text), src->text->len, &documents, err) < 0)
        return err->code;
    if (documents->n > 1 && w->hint != NULL) {
        SW_CLEANUP(sw_free_ptr)
        char *text = cli_printf(
            "%s:%u: a stack file has one YAML document; the rest is ignored. " STACK_USE_CONFIG,
            src->name, documents->items[1].value->line);

        w->hint(w->arg, text);
    }
    *out = sw_steal(documents->items[0].value);
    return 0;
}

/* @x: NULL to leave variables unsubstituted. */
static int load_one(struct compose *c, const struct compose_source *src, struct interp *x,
                    const struct compose_world *w, struct sw_err *err)
{
    const struct normalizer normalizer = { STACK_FILE, src->dir, w, err };
    SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;

    if (parse_first_document(src, w, &root, err) < 0)
        return err->code;
    if (root->kind != YN_MAP) {
        root->file = src->name;
        root->line = SW_MAX(root->line, 1u);
        return yn_fail(root, err, "top-level object must be a mapping%s",
                       root->kind == YN_NULL ? ", but the file is empty" : "");
    }
    yn_stamp(root, "");
    if (check_version(root, err) < 0 || (x != NULL && interpolate_file(root, x, err) < 0))
        return err->code;
    if (yn_get(root, "include") != NULL)
        return yn_fail(yn_get(root, "include"), err,
                       "include is not supported in stack files. " STACK_USE_CONFIG);
    printed_adapt(root, &c->unsupported);
    if (sort_out(c, root, err) < 0 || validate_stack_file(root, err) < 0 ||
        normalize(&normalizer, &root, &schema_root) < 0 ||
        resolve_stack_file(root, src->dir, w, err) < 0)
        return err->code;
    compose_dependencies_prepare_merge(c->root, root);
    merge(&c->root, root, &schema_root, STACK_FILE);
    return 0;
}

int compose_load(struct compose *out, const struct compose_source *sources, size_t n,
                 bool interpolate, const struct compose_world *world, struct sw_err *err)
{
    struct interp x = {
        .lookup = world->getenv, .arg = world->arg, .warn = world->hint, .table = world->unset
    };
    int r = 0;

    *out = (struct compose){ 0 };
    for (size_t i = 0; r == 0 && i < n; i++)
        r = load_one(out, &sources[i], interpolate ? &x : NULL, world, err);
    strv_fini(&x.unset);
    if (r < 0) {
        compose_fini(out);
        return r;
    }
    unset_use_tree(world->unset, out->root);
    if (out->root == NULL)
        return sw_err_set(err, SW_E_INVALID, "no compose file was given");
    return 0;
}

void compose_fini(struct compose *c)
{
    yn_free(c->root);
    strv_fini(&c->unsupported);
    strv_fini(&c->deprecated);
    strv_fini(&c->refusals);
    *c = (struct compose){ 0 };
}

void compose_warn(const struct compose_world *world, const char *fmt, ...)
{
    char text[2048];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    sw_shown_text(text, sizeof(text));
    if (world->warn != NULL)
        world->warn(world->arg, text);
}

bool compose_has_name_alias(const struct yn *attachment)
{
    const struct yn *given = yn_get(attachment, "use_service_name_alias");

    return given == nullptr || yn_is_true(given);
}
