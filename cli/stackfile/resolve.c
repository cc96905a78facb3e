/* SPDX-License-Identifier: Apache-2.0
 *
 * What is derived from one normalized stack file before it is merged with the others. */
#include "cli/base/text.h"
#include "cli/stackfile/stages.h"
#include "cli/yaml/unset.h"
#include "common/base/macro.h"

/* A variable of the client takes the place of an empty or missing value. */
static void put_env(struct yn *env, const char *name, const char *value,
                    const struct compose_world *w, const struct yn *at)
{
    const char *mine = w->getenv(w->arg, name);

    if (value == NULL || *value == '\0') {
        unset_read(w->unset, name, mine);
        unset_end_node(w->unset, at);
        value = mine != NULL ? mine : value;
    }
    yn_set(env, name, value != NULL ? yn_string(value, at) : yn_new(YN_NULL, at));
}

static int environment(struct yn *service, const char *dir, const struct compose_world *w,
                       struct sw_err *err)
{
    SW_CLEANUP(yn_free_ptr) struct yn *files = NULL;
    SW_CLEANUP(yn_free_ptr) struct yn *own = NULL;
    SW_CLEANUP(yn_free_ptr) struct yn *env = NULL;

    files = yn_copy(yn_get(service, "env_file")); /* stays, for whoever reads the merged file */
    own = yn_take(service, "environment");
    if (files == NULL && own == NULL)
        return 0;
    env = yn_new(YN_MAP, own != NULL ? own : files);
    for (size_t i = 0; files != NULL && i < files->n; i++) {
        const struct yn *f = files->items[i].value;
        SW_CLEANUP(sw_free_ptr) char *path = normalize_path(yn_text(f), dir);
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        SW_CLEANUP(strv_fini) struct strv vars = { 0 };
        struct unset_lookup bare = { { w->getenv, w->hint, w->arg }, w->unset, f };
        const struct env_source from = unset_env_source(&bare);
        struct sw_err why;

        if (w->read(w->arg, path, &text, &why) < 0 ||
            env_file_parse(&text, path, &from, &vars, &why) < 0)
            return yn_fail(f, err, "%s", why.msg);
        if (vars.n == 0)
            unset_use_empty_file(w->unset, path, f);
        for (size_t k = 0; k < vars.n; k++) {
            SW_CLEANUP(sw_free_ptr) char *name = NULL;
            const char *value = text_cut(vars.v[k], '=', &name);

            put_env(env, name, value, w, f);
            if (yn_get(own, name) == nullptr)
                unset_use_entry(w->unset, path, name, yn_text(yn_get(env, name)), f);
        }
    }
    for (size_t i = 0; own != NULL && i < own->n; i++) {
        const struct yn *v = own->items[i].value;

        put_env(env, own->items[i].key, v->kind == YN_NULL ? NULL : yn_text(v), w, v);
    }
    yn_sort_keys(env);
    yn_set(service, "environment", sw_steal(env));
    return 0;
}

/* An external object without a "name" is called by its key, without the stack's prefix. */
static void name_external_objects(const struct yn *section)
{
    for (size_t i = 0; section != NULL && i < section->n; i++) {
        struct yn *o = section->items[i].value;

        if (yn_is_true(yn_get(o, "external")) && yn_get(o, "name") == NULL)
            yn_set(o, "name", yn_string(section->items[i].key, o));
    }
}

int resolve_stack_file(struct yn *root, const char *dir, const struct compose_world *w,
                       struct sw_err *err)
{
    static const char *const sections[] = { "networks", "volumes", "secrets", "configs" };
    const struct yn *services = yn_get(root, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        struct yn *service = services->items[i].value;

        if (yn_is(yn_get(service, "deploy"), YN_NULL))
            yn_del(service, "deploy");
        yn_sort_keys(yn_get(service, "networks"));
        if (environment(service, dir, w, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++)
        name_external_objects(yn_get(root, sections[i]));
    return 0;
}
