/* SPDX-License-Identifier: Apache-2.0
 * remote.c - download the URL sources of ADD, and remote build contexts. Each URL is fetched once
 * per build, before the step that needs it starts. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "agent/build/copy/copy_priv.h"
#include "agent/build/priv.h"
#include "agent/container/copy.h"
#include "agent/image/registry/fetch_url.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/dockerfile/address.h"
#include "common/io/file.h"
#include "common/rules/shown_url.h"

struct remote {
    struct sw_list link;
    struct build *b;
    char *word; /* the URL as written */
    char *dir;
    struct address address;
    struct registry_query *ask; /* NULL once the download has ended */
    char *got;                  /* the file's digest, or the commit ID */
    struct sw_err err;          /* code 0 on success */
};

void remotes_fini(struct build *b)
{
    sw_list_each_safe(l, &b->remotes)
    {
        struct remote *m = sw_list_entry(l, struct remote, link);

        if (m->ask != NULL)
            registry_ask_cancel(m->ask);
        sw_list_del(&m->link);
        address_fini(&m->address);
        sw_free(m->word);
        sw_free(m->dir);
        sw_free(m->got);
        sw_free(m);
    }
}

/* ---- one download ---------------------------------------------------------------------------- */

static void on_fetched(void *arg, const json_t *answer, const struct sw_err *err)
{
    struct remote *m = arg;
    const char *got = json_string_value(
        json_object_get(answer, m->address.kind == ADDRESS_FILE ? "digest" : "commit"));

    m->ask = NULL;
    m->got = sw_strdup(got != NULL ? got : "");
    if (err != NULL)
        m->err = *err;
    sw_turn_ask(&m->b->all->turn);
}

static int start(struct remote *m, struct sw_err *err)
{
    const struct builds_options *o = &m->b->all->o;
    const struct registry_fetch_url what = { .address = m->address.url,
                                             .ref = m->address.ref,
                                             .dir = m->dir };
    int r = sw_dir_make(m->dir, 0700, err);

    if (r == 0 && o->registry == NULL)
        r = sw_err_set(err, SW_E_UNSUPPORTED, "downloads are not available on this node");
    return r == 0 ? registry_fetch_url(&m->ask, o->registry, o->loop, &what, on_fetched, m, err)
                  : r;
}

static struct remote *find(const struct build *b, const char *word)
{
    sw_list_each(l, &b->remotes)
    {
        struct remote *m = sw_list_entry(l, struct remote, link);

        if (strcmp(m->word, word) == 0)
            return m;
    }
    return NULL;
}

/* Starts the download of @word, unless the build has done so before. */
static struct remote *get(struct build *b, const char *word)
{
    struct remote *m = find(b, word);

    if (m != NULL)
        return m;
    m = sw_calloc(1, sizeof(*m));
    m->b = b;
    sw_list_push_back(&b->remotes, &m->link);
    m->word = sw_strdup(word);
    m->dir = sw_asprintf("%s/remote-%p", b->dir, (void *)m);
    address_parse(word, &m->address);
    (void)start(m, &m->err);
    return m;
}

/* ---- the sources of a step ------------------------------------------------------------------- */

static int check(const struct stage_work *w, const struct remote *m, struct sw_err *err)
{
    const char *sum = instruction_flag(&w->in, "checksum");

    if (m->ask != NULL)
        return BUILD_WAIT;
    if (m->err.code != 0) {
        *err = m->err;
        return sw_err_wrap(err, "ADD %s", sw_shown_url(m->word).s);
    }
    if (sum == NULL || (m->address.kind == ADDRESS_FILE ? strcasecmp(sum, m->got) == 0
                                                        : strncmp(sum, m->got, strlen(sum)) == 0))
        return 0;
    return sw_err_set(err, SW_E_INVALID, "ADD %s: digest mismatch %s: %s", sw_shown_url(m->word).s,
                      m->got, sum);
}

int remotes_find(struct stage_work *w, struct sw_err *err)
{
    const struct sw_strs *args = &w->in.args;
    size_t remote = 0;
    int r = 0;

    if (w->in.kind != INSTRUCTION_ADD)
        return 0;
    for (size_t i = 0; r == 0 && i + 1 < args->n; i++) {
        if (address_kind(args->v[i]) == ADDRESS_NONE)
            continue;
        remote++;
        r = check(w, get(w->b, args->v[i]), err);
    }
    if (remote > 0 && instruction_flag(&w->in, "checksum") == NULL && w->b->events->source != NULL)
        w->b->events->source(w->b->arg, NULL, NULL);
    if (r == 0 && instruction_flag(&w->in, "checksum") != NULL && (remote != 1 || args->n != 2))
        return sw_err_set(err, SW_E_INVALID,
                          remote == 0 ? "checksum requires HTTP(S) or Git sources"
                                      : "checksum can't be specified for multiple sources");
    return r;
}

void remotes_add(const struct stage_work *w, struct sw_strs *out)
{
    for (size_t i = 0; w->in.kind == INSTRUCTION_ADD && i + 1 < w->in.args.n; i++) {
        const struct remote *m = find(w->b, w->in.args.v[i]);

        if (m == NULL)
            continue;
        sw_strs_add(out, m->word);
        sw_strs_add(out, m->dir);
        sw_strs_add(out, m->address.kind == ADDRESS_FILE ? m->address.name : m->address.folder);
    }
}

/* ---- the context ------------------------------------------------------------------------------ */

/* "github.com/user/repo#ref" is Docker's traditional shorthand for a repository. Release the result
 * with sw_free(). */
static char *context_address(const char *remote)
{
    size_t n = strcspn(remote, "#");
    bool whole = n > 4 && strncmp(remote + n - 4, ".git", 4) == 0;

    if (strncmp(remote, "github.com/", 11) != 0)
        return sw_strdup(remote);
    return sw_asprintf("https://%.*s%s%s", (int)n, remote, whole ? "" : ".git", remote + n);
}

/* Uses the requested subdirectory as the context, resolving symbolic links within the
 * repository. ".git" is only moved out of the context, because removing it would block the event
 * loop. A worker thread removes it later, with the build directory. */
static int take_repository(struct build *b, const struct remote *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *git = sw_asprintf("%s.git", m->dir);
    SW_CLEANUP(sw_close_ptr) int root = open(m->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    const char *folder = m->address.folder[0] != '\0' ? m->address.folder : ".";
    const bool keep_git = !b->o.classic && build_arg_is_true(b, "BUILDKIT_CONTEXT_KEEP_GIT_DIR");
    char name[64];
    char path[4096];
    ssize_t n;

    if (root < 0)
        return sw_err_errno(err, errno, "read the build context");
    if (!keep_git && renameat(root, ".git", AT_FDCWD, git) < 0)
        return sw_err_errno(err, errno, "move .git out of the build context");
    fd = inroot_open(root, folder, O_PATH | O_DIRECTORY, 0);
    if (fd < 0)
        return sw_err_errno(err, -fd, "%s in the repository", folder);
    (void)snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
    n = readlink(name, path, sizeof(path) - 1);
    if (n < 0)
        return sw_err_errno(err, errno, "read the build context");
    b->context_dir = sw_strndup(path, (size_t)n);
    return 0;
}

static void on_data(void *arg, const void *data, size_t len)
{
    struct build *b = arg;

    if (copy_write(b->context, data, len) <= BUILD_CONTEXT_HIGH)
        file_stream_resume(b->file_stream); /* otherwise on_drained() resumes it */
}

static void on_all_read(void *arg, const struct sw_err *err)
{
    struct build *b = arg;

    (void)err; /* swarm-unpack reports the truncated archive */
    b->file_stream = NULL;
    if (b->context != NULL)
        copy_write_end(b->context);
}

/* A tarball is extracted like an uploaded context. Any other file is the Dockerfile. */
static int take_file(struct build *b, const struct remote *m, struct sw_err *err)
{
    const struct copy_events ev = { .data = on_data, .done = on_all_read, .arg = b };
    SW_CLEANUP(sw_close_ptr) int dir = open(m->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const struct source file = { .dir = dir, .name = (char *)(uintptr_t)FETCH_URL_FILE };
    int r;

    if (dir < 0)
        return sw_err_errno(err, errno, "read the build context");
    if (!copy_step_is_packed(&file)) {
        b->context_dir = sw_strdup(m->dir);
        sw_free((char *)(uintptr_t)b->o.dockerfile);
        b->o.dockerfile = NULL;
        return renameat(dir, FETCH_URL_FILE, dir, "Dockerfile") < 0
                   ? sw_err_errno(err, errno, "read the Dockerfile")
                   : 0;
    }
    b->context_dir = sw_asprintf("%s/context", b->dir);
    r = build_begin_context(b, err);
    if (r == 0)
        r = file_stream_start(&b->file_stream, b->all->o.loop, dir, FETCH_URL_FILE, &ev, err);
    return r == 0 ? BUILD_WAIT : r;
}

int remote_context(struct build *b, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *word = NULL;
    struct remote *m;

    if (b->o.remote == NULL || b->context_dir != NULL)
        return 0;
    word = context_address(b->o.remote);
    if (address_kind(word) == ADDRESS_NONE)
        return sw_err_set(err, SW_E_INVALID, "the remote context is not a URL: %s",
                          sw_shown_url(word).s);
    m = get(b, word);
    if (m->ask != NULL)
        return BUILD_WAIT;
    if (m->err.code != 0) {
        *err = m->err;
        return sw_err_wrap(err, "the build context %s", sw_shown_url(word).s);
    }
    return m->address.kind == ADDRESS_FILE ? take_file(b, m, err) : take_repository(b, m, err);
}
