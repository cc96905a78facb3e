/* SPDX-License-Identifier: Apache-2.0
 * verify.h - compare a password with a hash. */
#ifndef SWARM_AGENT_HTTPS_HTPASSWD_VERIFY_H
#define SWARM_AGENT_HTTPS_HTPASSWD_VERIFY_H

enum htpasswd_verdict {
    HTPASSWD_INVALID,
    HTPASSWD_VALID,
    HTPASSWD_FAILED, /* it is not known, for example for lack of memory */
};

/** htpasswd_verify() - @hash must have passed sw_password_hash_check(). A locked hash takes as long as
 * any other. Blocks for up to some seconds; any thread. */
enum htpasswd_verdict htpasswd_verify(const char *hash, const char *password);

#endif
