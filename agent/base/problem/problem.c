/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/problem/problem.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define KIND_BYTES    32
#define MESSAGE_BYTES (PROBLEM_MESSAGE_MAX + 1)
#define ENTRIES_MAX   (4 * PROBLEM_MAX) /* more than are reported, so that an excess is noticed */

struct report {
    unsigned prevents;
    char message[MESSAGE_BYTES];
};

/* An entry outlives its problem, so that a problem that returns gets a longer hold time. */
struct entry {
    char kind[KIND_BYTES]; /* "": the entry is unused */
    uint64_t network;
    bool set;
    bool seen; /* it was set at some time since the last problem_publish() */
    bool reported;
    bool exact;     /* see problem_publish_exact() */
    bool completed; /* problem_complete() has had its effect since the report began */
    struct report latest, sent;
    int64_t since_ns;  /* wall clock */
    int64_t seen_ns;   /* monotonic: when it was last known to be set */
    int64_t worded_ns; /* monotonic: when @sent was written */
    int64_t hold_ns;   /* 0: it was never reported */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct entry entries[ENTRIES_MAX];

static struct entry *find(const char *kind, uint64_t network)
{
    for (size_t i = 0; i < ENTRIES_MAX; i++) {
        if (entries[i].network == network && strncmp(entries[i].kind, kind, KIND_BYTES - 1) == 0)
            return &entries[i];
    }
    return NULL;
}

/* Reuses the entry that has been idle longest. Problems of single networks may fill only half of
 * the list, so that they cannot hide a problem of the whole node. */
static struct entry *add(const char *kind, uint64_t network)
{
    struct entry *oldest = NULL;
    size_t of_networks = 0;

    for (size_t i = 0; i < ENTRIES_MAX; i++) {
        struct entry *e = &entries[i];

        if (e->set || e->seen || e->reported)
            of_networks += e->network != 0;
        else if (oldest == NULL || e->seen_ns < oldest->seen_ns)
            oldest = e;
    }
    if (oldest == NULL || (network != 0 && of_networks >= ENTRIES_MAX / 2))
        return NULL;
    *oldest = (struct entry){ .network = network };
    (void)snprintf(oldest->kind, sizeof(oldest->kind), "%s", kind);
    return oldest;
}

/* Messages may quote file names and may have been cut within a character. They end up in JSON and
 * on terminals, so only printable ASCII is kept. */
static void make_printable(char *text)
{
    for (; *text != '\0'; text++) {
        if ((unsigned char)*text < 0x20 || (unsigned char)*text > 0x7e)
            *text = *text == '\n' ? ' ' : '?';
    }
}

void problem_set(const char *kind, uint64_t network, unsigned prevents, const char *format, ...)
{
    struct report r = { .prevents = prevents };
    struct entry *e;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(r.message, sizeof(r.message), format, args);
    va_end(args);
    make_printable(r.message);
    pthread_mutex_lock(&lock);
    e = find(kind, network);
    if (e == NULL)
        e = add(kind, network);
    if (e != NULL) {
        e->set = true;
        e->seen = true;
        e->latest = r;
    }
    pthread_mutex_unlock(&lock);
}

void problem_complete(const char *kind)
{
    struct entry *e;

    pthread_mutex_lock(&lock);
    e = find(kind, 0);
    if (e != NULL && e->reported && !e->completed &&
        strcmp(e->latest.message, e->sent.message) != 0) {
        e->completed = true;
        e->worded_ns -= PROBLEM_REWORD_S * SW_NS_PER_S;
    }
    pthread_mutex_unlock(&lock);
}

void problem_clear(const char *kind, uint64_t network)
{
    struct entry *e;

    pthread_mutex_lock(&lock);
    e = find(kind, network);
    if (e != NULL)
        e->set = false;
    pthread_mutex_unlock(&lock);
}

bool problem_is_set(const char *kind, uint64_t network)
{
    const struct entry *e;
    bool set;

    pthread_mutex_lock(&lock);
    e = find(kind, network);
    set = e != NULL && e->set;
    pthread_mutex_unlock(&lock);
    return set;
}

static void begin_report(struct entry *e, int64_t mono_ns, int64_t now_ns)
{
    const int64_t longest = PROBLEM_HOLD_MAX_S * SW_NS_PER_S;
    bool returned = e->hold_ns != 0 && mono_ns - e->seen_ns < 2 * longest;

    e->hold_ns = returned ? SW_MIN(2 * e->hold_ns, longest) : PROBLEM_HOLD_S * SW_NS_PER_S;
    e->since_ns = now_ns;
    e->reported = true;
    e->completed = false;
    log_warn("node problem kind=%s: %s", e->kind, e->latest.message);
}

static bool needs_rewording(const struct entry *e, int64_t mono_ns)
{
    /* A problem that has become worse is reported at once. That can happen only once per bit. */
    if ((e->latest.prevents & ~e->sent.prevents) != 0)
        return true;
    return mono_ns - e->worded_ns >= PROBLEM_REWORD_S * SW_NS_PER_S &&
           (e->latest.prevents != e->sent.prevents ||
            strcmp(e->latest.message, e->sent.message) != 0);
}

static bool publish(struct entry *e, int64_t mono_ns, int64_t now_ns)
{
    bool changed;

    if (!e->set && !e->seen) {
        if (!e->reported || (!e->exact && mono_ns - e->seen_ns < e->hold_ns))
            return false;
        e->reported = false;
        log_info("node problem cleared kind=%s", e->kind);
        return true;
    }
    changed = !e->reported || needs_rewording(e, mono_ns);
    if (!e->reported)
        begin_report(e, mono_ns, now_ns);
    if (changed) {
        e->sent = e->latest;
        e->worded_ns = mono_ns;
    }
    e->seen = false;
    e->seen_ns = mono_ns;
    return changed;
}

bool problem_publish(int64_t mono_ns, int64_t now_ns)
{
    bool changed = false;

    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < ENTRIES_MAX; i++)
        changed = publish(&entries[i], mono_ns, now_ns) || changed;
    pthread_mutex_unlock(&lock);
    return changed;
}

void problem_publish_exact(const char *kind, int64_t mono_ns, int64_t now_ns)
{
    struct entry *e;

    pthread_mutex_lock(&lock);
    e = find(kind, 0);
    if (e != NULL) {
        e->exact = true;
        e->seen = false;
        (void)publish(e, mono_ns, now_ns);
    }
    pthread_mutex_unlock(&lock);
}

static void describe(const struct entry *e, Swarm__V1__NodeDescription *d)
{
    Swarm__V1__NodeProblem *p = pb_new(&swarm__v1__node_problem__descriptor);

    pb_set_string(&p->kind, e->kind);
    pb_set_string(&p->message, e->sent.message);
    pb_add(&d->n_problems, &d->problems, p);
    p->since_ns = (uint64_t)e->since_ns;
    p->prevents = e->sent.prevents;
    p->network = e->network;
}

/* The problems that do not fit are reported as one, which prevents whatever any of them does. */
static void summarize(struct entry *summary, const struct entry *e)
{
    if (!summary->reported || e->since_ns < summary->since_ns)
        summary->since_ns = e->since_ns;
    if (!summary->reported)
        (void)snprintf(summary->sent.message, sizeof(summary->sent.message),
                       "more problems than can be listed, see the log of swarmd; one is: %.250s",
                       e->sent.message);
    summary->reported = true;
    summary->sent.prevents |= e->sent.prevents & ~PROBLEM_NETWORK;
    if ((e->sent.prevents & PROBLEM_NETWORK) != 0)
        summary->sent.prevents |= PROBLEM_OVERLAYS;
}

void problem_describe(Swarm__V1__NodeDescription *d)
{
    struct entry summary = { .kind = "more-problems" };
    size_t listed = 0;
    size_t of_networks = 0;

    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < ENTRIES_MAX; i++)
        listed += entries[i].reported && entries[i].exact;
    for (size_t i = 0; i < ENTRIES_MAX; i++) {
        const struct entry *e = &entries[i];

        if (!e->reported)
            continue;
        if (e->exact) {
            describe(e, d);
            continue;
        }
        if (listed >= PROBLEM_MAX - 1 || (e->network != 0 && ++of_networks > PROBLEM_MAX / 2)) {
            summarize(&summary, e);
            continue;
        }
        listed++;
        describe(e, d);
    }
    pthread_mutex_unlock(&lock);
    if (summary.reported)
        describe(&summary, d);
}

void problem_reset(void)
{
    pthread_mutex_lock(&lock);
    memset(entries, 0, sizeof(entries));
    pthread_mutex_unlock(&lock);
}
