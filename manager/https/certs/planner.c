/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. Each record has an entry, which is evaluated when it is due. An evaluation either
 * changes the record or starts a step, never both. A reply is valid only for the version of the record
 * from which its step was derived. It is therefore applied again after a refused commit, and discarded
 * after a successful one or after a change by a user. A step whose reply is discarded or lost is
 * repeated. */
#include "manager/https/certs/planner.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/tls/acme.h"
#include "manager/https/certs/exposure.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/settings.h"
#include "manager/view/https/settings.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

#define EVALUATIONS_MAX 64                    /* in one run */
#define CHANGES_MAX     12                    /* the largest records still fit in one transaction */
#define STARTUP_MS      (10 * CERT_SECOND_MS) /* for the caller to name all hosts */
#define TXT_POLL_MS     CERT_SECOND_MS        /* while another name has the same TXT record */
#define AT_ONCE         1

enum demand { DEMAND_UNKNOWN, DEMAND_WANTED, DEMAND_UNWANTED };

struct entry {
    struct sw_list link;
    char *name; /* NULL for the issuers */
    enum demand demand;
    int64_t due_ms;                      /* 0 for never */
    Swarm__V1__AcmeRequest__Step queued; /* the step for which no job was free */
    Swarm__V1__AcmeRequest *request;     /* the step is running unless there is a reply */
    Swarm__V1__AcmeReply *reply;
    uint64_t version; /* of the record when the step was started */
};

struct cert_planner {
    struct cert_planner_options o;
    struct cert_context context;
    bool settings_changed;
    bool nodes_changed;
    enum demand any_host; /* of the route "*" */
    struct entry issuers;
    struct sw_list names; /* the one that started a step last is at the end */
    struct sw_map by_name;
    struct entry *jobs[CERT_JOBS];
};

/* ---- entries --------------------------------------------------------------------------------- */

static struct entry *mark(struct cert_planner *p, const char *name)
{
    struct entry *e = sw_strmap_get(&p->by_name, name);

    if (e == NULL) {
        e = sw_calloc(1, sizeof(*e));
        e->name = sw_strdup(name);
        sw_list_push_back(&p->names, &e->link);
        sw_strmap_set(&p->by_name, e->name, e);
    }
    e->due_ms = AT_ONCE;
    return e;
}

static void mark_all(struct cert_planner *p)
{
    sw_list_each(l, &p->names)
    {
        sw_list_entry(l, struct entry, link)->due_ms = AT_ONCE;
    }
}

/* A host depends on the wildcard above it. That in turn keeps a removed certificate, and delays a
 * revocation, for its hosts. */
static void mark_related(struct cert_planner *p, const char *name)
{
    const Swarm__V1__TlsName *wildcard = cert_wildcard_record(p->o.view, name);

    if (wildcard != NULL)
        (void)mark(p, wildcard->name);
    if (name[0] != '*')
        return;
    sw_list_each(l, &p->names)
    {
        struct entry *e = sw_list_entry(l, struct entry, link);

        if (cert_name_covers(name, e->name))
            e->due_ms = AT_ONCE;
    }
}

static void forget_step(struct entry *e)
{
    pb_free(sw_steal(e->request));
    pb_free(sw_steal(e->reply));
}

static void entry_free(struct cert_planner *p, struct entry *e)
{
    forget_step(e);
    sw_list_del(&e->link);
    (void)sw_strmap_del(&p->by_name, e->name);
    sw_free(e->name);
    sw_free(e);
}

static uint64_t version_of(const struct cert_planner *p, const struct entry *e)
{
    const Swarm__V1__Meta *meta = cert_record_meta(p->o.view, e->name);

    return meta != NULL ? meta->version : 0;
}

static bool is_running(const struct entry *e)
{
    return e->request != NULL && e->reply == NULL;
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* Return: CERT_JOBS if no job is free for @step. */
static unsigned free_job(const struct cert_planner *p, Swarm__V1__AcmeRequest__Step step)
{
    bool local = step < CERT_STEP(REGISTER);

    for (unsigned i = local ? 0 : CERT_LOCAL_JOBS; i < (local ? CERT_LOCAL_JOBS : CERT_JOBS); i++) {
        if (p->jobs[i] == NULL)
            return i;
    }
    return CERT_JOBS;
}

/* Invariants 1 to 3 and 5: a step has only keys and orders that are committed, and respects the stored limits. */
static void assert_step_is_committed(const struct cert_planner *p, const struct entry *e,
                                     const Swarm__V1__AcmeRequest *q)
{
    const Swarm__V1__TlsName *stored = e->name != NULL ? cert_record(p->o.view, e->name) : NULL;

    assert(q->step < CERT_STEP(REGISTER) || !p->context.held);
    assert(q->account == NULL || pb_equal(q->account, cert_issuers(p->o.view)->account));
    if (q->step < CERT_STEP(CREATE_ORDER) || q->step > CERT_STEP(COMPLETE_ORDER))
        return;
    assert(stored != NULL && stored->order != NULL);
    assert(q->step != CERT_STEP(COMPLETE_ORDER) || pb_equal(q->order, stored->order));
    assert(p->context.now_ms >= cert_backoff_end_ms(stored->backoff));
    assert(p->context.now_ms >= cert_order_allowed_ms(stored));
}

/* Hooks that were written for lego may keep only one value for a name, so each gets its turn from
 * "present" to "cleanup". The search begins with the entries that have started a step last. */
static bool must_wait_for_txt(const struct cert_planner *p, const struct entry *e,
                              const Swarm__V1__AcmeRequest *q)
{
    if (q->txt == NULL || sw_acme_hook(q->txt->provider) == NULL)
        return false;
    for (const struct sw_list *l = p->names.prev; l != &p->names; l = l->prev) {
        const struct entry *other = sw_list_entry(l, struct entry, link);
        const Swarm__V1__AcmeTxtRecord *txt = other->request != NULL ? other->request->txt : NULL;
        const Swarm__V1__TlsName *r = cert_record(p->o.view, other->name);

        if (other != e &&
            ((txt != NULL && strcmp(txt->name, q->txt->name) == 0) ||
             (r != NULL && cert_order_blocks_txt(&p->context, r, q->txt->name, q->step))))
            return true;
    }
    return false;
}

/* The record is unchanged. @q is owned, and may be NULL. */
static void start(struct cert_planner *p, struct entry *e, Swarm__V1__AcmeRequest *q,
                  const Swarm__V1__TlsBackoff *backoff)
{
    unsigned job = q != NULL ? free_job(p, q->step) : CERT_JOBS;

    if (job < CERT_JOBS && must_wait_for_txt(p, e, q)) {
        (void)cert_is_due(&p->context, p->context.now_ms + TXT_POLL_MS);
        pb_free(sw_steal(q));
        job = CERT_JOBS;
    }
    forget_step(e);
    e->due_ms = p->context.due_ms;
    if (job == CERT_JOBS) {
        e->queued = q != NULL ? q->step : CERT_STEP(NONE);
        pb_free(q);
        return;
    }
    assert_step_is_committed(p, e, q);
    p->jobs[job] = e;
    e->request = q;
    e->version = version_of(p, e);
    if (e->name != NULL) {
        sw_list_del(&e->link);
        sw_list_push_back(&p->names, &e->link);
    }
    p->o.start(p->o.arg, job, q, backoff != NULL ? backoff->failures : 0);
}

void cert_planner_finish(struct cert_planner *p, unsigned job, Swarm__V1__AcmeReply *reply)
{
    struct entry *e = sw_steal(p->jobs[job]);

    e->reply = reply;
    e->due_ms = AT_ONCE;
}

/* ---- evaluating ------------------------------------------------------------------------------ */

/* Return: when @e is to be evaluated; 0 for never. */
static int64_t due_ms_of(const struct cert_planner *p, const struct entry *e)
{
    if (is_running(e))
        return 0;
    return e->queued != CERT_STEP(NONE) && free_job(p, e->queued) < CERT_JOBS ? AT_ONCE : e->due_ms;
}

/* The entry stays due until an evaluation changes nothing. */
static void begin_evaluation(struct cert_planner *p, struct entry *e)
{
    if (e->version != version_of(p, e))
        forget_step(e);
    e->due_ms = AT_ONCE;
    e->queued = CERT_STEP(NONE);
    p->context.due_ms = 0;
}

static void evaluate_issuers(struct cert_planner *p)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeRequest *q = NULL;
    const Swarm__V1__TlsIssuers *stored = cert_issuers(p->o.view);
    const Swarm__V1__TlsBackoff *backoff =
        stored->ca == NULL ? stored->ca_backoff : stored->account_backoff;
    struct entry *e = &p->issuers;

    begin_evaluation(p, e);
    if (e->reply != NULL)
        cert_issuers_apply(&p->context, e->request, e->reply);
    q = cert_issuers_decide(&p->context);
    if (q != NULL && q->step == CERT_STEP(SIGN))
        backoff = stored->default_backoff;
    if (pb_equal(p->context.next_issuers, stored))
        start(p, e, sw_steal(q), backoff);
}

static bool is_in_use(struct cert_planner *p, const struct entry *e, bool was_in_use)
{
    if (https_settings(p->o.view) == NULL || cert_added_for_host(p->o.view, e->name) != NULL)
        return false;
    if (e->demand == DEMAND_UNKNOWN)
        return was_in_use && !cert_is_due(&p->context, p->o.now_ms + STARTUP_MS);
    return e->demand == DEMAND_WANTED;
}

static bool is_covered_by_wildcard(const struct cert_planner *p, const char *host)
{
    const Swarm__V1__TlsName *w = cert_wildcard_record(p->o.view, host);

    return cert_has_added(w) ||
           (w != NULL && w->in_use && w->issued != NULL && !cert_is_from_cluster_ca(w->issued));
}

/* Return: the new value of r->any_host. */
static bool is_used_by_any_host(struct cert_planner *p, const struct entry *e,
                                const Swarm__V1__TlsName *r)
{
    const bool wildcard = cert_is_wildcard_for_any_host(r);

    if (https_settings(p->o.view) == NULL || e->demand == DEMAND_WANTED)
        return false;
    if (r->added == NULL && !wildcard)
        return false;
    if ((e->demand == DEMAND_UNKNOWN || p->any_host == DEMAND_UNKNOWN) &&
        !cert_is_due(&p->context, p->o.now_ms + STARTUP_MS))
        return r->any_host;
    return p->any_host == DEMAND_WANTED &&
           (cert_has_added(r) || wildcard ||
            (!r->added->withdrawn && !is_covered_by_wildcard(p, r->name)));
}

static void update_use(struct cert_planner *p, const struct entry *e, Swarm__V1__TlsName *r)
{
    const bool any_host = is_used_by_any_host(p, e, r);

    r->in_use = is_in_use(p, e, r->in_use) ||
                (any_host && !cert_has_added(r) && cert_is_wildcard_for_any_host(r));
    r->any_host = any_host;
}

/* True if a host may still have to copy the removed certificate of the record of @e. */
static bool keeps_removed(struct cert_planner *p, const struct entry *e)
{
    if (!cert_is_due(&p->context, p->o.now_ms + STARTUP_MS))
        return true;
    sw_list_each(l, &p->names)
    {
        const struct entry *host = sw_list_entry(l, struct entry, link);

        if (cert_name_covers(e->name, host->name) && is_in_use(p, host, false) &&
            cert_needs_removed(&p->context, host->name))
            return true;
    }
    return false;
}

static const Swarm__V1__TlsBackoff *backoff_of(const Swarm__V1__TlsName *r,
                                               const Swarm__V1__AcmeRequest *q)
{
    if (q != NULL && q->step == CERT_STEP(SIGN) && r->temporary_backoff != NULL)
        return r->temporary_backoff;
    return r->backoff != NULL ? r->backoff : r->revoke_backoff;
}

static void evaluate_name(struct cert_planner *p, struct entry *e, struct txn *x)
{
    const struct view *v = p->o.view;
    const Swarm__V1__TlsName *stored = cert_record(v, e->name);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *r = cert_record_copy(v, e->name);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeRequest *q = NULL;

    begin_evaluation(p, e);
    if (e->reply != NULL)
        cert_name_apply(&p->context, r, e->request, e->reply);
    update_use(p, e, r);
    q = cert_name_decide(&p->context, r);
    if (r->added != NULL && !cert_has_added(r) && !cert_serves_removed(r) && !keeps_removed(p, e))
        pb_free(sw_steal(r->added));
    if (!cert_name_is_empty(&p->context, r)) {
        const Swarm__V1__TlsBackoff *backoff = backoff_of(r, q);

        if (pb_equal(r, stored))
            start(p, e, sw_steal(q), backoff);
        else
            cert_record_put(v, x, r);
    } else if (stored != NULL) {
        cert_record_delete(v, x, e->name);
    } else if (e->demand != DEMAND_WANTED) {
        entry_free(p, e);
    } else {
        e->due_ms = 0;
    }
    /* A request for the account changes only the issuers, and that commit may be refused. */
    if (stored != NULL && p->context.next_issuers->account != NULL &&
        cert_issuers(v)->account == NULL)
        (void)mark(p, r->name);
}

static bool is_due(const struct cert_planner *p, const struct entry *e)
{
    int64_t due_ms = due_ms_of(p, e);

    return due_ms != 0 && due_ms <= p->context.now_ms;
}

static void evaluate_names(struct cert_planner *p, struct txn *x)
{
    struct sw_list *l = p->names.next;
    unsigned evaluated = 0;

    /* An entry that moves to the end is not visited twice. */
    for (size_t left = p->by_name.len;
         left > 0 && evaluated < EVALUATIONS_MAX && txn_len(x) < CHANGES_MAX; left--) {
        struct entry *e = sw_list_entry(l, struct entry, link);

        l = l->next;
        if (is_due(p, e)) {
            evaluate_name(p, e, x);
            evaluated++;
        }
    }
}

static int64_t next_due_ms(const struct cert_planner *p)
{
    int64_t next_ms = due_ms_of(p, &p->issuers);

    sw_list_each(l, &p->names)
    {
        int64_t due_ms = due_ms_of(p, sw_list_entry(l, struct entry, link));

        if (due_ms != 0 && (next_ms == 0 || due_ms < next_ms))
            next_ms = due_ms;
    }
    return next_ms;
}

int64_t cert_planner_run(struct cert_planner *p, int64_t now_ms, struct txn *x)
{
    struct cert_context *c = &p->context;

    if (now_ms < c->now_ms - CERT_MINUTE_MS) /* the clock was set back */
        mark_all(p);
    c->now_ms = now_ms;
    c->new_orders = 0;
    c->next_issuers = pb_clone(cert_issuers(c->view));
    if (p->settings_changed) {
        cert_context_load(c);
        mark_all(p);
        p->issuers.due_ms = AT_ONCE;
        p->nodes_changed = true;
        p->settings_changed = false;
    }
    if (p->nodes_changed)
        p->nodes_changed = cert_update_key_holders(c->view, c->next_issuers);
    if (is_due(p, &p->issuers))
        evaluate_issuers(p);
    evaluate_names(p, x);
    if (!pb_equal(c->next_issuers, cert_issuers(c->view)))
        cert_issuers_put(c->view, x, c->next_issuers);
    pb_free(sw_steal(c->next_issuers));
    return next_due_ms(p);
}

/* ---- changes --------------------------------------------------------------------------------- */

static bool changes_settings(const struct cert_planner *p, const struct view_change *c)
{
    const Swarm__V1__Cluster *before = c->before, *after = c->after;
    const char *secret = cert_dns_secret(p->context.settings);

    if (c->kind == VIEW_CLUSTER)
        return before == NULL || after == NULL || !pb_equal(before->https, after->https);
    if (c->kind == VIEW_SECRET && secret != NULL) {
        const Swarm__V1__Annotations *a =
            view_annotations(c->kind, c->after != NULL ? c->after : c->before);

        return a != NULL && strcasecmp(a->name, secret) == 0;
    }
    return holds_changed(c);
}

/* Every order changes the budget, which must not cause an evaluation of all names. */
static bool changes_only_budget(const struct view *v, const struct view_change *c)
{
    const Swarm__V1__TlsIssuers *before =
        resource_payload(v, c->before, &swarm__v1__tls_issuers__descriptor);
    Swarm__V1__TlsIssuers after = *cert_issuers(v);

    if (before != NULL)
        after.order_budget_ms = before->order_budget_ms;
    return pb_equal(before, &after);
}

static bool changes_access_to_keys(const Swarm__V1__Node *before, const Swarm__V1__Node *after)
{
    return before == NULL || after == NULL || before->role != after->role ||
           https_node_qualifies(before) != https_node_qualifies(after);
}

bool cert_planner_note(struct cert_planner *p, const struct view_change *c)
{
    const char *name = cert_changed_name(c);

    if (name != NULL) {
        (void)mark(p, name);
        mark_related(p, name);
    } else if (cert_issuers_changed(c)) {
        p->issuers.due_ms = AT_ONCE;
        if (!changes_only_budget(p->o.view, c))
            mark_all(p);
    } else if (c->kind == VIEW_NODE && changes_access_to_keys(c->before, c->after)) {
        p->nodes_changed = true;
    } else if (changes_settings(p, c)) {
        p->settings_changed = true;
    } else {
        return false;
    }
    return true;
}

void cert_planner_want(struct cert_planner *p, const char *host, bool wanted)
{
    if (strcmp(host, SW_ROUTE_ANY_HOST) == 0) {
        p->any_host = wanted ? DEMAND_WANTED : DEMAND_UNWANTED;
        mark_all(p);
        return;
    }
    mark(p, host)->demand = wanted ? DEMAND_WANTED : DEMAND_UNWANTED;
    if (host[0] != '*')
        mark_related(p, host);
}

struct cert_planner *cert_planner_new(const struct cert_planner_options *o)
{
    struct cert_planner *p = sw_calloc(1, sizeof(*p));

    p->o = *o;
    p->context.view = o->view;
    p->settings_changed = true;
    sw_list_init(&p->names);
    sw_map_init(&p->by_name);
    resource_each(r, o->view, RESOURCE_CERTIFICATE)
    {
        (void)mark(p, r->name);
    }
    return p;
}

void cert_planner_free(struct cert_planner *p)
{
    if (p == NULL)
        return;
    sw_list_each_safe(l, &p->names)
    {
        entry_free(p, sw_list_entry(l, struct entry, link));
    }
    forget_step(&p->issuers);
    sw_map_fini(&p->by_name);
    cert_context_fini(&p->context);
    sw_free(p);
}
