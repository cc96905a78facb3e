/* SPDX-License-Identifier: Apache-2.0
 * dns.h - the DNS queries of a DNS-01 challenge (RFC 8555, 8.4). Calls block. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_DNS_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_DNS_H

#include "common/base/err.h"

/** dns_challenge_name() - set @out to the name at which the TXT record for @host belongs, after
 * following CNAMEs. Release it with sw_free(). Return: 0; SW_E_UNAVAILABLE; SW_E_INVALID. */
[[nodiscard]] int dns_challenge_name(const char *host, char **out, struct sw_err *err);
/** dns_check_txt() - check that the name servers of @name have a TXT record with @value.
 * Return: 0; SW_E_NOT_FOUND. */
[[nodiscard]] int dns_check_txt(const char *name, const char *value, struct sw_err *err);
/** dns_parent() - @name without its first label, borrowed; NULL if it has only one. */
const char *dns_parent(const char *name);

#endif
