/* SPDX-License-Identifier: Apache-2.0
 * container_cp.c - "cp": copy files between a container and the local file system. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/download.h"
#include "cli/cmd/pack.h"

/* Go's os.FileMode. */
#define GO_FOLDER  (1LL << 31)
#define GO_SYMLINK (1LL << 27)
#define GO_DEVICE  (1LL << 26)

struct copying {
    struct cli *cli;
    struct client *c;
    const char *container;
    const char *from, *to; /* paths, without the container */
    bool follow, owners;   /* --follow-link, --archive */
    bool verbose;          /* print "Successfully copied" */
};

static void print_done(const struct copying *k, uint64_t bytes, const char *to)
{
    SW_CLEANUP(sw_free_ptr) char *size = cmd_size((double)bytes, 3);

    if (k->verbose)
        fprintf(stderr, "Successfully copied %s to %s\n", size, to);
}

/* ---- the container's side -------------------------------------------------------------------- */

static char *archive_url(const struct copying *k, const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/containers/", k->container, "/archive");
    url_query(&url, "path", path);
    return cli_take(&url);
}

/* Returns the stat information of @path in the container, or NULL if it does not exist. */
static json_t *stat_inside(const struct copying *k, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *url = archive_url(k, path);
    struct sw_err absent;

    if (client_call(k->c, "HEAD", url, NULL, NULL, &absent) < 0)
        return NULL;
    return client_path_stat(k->c);
}

/* Returns the target of @path according to its stat information @st, or NULL if it is not a
 * symbolic link. Release with sw_free(). */
static char *link_inside(const char *path, const json_t *st)
{
    const char *target = js_str(st, "linkTarget");
    SW_CLEANUP(sw_free_ptr) char *folder = NULL;
    SW_CLEANUP(sw_free_ptr) char *last = NULL;

    if ((js_int(st, "mode") & GO_SYMLINK) == 0)
        return NULL;
    copy_cut(path, &folder, &last);
    return copy_clean(folder, target);
}

/* ---- from the container ---------------------------------------------------------------------- */

struct receiving {
    const struct copying *k;
    const char *from;  /* the requested path */
    const char *named; /* name for the copy; NULL: the last component of @from */
    struct copy_end to;
    struct copy_plan plan;
    struct unpack *unpack;
    uint64_t bytes;
};

/* Called at the first data, because only the response headers tell whether the source is a file or
 * a directory. */
static int begin(struct receiving *r, struct sw_err *err)
{
    json_auto_t *st = client_path_stat(r->k->c);
    const struct copy_end from = { r->from, true, (js_int(st, "mode") & GO_FOLDER) != 0 };

    if (copy_plan(&from, NULL, &r->to, &r->plan, err) < 0)
        return err->code;
    if (r->named != NULL && r->plan.from == NULL) { /* into a directory: keep the link's name */
        SW_CLEANUP(sw_free_ptr) char *folder = NULL;

        copy_cut(r->from, &folder, &r->plan.from);
        r->plan.to = cli_strdup(r->named);
    }
    return unpack_open(&r->unpack, &r->plan, err);
}

static int receive(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct receiving *r = arg;

    if (r->unpack == NULL && begin(r, err) < 0)
        return err->code;
    r->bytes += n;
    return unpack_push(r->unpack, data, n, err);
}

static int check_folder_of(const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *clean = copy_clean("/", path);
    SW_CLEANUP(sw_free_ptr) char *folder = NULL;
    SW_CLEANUP(sw_free_ptr) char *last = NULL;
    struct stat st;

    copy_cut(clean, &folder, &last);
    if (stat(folder, &st) < 0 && errno == ENOENT)
        return sw_err_set(err, SW_E_INVALID, "invalid output path: directory \"%s\" does not exist",
                          folder);
    if (stat(path, &st) == 0 && (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode)))
        return sw_err_set(err, SW_E_INVALID,
                          "invalid output path: \"%s\" must be a directory or a regular file: got "
                          "a device",
                          path);
    return 0;
}

static int copy_out(struct copying *k, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *cwd = cmd_cwd();
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    SW_CLEANUP(sw_free_ptr) char *folder = NULL;
    SW_CLEANUP(sw_free_ptr) char *named = NULL;
    SW_CLEANUP(sw_free_ptr) char *url = NULL;
    SW_CLEANUP(sw_free_ptr) char *to = copy_clean(cwd, k->to);
    char resolved[PATH_MAX];
    struct stat st;
    struct receiving r = { .k = k };
    struct client_stream s = { .method = "GET", .upload_fd = -1, .on_data = receive, .arg = &r };
    int result;

    if (k->follow) {
        json_auto_t *what = stat_inside(k, k->from);

        target = link_inside(k->from, what);
        if (target != NULL)
            copy_cut(k->from, &folder, &named);
    }
    r.from = target != NULL ? target : k->from;
    r.named = named;
    url = archive_url(k, r.from);
    if (strcmp(k->to, "-") == 0)
        return download_to_stdout(k->cli, url, err);
    if (check_folder_of(to, err) < 0)
        return err->code;
    r.to.exists = stat(to, &st) == 0;
    r.to.is_folder = r.to.exists && S_ISDIR(st.st_mode);
    r.to.path = r.to.exists && !r.to.is_folder && realpath(to, resolved) != NULL ? resolved : to;
    s.path = url;
    result = client_stream(k->c, &s, err);
    if (result == 0 && r.unpack != NULL)
        result = unpack_end(r.unpack, err);
    if (result == 0)
        print_done(k, r.bytes, to);
    unpack_close(r.unpack);
    copy_plan_fini(&r.plan);
    return result;
}

/* ---- to the container ------------------------------------------------------------------------ */

static int put(const struct copying *k, const char *folder, struct client_stream *s,
               struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = archive_url(k, folder);

    sw_buf_puts(&url, path);
    url_query(&url, "noOverwriteDirNonDir", "true");
    if (k->owners)
        url_query(&url, "copyUIDGID", "true");
    s->method = "PUT";
    s->path = sw_buf_str(&url);
    s->content_type = "application/x-tar";
    return client_stream(k->c, s, err);
}

/* Examines the local @path. With @follow, @found is the target of a symbolic link. */
static int stat_local(const char *path, bool follow, char **found, bool *is_folder,
                      struct sw_err *err)
{
    char resolved[PATH_MAX];
    struct stat st;

    if (follow && realpath(path, resolved) == NULL)
        return sw_err_set(err, -errno, "lstat %s: %s", path,
                          errno == ENOENT ? "no such file or directory" : strerror(errno));
    *found = follow ? cli_printf("%s%s", resolved, text_suffix(path, "/.") ? "/." : "")
                    : cli_strdup(path);
    if (lstat(*found, &st) < 0)
        return sw_err_set(err, -errno, "lstat %s: %s", path,
                          errno == ENOENT    ? "no such file or directory"
                          : errno == ENOTDIR ? "not a directory"
                                             : strerror(errno));
    *is_folder = S_ISDIR(st.st_mode);
    return 0;
}

static int send_files(const struct copying *k, const struct copy_end *to, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *cwd = cmd_cwd();
    SW_CLEANUP(sw_free_ptr) char *path = copy_clean(cwd, k->from);
    SW_CLEANUP(sw_free_ptr) char *found = NULL;
    SW_CLEANUP(sw_free_ptr) char *shown = cli_printf("%s:%s", k->container, to->path);
    SW_CLEANUP(copy_plan_fini) struct copy_plan plan = { .folder = NULL };
    struct copy_end from = { .exists = true };
    struct pack *pack = NULL;
    struct client_stream s = { .upload_fd = -1, .on_upload = pack_read };
    int r;

    if (stat_local(path, k->follow, &found, &from.is_folder, err) < 0)
        return err->code;
    from.path = found;
    if (copy_plan(&from, NULL, to, &plan, err) < 0)
        return err->code;
    if (plan.from == NULL && strcmp(found, path) != 0 && !text_suffix(path, "/.")) {
        SW_CLEANUP(sw_free_ptr) char *folder = NULL;
        SW_CLEANUP(sw_free_ptr) char *other = NULL;

        copy_cut(found, &folder, &plan.from);
        copy_cut(path, &other, &plan.to);
    }
    if (pack_open(&pack, found, &plan, err) < 0)
        return err->code;
    s.arg = pack;
    r = put(k, plan.folder, &s, err);
    if (r == 0)
        print_done(k, pack_size(pack), shown);
    pack_close(pack);
    return r;
}

static int copy_in(const struct copying *k, struct sw_err *err)
{
    json_auto_t *st = stat_inside(k, k->to);
    SW_CLEANUP(sw_free_ptr) char *target = link_inside(k->to, st);
    struct copy_end to = { .path = target != NULL ? target : k->to };
    struct client_stream s = { .upload_fd = STDIN_FILENO };

    if (target != NULL) {
        json_decref(st);
        st = stat_inside(k, target);
    }
    if ((js_int(st, "mode") & GO_DEVICE) != 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "destination \"%s:%s\" must be a directory or a regular file: got a device",
            k->container, k->to);
    to.exists = st != NULL;
    to.is_folder = (js_int(st, "mode") & GO_FOLDER) != 0;
    if (strcmp(k->from, "-") != 0)
        return send_files(k, &to, err);
    if (!to.is_folder)
        return sw_err_set(err, SW_E_INVALID, "destination \"%s:%s\" must be a directory",
                          k->container, k->to);
    return put(k, to.path, &s, err);
}

int container_run_cp(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *source = NULL;
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;
    struct copying k = { .cli = cli,
                         .follow = args_bool(args, "follow-link"),
                         .owners = args_bool(args, "archive"),
                         .verbose = isatty(STDOUT_FILENO) && !args_bool(args, "quiet") };

    if (*args->pos.v[0] == '\0' || *args->pos.v[1] == '\0')
        return sw_err_set(err, SW_E_INVALID, "%s can not be empty",
                          *args->pos.v[0] == '\0' ? "source" : "destination");
    k.from = copy_split(args->pos.v[0], &source);
    k.to = copy_split(args->pos.v[1], &destination);
    if (*source != '\0' && *destination != '\0')
        return sw_err_set(err, SW_E_INVALID, "copying between containers is not supported");
    if (*source == '\0' && *destination == '\0')
        return sw_err_set(err, SW_E_INVALID, "must specify at least one container source");
    if (cli_client(cli, &k.c, err) < 0)
        return err->code;
    k.container = *source != '\0' ? source : destination;
    return *source != '\0' ? copy_out(&k, err) : copy_in(&k, err);
}

const struct option container_cp_options[] = {
    OPTION_BOOL("archive", 'a', "Archive mode (copy all uid/gid information)"),
    OPTION_BOOL("follow-link", 'L', "Always follow symbol link in SRC_PATH"),
    OPTION_BOOL(
        "quiet", 'q',
        "Suppress progress output during copy. Progress output is automatically suppressed if no "
        "terminal is attached"),
    OPTION_END,
};
