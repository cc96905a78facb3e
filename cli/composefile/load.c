/* SPDX-License-Identifier: Apache-2.0
 * load.c - reads compose files, follows "include" and "extends", and merges everything into one
 * tree.
 *
 * A unit is a list of files that are merged with each other and share a project directory and a set
 * of variables. The files on the command line are one unit, and each "include" entry is another. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/composefile/project_priv.h"
#include "cli/schema/merge.h"
#include "cli/yaml/dotenv.h"
#include "cli/yaml/interp.h"
#include "cli/yaml/unset.h"
#include "cli/yaml/yaml.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define DEPTH_MAX          32           /* of include and extends */
#define FILES_MAX          2000         /* the total number of files read */
#define EXTENDED_BYTES_MAX (128u << 20) /* that "extends" may copy in one unit */

struct unit {
    struct compose_world world; /* @outer, with @variables as a fallback */
    const struct compose_world *outer;
    struct strv variables;
    const char *name; /* of the project, once it is known */
    const char *dir;
    struct interp interp;
    struct strv *paths; /* the file names of all units, which the trees borrow */
    unsigned depth;
    struct yn *extended; /* the files that "extends" has read, by path */
    size_t extended_bytes;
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
    u->extended = yn_new(YN_MAP, NULL);
    u->world = (struct compose_world){ unit_getenv, unit_read,
                                       unit_warn,   outer->hint != NULL ? unit_warn : NULL,
                                       u,           outer->unset };
    u->interp = (struct interp){
        .lookup = unit_getenv, .arg = u, .warn = unit_warn, .nested = true, .table = outer->unset
    };
}

static void unit_fini(struct unit *u)
{
    yn_free(u->extended);
    strv_fini(&u->variables);
    strv_fini(&u->interp.unset);
}

int project_dotenv(const struct compose_world *w, const char *path, bool required, struct strv *out,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct interp x = { .lookup = w->getenv, .arg = w->arg, .table = w->unset };
    int r = w->read(w->arg, path, &text, err);

    if (!required && (r == -ENOENT || r == -EISDIR))
        return 0;
    return r < 0 ? r : dotenv_parse_with(&text, path, &x, out, err);
}

/* ---- one file -------------------------------------------------------------------------------- */

/* Parses the file @path and appends its documents to the list @files. A later document is
 * merged like a later file.
 * @at: the value that names the file; NULL if the command line does. */
static int parse(struct unit *u, const char *path, const struct yn *at, struct yn *files,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(yn_free_ptr) struct yn *documents = NULL;
    struct sw_err why;

    if (text_is_remote(path))
        return yn_fail(at, err, "%s: remote compose files are not supported", path);
    if (u->paths->n == FILES_MAX)
        return yn_fail(at, err, "the project has more than %d files", FILES_MAX);
    if (unit_read(u, path, &text, &why) < 0)
        return yn_fail(at, err, "%s", why.msg);
    strv_add(u->paths, strcmp(path, "-") == 0 ? "<stdin>" : path);
    path = u->paths->v[u->paths->n - 1];
    if (sw_text_clean(&text, err) < 0)
        return sw_err_wrap(err, "%s", path);
    if (yaml_parse(path, sw_buf_str(&text), text.len, &documents, err) < 0)
        return err->code;
    for (size_t i = 0; i < documents->n; i++) {
        struct yn *root = sw_steal(documents->items[i].value);

        yn_append(files, root);
        if (root->kind == YN_NULL && files->n > 1) /* an override that has only comments */
            root->kind = YN_MAP;
        if (root->kind != YN_MAP)
            return sw_err_set(err, SW_E_INVALID, "%s:%u: %s", path, i > 0 ? root->line : 1,
                              root->kind == YN_NULL ? "empty compose file"
                                                    : "top-level object must be a mapping");
        root->tag = YN_MERGE;
        yn_stamp(root, "");
    }
    return 0;
}

static int interpolate(struct unit *u, struct yn *root, bool extensions, struct sw_err *err)
{
    for (size_t i = 0; i < root->n; i++) {
        const struct yn_item *section = &root->items[i];

        if (text_prefix(section->key, "x-") == extensions &&
            interp_tree(section->value, section->key, &u->interp, err) < 0)
            return err->code;
    }
    return 0;
}

static int normalize_file(struct unit *u, struct yn **root, const char *dir, struct sw_err *err)
{
    const struct normalizer x = { COMPOSE_FILE, dir, &u->world, err };

    /* Extensions come last, so that a message names the place where their anchor is used. */
    if (interpolate(u, *root, false, err) < 0 || interpolate(u, *root, true, err) < 0)
        return err->code;
    return normalize(&x, root, &schema_root);
}

/* ---- extends --------------------------------------------------------------------------------- */

/* Reads the file that @reference names, unless this unit has read it before. @out: borrowed. */
static int extended_file(struct unit *u, const struct yn *reference, struct yn **out,
                         struct sw_err *err)
{
    const char *file = yn_text(yn_get(reference, "file"));
    SW_CLEANUP(sw_free_ptr) char *dir = normalize_path("..", file);
    SW_CLEANUP(yn_free_ptr) struct yn *documents = yn_new(YN_SEQ, NULL);

    if (yn_get(u->extended, file) == NULL && parse(u, file, reference, documents, err) < 0)
        return err->code;
    for (size_t i = 0; i < documents->n; i++) {
        if (normalize_file(u, &documents->items[i].value, dir, err) < 0)
            return err->code;
        merge(yn_slot(u->extended, file), documents->items[i].value, &schema_root, COMPOSE_FILE);
    }
    *out = yn_get(u->extended, file);
    return 0;
}

/* Replaces the service @name of @root with the result of merging it into the one that it
 * extends. */
static int extend(struct unit *u, struct yn *root, const char *name, unsigned depth,
                  struct sw_err *err)
{
    const struct schema service =
        schema_item(schema_member(&schema_root, "services", COMPOSE_FILE));
    struct yn *services = yn_get(root, "services");
    const struct yn *reference = yn_get(yn_get(services, name), "extends");
    const char *file = yn_text(yn_get(reference, "file"));
    const char *other = yn_text(yn_get(reference, "service"));
    struct yn *base;

    if (!yn_is(reference, YN_MAP))
        return 0;
    unset_use_tree(u->world.unset, reference);
    if (depth == DEPTH_MAX)
        return yn_fail(reference, err, "services extend each other in a cycle");
    if (*file != '\0' && extended_file(u, reference, &root, err) < 0)
        return err->code;
    if (!yn_is(yn_get(yn_get(root, "services"), other), YN_MAP))
        return yn_fail(reference, err, "service \"%s\" not found in %s", other, root->file);
    if (extend(u, root, other, depth + 1, err) < 0)
        return err->code;
    u->extended_bytes += yn_bytes(yn_get(yn_get(root, "services"), other));
    if (u->extended_bytes > EXTENDED_BYTES_MAX)
        return yn_fail(reference, err, "the project is too large: extends copies more than %u MiB",
                       EXTENDED_BYTES_MAX >> 20);
    base = yn_copy(yn_get(yn_get(root, "services"), other));
    merge(&base, yn_get(services, name), &service, COMPOSE_FILE);
    yn_del(base, "extends");
    yn_set(services, name, base);
    return 0;
}

/* ---- include --------------------------------------------------------------------------------- */

static int merge_unit(struct unit *u, struct yn *files, struct yn **out, struct sw_err *err);

/* Copies a section of an included unit. A file may be included twice, but two different services with one name
 * are a mistake. Other definitions are merged, and the one that was there first takes precedence. */
static int import(struct yn *root, const struct yn *from, const char *section, struct sw_err *err)
{
    const struct schema entry = schema_item(schema_member(&schema_root, section, COMPOSE_FILE));
    const struct yn *included = yn_get(from, section);

    if (!yn_is(yn_get(root, section), YN_MAP))
        yn_set(root, section, yn_new(YN_MAP, root));
    for (size_t i = 0; included != NULL && i < included->n; i++) {
        const struct yn_item *item = &included->items[i];
        const struct yn *existing = yn_get(yn_get(root, section), item->key);
        json_auto_t *a = existing != NULL ? model_of(existing, &entry) : NULL;
        json_auto_t *b = existing != NULL ? model_of(item->value, &entry) : NULL;
        SW_CLEANUP(yn_free_ptr) struct yn *value = yn_copy(item->value);

        if (existing != NULL && !json_equal(a, b) && strcmp(section, "services") == 0)
            return yn_fail(existing, err, "conflicts with the definition at %s:%u",
                           item->value->file, item->value->line);
        if (existing != NULL && !json_equal(a, b))
            merge(&value, existing, &entry, COMPOSE_FILE);
        yn_set(yn_get(root, section), item->key, sw_steal(value));
    }
    return 0;
}

static int include_variables(struct unit *u, const struct yn *files, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *default_file = cli_printf("%s/.env", u->dir);
    struct sw_err why;

    if (files == NULL)
        return project_dotenv(u->outer, default_file, false, &u->variables, err);
    for (size_t i = 0; i < files->n; i++) {
        if (project_dotenv(u->outer, yn_text(files->items[i].value), true, &u->variables, &why) < 0)
            return yn_fail(files->items[i].value, err, "%s", why.msg);
    }
    return 0;
}

static int include(struct unit *outer, const struct yn *reference, struct yn *into,
                   struct sw_err *err)
{
    static const char *const sections[] = { "services", "networks", "volumes", "secrets",
                                            "configs" };
    SW_CLEANUP(unit_fini) struct unit u = { .paths = outer->paths, .depth = outer->depth + 1 };
    const struct yn *paths = yn_get(reference, "path");
    const char *given = yn_text(yn_get(reference, "project_directory"));
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_new(YN_SEQ, NULL);
    SW_CLEANUP(yn_free_ptr) struct yn *merged = NULL;
    SW_CLEANUP(sw_free_ptr) char *file_dir = NULL;

    if (paths == NULL || paths->n == 0)
        return yn_fail(reference, err, "path is required");
    if (u.depth == DEPTH_MAX)
        return yn_fail(reference, err, "files include each other in a cycle");
    unit_init(&u, &outer->world);
    file_dir = normalize_path("..", yn_text(paths->items[0].value));
    u.dir = *given != '\0' ? given : file_dir;
    for (size_t i = 0; i < paths->n; i++) {
        if (parse(&u, yn_text(paths->items[i].value), paths->items[i].value, files, err) < 0)
            return err->code;
    }
    if (include_variables(&u, yn_get(reference, "env_file"), err) < 0 ||
        merge_unit(&u, files, &merged, err) < 0)
        return err->code;
    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++) {
        if (import(into, merged, sections[i], err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- a unit ---------------------------------------------------------------------------------- */

/* Applies "include" and "extends". A file is merged into what it includes, like an override
 * file. */
static int include_and_extend(struct unit *u, struct yn **root, struct sw_err *err)
{
    SW_CLEANUP(yn_free_ptr) struct yn *includes = yn_take(*root, "include");
    SW_CLEANUP(yn_free_ptr) struct yn *all = yn_new(YN_MAP, *root);
    const struct yn *services;

    unset_use_tree(u->world.unset, includes);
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

/* @build may be NULL. */
static void complete_build(struct yn *build, const char *dir, const struct compose_world *w)
{
    if (build != NULL && yn_get(build, "context") == NULL)
        yn_set(build, "context", yn_string(dir, build));
    resolve_variables(yn_get(build, "args"), w);
}

int project_build_section(const struct yn *build, const char *dir, const struct compose_world *w,
                          json_t **out, struct sw_err *err)
{
    const struct schema service =
        schema_item(schema_member(&schema_root, "services", COMPOSE_FILE));
    const struct schema *row = schema_member(&service, "build", COMPOSE_FILE);
    const struct normalizer x = { COMPOSE_FILE, dir, w, err };
    SW_CLEANUP(yn_free_ptr) struct yn *copy = yn_copy(build);

    copy->tag = YN_MERGE; /* stack files are merged without regard to tags */
    if (normalize(&x, &copy, row) < 0 || merge_finish(copy, row, err) < 0)
        return err->code;
    complete_build(copy, dir, w);
    unset_use_tree(w->unset, copy);
    *out = model_of(copy, row);
    return 0;
}

/* @out: must point to NULL; the caller frees it, also on failure. */
static int merge_unit(struct unit *u, struct yn *files, struct yn **out, struct sw_err *err)
{
    const struct yn *services;

    for (size_t i = 0; i < files->n; i++) {
        struct yn **root = &files->items[i].value;

        if (normalize_file(u, root, u->dir, err) < 0 || include_and_extend(u, root, err) < 0)
            return err->code;
        merge(out, *root, &schema_root, COMPOSE_FILE);
    }
    if (*out == NULL)
        return sw_err_set(err, SW_E_INVALID, "no configuration file provided: not found");
    if (merge_finish(*out, &schema_root, err) < 0)
        return err->code;
    services = yn_get(*out, "services");
    for (size_t i = 0; services != NULL && i < services->n; i++) {
        const struct yn *steps = yn_get(services->items[i].value, "pre_start");

        for (size_t k = 0; k < yn_count(steps); k++)
            resolve_variables(yn_get(steps->items[k].value, "environment"), &u->world);
        complete_build(yn_get(services->items[i].value, "build"), u->dir, &u->world);
        resolve_variables(yn_get(services->items[i].value, "environment"), &u->world);
    }
    return 0;
}

/* ---- the project ----------------------------------------------------------------------------- */

static char *to_project_name(const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;

    for (; *text != '\0'; text++) {
        if (isalnum((unsigned char)*text) || (name.len > 0 && (*text == '-' || *text == '_')))
            sw_buf_putc(&name, (char)tolower((unsigned char)*text));
    }
    return cli_take(&name);
}

/* The project name is determined first, because files may use it as ${COMPOSE_PROJECT_NAME}.
 * @out: the caller frees it, also on failure. */
static int find_name(struct unit *u, const char *given, const struct yn *files, char **out,
                     struct sw_err *err)
{
    const char *slash = strrchr(u->dir, '/');
    SW_CLEANUP(yn_free_ptr) struct yn *from_file = NULL;
    const char *text;

    if (*given == '\0' && unit_getenv(u, "COMPOSE_PROJECT_NAME") != NULL)
        given = unit_getenv(u, "COMPOSE_PROJECT_NAME");
    for (size_t i = files->n; *given == '\0' && from_file == NULL && i-- > 0;)
        from_file = yn_copy(yn_get(files->items[i].value, "name"));
    if (from_file != NULL && interp_tree(from_file, "name", &u->interp, err) < 0)
        return err->code;
    unset_use_tree(u->world.unset, from_file);
    text = *given != '\0'                ? given
           : *yn_text(from_file) != '\0' ? yn_text(from_file)
           : slash != NULL               ? slash + 1
                                         : u->dir;
    *out = to_project_name(text);
    if (**out == '\0' || (*given != '\0' && strcmp(*out, given) != 0))
        return yn_fail(
            from_file, err,
            "invalid project name \"%s\": must consist only of lowercase alphanumeric characters, "
            "hyphens, and underscores as well as start with a letter or number",
            text);
    return 0;
}

/* Parses the files of @o into the list @files. @name: as for find_name(). */
static int open_unit(struct unit *u, const struct project_options *o, struct yn *files, char **name,
                     struct sw_err *err)
{
    unit_init(u, o->world);
    for (size_t i = 0; i < o->files.n; i++) {
        if (parse(u, o->files.v[i], NULL, files, err) < 0)
            return err->code;
    }
    return find_name(u, o->name, files, name, err);
}

int project_name(const struct project_options *o, char **out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(unit_fini) struct unit u = { .paths = &paths, .dir = o->dir };
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_new(YN_SEQ, NULL);

    return open_unit(&u, o, files, out, err);
}

static int load(const struct project_options *o, struct strv *paths, json_t *inactive,
                struct yn **out, struct sw_err *err)
{
    SW_CLEANUP(unit_fini) struct unit u = { .paths = paths, .dir = o->dir };
    SW_CLEANUP(yn_free_ptr) struct yn *files = yn_new(YN_SEQ, NULL);
    SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    struct project_options named = *o;

    if (open_unit(&u, o, files, &name, err) < 0)
        return err->code;
    named.name = u.name = name;
    named.world = &u.world;
    if (merge_unit(&u, files, &root, err) < 0 ||
        pre_start_expand(yn_get(root, "services"), err) < 0 ||
        resolve_project(root, &named, inactive, err) < 0)
        return err->code;
    *out = sw_steal(root);
    return 0;
}

int project_load_tree(const struct project_options *o, struct strv *paths, struct yn **out,
                      struct sw_err *err)
{
    json_auto_t *inactive = json_object();

    return load(o, paths, inactive, out, err);
}

int project_load(const struct project_options *o, json_t **model, json_t **inactive,
                 struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;
    json_auto_t *inactive_services = json_object();

    if (load(o, &paths, inactive_services, &root, err) < 0)
        return err->code;
    *model = model_of(root, &schema_root);
    model_add_extensions(*model, root);
    *inactive = json_incref(inactive_services);
    return 0;
}
