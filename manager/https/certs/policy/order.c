/* SPDX-License-Identifier: Apache-2.0
 * order.c - the stages of an ACME order.
 *
 *   CREATE --> PRESENT (DNS-01 only) --> CHECK --> COMPLETE
 *      \------- the name is still validated --------^
 *
 * A temporary failure repeats the stage, so a certificate that the CA has issued is never lost. A
 * refusal ends the order.
 *
 * While PRESENT of DNS-01 keeps failing, a CHECK of the order's HTTP-01 challenge precedes each further
 * attempt. If that passes, the order continues with it at COMPLETE. A failing CHECK of DNS-01 has that
 * effect only after the CA has rejected a TXT record, because both checks run inside the cluster: the CA
 * may see the record and be unable to reach port 80. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

#define FIRST_CHECK_MS 500 /* the check reaches one proxy, and the CA may reach another */
#define HTTP_WAIT_MS   (10 * CERT_SECOND_MS) /* for the proxies to start and get the token */
#define DNS_WAIT_MS    (5 * CERT_MINUTE_MS)  /* for the provider to publish the record */
#define CA_WAIT_MS     (10 * CERT_MINUTE_MS) /* after this, a pending order is reported */
#define STALE_TXT_MAX  16

#define POLL_MAX_MS       (5 * CERT_MINUTE_MS)  /* some CAs ask for a day, and finish in seconds */
#define OPEN_CHALLENGE_MS CERT_HOUR_MS          /* after this, one with an error counts as failed */
#define TXT_TURN_MS       (10 * CERT_MINUTE_MS) /* that others wait for one stage of an order */

/* Failures of PRESENT after which HTTP-01 is used: if its check passes, and even if it fails. */
#define HTTP_AFTER_FAILURES           2
#define UNCHECKED_HTTP_AFTER_FAILURES 5

static void enter(const struct cert_context *c, Swarm__V1__AcmeOrder *o,
                  Swarm__V1__AcmeOrder__Stage stage)
{
    o->stage = stage;
    o->stage_ms = c->now_ms;
    o->check_http = false;
    pb_set_string(&o->http_error, "");
    o->poll_ms = stage == CERT_STAGE(CHECK) ? c->now_ms + FIRST_CHECK_MS : 0;
}

static void discard_txt(Swarm__V1__TlsName *r)
{
    if (r->order->txt != NULL && r->n_stale_txt < STALE_TXT_MAX)
        pb_add(&r->n_stale_txt, &r->stale_txt, sw_steal(r->order->txt));
    pb_free(sw_steal(r->order->txt));
}

void cert_order_end(Swarm__V1__TlsName *r)
{
    if (r->order != NULL)
        discard_txt(r);
    pb_free(sw_steal(r->order));
}

/* A record that fails must not keep the others waiting. */
bool cert_order_blocks_txt(const struct cert_context *c, const Swarm__V1__TlsName *r,
                           const char *name, Swarm__V1__AcmeRequest__Step step)
{
    const Swarm__V1__AcmeOrder *o = r->order;

    if (o != NULL && o->txt != NULL && o->stage > CERT_STAGE(PRESENT) &&
        o->stage_ms > c->now_ms - TXT_TURN_MS && o->stage_ms <= c->now_ms &&
        strcmp(o->txt->name, name) == 0)
        return true;
    return step == CERT_STEP(PRESENT) && r->n_stale_txt > 0 && r->cleanup_backoff == NULL &&
           strcmp(r->stale_txt[0]->name, name) == 0;
}

/* ---- deciding -------------------------------------------------------------------------------- */

static void add_addresses(const struct view *v, Swarm__V1__AcmeRequest *q)
{
    const Swarm__V1__HttpsSettings *https = view_cluster(v)->https;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (n->status != NULL)
            pb_add(&q->n_addresses, &q->addresses, sw_strdup(n->status->addr));
    }
    resource_each(a, v, RESOURCE_FLOATING_ADDRESS)
    {
        pb_add(&q->n_addresses, &q->addresses, sw_strdup(a->name));
    }
    for (size_t i = 0; https != NULL && i < https->n_host_ips; i++)
        pb_add(&q->n_addresses, &q->addresses, sw_strdup(https->host_ips[i]));
}

static Swarm__V1__AcmeRequest *request_of(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    Swarm__V1__AcmeRequest *q;

    if (r->order->stage == CERT_STAGE(CREATE)) {
        q = cert_request_new(c, CERT_STEP(CREATE_ORDER), r->name);
        q->pair = pb_new(&swarm__v1__tls_key_pair__descriptor);
        if (r->issued != NULL && strcmp(r->issued->directory, c->settings->url) == 0)
            pb_set_string(&q->pair->renewal_id, r->issued->renewal_id);
    } else if (r->order->stage == CERT_STAGE(CHECK) || r->order->check_http) {
        q = cert_request_new(c, CERT_STEP(CHECK), r->name);
        q->order = pb_clone(r->order);
        pb_set_string(&q->order->key, "");
        if (r->order->check_http)
            pb_free(sw_steal(q->order->txt));
        add_addresses(c->view, q);
    } else if (r->order->stage == CERT_STAGE(PRESENT)) {
        q = cert_request_new(c, CERT_STEP(PRESENT), r->name);
        q->txt = pb_clone(r->order->txt);
    } else {
        q = cert_request_new(c, CERT_STEP(COMPLETE_ORDER), r->name);
        q->order = pb_clone(r->order);
    }
    return q;
}

/* Return: NULL if the order can proceed; "" if it has to wait only briefly. */
static const char *find_obstacle(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsBackoff *account = cert_issuers(c->view)->account_backoff;

    if (c->held)
        return "requests to the CA are held after a restore: run "
               "'swarm snapshot release certificates'";
    if (r->name[0] == '*' && c->settings->dns[0] == '\0')
        return "a wildcard needs validation by DNS: run 'swarm https enable --dns PROVIDER', or "
               "'swarm cert add'";
    if (c->dns_token == NULL)
        return c->dns_error.msg;
    if (r->backoff == NULL && !cert_is_due(c, cert_order_allowed_ms(r)))
        return "waiting for the CA's rate limits after earlier failures";
    if (!cert_account_require(c))
        return account != NULL ? account->error : "";
    return NULL;
}

static void begin(struct cert_context *c, Swarm__V1__TlsName *r, const char **obstacle)
{
    if (c->settings->ca[0] == '\0') { /* a public CA */
        cert_budget_limit(c->next_issuers, c->now_ms);
        if (!cert_is_due(c, cert_budget_allowed_ms(c->next_issuers))) {
            if (r->issued == NULL || cert_is_temporary(r))
                *obstacle = "waiting for the CA's limit on new orders, which allows one a minute";
            return;
        }
        cert_budget_spend(c->next_issuers, c->now_ms);
    }
    c->new_orders += cert_wildcard_record(c->view, r->name) != NULL;
    r->order = pb_new(&swarm__v1__acme_order__descriptor);
    r->order->generation = cert_issuers(c->view)->generation;
    pb_set_string(&r->order->account_url, cert_issuers(c->view)->account->url);
    enter(c, r->order, CERT_STAGE(CREATE));
}

Swarm__V1__AcmeRequest *cert_order_decide(struct cert_context *c, Swarm__V1__TlsName *r,
                                          const char **obstacle)
{
    const char *found = find_obstacle(c, r);

    if (found != NULL) {
        *obstacle = found;
        return NULL;
    }
    if (r->order != NULL && strcmp(r->order->account_url, cert_issuers(c->view)->account->url) != 0)
        cert_order_end(r);
    if (!cert_is_due(c, SW_MAX(cert_backoff_end_ms(r->backoff), cert_order_allowed_ms(r))))
        return NULL;
    if ((r->order == NULL || r->order->stage == CERT_STAGE(CREATE)) &&
        cert_awaits_wildcard(c, r, obstacle))
        cert_order_end(r);
    else if (r->order == NULL)
        begin(c, r, obstacle);
    /* An earlier leader may have advanced the order without clearing this. */
    if (r->order != NULL && r->order->stage == CERT_STAGE(COMPLETE))
        r->order->check_http = false;
    return r->order != NULL && cert_is_due(c, r->order->poll_ms) ? request_of(c, r) : NULL;
}

/* ---- replies --------------------------------------------------------------------------------- */

static void on_created(const struct cert_context *c, Swarm__V1__TlsName *r, const char *provider,
                       const Swarm__V1__AcmeOrder *created)
{
    Swarm__V1__AcmeOrder *o = pb_clone(created);

    o->generation = r->order->generation;
    o->created_ms = c->now_ms;
    pb_set_string(&o->account_url, r->order->account_url);
    pb_free(r->order);
    r->order = o;
    if (o->txt != NULL) {
        pb_set_string(&o->txt->provider, provider);
        enter(c, o, CERT_STAGE(PRESENT));
    } else {
        enter(c, o, o->token[0] != '\0' ? CERT_STAGE(CHECK) : CERT_STAGE(COMPLETE));
    }
}

static bool offers_http(const Swarm__V1__AcmeOrder *o)
{
    return o->txt != NULL && o->http_challenge_url[0] != '\0' && o->token[0] != '\0';
}

static void on_http_checked(const struct cert_context *c, Swarm__V1__TlsName *r,
                            const Swarm__V1__AcmeReply *reply)
{
    SW_CLEANUP(sw_free_ptr) char *both = NULL;
    Swarm__V1__AcmeOrder *o = r->order;

    o->check_http = false;
    pb_set_string(&o->http_error, reply->error);
    if (reply->outcome != CERT_OUTCOME(OK)) {
        if (o->stage != CERT_STAGE(PRESENT) || r->backoff == NULL ||
            r->backoff->failures < UNCHECKED_HTTP_AFTER_FAILURES ||
            cert_unchecked_validation_ms(r) > c->now_ms)
            return;
        both = sw_asprintf("%s" CERT_HTTP_FAILS_TOO "%s", r->backoff->error, reply->error);
    }
    if (r->backoff != NULL)
        pb_set_string(&o->dns_error, r->backoff->error);
    pb_set_string(&r->check_error, both != NULL ? both : "");
    pb_set_string(&o->challenge_url, o->http_challenge_url);
    discard_txt(r);
    r->ignore_check = false;
    enter(c, o, CERT_STAGE(COMPLETE));
}

/* NAT or split DNS can defeat our check while the CA would succeed. A failed check therefore only makes
 * validations less frequent. */
static void on_checked(const struct cert_context *c, Swarm__V1__TlsName *r,
                       const Swarm__V1__AcmeReply *reply)
{
    Swarm__V1__AcmeOrder *o = r->order;
    int64_t age_ms = c->now_ms - o->stage_ms;
    bool passed = reply->outcome == CERT_OUTCOME(OK);

    o->check_http = !passed && r->dns_rejected && offers_http(o) && age_ms >= CERT_MINUTE_MS;
    if (!passed && age_ms < (o->txt != NULL ? DNS_WAIT_MS : HTTP_WAIT_MS)) {
        o->poll_ms = c->now_ms + SW_MAX(age_ms / 4, CERT_SECOND_MS);
        return;
    }
    pb_set_string(&r->check_error, reply->error);
    if (passed || cert_unchecked_validation_ms(r) <= c->now_ms) {
        r->ignore_check = false;
        enter(c, o, CERT_STAGE(COMPLETE));
    } else {
        o->poll_ms = c->now_ms + CERT_MINUTE_MS;
    }
}

static void on_validation_failed(const struct cert_context *c, Swarm__V1__TlsName *r)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    const char *dns_error = r->order->dns_error;

    r->dns_rejected = r->order->txt != NULL;
    cert_history_add(&r->n_failed_validations_ms, &r->failed_validations_ms, c->now_ms);
    if (r->check_error[0] != '\0') {
        /* The next order waits in CHECK, where a correction is noticed within a minute. */
        r->backoff->retry_ms = c->now_ms + CERT_MINUTE_MS;
    } else if (r->order->txt == NULL && r->order->token[0] != '\0') {
        text = sw_asprintf("%s%s%s; the name works from inside the cluster, so check its public "
                           "DNS records, and that port 80 is open to the CA",
                           dns_error, dns_error[0] != '\0' ? CERT_HTTP_FAILS_TOO : "",
                           r->backoff->error);
        pb_set_string(&r->backoff->error, text);
    }
}

static void on_failed(struct cert_context *c, Swarm__V1__TlsName *r,
                      const Swarm__V1__AcmeReply *reply)
{
    Swarm__V1__AcmeAccount *account = c->next_issuers->account;
    bool limited = reply->outcome == CERT_OUTCOME(RATE_LIMITED);

    cert_backoff_add(&r->backoff, reply, c->now_ms);
    if (limited)
        r->retry_after_ms = reply->retry_after_s > 0 ? c->now_ms + cert_retry_after_ms(reply)
                                                     : r->backoff->retry_ms;
    if (reply->outcome == CERT_OUTCOME(VALIDATION_FAILED))
        on_validation_failed(c, r);
    else
        pb_set_string(&r->check_error, "");
    if (reply->outcome == CERT_OUTCOME(ACCOUNT_INVALID) && account != NULL &&
        strcmp(account->url, r->order->account_url) == 0)
        pb_set_string(&account->url, "");
    /* Another attempt at CREATE counts as another order. */
    if (r->order->stage == CERT_STAGE(CREATE) ||
        (!limited && reply->outcome != CERT_OUTCOME(FAILED)))
        cert_order_end(r);
}

static void on_present_failed(struct cert_context *c, Swarm__V1__TlsName *r,
                              const Swarm__V1__AcmeReply *reply)
{
    on_failed(c, r, reply);
    if (r->order == NULL || r->backoff->failures < HTTP_AFTER_FAILURES)
        return;
    r->order->check_http = offers_http(r->order);
    /* An earlier version has created it, without the HTTP-01 challenge. */
    if (r->order->created_ms == 0 && !r->order->check_http)
        cert_order_end(r);
}

/* Polls are not counted as failures, so that they do not lengthen later delays. */
static void on_pending(struct cert_context *c, Swarm__V1__TlsName *r,
                       const Swarm__V1__AcmeReply *reply)
{
    Swarm__V1__AcmeOrder *o = r->order;
    const int64_t age_ms = c->now_ms - o->stage_ms;
    const int64_t delay_ms = SW_MAX(SW_MIN(cert_retry_after_ms(reply), CERT_MINUTE_MS), age_ms / 4);

    if (reply->challenge_failed && age_ms >= OPEN_CHALLENGE_MS) {
        Swarm__V1__AcmeReply failure = *reply;

        failure.outcome = CERT_OUTCOME(VALIDATION_FAILED);
        failure.retry_after_s = 0;
        on_failed(c, r, &failure);
        return;
    }
    o->poll_ms = c->now_ms + SW_MAX(SW_MIN(delay_ms, POLL_MAX_MS), 10 * CERT_SECOND_MS);
    if (reply->challenge_failed || o->challenge_failed || age_ms >= CA_WAIT_MS) {
        if (r->backoff == NULL)
            cert_backoff_add(&r->backoff, reply, c->now_ms);
        r->backoff->retry_ms = o->poll_ms;
        pb_set_string(&r->backoff->error, reply->challenge_failed
                                              ? reply->error
                                              : "the CA has not finished the order yet");
    }
    o->challenge_failed = reply->challenge_failed;
}

/* It says nothing about the name, so the next order begins at once and may ask the CA in its place. One
 * that expires within minutes counts as refused, which prevents a loop. */
static void on_expired(struct cert_context *c, Swarm__V1__TlsName *r,
                       const Swarm__V1__AcmeReply *reply)
{
    if (r->order->created_ms > c->now_ms - CA_WAIT_MS) {
        on_failed(c, r, reply);
        return;
    }
    r->ignore_check = true;
    cert_order_end(r);
}

void cert_order_apply(struct cert_context *c, Swarm__V1__TlsName *r,
                      const Swarm__V1__AcmeRequest *q, const Swarm__V1__AcmeReply *reply)
{
    if (q->step == CERT_STEP(CHECK) && r->order->check_http)
        on_http_checked(c, r, reply);
    else if (q->step == CERT_STEP(CHECK))
        on_checked(c, r, reply);
    else if (reply->outcome == CERT_OUTCOME(PENDING))
        on_pending(c, r, reply);
    else if (reply->outcome == CERT_OUTCOME(REFUSED) && reply->expired)
        on_expired(c, r, reply);
    else if (reply->outcome != CERT_OUTCOME(OK) && q->step == CERT_STEP(PRESENT))
        on_present_failed(c, r, reply);
    else if (reply->outcome != CERT_OUTCOME(OK))
        on_failed(c, r, reply);
    else if (q->step == CERT_STEP(CREATE_ORDER))
        on_created(c, r, q->settings->dns, reply->order);
    else
        enter(c, r->order, CERT_STAGE(CHECK));
}
