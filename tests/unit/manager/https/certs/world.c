/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/https/certs/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "manager/https/certs/commands.h"
#include "manager/https/certs/exposure.h"
#include "manager/https/certs/reply.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

static bool fault(struct world *w)
{
    return model_below(&w->m, 100) < w->fault_percent;
}

/* ---- the CA: an order's number is also its URL, token and fingerprint ------------------------ */

static struct order *order_of(struct world *w, const char *number)
{
    uint64_t i = sw_uint_or(number, ORDERS_MAX);

    assert_true(i < w->n_orders);
    return &w->orders[i];
}

static Swarm__V1__TlsKeyPair *pair_new(size_t number, int64_t from_ms, int64_t lifetime_ms)
{
    Swarm__V1__TlsKeyPair *p = pb_new(&swarm__v1__tls_key_pair__descriptor);

    p->fingerprint = sw_asprintf("%zu", number);
    p->renewal_id = sw_strdup(p->fingerprint);
    p->not_before_ms = from_ms;
    p->not_after_ms = from_ms + lifetime_ms;
    return p;
}

static const char *domain_of(const struct site *s)
{
    return s->name[0] == '*' ? s->name + 2 : s->name;
}

static void create_order(struct world *w, const Swarm__V1__AcmeRequest *q, Swarm__V1__AcmeReply *r)
{
    struct site *s = w->sites;

    while (strcmp(s->name, q->name) != 0)
        s++;
    s->orders++;
    if (w->retry_after_s != 0) {
        r->outcome = CERT_OUTCOME(RATE_LIMITED);
        r->retry_after_s = w->retry_after_s;
        return;
    }
    assert_true(w->n_orders < ORDERS_MAX);
    assert_true(w->n_orders < 300 ||
                w->now_ms - w->orders[w->n_orders - 300].created_ms > 3 * CERT_HOUR_MS);
    r->order = pb_new(&swarm__v1__acme_order__descriptor);
    r->order->url = sw_asprintf("%zu", w->n_orders);
    w->orders[w->n_orders++] =
        (struct order){ .site = s, .created_ms = w->now_ms, .generation = q->generation };
    if (q->name[0] != '*') {
        pb_set_string(&r->order->token, r->order->url);
        pb_set_string(q->settings->dns[0] != '\0' ? &r->order->http_challenge_url
                                                  : &r->order->challenge_url,
                      "http");
    }
    if (q->settings->dns[0] != '\0') {
        r->order->txt = pb_new(&swarm__v1__acme_txt_record__descriptor);
        pb_set_string(&r->order->txt->name, domain_of(s));
        pb_set_string(&r->order->txt->value, r->order->url);
    }
}

/* Like many hooks, it keeps one value for a name. */
static void change_txt(struct world *w, const Swarm__V1__AcmeRequest *q, Swarm__V1__AcmeReply *r)
{
    struct order *o = order_of(w, q->txt->value);

    if (o->site->no_zone && q->step == CERT_STEP(PRESENT)) {
        r->outcome = CERT_OUTCOME(FAILED);
        return;
    }
    for (struct order *other = w->orders; other < w->orders + w->n_orders; other++)
        other->has_txt &= strcmp(domain_of(other->site), q->txt->name) != 0;
    o->has_txt = q->step == CERT_STEP(PRESENT);
}

static bool check_fails(struct world *w, const Swarm__V1__AcmeOrder *order)
{
    const struct site *s = order_of(w, order->url)->site;

    return s->check_fails || (order->txt != NULL && (s->txt_invisible || s->txt_unchecked));
}

static bool is_validated(const struct order *o)
{
    const struct site *s = o->site;

    return !s->validation_fails && (o->by_http ? !s->unreachable : o->has_txt && !s->txt_invisible);
}

static void complete_order(struct world *w, const Swarm__V1__AcmeRequest *q,
                           Swarm__V1__AcmeReply *r)
{
    struct order *o = order_of(w, q->order->url);
    struct site *s = o->site;

    assert_true(pb_equal(q->order, cert_record(w->m.view, s->name)->order));
    o->by_http = strcmp(q->order->challenge_url, "http") == 0;
    /* An order that is stuck loses its turn at the hook after ten minutes. */
    assert_true(o->by_http ? cert_challenge_for_host(w->m.view, s->name) != NULL
                           : o->has_txt || w->now_ms - o->created_ms >= 10 * CERT_MINUTE_MS);
    s->polls++;
    if (w->order_lifetime_ms != 0 && w->now_ms > o->created_ms + w->order_lifetime_ms) {
        r->outcome = CERT_OUTCOME(REFUSED);
        r->expired = true;
        return;
    }
    if (w->ca_is_slow || (s->validation_fails && s->stays_open)) {
        r->outcome = CERT_OUTCOME(PENDING);
        r->challenge_failed = !w->ca_is_slow;
        r->retry_after_s = 86400;
        return;
    }
    if (o->issued_ms == 0 && !o->invalid && !is_validated(o)) {
        assert_true(w->now_ms - s->failed_ms[s->failed % 5] >= CERT_HOUR_MS);
        s->failed_ms[s->failed++ % 5] = w->now_ms;
        o->invalid = true;
    } else if (o->issued_ms == 0 && !o->invalid) {
        o->issued_ms = w->now_ms;
        s->issued++;
    }
    if (o->invalid)
        r->outcome = CERT_OUTCOME(VALIDATION_FAILED);
    else if (fault(w))
        r->outcome = CERT_OUTCOME(PENDING);
    else
        r->pair = pair_new(o - w->orders, o->issued_ms, w->lifetime_ms);
    if (r->pair != NULL && w->defect != NULL)
        pb_set_string(&r->pair->defect, w->defect);
}

static void revoke_certificate(struct world *w, const Swarm__V1__AcmeRequest *q)
{
    struct order *o = order_of(w, q->pair->fingerprint);

    for (const struct site *s = w->sites; s < w->sites + SITES_MAX; s++) {
        const Swarm__V1__TlsKeyPair *served = cert_for_host(w->m.view, s->name);

        if (served != NULL && (s == o->site || s->has_certificate))
            assert_string_not_equal(served->fingerprint, q->pair->fingerprint);
    }
    assert_true(o->generation < cert_issuers(w->m.view)->generation);
    o->revoked = true;
}

static Swarm__V1__AcmeReply *execute(struct world *w, const Swarm__V1__AcmeRequest *q)
{
    Swarm__V1__AcmeReply *r = pb_new(&swarm__v1__acme_reply__descriptor);

    r->outcome = CERT_OUTCOME(OK);
    if (q->step == CERT_STEP(CREATE_KEY)) {
        r->key = sw_asprintf("key %u", ++w->serial);
    } else if (q->step == CERT_STEP(CREATE_CA) || q->step == CERT_STEP(SIGN)) {
        r->pair = pair_new(ORDERS_MAX + ++w->serial, w->now_ms,
                           (q->pair != NULL ? 30 : 3650) * CERT_DAY_MS);
    } else if (q->step == CERT_STEP(REGISTER)) {
        r->account_url = sw_strdup(q->settings->url);
    } else if (q->step == CERT_STEP(CREATE_ORDER)) {
        create_order(w, q, r);
    } else if (q->txt != NULL) {
        change_txt(w, q, r);
    } else if (q->step == CERT_STEP(CHECK) && check_fails(w, q->order)) {
        r->outcome = CERT_OUTCOME(FAILED);
    } else if (q->step == CERT_STEP(COMPLETE_ORDER)) {
        complete_order(w, q, r);
    } else if (q->step == CERT_STEP(REVOKE)) {
        revoke_certificate(w, q);
    } else if (q->step == CERT_STEP(RENEWAL_INFO) && w->window_ms[1] != 0) {
        r->renewal_info = pb_new(&swarm__v1__acme_renewal_info__descriptor);
        r->renewal_info->start_ms = order_of(w, q->pair->renewal_id)->issued_ms + w->window_ms[0];
        r->renewal_info->end_ms = order_of(w, q->pair->renewal_id)->issued_ms + w->window_ms[1];
    }
    if (r->outcome != CERT_OUTCOME(OK))
        pb_set_string(&r->error, q->step == CERT_STEP(CHECK) ? "wrong address" : "refused");
    return r;
}

/* ---- the leader ------------------------------------------------------------------------------ */

static void start(void *arg, unsigned job, const Swarm__V1__AcmeRequest *q, uint32_t failures)
{
    struct world *w = arg;
    bool network = q->step >= CERT_STEP(REGISTER);
    Swarm__V1__AcmeReply *reply = network && w->ca_down ? NULL : execute(w, q);

    (void)failures;
    assert_null(w->jobs[job].reply);
    assert_false(network && holds_is_held(w->m.view, HOLD_CERTIFICATES));
    w->network_steps += network;
    if (reply == NULL || fault(w)) {
        pb_free(reply);
        reply = cert_reply_failed("timeout");
    }
    w->jobs[job].reply = reply;
    w->jobs[job].at_ms = w->now_ms + 1 + (int64_t)model_below(&w->m, 2000);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const char *name = cert_changed_name(c);
    const Swarm__V1__TlsName *r = name != NULL ? cert_record(v, name) : NULL;
    struct world *w = arg;

    for (size_t i = 0; r != NULL && i < r->n_replaced; i++)
        order_of(w, r->replaced[i]->fingerprint)->stored = true;
    if (r != NULL && r->issued != NULL && r->issued->directory[0] != '\0')
        order_of(w, r->issued->fingerprint)->stored = true;
    if (cert_planner_note(w->planner, c))
        w->due_ms = w->now_ms;
}

static void stop_leader(struct world *w)
{
    for (size_t i = 0; i < CERT_JOBS; i++)
        pb_free(sw_steal(w->jobs[i].reply));
    cert_planner_free(w->planner);
}

void world_new_leader(struct world *w)
{
    stop_leader(w);
    w->planner = cert_planner_new(&(struct cert_planner_options){ w->m.view, w->now_ms, start, w });
    w->due_ms = w->now_ms;
    for (size_t i = 0; i < SITES_MAX; i++) {
        if (w->sites[i].wanted)
            world_want(w, i, true);
    }
}

/* While a site is wanted, it never loses its certificate. Only the user can make it exchange a valid one
 * for a temporary one. */
static void assert_sites_keep_certificates(struct world *w)
{
    for (struct site *s = w->sites; s < w->sites + SITES_MAX; s++) {
        const Swarm__V1__TlsName *r = s->wanted ? cert_record(w->m.view, s->name) : NULL;
        const Swarm__V1__TlsKeyPair *p = s->wanted ? cert_for_host(w->m.view, s->name) : NULL;
        const bool added = p != NULL && (r == NULL || p != r->issued);
        const bool temporary = p != NULL && !added && cert_is_temporary(r);

        if (!s->wanted)
            continue;
        assert_true(p != NULL || !s->has_certificate);
        assert_true(!temporary || s->trusted_until_ms <= w->now_ms);
        if (p == NULL || (!added && !r->in_use))
            continue;
        s->has_certificate = true;
        s->trusted_until_ms =
            p->withdrawn || (!added && cert_is_from_cluster_ca(p)) ? 0 : p->not_after_ms;
    }
}

static void run(struct world *w)
{
    struct txn *x = model_begin(&w->m);
    bool changes;

    for (unsigned i = 0; i < CERT_JOBS; i++) {
        if (w->jobs[i].reply != NULL && w->jobs[i].at_ms <= w->now_ms)
            cert_planner_finish(w->planner, i, sw_steal(w->jobs[i].reply));
    }
    w->due_ms = cert_planner_run(w->planner, w->now_ms, x);
    changes = txn_len(x) > 0;
    if (changes) {
        w->due_ms = w->now_ms;
        assert_sites_keep_certificates(w);
    }
    if (fault(w))
        txn_free(x);
    else
        model_commit(&w->m, x);
    if (changes)
        assert_sites_keep_certificates(w);
    if (fault(w))
        world_new_leader(w);
}

void world_advance(struct world *w, int64_t ms)
{
    int64_t end_ms = w->now_ms + ms;

    for (unsigned at_once = 0;; run(w)) {
        int64_t next_ms = w->due_ms != 0 ? w->due_ms : INT64_MAX;

        for (size_t i = 0; i < CERT_JOBS; i++) {
            if (w->jobs[i].reply != NULL)
                next_ms = SW_MIN(next_ms, w->jobs[i].at_ms);
        }
        if (next_ms > end_ms)
            break;
        at_once = next_ms <= w->now_ms ? at_once + 1 : 0;
        assert_true(at_once < 1000);
        w->now_ms = SW_MAX(w->now_ms, next_ms);
    }
    w->now_ms = end_ms;
}

/* ---- users ----------------------------------------------------------------------------------- */

void world_want(struct world *w, size_t site, bool wanted)
{
    w->sites[site].wanted = wanted;
    if (!wanted) {
        w->sites[site].has_certificate = false;
        w->sites[site].trusted_until_ms = 0;
    }
    cert_planner_want(w->planner, w->sites[site].name, wanted);
    w->due_ms = w->now_ms;
}

void world_configure(struct world *w, const char *url, const char *dns)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AcmeSettings *s = pb_new(&swarm__v1__acme_settings__descriptor);
    struct txn *x = model_begin(&w->m);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(w->m.view, VIEW_CLUSTER, 0));

    pb_set_string(&s->url, url);
    pb_set_string(&s->dns, dns);
    if (c->https == NULL)
        c->https = pb_new(&swarm__v1__https_settings__descriptor);
    c->https->enabled = true;
    pb_set_packed(&c->https->acme, s);
    model_commit(&w->m, x);
}

void world_hold(struct world *w, bool held)
{
    Swarm__V1__Holds holds = SWARM__V1__HOLDS__INIT;
    struct txn *x = model_begin(&w->m);

    holds.held = held ? SW_BIT(HOLD_CERTIFICATES) : 0;
    resource_put(x, w->m.view, RESOURCE_HOLD, "", &holds);
    model_commit(&w->m, x);
}

static void set_role(struct world *w, uint64_t node, Swarm__V1__NodeRole role)
{
    struct txn *x = model_begin(&w->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(w->m.view, node));

    n->role = role;
    model_commit(&w->m, x);
    world_advance(w, 1);
}

void world_remove_node(struct world *w, bool had_keys)
{
    uint64_t node = model_node(&w->m, "node", 0, 0);
    struct txn *x;

    if (had_keys)
        set_role(w, node, SWARM__V1__NODE_ROLE__MANAGER);
    set_role(w, node, SWARM__V1__NODE_ROLE__WORKER);
    x = model_begin(&w->m);
    cert_node_removed_by_force(w->m.view, view_node(w->m.view, node)->n, w->now_ms, x);
    txn_delete(x, VIEW_NODE, view_node(w->m.view, node)->n);
    model_commit(&w->m, x);
}

int world_renew(struct world *w, size_t site)
{
    struct txn *x = model_begin(&w->m);
    struct sw_err err;
    int r = cert_renew(w->m.view, w->sites[site].name, w->now_ms, x, &err);

    model_commit(&w->m, x);
    return r;
}

struct world *world_new(uint64_t seed)
{
    struct world *w = sw_calloc(1, sizeof(*w));

    model_init(&w->m, seed);
    w->now_ms = 20000 * CERT_DAY_MS;
    w->lifetime_ms = 90 * CERT_DAY_MS;
    for (size_t i = 0; i < SITES_MAX; i++) /* the domain does not exist, but counts as public */
        (void)snprintf(w->sites[i].name, sizeof(w->sites[i].name), "s%zu.simulated", i);
    world_new_leader(w);
    w->observer = (struct view_observer){ .on_change = on_change, .arg = w };
    view_observe(w->m.view, &w->observer);
    world_configure(w, "https://ca.test", "");
    return w;
}

void world_free(struct world *w)
{
    stop_leader(w);
    view_unobserve(&w->observer);
    model_fini(&w->m);
    sw_free(w);
}
