/* SPDX-License-Identifier: Apache-2.0
 * discover.c - find plugins by their files: DIR/NAME.EXT or DIR/NAME/NAME.EXT. */
#include <dirent.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/volume/plugin/client/plugin_priv.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/io/file.h"
#include "common/rules/plugin_name.h"

#define SPEC_MAX_BYTES 16384
#define PLUGINS_MAX    64 /* their names must fit into the node's description */

static const struct {
    const char *extension;
    mode_t type;
} kinds[] = { { ".sock", S_IFSOCK }, { ".spec", S_IFREG }, { ".json", S_IFREG } };

/* Return: the path, to be freed; NULL if @dir has no file for @name. */
static char *find_file(const char *dir, const char *name)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        SW_CLEANUP(sw_free_ptr) char *flat = sw_asprintf("%s/%s%s", dir, name, kinds[i].extension);
        SW_CLEANUP(sw_free_ptr)
        char *nested = sw_asprintf("%s/%s/%s%s", dir, name, name, kinds[i].extension);
        struct stat st;

        if (stat(flat, &st) == 0 && (st.st_mode & S_IFMT) == kinds[i].type)
            return sw_steal(flat);
        if (stat(nested, &st) == 0 && (st.st_mode & S_IFMT) == kinds[i].type)
            return sw_steal(nested);
    }
    return NULL;
}

static bool is_file_name(const char *name)
{
    return sw_plugin_name_is_valid(name) && sw_driver_is_plugin(name) && strchr(name, '/') == NULL;
}

static int read_address(const char *path, struct plugin_address *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (sw_text_ends(path, ".sock"))
        return plugin_address_unix(path, out, err);
    if (sw_file_read(path, SPEC_MAX_BYTES, &text, err) < 0)
        return err->code = SW_E_UNSUPPORTED;
    if (plugin_decode_spec(sw_buf_str(&text), sw_text_ends(path, ".json"), out, err) < 0)
        return sw_err_wrap(err, "%s", path);
    return 0;
}

int plugin_locate(const struct plugins_options *o, const char *name, struct plugin_address *out,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *untagged = sw_strndup(name, strcspn(name, ":"));

    if (sw_plugin_name_equal(name, untagged))
        name = untagged;
    for (size_t i = 0; i < o->n_dirs && is_file_name(name); i++) {
        SW_CLEANUP(sw_free_ptr) char *path = find_file(o->dirs[i], name);

        if (path != NULL)
            return read_address(path, out, err);
    }
    return sw_err_set(err, SW_E_NOT_FOUND, "it is not enabled, and has no socket or spec file");
}

static void add_entry(const char *dir, const char *entry, struct sw_strs *out)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(entry);
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (sw_text_ends(entry, kinds[i].extension))
            name[strlen(entry) - strlen(kinds[i].extension)] = '\0';
    }
    path = is_file_name(name) ? find_file(dir, name) : NULL;
    if (path != NULL)
        sw_strs_insert(out, name);
}

void plugin_discover(const struct plugins_options *o, struct sw_strs *out)
{
    for (size_t i = 0; i < o->n_dirs; i++) {
        DIR *d = opendir(o->dirs[i]);
        const struct dirent *e;

        if (d == NULL)
            continue;
        while (out->n < PLUGINS_MAX && (e = readdir(d)) != NULL)
            add_entry(o->dirs[i], e->d_name, out);
        (void)closedir(d);
    }
}
