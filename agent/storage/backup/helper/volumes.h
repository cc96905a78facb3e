/* SPDX-License-Identifier: Apache-2.0
 * volumes.h - save the volumes of all nodes.
 *
 * A node divides its volumes into groups and captures each group as of one instant. If any volume of a
 * group fails, all of them keep their previous items, so that they still belong together. A node's
 * responses are untrusted: they can affect only its own entries, whose number and size are limited. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_VOLUMES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_VOLUMES_H

#include "agent/storage/backup/helper/backup.h"

/** volumes_save() - fill Volumes and Excluded of the manifest.
 * Return: 0, also if nodes failed; < 0 if the backup cannot continue. */
[[nodiscard]] int volumes_save(struct backup *b, struct sw_err *err);
/** volumes_survey() - ask the nodes only for their plans, and fill Excluded and Warnings of @report.
 * Return: 0; the errors of engine_call(). */
[[nodiscard]] int volumes_survey(struct operation *op, Swarm__V1__Manifest *report,
                                 struct sw_err *err);

#endif
