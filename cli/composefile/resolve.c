/* SPDX-License-Identifier: Apache-2.0
 * settle.c - what follows from the merged files, and whether it fits together. */
#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/composefile/project_priv.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"

struct settling {
    const struct project_options *o;
    struct yn *root, *services;
    struct yn *used; /* sections of the root with only what services use */
    json_t *dormant;
    struct sw_err *err;
};

static size_t count(const struct yn *n)
{
    return n != NULL ? n->n : 0;
}

static struct yn *part(struct yn *map, const char *key)
{
    if (yn_get(map, key) == NULL)
        yn_set(map, key, yn_new(YN_MAP, map));
    return yn_get(map, key);
}

static bool is_required(const struct yn *n)
{
    return yn_get(n, "required") == NULL || yn_is_true(yn_get(n, "required"));
}

/* ---- profiles -------------------------------------------------------------------------------- */

static int choose(struct settling *s)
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
        bool on = count(own) == 0 || js_array_has(active, "*");

        for (size_t k = 0; k < count(own); k++)
            on = on || js_array_has(active, yn_text(own->items[k].value));
        if (on)
            continue;
        json_object_set_new(s->dormant, s->services->items[i].key, yn_strings(own));
        yn_del(s->services, s->services->items[i].key);
    }
    return 0;
}

/* ---- variables and labels -------------------------------------------------------------------- */

void resolve_variables(struct yn *pairs, const struct compose_world *w)
{
    for (size_t i = 0; i < count(pairs); i++) {
        struct yn_item *item = &pairs->items[i];
        const char *value = w->getenv(w->arg, item->key);

        if (item->value->kind == YN_NULL && value != NULL)
            yn_replace(&item->value, yn_string(value, item->value));
    }
}

static int read_pairs(const struct compose_world *w, const struct yn *file, struct strv *out,
                      struct sw_err *err)
{
    const struct env_source from = { w->getenv, NULL, w->arg };
    const char *path = yn_text(file->kind == YN_MAP ? yn_get(file, "path") : file);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r;

    if (yn_get(file, "format") == NULL)
        return project_dotenv(w, path, is_required(file), out, err);
    r = w->read(w->arg, path, &text, err);
    if (r == -ENOENT && !is_required(file))
        return 0;
    return r < 0 ? r : env_file_parse(&text, path, &from, out, err);
}

/* What the service says itself counts most, then the last of its files. */
static int take_files(struct settling *s, struct yn *service, const char *from, const char *into)
{
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_take(service, from);
    SW_CLEANUP(strv_fini) struct strv pairs = { 0 };
    struct sw_err why;

    for (size_t i = 0; i < count(files); i++) {
        if (read_pairs(s->o->world, files->items[i].value, &pairs, &why) < 0)
            return yn_fail(files->items[i].value, s->err, "%s", why.msg);
    }
    for (size_t i = pairs.n; i-- > 0;) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *value = text_cut(pairs.v[i], '=', &name);

        if (yn_get(part(service, into), name) == NULL)
            yn_set(part(service, into), name, yn_string(value, files));
    }
    return 0;
}

/* ---- networks, volumes, secrets, configs ----------------------------------------------------- */

static int use(struct settling *s, const char *section, const char *key, const struct yn *at)
{
    struct yn *object = yn_get(yn_get(s->root, section), key);
    SW_CLEANUP(sw_free_ptr) char *scoped = cli_printf("%s_%s", s->o->name, key);
    bool external = yn_is_true(yn_get(object, "external"));
    bool is_file = strcmp(section, "secrets") == 0 || strcmp(section, "configs") == 0;
    int sources = (yn_get(object, "file") != NULL) + (yn_get(object, "content") != NULL) +
                  (yn_get(object, "environment") != NULL);

    if (object == NULL)
        return yn_fail(at, s->err, "undefined %.*s \"%s\"", (int)strlen(section) - 1, section, key);
    if (is_file && sources != 1 && !external && yn_get(object, "driver") == NULL)
        return yn_fail(object, s->err, "needs one of file, content and environment");
    if (*yn_text(yn_get(object, "name")) == '\0')
        yn_set(object, "name", yn_string(external ? key : scoped, object));
    yn_set(part(s->used, section), key, yn_copy(object));
    return 0;
}

static int use_sources(struct settling *s, const struct yn *list, const char *section)
{
    for (size_t i = 0; i < count(list); i++) {
        const struct yn *item = list->items[i].value;
        const char *source = yn_text(yn_get(item, "source"));

        if (*source != '\0' && strcmp(yn_text(yn_get(item, "type")), "bind") != 0 &&
            use(s, section, source, item) < 0)
            return s->err->code;
    }
    return 0;
}

static int use_networks(struct settling *s, struct yn *service)
{
    const struct yn *mode = yn_get(service, "network_mode");
    struct yn *networks = part(service, "networks");

    if (*yn_text(mode) != '\0')
        return networks->n > 0
                   ? yn_fail(mode, s->err, "network_mode and networks exclude each other")
                   : 0;
    if (networks->n == 0)
        yn_set(networks, "default", yn_new(YN_NULL, service));
    for (size_t i = 0; i < networks->n; i++) {
        if (use(s, "networks", networks->items[i].key, networks->items[i].value) < 0)
            return s->err->code;
    }
    return 0;
}

/* ---- dependencies ---------------------------------------------------------------------------- */

/* @text: "name" or "name:more". */
static void imply(struct yn *service, const char *text, const struct yn *at, bool restart)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(text, strcspn(text, ":"));
    struct yn *all = part(service, "depends_on");

    if (yn_get(all, name) != NULL)
        return;
    yn_set(all, name, yn_new(YN_MAP, at));
    yn_set(yn_get(all, name), "restart", yn_bool(restart, at));
}

static void imply_all(struct yn *service)
{
    static const char *const shared[] = { "network_mode", "ipc", "pid" };
    const struct yn *links = yn_get(service, "links");
    const struct yn *volumes = yn_get(service, "volumes_from");

    for (size_t i = 0; i < count(links); i++)
        imply(service, yn_text(links->items[i].value), links->items[i].value, true);
    for (size_t i = 0; i < SW_ARRAY_LEN(shared); i++) {
        const struct yn *mode = yn_get(service, shared[i]);

        if (text_prefix(yn_text(mode), "service:"))
            imply(service, yn_text(mode) + strlen("service:"), mode, true);
    }
    for (size_t i = 0; i < count(volumes); i++) {
        const struct yn *from = volumes->items[i].value;

        if (!text_prefix(yn_text(from), "container:"))
            imply(service, yn_text(from), from, false);
    }
}

/* @way: the services that have led here. @sound: those that are known to be in no circle. */
static int check_needs(struct settling *s, const char *name, struct strv *way, struct strv *sound)
{
    struct yn *needs = yn_get(yn_get(s->services, name), "depends_on");
    bool again = strv_has(way, name);

    if (strv_has(sound, name))
        return 0;
    strv_add(way, name);
    if (again) {
        SW_CLEANUP(sw_free_ptr) char *circle = strv_join(way, " -> ");

        return yn_fail(needs, s->err, "dependency cycle detected: %s", circle);
    }
    for (size_t i = count(needs); i-- > 0;) {
        const char *other = needs->items[i].key;
        bool there = yn_get(s->services, other) != NULL;

        if (!there && is_required(needs->items[i].value))
            return yn_fail(needs->items[i].value, s->err,
                           json_object_get(s->dormant, other) != NULL
                               ? "no profile of service \"%s\" is active"
                               : "undefined service \"%s\"",
                           other);
        if (!there)
            yn_del(needs, other);
        else if (check_needs(s, other, way, sound) < 0)
            return s->err->code;
    }
    strv_remove(way, way->n - 1);
    strv_add(sound, name);
    return 0;
}

/* ---- a service ------------------------------------------------------------------------------- */

static void fill_in(struct yn *service)
{
    struct yn *build = yn_get(service, "build");
    struct yn *args = yn_get(build, "args");
    const struct yn *secrets = yn_get(service, "secrets");

    if (build != NULL && yn_get(build, "dockerfile") == NULL &&
        yn_get(build, "dockerfile_inline") == NULL)
        yn_set(build, "dockerfile", yn_string("Dockerfile", build));
    for (size_t i = count(args); i-- > 0;) {
        if (args->items[i].value->kind == YN_NULL)
            yn_del(args, args->items[i].key);
    }
    for (size_t i = 0; i < count(secrets); i++) {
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
    const char *when = yn_text(restart);
    json_auto_t *scratch = json_object();
    struct sw_err why;

    if (*yn_text(yn_get(service, "image")) == '\0' && yn_get(service, "build") == NULL)
        return yn_fail(service, err, "has neither an image nor a build context specified");
    if (yn_at(service, "build.dockerfile") != NULL &&
        yn_at(service, "build.dockerfile_inline") != NULL)
        return yn_fail(yn_get(service, "build"), err,
                       "dockerfile and dockerfile_inline exclude each other");
    if (yn_number(scale) < 0 || yn_number(scale) > PROJECT_REPLICAS_MAX)
        return yn_fail(scale, err, "must be between 0 and %d", PROJECT_REPLICAS_MAX);
    if (*when != '\0' && strcmp(when, "no") != 0 && strcmp(when, "always") != 0 &&
        strcmp(when, "unless-stopped") != 0 && !text_prefix(when, "on-failure"))
        return yn_fail(restart, err, "\"%s\" is none of no, always, on-failure, unless-stopped",
                       when);
    for (size_t i = 0; i < count(expose); i++) {
        if (ports_expose(yn_text(expose->items[i].value), scratch, &why) < 0)
            return yn_fail(expose->items[i].value, err, "%s", why.msg);
    }
    return 0;
}

static int settle_service(struct settling *s, struct yn *service)
{
    fill_in(service);
    imply_all(service);
    if (check_values(service, s->err) < 0 ||
        take_files(s, service, "env_file", "environment") < 0 ||
        take_files(s, service, "label_file", "labels") < 0 || use_networks(s, service) < 0 ||
        use_sources(s, yn_get(service, "volumes"), "volumes") < 0 ||
        use_sources(s, yn_get(service, "configs"), "configs") < 0 ||
        use_sources(s, yn_get(service, "secrets"), "secrets") < 0)
        return s->err->code;
    return use_sources(s, yn_at(service, "build.secrets"), "secrets");
}

int resolve_project(struct yn *root, const struct project_options *o, json_t *dormant,
                    struct sw_err *err)
{
    static const char *const sections[] = { "networks", "volumes", "secrets", "configs" };
    SW_CLEANUP(yn_free_ptr) struct yn *used = yn_new(YN_MAP, root);
    struct settling s = { o, root, part(root, "services"), used, dormant, err };
    SW_CLEANUP(strv_fini) struct strv way = { 0 };
    SW_CLEANUP(strv_fini) struct strv sound = { 0 };

    yn_del(root, "version");
    yn_set(root, "name", yn_string(o->name, root));
    (void)part(part(root, "networks"), "default");
    if (choose(&s) < 0)
        return err->code;
    for (size_t i = 0; i < s.services->n; i++) {
        if (settle_service(&s, s.services->items[i].value) < 0)
            return err->code;
    }
    for (size_t i = 0; i < s.services->n; i++) {
        if (check_needs(&s, s.services->items[i].key, &way, &sound) < 0)
            return err->code;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++)
        yn_set(root, sections[i], yn_copy(part(used, sections[i])));
    return 0;
}
