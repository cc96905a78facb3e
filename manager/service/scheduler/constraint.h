/* SPDX-License-Identifier: Apache-2.0
 * constraint.h - placement constraints: "node.labels.zone == east".
 *
 * key op value, op is == or !=; all must hold. Values are compared without case, as a whole; label
 * keys with case. An unknown key never matches; a missing label counts as "".
 * Source: SwarmKit manager/constraint. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_CONSTRAINT_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_CONSTRAINT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

/* A node label with this prefix is an alias: it describes a node that this one has replaced, as in
 * "node.hostname=db1,node.labels.zone=a". The node then meets a set of constraints if it does so with
 * the values of one alias. Where the alias has a value, "==" also accepts the node's own. */
#define CONSTRAINT_ALIAS_PREFIX "swarm.replaces."

struct constraint; /* opaque */

struct constraint_set {
    struct constraint *v;
    size_t n;
};

/**
 * constraint_parse() - expressions as the user wrote them
 * @out: returned, constraint_fini()
 *
 * Return: 0; SW_E_INVALID "constraint expected one operator from ==, !=", "key 'x' is invalid",
 * "value 'x' is invalid".
 */
[[nodiscard]] int constraint_parse(char *const *exprs, size_t n, struct constraint_set *out,
                                   struct sw_err *err);
void constraint_fini(struct constraint_set *s); /* may be called twice */
/** constraint_match() - does @node satisfy all of them? The empty set fits every node. */
bool constraint_match(const struct constraint_set *s, const Swarm__V1__Node *node);
/** constraint_describe() - append each constraint that @node does not meet, with the node's value.
 * @exprs: what @s was parsed from. With @redact, the names and values of labels are left out. */
void constraint_describe(const struct constraint_set *s, char *const *exprs,
                         const Swarm__V1__Node *node, bool redact, struct sw_buf *out);

/** constraint_match_platform() - does @n have one of the platforms of @p, if that lists any? @p may be
 * NULL. */
bool constraint_match_platform(const Swarm__V1__Placement *p, const Swarm__V1__Node *n);
/** constraint_same_arch() - x86_64 is amd64, aarch64 is arm64; compared without case. */
bool constraint_same_arch(const char *a, const char *b);
/** constraint_label() - value of a label, "" when missing. */
const char *constraint_label(Swarm__V1__Label *const *labels, size_t n, const char *key);

#endif
