/* SPDX-License-Identifier: Apache-2.0
 * expiry.h - reports a certificate of the remote API that must be replaced as a problem of the node. */
#ifndef SWARM_AGENT_API_TLS_EXPIRY_H
#define SWARM_AGENT_API_TLS_EXPIRY_H

#include <stdint.h>

#include "agent/api/tls/protocol.h"

/** tls_file_option() - Return: the name of the option of swarmd that sets @file; static. */
const char *tls_file_option(enum tls_cert_file file);
/** tls_expiry_check() - set the problem "api-certificate" if a certificate has less than 30 days and
 * less than a tenth of its lifetime left at @now_s, and otherwise clear it. Loop thread only. */
void tls_expiry_check(const struct tls_validity files[TLS_CERT_FILES], int64_t now_s);

#endif
