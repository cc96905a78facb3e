/* SPDX-License-Identifier: Apache-2.0
 * fetched_archive.h - the archive of a project mount, as the managers send it. Private to the folder.
 *
 * Tasks that need the same version at the same time share one, so ten replicas that start together cost one
 * transfer and one copy in memory. Only the loop changes it, and only until it is complete. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_FETCHED_ARCHIVE_H
#define SWARM_AGENT_CLUSTER_WORKER_FETCHED_ARCHIVE_H

#include <stdatomic.h>

#include "common/base/buf.h"
#include "common/base/err.h"

struct fetched_archive {
    atomic_uint refs;
    uint64_t version;
    struct sw_buf bytes;
    size_t n_parts; /* that are complete */
    bool is_complete;
};

/** fetched_archive_new() - an empty one. Return: release with fetched_archive_unref(). */
struct fetched_archive *fetched_archive_new(uint64_t version);
struct fetched_archive *fetched_archive_ref(struct fetched_archive *a);
/** fetched_archive_unref() - any thread. @a may be nullptr. */
void fetched_archive_unref(struct fetched_archive *a);
/** fetched_archive_offset() - the offset to request in the part number n_parts + 1. */
uint64_t fetched_archive_offset(const struct fetched_archive *a);
/** fetched_archive_append() - add the response to that request. Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int fetched_archive_append(struct fetched_archive *a, const void *data, size_t len,
                                         struct sw_err *err);

#endif
