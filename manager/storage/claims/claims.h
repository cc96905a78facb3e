/* SPDX-License-Identifier: Apache-2.0
 * claims.h - the claims of a stack: where its services have data, and where they had. README.md has the model. Pure. */
#ifndef SWARM_MANAGER_STORAGE_CLAIMS_CLAIMS_H
#define SWARM_MANAGER_STORAGE_CLAIMS_CLAIMS_H

#include "manager/storage/claims/source.h"
#include "manager/view/stack/claims.h"

/** claims_now() - the record of @stack, as it will be once it follows the present services. It reads all services. The mounted
 * claims come first.
 * Return: release with pb_free(). */
Swarm__V1__StackClaims *claims_now(const struct view *v, const char *stack, int64_t now_ns);
/** claims_write() - add to @x what makes @all the record of @stack, if anything. One that is too large loses its last claims. */
void claims_write(const struct view *v, const char *stack, Swarm__V1__StackClaims *all,
                  struct txn *x);
/** claims_update() - claims_write() for claims_now(). It also ends the claims of removed stacks on data that this one has now. */
void claims_update(const struct view *v, const char *stack, int64_t now_ns, struct txn *x);

/** claims_add_service() - append a claim for each writable mount of @spec that can hold data, and for each VOLUME that
 * its tasks have reported. */
void claims_add_service(Swarm__V1__StackClaims *all, const struct view *v,
                        const Swarm__V1__ServiceSpec *spec);
/** claims_add_path() - likewise for the one path @target, with or without a mount, unless it has a claim. */
void claims_add_path(Swarm__V1__StackClaims *all, const struct view *v,
                     const Swarm__V1__ServiceSpec *spec, const char *target);
/** claims_find() - the first claim on @source in @state, of @service unless that is NULL. Borrowed; or NULL. */
Swarm__V1__StackClaim *claims_find(const Swarm__V1__StackClaims *all, const char *service,
                                   const char *source, Swarm__V1__StackClaim__State state);

/** claims_find_at() - likewise at the path @target, and always of @service. */
Swarm__V1__StackClaim *claims_find_at(const Swarm__V1__StackClaims *all, const char *service,
                                      const char *target, const char *source,
                                      Swarm__V1__StackClaim__State state);

/** claims_have_source() - true if any service has a claim on @source that is not left. */
bool claims_have_source(const Swarm__V1__StackClaims *all, const char *source);

/** claims_set_released() - allow the next deploy of @stack to leave the data of its mounted claim @c. */
void claims_set_released(const struct view *v, const char *stack, Swarm__V1__StackClaim *c);

/** claims_know_alias() - true if a volume or a folder is known under either name of @a. */
bool claims_know_alias(const struct view *v, const Swarm__V1__StackAlias *a);

/** claims_depend_on() - true if a claim or an alias in @all may end when the volume or folder @name is deleted. */
bool claims_depend_on(const Swarm__V1__StackClaims *all, const char *name);

struct claim_data {
    uint64_t slot;
    uint64_t node; /* 0: it has none */
};
/** claim_data() - the first slot, from @slot on, in which the service of @c has data there. */
struct claim_data claim_data(const struct view *v, const Swarm__V1__StackClaim *c, uint64_t slot);

/** claims_own_part() - what follows the prefix of @stack in the name of a volume, a service or a secret, from the
 * separator: "_data" for shop_data. Return: borrowed from @name; NULL if it lacks that prefix. */
const char *claims_own_part(const char *stack, const char *name);

#endif
