/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stackfile/dependencies.h"

#include <string.h>

#include "common/rules/service/depends_on.h"

#define CONDITION "TaskTemplate.RestartPolicy.Condition"

struct conversion {
    const struct yn *services; /* the section of the file */
    const char *stack;
    json_t *wanted;
    json_t *specs; /* name in the cluster -> specification */
    json_t *keys;  /* name in the cluster -> key in the file */
    const struct compose_world *world;
};

static struct yn *mapping_of(const struct yn *list)
{
    struct yn *map = yn_new(YN_MAP, list);

    for (size_t i = 0; i < list->n; i++)
        yn_set(map, yn_text(list->items[i].value), yn_new(YN_MAP, list->items[i].value));
    return map;
}

static void list_to_mapping(struct yn *service)
{
    if (yn_is(yn_get(service, "depends_on"), YN_SEQ))
        yn_set(service, "depends_on", mapping_of(yn_get(service, "depends_on")));
}

void compose_dependencies_prepare_merge(struct yn *base, struct yn *over)
{
    const struct yn *services = yn_get(over, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        struct yn *a = yn_get(yn_get(base, "services"), services->items[i].key);
        struct yn *b = services->items[i].value;

        if (yn_is(yn_get(a, "depends_on"), YN_MAP))
            list_to_mapping(b);
        else if (yn_is(yn_get(b, "depends_on"), YN_MAP))
            list_to_mapping(a);
    }
}

static int parse_label(const json_t *spec, struct sw_dependencies *out, struct sw_label_err *e)
{
    const json_t *value = json_object_get(js_get(spec, "Labels"), SW_LABEL_DEPENDS_ON);
    const struct sw_label label = { SW_LABEL_DEPENDS_ON, js_text(value) };
    const struct sw_labels labels =
        sw_labels_of_array(js_str(spec, "Name"), SW_SERVICE_REPLICATED, &label, value != NULL);

    return sw_dependencies_parse(&labels, out, e);
}

void compose_dependency_names(const json_t *spec, struct strv *out)
{
    struct sw_dependencies all;
    struct sw_label_err ignored;

    (void)parse_label(spec, &all, &ignored);
    for (size_t i = 0; i < all.n; i++)
        strv_add(out, all.v[i].service);
}

json_t *compose_awaited(const json_t *services)
{
    json_t *awaited = json_object();

    for (size_t k = 0; k < json_array_size(services); k++) {
        struct sw_dependencies all;
        struct sw_label_err ignored;

        (void)parse_label(json_array_get(services, k), &all, &ignored);
        for (const struct sw_dependency *d = all.v; d < all.v + all.n; d++) {
            if (!json_is_true(json_object_get(awaited, d->service)))
                json_object_set_new(
                    awaited, d->service,
                    json_boolean(d->condition == SW_CONDITION_COMPLETED && !d->optional));
        }
    }
    return awaited;
}

/* ---- the label ------------------------------------------------------------------------------- */

/* In a compose project such a service runs once. By default a swarm would restart it forever, and
 * pause its update or rollback because the new task has ended early. */
static void run_once_by_default(json_t *spec)
{
    static const char *const configs[] = { "UpdateConfig", "RollbackConfig" };
    bool job = js_get(spec, "Mode.ReplicatedJob") != NULL || js_get(spec, "Mode.GlobalJob") != NULL;

    if (spec == NULL || job)
        return;
    if (*js_str(spec, CONDITION) == '\0')
        js_set_str(spec, CONDITION, "on-failure");
    for (size_t i = 0; i < 2; i++) {
        if (js_get(spec, configs[i]) == NULL)
            js_set(spec, configs[i], json_pack("{s:i}", "Parallelism", 1));
        if (*js_str(js_get(spec, configs[i]), "FailureAction") == '\0')
            js_set_str(js_get(spec, configs[i]), "FailureAction", "continue");
    }
}

static void warn_ignored(const struct conversion *x, const struct sw_err *why)
{
    compose_warn(x->world, "%s; the dependency is ignored", why->msg);
}

/* The label of @spec is unchanged on failure. */
static int append_to_label(json_t *spec, const char *name, enum sw_condition condition,
                           bool optional, struct sw_label_err *e)
{
    const char *old = js_text(json_object_get(js_get(spec, "Labels"), SW_LABEL_DEPENDS_ON));
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("%s%s%s:%s%s", old, *old != '\0' ? "," : "", name,
                             sw_condition_name(condition), optional ? ":optional" : "");
    const struct sw_label label = { SW_LABEL_DEPENDS_ON, text };
    const struct sw_labels alone =
        sw_labels_of_array(js_str(spec, "Name"), SW_SERVICE_REPLICATED, &label, 1);

    if (sw_setting_check(&alone, label, e) < 0)
        return e->err.code;
    js_put(js_obj(spec, "Labels"), SW_LABEL_DEPENDS_ON, text);
    return 0;
}

static int add_entry(struct conversion *x, json_t *spec, const struct yn_item *entry,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = compose_scope(x->stack, entry->key);
    const char *dependent = js_str(spec, "Name");
    const struct yn *required = yn_get(entry->value, "required");
    bool optional = required != NULL && !yn_is_true(required);
    enum sw_condition condition = SW_CONDITION_STARTED;
    json_t *restart_with = js_obj(x->wanted, "restart_with");
    struct sw_label_err e;

    if (yn_get(x->services, entry->key) == NULL && !optional)
        return yn_fail(entry->value, err,
                       "depends on undefined service \"%s\" (for a service outside these files, "
                       "use the label " SW_LABEL_DEPENDS_ON ")",
                       entry->key);
    (void)sw_condition_parse(yn_text(yn_get(entry->value, "condition")), &condition);
    if (append_to_label(spec, name, condition, optional, &e) < 0)
        return yn_fail(entry->value, err, "%s", e.err.msg);
    if (condition == SW_CONDITION_COMPLETED)
        run_once_by_default(json_object_get(x->specs, name));
    if (!yn_is_true(yn_get(entry->value, "restart")))
        return 0;
    if (json_object_get(restart_with, dependent) == NULL)
        json_object_set_new(restart_with, dependent, json_array());
    js_append_str(json_object_get(restart_with, dependent), name);
    return 0;
}

/* Docker accepts any entry in a stack file, so the rules are those of compose files. */
static void set_label(struct conversion *x, const struct yn *service, json_t *spec)
{
    struct sw_err why;
    const struct normalizer as_compose = { COMPOSE_FILE, "/", x->world, &why };
    const struct schema row = schema_item(schema_member(&schema_root, "services", COMPOSE_FILE));
    const struct schema entry = schema_item(schema_member(&row, "depends_on", COMPOSE_FILE));
    const struct yn *given = yn_get(service, "depends_on");
    SW_CLEANUP(yn_free_ptr) struct yn *entries = NULL;

    if (given == NULL || given->tag == YN_RESET)
        return;
    entries = given->kind == YN_SEQ ? mapping_of(given) : yn_copy(given);
    yn_sort_keys(entries);
    for (size_t i = 0; i < entries->n; i++) {
        struct yn_item *item = &entries->items[i];

        if (item->value->tag == YN_RESET)
            continue;
        if ((item->value->kind != YN_NULL && normalize(&as_compose, &item->value, &entry) < 0) ||
            add_entry(x, spec, item, &why) < 0)
            warn_ignored(x, &why);
    }
}

/* ---- the order ------------------------------------------------------------------------------- */

#define DEPTH_MAX 1000

/* @path: the keys of the services that are being visited; the last one depends on @key. */
static void warn_of_cycle(struct conversion *x, const struct strv *path, const char *key)
{
    const struct yn *last = yn_get(x->services, path->v[path->n - 1]);
    const struct yn *at = yn_get(last, "depends_on");
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err why;

    if (at == NULL)
        at = yn_get(yn_at(last, "deploy.labels"), SW_LABEL_DEPENDS_ON);
    for (size_t i = sw_strs_index(path, key); i < path->n; i++)
        sw_buf_printf(&text, "%s -> ", path->v[i]);
    if (path->n == DEPTH_MAX)
        (void)yn_fail(at, &why, "a chain of more than %d dependencies", DEPTH_MAX);
    else
        (void)yn_fail(at, &why, "dependency cycle: %s%s", sw_buf_str(&text), key);
    warn_ignored(x, &why);
}

/* Not inlined, because its array would be on the stack at each level of visit(). */
__attribute__((noinline)) static void remove_from_label(json_t *spec, const char *name)
{
    struct sw_dependencies all;
    struct sw_label_err ignored;

    (void)parse_label(spec, &all, &ignored);
    json_object_del(js_get(spec, "Labels"), SW_LABEL_DEPENDS_ON);
    for (const struct sw_dependency *d = all.v; d < all.v + all.n; d++) {
        if (strcmp(d->service, name) != 0)
            (void)append_to_label(spec, d->service, d->condition, d->optional, &ignored);
    }
}

/* Moves the service @name from x->specs to the end of @ordered, after its dependencies.
 * Return: false if the last service of @path cannot depend on it. */
static bool visit(struct conversion *x, const char *name, struct sw_strs *path, json_t *ordered)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs dependencies = { 0 };
    const char *key = js_text(json_object_get(x->keys, name));
    json_t *spec = json_object_get(x->specs, name);

    if (spec == NULL)
        return true;
    if (path->n > 0 && (sw_strs_has(path, key) || path->n == DEPTH_MAX)) {
        warn_of_cycle(x, path, key);
        return false;
    }
    sw_strs_add(path, key);
    compose_dependency_names(spec, &dependencies);
    for (size_t i = 0; i < dependencies.n; i++) {
        if (!visit(x, dependencies.v[i], path, ordered))
            remove_from_label(spec, dependencies.v[i]);
    }
    sw_strs_remove(path, path->n - 1);
    json_array_append(ordered, spec);
    json_object_del(x->specs, name);
    return true;
}

void compose_dependencies(const struct compose *c, const char *stack,
                          const struct compose_world *world, json_t *wanted)
{
    const json_t *list = js_get(wanted, "services"); /* in the order of the file */
    json_auto_t *specs = json_object();
    json_auto_t *keys = json_object();
    json_auto_t *ordered = json_array();
    struct conversion x = { yn_get(c->root, "services"), stack, wanted, specs, keys, world };
    SW_CLEANUP(strv_fini) struct strv path = { 0 };
    json_t *spec;
    size_t i;

    json_array_foreach(list, i, spec)
    {
        json_object_set(specs, js_str(spec, "Name"), spec);
        js_put(keys, js_str(spec, "Name"), x.services->items[i].key);
    }
    json_array_foreach(list, i, spec) set_label(&x, x.services->items[i].value, spec);
    json_array_foreach(list, i, spec) visit(&x, js_str(spec, "Name"), &path, ordered);
    json_object_set(wanted, "services", ordered);
}
