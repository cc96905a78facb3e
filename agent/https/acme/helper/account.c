/* SPDX-License-Identifier: Apache-2.0
 * account.c - the ACME account (RFC 8555, 7.3). */
#include "agent/https/acme/helper/jws.h"
#include "agent/https/acme/helper/steps.h"
#include "common/json/member.h"
#include "proto/pb.h"

static json_t *contact_of(const Swarm__V1__AcmeSettings *settings)
{
    return settings->email[0] != '\0' ? json_pack("[s+]", "mailto:", settings->email)
                                      : json_array();
}

/* On success, further requests are made in the name of the account. */
static int post_new_account(struct acme_step *s, const json_t *payload, struct sw_err *err)
{
    struct acme_client *c = &s->client;

    if (acme_post(c, sw_json_text(c->directory, "newAccount"), payload, err) < 0)
        return err->code;
    if (c->response.location[0] == '\0')
        return sw_err_set(err, SW_E_PROTOCOL, "the CA did not send the account's URL");
    pb_set_string(&s->reply->account_url, c->response.location);
    c->account_url = s->reply->account_url;
    return 0;
}

static int find(struct acme_step *s, const char *key, struct sw_err *err)
{
    json_auto_t *payload = json_pack("{s:b}", "onlyReturnExisting", 1);

    if (acme_client_use_key(&s->client, key, NULL, err) < 0)
        return err->code;
    return post_new_account(s, payload, err);
}

static json_t *external_binding(const struct acme_client *c)
{
    json_auto_t *jwk = jws_public_key(c->key);
    json_auto_t *header = json_pack("{s:s,s:s}", "kid", c->settings->eab_key_id, "url",
                                    sw_json_text(c->directory, "newAccount"));

    return jws_mac(c->settings->eab_key.data, c->settings->eab_key.len, header, jwk);
}

static int create(struct acme_step *s, const char *key, struct sw_err *err)
{
    struct acme_client *c = &s->client;
    const json_t *meta = json_object_get(c->directory, "meta");
    json_auto_t *payload =
        json_pack("{s:b,s:o}", "termsOfServiceAgreed", 1, "contact", contact_of(c->settings));

    if (acme_client_use_key(c, key, NULL, err) < 0)
        return err->code;
    if (c->settings->eab_key.len > 0)
        (void)json_object_set_new(payload, "externalAccountBinding", external_binding(c));
    else if (json_is_true(json_object_get(meta, "externalAccountRequired")))
        return sw_err_set(err, SW_E_FORBIDDEN,
                          "the CA requires external account binding: run "
                          "'swarm https enable --eab-file FILE'");
    return post_new_account(s, payload, err);
}

/* RFC 8555, 7.3.5 */
static int change_key(struct acme_client *c, const char *next_pem, struct sw_err *err)
{
    const char *url = sw_json_text(c->directory, "keyChange");
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *next = NULL;
    json_auto_t *header = NULL;
    json_auto_t *inner = NULL;
    json_auto_t *payload =
        json_pack("{s:s,s:o}", "account", c->account_url, "oldKey", jws_public_key(c->key));

    if (x509_key_read(next_pem, &next, err) < 0)
        return err->code;
    header = json_pack("{s:s,s:o}", "url", url, "jwk", jws_public_key(next));
    inner = jws_sign(next, header, payload);
    if (acme_post(c, url, inner, err) < 0)
        return err->code;
    return acme_client_use_key(c, next_pem, c->account_url, err);
}

static bool is_refusal(int r)
{
    return r == SW_E_UNAUTHORIZED || r == SW_E_FORBIDDEN;
}

/* An account is looked up before it is created, because some CAs accept a binding only once. A
 * rollover may have succeeded without our knowledge, so the new key is tried first. */
int acme_register(struct acme_step *s, struct sw_err *err)
{
    const Swarm__V1__AcmeAccount *a = s->request->account;
    const char *key = a->next_key[0] != '\0' ? a->next_key : a->key;
    struct acme_client *c = &s->client;
    json_auto_t *update = json_pack("{s:o}", "contact", contact_of(c->settings));
    int r = find(s, key, err);

    if (r == SW_E_FORBIDDEN && acme_problem_is(c, "unauthorized"))
        return err->code = SW_E_UNAUTHORIZED; /* it has been deactivated */
    if (is_refusal(r) && key != a->key && json_object_get(c->directory, "keyChange") != NULL) {
        r = find(s, a->key, err);
        if (r == 0)
            r = change_key(c, key, err);
    }
    if (is_refusal(r) || c->response.status == 501) /* a CA need not implement the rollover */
        return create(s, key, err);
    if (r < 0 || strcmp(a->email, c->settings->email) == 0)
        return r;
    return acme_post(c, c->account_url, update, err);
}
