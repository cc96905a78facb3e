/* SPDX-License-Identifier: Apache-2.0
 * steps.h - the steps of AcmeRequest in certificate.proto. Calls block. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_STEPS_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_STEPS_H

#include "agent/https/acme/helper/client.h"

#define ACME_PENDING 1

/** acme_step_run() - validate and run @request. Return: the reply, for pb_free(). */
Swarm__V1__AcmeReply *acme_step_run(const Swarm__V1__AcmeRequest *request);

struct acme_step {
    const Swarm__V1__AcmeRequest *request; /* has the fields that the step needs */
    Swarm__V1__AcmeReply *reply;
    struct acme_client client; /* open, if the step talks to the CA */
    bool validation_requested;
};

/* Each of the following returns 0, or an error with a code as in client.h. */

/** acme_register() - find or create the account, and bring its contact and key up to date. */
[[nodiscard]] int acme_register(struct acme_step *s, struct sw_err *err);
/** acme_create_order() - create an order and a key, and choose the challenge. */
[[nodiscard]] int acme_create_order(struct acme_step *s, struct sw_err *err);
/** acme_complete_order() - continue from the CA's state of the order until the certificate has been
 * downloaded. Return: also ACME_PENDING, and @err is then set if the reply has challenge_failed. */
[[nodiscard]] int acme_complete_order(struct acme_step *s, struct sw_err *err);
/** acme_renewal_info() - ask when a certificate should be renewed. */
[[nodiscard]] int acme_renewal_info(struct acme_step *s, struct sw_err *err);
/** acme_revoke() - revoke a certificate because its key is compromised. */
[[nodiscard]] int acme_revoke(struct acme_step *s, struct sw_err *err);
/** acme_check() - look for the challenge's response as the CA will. An error says what to correct. */
[[nodiscard]] int acme_check(struct acme_step *s, struct sw_err *err);
/** cloudflare_present(), cloudflare_cleanup() - create or delete the TXT record, if that is not done
 * yet. Other records of the same name are left alone. */
[[nodiscard]] int cloudflare_present(struct acme_step *s, struct sw_err *err);
[[nodiscard]] int cloudflare_cleanup(struct acme_step *s, struct sw_err *err);

#endif
