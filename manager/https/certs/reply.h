/* SPDX-License-Identifier: Apache-2.0
 * reply.h - decode a reply of swarm-acme. Pure.
 *
 * That program parses what servers and users send, so its reply is not trusted. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_REPLY_H
#define SWARM_MANAGER_HTTPS_CERTS_REPLY_H

#include <stddef.h>
#include <stdint.h>

#include "swarm/v1/certificate.pb-c.h"

/** cert_reply_decode() - the reply to @step, for pb_free(). If its outcome is OK, it has the step's
 * result, and all its texts and times are well-formed. Anything else becomes a failure. */
Swarm__V1__AcmeReply *cert_reply_decode(Swarm__V1__AcmeRequest__Step step, const uint8_t *bytes,
                                        size_t len);
/** cert_reply_failed() - a temporary failure with the message @error, for pb_free(). */
Swarm__V1__AcmeReply *cert_reply_failed(const char *error);

#endif
