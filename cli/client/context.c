/* SPDX-License-Identifier: Apache-2.0
 * context.c - read and write the files under ~/.docker/contexts. */
#include "cli/client/context.h"

#include <ctype.h>
#include <dirent.h>
#include <string.h>

#include "cli/client/config.h"
#include "cli/client/digest.h"
#include "cli/render/gojson.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define META_MAX (1u << 20)

int context_check_name(const char *name, struct sw_err *err)
{
    size_t n = strlen(name);

    if (n == 0)
        return sw_err_set(err, SW_E_INVALID, "context name cannot be empty");
    if (strcmp(name, CONTEXT_DEFAULT) == 0)
        return sw_err_set(err, SW_E_INVALID, "\"default\" is a reserved context name");
    if (n < 2 || !isalnum((unsigned char)*name) ||
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.+-") != n)
        return sw_err_set(err, SW_E_INVALID,
                          "context name \"%s\" is invalid, names are validated against regexp "
                          "\"^[a-zA-Z0-9][a-zA-Z0-9_.+-]+$\"",
                          name);
    return 0;
}

static char *dir_of(const char *part, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *top = config_path("contexts");
    SW_CLEANUP(sw_free_ptr) char *hash = digest_hex(name);

    return cli_printf("%s/%s/%s", top, part, hash);
}

char *context_meta_dir(const char *name)
{
    return dir_of("meta", name);
}

char *context_tls_dir(const char *name)
{
    return dir_of("tls", name);
}

static int load(const char *dir, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s/meta.json", dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *meta;
    int r = sw_file_read(path, META_MAX, &text, err);

    if (r == SW_FILE_ABSENT)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "context not found: open %s: no such file or directory", path);
    if (r < 0)
        return r;
    meta = json_loadb(sw_buf_str(&text), text.len, 0, NULL);
    if (!json_is_object(meta)) {
        json_decref(meta);
        return sw_err_set(err, SW_E_INVALID, "%s is damaged", path);
    }
    *out = meta;
    return 0;
}

int context_load(const char *name, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = context_meta_dir(name);

    return load(dir, out, err) < 0 ? sw_err_wrap(err, "context \"%s\"", name) : 0;
}

json_t *context_all(void)
{
    SW_CLEANUP(sw_free_ptr) char *top = config_path("contexts/meta");
    json_t *all = json_array();
    DIR *d = opendir(top);
    const struct dirent *e;

    while (d != NULL && (e = readdir(d)) != NULL) {
        SW_CLEANUP(sw_free_ptr) char *dir = cli_printf("%s/%s", top, e->d_name);
        json_t *meta = NULL;
        struct sw_err err;

        if (*e->d_name == '.')
            continue;
        if (load(dir, &meta, &err) == SW_E_NOT_FOUND)
            continue;
        if (meta == NULL) {
            meta = json_object();
            js_set_str(meta, "Name", e->d_name);
            js_set_str(meta, "Error", err.msg);
        }
        (void)json_array_append_new(all, meta);
    }
    if (d != NULL)
        (void)closedir(d);
    return all;
}

int context_save(const json_t *meta, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = context_meta_dir(js_str(meta, "Name"));
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s/meta.json", dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    gojson_compact(&text, meta, false);
    if (sw_dir_make(dir, 0755, err) < 0)
        return err->code;
    return sw_file_write(path, text.data, text.len, 0644, err);
}

int context_remove(const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = context_meta_dir(name);
    int r = sw_remove_tree(dir, err);

    return r < 0 ? r : context_tls_remove(name, NULL, err);
}

/* ---- certificates ---------------------------------------------------------------------------- */

static void list_files(const char *dir, json_t *names)
{
    DIR *d = opendir(dir);
    const struct dirent *e;

    while (d != NULL && (e = readdir(d)) != NULL)
        if (*e->d_name != '.')
            js_append_str(names, e->d_name);
    if (d != NULL)
        (void)closedir(d);
    js_sort_strings(names);
}

json_t *context_tls_list(const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *top = context_tls_dir(name);
    json_t *all = json_object();
    json_auto_t *endpoints = json_array();
    json_t *one;
    size_t i;

    list_files(top, endpoints);
    json_array_foreach(endpoints, i, one)
    {
        SW_CLEANUP(sw_free_ptr) char *dir = cli_printf("%s/%s", top, json_string_value(one));
        json_t *files = json_array();

        list_files(dir, files);
        (void)json_object_set_new(all, json_string_value(one), files);
    }
    return all;
}

char *context_tls_path(const char *name, const char *endpoint, const char *file)
{
    SW_CLEANUP(sw_free_ptr) char *top = context_tls_dir(name);

    return cli_printf("%s/%s/%s", top, endpoint, file);
}

int context_tls_write(const char *name, const char *endpoint, const char *file,
                      const struct sw_buf *content, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = context_tls_path(name, endpoint, file);
    SW_CLEANUP(sw_free_ptr) char *top = config_path("contexts");

    if (sw_dir_make(top, 0755, err) < 0 || sw_dir_make_for(path, 0700, err) < 0)
        return err->code;
    return sw_file_write(path, content->data, content->len, 0600, err);
}

int context_tls_remove(const char *name, const char *endpoint, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *top = context_tls_dir(name);
    SW_CLEANUP(sw_free_ptr)
    char *dir =
        cli_printf("%s%s%s", top, endpoint != NULL ? "/" : "", endpoint != NULL ? endpoint : "");

    return sw_remove_tree(dir, err);
}
