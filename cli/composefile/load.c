/* SPDX-License-Identifier: Apache-2.0
 * load.c - from the names of files to one tree.
 *
 * A unit is some files that are merged, with one folder and one set of variables: those of the command line,
 * and those of each "include". */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/composefile/project_priv.h"
#include "cli/schema/merge.h"
#include "cli/yaml/dotenv.h"
#include "cli/yaml/interp.h"
#include "cli/yaml/yaml.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define DEPTH_MAX 32   /* of include and extends */
#define FILES_MAX 2000 /* that are read, all in all */

struct unit {
    struct compose_world world; /* the outer one, with these variables below its own */
    const struct compose_world *outer;
    struct strv variables;
    const char *name; /* of the project, once it is known */
    const char *dir;
    struct interp interp;
    struct strv *paths; /* of all units: trees borrow them */
    unsigned depth;
};

static const char *unit_getenv(void *arg, const char *name)
{
    const struct unit *u = arg;
    const char *value = u->outer->getenv(u->outer->arg, name);

    if (u->name != NULL && strcmp(name, "COMPOSE_PROJECT_NAME") == 0)
        return u->name;
    return value != NULL ? value : dotenv_get(&u->variables, name);
}

static int unit_read(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    const struct unit *u = arg;

    return u->outer->read(u->outer->arg, path, out, err);
}

static void unit_warn(void *arg, const char *text)
{
    const struct unit *u = arg;

    if (u->outer->warn != NULL)
        u->outer->warn(u->outer->arg, text);
}

static void unit_init(struct unit *u, const struct compose_world *outer)
{
    u->outer = outer;
    u->world = (struct compose_world){ unit_getenv, unit_read, unit_warn, NULL, u };
    u->interp =
        (struct interp){ .lookup = unit_getenv, .arg = u, .warn = unit_warn, .nested = true };
}

static void unit_fini(struct unit *u)
{
    strv_fini(&u->variables);
    strv_fini(&u->interp.unset);
}

int project_dotenv(const struct compose_world *w, const char *path, bool needed, struct strv *out,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r = w->read(w->arg, path, &text, err);

    if (!needed && (r == -ENOENT || r == -EISDIR))
        return 0;
    return r < 0 ? r : dotenv_parse(&text, path, w->getenv, w->arg, out, err);
}

/* ---- one file -------------------------------------------------------------------------------- */

/* @at: where it is named; NULL: on the command line. @files: a list that it is appended to. */
static int parse(struct unit *u, const char *path, const struct yn *at, struct yn *files,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct yn *root = NULL;
    struct sw_err why;

    if (text_is_remote(path))
        return yn_fail(at, err, "%s: compose files from elsewhere are not supported", path);
    if (u->paths->n == FILES_MAX)
        return yn_fail(at, err, "more than %d files are read", FILES_MAX);
    if (unit_read(u, path, &text, &why) < 0)
        return yn_fail(at, err, "%s", why.msg);
    strv_add(u->paths, strcmp(path, "-") == 0 ? "<stdin>" : path);
    path = u->paths->v[u->paths->n - 1];
    if (sw_text_clean(&text, err) < 0)
        return sw_err_wrap(err, "%s", path);
    if (yaml_parse(path, sw_buf_str(&text), text.len, &root, err) < 0)
        return err->code;
    yn_append(files, root);
    if (root->kind == YN_NULL && files->n > 1) /* an override with all its lines made comments */
        root->kind = YN_MAP;
    if (root->kind != YN_MAP)
        return sw_err_set(err, SW_E_INVALID, "%s:1: %s", path,
                          root->kind == YN_NULL ? "empty compose file"
                                                : "top-level object must be a mapping");
    root->tag = YN_MERGE;
    yn_stamp(root, "");
    return 0;
}

static int read_file(struct unit *u, struct yn **root, const char *dir, struct sw_err *err)
{
    const struct normalizer x = { COMPOSE_FILE, dir, &u->world, err };

    for (size_t i = 0; i < (*root)->n; i++) {
        const struct yn_item *section = &(*root)->items[i];

        if (!text_prefix(section->key, "x-") &&
            interp_tree(section->value, section->key, &u->interp, err) < 0)
            return err->code;
    }
    return normalize(&x, root, &schema_root);
}

/* ---- extends --------------------------------------------------------------------------------- */

/* Replaces the service @name of @root by the one that it extends, with itself on top. */
static int extend(struct unit *u, struct yn *root, const char *name, unsigned depth,
                  struct sw_err *err)
{
    const struct schema service =
        schema_item(schema_member(&schema_root, "services", COMPOSE_FILE));
    struct yn *services = yn_get(root, "services");
    const struct yn *wish = yn_get(yn_get(services, name), "extends");
    const char *file = yn_text(yn_get(wish, "file"));
    const char *other = yn_text(yn_get(wish, "service"));
    SW_CLEANUP(sw_free_ptr) char *dir = normalize_path("..", file);
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_new(YN_SEQ, NULL);
    struct yn *base;

    if (!yn_is(wish, YN_MAP))
        return 0;
    if (depth == DEPTH_MAX)
        return yn_fail(wish, err, "services extend each other in a circle");
    if (*file != '\0') {
        if (parse(u, file, wish, files, err) < 0 ||
            read_file(u, &files->items[0].value, dir, err) < 0)
            return err->code;
        root = files->items[0].value;
    }
    if (!yn_is(yn_get(yn_get(root, "services"), other), YN_MAP))
        return yn_fail(wish, err, "service \"%s\" not found in %s", other, root->file);
    if (extend(u, root, other, depth + 1, err) < 0)
        return err->code;
    base = yn_copy(yn_get(yn_get(root, "services"), other));
    merge(&base, yn_get(services, name), &service, COMPOSE_FILE);
    yn_del(base, "extends");
    yn_set(services, name, base);
    return 0;
}

/* ---- include --------------------------------------------------------------------------------- */

static int merge_unit(struct unit *u, struct yn *files, struct yn **out, struct sw_err *err);

/* One file may be included by two ways, and two may declare the same network. */
static int import(struct yn *root, const struct yn *from, const char *section, struct sw_err *err)
{
    const struct schema entry = schema_item(schema_member(&schema_root, section, COMPOSE_FILE));
    const struct yn *theirs = yn_get(from, section);

    if (!yn_is(yn_get(root, section), YN_MAP))
        yn_set(root, section, yn_new(YN_MAP, root));
    for (size_t i = 0; theirs != NULL && i < theirs->n; i++) {
        const struct yn_item *item = &theirs->items[i];
        const struct yn *ours = yn_get(yn_get(root, section), item->key);
        json_auto_t *a = ours != NULL ? model_of(ours, &entry) : NULL;
        json_auto_t *b = ours != NULL ? model_of(item->value, &entry) : NULL;

        if (ours != NULL && !json_equal(a, b))
            return yn_fail(ours, err, "conflicts with that of %s:%u", item->value->file,
                           item->value->line);
        yn_set(yn_get(root, section), item->key, yn_copy(item->value));
    }
    return 0;
}

static int include_variables(struct unit *u, const struct yn *files, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *usual = cli_printf("%s/.env", u->dir);
    struct sw_err why;

    if (files == NULL)
        return project_dotenv(u->outer, usual, false, &u->variables, err);
    for (size_t i = 0; i < files->n; i++) {
        if (project_dotenv(u->outer, yn_text(files->items[i].value), true, &u->variables, &why) < 0)
            return yn_fail(files->items[i].value, err, "%s", why.msg);
    }
    return 0;
}

static int include(struct unit *outer, const struct yn *wish, struct yn *into, struct sw_err *err)
{
    static const char *const sections[] = { "services", "networks", "volumes", "secrets",
                                            "configs" };
    SW_CLEANUP(unit_fini) struct unit u = { .paths = outer->paths, .depth = outer->depth + 1 };
    const struct yn *paths = yn_get(wish, "path");
    const char *given = yn_text(yn_get(wish, "project_directory"));
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_new(YN_SEQ, NULL);
    SW_CLEANUP(yn_free_ptr) struct yn *merged = NULL;
    SW_CLEANUP(sw_free_ptr) char *beside = NULL;

    if (paths == NULL || paths->n == 0)
        return yn_fail(wish, err, "path is required");
    if (u.depth == DEPTH_MAX)
        return yn_fail(wish, err, "files include each other in a circle");
    unit_init(&u, &outer->world);
    beside = normalize_path("..", yn_text(paths->items[0].value));
    u.dir = *given != '\0' ? given : beside;
    for (size_t i = 0; i < paths->n; i++) {
        if (parse(&u, yn_text(paths->items[i].value), paths->items[i].value, files, err) < 0)
            return err->code;
    }
    if (include_variables(&u, yn_get(wish, "env_file"), err) < 0 ||
        merge_unit(&u, files, &merged, err) < 0)
        return err->code;
    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++) {
        if (import(into, merged, sections[i], err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- a unit ---------------------------------------------------------------------------------- */

/* A file lies over what it includes, as an override would. */
static int resolve(struct unit *u, struct yn **root, struct sw_err *err)
{
    SW_CLEANUP(yn_free_ptr) struct yn *includes = yn_take(*root, "include");
    SW_CLEANUP(yn_free_ptr) struct yn *all = yn_new(YN_MAP, *root);
    const struct yn *services;

    for (size_t i = 0; includes != NULL && i < includes->n; i++) {
        if (include(u, includes->items[i].value, all, err) < 0)
            return err->code;
    }
    merge(&all, *root, &schema_root, COMPOSE_FILE);
    yn_replace(root, sw_steal(all));
    services = yn_get(*root, "services");
    for (size_t i = 0; services != NULL && i < services->n; i++) {
        if (extend(u, *root, services->items[i].key, 0, err) < 0)
            return err->code;
    }
    return 0;
}

/* @out: NULL at first; the caller's, also on failure. */
static int merge_unit(struct unit *u, struct yn *files, struct yn **out, struct sw_err *err)
{
    const struct yn *services;

    for (size_t i = 0; i < files->n; i++) {
        struct yn **root = &files->items[i].value;

        if (read_file(u, root, u->dir, err) < 0 || resolve(u, root, err) < 0)
            return err->code;
        merge(out, *root, &schema_root, COMPOSE_FILE);
    }
    if (*out == NULL)
        return sw_err_set(err, SW_E_INVALID, "no configuration file provided: not found");
    if (merge_finish(*out, &schema_root, err) < 0)
        return err->code;
    services = yn_get(*out, "services");
    for (size_t i = 0; services != NULL && i < services->n; i++) {
        struct yn *build = yn_get(services->items[i].value, "build");

        if (build != NULL && yn_get(build, "context") == NULL)
            yn_set(build, "context", yn_string(u->dir, build));
        resolve_variables(yn_get(build, "args"), &u->world);
        resolve_variables(yn_get(services->items[i].value, "environment"), &u->world);
    }
    return 0;
}

/* ---- the project ----------------------------------------------------------------------------- */

static char *as_name(const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;

    for (; *text != '\0'; text++) {
        if (isalnum((unsigned char)*text) || (name.len > 0 && (*text == '-' || *text == '_')))
            sw_buf_putc(&name, (char)tolower((unsigned char)*text));
    }
    return cli_take(&name);
}

/* Before all else, since files may use it as a variable. @out: the caller's, also on failure. */
static int find_name(struct unit *u, const char *given, const struct yn *files, char **out,
                     struct sw_err *err)
{
    SW_CLEANUP(yn_free_ptr) struct yn *written = NULL;
    const char *text;

    if (*given == '\0' && unit_getenv(u, "COMPOSE_PROJECT_NAME") != NULL)
        given = unit_getenv(u, "COMPOSE_PROJECT_NAME");
    for (size_t i = files->n; *given == '\0' && written == NULL && i-- > 0;)
        written = yn_copy(yn_get(files->items[i].value, "name"));
    if (written != NULL && interp_tree(written, "name", &u->interp, err) < 0)
        return err->code;
    text = *given != '\0' ? given : *yn_text(written) != '\0' ? yn_text(written) : basename(u->dir);
    *out = as_name(text);
    if (**out == '\0' || (*given != '\0' && strcmp(*out, given) != 0))
        return yn_fail(
            written, err,
            "invalid project name \"%s\": must consist only of lowercase alphanumeric characters, "
            "hyphens, and underscores as well as start with a letter or number",
            text);
    return 0;
}

int project_load(const struct project_options *o, json_t **model, json_t **dormant,
                 struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(unit_fini) struct unit u = { .paths = &paths, .dir = o->dir };
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_new(YN_SEQ, NULL);
    SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    json_auto_t *others = json_object();
    struct project_options named = *o;

    unit_init(&u, o->world);
    for (size_t i = 0; i < o->files.n; i++) {
        if (parse(&u, o->files.v[i], NULL, files, err) < 0)
            return err->code;
    }
    if (find_name(&u, o->name, files, &name, err) < 0)
        return err->code;
    named.name = u.name = name;
    named.world = &u.world;
    if (merge_unit(&u, files, &root, err) < 0 || resolve_project(root, &named, others, err) < 0)
        return err->code;
    *model = model_of(root, &schema_root);
    *dormant = json_incref(others);
    return 0;
}
