/* SPDX-License-Identifier: Apache-2.0
 * alias.h - give a service the data that a user has chosen for it, in place of what its specification names. Pure. */
#ifndef SWARM_MANAGER_STORAGE_CLAIMS_ALIAS_H
#define SWARM_MANAGER_STORAGE_CLAIMS_ALIAS_H

#include "manager/storage/claims/claims.h"

/**
 * aliases_apply() - replace or add the mounts of @spec for which its stack has an alias
 * @spec:      has a container, but need not be valid
 * @is_stored: @spec is from a revision, so it has had the aliases of its time
 *
 * A second call changes nothing, because clients send back what "inspect" shows.
 * Return: the former @spec, for pb_free(); NULL if nothing has changed.
 */
Swarm__V1__ServiceSpec *aliases_apply(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                      bool is_stored);

/** alias_name_of() - StackAlias.name for @m, which may be NULL. Return: for sw_free(); NULL if no alias can replace it. */
char *alias_name_of(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                    const Swarm__V1__Mount *m, const char *target);
/** alias_find() - the alias for @name at @target of @service; with @service "", that for all services. Borrowed; or NULL. */
Swarm__V1__StackAlias *alias_find(const Swarm__V1__StackClaims *all, const char *service,
                                  const char *target, const char *name);
/** alias_has_source() - true if @source is the data of an alias in @all. */
bool alias_has_source(const Swarm__V1__StackClaims *all, const char *source);
/** alias_can_replace() - false if the mount @declared, which may be NULL, cannot have the files of the mount @data.
 * A relative mount needs a volume with the layout of a project's. */
bool alias_can_replace(const Swarm__V1__Mount *declared, const Swarm__V1__Mount *data);

#endif
