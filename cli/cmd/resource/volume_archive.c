/* SPDX-License-Identifier: Apache-2.0
 * volume_archive.c - swarm volume export and import. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "cli/cmd/output_file.h"
#include "cli/cmd/resource/volume_cluster.h"
#include "cli/cmd/resource/volume_copy.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "common/base/fd.h"
#include "common/base/path.h"

/* ---- the volume's node ----------------------------------------------------------------------- */

static bool equals(const char *text, size_t len, const char *other)
{
    return strlen(other) == len && strncmp(text, other, len) == 0;
}

static bool names_this_node(const json_t *info, const char *ref)
{
    const char *slash = strchr(ref, '/');

    return slash != NULL && (equals(ref, (size_t)(slash - ref), js_str(info, "Name")) ||
                             equals(ref, (size_t)(slash - ref), js_str(info, "Swarm.NodeID")));
}

/* GET /info cannot tell a worker from a manager that is locked or not running. Such a manager must
 * not take a name for that of its own volume, which may be an empty one. Docker's clients look for the
 * same text. */
static bool is_no_manager(const struct sw_err *err)
{
    return strstr(err->msg, "This node is not a swarm manager") != NULL;
}

/* A node that is no manager reaches only its own volumes. */
static int locate_locally(const json_t *info, const char *ref, struct sw_buf *url,
                          struct sw_err *err)
{
    const char *slash = strchr(ref, '/');
    const char *name = slash != NULL ? slash + 1 : ref;

    if (slash == ref || *name == '\0' || strchr(name, '/') != NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid volume \"%s\": expected NAME or NODE/NAME",
                          ref);
    if (slash != NULL && !names_this_node(info, ref))
        return sw_err_set(err, SW_E_INVALID,
                          "%s is not on this node, and only a manager can reach the volumes of "
                          "other nodes",
                          ref);
    url_path(url, "/volumes/", name, "");
    return 0;
}

/* Appends the path of the volume @ref to @url. @import: the arguments of an import, or NULL.
 * @found: returned; what the manager has answered, or NULL if this node is none. */
static int locate(struct cli *cli, const char *ref, const struct args *import, struct sw_buf *url,
                  json_t **found, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf query = SW_BUF_INIT;
    json_auto_t *info = NULL;

    if (cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    sw_buf_puts(&query, "/nodes/volumes/locate");
    url_query(&query, "name", ref);
    if ((import != NULL ? volume_import_locate(cli, ref, import, found, err)
                        : cli_get(cli, sw_buf_str(&query), found, err)) < 0) {
        if (err->code == SW_E_UNAVAILABLE && (import == NULL || !args_bool(import, "use")) &&
            (is_no_manager(err) || names_this_node(info, ref)))
            return locate_locally(info, ref, url, err);
        return err->code;
    }
    if (!js_is(*found, "NodeID", js_str(info, "Swarm.NodeID")))
        url_path(url, "/nodes/", js_str(*found, "NodeID"), "");
    url_path(url, "/volumes/", js_str(*found, "Name"), "");
    return 0;
}

/* ---- export ---------------------------------------------------------------------------------- */

struct sink {
    int fd;
    bool begun, failed;
};

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct sink *s = arg;
    const int r = sw_write_all(s->fd, data, n);

    s->begun = true;
    s->failed = r < 0;
    return r < 0 ? sw_err_errno(err, -r, "write the archive") : 0;
}

/* tar accepts an archive that ends between two entries. What was written to a pipe cannot be taken
 * back, so it gets an ending that is neither a header nor a whole number of blocks. */
static void mark_incomplete(int fd)
{
    static const char line[] = "\nswarm: the export failed, and this archive is incomplete\n";

    for (size_t n = 0; n < 2048; n += sizeof(line) - 1)
        (void)sw_write_all(fd, line, sizeof(line) - 1);
}

static int export_to(struct cli *cli, const char *path, int fd, struct sw_err *err)
{
    struct sink sink = { .fd = fd };
    const struct client_stream s = {
        .method = "POST", .path = path, .upload_fd = -1, .on_data = on_data, .arg = &sink
    };
    const int r = cli_stream(cli, &s, err);

    if (r == 0 || !sink.begun || sink.failed)
        return r;
    mark_incomplete(fd);
    return sw_err_set(err, SW_E_INTERNAL,
                      "the export was interrupted, and the archive is incomplete; the log of "
                      "swarmd on the volume's node has the reason");
}

int volume_export_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(output_file_fini) struct output_file out = { 0 };
    json_auto_t *found = NULL;

    if (output_file_open(&out, args_str(args, "output"), OUTPUT_PRIVATE | OUTPUT_DASH, err) < 0 ||
        locate(cli, args->pos.v[0], NULL, &url, &found, err) < 0)
        return err->code;
    cmd_warnings(found);
    output_file_check_tar_name(out.path);
    sw_buf_puts(&url, "/export");
    if (args_set(args, "pause"))
        url_query(&url, "pause", args_bool(args, "pause") ? "1" : "0");
    return export_to(cli, sw_buf_str(&url), out.fd, err) < 0 ? err->code
                                                             : output_file_commit(&out, err);
}

/* ---- import ---------------------------------------------------------------------------------- */

struct source {
    int fd;
    int error; /* the errno of a read */
    struct sw_buf *response;
};

static int on_response(void *arg, const char *data, size_t n, struct sw_err *err)
{
    (void)err;
    sw_buf_add(((struct source *)arg)->response, data, n);
    return 0;
}

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    struct source *s = arg;
    const ssize_t n = read(s->fd, out, room);

    s->error = n < 0 ? errno : 0;
    return n;
}

int volume_open_archive(const char *file, int *fd, struct sw_err *err)
{
    const bool is_stdin = *file == '\0' || strcmp(file, "-") == 0;

    if (is_stdin && isatty(STDIN_FILENO))
        return sw_err_set(err, SW_E_INVALID,
                          "standard input is a terminal; name or redirect an archive");
    *fd = is_stdin ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3) : open(file, O_RDONLY | O_CLOEXEC);
    return *fd < 0 ? sw_err_errno(err, errno, "open %s", is_stdin ? "standard input" : file) : 0;
}

void volume_add_targets(json_t *targets, const json_t *spec, const char *name)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, "TaskTemplate.ContainerSpec.Mounts"), i, mount)
    {
        if (js_is(mount, "Source", name) && !js_array_has(targets, js_str(mount, "Target")))
            js_append_str(targets, js_str(mount, "Target"));
    }
}

void volume_query_targets(struct sw_buf *url, json_t *targets, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *in_docker = cli_printf("/var/lib/docker/volumes/%s/_data", name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    js_append_str(targets, in_docker);
    gojson_compact(&text, targets, false);
    url_query(url, "targets", sw_buf_str(&text));
}

char *volume_explain_leading(const json_t *response, const char *prefix)
{
    const char *dir = js_str(response, "LeadingDirectory");
    unsigned n = 1;

    if (*dir == '\0')
        return nullptr;
    for (const char *p = dir; *p != '\0'; p++)
        n += *p == '/';
    return cli_printf("the archive has only the directory %1$s, so the files would be in %1$s "
                      "inside the volume; nothing was imported\n"
                      "  To import the content of that directory, add --strip-components %2$s%3$u\n"
                      "  To import the directory itself, add --strip-components %2$s0",
                      dir, prefix, n);
}

/* @found: of locate(). Only a manager knows where services mount the volume. */
static int query_layout(struct cli *cli, const struct args *args, const json_t *found,
                        struct sw_buf *url, struct sw_err *err)
{
    const char *name = sw_path_base(args->pos.v[0]);
    json_auto_t *targets = json_array();
    json_auto_t *services = nullptr;

    if (args_set(args, "strip-components")) {
        SW_CLEANUP(sw_free_ptr)
        char *n = cli_printf("%lld", (long long)args_int(args, "strip-components"));

        url_query(url, "strip", n);
        return 0;
    }
    if (found != nullptr && cli_get(cli, "/services", &services, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(services); i++)
        volume_add_targets(targets, js_get(json_array_get(services, i), "Spec"), name);
    volume_query_targets(url, targets, name);
    return 0;
}

int volume_import_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    json_auto_t *found = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf response = SW_BUF_INIT;
    json_auto_t *result = NULL;
    SW_CLEANUP(sw_free_ptr) char *refusal = NULL;
    struct source source = { .response = &response };
    struct client_stream s = { .method = "POST",
                               .upload_fd = -1,
                               .on_upload = on_upload,
                               .on_data = on_response,
                               .content_type = "application/x-tar",
                               .arg = &source };

    if (args_set(args, "from") && !args_bool(args, "use"))
        return sw_err_set(err, SW_E_INVALID, "--from needs --use");
    if (args_bool(args, "use") && volume_use_check(cli, args->pos.v[0], err) < 0)
        return sw_err_wrap(err, "--use");
    if (volume_open_archive(args_str(args, "input"), &fd, err) < 0 ||
        locate(cli, args->pos.v[0], args, &url, &found, err) < 0)
        return err->code;
    sw_buf_puts(&url, "/import");
    if (query_layout(cli, args, found, &url, err) < 0)
        return err->code;
    cmd_query_flag(&url, "replace", args, "replace");
    cmd_query_flag(&url, "force", args, "force");
    if (js_bool(found, "Use"))
        url_query(&url, "use", "1");
    /* The volume of a relative mount is named STACK.PATH. */
    const char *dot = strrchr(args->pos.v[0], '.');

    if (dot != NULL && strchr(dot, '/') == NULL)
        url_query(&url, "warnings", "1");
    source.fd = fd;
    s.path = sw_buf_str(&url);
    if (cli_stream(cli, &s, err) < 0)
        return source.error != 0 ? sw_err_errno(err, source.error, "read the archive") : err->code;
    result = json_loads(sw_buf_str(&response), 0, NULL);
    refusal = volume_explain_leading(result, "");
    if (refusal != NULL) {
        escape_printf(stderr, "%s\n", refusal);
        return 1;
    }
    cmd_warnings(result);
    if (args_bool(args, "use"))
        return volume_use_imported(cli, args, found, err);
    if (js_bool(found, "Use") && volume_use_imported(cli, args, found, err) < 0)
        return err->code;
    if (found != NULL)
        volume_await_import(cli, found);
    printf("%s\n", args->pos.v[0]);
    return 0;
}
