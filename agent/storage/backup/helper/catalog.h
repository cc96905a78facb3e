/* SPDX-License-Identifier: Apache-2.0
 * catalog.h - the snapshots and backups that the repository has.
 *
 * Each start of restic spends about half a second on deriving its key, so manifests are cached in the
 * work directory. A backup's ID is a hash of its contents, so a cached manifest is never stale.
 * The cache is not encrypted and outlasts a manager's role, so it lacks the contents of the nodes' files.
 *
 * A manifest cannot be changed. If its backup is reduced, tags on its snapshot say what remains. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_CATALOG_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_CATALOG_H

#include "agent/storage/backup/helper/operation.h"
#include "common/backup/retention.h"
#include "common/base/strs.h"

struct catalog_backup {
    const struct catalog *catalog;
    const char *snapshot;           /* the ID of the manifest's snapshot */
    char id[MANIFEST_ID_CHARS + 1]; /* of the backup */
    const char *kept;               /* the value of TAG_KEPT; NULL unless it is reduced */
    bool own;                       /* it was made by the cluster of the request */
    int64_t sequence;
    int64_t time_ns;
    Swarm__V1__Manifest *manifest; /* NULL until it has been read */
    bool has_contents;             /* of the node files in @manifest */
    struct restic *dump;           /* reads the manifest; or NULL */
};

struct catalog {       /* initialize with zeros */
    json_t *snapshots; /* restic's description of each snapshot that has one of our tags, by ID */
    json_t *new_ids; /* by original ID: "restic tag" and "restic copy" give a snapshot a new one */
    json_t *
        copies; /* the ID of a snapshot with TAG_COPY_OF, by that value followed by one of its paths */
    json_t *keys;                   /* the ID of a snapshot for each value of TAG_KEY_ID */
    struct catalog_backup *backups; /* newest first */
    size_t n;
    struct sw_strs duplicates; /* manifests that "restic tag" has written, but not put in place */
    bool incomplete;           /* restic has skipped a snapshot that it could not load */
};

/** catalog_load() - list the repository, replacing what @c had. Return: 0; the errors of restic.h. */
[[nodiscard]] int catalog_load(struct catalog *c, struct operation *op, struct sw_err *err);
void catalog_fini(struct catalog *c);
/** catalog_add() - add the backup that was just made, whose manifest @text is in the snapshot @id, and
 * cache it. @c has room for one. @id may be short, and is borrowed. */
void catalog_add(struct catalog *c, const struct operation *op, const char *id, const char *text);
/** catalog_next_sequence() - the value of TAG_SEQUENCE for a new manifest. */
int64_t catalog_next_sequence(const struct catalog *c);
/** catalog_find() - the backup whose ID begins with @id.
 * Return: its index; SW_E_NOT_FOUND; SW_E_INVALID if @id is ambiguous. */
[[nodiscard]] int catalog_find(const struct catalog *c, const char *id, struct sw_err *err);
/** catalog_find_or_newest() - the same, but for an empty @id the newest backup, preferably of this cluster. */
[[nodiscard]] int catalog_find_or_newest(const struct catalog *c, const char *id,
                                         struct sw_err *err);
/** catalog_read() - set @b->manifest, with its ID and the members that are not stored.
 * Return: 0; the errors of restic.h and manifest_decode(). */
[[nodiscard]] int catalog_read(struct catalog_backup *b, struct operation *op, struct sw_err *err);
/** catalog_read_ahead() - catalog_read() of the backup @i, for a caller that reads all in order. The next
 * ones are downloaded meanwhile, so @op must outlive @c. */
[[nodiscard]] int catalog_read_ahead(struct catalog *c, size_t i, struct operation *op,
                                     struct sw_err *err);
/** catalog_read_contents() - after catalog_read(), add the contents of the node files. Return: as that. */
[[nodiscard]] int catalog_read_contents(struct catalog_backup *b, struct operation *op,
                                        struct sw_err *err);
/** catalog_judge() - read all manifests that can be read, and apply retention_decide() with the
 * request's ClusterID and policy. @out: one entry for each backup, valid as long as @c; release with
 * sw_free(). Return: 0; SW_E_DEADLINE; SW_E_CANCELED. */
[[nodiscard]] int catalog_judge(struct catalog *c, struct operation *op,
                                struct retention_entry **out, struct sw_err *err);
/** catalog_has() - true if @entry, which may be NULL, has an item whose snapshot exists, and
 * that is not known to be damaged. */
bool catalog_has(const struct catalog *c, const Swarm__V1__ManifestEntry *entry);
/** catalog_is_copy() - true if @snapshot has TAG_COPY_OF. */
bool catalog_is_copy(const struct catalog *c, const char *snapshot);
/** catalog_is_damaged() - true if @manifest is NULL, or catalog_has() is false for an item. */
bool catalog_is_damaged(const struct catalog *c, const Swarm__V1__Manifest *manifest);
/** catalog_resolve() - check that the snapshot of @entry exists, and expand a short ID, as restic 0.14
 * reports it. Return: 0; SW_E_NOT_FOUND. */
[[nodiscard]] int catalog_resolve(const struct catalog *c, Swarm__V1__ManifestEntry *entry,
                                  struct sw_err *err);
/** catalog_trim_cache() - remove the cached manifests that @c does not have. */
void catalog_trim_cache(const struct catalog *c, const struct operation *op);

#endif
