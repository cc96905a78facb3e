/* SPDX-License-Identifier: Apache-2.0
 *
 * Images in and out: load, import, save, pull, push. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/auth.h"
#include "cli/cmd/download.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/stream.h"
#include "cli/spec/imageref.h"

static int open_input(const char *path, int *fd, struct sw_err *err)
{
    *fd = open(path, O_RDONLY | O_CLOEXEC);
    if (*fd < 0)
        return sw_err_set(err, -errno, "open %s: %s", path,
                          errno == ENOENT ? "no such file or directory" : strerror(errno));
    return 0;
}

int image_run_load(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool quiet = args_bool(args, "quiet") || !isatty(STDOUT_FILENO);
    struct client_stream s = { .method = "POST",
                               .upload_fd = STDIN_FILENO,
                               .content_type = "application/x-tar" };
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    sw_buf_printf(&url, "/images/load?quiet=%d", quiet);
    if (image_platform_query(cli, args, "platform", "1.48", &url, err) < 0)
        return err->code;
    s.path = sw_buf_str(&url);
    if (args_set(args, "input")) {
        if (open_input(args_str(args, "input"), &fd, err) < 0)
            return err->code;
        s.upload_fd = fd;
    } else if (isatty(STDIN_FILENO)) {
        return sw_err_set(err, SW_E_INVALID, "requested load from stdin, but stdin is empty");
    }
    return stream_request(cli, &s, stdout, false, err);
}

int image_run_import(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *source = args->pos.v[0];
    const struct strv *changes = args_list(args, "change");
    bool remote = strncmp(source, "http://", 7) == 0 || strncmp(source, "https://", 8) == 0;
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct client_stream s = { .method = "POST",
                               .upload_fd = -1,
                               .content_type = "application/x-tar" };

    if (strcmp(source, "-") == 0)
        s.upload_fd = STDIN_FILENO;
    else if (!remote) {
        if (open_input(source, &fd, err) < 0)
            return err->code;
        s.upload_fd = fd;
    }
    sw_buf_puts(&url, "/images/create");
    for (size_t i = 0; i < changes->n; i++)
        url_query(&url, "changes", changes->v[i]);
    url_query(&url, "fromSrc", remote ? source : "-");
    cmd_query_value(&url, "message", args, "message");
    if (*image_default_platform(args) != '\0')
        url_query(&url, "platform", image_default_platform(args));
    if (args->pos.n > 1)
        url_query(&url, "repo", args->pos.v[1]);
    s.path = sw_buf_str(&url);
    return stream_request(cli, &s, stdout, false, err);
}

int image_run_save(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, "/images/get");
    for (size_t i = 0; i < args->pos.n; i++)
        url_query(&url, "names", args->pos.v[i]);
    if (image_platform_query(cli, args, "platform", "1.48", &url, err) < 0)
        return err->code;
    return download(cli, sw_buf_str(&url), args_str(args, "output"), "failed to save image", err);
}

int image_bad_name(const char *name, struct sw_err *err)
{
    bool upper = strpbrk(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL;
    SW_CLEANUP(sw_free_ptr) char *bare = cli_strndup(name, strcspn(name, ":@"));

    if (upper)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid reference format: repository name (%s%s) must be lowercase",
                          strchr(bare, '/') == NULL ? "library/" : "", bare);
    return sw_err_set(err, SW_E_INVALID, "invalid reference format");
}

int image_pull(struct cli *cli, const struct imageref *ref, const char *platform, FILE *out,
               bool quiet, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *familiar = imageref_familiar(ref);
    SW_CLEANUP(sw_free_ptr) char *repository = imageref_familiar_name(ref);
    SW_CLEANUP(sw_free_ptr) char *auth = auth_header(familiar);
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    struct client_stream s = { .method = "POST", .upload_fd = -1, .registry_auth = auth };

    sw_buf_puts(&url, "/images/create");
    url_query(&url, "fromImage", repository);
    if (*platform != '\0')
        url_query(&url, "platform", platform);
    if (ref->digest != NULL || ref->tag != NULL)
        url_query(&url, "tag", ref->digest != NULL ? ref->digest : ref->tag);
    (void)fflush(stdout);
    s.path = sw_buf_str(&url);
    return stream_request(cli, &s, out, quiet, err);
}

int image_run_pull(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *name = args->pos.v[0];
    bool all = args_bool(args, "all-tags");
    bool quiet = args_bool(args, "quiet");
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    SW_CLEANUP(sw_free_ptr) char *familiar = NULL;

    if (!imageref_parse(name, &ref))
        return image_bad_name(name, err);
    if (all && (ref.tag != NULL || ref.digest != NULL))
        return sw_err_set(err, SW_E_INVALID, "tag can't be used with --all-tags/-a");
    if (!all && ref.tag == NULL && ref.digest == NULL) {
        ref.tag = cli_strdup("latest");
        if (!quiet)
            printf("Using default tag: latest\n");
    }
    familiar = imageref_familiar(&ref);
    if (image_pull(cli, &ref, image_default_platform(args), stdout, quiet, err) < 0)
        return err->code;
    SW_CLEANUP(sw_free_ptr)
    char *full = strcmp(ref.domain, "docker.io") == 0 && !quiet
                     ? cli_printf("%s/%s%s%s%s%s", ref.domain, ref.path, ref.tag != NULL ? ":" : "",
                                  ref.tag != NULL ? ref.tag : "", ref.digest != NULL ? "@" : "",
                                  ref.digest != NULL ? ref.digest : "")
                     : cli_strdup(familiar);
    printf("%s\n", full);
    return 0;
}

/* @query selects the tag and the platform. Without a tag, all are pushed. */
static int push(struct cli *cli, const struct imageref *ref, const struct sw_buf *query, FILE *out,
                bool quiet, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *repository = imageref_familiar_name(ref);
    SW_CLEANUP(sw_free_ptr) char *found = auth_header(repository);
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    /* A push always carries the header: "{}" is nobody. */
    struct client_stream s = { .method = "POST",
                               .upload_fd = -1,
                               .registry_auth = found != NULL ? found : "e30=" };

    url_path(&url, "/images/", repository, "/push");
    sw_buf_puts(&url, sw_buf_str(query));
    fflush(stdout);
    s.path = sw_buf_str(&url);
    return stream_request(cli, &s, out, quiet, err);
}

int image_push(struct cli *cli, const char *name, FILE *out, bool quiet, struct sw_err *err)
{
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf query = SW_BUF_INIT;

    if (!imageref_parse(name, &ref))
        return image_bad_name(name, err);
    url_query(&query, "tag", ref.tag != NULL ? ref.tag : "latest");
    return push(cli, &ref, &query, out, quiet, err);
}

int image_run_push(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *name = args->pos.v[0];
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf query = SW_BUF_INIT;

    if (!imageref_parse(name, &ref))
        return image_bad_name(name, err);
    if (ref.digest != NULL)
        return sw_err_set(err, SW_E_INVALID, "cannot push a digest reference");
    if (ref.tag == NULL && !args_bool(args, "all-tags")) {
        ref.tag = cli_strdup("latest");
        if (!args_bool(args, "quiet"))
            printf("Using default tag: latest\n");
    }
    if (!args_bool(args, "all-tags"))
        url_query(&query, "tag", ref.tag);
    if (image_platform_query(cli, args, "platform", "1.46", &query, err) < 0 ||
        push(cli, &ref, &query, stdout, args_bool(args, "quiet"), err) < 0)
        return err->code;
    if (args_bool(args, "quiet"))
        printf("%s/%s%s%s\n", ref.domain, ref.path, ref.tag != NULL ? ":" : "",
               ref.tag != NULL ? ref.tag : "");
    return 0;
}
