/* SPDX-License-Identifier: Apache-2.0
 * registry.c - finds and parses the CDI files, and indexes their devices by qualified name. */
#include <dirent.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "agent/container/cdi/priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/text.h"
#include "common/io/file.h"
#include "common/yaml/yaml.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* ---- YAML ------------------------------------------------------------------------------------ */

static bool is_null(const struct sw_yaml_node *n)
{
    return n->plain && (n->len == 0 || strcmp(n->text, "~") == 0 || strcmp(n->text, "null") == 0);
}

static int invalid(unsigned line, const char *why, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "invalid YAML at line %u: %s", line, why);
}

static int convert(const struct sw_yaml_node *n, json_t **out, struct sw_err *err)
{
    json_auto_t *collection = NULL;

    if (n->kind == SW_YAML_ALIAS)
        return sw_err_set(err, SW_E_INVALID, "YAML aliases are not supported (line %u)", n->line);
    if (n->kind == SW_YAML_SCALAR) {
        *out = is_null(n) ? json_null() : json_stringn(n->text, n->len);
        return 0;
    }
    collection = n->kind == SW_YAML_MAPPING ? json_object() : json_array();
    for (const struct sw_yaml_node *item = n->first; item != NULL; item = item->next) {
        const char *key = NULL;
        json_t *value = NULL;

        if (n->kind == SW_YAML_MAPPING) {
            if (item->kind != SW_YAML_SCALAR || is_null(item))
                return invalid(item->line, "a key is not a string", err);
            key = item->text;
            item = item->next;
        }
        if (convert(item, &value, err) < 0)
            return err->code;
        if (key != NULL)
            (void)json_object_set_new(collection, key, value);
        else
            (void)json_array_append_new(collection, value);
    }
    *out = sw_steal(collection);
    return 0;
}

/* Every scalar other than null becomes a string. */
static int cdi_yaml_load(json_t **out, const char *text, size_t len, struct sw_err *err)
{
    /* Without aliases, the size of the file limits the number of nodes. */
    SW_CLEANUP(sw_yaml_free_ptr)
    struct sw_yaml *y = sw_yaml_new(text, strnlen(text, len), SIZE_MAX);
    const struct sw_yaml_node *root = NULL;
    struct sw_err why;
    int r = sw_yaml_next(y, &root, &why);

    if (r == SW_YAML_END)
        return invalid(1, "the file is empty", err);
    return r < 0 ? invalid(sw_yaml_error_line(y), why.msg, err) : convert(root, out, err);
}

/* ---- unknown keys ---------------------------------------------------------------------------- */

/* Keys that the CDI specification does not define are ignored, so a misspelt one leaves a container
 * without its device, or with another. They therefore get a warning. */

#define WARNINGS_MAX 8 /* for one file */

struct key {
    const char *name;          /* NULL ends a list */
    const struct key *members; /* of the value, or of its elements; NULL if they are not checked */
};

static const struct key node_keys[] = {
    { "path", NULL },        { "hostPath", NULL },
    { "type", NULL },        { "major", NULL },
    { "minor", NULL },       { "fileMode", NULL },
    { "permissions", NULL }, { "uid", NULL },
    { "gid", NULL },         { 0 },
};
static const struct key mount_keys[] = {
    { "hostPath", NULL }, { "containerPath", NULL }, { "type", NULL }, { "options", NULL }, { 0 },
};
static const struct key hook_keys[] = {
    { "hookName", NULL }, { "path", NULL },    { "args", NULL },
    { "env", NULL },      { "timeout", NULL }, { 0 },
};
static const struct key edit_keys[] = {
    { "env", NULL },
    { "deviceNodes", node_keys },
    { "mounts", mount_keys },
    { "hooks", hook_keys },
    { "additionalGids", NULL },
    { "intelRdt", NULL },
    { "netDevices", NULL },
    { 0 },
};
static const struct key device_keys[] = {
    { "name", NULL },
    { "annotations", NULL },
    { "containerEdits", edit_keys },
    { 0 },
};
static const struct key file_keys[] = {
    { "cdiVersion", NULL },          { "kind", NULL },
    { "annotations", NULL },         { "devices", device_keys },
    { "containerEdits", edit_keys }, { 0 },
};

struct key_check {
    const char *path;
    struct sw_strs *warnings;
    size_t n_added;
};

/* @similar: the known key that differs only in case, or NULL. */
static void warn(struct key_check *c, const char *name, const char *similar)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = similar != NULL ? sw_asprintf("%s: unknown key \"%s\"; did you mean \"%s\"?",
                                               c->path, name, similar)
                                 : sw_asprintf("%s: unknown key \"%.64s\"", c->path, name);

    sw_text_repair(text);
    if (c->n_added == WARNINGS_MAX || sw_strs_has(c->warnings, text))
        return;
    sw_strs_add(c->warnings, text);
    c->n_added++;
}

static void check_object(struct key_check *c, json_t *object, const struct key *known)
{
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        const struct key *k = known;

        while (k->name != NULL && strcasecmp(k->name, name) != 0)
            k++;
        if (k->name == NULL || strcmp(k->name, name) != 0)
            warn(c, name, k->name);
        if (k->members == NULL)
            continue;
        check_object(c, value, k->members);
        for (size_t i = 0; i < json_array_size(value); i++)
            check_object(c, json_array_get(value, i), k->members);
    }
}

/* ---- the index ------------------------------------------------------------------------------- */

static bool is_made_of(const char *text, const char *chars)
{
    return text != NULL && text[0] != '\0' && text[strspn(text, chars)] == '\0';
}

static const char *name_of(const json_t *device)
{
    return json_string_value(json_object_get(device, "name"));
}

static int check(const json_t *file, struct sw_err *err)
{
    const char *kind = json_string_value(json_object_get(file, "kind"));
    const json_t *devices = json_object_get(file, "devices");
    size_t vendor = kind != NULL ? strspn(kind, NAME_CHARS) : 0;

    if (!json_is_string(json_object_get(file, "cdiVersion")))
        return sw_err_set(err, SW_E_INVALID, "cdiVersion is missing");
    if (vendor == 0 || kind[vendor] != '/' || !is_made_of(kind + vendor + 1, NAME_CHARS))
        return sw_err_set(err, SW_E_INVALID, "kind must have the form vendor.com/class");
    if (json_array_size(devices) == 0)
        return sw_err_set(err, SW_E_INVALID, "it has no devices");
    for (size_t i = 0; i < json_array_size(devices); i++)
        if (!is_made_of(name_of(json_array_get(devices, i)), NAME_CHARS ":"))
            return sw_err_set(err, SW_E_INVALID, "device %zu has an invalid name", i + 1);
    return 0;
}

static bool is_same_directory(const char *a, const char *b)
{
    const char *end = strrchr(a, '/');
    size_t len = end != NULL ? (size_t)(end + 1 - a) : 0;

    return strncmp(a, b, len) == 0 && strchr(b + len, '/') == NULL;
}

/* @text: owned. */
static void warn_skipped(struct cdi_registry *r, char *text)
{
    sw_strs_take(&r->warnings, text);
    if (r->skipped == NULL)
        r->skipped = text;
}

static void add_device(struct cdi_registry *r, const char *path, json_t *file, json_t *device)
{
    SW_CLEANUP(sw_free_ptr)
    char *name =
        sw_asprintf("%s=%s", json_string_value(json_object_get(file, "kind")), name_of(device));
    json_t *earlier = json_object_get(r->devices, name);
    const char *other = json_string_value(json_object_get(earlier, "path"));

    if (other != NULL && is_same_directory(other, path)) {
        warn_skipped(r, sw_asprintf("conflicting device %s in %s and %s", name, other, path));
        (void)json_object_del(earlier, "device");
        return;
    }
    (void)json_object_set_new(
        r->devices, name, json_pack("{s:s,s:O,s:O}", "path", path, "file", file, "device", device));
}

int cdi_add(struct cdi_registry *r, const char *path, const char *text, size_t len,
            struct sw_err *err)
{
    json_auto_t *file = NULL;
    json_error_t where;
    json_t *device;
    size_t i;

    if (!sw_text_ends(path, ".json")) {
        if (cdi_yaml_load(&file, text, len, err) < 0)
            return err->code;
    } else if ((file = json_loadb(text, len, 0, &where)) == NULL) {
        return sw_err_set(err, SW_E_INVALID, "invalid JSON at line %d", where.line);
    }
    check_object(&(struct key_check){ .path = path, .warnings = &r->warnings }, file, file_keys);
    if (check(file, err) < 0)
        return err->code;
    json_array_foreach(json_object_get(file, "devices"), i, device)
    {
        add_device(r, path, file, device);
    }
    return 0;
}

static int add_file(struct cdi_registry *r, const char *dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err why;
    struct stat st;
    int result;

    if (stat(path, &st) < 0 || !S_ISREG(st.st_mode)) /* reading a FIFO would block */
        return 0;
    if (sw_text_ends(name, ".yml")) /* Docker does not read it either */
        result =
            sw_err_set(&why, SW_E_INVALID, "ignored, because the name must end in .yaml or .json");
    else
        result = sw_file_read(path, CDI_FILE_MAX_BYTES, &text, &why);
    sw_text_repair(path);
    if (result == 0)
        result = cdi_add(r, path, sw_buf_str(&text), text.len, &why);
    if (result == -ENOMEM)
        return sw_err_set(err, -ENOMEM, "read the CDI files");
    if (result < 0) {
        sw_text_repair(why.msg);
        warn_skipped(r, sw_asprintf("%s: %s", path, why.msg));
    }
    return 0;
}

static int add_directory(struct cdi_registry *r, const char *dir, struct sw_err *err)
{
    DIR *d = opendir(dir);
    const struct dirent *e;
    int result = 0;

    if (d == NULL) {
        if (errno != ENOENT)
            warn_skipped(r, sw_asprintf("%s: %s", dir, strerror(errno)));
        return 0;
    }
    while (result == 0 && (e = readdir(d)) != NULL)
        if (sw_text_ends(e->d_name, ".json") || sw_text_ends(e->d_name, ".yaml") ||
            sw_text_ends(e->d_name, ".yml"))
            result = add_file(r, dir, e->d_name, err);
    (void)closedir(d);
    return result;
}

int cdi_load(struct cdi_registry **out, const struct cdi_dirs *dirs, struct sw_err *err)
{
    struct cdi_registry *r = sw_calloc(1, sizeof(*r));
    int result = 0;

    r->devices = json_object();
    for (size_t i = 0; result == 0 && i < dirs->n; i++)
        result = add_directory(r, dirs->paths[i], err);
    if (result < 0)
        cdi_free(r);
    else
        *out = r;
    return result;
}

void cdi_free(struct cdi_registry *r)
{
    if (r == NULL)
        return;
    json_decref(r->devices);
    sw_strs_fini(&r->warnings);
    sw_free(r);
}

void cdi_names(const struct cdi_registry *r, struct sw_strs *out)
{
    const json_t *entry;
    const char *name;

    json_object_foreach(r->devices, name, entry)
    {
        if (json_object_get(entry, "device") != NULL)
            sw_strs_insert(out, name);
    }
}

const struct sw_strs *cdi_warnings(const struct cdi_registry *r)
{
    return &r->warnings;
}

int cdi_explain_missing(const struct cdi_registry *r, struct sw_err *err)
{
    const struct sw_err missing = *err;

    if (r->skipped != NULL) {
        (void)sw_err_set(err, missing.code, "%s (%s)", missing.msg, r->skipped);
        sw_text_repair(err->msg); /* it may have been truncated */
    }
    return err->code;
}
