/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Each problem that exists, or that is open in the stored state, is watched:
 *
 *   NEW --lasts ALERT_BEGIN_MS--> CONFIRMED --begin is committed--> OPEN --end is committed--> gone
 *    \--absent for ALERT_END_MS--> gone
 *
 * A step moves a problem to or from OPEN only when it sees the result in the committed state. A
 * CONFIRMED problem is announced even if it disappears while it waits for the rate limit.
 *
 * The rate limit is a token bucket, stored as the time at which it is full again. A message that has
 * waited for it may be outdated: the problem of a begin is over, or that of an end is back. The
 * opposite message then follows in the same step and needs no token. */
#include "manager/status/alerts/policy/announce.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define BEGIN SWARM__V1__ALERT_MESSAGE__EVENT__BEGIN
#define END   SWARM__V1__ALERT_MESSAGE__EVENT__END

#define WATCHED_MAX        (2 * (size_t)ALERT_PROBLEMS_MAX)
#define COMBINED_TOKENS    5 /* so that a mass failure that is noticed in parts empties the bucket */
#define WHOLE_ERRORS_BYTES 2048 /* in one message, because the outbox is in the cluster object */
#define SHORT_ERROR_BYTES  120  /* each further error */

enum phase { PHASE_NEW, PHASE_CONFIRMED, PHASE_OPEN };

struct watched {
    struct sw_list link;
    Swarm__V1__AlertProblem *problem; /* as it was last found; owned */
    enum phase phase;
    bool present;
    int64_t first_ms;  /* when it was first found */
    int64_t absent_ms; /* since when it has been absent; 0 while it is present or held */
    uint64_t begun; /* AlertProblem.sequence of the last begin, which may not have been committed */
    uint64_t ended; /* AlertProblem.sequence of the occurrence whose end was last due */
    int64_t ended_ms; /* when that occurrence ended; 0 if there is none */
    /* The result of the current step. */
    int64_t ready_ms; /* since when its message has been due; 0 if it is not */
    bool upcoming;    /* its message is due, or will be within seconds */
    bool outdated; /* it is in the message that is being added, and the opposite one must follow */
};

struct step {
    struct alert_announcer *a;
    const struct alert_input *in;
    Swarm__V1__Alerts *state;
    int64_t now_ms;
    int64_t *due_ms;
    uint64_t committed; /* Alerts.sequence before the step */
};

/* ---- the stored problems --------------------------------------------------------------------- */

static Swarm__V1__AlertProblem *record_of(const Swarm__V1__Alerts *state, const char *kind,
                                          uint64_t key)
{
    for (size_t i = 0; i < state->n_problems; i++) {
        if (state->problems[i]->key == key && strcmp(state->problems[i]->kind, kind) == 0)
            return state->problems[i];
    }
    return NULL;
}

bool alert_problem_is_open(const Swarm__V1__Alerts *state, const char *kind, uint64_t key)
{
    const Swarm__V1__AlertProblem *r = record_of(state, kind, key);

    return r != NULL && r->ended_ms == 0;
}

static void remove_record(Swarm__V1__Alerts *state, Swarm__V1__AlertProblem *r)
{
    size_t kept = 0;

    for (size_t i = 0; i < state->n_problems; i++) {
        if (state->problems[i] != r)
            state->problems[kept++] = state->problems[i];
    }
    state->n_problems = kept;
    pb_free(r);
}

/* Removes the ended problems that can no longer recur, and others while there are too many. */
static void prune_records(const struct step *s)
{
    for (size_t i = 0; i < s->state->n_problems;) {
        Swarm__V1__AlertProblem *r = s->state->problems[i];

        if (r->ended_ms != 0 && r->sequence <= s->committed &&
            (s->state->n_problems > ALERT_PROBLEMS_MAX ||
             s->now_ms - r->ended_ms > ALERT_RECURRENCE_MS))
            remove_record(s->state, r);
        else
            i++;
    }
}

static size_t count_open(const Swarm__V1__Alerts *state)
{
    size_t n = 0;

    for (size_t i = 0; i < state->n_problems; i++)
        n += state->problems[i]->ended_ms == 0;
    return n;
}

/* ---- watching -------------------------------------------------------------------------------- */

static struct watched *find_watched(const struct alert_announcer *a,
                                    const Swarm__V1__AlertProblem *p)
{
    sw_list_each(l, &a->watched)
    {
        struct watched *w = sw_list_entry(l, struct watched, link);

        if (w->problem->key == p->key && strcmp(w->problem->kind, p->kind) == 0)
            return w;
    }
    return NULL;
}

static void unwatch(struct alert_announcer *a, struct watched *w)
{
    sw_list_del(&w->link);
    a->n_watched--;
    pb_free(w->problem);
    sw_free(w);
}

/* Updates @w from @p, or starts to watch @p if @w is NULL. */
static struct watched *watch(const struct step *s, struct watched *w,
                             const Swarm__V1__AlertProblem *p)
{
    if (w == NULL) {
        w = sw_calloc(1, sizeof(*w));
        w->first_ms = s->now_ms;
        sw_list_push_back(&s->a->watched, &w->link);
        s->a->n_watched++;
    }
    pb_free(w->problem);
    w->problem = pb_clone(p);
    return w;
}

static void watch_all(const struct step *s)
{
    sw_list_each(l, &s->a->watched) sw_list_entry(l, struct watched, link)->present = false;
    for (size_t i = 0; i < s->state->n_problems; i++) {
        const Swarm__V1__AlertProblem *r = s->state->problems[i];

        if (r->ended_ms == 0 && find_watched(s->a, r) == NULL)
            watch(s, NULL, r);
    }
    for (size_t i = 0; i < s->in->n_found; i++) {
        struct watched *w = find_watched(s->a, s->in->found[i]);

        if (w == NULL && s->a->n_watched >= WATCHED_MAX)
            continue;
        w = watch(s, w, s->in->found[i]);
        w->present = true;
    }
}

/* A problem that keeps coming back must be absent for longer before its end is announced. */
static int64_t end_delay_ms(const Swarm__V1__AlertProblem *record)
{
    static const int64_t delays_ms[] = { ALERT_END_MS, 60000, 300000, 900000 };

    return delays_ms[SW_MIN((size_t)record->recurrences, SW_ARRAY_LEN(delays_ms) - 1)];
}

static void review_open(const struct step *s, struct watched *w, Swarm__V1__AlertProblem *record)
{
    w->phase = PHASE_OPEN;
    if (w->present) {
        record->task_spec = w->problem->task_spec;
        if (w->ended_ms != 0 && w->ended == record->sequence) {
            w->ready_ms = w->ended_ms + end_delay_ms(record);
            w->upcoming = true;
        }
        return;
    }
    if (s->in->hold_until != NULL &&
        !alert_is_due(s->in->hold_until(s->in->arg, record), s->now_ms, s->due_ms)) {
        w->absent_ms = 0;
        return;
    }
    if (alert_is_due(w->absent_ms + end_delay_ms(record), s->now_ms, s->due_ms)) {
        w->ready_ms = w->absent_ms + end_delay_ms(record);
        w->ended = record->sequence;
        w->ended_ms = w->absent_ms;
    }
    w->upcoming = w->ready_ms != 0 || record->recurrences == 0;
}

/* Return: false if the problem need not be watched any more. */
static bool review(const struct step *s, struct watched *w)
{
    Swarm__V1__AlertProblem *record = record_of(s->state, w->problem->kind, w->problem->key);

    w->ready_ms = 0;
    w->upcoming = false;
    w->first_ms = SW_MIN(w->first_ms, s->now_ms); /* the clock may have been set back */
    if (w->present)
        w->absent_ms = 0;
    else if (w->absent_ms == 0 || w->absent_ms > s->now_ms)
        w->absent_ms = s->now_ms;
    if (record != NULL && record->ended_ms == 0) {
        review_open(s, w, record);
        return true;
    }
    if (w->phase == PHASE_OPEN ||
        (record != NULL && w->begun != 0 && record->sequence == w->begun)) {
        if (!w->present)
            return false;
        w->phase = PHASE_NEW;
        w->begun = 0;
        w->first_ms = s->now_ms;
    }
    if (w->present && alert_is_due(w->first_ms + ALERT_BEGIN_MS, s->now_ms, s->due_ms))
        w->phase = PHASE_CONFIRMED;
    if (w->phase == PHASE_CONFIRMED)
        w->ready_ms = SW_MIN(w->first_ms + ALERT_BEGIN_MS, s->now_ms);
    w->upcoming = w->present || w->phase == PHASE_CONFIRMED;
    return w->upcoming || !alert_is_due(w->absent_ms + ALERT_END_MS, s->now_ms, s->due_ms);
}

/* ---- messages -------------------------------------------------------------------------------- */

static Swarm__V1__AlertMessage__Event event_of(const struct watched *w)
{
    return w->phase == PHASE_OPEN ? END : BEGIN;
}

static void record_begin(const struct step *s, struct watched *w)
{
    Swarm__V1__AlertProblem *earlier = record_of(s->state, w->problem->kind, w->problem->key);
    Swarm__V1__AlertProblem *r = pb_clone(w->problem);

    pb_set_string(&r->error, "");
    pb_add(&s->state->n_problems, &s->state->problems, r);
    r->sequence = w->begun = s->state->sequence + 1;
    r->exit_code = 0;
    r->replicas = 0;
    r->recurrences = 0;
    if (earlier != NULL && s->now_ms - earlier->ended_ms <= ALERT_RECURRENCE_MS)
        r->recurrences = earlier->recurrences + 1;
    if (earlier != NULL)
        remove_record(s->state, earlier);
}

/* Keeps the first clauses of a long error, so that no advice or command is left incomplete. */
static void shorten(char **error)
{
    const char *text = *error;
    size_t clause = 0, word = 0;
    char *shortened;

    if (strlen(text) <= SHORT_ERROR_BYTES)
        return;
    for (size_t i = 1; i < SHORT_ERROR_BYTES; i++) {
        if (text[i] == ' ')
            word = i;
        if (text[i] == ' ' && strchr(":;.", text[i - 1]) != NULL)
            clause = i - 1;
    }
    shortened = sw_asprintf("%.*s [...]", (int)(clause != 0 ? clause : word), text);
    pb_set_string(error, shortened);
    sw_free(shortened);
}

static void limit_errors(Swarm__V1__AlertMessage *m)
{
    size_t used = 0;

    for (size_t i = 0; i < m->n_problems; i++) {
        if (used + strlen(m->problems[i]->error) > WHOLE_ERRORS_BYTES)
            shorten(&m->problems[i]->error);
        used += strlen(m->problems[i]->error);
    }
}

/* Return: true if the message for @w has waited for so long that the opposite one is due. */
static bool is_outdated(const struct step *s, const struct watched *w,
                        Swarm__V1__AlertMessage__Event event)
{
    if (event == END)
        return w->present;
    return !w->present && s->now_ms - w->absent_ms >= ALERT_END_MS &&
           (s->in->hold_until == NULL || s->in->hold_until(s->in->arg, w->problem) <= s->now_ms);
}

/* Records the begin or end of @w and adds it to @m. */
static void include(const struct step *s, struct watched *w, Swarm__V1__AlertMessage *m)
{
    const Swarm__V1__AlertProblem *shown = w->problem;
    Swarm__V1__AlertProblem *copy;
    const char *loss = NULL;

    w->ready_ms = 0;
    w->upcoming = false;
    w->outdated = is_outdated(s, w, m->event);
    if (m->event == END) {
        Swarm__V1__AlertProblem *record = record_of(s->state, shown->kind, shown->key);

        assert(record != NULL);
        record->ended_ms = w->present ? w->ended_ms : w->absent_ms;
        shown = record;
    } else {
        record_begin(s, w);
    }
    if (m->n_problems == ALERT_LISTED_MAX) {
        m->omitted++;
        return;
    }
    copy = pb_clone(shown);
    pb_add(&m->n_problems, &m->problems, copy);
    if (m->event == BEGIN && w->outdated)
        copy->absent_ms = w->absent_ms;
    if (m->event == END && s->in->describe_loss != NULL)
        loss = s->in->describe_loss(s->in->arg, shown);
    if (loss != NULL)
        pb_set_string(&copy->error, loss);
}

/* Adds @m, which is owned, and then the opposite message for its outdated problems. */
static void add_to_outbox(const struct step *s, Swarm__V1__AlertMessage *m)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AlertMessage *next = pb_new(&swarm__v1__alert_message__descriptor);

    next->time_ms = s->now_ms;
    next->event = m->event == BEGIN ? END : BEGIN;
    limit_errors(m);
    alert_outbox_add(s->state, m);
    sw_list_each(l, &s->a->watched)
    {
        struct watched *w = sw_list_entry(l, struct watched, link);

        if (w->outdated)
            include(s, w, next);
    }
    limit_errors(next);
    if (next->n_problems > 0)
        alert_outbox_add(s->state, sw_steal(next));
}

static int64_t tokens(const struct step *s)
{
    int64_t missing_ms = SW_MAX(s->state->refilled_ms - s->now_ms, (int64_t)0);

    return ALERT_BURST - (missing_ms + ALERT_INTERVAL_MS - 1) / ALERT_INTERVAL_MS;
}

/* Adds the message for @first. The other upcoming problems with the same event share it if they are
 * many, or more than the rate limit allows. */
static void add_message(const struct step *s, struct watched *first)
{
    Swarm__V1__AlertMessage *m = pb_new(&swarm__v1__alert_message__descriptor);
    size_t room = ALERT_PROBLEMS_MAX - count_open(s->state);
    int64_t available = tokens(s);
    int64_t upcoming = 0;
    int64_t cost = 1;
    bool combined;

    m->time_ms = s->now_ms;
    m->event = event_of(first);
    sw_list_each(l, &s->a->watched)
    {
        const struct watched *w = sw_list_entry(l, struct watched, link);

        upcoming += w->upcoming && event_of(w) == m->event;
    }
    combined = upcoming > SW_MIN(available, (int64_t)ALERT_SINGLE_MAX);
    if (combined)
        cost = SW_MIN(available, (int64_t)COMBINED_TOKENS);
    sw_list_each(l, &s->a->watched)
    {
        struct watched *w = sw_list_entry(l, struct watched, link);

        if (combined ? !w->upcoming || event_of(w) != m->event : w != first)
            continue;
        if (m->event == BEGIN && m->n_problems + m->omitted == room)
            break;
        include(s, w, m);
    }
    s->state->refilled_ms = SW_MAX(s->state->refilled_ms, s->now_ms) + cost * ALERT_INTERVAL_MS;
    add_to_outbox(s, m);
    prune_records(s);
}

/* Return: the problem whose message has been due for longest; NULL if there is none. */
static struct watched *longest_ready(const struct step *s)
{
    bool full = count_open(s->state) >= ALERT_PROBLEMS_MAX;
    struct watched *first = NULL;

    sw_list_each(l, &s->a->watched)
    {
        struct watched *w = sw_list_entry(l, struct watched, link);

        if (w->ready_ms != 0 && !(full && event_of(w) == BEGIN) &&
            (first == NULL || w->ready_ms < first->ready_ms))
            first = w;
    }
    return first;
}

/* Return: a node that is down and due to be announced, unless another one is open; or NULL. It is
 * exempt from the rate limit, which still applies to its end. */
static struct watched *first_down_node(const struct step *s)
{
    struct watched *found = NULL;

    sw_list_each(l, &s->a->watched)
    {
        struct watched *w = sw_list_entry(l, struct watched, link);

        if (strcmp(w->problem->kind, "down") != 0)
            continue;
        if (w->phase == PHASE_OPEN)
            return NULL;
        if (found == NULL && w->ready_ms != 0 && w->present)
            found = w;
    }
    return count_open(s->state) < ALERT_PROBLEMS_MAX ? found : NULL;
}

void alert_announce(struct alert_announcer *a, const struct alert_input *in,
                    Swarm__V1__Alerts *state, int64_t *due_ms)
{
    const struct step s = { a, in, state, in->now_ms, due_ms, state->sequence };
    const int64_t bucket_ms = (int64_t)ALERT_BURST * ALERT_INTERVAL_MS;
    struct watched *first;

    watch_all(&s);
    sw_list_each_safe(l, &a->watched)
    {
        struct watched *w = sw_list_entry(l, struct watched, link);

        if (!review(&s, w))
            unwatch(a, w);
    }
    /* An earlier leader's clock may have been ahead. */
    state->refilled_ms = SW_MIN(state->refilled_ms, s.now_ms + bucket_ms);
    first = tokens(&s) == 0 ? first_down_node(&s) : NULL;
    if (first != NULL)
        add_message(&s, first);
    while ((first = longest_ready(&s)) != NULL &&
           alert_is_due(state->refilled_ms - bucket_ms + ALERT_INTERVAL_MS, s.now_ms, due_ms)) {
        add_message(&s, first);
    }
}

void alert_announcer_init(struct alert_announcer *a)
{
    sw_list_init(&a->watched);
    a->n_watched = 0;
}

void alert_announcer_fini(struct alert_announcer *a)
{
    sw_list_each_safe(l, &a->watched) unwatch(a, sw_list_entry(l, struct watched, link));
}
