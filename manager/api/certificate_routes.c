/* SPDX-License-Identifier: Apache-2.0
 * certificate_routes.c - /certificates, an extension: the TLS certificates of routes. No response
 * contains a key. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/http/object_name.h"
#include "common/json/member.h"
#include "common/rules/tls/pem.h"
#include "manager/api/api_priv.h"
#include "manager/api/control/https/certificate.h"
#include "manager/https/acme/call.h"
#include "manager/https/certs/chain.h"
#include "manager/https/certs/summary.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"

static void list(struct http_request *req, void *arg)
{
    int64_t now_ms = sw_now_ms();
    struct api *a = arg;
    json_t *all;

    if (!api_enter_reading(a, req))
        return;
    all = json_array();
    for (const Swarm__V1__TlsName *r = NULL; (r = cert_record_next(a->view, r)) != NULL;) {
        if (cert_record_is_listed(r))
            (void)json_array_append_new(all, cert_record_json(a->view, r, now_ms));
    }
    http_reply_json(req, 200, all);
}

/* "Certificate" is empty for the moment in which the CA is being created. */
static void get_ca(struct http_request *req, void *arg)
{
    const Swarm__V1__TlsIssuers *s;
    struct api *a = arg;

    if (!api_enter_reading(a, req))
        return;
    s = cert_issuers(a->view);
    if (s->ca == NULL && https_settings(a->view) == NULL)
        http_reply_error(req, 404, "the cluster has no CA for HTTPS: run 'swarm https enable'");
    else if (s->ca_backoff != NULL)
        http_reply_error(req, 500, "the CA cannot be created: %s", s->ca_backoff->error);
    else
        http_reply_json(req, 200,
                        json_pack("{s:s}", "Certificate", s->ca != NULL ? s->ca->chain : ""));
}

static void change(struct api *a, struct http_request *req, enum control_certificate_action action)
{
    struct api_write *w = api_enter(a, req) ? api_write_new(a, req, api_ok_no_content) : NULL;
    struct control_certificate c = { .action = action };
    struct sw_err err;

    if (w == NULL)
        return;
    if (action != CONTROL_CERTIFICATE_ROTATE_CA)
        c.name = http_arg(req, "name");
    if (control_certificate(a->control, &c, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void rotate_ca(struct http_request *req, void *arg)
{
    change(arg, req, CONTROL_CERTIFICATE_ROTATE_CA);
}

static void renew(struct http_request *req, void *arg)
{
    change(arg, req, CONTROL_CERTIFICATE_RENEW);
}

static void remove_certificate(struct http_request *req, void *arg)
{
    change(arg, req, CONTROL_CERTIFICATE_REMOVE);
}

/* ---- adding: the manager parses no ASN.1, so swarm-acme reads the PEM text -------------------- */

struct import {
    struct acme_call call;
    struct api *api;
    struct http_request *req;
};

/* May complete the chain of @pair. */
static json_t *check_chain(const struct view *v, Swarm__V1__TlsKeyPair *pair)
{
    json_t *warnings = json_array();

    for (size_t i = 0; i < pair->n_names; i++) {
        if (cert_complete_chain(pair, cert_for_host(v, pair->names[i]), sw_now_ms()))
            (void)json_array_append_new(
                warnings, json_string("WARNING: the files lack the intermediate certificate, so "
                                      "that of the previous certificate is used"));
    }
    if (pair->defect[0] != '\0')
        (void)json_array_append_new(warnings,
                                    json_sprintf("WARNING: clients may reject the certificate: "
                                                 "%s; %s",
                                                 pair->defect, cert_added_defect_advice(pair)));
    if (pair->warning[0] != '\0')
        (void)json_array_append_new(warnings, json_sprintf("WARNING: %s", pair->warning));
    return warnings;
}

static void store(struct api *a, struct http_request *req, Swarm__V1__TlsKeyPair *pair)
{
    const struct control_certificate c = { .action = CONTROL_CERTIFICATE_ADD, .pair = pair };
    json_t *warnings = check_chain(a->view, pair);
    struct api_write *w;
    struct sw_err err;

    http_set_object_name(req, pair->names[0]);
    w = api_write_new(a, req, api_ok_no_content);
    api_write_created(w,
                      json_pack("{s:o,s:s,s:o}", "Names", codec_strings(pair->n_names, pair->names),
                                "Fingerprint", pair->fingerprint, "Warnings", warnings));
    if (control_certificate(a->control, &c, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void on_imported(struct acme_call *call, Swarm__V1__AcmeReply *reply)
{
    SW_CLEANUP(sw_free_ptr) struct import *i = sw_container_of(call, struct import, call);

    http_on_close(i->req, NULL, NULL);
    if (reply->outcome == SWARM__V1__ACME_REPLY__OUTCOME__OK)
        store(i->api, i->req, reply->pair);
    else if (call->request.unreachable)
        http_reply_error(i->req, 503, "%s", reply->error);
    else
        http_reply_error(i->req,
                         reply->outcome == SWARM__V1__ACME_REPLY__OUTCOME__REFUSED ? 400 : 500,
                         "%s", reply->error);
    pb_free(reply);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct import *i = arg;

    node_request_cancel(&i->call.request);
    http_abort(req);
    sw_free(i);
}

static void create(struct http_request *req, void *arg)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AcmeRequest *q = pb_new(&swarm__v1__acme_request__descriptor);
    SW_CLEANUP(sw_free_ptr) struct import *i = sw_malloc(sizeof(*i));
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct sw_err err;
    const char *pem;

    if (!api_enter(a, req))
        return;
    /* The message of http_body_json() may quote the key. */
    pem = http_body_json(req, false, &body, &err) == 0 ? docker_json_str(body, "PEM") : NULL;
    if (pem == NULL || json_object_size(body) != 1 || strlen(pem) > SW_PEM_MAX_BYTES) {
        http_reply_error(
            req, 400,
            "the body must be a JSON object with only the string PEM, of at most %d bytes",
            SW_PEM_MAX_BYTES);
        return;
    }
    q->step = SWARM__V1__ACME_REQUEST__STEP__IMPORT;
    pb_set_string(&q->pem, pem);
    *i = (struct import){ .call.done = on_imported, .api = a, .req = req };
    acme_call_start(&i->call, a->o.conns, 0, q);
    http_on_close(req, on_client_gone, sw_steal(i));
}

const struct http_route api_certificate_routes[] = {
    { "GET", "/certificates", list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/certificates/ca", get_ca, HTTP_BODY_WHOLE, 0 },
    { "POST", "/certificates/ca/rotate", rotate_ca, HTTP_BODY_WHOLE, 0 },
    { "POST", "/certificates/create", create, HTTP_BODY_WHOLE, 0 },
    { "POST", "/certificates/{name}/renew", renew, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/certificates/{name}", remove_certificate, HTTP_BODY_WHOLE, 0 },
    {},
};
