/* SPDX-License-Identifier: Apache-2.0
 * ask.c - requests to the front end for files, credentials, secrets and SSH agents. Each distinct
 * request is made once per build, and its answer is shared by all stages. */
#include <errno.h>
#include <string.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"

static bool same(const struct sw_strs *a, const struct sw_strs *b)
{
    size_t n = b != NULL ? b->n : 0;

    if (a->n != n)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (strcmp(a->v[i], b->v[i]) != 0)
            return false;
    }
    return true;
}

static struct question *find(const struct build *b, enum build_ask_kind kind, const char *name,
                             const struct sw_strs *paths)
{
    sw_list_each(l, &b->questions)
    {
        struct question *q = sw_list_entry(l, struct question, link);

        if (q->ask.kind == kind && strcmp(q->ask.name, name) == 0 && same(&q->ask.paths, paths))
            return q;
    }
    return NULL;
}

static void question_free(struct question *q)
{
    sw_list_del(&q->link);
    sw_secret_free(q->answer);
    sw_strs_fini(&q->ask.paths);
    sw_free((char *)(uintptr_t)q->ask.name);
    sw_free(q);
}

void questions_fini(struct build *b)
{
    sw_list_each_safe(l, &b->questions) question_free(sw_list_entry(l, struct question, link));
}

static struct question *add(struct build *b, enum build_ask_kind kind, const char *name,
                            const struct sw_strs *paths)
{
    struct question *q = sw_calloc(1, sizeof(*q));

    q->ask.kind = kind;
    q->ask.name = sw_strdup(name);
    for (size_t i = 0; paths != NULL && i < paths->n; i++)
        sw_strs_add(&q->ask.paths, paths->v[i]);
    sw_list_push_back(&b->questions, &q->link);
    return q;
}

int build_need(struct build *b, enum build_ask_kind kind, const char *name,
               const struct sw_strs *paths, const struct question **out, struct sw_err *err)
{
    struct question *q = find(b, kind, name, paths);

    if (q == NULL) {
        q = add(b, kind, name, paths);
        if (b->events->ask != NULL)
            b->events->ask(b->arg, &q->ask);
        else
            q->answered = true;
    }
    if (!q->answered)
        return BUILD_WAIT;
    if (q->err.code != 0) {
        *err = q->err;
        return err->code;
    }
    *out = q;
    return 0;
}

void build_answer(struct build *b, struct build_ask *ask, const void *p, size_t len,
                  const struct sw_err *err)
{
    struct question *q = sw_container_of(ask, struct question, ask);

    if (err != NULL) {
        q->err = *err;
    } else if (p != NULL) {
        q->answer = sw_secret_alloc(len + 1);
        if (q->answer != NULL)
            memcpy(q->answer, p, len);
        else
            (void)sw_err_set(&q->err, -ENOMEM, "build an image");
        q->len = len;
    }
    q->answered = true;
    sw_turn_ask(&b->all->turn);
}
