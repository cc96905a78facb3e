/* SPDX-License-Identifier: Apache-2.0
 * acme.h - what the manager, swarmd and swarm-acme agree on about ACME challenges. Pure.
 *
 * The texts come from a CA or from DNS, and end up in commands to HAProxy, in URLs and in the
 * arguments of a hook. */
#ifndef SWARM_COMMON_RULES_TLS_ACME_H
#define SWARM_COMMON_RULES_TLS_ACME_H

#include <stdbool.h>

#define SW_ACME_TOKEN_MAX 128
#define SW_ACME_STEP_MS   120000 /* swarmd ends a step after this time */
/* A chain and its key must fit into one buffer of HAProxy's runtime API, which has 16 KiB. */
#define SW_ACME_PAIR_MAX_BYTES (12 * 1024)

/** sw_acme_is_token() - true for 1 to SW_ACME_TOKEN_MAX characters of base64url. */
bool sw_acme_is_token(const char *s);
/** sw_acme_is_record_name() - true for a DNS name in lower case, which may have underscores, and does
 * not begin with a hyphen. */
bool sw_acme_is_record_name(const char *s);

/** sw_acme_hook(), sw_acme_cloudflare_secret() - the NAME of a @provider "hook:NAME" or
 * "cloudflare:NAME", borrowed; NULL for another provider. */
const char *sw_acme_hook(const char *provider);
const char *sw_acme_cloudflare_secret(const char *provider);

#endif
