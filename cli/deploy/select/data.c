/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/data.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/digest.h"
#include "cli/deploy/read/uploads.h"
#include "common/base/macro.h"
#include "common/project/chunks.h"
#include "common/rules/service/project_files.h"
#include "common/tar/tar.h"

struct listing {
    const char *next; /* what the reader has not been given yet */
    struct sw_buf tar;
};

static int list_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    struct listing *l = arg;
    SW_CLEANUP(sw_buf_fini) struct sw_buf link = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *digest = digest_hex_of(l->next, (size_t)e->size);
    struct tar_entry listed = *e;

    (void)err;
    if (e->type == TAR_FILE) {
        sw_buf_printf(&link, "%s%zu", digest, (size_t)e->size);
        listed.link = (char *)link.data;
        listed.size = 0;
    }
    tar_put(&l->tar, &listed);
    return 0;
}

/* Appends the compressed listing of @tar to @out; nothing if that is empty. */
static void make_listing(const struct sw_buf *tar, struct sw_buf *out)
{
    struct listing l = { sw_buf_str(tar), SW_BUF_INIT };
    SW_CLEANUP(tar_fini)
    struct tar_reader reader = { .on_entry = list_entry, .arg = &l, .list_only = true };
    struct sw_err ignored; /* the archive is our own */

    if (tar->len == 0)
        return;
    /* With one block at a time, list_entry() finds a file's content at l.next. */
    while (l.next < sw_buf_str(tar) + tar->len) {
        l.next += TAR_BLOCK;
        (void)tar_push(&reader, l.next - TAR_BLOCK, TAR_BLOCK, &ignored);
    }
    tar_put_end(&l.tar);
    sw_buf_puts(out, SW_CHUNKS_MAGIC);
    for (size_t at = 0; at < l.tar.len; at += SW_CHUNK_BYTES_MAX)
        sw_chunk_compress(l.tar.data + at, SW_MIN(l.tar.len - at, SW_CHUNK_BYTES_MAX), out);
    sw_buf_fini(&l.tar);
}

struct exchange {
    struct sw_buf listing;
    size_t sent;
    struct sw_buf answer;
};

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    struct exchange *x = arg;
    const size_t n = SW_MIN(room, x->listing.len - x->sent);

    memcpy(out, sw_buf_str(&x->listing) + x->sent, n);
    x->sent += n;
    return (ssize_t)n;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    (void)err;
    sw_buf_add(&((struct exchange *)arg)->answer, data, n);
    return 0;
}

static char *url_of(const json_t *copy, const char *action, const char *path)
{
    struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/nodes/", js_str(copy, "NodeID"), "");
    url_path(&url, "/volumes/", js_str(copy, js_get(copy, "Volume") != nullptr ? "Volume" : "Name"),
             action);
    url_query(&url, "path", path);
    return cli_take(&url);
}

static char *permit_url(const json_t *copy, const char *path, const char *digest)
{
    SW_CLEANUP(sw_free_ptr) char *url = url_of(copy, "/permit-replacing", path);

    return cli_printf("%s&archive=%s", url, digest);
}

/* @out: the paths in the volume. */
static int ask_node(const struct deploy_mounts *m, const json_t *copy,
                    const struct project_mount *mount, const struct sw_buf *tar, json_t **out,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *url = url_of(copy, "/check-project", js_str(mount->mount, "VolumeOptions.Subpath"));
    struct exchange x = { 0 };
    const struct client_stream request = { .method = "POST",
                                           .path = url,
                                           .upload_fd = -1,
                                           .on_upload = on_upload,
                                           .content_type = "application/octet-stream",
                                           .on_data = on_data,
                                           .arg = &x };
    int r;

    make_listing(tar, &x.listing);
    r = client_stream(m->cluster->client, &request, err);
    *out = r == 0 ? json_loads(sw_buf_str(&x.answer), 0, NULL) : NULL;
    sw_buf_fini(&x.listing);
    sw_buf_fini(&x.answer);
    return r;
}

static char *options_for(const struct deploy_mounts *m, const char *option,
                         const struct strv *paths)
{
    struct sw_buf text = SW_BUF_INIT;

    for (size_t i = 0; i < paths->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(m->source->dir, paths->v[i]);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

        sw_buf_printf(&text, " --%s %s", option, word);
    }
    return cli_take(&text);
}

static void refuse(const struct deploy_mounts *m, const struct strv *paths)
{
    SW_CLEANUP(sw_free_ptr) char *first = project_relative(m->source->dir, paths->v[0]);
    SW_CLEANUP(sw_free_ptr) char *more = cli_printf(" and %zu more", paths->n - 1);
    SW_CLEANUP(sw_free_ptr) char *keep = options_for(m, "no-upload", paths);
    SW_CLEANUP(sw_free_ptr) char *replace = options_for(m, "upload", paths);

    deploy_refuse(m->command,
                  "%s%s: the deploy would undo what tasks have changed there\n"
                  "  Pass%s to keep the cluster's file%s.\n"
                  "  Pass%s to apply this machine's version, and move the cluster's aside.",
                  first, paths->n > 1 ? more : "", keep, paths->n > 1 ? "s" : "", replace);
}

/* Whether one of @named is a file in @mount, or one that the project has deleted. */
static bool names_file_in(const struct strv *named, const struct project_mount *mount)
{
    for (size_t i = 0; i < named->n; i++) {
        struct stat st;

        if (project_below(mount->path, named->v[i]) != nullptr &&
            (stat(named->v[i], &st) < 0 || !S_ISDIR(st.st_mode)))
            return true;
    }
    return false;
}

/* Whether later deploys need the --upload of @path to send it at all. */
static bool is_sent_by_option(const struct project_tree *t, const char *path)
{
    const char *upload = project_nearest(&t->plan->uploads, path);

    if (upload != nullptr)
        return strcmp(upload, path) == 0;
    return project_git_find(t->git, path) == nullptr && !strv_has(&t->sources, path) &&
           access(path, F_OK) == 0;
}

static bool is_left_out(const struct deploy_mounts *m, const struct project_tree *t,
                        const char *path)
{
    return project_is_declined(t, path) ||
           (project_nearest(&m->choices->untracked, path) != nullptr &&
            project_nearest(&t->upload, path) == nullptr &&
            project_git_find(t->git, path) == nullptr);
}

bool data_check(const struct deploy_mounts *m, const struct project_tree *t,
                const struct project_mount *mount, const struct project_archive *a, bool is_changed,
                struct strv *declined, struct deploy_files *out)
{
    const char *root = project_nearest(&t->plan->volumes, mount->path);
    const size_t n_permits = out->permits.n;
    SW_CLEANUP(strv_fini) struct strv refused = { 0 };
    SW_CLEANUP(strv_fini) struct strv named = { 0 };
    SW_CLEANUP(sw_free_ptr) char *digest = nullptr;
    const json_t *copy, *each;
    size_t i, k;

    uploads_typed(m->source, "upload", &named);
    /* A node may have left out a file of the deployed archive, which --upload now asks for. */
    if (!is_changed && !names_file_in(&named, mount))
        return false;
    json_array_foreach(m->copies, i, copy)
    {
        const char *state = js_str(copy, "State");
        json_auto_t *paths = NULL;
        struct sw_err why;
        int r;

        /* NoData is no reason to skip a copy, because the node's report may be on its way. */
        if (!js_is(copy, "Name", js_str(mount->mount, "Source")) ||
            (*state != '\0' && strcmp(state, "current") != 0 && strcmp(state, "unused") != 0))
            continue;
        r = ask_node(m, copy, mount, &a->tar, &paths, &why);
        /* After any other failure, the node still protects the files when it applies the archive. */
        if (r < 0 && r != SW_E_NOT_FOUND && names_file_in(&named, mount) &&
            !js_bool(copy, "NoData"))
            compose_warn(&stack_world,
                         "%s: --upload replaces no file that tasks have changed, because their "
                         "node cannot be asked: %s",
                         mount->place, why.msg);
        json_array_foreach(paths, k, each)
        {
            const char *rest = project_below(SW_PROJECT_ROOT, js_text(each));
            SW_CLEANUP(sw_free_ptr) char *path = project_join(root, rest != NULL ? rest : "");

            if (strv_has(&named, path)) {
                if (digest == nullptr)
                    digest = digest_hex_of(sw_buf_str(&a->tar), a->tar.len);
                if (!is_sent_by_option(t, path))
                    strv_add(&out->spent, path); /* the permission holds once */
                strv_take(&out->permits, permit_url(copy, js_text(each), digest));
            } else if (is_left_out(m, t, path)) {
                sw_strs_insert(declined, path);
            } else {
                sw_strs_insert(&refused, path);
            }
        }
    }
    if (refused.n > 0)
        refuse(m, &refused);
    return out->permits.n > n_permits;
}
