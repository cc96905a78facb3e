/* SPDX-License-Identifier: Apache-2.0
 * backup.h - the labels that control the backup of a volume. Nodes read them at each backup. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_BACKUP_H
#define SWARM_COMMON_RULES_SERVICE_BACKUP_H

#include <stdbool.h>

#define SW_LABEL_BACKUP             "swarm.backup"
#define SW_LABEL_BACKUP_BEFORE      "swarm.backup.before"
#define SW_LABEL_BACKUP_AFTER       "swarm.backup.after"
#define SW_LABEL_BACKUP_ARCHIVE     "swarm.backup.archive"
#define SW_LABEL_BACKUP_ARCHIVE_DIR "swarm.backup.archive-dir"
#define SW_LABEL_BACKUP_TIMEOUT     "swarm.backup.timeout"
#define SW_LABEL_BACKUP_MAX_PAUSE   "swarm.backup.max-pause"
#define SW_LABEL_BACKUP_DIRECT      "swarm.backup.direct" /* of a node */

/* "volume restore" keeps the former files as NAME.replaced-DATE-TIME, with SW_LABEL_BACKUP "off". */
#define SW_BACKUP_REPLACED_REASON "it holds the files that \"swarm volume restore\" replaced"

enum sw_backup_mode { SW_BACKUP_ON, SW_BACKUP_LIVE, SW_BACKUP_OFF }; /* the safest one first */

/** sw_backup_mode() - convert the @value of SW_LABEL_BACKUP. NULL and invalid values mean "on". */
enum sw_backup_mode sw_backup_mode(const char *value);
/** sw_backup_is_direct() - true if a node whose SW_LABEL_BACKUP_DIRECT has @value, which may be NULL,
 * runs restic for its volumes. A worker then gets the key of the repository. */
bool sw_backup_is_direct(const char *value, bool is_manager);
/** sw_backup_is_replaced() - true if the volume @name has the form NAME.replaced-DATE-TIME. */
bool sw_backup_is_replaced(const char *name);

#endif
