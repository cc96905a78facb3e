/* SPDX-License-Identifier: Apache-2.0
 * build_sources.c - the inputs of a BuildKit build: the context, named contexts and the
 * Dockerfile. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/builder/build_session.h"
#include "cli/cmd/common.h"
#include "common/base/path.h"
#include "common/io/file.h"
#include "common/rules/archive.h"
#include "common/tar/tar.h"

#define FILE_MAX (1u << 20)

static int add_folder(struct solve_request *o, const char *name, const char *path,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *full = cmd_absolute(path);
    struct stat st;

    if (stat(full, &st) < 0 || !S_ISDIR(st.st_mode))
        return sw_err_set(err, SW_E_INVALID, "unable to prepare context: path \"%s\" not found",
                          path);
    json_object_set_new(o->folders, name, json_string_nocheck(full));
    return 0;
}

static int add_named(struct solve_request *o, const char *pair, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    const char *where = text_cut(pair, '=', &name);
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    SW_CLEANUP(sw_free_ptr)
    char *local = cli_printf("local:named-%zu", json_object_size(o->folders));

    if (where == NULL || *name == '\0')
        return sw_err_set(err, SW_E_INVALID, "invalid context value: %s, expected key=value", pair);
    if (text_prefix(where, "service:"))
        return sw_err_set(
            err, SW_E_UNSUPPORTED,
            "%s: only a deploy takes a service as a build context; use docker-image://", pair);
    if (text_suffix(name, ":latest"))
        name[strlen(name) - strlen(":latest")] = '\0';
    key = cli_printf("context:%s", name);
    js_put(o->attrs, key, text_is_remote(where) ? where : local);
    return text_is_remote(where) ? 0 : add_folder(o, local + strlen("local:"), where, err);
}

static int read_dockerfile(struct solve_request *o, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *ignore = cli_printf("%s.dockerignore", path);

    if (cmd_read(path, FILE_MAX, &o->dockerfile, err) < 0)
        return sw_err_wrap(err, "failed to read dockerfile");
    js_put(o->attrs, "dockerfilekey", "dockerfile");
    if (strcmp(path, "-") == 0)
        return 0;
    js_put(o->attrs, "filename", sw_path_base(path));
    o->has_ignore = access(ignore, F_OK) == 0;
    return o->has_ignore ? cmd_read(ignore, FILE_MAX, &o->ignore, err) : 0;
}

static int find_dockerfile(struct solve_request *o, const char *folder, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *upper = cli_printf("%s/Dockerfile", folder);
    SW_CLEANUP(sw_free_ptr) char *lower = cli_printf("%s/dockerfile", folder);

    return read_dockerfile(o, access(upper, F_OK) < 0 && access(lower, F_OK) == 0 ? lower : upper,
                           err);
}

/* Standard input is either a context archive or a Dockerfile without a context. */
static int from_stdin(struct solve_request *o, const char *file, struct sw_err *err)
{
    int r = context_read_some(STDIN_FILENO, TAR_BLOCK, &o->stdin_head);

    if (r == 0 && sw_is_archive(o->stdin_head.data, o->stdin_head.len) && strcmp(file, "-") != 0) {
        js_put(o->attrs, "context", SOLVE_STDIN);
        return 0;
    }
    if (*file != '\0')
        return sw_err_set(
            err, SW_E_INVALID,
            "ambiguous Dockerfile source: both stdin and flag correspond to Dockerfiles");
    o->dockerfile = o->stdin_head;
    sw_buf_init(&o->stdin_head);
    if (r == 0)
        r = sw_fd_read(STDIN_FILENO, FILE_MAX, &o->dockerfile);
    return r < 0 ? sw_err_errno(err, -r, "read standard input") : 0;
}

int build_sources(struct solve_request *o, const struct args *args, const char *dockerfile,
                  struct sw_err *err)
{
    const struct strv *named = args_list(args, "build-context");
    const char *where = args->pos.v[0];
    const char *file = args_str(args, "file");

    for (size_t i = 0; i < named->n; i++) {
        if (add_named(o, named->v[i], err) < 0)
            return err->code;
    }
    js_put(o->attrs, "filename", *file != '\0' && strcmp(file, "-") != 0 ? file : "Dockerfile");
    if (strcmp(where, "-") == 0)
        return from_stdin(o, file, err);
    if (text_is_remote(where))
        js_put(o->attrs, "context", where);
    else if (add_folder(o, "context", where, err) < 0)
        return err->code;
    if (dockerfile != NULL) {
        js_put(o->attrs, "dockerfilekey", "dockerfile");
        sw_buf_puts(&o->dockerfile, dockerfile);
        return 0;
    }
    if (text_is_remote(where) && *file != '/' && strcmp(file, "-") != 0)
        return 0; /* the Dockerfile is in the remote context */
    return *file != '\0' ? read_dockerfile(o, file, err) : find_dockerfile(o, where, err);
}
