/* SPDX-License-Identifier: Apache-2.0
 * adapt_priv.h - the steps of adapt_project(). Those with a result return 0 or SW_E_INVALID. */
#ifndef SWARM_CLI_STACKFILE_ADAPT_PRIV_H
#define SWARM_CLI_STACKFILE_ADAPT_PRIV_H

#include "cli/stackfile/adapt.h"

struct adapter { /* all borrowed */
    struct yn *root, *services;
    const char *stack;
    const struct compose_world *world;
    struct sw_err *err;
    struct strv *refusals;
};

struct refused_key {
    const char *key;      /* NULL ends a table */
    const char *accepted; /* the value that needs no action, or NULL */
    const char *why;
};

/** adapt_collect() - if @result is an error, record a->err as a refusal, so that the next check can follow. */
void adapt_collect(const struct adapter *a, int result);
/** adapt_refuse() - refuse each of @keys that @map (may be NULL) has, unless its value is empty. */
void adapt_refuse(const struct adapter *a, const struct yn *map, const struct refused_key *keys);
/** adapt_add_alias() - give @service the DNS name @alias on all its networks. */
void adapt_add_alias(struct yn *service, const char *alias);
/** adapt_add_name() - likewise for its own name, which is left out where use_service_name_alias is false. */
void adapt_add_name(struct yn *service, const char *name);

void adapt_networks(const struct adapter *a); /* and ports and DNS names */
void adapt_mounts(const struct adapter *a);
/** adapt_names() - name the services and the images that are built. It is the last step, because
 * only depends_on follows a service to its new name. */
[[nodiscard]] int adapt_names(const struct adapter *a);

#endif
