/* SPDX-License-Identifier: Apache-2.0
 * context_archive.c - "context export" and "context import". The archive is a tar file that
 * contains meta.json and tls/ENDPOINT/FILE. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/context.h"
#include "cli/cmd/common.h"
#include "cli/cmd/output_file.h"
#include "cli/cmd/pack.h"
#include "cli/cmd/system/context.h"
#include "cli/render/gojson.h"
#include "common/base/macro.h"
#include "common/tar/tar.h"

#define ARCHIVE_MAX (10u << 20)

/* ---- export ---------------------------------------------------------------------------------- */

static void put(struct sw_buf *out, const char *path, enum tar_type type,
                const struct sw_buf *content)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_strdup(path);
    const struct tar_entry e = { .type = type,
                                 .path = name,
                                 .mode = type == TAR_FOLDER ? 0700 : 0600,
                                 .size = content != NULL ? content->len : 0 };

    pack_put(out, &e, content != NULL ? sw_buf_str(content) : "");
}

static void pack(const struct bundle *b, struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf meta = SW_BUF_INIT;
    const char *last = "";

    gojson_compact(&meta, b->meta, false);
    put(out, "meta.json", TAR_FILE, &meta);
    put(out, "tls", TAR_FOLDER, NULL);
    for (size_t i = 0; i < b->n; i++) {
        const struct bundle_file *f = &b->files[i];
        SW_CLEANUP(sw_free_ptr) char *folder = cli_printf("tls/%s", f->endpoint);
        SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s/%s", folder, f->name);

        if (strcmp(last, f->endpoint) != 0)
            put(out, folder, TAR_FOLDER, NULL);
        last = f->endpoint;
        put(out, path, TAR_FILE, &f->content);
    }
    tar_put_end(out);
}

int context_run_export(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(bundle_fini) struct bundle b = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const char *name = args->pos.v[0];
    SW_CLEANUP(sw_free_ptr)
    char *path =
        args->pos.n > 1 ? cli_strdup(args->pos.v[1]) : cli_printf("%s.dockercontext", name);
    const bool to_stdout = strcmp(path, "-") == 0;
    int r;

    if (bundle_load(cli, name, &b, err) < 0)
        return err->code;
    pack(&b, &out);
    if (to_stdout && isatty(STDOUT_FILENO))
        return sw_err_set(err, SW_E_INVALID,
                          "cowardly refusing to export to a terminal, specify a file path");
    if (*path == '\0') /* do not print a TLS key because a variable is unset */
        return sw_err_set(err, SW_E_INVALID, "the file path is empty");
    r = output_file_save(path, OUTPUT_PRIVATE | OUTPUT_EXCLUSIVE | OUTPUT_DASH, out.data, out.len,
                         err);
    if (r == -EEXIST)
        return sw_err_set(err, r, "open %s: file exists", path);
    if (r < 0 || to_stdout)
        return r;
    fprintf(stderr, "Written file \"%s\"\n", path);
    return 0;
}

/* ---- import ---------------------------------------------------------------------------------- */

struct incoming {
    struct bundle b;
    char *path; /* of the current entry; NULL if it is not a regular file */
    struct sw_buf content;
};

static int on_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    struct incoming *in = arg;

    sw_free(in->path);
    in->path = NULL;
    sw_buf_clear(&in->content);
    if (e->type != TAR_FILE)
        return 0;
    if (e->size > ARCHIVE_MAX)
        return sw_err_set(err, -EFBIG, "%s is too large (the limit is %u MiB)", e->path,
                          ARCHIVE_MAX >> 20);
    in->path = cli_strdup(e->path);
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct incoming *in = arg;

    (void)err;
    if (in->path != NULL)
        sw_buf_add(&in->content, data, n);
    return 0;
}

/* The name becomes a local path component, so it must not allow path traversal. */
static bool is_safe_name(const char *name)
{
    return *name != '\0' && *name != '.' && strchr(name, '/') == NULL;
}

static int on_end(void *arg, struct sw_err *err)
{
    struct incoming *in = arg;
    SW_CLEANUP(sw_free_ptr) char *endpoint = NULL;
    const char *file;

    if (in->path == NULL)
        return 0;
    if (strcmp(in->path, "meta.json") == 0) {
        json_decref(in->b.meta);
        in->b.meta = json_loadb(sw_buf_str(&in->content), in->content.len, 0, NULL);
        return json_is_object(in->b.meta)
                   ? 0
                   : sw_err_set(err, SW_E_INVALID, "meta.json is not a JSON object");
    }
    file = text_prefix(in->path, "tls/") ? text_cut(in->path + 4, '/', &endpoint) : NULL;
    if (file == NULL || !is_safe_name(endpoint) || !is_safe_name(file))
        return sw_err_set(err, SW_E_INVALID, "%s: unexpected context file", in->path);
    bundle_add(&in->b, endpoint, file, &in->content);
    return 0;
}

static int unpack(const struct sw_buf *archive, struct incoming *in, struct sw_err *err)
{
    struct tar_reader tar = {
        .on_entry = on_entry, .on_data = on_data, .on_end = on_end, .arg = in
    };
    int r;

    if (archive->len > 4 && memcmp(archive->data, "PK\3\4", 4) == 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "zip files are not supported: use a tar file from \"context export\"");
    r = tar_push(&tar, sw_buf_str(archive), archive->len, err);
    if (r == 0)
        r = tar_close(&tar, err);
    tar_fini(&tar);
    if (r == 0 && in->b.meta == NULL)
        r = sw_err_set(err, SW_E_INVALID, "invalid context: no metadata found");
    return r;
}

int context_run_import(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf archive = SW_BUF_INIT;
    struct incoming in = { .content = SW_BUF_INIT };
    const char *name = args->pos.v[0];
    json_auto_t *there = NULL;
    int r;

    (void)cli;
    if (context_check_name(name, err) < 0)
        return err->code;
    if (context_load(name, &there, err) != SW_E_NOT_FOUND)
        return sw_err_set(err, SW_E_CONFLICT, "context \"%s\" already exists", name);
    r = cmd_read(args->pos.v[1], ARCHIVE_MAX, &archive, err);
    if (r == 0)
        r = unpack(&archive, &in, err);
    if (r == 0)
        r = bundle_save(&in.b, name, err);
    bundle_fini(&in.b);
    sw_buf_fini(&in.content);
    sw_free(in.path);
    if (r < 0)
        return r;
    puts(name);
    (void)fflush(stdout);
    fprintf(stderr, "Successfully imported context \"%s\"\n", name);
    return 0;
}
