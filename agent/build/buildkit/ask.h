/* SPDX-License-Identifier: Apache-2.0
 * ask.h - unary calls to the client's session: registry credentials, build secrets, the presence of
 * an SSH agent, and the source policy.
 *
 * These calls have no deadline, because the client may prompt the user or run a credential helper
 * before it answers. A call ends at the latest when the client disconnects. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_ASK_H
#define SWARM_AGENT_BUILD_BUILDKIT_ASK_H

#include <stddef.h>

#include "common/base/err.h"

struct ask; /* opaque */
struct session;

/** Completion callback. It runs once, on the loop, and never from within the function that started
 * the call; the struct ask is then freed. @p is borrowed. If both @p and @err are NULL, the client
 * does not have the requested item. */
typedef void ask_done(void *arg, const void *p, size_t len, const struct sw_err *err);

/** ask_login() - request credentials for the registry of the image @reference. The result is a
 * string in the format of the X-Registry-Auth header.
 * Return: 0; SW_E_INVALID if @reference is malformed; SW_E_UNAVAILABLE if the client has
 * disconnected; -ENOMEM. */
[[nodiscard]] int ask_login(struct ask **out, struct session *s, const char *reference,
                            ask_done *done, void *arg, struct sw_err *err);
/** ask_secret() - request the content of the secret given with "--secret id=ID".
 * Return: 0; SW_E_UNAVAILABLE; -ENOMEM. */
[[nodiscard]] int ask_secret(struct ask **out, struct session *s, const char *id, ask_done *done,
                             void *arg, struct sw_err *err);
/** ask_agent() - check that the client forwards an SSH agent named @id. If it does, the result is
 * "".
 * Return: as ask_secret(). */
[[nodiscard]] int ask_agent(struct ask **out, struct session *s, const char *id, ask_done *done,
                            void *arg, struct sw_err *err);
/** ask_no_policy() - check that buildx has no source policy, which swarmd could not enforce. The
 * result is "" if there is none, otherwise an error.
 * Return: as ask_secret(). */
[[nodiscard]] int ask_no_policy(struct ask **out, struct session *s, ask_done *done, void *arg,
                                struct sw_err *err);
void ask_end(struct ask *a); /* Cancels the call; the callback does not run. Accepts NULL. */

#endif
