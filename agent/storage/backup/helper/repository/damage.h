/* SPDX-License-Identifier: Apache-2.0
 * damage.h - find damaged data in the repository, and keep new backups from reusing it.
 *
 * restic reuses every blob that its index lists. A repair therefore removes the damaged packs, so that
 * the next backup stores their contents again. That also heals the older backups with the same contents.
 * The others stay damaged, and are removed only by the retention or by a user.
 *
 * The functions update the operation's member damage, and report it. Finding damage is no failure. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_DAMAGE_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_DAMAGE_H

#include "agent/storage/backup/helper/catalog.h"

/** damage_is_known() - true if the request or a check has reported damage that is still there. */
bool damage_is_known(const struct operation *op);
/** damage_is_in_snapshot() - true if any part of @snapshot is known to be damaged. */
bool damage_is_in_snapshot(const struct operation *op, const char *snapshot);
/** damage_check() - check that the repository has all that its snapshots need, without reading the data.
 * Return: 0; the errors of restic.h if that cannot be found out. */
[[nodiscard]] int damage_check(struct operation *op, struct catalog *c, struct sw_err *err);
/** damage_check_part() - the same, and read the part CheckPart of the data. */
operation_fn damage_check_part;
/** damage_suspect() - record that restic has met damaged data, for the reason @text. */
void damage_suspect(struct operation *op, const char *text);
/** damage_repair() - repair the repository if it needs that, or if lost data is back.
 * A failure is recorded, and the next backup
 * tries again. Return: 0; SW_E_CANCELED. */
[[nodiscard]] int damage_repair(struct operation *op, struct sw_err *err);
/** damage_prevent_reuse() - mark the entries of @previous, which may be NULL, as damaged if a new backup
 * must not repeat them. */
void damage_prevent_reuse(const struct operation *op, Swarm__V1__Manifest *previous);

#endif
