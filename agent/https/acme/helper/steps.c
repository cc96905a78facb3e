/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/steps.h"

#include "agent/https/acme/helper/import.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/route.h"
#include "common/rules/shown_text.h"
#include "proto/pb.h"

#define STEP(x)    SWARM__V1__ACME_REQUEST__STEP__##x
#define OUTCOME(x) SWARM__V1__ACME_REPLY__OUTCOME__##x

enum field {
    HOST = SW_BIT(0),
    SETTINGS = SW_BIT(1),
    ACCOUNT = SW_BIT(2),
    ORDER = SW_BIT(3),
    PAIR = SW_BIT(4),
    TXT = SW_BIT(5),
};

static int create_key(struct acme_step *s, struct sw_err *err)
{
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *key = x509_key_new();

    (void)err;
    s->reply->key = x509_key_pem(key);
    return 0;
}

static int create_ca(struct acme_step *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("swarm CA %.12s", s->request->name);

    (void)err;
    s->reply->pair = x509_create_ca(name, sw_now_ns() / SW_NS_PER_MS);
    return 0;
}

static int sign(struct acme_step *s, struct sw_err *err)
{
    return x509_sign(s->request->pair, s->request->name, sw_now_ns() / SW_NS_PER_MS,
                     &s->reply->pair, err);
}

static int import(struct acme_step *s, struct sw_err *err)
{
    return import_pair(s->request->pem, &s->reply->pair, err);
}

static const struct {
    int (*run)(struct acme_step *s, struct sw_err *err);
    unsigned needs;
} steps[] = {
    [STEP(CREATE_KEY)] = { create_key, 0 },
    [STEP(CREATE_CA)] = { create_ca, 0 },
    [STEP(SIGN)] = { sign, HOST | PAIR },
    [STEP(IMPORT)] = { import, 0 },
    [STEP(REGISTER)] = { acme_register, SETTINGS | ACCOUNT },
    [STEP(CREATE_ORDER)] = { acme_create_order, SETTINGS | ACCOUNT | HOST },
    [STEP(PRESENT)] = { cloudflare_present, TXT },
    [STEP(CHECK)] = { acme_check, HOST | ORDER },
    [STEP(COMPLETE_ORDER)] = { acme_complete_order, SETTINGS | ACCOUNT | HOST | ORDER },
    [STEP(CLEANUP)] = { cloudflare_cleanup, TXT },
    [STEP(RENEWAL_INFO)] = { acme_renewal_info, SETTINGS | PAIR },
    [STEP(REVOKE)] = { acme_revoke, SETTINGS | PAIR },
};

static unsigned fields_of(const Swarm__V1__AcmeRequest *q)
{
    return (sw_route_is_host(q->name) ? HOST : 0u) | (q->settings != NULL ? SETTINGS : 0u) |
           (q->account != NULL ? ACCOUNT : 0u) | (q->order != NULL ? ORDER : 0u) |
           (q->pair != NULL ? PAIR : 0u) | (q->txt != NULL ? TXT : 0u);
}

static int run(struct acme_step *s, struct sw_err *err)
{
    const Swarm__V1__AcmeRequest *q = s->request;
    unsigned i = (unsigned)q->step;

    if (i >= SW_ARRAY_LEN(steps) || steps[i].run == NULL || (steps[i].needs & ~fields_of(q)) != 0)
        return sw_err_set(err, SW_E_PROTOCOL, "swarm-acme does not understand the request");
    if ((steps[i].needs & SETTINGS) != 0 && acme_client_open(&s->client, q->settings, err) < 0)
        return err->code;
    return steps[i].run(s, err);
}

static Swarm__V1__AcmeReply__Outcome outcome_of(int result)
{
    switch (result) {
    case 0:
        return OUTCOME(OK);
    case ACME_PENDING:
        return OUTCOME(PENDING);
    case SW_E_EXHAUSTED:
        return OUTCOME(RATE_LIMITED);
    case SW_E_UNAUTHORIZED:
        return OUTCOME(ACCOUNT_INVALID);
    case SW_E_PERMISSION:
        return OUTCOME(VALIDATION_FAILED);
    case SW_E_FORBIDDEN:
    case SW_E_INVALID:
        return OUTCOME(REFUSED);
    default:
        return OUTCOME(FAILED);
    }
}

Swarm__V1__AcmeReply *acme_step_run(const Swarm__V1__AcmeRequest *request)
{
    struct acme_step s = { .request = request,
                           .reply = pb_new(&swarm__v1__acme_reply__descriptor) };
    struct sw_err err;
    int r = run(&s, &err);

    s.reply->outcome = outcome_of(r);
    s.reply->retry_after_s = SW_MAX(s.reply->retry_after_s, s.client.response.retry_after_s);
    if (r < 0 || s.reply->challenge_failed) {
        sw_shown_text(err.msg, sizeof(err.msg));
        pb_set_string(&s.reply->error, err.msg);
    }
    acme_client_fini(&s.client);
    return s.reply;
}
