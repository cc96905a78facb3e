/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/listen/answers.h"

#include <assert.h>
#include <string.h>

#include "agent/cluster/worker/translate.h"
#include "agent/container/monitor/ask.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/answer.h"
#include "proto/answer_list.h"

/* The pause before a check is repeated is a quarter of the time since its first answer, within these limits. */
constexpr int64_t AGE_PER_PAUSE = 4;
constexpr int64_t PAUSE_MIN_NS = 50 * SW_NS_PER_MS;
constexpr int64_t PAUSE_IN_DEPLOY_NS = 2 * SW_NS_PER_S;
constexpr int64_t DEPLOY_NS = 600 * SW_NS_PER_S;
constexpr int64_t PAUSE_OF_5XX_NS = 30 * SW_NS_PER_S; /* which is a problem until the next answer */

struct entry {
    struct answers *all;
    Swarm__V1__TaskAnswer answer;
    struct ctr_ask *ask; /* in progress, or nullptr */
    bool has_answer;
    bool is_fresh; /* the next step has yet to look at the answer */
    bool was_listening;
    enum sw_answer_class class;
    int64_t began_ns, first_answer_ns, class_ns, next_ns;
};

struct answers {
    struct entry *entries[SW_TASK_ANSWERS_MAX];
    size_t n;
    void (*on_answer)(void *arg);
    void *arg;
};

static void entry_free(struct entry *e)
{
    if (e == nullptr)
        return;
    ctr_ask_cancel(e->ask);
    sw_free(e->answer.route);
    sw_free(e);
}

static struct entry *take_entry(struct answers *all, const struct check *c, int64_t now_ns)
{
    struct entry *e;

    for (size_t i = 0; i < all->n; i++) {
        e = all->entries[i];
        if (e != nullptr && e->answer.port == c->port && strcmp(e->answer.route, c->route) == 0)
            return sw_steal(all->entries[i]);
    }
    e = sw_malloc(sizeof(*e));
    *e = (struct entry){ .all = all, .answer = SWARM__V1__TASK_ANSWER__INIT, .began_ns = now_ns };
    e->answer.port = c->port;
    e->answer.status = SW_ANSWER_LATE;
    e->answer.route = sw_strdup(c->route);
    return e;
}

static void on_asked(void *arg, uint32_t status)
{
    struct entry *e = arg;

    e->ask = nullptr;
    e->answer.status = status;
    e->is_fresh = true;
    e->all->on_answer(e->all->arg);
}

static void note_answer(struct entry *e, const struct answers_input *in)
{
    const enum sw_answer_class class =
        sw_answer_class(e->answer.status, translate_setting(in->task, SW_LABEL_EXPECTED_STATUS));
    const bool is_5xx = class >= SW_ANSWER_IS_UNAVAILABLE;
    int64_t age_ns, pause_ns;

    if (!e->has_answer)
        e->first_answer_ns = in->now_ns;
    if (!e->has_answer || class != e->class || in->is_unhealthy)
        e->class_ns = in->now_ns;
    e->has_answer = true;
    e->is_fresh = false;
    e->class = class;
    e->answer.has_lasted = is_5xx && in->now_ns - e->class_ns >= SW_ANSWER_LASTS_NS;
    age_ns = in->now_ns - e->first_answer_ns;
    pause_ns = SW_MAX(age_ns / AGE_PER_PAUSE, PAUSE_MIN_NS);
    if (age_ns < DEPLOY_NS || is_5xx)
        pause_ns = SW_MIN(pause_ns, age_ns < DEPLOY_NS ? PAUSE_IN_DEPLOY_NS : PAUSE_OF_5XX_NS);
    e->next_ns = in->now_ns + pause_ns;
    if (is_5xx && !e->answer.has_lasted)
        e->next_ns = SW_MIN(e->next_ns, e->class_ns + SW_ANSWER_LASTS_NS);
}

static bool is_final(const struct entry *e)
{
    return e->has_answer && e->class == SW_ANSWER_IS_GOOD;
}

static void begin_check(struct entry *e, const struct check *c, const struct answers_input *in)
{
    SW_CLEANUP(sw_free_ptr)
    char *program = c->has_tls && in->libexec_dir != nullptr
                        ? sw_asprintf("%s/swarm-tls", in->libexec_dir)
                        : nullptr;
    const struct ctr_question q = { .port = c->port,
                                    .via_ingress = c->via_ingress,
                                    .request = c->request,
                                    .tls_program = program,
                                    .server_name = c->host };

    if (c->is_listening && (program != nullptr || !c->has_tls))
        e->ask = ctr_ask(in->ctr, &q, on_asked, e);
    if (e->ask != nullptr)
        return;
    e->answer.status = c->is_listening ? SW_ANSWER_NONE : SW_ANSWER_REFUSED;
    note_answer(e, in);
}

/* A task gets the labels of the next release before it is replaced. If that moves a route to another port, the task's
 * answer on its own port is still the one to compare with. */
static const Swarm__V1__TaskAnswer *answer_on_former_port(const struct check *c,
                                                          const struct answers_input *in)
{
    const Swarm__V1__TaskAnswer *was =
        answer_find(in->status->answers, in->status->n_answers, c->route, c->port);

    return !c->is_listening && was != nullptr && was->port != c->port &&
                   sw_answer_class(was->status, 0) == SW_ANSWER_IS_GOOD
               ? was
               : nullptr;
}

static void step_entry(struct entry *e, const struct check *c, const struct answers_input *in,
                       struct answers_result *out)
{
    if (e->is_fresh)
        note_answer(e, in);
    if (c->is_listening && !e->was_listening) /* the port has just been opened */
        e->next_ns = e->first_answer_ns = in->now_ns;
    e->was_listening = c->is_listening;
    if (e->ask == nullptr && !is_final(e) && in->now_ns >= e->next_ns)
        begin_check(e, c, in);
    if (!e->has_answer && in->now_ns < e->began_ns + SW_ANSWER_SILENT_NS) {
        out->is_complete = false;
        out->next_ns = SW_MIN(out->next_ns, e->began_ns + SW_ANSWER_SILENT_NS);
    } else if (e->ask == nullptr && !is_final(e)) {
        out->next_ns = SW_MIN(out->next_ns, e->next_ns);
    }
    out->is_final &= is_final(e);
}

void answers_step(struct answers *all, const struct answers_input *in, struct answers_result *out)
{
    SW_CLEANUP(checks_fini) struct checks checks = { 0 };
    struct entry *kept[SW_TASK_ANSWERS_MAX];

    checks_list(in->task, in->found, &checks);
    *out = (struct answers_result){ .is_complete = true, .is_final = true, .next_ns = INT64_MAX };
    for (size_t i = 0; i < checks.n; i++) {
        struct check *c = &checks.v[i];
        const Swarm__V1__TaskAnswer *former = answer_on_former_port(c, in);

        if (former != nullptr)
            c->port = (uint16_t)former->port;
        kept[i] = take_entry(all, c, in->now_ns);
        if (former != nullptr)
            kept[i]->answer.status = former->status;
        else
            step_entry(kept[i], c, in, out);
        out->v[out->n++] = &kept[i]->answer;
    }
    for (size_t i = 0; i < all->n; i++)
        entry_free(all->entries[i]);
    all->n = checks.n;
    memcpy(all->entries, kept, checks.n * sizeof(struct entry *));
    assert(out->is_complete || !out->is_final);
}

struct answers *answers_new(void (*on_answer)(void *arg), void *arg)
{
    struct answers *all = sw_calloc(1, sizeof(*all));

    all->on_answer = on_answer;
    all->arg = arg;
    return all;
}

void answers_free(struct answers *all)
{
    for (size_t i = 0; all != nullptr && i < all->n; i++)
        entry_free(all->entries[i]);
    sw_free(all);
}
