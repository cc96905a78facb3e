/* SPDX-License-Identifier: Apache-2.0
 * solve_ask.c - answer the requests of agent/build (files, credentials, secrets, SSH agent) from
 * the client's session. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/build/buildkit/ask.h"
#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/solve_priv.h"
#include "agent/build/buildkit/ssh.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"

struct question {
    struct sw_list link;
    struct solve *s;
    struct build_ask *ask;
    char *folder; /* BUILD_ASK_FILES */
    struct sw_strs follow;
    struct sw_strs ignore;
    struct ask *client; /* pending call to the client, or NULL */
    struct ssh *ssh;    /* stays open until the solve ends */
};

static void question_free(struct question *q)
{
    sw_list_del(&q->link);
    ask_end(q->client);
    ssh_end(q->ssh);
    sw_free(q->folder);
    sw_strs_fini(&q->follow);
    sw_strs_fini(&q->ignore);
    sw_free(q);
}

void questions_end(struct solve *s)
{
    sw_list_each_safe(l, &s->questions) question_free(sw_list_entry(l, struct question, link));
}

/* The build continues within this call and may end the solve, which frees @q. */
static void answer(struct question *q, const void *p, size_t len, const struct sw_err *err)
{
    struct build_ask *ask = q->ask;

    q->ask = NULL;
    build_answer(q->s->build, ask, p, len, err);
}

static void on_answer(void *arg, const void *p, size_t len, const struct sw_err *err)
{
    struct question *q = arg;

    q->client = NULL;
    answer(q, p, len, err);
}

/* ---- files ----------------------------------------------------------------------------------- */

static void on_files(void *arg, const char *dir, const struct sw_err *err)
{
    answer(arg, dir, dir != NULL ? strlen(dir) : 0, err);
}

/* Normalizes the COPY sources into the "followpaths" filter: "./a/" and "/a" become "a". If any
 * source is the context root, the filter stays empty so that everything is transferred. */
static void follow(struct question *q)
{
    const struct sw_strs *paths = &q->ask->paths;

    for (size_t i = 0; i < paths->n; i++) {
        const char *s = paths->v[i];
        size_t n;

        while (*s == '/' || (*s == '.' && (s[1] == '/' || s[1] == '\0')))
            s++;
        n = strlen(s);
        while (n > 0 && s[n - 1] == '/')
            n--;
        if (n == 0) {
            sw_strs_fini(&q->follow);
            return;
        }
        sw_strs_add_n(&q->follow, s, n);
    }
}

static void ask_files(struct question *q, const struct sw_strs *ignore)
{
    struct folder_request w = { .name = q->folder,
                                .follow = &q->follow,
                                .exclude = ignore,
                                .title = "[internal] load build context",
                                .bar = "transferring context:",
                                .done = on_files,
                                .arg = q };
    char title[256];

    if (strcmp(q->ask->name, "context") != 0) {
        (void)snprintf(title, sizeof(title), "[context %s] load from client",
                       strchr(q->ask->name, ':') + 1);
        w.title = title;
        w.bar = "transferring files:";
    }
    follow(q);
    folder_start(q->s, &w);
}

static void on_ignore(void *arg, const char *dir, const struct sw_err *err)
{
    struct question *q = arg;
    struct sw_err why;
    bool found;

    if (err != NULL)
        answer(q, NULL, 0, err);
    else if (folder_read_ignore(dir, ".dockerignore", &q->ignore, &found, &why) < 0)
        answer(q, NULL, 0, &why);
    else
        ask_files(q, &q->ignore);
}

/* Fetches a named context (--build-context), starting with its own .dockerignore. */
static int ask_named(struct question *q, struct sw_err *err)
{
    static char ignore[] = ".dockerignore";
    static char *names[] = { ignore };
    const struct sw_strs only = { .v = names, .n = 1 };
    const char *name = strchr(q->ask->name, ':');
    const char *folder = name != NULL ? options_folder(&q->s->o, ++name) : NULL;
    struct folder_request w = {
        .follow = &only, .bar = "transferring files:", .done = on_ignore, .arg = q
    };
    char title[256];

    q->folder = folder != NULL ? sw_strdup(folder) : NULL;
    if (q->folder == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the client has no build context %s", q->ask->name);
    (void)snprintf(title, sizeof(title), "[context %s] load .dockerignore", name);
    w.name = q->folder;
    w.title = title;
    folder_start(q->s, &w);
    return 0;
}

static void ask_context(struct question *q)
{
    const struct solve *s = q->s;

    if (s->uploaded != NULL) {
        answer(q, s->uploaded, strlen(s->uploaded), NULL);
        return;
    }
    q->folder = sw_strdup(s->o.context);
    ask_files(q, &s->ignore);
}

/* There are no secrets and no SSH agents then. */
static void answer_without_session(const struct solve *s, struct build_ask *ask)
{
    char *login = ask->kind == BUILD_ASK_LOGIN && s->events->login != NULL
                      ? s->events->login(s->arg, ask->name)
                      : NULL;

    build_answer(s->build, ask, login, login != NULL ? strlen(login) : 0, NULL);
    if (login != NULL)
        sw_wipe(login, strlen(login));
    sw_free(login);
}

void solve_ask(void *solve, struct build_ask *ask)
{
    struct solve *s = solve;
    struct question *q;
    struct sw_err err;
    int r = 0;

    if (s->session == NULL) {
        answer_without_session(s, ask);
        return;
    }
    q = sw_calloc(1, sizeof(*q));
    q->s = s;
    q->ask = ask;
    sw_list_push_back(&s->questions, &q->link);
    switch (ask->kind) {
    case BUILD_ASK_LOGIN:
        r = ask_login(&q->client, s->session, ask->name, on_answer, q, &err);
        break;
    case BUILD_ASK_SECRET:
        r = ask_secret(&q->client, s->session, ask->name, on_answer, q, &err);
        break;
    case BUILD_ASK_SSH:
        r = ssh_start(&q->ssh, s->host->kept, s->session, ask->name, on_answer, q, &err);
        break;
    case BUILD_ASK_FILES:
        if (strcmp(ask->name, "context") == 0)
            ask_context(q);
        else
            r = ask_named(q, &err);
        break;
    }
    if (r < 0)
        answer(q, NULL, 0, &err);
}
