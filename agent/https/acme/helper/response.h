/* SPDX-License-Identifier: Apache-2.0
 * response.h - an HTTP response of a CA or a DNS provider. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_RESPONSE_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_RESPONSE_H

#include <jansson.h>

#include "common/base/buf.h"

#define ACME_URL_MAX   1024
#define ACME_NONCE_MAX 512

struct acme_response { /* {0} is empty; a header field that is absent or invalid is "" or 0 */
    long status;
    char location[ACME_URL_MAX + 1];
    char nonce[ACME_NONCE_MAX + 1];
    uint32_t retry_after_s;
    struct sw_buf body;
    json_t *json; /* NULL if the body is not JSON */
};

/** acme_is_url() - true for an https URL of printable ASCII, up to ACME_URL_MAX long. */
bool acme_is_url(const char *s);

/** acme_response_header() - read one line of the header, which has @len bytes. */
void acme_response_header(struct acme_response *r, const char *line, size_t len);
/** acme_response_end() - parse the body, which is complete. */
void acme_response_end(struct acme_response *r);
/** acme_response_fini() - free the body and reset @r to {0}. Usable with SW_CLEANUP(). */
void acme_response_fini(struct acme_response *r);

#endif
