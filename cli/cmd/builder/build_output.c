/* SPDX-License-Identifier: Apache-2.0
 * build_output.c - the destination of a build: --output, --tag and --push.
 *
 * Files are always requested as a tar archive. For "type=local" the archive is extracted by the
 * same code as for "cp", which never writes outside the destination. */
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/builder/build_session.h"
#include "cli/cmd/common.h"
#include "common/io/file.h"

static int on_folder(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct build_output *out = arg;

    if (out->unpack == NULL && (sw_dir_make(out->dest.folder, 0755, err) < 0 ||
                                unpack_open(&out->unpack, &out->dest, err) < 0))
        return err->code;
    return unpack_push(out->unpack, data, n, err);
}

static int on_archive(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct build_output *out = arg;

    if (out->file.path == NULL &&
        output_file_open(&out->file, out->dest.folder, OUTPUT_DASH, err) < 0)
        return err->code;
    return output_file_write(&out->file, data, n, err);
}

static int to_files(struct build_output *out, struct solve_request *o, bool folder,
                    const char *dest, struct sw_err *err)
{
    bool piped = *dest == '\0' || strcmp(dest, "-") == 0;

    if (piped && (folder || isatty(STDOUT_FILENO)))
        return sw_err_set(err, SW_E_INVALID, "dest is required for the output %s",
                          folder ? "local" : "tar");
    if (!folder)
        output_file_check_tar_name(dest);
    out->dest.folder = cli_strdup(piped ? "-" : dest);
    o->exporter = "tar";
    o->on_output = folder ? on_folder : on_archive;
    o->arg = out;
    return 0;
}

static int read_output(struct build_output *out, struct solve_request *o, const char *text,
                       struct sw_err *err)
{
    static const char *const known[] = {
        "type", "dest", "name", "push", "rewrite-timestamp", NULL
    };
    json_auto_t *f = json_object();
    const char *type;

    if (strchr(text, '=') == NULL)
        return to_files(out, o, strcmp(text, "-") != 0, text, err);
    if (build_fields(text, known, f, err) < 0)
        return err->code;
    type = js_str(f, "type");
    if (strcmp(type, "local") == 0 || strcmp(type, "tar") == 0)
        return to_files(out, o, strcmp(type, "local") == 0, js_str(f, "dest"), err);
    if (strcmp(type, "cacheonly") == 0)
        o->exporter = "";
    else if (js_get(f, "dest") != NULL ||
             (strcmp(type, "docker") != 0 && strcmp(type, "image") != 0 &&
              strcmp(type, "registry") != 0))
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "not supported; use \"save\" to write an image to a file");
    if (js_get(f, "rewrite-timestamp") != NULL &&
        text_bool(js_str(f, "rewrite-timestamp"), &o->rewrite_timestamps, err) < 0)
        return err->code;
    if (js_get(f, "name") != NULL)
        text_split(js_str(f, "name"), ',', &o->tags);
    out->push = strcmp(type, "registry") == 0;
    return js_get(f, "push") != NULL ? text_bool(js_str(f, "push"), &out->push, err) : 0;
}

int build_output_open(struct build_output *out, struct solve_request *o, const struct args *args,
                      struct sw_err *err)
{
    const struct strv *given = args_list(args, "output");
    const struct strv *tags = args_list(args, "tag");

    cmd_append(&o->tags, tags);
    if (given->n > 0 && read_output(out, o, given->v[0], err) < 0)
        return sw_err_wrap(err, "--output %s", given->v[0]);
    out->push = out->push || args_bool(args, "push");
    if (given->n > 1 ||
        (strcmp(o->exporter, "moby") != 0 && (out->push || args_bool(args, "load"))))
        return sw_err_set(err, SW_E_UNSUPPORTED, "more than one output is not supported");
    return out->push && o->tags.n == 0
               ? sw_err_set(err, SW_E_INVALID, "tag is needed when pushing to registry")
               : 0;
}

int build_output_end(struct build_output *out, struct sw_err *err)
{
    if (out->file.path != NULL)
        return output_file_commit(&out->file, err);
    return out->unpack != NULL ? unpack_end(out->unpack, err) : 0;
}

void build_output_fini(struct build_output *out)
{
    output_file_fini(&out->file);
    unpack_close(out->unpack);
    copy_plan_fini(&out->dest);
}
