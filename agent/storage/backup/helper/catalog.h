/* SPDX-License-Identifier: Apache-2.0
 * catalog.h - the snapshots and backups that the repository has.
 *
 * Each start of restic spends about half a second on deriving its key, so manifests are cached in the
 * work directory. A snapshot's ID is a hash of its contents, so a cached manifest is never stale. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_CATALOG_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_CATALOG_H

#include "agent/storage/backup/helper/operation.h"
#include "common/backup/retention.h"

struct catalog_backup {
    const char *snapshot;  /* the ID of the manifest's snapshot */
    bool own;              /* it was made by the cluster of the request */
    const json_t *new_ids; /* that of its catalog */
    int64_t sequence;
    int64_t time_ns;
    Swarm__V1__Manifest *manifest; /* NULL until it has been read */
};

struct catalog {       /* initialize with zeros */
    json_t *snapshots; /* restic's description of each snapshot that has one of our tags, by ID */
    json_t *new_ids; /* by original ID: "restic tag" and "restic copy" give a snapshot a new one */
    struct catalog_backup *backups; /* newest first */
    size_t n;
};

/** catalog_load() - list the repository, replacing what @c had. Return: 0; the errors of restic.h. */
int catalog_load(struct catalog *c, struct operation *op, struct sw_err *err);
void catalog_fini(struct catalog *c);
/** catalog_find() - the backup whose ID begins with @id.
 * Return: its index; SW_E_NOT_FOUND; SW_E_INVALID if @id is ambiguous. */
int catalog_find(const struct catalog *c, const char *id, struct sw_err *err);
/** catalog_read() - set @b->manifest, with its ID.
 * Return: 0; the errors of restic.h and manifest_decode(). */
int catalog_read(struct catalog_backup *b, struct operation *op, struct sw_err *err);
/** catalog_judge() - read all manifests that can be read, and apply retention_decide() with the
 * request's ClusterID and Keep. @out: one entry for each backup, valid as long as @c; release with
 * sw_free(). Return: 0; SW_E_DEADLINE; SW_E_CANCELED. */
int catalog_judge(struct catalog *c, struct operation *op, struct retention_entry **out,
                  struct sw_err *err);
/** catalog_has() - true if @entry, which may be NULL, has an item whose snapshot exists. */
bool catalog_has(const struct catalog *c, const Swarm__V1__ManifestEntry *entry);
/** catalog_is_damaged() - true if @manifest is NULL or names a snapshot that does not exist. */
bool catalog_is_damaged(const struct catalog *c, const Swarm__V1__Manifest *manifest);
/** catalog_resolve() - check that the snapshot of @entry exists, and expand a short ID, as restic 0.14
 * reports it. Return: 0; SW_E_NOT_FOUND. */
int catalog_resolve(const struct catalog *c, Swarm__V1__ManifestEntry *entry, struct sw_err *err);
/** catalog_trim_cache() - remove the cached manifests that @c does not have. */
void catalog_trim_cache(const struct catalog *c, const struct operation *op);

#endif
