/* SPDX-License-Identifier: Apache-2.0
 * issued.c - requests about an issued certificate, which need no account. */
#include "agent/https/acme/helper/jws.h"
#include "agent/https/acme/helper/steps.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "proto/pb.h"

#define REASON_KEY_COMPROMISE 1 /* RFC 5280, 5.3.1 */

/* RFC 9773, 4.2 */
int acme_renewal_info(struct acme_step *s, struct sw_err *err)
{
    struct acme_client *c = &s->client;
    const char *base = sw_json_text(c->directory, "renewalInfo");
    SW_CLEANUP(sw_free_ptr) char *url = NULL;
    const json_t *window;
    int64_t start_ns, end_ns;

    if (base[0] == '\0')
        return 0;
    url = sw_asprintf("%s%s%s", base, base[strlen(base) - 1] == '/' ? "" : "/",
                      s->request->pair->renewal_id);
    if (acme_get(c, url, err) < 0)
        return err->code;
    window = json_object_get(c->response.json, "suggestedWindow");
    if (!sw_rfc3339_parse(sw_json_text(window, "start"), &start_ns) ||
        !sw_rfc3339_parse(sw_json_text(window, "end"), &end_ns) || end_ns <= start_ns)
        return sw_err_set(err, SW_E_PROTOCOL, "the CA sent an invalid renewal window");
    s->reply->renewal_info = pb_new(&swarm__v1__acme_renewal_info__descriptor);
    s->reply->renewal_info->start_ms = start_ns / SW_NS_PER_MS;
    s->reply->renewal_info->end_ms = end_ns / SW_NS_PER_MS;
    return 0;
}

/* RFC 8555, 7.6. Signing with the certificate's key works after the account has changed, and proves
 * possession of the key, which CAs require for this reason code. */
int acme_revoke(struct acme_step *s, struct sw_err *err)
{
    SW_CLEANUP(X509_free_ptr) X509 *leaf = NULL;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    struct acme_client *c = &s->client;
    json_auto_t *payload = NULL;
    uint8_t *der = NULL;
    int len;

    if (x509_leaf_read(s->request->pair, &leaf, err) < 0 ||
        acme_client_use_key(c, s->request->pair->key, NULL, err) < 0)
        return err->code;
    len = i2d_X509(leaf, &der);
    x509_require(len > 0);
    text = jws_base64(der, (size_t)len);
    OPENSSL_free(der);
    payload = json_pack("{s:s,s:i}", "certificate", text, "reason", REASON_KEY_COMPROMISE);
    if (acme_post(c, sw_json_text(c->directory, "revokeCert"), payload, err) < 0 &&
        !acme_problem_is(c, "alreadyRevoked"))
        return err->code;
    return 0;
}
