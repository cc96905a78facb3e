/* SPDX-License-Identifier: Apache-2.0
 * findings.h - what the messages of "restic check" say about the repository. Pure.
 *
 * The messages include the names of files. restic quotes those, so only the beginning and the end of a
 * line can be trusted. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_FINDINGS_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_FINDINGS_H

#include <stdbool.h>

#include "common/base/strs.h"

struct findings {          /* initialize with zeros */
    struct sw_strs packs;  /* whose contents or size are wrong */
    struct sw_strs blobs;  /* that the index lacks; the first of each file, with repetitions */
    bool wrong_index;      /* it lists a pack that is missing, or cannot be read */
    bool unreadable_index; /* the latter; nothing else was checked */
    bool missing_trees;    /* the index lacks them */
    bool other_damage;     /* a tree or a snapshot cannot be decrypted */
    struct sw_strs missing_packs; /* that the index lists */
    bool failed_request;          /* something that is not known to be damaged could not be read */
    size_t n_missing;             /* messages about blobs and trees that the index lacks */
    bool unindexed_packs;         /* the repository has packs that the index lacks */
    bool finished;                /* restic has printed its conclusion */
};

/** findings_parse() - add what restic's output @text reports. A failed request is no finding. */
void findings_parse(struct findings *f, const char *text);
/** findings_parse_items() - add the items that @text, the output of "restic find --json --blob" for the
 * blobs of @f, names to the sorted list @items. They have the form of SnapshotDamage.items. */
void findings_parse_items(const struct findings *f, const char *text, struct sw_strs *items);
/** findings_any() - true if something is damaged or missing. */
bool findings_any(const struct findings *f);
void findings_fini(struct findings *f);

#endif
