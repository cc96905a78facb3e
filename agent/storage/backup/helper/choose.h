/* SPDX-License-Identifier: Apache-2.0
 * choose.h - find the backup that a restore is to take. common/backup/choice.h has the rules. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_CHOOSE_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_CHOOSE_H

#include "agent/storage/backup/helper/catalog.h"
#include "common/backup/choice.h"

struct chooser { /* initialize with zeros; it must not move */
    struct catalog catalog;
    struct backup_history history;
    const Swarm__V1__Manifest **manifests;
    size_t unreadable; /* the newest backup that may be this cluster's and cannot be read; or n */
    struct sw_err failure; /* why not */
};

/** chooser_load() - list the repository and read every manifest. Return: 0; the errors of restic.h. */
[[nodiscard]] int chooser_load(struct chooser *c, struct operation *op, struct sw_err *err);
void chooser_fini(struct chooser *c);

/** choose_manifest() - the backup ID of the request, or else the choice for its volumes or ForCluster.
 * @out: with doubts and notes; returned, release with pb_free().
 * Return: 0; SW_E_NOT_FOUND; SW_E_CORRUPT; the errors of catalog_find() and catalog_read(). */
[[nodiscard]] int choose_manifest(struct operation *op, Swarm__V1__Manifest **out,
                                  struct sw_err *err);

#endif
