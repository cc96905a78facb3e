/* SPDX-License-Identifier: Apache-2.0
 * order.c - an order for one name (RFC 8555, 7.4 and 7.5). */
#include "agent/https/acme/helper/dns.h"
#include "agent/https/acme/helper/import.h"
#include "agent/https/acme/helper/jws.h"
#include "agent/https/acme/helper/network.h"
#include "agent/https/acme/helper/steps.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/rules/tls/acme.h"
#include "proto/pb.h"

#define FIRST_POLL_MS 250u
#define POLL_TOTAL_MS 20000u /* after this, the leader schedules the next poll */

static int use_account(struct acme_step *s, struct sw_err *err)
{
    return acme_client_use_key(&s->client, s->request->account->key, s->request->account->url, err);
}

static int fetch_authorization(struct acme_client *c, const json_t *order, struct sw_err *err)
{
    const char *url =
        json_string_value(json_array_get(json_object_get(order, "authorizations"), 0));

    return acme_post(c, url != NULL ? url : "", NULL, err);
}

/* Return: the challenge of @authorization whose @member is @value, or NULL. */
static const json_t *find_challenge(const json_t *authorization, const char *member,
                                    const char *value)
{
    const json_t *list = json_object_get(authorization, "challenges");

    for (size_t i = 0; i < json_array_size(list); i++) {
        if (acme_json_is(json_array_get(list, i), member, value))
            return json_array_get(list, i);
    }
    return NULL;
}

/* ---- creating -------------------------------------------------------------------------------- */

static int set_profile(const struct acme_client *c, json_t *payload, struct sw_err *err)
{
    json_t *profiles = json_object_get(json_object_get(c->directory, "meta"), "profiles");
    SW_CLEANUP(sw_buf_fini) struct sw_buf offered = SW_BUF_INIT;
    const char *profile = c->settings->profile;

    if (profile[0] == '\0')
        return 0;
    if (json_object_get(profiles, profile) != NULL) {
        (void)json_object_set_new(payload, "profile", json_string(profile));
        return 0;
    }
    for (void *i = json_object_iter(profiles); i != NULL; i = json_object_iter_next(profiles, i))
        sw_buf_printf(&offered, "%s%s", offered.len > 0 ? ", " : "", json_object_iter_key(i));
    return sw_err_set(err, SW_E_FORBIDDEN,
                      "the CA has no profile %s (it offers %.200s): correct --profile", profile,
                      offered.len > 0 ? sw_buf_str(&offered) : "none");
}

/* A CA has no error type for a key that is no longer the account's, as after a restore. */
static bool is_account_refused(struct acme_client *c)
{
    json_auto_t *no_change = json_object();
    struct sw_err err;
    int r = acme_post(c, c->account_url, no_change, &err);

    return r == SW_E_FORBIDDEN || r == SW_E_UNAUTHORIZED;
}

static int post_new_order(struct acme_step *s, struct sw_err *err)
{
    const Swarm__V1__TlsKeyPair *old = s->request->pair;
    struct acme_client *c = &s->client;
    const char *url = sw_json_text(c->directory, "newOrder");
    json_auto_t *payload =
        json_pack("{s:[{s:s,s:s}]}", "identifiers", "type", "dns", "value", s->request->name);
    int r;

    if (set_profile(c, payload, err) < 0)
        return err->code;
    if (old != NULL && old->renewal_id[0] != '\0' &&
        json_object_get(c->directory, "renewalInfo") != NULL)
        (void)json_object_set_new(payload, "replaces", json_string(old->renewal_id));
    r = acme_post(c, url, payload, err);
    /* An earlier order may have named the same certificate (409), or another account may own it. CAs
     * differ in the status for that, and for a certificate that they do not know. */
    if ((r == SW_E_FORBIDDEN || c->response.status == 500) &&
        json_object_del(payload, "replaces") == 0)
        r = acme_post(c, url, payload, err);
    if (r == SW_E_FORBIDDEN && is_account_refused(c))
        r = err->code = SW_E_UNAUTHORIZED;
    return r;
}

/* Sets @url, and @response to the key authorization (RFC 8555, 8.1); both for sw_free(). */
static int read_challenge(const struct acme_client *c, const char *type, char **url,
                          char **response, struct sw_err *err)
{
    const json_t *challenge = find_challenge(c->response.json, "type", type);
    const char *token = sw_json_text(challenge, "token");
    SW_CLEANUP(sw_free_ptr) char *thumbprint = jws_thumbprint(c->key);

    if (challenge == NULL)
        return sw_err_set(err, SW_E_FORBIDDEN, "the CA does not offer the challenge %s", type);
    if (!sw_acme_is_token(token) || !acme_is_url(sw_json_text(challenge, "url")))
        return sw_err_set(err, SW_E_PROTOCOL, "the CA sent an invalid challenge");
    *url = sw_strdup(sw_json_text(challenge, "url"));
    *response = sw_asprintf("%s.%s", token, thumbprint);
    return 0;
}

static int use_http(struct acme_step *s, Swarm__V1__AcmeOrder *o, char **url, struct sw_err *err)
{
    if (read_challenge(&s->client, "http-01", url, &o->key_authorization, err) < 0)
        return err->code;
    o->token = sw_strndup(o->key_authorization, strcspn(o->key_authorization, "."));
    return 0;
}

static int use_dns(struct acme_step *s, Swarm__V1__AcmeOrder *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *response = NULL;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    SW_CLEANUP(sw_free_ptr) char *url = NULL;

    if (read_challenge(&s->client, "dns-01", &url, &response, err) < 0 ||
        dns_challenge_name(s->request->name, &name, err) < 0)
        return err->code;
    o->challenge_url = sw_steal(url);
    o->txt = pb_new(&swarm__v1__acme_txt_record__descriptor);
    o->txt->name = sw_steal(name);
    o->txt->value = jws_digest(response);
    return 0;
}

/* The DNS provider may not have the name's zone, so an order for DNS-01 also gets the other challenge. */
static int choose_challenge(struct acme_step *s, Swarm__V1__AcmeOrder *o, struct sw_err *err)
{
    struct sw_err ignored;
    int r;

    if (s->client.settings->dns[0] == '\0')
        return use_http(s, o, &o->challenge_url, err);
    r = use_dns(s, o, err);
    if (r == 0)
        (void)use_http(s, o, &o->http_challenge_url, &ignored);
    else if (r != SW_E_UNAVAILABLE && use_http(s, o, &o->challenge_url, &ignored) == 0)
        return 0;
    return r;
}

int acme_create_order(struct acme_step *s, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeOrder *o = pb_new(&swarm__v1__acme_order__descriptor);
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *key = x509_key_new();
    struct acme_client *c = &s->client;

    if (use_account(s, err) < 0 || post_new_order(s, err) < 0)
        return err->code;
    if (c->response.location[0] == '\0')
        return sw_err_set(err, SW_E_PROTOCOL, "the CA did not send the order's URL");
    pb_set_string(&o->url, c->response.location);
    o->key = x509_key_pem(key);
    /* No challenge is needed while the CA remembers an earlier validation. */
    if (acme_json_is(c->response.json, "status", "pending")) {
        if (fetch_authorization(c, c->response.json, err) < 0)
            return err->code;
        if (!acme_json_is(c->response.json, "status", "valid") && choose_challenge(s, o, err) < 0)
            return err->code;
    }
    s->reply->order = sw_steal(o);
    return 0;
}

/* ---- completing: each function acts on the order in the latest response ----------------------- */

static int report_expired(struct acme_step *s, struct sw_err *err)
{
    s->reply->expired = true;
    return sw_err_set(err, SW_E_FORBIDDEN, "the order has expired at the CA");
}

/* CAs delete expired objects. */
static int fetch_failed(struct acme_step *s, struct sw_err *err)
{
    return s->client.response.status == 404 ? report_expired(s, err) : err->code;
}

/* RFC 8555, 7.1.6. An order may still be "pending" in these cases. */
static bool has_ended(const json_t *authorization)
{
    return acme_json_is(authorization, "status", "expired") ||
           acme_json_is(authorization, "status", "deactivated") ||
           acme_json_is(authorization, "status", "revoked");
}

static bool is_past_expiry(const json_t *order)
{
    int64_t expires_ns;

    return sw_rfc3339_parse(sw_json_text(order, "expires"), &expires_ns) &&
           expires_ns <= sw_now_ns();
}

/* A CA that is willing to try again leaves the challenge open (RFC 8555, 8.2). */
static int report_open_challenge(struct acme_step *s, const json_t *challenge, struct sw_err *err)
{
    const json_t *error = json_object_get(challenge, "error");

    if (!json_is_object(error) || acme_json_is(challenge, "status", "valid"))
        return ACME_PENDING;
    s->reply->challenge_failed = true;
    (void)sw_err_set(err, SW_E_PERMISSION, "the CA could not validate the name: %s",
                     acme_problem_detail(error));
    return ACME_PENDING;
}

static int validate(struct acme_step *s, struct sw_err *err)
{
    const char *url = s->request->order->challenge_url;
    struct acme_client *c = &s->client;
    json_auto_t *ready = json_object();
    const json_t *challenge;

    if (fetch_authorization(c, c->response.json, err) < 0)
        return fetch_failed(s, err);
    if (has_ended(c->response.json))
        return report_expired(s, err);
    challenge = find_challenge(c->response.json, "url", url);
    if (acme_json_is(challenge, "status", "invalid"))
        return sw_err_set(err, SW_E_PERMISSION, "the CA could not validate the name: %s",
                          acme_problem_detail(json_object_get(challenge, "error")));
    if (acme_json_is(c->response.json, "status", "valid"))
        return ACME_PENDING;
    if (!acme_json_is(c->response.json, "status", "pending") ||
        !acme_json_is(challenge, "status", "pending") || s->validation_requested)
        return report_open_challenge(s, challenge, err);
    s->validation_requested = true;
    /* An earlier leader's request may just have taken effect, so only the order's status counts. */
    if (acme_post(c, url, ready, err) < 0 && err->code != SW_E_FORBIDDEN)
        return err->code;
    return ACME_PENDING;
}

static int finalize(struct acme_step *s, struct sw_err *err)
{
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *key = NULL;
    SW_CLEANUP(sw_free_ptr) char *csr = NULL;
    struct acme_client *c = &s->client;
    json_auto_t *payload = NULL;

    if (x509_key_read(s->request->order->key, &key, err) < 0)
        return err->code;
    csr = x509_csr(s->request->name, key);
    payload = json_pack("{s:s}", "csr", csr);
    if (acme_post(c, sw_json_text(c->response.json, "finalize"), payload, err) < 0 &&
        !acme_problem_is(c, "orderNotReady"))
        return err->code;
    return ACME_PENDING;
}

static int download(struct acme_step *s, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsKeyPair *pair = NULL;
    SW_CLEANUP(sw_free_ptr) char *pem = NULL;
    struct acme_client *c = &s->client;

    if (acme_post(c, sw_json_text(c->response.json, "certificate"), NULL, err) < 0)
        return err->code;
    /* A private CA may issue directly from the root that also verifies its server. */
    pem = sw_asprintf("%s\n%s%s", sw_buf_str(&c->response.body), c->settings->ca,
                      s->request->order->key);
    if (import_pair(pem, &pair, err) < 0)
        return sw_err_wrap(err, "the CA sent an unusable certificate");
    for (size_t i = 0; i < pair->n_names; i++) {
        if (strcmp(pair->names[i], s->request->name) == 0) {
            s->reply->pair = sw_steal(pair);
            return 0;
        }
    }
    return sw_err_set(err, SW_E_INVALID, "the CA sent a certificate for another name");
}

static int explain_invalid(struct acme_step *s, struct sw_err *err)
{
    json_auto_t *order = json_incref(s->client.response.json);
    int r;

    s->validation_requested = true;
    r = validate(s, err);
    if (s->reply->expired || (r < 0 && r != SW_E_FORBIDDEN))
        return r;
    if (s->reply->challenge_failed) /* @err has the reason */
        return SW_E_PERMISSION;
    if (is_past_expiry(order))
        return report_expired(s, err);
    return sw_err_set(err, SW_E_FORBIDDEN, "the CA rejected the order: %s",
                      acme_problem_detail(json_object_get(order, "error")));
}

static int advance(struct acme_step *s, struct sw_err *err)
{
    const json_t *order;

    if (acme_post(&s->client, s->request->order->url, NULL, err) < 0)
        return fetch_failed(s, err);
    order = s->client.response.json;
    if (acme_json_is(order, "status", "pending"))
        return validate(s, err);
    if (acme_json_is(order, "status", "ready"))
        return finalize(s, err);
    if (acme_json_is(order, "status", "processing"))
        return ACME_PENDING;
    if (acme_json_is(order, "status", "valid"))
        return download(s, err);
    if (acme_json_is(order, "status", "invalid"))
        return explain_invalid(s, err);
    return sw_err_set(err, SW_E_PROTOCOL, "the CA sent an order without a known status");
}

int acme_complete_order(struct acme_step *s, struct sw_err *err)
{
    uint64_t waited_ms = 0;

    if (use_account(s, err) < 0)
        return err->code;
    for (;;) {
        int r = advance(s, err);
        uint64_t pause_ms = SW_MAX(s->client.response.retry_after_s * UINT64_C(1000),
                                   SW_MAX(waited_ms, FIRST_POLL_MS));

        waited_ms += pause_ms;
        if (r != ACME_PENDING || s->reply->challenge_failed || waited_ms > POLL_TOTAL_MS)
            return r;
        network_pause((unsigned)pause_ms);
    }
}
