/* SPDX-License-Identifier: Apache-2.0
 * resolve.c - completes the merged files (profiles, env files, defaults, object names, implied
 * dependencies) and checks their references. */
#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/composefile/project_priv.h"
#include "cli/spec/ports.h"
#include "cli/yaml/unset.h"
#include "common/base/macro.h"

struct resolver {
    const struct project_options *o;
    struct yn *root, *services;
    struct yn *used; /* the top-level objects that active services use */
    json_t *inactive;
    struct sw_err *err;
};

static bool is_required(const struct yn *n)
{
    return yn_get(n, "required") == NULL || yn_is_true(yn_get(n, "required"));
}

/* ---- profiles -------------------------------------------------------------------------------- */

static void add_writable_sources(const struct yn *mounts, struct strv *out)
{
    for (size_t i = 0; out != NULL && i < yn_count(mounts); i++) {
        const struct yn *m = mounts->items[i].value;

        if (strcmp(yn_text(yn_get(m, "type")), "bind") == 0 && !yn_is_true(yn_get(m, "read_only")))
            strv_add(out, yn_text(yn_get(m, "source")));
    }
}

static int apply_profiles(struct resolver *s)
{
    json_auto_t *active = js_strings(&s->o->profiles);

    for (size_t i = 0; i < s->o->services.n; i++) {
        const struct yn *service = yn_get(s->services, s->o->services.v[i]);
        json_auto_t *own = yn_strings(yn_get(service, "profiles"));

        if (service == NULL)
            return sw_err_set(s->err, SW_E_INVALID, "no such service: %s", s->o->services.v[i]);
        json_array_extend(active, own);
    }
    for (size_t i = s->services->n; i-- > 0;) {
        const struct yn *own = yn_get(s->services->items[i].value, "profiles");
        bool on = yn_count(own) == 0 || js_array_has(active, "*");

        for (size_t k = 0; k < yn_count(own); k++)
            on = on || js_array_has(active, yn_text(own->items[k].value));
        if (on)
            continue;
        unset_use_tree(s->o->world->unset, own);
        add_writable_sources(yn_get(s->services->items[i].value, "volumes"),
                             s->o->inactive_writable);
        if (s->o->inactive != NULL)
            strv_add(s->o->inactive, s->services->items[i].key);
        json_object_set_new(s->inactive, s->services->items[i].key, yn_strings(own));
        yn_del(s->services, s->services->items[i].key);
    }
    return 0;
}

/* ---- variables and labels -------------------------------------------------------------------- */

void resolve_variables(struct yn *pairs, const struct compose_world *w)
{
    for (size_t i = 0; i < yn_count(pairs); i++) {
        struct yn_item *item = &pairs->items[i];
        const char *value;

        if (item->value->kind != YN_NULL)
            continue;
        value = w->getenv(w->arg, item->key);
        unset_read(w->unset, item->key, value);
        if (value != NULL) {
            yn_replace(&item->value, yn_string(value, item->value));
            unset_insert(w->unset, item->key, value, false);
        }
        unset_end_node(w->unset, item->value);
    }
}

/* In a service's env files, its own "environment" supplies the variables that the project lacks. */
struct service_scope {
    const struct compose_world *project;
    const struct yn *variables;
};

static const char *scope_getenv(void *arg, const char *name)
{
    const struct service_scope *scope = arg;
    const char *value = scope->project->getenv(scope->project->arg, name);
    const struct yn *own = yn_get(scope->variables, name);

    return value == NULL && yn_is(own, YN_STRING) ? own->text : value;
}

static int scope_read(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    const struct compose_world *project = ((const struct service_scope *)arg)->project;

    return project->read(project->arg, path, out, err);
}

static const char *path_of(const struct yn *file)
{
    return yn_text(file->kind == YN_MAP ? yn_get(file, "path") : file);
}

static int read_pairs(const struct compose_world *w, const struct yn *file, struct strv *out,
                      struct sw_err *err)
{
    struct unset_lookup bare = { { w->getenv, NULL, w->arg }, w->unset, file };
    const struct env_source from = unset_env_source(&bare);
    const char *path = path_of(file);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r;

    if (yn_get(file, "format") == NULL)
        return project_dotenv(w, path, is_required(file), out, err);
    r = w->read(w->arg, path, &text, err);
    if (r == -ENOENT && !is_required(file))
        return 0;
    return r < 0 ? r : env_file_parse(&text, path, &from, out, err);
}

/* The file i of @files has given the @pairs from @ends[i] to @ends[i + 1]. @own: the service's "environment". */
static void use_entries(json_t *table, const struct yn *files, const struct strv *pairs,
                        const size_t *ends, const struct yn *own)
{
    json_auto_t *last = json_object(); /* name -> the value that takes effect */

    for (size_t i = yn_count(files); i-- > 0;) {
        const struct yn *file = files->items[i].value;

        if (ends[i] == ends[i + 1])
            unset_use_empty_file(table, path_of(file), file);
        for (size_t k = ends[i + 1]; k-- > ends[i];) {
            SW_CLEANUP(sw_free_ptr) char *name = nullptr;
            const char *value = text_cut(pairs->v[k], '=', &name);
            const json_t *later = json_object_get(last, name);

            /* An empty entry of a later file takes the value of this one away. */
            if (yn_get(own, name) == nullptr && *js_text(later) == '\0')
                unset_use_entry(table, path_of(file), name, later == nullptr ? value : "", file);
            if (later == nullptr)
                js_put(last, name, value);
        }
    }
}

/* Adds the pairs of the files under the key @from to the mapping @into. The service's own values
 * take precedence, then those of the last file. */
static int read_pair_files(struct resolver *s, struct yn *service, const char *from,
                           const char *into)
{
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_take(service, from);
    SW_CLEANUP(strv_fini) struct strv pairs = { 0 };
    struct service_scope scope = { s->o->world, yn_get(service, into) };
    const struct compose_world world = {
        .getenv = scope_getenv, .read = scope_read, .arg = &scope, .unset = s->o->world->unset
    };
    SW_CLEANUP(sw_free_ptr) size_t *ends = cli_alloc((yn_count(files) + 1) * sizeof(*ends));
    struct sw_err why;

    unset_use_tree(world.unset, files);
    for (size_t i = 0; i < yn_count(files); i++) {
        if (read_pairs(&world, files->items[i].value, &pairs, &why) < 0)
            return yn_fail(files->items[i].value, s->err, "%s", why.msg);
        ends[i + 1] = pairs.n;
    }
    if (world.unset != nullptr && strcmp(from, "env_file") == 0)
        use_entries(world.unset, files, &pairs, ends, scope.variables);
    for (size_t i = pairs.n; i-- > 0;) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *value = text_cut(pairs.v[i], '=', &name);

        if (yn_get(yn_ensure(service, into, YN_MAP), name) != NULL)
            continue;
        yn_set(yn_ensure(service, into, YN_MAP), name, yn_string(value, files));
        unset_use_pair(world.unset, pairs.v[i]);
    }
    return 0;
}

/* ---- networks, volumes, secrets, configs ----------------------------------------------------- */

static int use_object(struct resolver *s, const char *section, const char *key, const struct yn *at)
{
    struct yn *object = yn_get(yn_get(s->root, section), key);
    SW_CLEANUP(sw_free_ptr) char *scoped = cli_printf("%s_%s", s->o->name, key);
    bool external = yn_is_true(yn_get(object, "external"));
    bool is_file = strcmp(section, "secrets") == 0 || strcmp(section, "configs") == 0;
    int sources = (yn_get(object, "file") != NULL) + (yn_get(object, "content") != NULL) +
                  (yn_get(object, "environment") != NULL);
    const struct compose_world *w = s->o->world;
    const char *variable = yn_text(yn_get(object, "environment"));
    const char *value = *variable != '\0' ? w->getenv(w->arg, variable) : NULL;

    if (object == NULL)
        return yn_fail(at, s->err, "undefined %.*s \"%s\"", (int)strlen(section) - 1, section, key);
    if (is_file && sources != 1 && !external && yn_get(object, "driver") == NULL)
        return yn_fail(object, s->err, "needs exactly one of file, content and environment");
    unset_use_tree(w->unset, object);
    if (*variable != '\0')
        unset_use_variable(w->unset, variable, value, object->file, object->line);
    if (value != NULL) {
        SW_CLEANUP(sw_free_ptr) char *pair = cli_printf("%s=%s", variable, value);

        unset_use_pair(w->unset, pair);
    }
    if (*yn_text(yn_get(object, "name")) == '\0')
        yn_set(object, "name", yn_string(external ? key : scoped, object));
    yn_set(yn_ensure(s->used, section, YN_MAP), key, yn_copy(object));
    return 0;
}

static int use_sources(struct resolver *s, const struct yn *list, const char *section)
{
    for (size_t i = 0; i < yn_count(list); i++) {
        const struct yn *item = list->items[i].value;
        const char *source = yn_text(yn_get(item, "source"));
        const char *type = yn_text(yn_get(item, "type"));

        if (*source != '\0' && strcmp(type, "bind") != 0 && strcmp(type, "image") != 0 &&
            use_object(s, section, source, item) < 0)
            return s->err->code;
    }
    return 0;
}

static int use_networks(struct resolver *s, struct yn *service)
{
    const struct yn *mode = yn_get(service, "network_mode");
    struct yn *networks = yn_ensure(service, "networks", YN_MAP);

    if (*yn_text(mode) != '\0')
        return networks->n > 0
                   ? yn_fail(mode, s->err, "network_mode and networks are mutually exclusive")
                   : 0;
    if (networks->n == 0)
        yn_set(networks, "default", yn_new(YN_NULL, service));
    for (size_t i = 0; i < networks->n; i++) {
        if (use_object(s, "networks", networks->items[i].key, networks->items[i].value) < 0)
            return s->err->code;
    }
    return 0;
}

/* ---- dependencies ---------------------------------------------------------------------------- */

/* Adds a dependency unless it is declared. @text: "service" or "service:suffix". */
static void add_dependency(struct yn *service, const char *text, const struct yn *at, bool restart)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(text, strcspn(text, ":"));
    struct yn *all = yn_ensure(service, "depends_on", YN_MAP);

    if (yn_get(all, name) != NULL)
        return;
    yn_set(all, name, yn_new(YN_MAP, at));
    yn_set(yn_get(all, name), "restart", yn_bool(restart, at));
}

static void add_implied_dependencies(struct yn *service)
{
    static const char *const shared[] = { "network_mode", "ipc", "pid" };
    const struct yn *links = yn_get(service, "links");
    const struct yn *volumes = yn_get(service, "volumes_from");

    for (size_t i = 0; i < yn_count(links); i++)
        add_dependency(service, yn_text(links->items[i].value), links->items[i].value, true);
    for (size_t i = 0; i < SW_ARRAY_LEN(shared); i++) {
        const struct yn *mode = yn_get(service, shared[i]);

        if (text_prefix(yn_text(mode), "service:"))
            add_dependency(service, yn_text(mode) + strlen("service:"), mode, true);
    }
    for (size_t i = 0; i < yn_count(volumes); i++) {
        const struct yn *from = volumes->items[i].value;

        if (!text_prefix(yn_text(from), "container:"))
            add_dependency(service, yn_text(from), from, false);
    }
}

/* Depth-first search for undefined services and cycles. @chain: the dependencies that led to @name.
 * @checked: the services that are known not to be part of a cycle. */
static int check_dependencies(struct resolver *s, const char *name, struct strv *chain,
                              json_t *checked)
{
    struct yn *dependencies = yn_get(yn_get(s->services, name), "depends_on");
    bool in_cycle = strv_has(chain, name);

    if (json_object_get(checked, name) != NULL)
        return 0;
    strv_add(chain, name);
    if (in_cycle) {
        SW_CLEANUP(sw_free_ptr) char *cycle = strv_join(chain, " -> ");

        return yn_fail(dependencies, s->err, "dependency cycle detected: %s", cycle);
    }
    for (size_t i = yn_count(dependencies); i-- > 0;) {
        const char *other = dependencies->items[i].key;
        bool exists = yn_get(s->services, other) != NULL;

        if (!exists && is_required(dependencies->items[i].value))
            return yn_fail(dependencies->items[i].value, s->err,
                           json_object_get(s->inactive, other) != NULL
                               ? "service \"%s\" is not in an active profile"
                               : "undefined service \"%s\"",
                           other);
        if (!exists)
            yn_del(dependencies, other);
        else if (check_dependencies(s, other, chain, checked) < 0)
            return s->err->code;
    }
    strv_remove(chain, chain->n - 1);
    json_object_set_new(checked, name, json_true());
    return 0;
}

/* ---- a service ------------------------------------------------------------------------------- */

/* A request that names no devices is for all of them. */
static void set_device_counts(const struct yn *requests)
{
    for (size_t i = 0; i < yn_count(requests); i++) {
        struct yn *request = requests->items[i].value;

        if (yn_get(request, "count") == NULL && yn_get(request, "device_ids") == NULL)
            yn_set(request, "count", yn_int(-1, request));
    }
}

static void set_defaults(struct yn *service)
{
    struct yn *build = yn_get(service, "build");
    struct yn *args = yn_get(build, "args");
    const struct yn *secrets = yn_get(service, "secrets");

    set_device_counts(yn_get(service, "gpus"));
    set_device_counts(yn_at(service, "deploy.resources.reservations.devices"));
    if (build != NULL && yn_get(build, "dockerfile") == NULL &&
        yn_get(build, "dockerfile_inline") == NULL)
        yn_set(build, "dockerfile", yn_string("Dockerfile", build));
    for (size_t i = yn_count(args); i-- > 0;) {
        if (args->items[i].value->kind == YN_NULL)
            yn_del(args, args->items[i].key);
    }
    for (size_t i = 0; i < yn_count(secrets); i++) {
        struct yn *secret = secrets->items[i].value;
        SW_CLEANUP(sw_free_ptr)
        char *target = cli_printf("/run/secrets/%s", yn_text(yn_get(secret, "source")));

        if (yn_get(secret, "target") == NULL)
            yn_set(secret, "target", yn_string(target, secret));
    }
}

static int check_values(const struct yn *service, struct sw_err *err)
{
    const struct yn *scale =
        yn_at(service, yn_get(service, "scale") != NULL ? "scale" : "deploy.replicas");
    const struct yn *restart = yn_get(service, "restart");
    const struct yn *expose = yn_get(service, "expose");
    const char *policy = yn_text(restart);
    json_auto_t *scratch = json_object();
    struct sw_err why;

    if (*yn_text(yn_get(service, "image")) == '\0' && yn_get(service, "build") == NULL)
        return yn_fail(service, err, "has neither an image nor a build context specified");
    if (yn_at(service, "build.dockerfile") != NULL &&
        yn_at(service, "build.dockerfile_inline") != NULL)
        return yn_fail(yn_get(service, "build"), err,
                       "dockerfile and dockerfile_inline are mutually exclusive");
    if (yn_number(scale) < 0)
        return yn_fail(scale, err, "must not be negative");
    if (*policy != '\0' && strcmp(policy, "no") != 0 && strcmp(policy, "always") != 0 &&
        strcmp(policy, "unless-stopped") != 0 && !text_prefix(policy, "on-failure"))
        return yn_fail(restart, err, "\"%s\" is not one of no, always, on-failure, unless-stopped",
                       policy);
    for (size_t i = 0; i < yn_count(expose); i++) {
        if (ports_expose(yn_text(expose->items[i].value), scratch, &why) < 0)
            return yn_fail(expose->items[i].value, err, "%s", why.msg);
    }
    return 0;
}

/* Every container starts with the umask 022. */
static int check_umask(struct yn *service, struct sw_err *err)
{
    SW_CLEANUP(yn_free_ptr) struct yn *mask = yn_take(service, "umask");

    if (mask != nullptr && strcmp(yn_text(mask), "022") != 0)
        return yn_fail(mask, err, "only 022 is supported; to get another one, " SCHEMA_SET_UMASK);
    return 0;
}

static int resolve_service(struct resolver *s, struct yn *service)
{
    if (s->o->for_stack)
        yn_del(service, "expose");
    unset_use_tree(s->o->world->unset,
                   yn_at(service, "build.args")); /* the unset ones are dropped */
    set_defaults(service);
    add_implied_dependencies(service);
    if (check_values(service, s->err) < 0 || check_umask(service, s->err) < 0 ||
        read_pair_files(s, service, "env_file", "environment") < 0 ||
        read_pair_files(s, service, "label_file", "labels") < 0 || use_networks(s, service) < 0 ||
        use_sources(s, yn_get(service, "volumes"), "volumes") < 0 ||
        use_sources(s, yn_get(service, "configs"), "configs") < 0 ||
        use_sources(s, yn_get(service, "secrets"), "secrets") < 0)
        return s->err->code;
    return use_sources(s, yn_at(service, "build.secrets"), "secrets");
}

static void note_exposed(const struct project_options *o, const char *key, const struct yn *expose)
{
    SW_CLEANUP(strv_fini) struct strv items = { 0 };
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;

    for (size_t i = 0; o->exposed != nullptr && i < yn_count(expose); i++)
        strv_add(&items, yn_text(expose->items[i].value));
    text = strv_join(&items, ",");
    if (items.n > 0)
        json_object_set_new(o->exposed, key, json_string(text));
}

int resolve_project(struct yn *root, const struct project_options *o, json_t *inactive,
                    struct sw_err *err)
{
    static const char *const sections[] = { "networks", "volumes", "secrets", "configs" };
    SW_CLEANUP(yn_free_ptr) struct yn *used = yn_new(YN_MAP, root);
    struct resolver s = { o, root, yn_ensure(root, "services", YN_MAP), used, inactive, err };
    SW_CLEANUP(strv_fini) struct strv chain = { 0 };
    json_auto_t *checked = json_object();

    yn_del(root, "version");
    yn_set(root, "name", yn_string(o->name, root));
    (void)yn_ensure(yn_ensure(root, "networks", YN_MAP), "default", YN_MAP);
    if (apply_profiles(&s) < 0)
        return err->code;
    for (size_t i = 0; i < s.services->n; i++) {
        note_exposed(o, s.services->items[i].key, yn_get(s.services->items[i].value, "expose"));
        if (resolve_service(&s, s.services->items[i].value) < 0)
            return err->code;
    }
    for (size_t i = 0; i < s.services->n; i++) {
        if (check_dependencies(&s, s.services->items[i].key, &chain, checked) < 0)
            return err->code;
    }
    unset_use_tree(o->world->unset, s.services);
    if (o->for_stack)
        yn_set(used, "secrets", yn_copy(yn_ensure(root, "secrets", YN_MAP)));
    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++)
        yn_set(root, sections[i], yn_copy(yn_ensure(used, sections[i], YN_MAP)));
    return 0;
}
