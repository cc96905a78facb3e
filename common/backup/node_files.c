/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/node_files.h"

#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/text.h"

#define ALL_MAX_BYTES   ((size_t)1 << 20) /* with the names and the errors */
#define ENTRY_BYTES     128               /* for the JSON around a file */
#define NAME_MAX_BYTES  128
#define ERROR_MAX_BYTES 256
#define NAME_CHARS      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

const char *node_file_hook(const Swarm__V1__ManifestFile *file)
{
    const char *name = strncmp(file->name, NODE_FILE_HOOKS, strlen(NODE_FILE_HOOKS)) == 0
                           ? file->name + strlen(NODE_FILE_HOOKS)
                           : "";

    return isalnum((unsigned char)name[0]) && name[strspn(name, NAME_CHARS)] == '\0' ? name : NULL;
}

bool node_file_has_node(const Swarm__V1__ManifestFile *file, const char *node_id)
{
    for (size_t i = 0; i < file->n_nodes; i++) {
        if (strcmp(file->nodes[i]->key, node_id) == 0)
            return true;
    }
    return false;
}

static bool is_equal(const Swarm__V1__ManifestFile *a, const Swarm__V1__ManifestFile *b)
{
    return strcmp(a->name, b->name) == 0 && strcmp(a->error, b->error) == 0 &&
           a->content.len == b->content.len &&
           (a->content.len == 0 || memcmp(a->content.data, b->content.data, a->content.len) == 0);
}

static Swarm__V1__ManifestFile *find_equal(const Swarm__V1__Manifest *m,
                                           const Swarm__V1__ManifestFile *f)
{
    for (size_t i = 0; i < m->n_node_files; i++) {
        if (is_equal(m->node_files[i], f))
            return m->node_files[i];
    }
    return NULL;
}

static size_t size_of(const Swarm__V1__ManifestFile *f)
{
    return ENTRY_BYTES + strlen(f->name) + strlen(f->error) + f->content.len;
}

bool node_files_add(Swarm__V1__Manifest *m, const Swarm__V1__ManifestFile *file,
                    const char *node_id, const char *hostname)
{
    static char no_room[] = "the files of all nodes together exceed 1 MiB";
    Swarm__V1__ManifestFile wanted = *file;
    Swarm__V1__ManifestFile *stored = find_equal(m, file);
    size_t total = size_of(file);
    Swarm__V1__Label *node;

    if ((node_file_hook(file) == NULL && strcmp(file->name, NODE_FILE_CONFIG) != 0) ||
        strlen(file->name) > NAME_MAX_BYTES || strlen(file->error) > ERROR_MAX_BYTES ||
        file->content.len > NODE_FILE_MAX_BYTES)
        return false;
    for (size_t i = 0; i < m->n_node_files; i++)
        total += size_of(m->node_files[i]);
    if (stored == NULL && total > ALL_MAX_BYTES) {
        wanted.content = (ProtobufCBinaryData){ 0 };
        wanted.error = no_room;
        stored = find_equal(m, &wanted);
    }
    if (stored == NULL) {
        wanted.n_nodes = 0;
        pb_add(&m->n_node_files, &m->node_files, stored = pb_clone(&wanted));
    }
    node = pb_new(&swarm__v1__label__descriptor);
    pb_set_string(&node->key, node_id);
    pb_set_string(&node->value, hostname);
    pb_add(&stored->n_nodes, &stored->nodes, node);
    return true;
}

void node_files_hide(Swarm__V1__Manifest *m)
{
    for (size_t i = 0; i < m->n_node_files; i++) {
        sw_free(m->node_files[i]->content.data);
        m->node_files[i]->content = (ProtobufCBinaryData){ 0 };
    }
}

/* ---- options ---- */

static char *trim(char *s)
{
    size_t len;

    s += strspn(s, " \t");
    for (len = strlen(s); len > 0 && isspace((unsigned char)s[len - 1]);)
        s[--len] = '\0';
    return s;
}

/* Source: the syntax of sw_conf_load(). */
static char *value_of(char *text)
{
    char *value = text + strspn(text, " \t");
    char *quote = *value == '"' || *value == '\'' ? strchr(value + 1, *value) : NULL;

    if (quote != NULL) {
        *quote = '\0';
        return value + 1;
    }
    for (char *c = text; *c != '\0'; c++) {
        if (isblank((unsigned char)c[0]) && c[1] == '#')
            c[1] = '\0';
    }
    return trim(text);
}

/* Adds "name=value" for each line that sets an option. */
static void read_options(ProtobufCBinaryData file, struct sw_strs *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *copy = NULL;
    struct sw_err ignored;
    char *rest, *line;

    if (file.len == 0)
        return;
    sw_buf_add(&text, file.data, file.len);
    (void)sw_text_clean_stored(&text, &ignored);
    copy = sw_strdup(sw_buf_str(&text));
    rest = copy;
    while ((line = strsep(&rest, "\n")) != NULL) {
        char *name = trim(strsep(&line, "="));
        SW_CLEANUP(sw_free_ptr) char *option = NULL;

        if (line == NULL || *name == '\0' || name[strspn(name, NAME_CHARS)] != '\0')
            continue;
        for (char *c = name; *c != '\0'; c++)
            *c = (char)tolower((unsigned char)*c);
        option = sw_asprintf("%s=%s", name, value_of(line));
        sw_strs_insert(out, option);
    }
}

static void add_missing(const struct sw_strs *options, const struct sw_strs *other,
                        struct sw_strs *out)
{
    for (size_t i = 0; i < options->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(options->v[i], strcspn(options->v[i], "="));

        if (!sw_strs_has(other, options->v[i]))
            sw_strs_insert(out, name);
    }
}

void node_files_compare_options(ProtobufCBinaryData a, ProtobufCBinaryData b, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs of_a = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs of_b = { 0 };

    read_options(a, &of_a);
    read_options(b, &of_b);
    add_missing(&of_a, &of_b, out);
    add_missing(&of_b, &of_a, out);
}
