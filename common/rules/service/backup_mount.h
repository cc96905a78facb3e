/* SPDX-License-Identifier: Apache-2.0
 * backup_mount.h - which folders of the host a backup saves, and under which names. Pure.
 *
 * The names are valid names of volumes, and stay the same when a task is replaced:
 *
 *   swarm-bind.srv.shop                  the path /srv/shop of the host
 *   swarm-anonymous.db.1.var.lib.data    the path /var/lib/data in slot 1 of the service db
 *
 * Only backups of 1.9 have the second kind. A path that cannot be read back from such a name gets a hash at the end. The names are stored in
 * repositories, so they must never change. */
#ifndef SWARM_COMMON_RULES_SERVICE_BACKUP_MOUNT_H
#define SWARM_COMMON_RULES_SERVICE_BACKUP_MOUNT_H

#include <stdbool.h>
#include <stdint.h>

struct sw_labels;

/** sw_mount_asks_for_backup() - true if @l has swarm.mount.PATH=backup for @target. For sw_mount_use(),
 * that value means data. */
bool sw_mount_asks_for_backup(const struct sw_labels *l, const char *target);

enum sw_folder_backup { /* if the writers disagree, the highest applies */
                        SW_FOLDER_BACKUP_OFF,
                        SW_FOLDER_BACKUP_IF_WRITTEN,
                        SW_FOLDER_BACKUP_DECLARED,
};

/** sw_folder_backup() - what the labels @l of a service say about the folder that it mounts at @target.
 * @mode: the value of swarm.backup for that mount; may be NULL */
enum sw_folder_backup sw_folder_backup(const struct sw_labels *l, const char *target,
                                       const char *mode);

/** sw_backup_bind_name() - for a path of the host. Release the result with sw_free(). */
char *sw_backup_bind_name(const char *host_path);
/** sw_backup_anonymous_name() - @slot is 0 in a global service. Release the result with sw_free(). */
char *sw_backup_anonymous_name(const char *service, uint64_t slot, const char *target);
/** sw_backup_anonymous_parse() - the inverse. @service and @target: returned; release with sw_free().
 * Return: false if @name is of another kind or has a hash. */
bool sw_backup_anonymous_parse(const char *name, char **service, uint64_t *slot, char **target);
/** sw_backup_restored_name() - the volume that a restore of the cluster creates for the mount @name.
 * Release the result with sw_free(). */
char *sw_backup_restored_name(const char *name);

/** sw_backup_is_bind() - true if @name stands for a bind mount in a backup. */
bool sw_backup_is_bind(const char *name);
/** sw_backup_is_mount() - true for a bind mount and for an anonymous volume. */
bool sw_backup_is_mount(const char *name);

#endif
