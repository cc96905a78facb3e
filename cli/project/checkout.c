/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/checkout.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/client/digest.h"
#include "cli/client/process.h"
#include "cli/project/git_command.h"
#include "common/base/parse.h"

/* ---- running Git ----------------------------------------------------------------------------- */

static void start(struct process *p, const char *const *argv)
{
    /* A partial clone would fetch an object that it lacks. */
    const struct process_options o = { .variable = "GIT_ALLOW_PROTOCOL=none" };
    struct sw_err ignored; /* finish() then has no answer */

    *p = (struct process)PROCESS_INIT;
    (void)process_start(p, argv, o, &ignored);
}

/* Appends the output of @p to @lines, which may be NULL. Return: whether it has exited with 0. */
static bool finish(struct process *p, struct strv *lines)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const struct process_io io = { .output = &out, .timeout_s = GIT_TIMEOUT_S };
    struct sw_err ignored;
    const bool has_answer = p->pid > 0 && process_wait(p, &io, &ignored) == 0;

    process_fini(p);
    if (has_answer && lines != nullptr) {
        text_split(sw_buf_str(&out), '\n', lines);
        strv_remove(lines, lines->n - 1);
    }
    return has_answer;
}

static bool ask(const char *const *argv, struct strv *lines)
{
    struct process p;

    start(&p, argv);
    return finish(&p, lines);
}

static const char *line_at(const struct strv *lines, size_t i)
{
    return i < lines->n ? lines->v[i] : "";
}

static void add_commit(struct strv *commits, const char *id)
{
    strv_take(commits, cli_strndup(id, strnlen(id, CHECKOUT_ID_CHARS)));
}

/* ---- remotes --------------------------------------------------------------------------------- */

/* Source: git-clone(1), "GIT URLS". */
char *checkout_remote_key(const char *url)
{
    const char *scheme = strstr(url, "://");
    const char *start = scheme != nullptr ? scheme + strlen("://") : url;
    const size_t n_first = strcspn(start, scheme != nullptr ? "/" : ":/");
    const size_t n_host = scheme != nullptr || start[n_first] == ':' ? n_first : 0;
    SW_CLEANUP(sw_free_ptr) char *lower = text_lower(start);
    SW_CLEANUP(sw_free_ptr) char *authority = cli_strndup(lower, n_host);
    SW_CLEANUP(sw_free_ptr) char *host_digest = nullptr;
    SW_CLEANUP(sw_free_ptr) char *path_digest = nullptr;
    const char *host = strrchr(authority, '@') != nullptr ? strrchr(authority, '@') + 1 : authority;
    const char *path = lower + n_host + strspn(lower + n_host, ":/");
    size_t n = strcspn(path, "?#");

    while (n > 0 && path[n - 1] == '/')
        n--;
    if (n >= strlen(".git") && text_prefix(path + n - strlen(".git"), ".git"))
        n -= strlen(".git");
    while (n > 0 && path[n - 1] == '/')
        n--;
    host_digest = digest_hex_of(host, strcspn(host, ":"));
    path_digest = digest_hex_of(path, n);
    return cli_printf("%.*s@%.*s", (int)CHECKOUT_ID_CHARS, path_digest, (int)CHECKOUT_ID_CHARS,
                      host_digest);
}

/* @lines: "remote.NAME.url URL". */
static void read_remotes(struct project_checkout *c, const struct strv *lines)
{
    for (size_t i = 0; i < lines->n; i++) {
        const char *space = strchr(lines->v[i], ' ');
        const char *url = space != nullptr ? space + 1 : "";
        const char *path = url + (text_prefix(url, "file://") ? strlen("file://") : 0);

        if (*url != '\0')
            strv_take(&c->remotes, checkout_remote_key(url));
        if (*path == '/')
            strv_add(&c->local_remotes, path);
    }
}

/* ---- commits --------------------------------------------------------------------------------- */

/* @lines: "TIME COMMIT". */
static void read_commits(struct project_checkout *c, const struct strv *lines)
{
    c->time_s = sw_int_or(line_at(lines, 0), 0);
    for (size_t i = 0; i < lines->n; i++) {
        if (strchr(lines->v[i], ' ') != nullptr)
            add_commit(&c->commits, strchr(lines->v[i], ' ') + 1);
    }
}

/* A checkout of depth 1 lacks the parents of HEAD, but the commit names them. */
static void read_parents(struct project_checkout *c, const char *dir)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };

    (void)ask((const char *const[]){ GIT_IN(dir), "cat-file", "commit", "HEAD", nullptr }, &lines);
    for (size_t i = 1; text_prefix(line_at(&lines, i), "parent "); i++)
        add_commit(&c->commits, lines.v[i] + strlen("parent "));
}

struct project_checkout checkout_read(const char *dir)
{
    enum : size_t { DESCRIPTION, PLACE, COMMITS, REMOTES, QUESTIONS };
    SW_CLEANUP(sw_free_ptr) char *count = cli_printf("--max-count=%zu", CHECKOUT_COMMITS_MAX);
    const char *const *const questions[QUESTIONS] = {
        (const char *const[]){ GIT_IN(dir), "describe", "--always", "--dirty", "--abbrev=40",
                               "--exclude=*", nullptr },
        (const char *const[]){ GIT_IN(dir), "rev-parse", "--is-shallow-repository", "--abbrev-ref",
                               "HEAD", "--show-prefix", nullptr },
        (const char *const[]){ GIT_IN(dir), "rev-list", "--timestamp", count, "HEAD", "--",
                               nullptr },
        (const char *const[]){ GIT_IN(dir), "config", "--local", "--get-regexp",
                               "^remote\\..*\\.url$", nullptr },
    };
    struct process processes[QUESTIONS];
    struct strv answers[QUESTIONS] = {};
    struct project_checkout c = { 0 };
    const char *branch;

    for (size_t i = 0; i < QUESTIONS; i++)
        start(&processes[i], questions[i]);
    for (size_t i = 0; i < QUESTIONS; i++)
        (void)finish(&processes[i], &answers[i]);
    for (size_t i = 0; answers[DESCRIPTION].n == 0 && i < QUESTIONS; i++)
        strv_fini(&answers[i]);
    c.commit = cli_strdup(line_at(&answers[DESCRIPTION], 0));
    c.is_shallow = strcmp(line_at(&answers[PLACE], 0), "true") == 0;
    branch = line_at(&answers[PLACE], 1);
    c.branch = cli_strdup(strcmp(branch, "HEAD") != 0 ? branch : "");
    c.path = cli_strdup(line_at(&answers[PLACE], 2));
    read_commits(&c, &answers[COMMITS]);
    read_remotes(&c, &answers[REMOTES]);
    if (c.is_shallow && c.commits.n == 1)
        read_parents(&c, dir);
    for (size_t i = 0; i < QUESTIONS; i++)
        strv_fini(&answers[i]);
    return c;
}

void checkout_fini(struct project_checkout *c)
{
    sw_free(c->commit);
    sw_free(c->path);
    sw_free(c->branch);
    strv_fini(&c->commits);
    strv_fini(&c->remotes);
    strv_fini(&c->local_remotes);
}

void checkout_roots(const char *dir, struct strv *out)
{
    const char *const argv[] = {
        GIT_IN(dir), "rev-list", "--max-parents=0", "HEAD", "--", nullptr
    };
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };

    (void)ask(argv, &lines);
    for (size_t i = 0; i < lines.n; i++)
        add_commit(out, lines.v[i]);
}

/* A commit comes from the cluster, and must not be taken for an option or a branch. */
static bool is_commit(const char *text)
{
    return strlen(text) >= CHECKOUT_ID_CHARS && text[strspn(text, "0123456789abcdef")] == '\0';
}

static bool has_object(const char *dir, const char *name)
{
    return ask((const char *const[]){ GIT_IN(dir), "rev-parse", "-q", "--verify", name, nullptr },
               nullptr);
}

bool checkout_has_commit(const char *dir, const char *commit)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_printf("%s^{commit}", commit);

    return is_commit(commit) && has_object(dir, name);
}

bool checkout_is_before(const char *dir, const char *commit)
{
    const char *const argv[] = {
        GIT_IN(dir), "merge-base", "--is-ancestor", "HEAD", commit, nullptr
    };

    return is_commit(commit) && ask(argv, nullptr);
}

bool checkout_has_path(const char *dir, const char *commit, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_printf("%s:%s", commit, path);

    return (strcmp(commit, "HEAD") == 0 || is_commit(commit)) && has_object(dir, name);
}
