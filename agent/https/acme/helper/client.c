/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/client.h"

#include "agent/https/acme/helper/jws.h"
#include "agent/https/acme/helper/network.h"
#include "common/json/member.h"

#define ERROR_PREFIX   "urn:ietf:params:acme:error:"
#define NONCE_ATTEMPTS 16

bool acme_problem_is(const struct acme_client *c, const char *type)
{
    const char *s = sw_json_text(c->response.json, "type");

    return strncmp(s, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0 &&
           strcmp(s + strlen(ERROR_PREFIX), type) == 0;
}

const char *acme_problem_detail(const json_t *problem)
{
    const char *choices[] = {
        sw_json_text(json_array_get(json_object_get(problem, "subproblems"), 0), "detail"),
        sw_json_text(problem, "detail"),
        sw_json_text(problem, "type"),
    };

    for (size_t i = 0; i < sizeof(choices) / sizeof(choices[0]); i++) {
        if (choices[i][0] != '\0')
            return choices[i];
    }
    return "no reason was given";
}

static int check_status(const struct acme_client *c, struct sw_err *err)
{
    const char *detail = acme_problem_detail(c->response.json);
    long status = c->response.status;

    if (status / 100 == 2)
        return 0;
    if (status == 429 || acme_problem_is(c, "rateLimited"))
        return sw_err_set(err, SW_E_EXHAUSTED, "a rate limit of the CA was reached: %s", detail);
    if (acme_problem_is(c, "accountDoesNotExist"))
        return sw_err_set(err, SW_E_UNAUTHORIZED, "the CA does not know the account: %s", detail);
    if (status / 100 == 4 && !acme_problem_is(c, "badNonce"))
        return sw_err_set(err, SW_E_FORBIDDEN, "the CA refused (status %ld): %s", status, detail);
    return sw_err_set(err, SW_E_UNAVAILABLE, "the CA failed (status %ld): %s", status, detail);
}

static int request(struct acme_client *c, const char *method, const char *url, const char *body,
                   struct sw_err *err)
{
    const struct network_request q = { .method = method,
                                       .url = url,
                                       .content_type = "application/jose+json",
                                       .body = body,
                                       .ca = c->settings->ca };

    acme_response_fini(&c->response);
    if (!acme_is_url(url))
        return sw_err_set(err, SW_E_PROTOCOL, "the CA's response lacks a valid https URL");
    if (network_http(&q, &c->response, err) < 0)
        return sw_err_wrap(err, "cannot reach the CA at %.200s", c->settings->url);
    return check_status(c, err);
}

int acme_get(struct acme_client *c, const char *url, struct sw_err *err)
{
    return request(c, "GET", url, NULL, err);
}

static int post_once(struct acme_client *c, const char *url, const json_t *payload,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *body = NULL;
    json_auto_t *header = NULL;
    json_auto_t *jws = NULL;

    if (c->response.nonce[0] == '\0' &&
        request(c, "HEAD", sw_json_text(c->directory, "newNonce"), NULL, err) < 0)
        return err->code;
    header =
        json_pack("{s:s,s:s,s:s*,s:o*}", "url", url, "nonce", c->response.nonce, "kid",
                  c->account_url, "jwk", c->account_url == NULL ? jws_public_key(c->key) : NULL);
    jws = jws_sign(c->key, header, payload);
    body = acme_json_text(jws);
    return request(c, "POST", url, body, err);
}

int acme_post(struct acme_client *c, const char *url, const json_t *payload, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *target = sw_strdup(url);

    for (int attempt = 1;; attempt++) {
        int r = post_once(c, target, payload, err);

        if (r == 0 || !acme_problem_is(c, "badNonce") || attempt == NONCE_ATTEMPTS)
            return r;
    }
}

int acme_client_use_key(struct acme_client *c, const char *pem, const char *account_url,
                        struct sw_err *err)
{
    EVP_PKEY_free(sw_steal(c->key));
    c->account_url = account_url;
    return x509_key_read(pem, &c->key, err);
}

int acme_client_open(struct acme_client *c, const Swarm__V1__AcmeSettings *settings,
                     struct sw_err *err)
{
    c->settings = settings;
    if (acme_get(c, settings->url, err) < 0 && err->code != SW_E_FORBIDDEN)
        return err->code;
    if (!acme_is_url(sw_json_text(c->response.json, "newOrder")))
        return sw_err_set(err, SW_E_PROTOCOL,
                          "%.200s is not an ACME directory (status %ld): check --acme-url",
                          settings->url, c->response.status);
    c->directory = json_incref(c->response.json);
    return 0;
}

void acme_client_fini(struct acme_client *c)
{
    json_decref(c->directory);
    EVP_PKEY_free(c->key);
    acme_response_fini(&c->response);
}
