/* SPDX-License-Identifier: Apache-2.0
 * client.h - requests to an ACME server (RFC 8555, section 6). Calls block.
 *
 * The code of an error says how the leader is to continue:
 *
 *   SW_E_EXHAUSTED     a rate limit was reached
 *   SW_E_UNAUTHORIZED  the account is not valid
 *   SW_E_PERMISSION    the CA could not validate the name
 *   SW_E_FORBIDDEN     the CA refused the request for another reason
 *   any other          the same request may succeed later */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_CLIENT_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_CLIENT_H

#include "agent/https/acme/helper/json.h"
#include "agent/https/acme/helper/response.h"
#include "agent/https/acme/helper/x509.h"

struct acme_client {
    const Swarm__V1__AcmeSettings *settings; /* borrowed */
    json_t *directory;
    EVP_PKEY *key;                 /* owned; signs the requests */
    const char *account_url;       /* borrowed; NULL: requests carry the public key instead */
    struct acme_response response; /* the latest */
};

/** acme_client_open() - fetch the directory. @c must be zeroed, and released with acme_client_fini()
 * even after a failure. */
[[nodiscard]] int acme_client_open(struct acme_client *c, const Swarm__V1__AcmeSettings *settings,
                                   struct sw_err *err);
void acme_client_fini(struct acme_client *c);
/** acme_client_use_key() - sign further requests with the key @pem, for @account_url or NULL. */
[[nodiscard]] int acme_client_use_key(struct acme_client *c, const char *pem,
                                      const char *account_url, struct sw_err *err);

/** acme_get() - an unsigned GET. Return: 0 if the status is 2xx. */
[[nodiscard]] int acme_get(struct acme_client *c, const char *url, struct sw_err *err);
/** acme_post() - a signed request. A NULL @payload makes it a POST-as-GET. @url may point into the
 * previous response. Return: 0 if the status is 2xx. */
[[nodiscard]] int acme_post(struct acme_client *c, const char *url, const json_t *payload,
                            struct sw_err *err);

/** acme_problem_is() - true if the latest response is the ACME error @type, such as "badNonce". */
bool acme_problem_is(const struct acme_client *c, const char *type);
/** acme_problem_detail() - the explanation in a problem document (RFC 7807), borrowed. */
const char *acme_problem_detail(const json_t *problem);

#endif
