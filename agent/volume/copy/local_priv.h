/* SPDX-License-Identifier: Apache-2.0
 * local_priv.h - declarations shared by the files that implement local.h. */
#ifndef SWARM_AGENT_VOLUME_COPY_LOCAL_PRIV_H
#define SWARM_AGENT_VOLUME_COPY_LOCAL_PRIV_H

#include <stdio.h>

#include "agent/volume/copy/changes.h"
#include "agent/volume/copy/local.h"

#define LOCAL_SMALL_BYTES COPY_CHUNK /* a file up to this size is rewritten, not cloned */

/* A directory for copies. */
struct local_place {
    char *dir;
    int fd; /* opened before the first write, so that syncfs(2) reports all errors; or -1 */
    dev_t device;
    int64_t bytes, inodes; /* announced with disk_add_temporary() */
};

struct local_volume {
    char *name, *source, *previous;
    uint64_t generation;
    bool live, may_freeze;
    bool no_links;  /* in @source */
    bool changed;   /* it differs, or may differ, from the earlier copy */
    bool announced; /* its size is in that of its place */
    size_t place;   /* index into local_copy.places */
    char *inodes;   /* a directory with a copy of each inode that is not a directory */
    char *listing;  /* a file with the tree as the last pass has seen it; see local_listing.c */
    char *tree;     /* is built from those two */
    struct local_copy_result result;
    uint8_t digest
        [SW_SHA256_BYTES]; /* what the last pass's fingerprint would be if all entries were stable */

    /* in_place.c: what the scan has found */
    uint8_t scanned_digest[SW_SHA256_BYTES];
    bool scanned_stable;
    struct local_copy_rest scanned_rest;
    bool modified; /* since the scan */
};

struct local_copy {
    atomic_uint refs;
    atomic_bool canceled;
    _Atomic uint64_t unchecked_bytes; /* written since the free space was last checked */
    struct local_place *places;       /* the first is the default */
    size_t n_places;
    const char *writing_to; /* the directory of the volume that is being copied */
    unsigned quiet_s;
    bool partial, scanned, has_copies, needs_pause;
    int64_t scanned_ns; /* when the first scan began */
    int64_t instant_ns;
    int64_t pass_ns; /* the duration of the last pass before a pause */
    struct sw_keyed_hash hash;
    struct local_volume *volumes;
    size_t n_volumes;
};

/* local.c; any thread */
/** local_check_cancel() - Return: 0; SW_E_CANCELED. */
[[nodiscard]] int local_check_cancel(const struct local_copy *c, struct sw_err *err);
/** local_reserve() - call it before @bytes are written. Return: 0; -ENOSPC. */
[[nodiscard]] int local_reserve(struct local_copy *c, uint64_t bytes, struct sw_err *err);
/** local_rest_has_changed() - whether more than its busy files may have changed from the scan to the last pass. */
bool local_rest_has_changed(const struct local_volume *v);

/* local_pass.c */
enum local_pass {
    LOCAL_SCAN, /* copies nothing */
    LOCAL_COPY,
    LOCAL_FINAL,   /* the writers are paused, so it does not wait for writeback */
    LOCAL_COMPARE, /* a scan that opens no regular file, and yields only the digest */
    LOCAL_MARK, /* the same, but it sets the ctime of each file that was recent at the first scan */
};
/** local_pass() - walk @v, and set all of @v->result but the path. Return: as local_copy_prepare(). */
[[nodiscard]] int local_pass(struct local_copy *c, struct local_volume *v, enum local_pass kind,
                             struct sw_err *err);

/** local_run_pass() - local_pass() or local_pass_in_child(), as @v needs. */
[[nodiscard]] int local_run_pass(struct local_copy *c, struct local_volume *v, enum local_pass kind,
                                 struct sw_err *err);

/* local_child.c */
/** local_pass_in_child() - local_pass() in a child process. syscalls: clone, kill, wait4 */
[[nodiscard]] int local_pass_in_child(struct local_copy *c, struct local_volume *v,
                                      enum local_pass kind, struct sw_err *err);

/* local_file.c */
struct local_file {
    const struct copy_inode *source; /* a regular file */
    int inodes;                      /* the directory of the copy */
    const char *key;                 /* its name there */
    int fd;                          /* the copy, open for writing */
    uint64_t old_size;               /* of the copy, in bytes */
    bool start_writeback;
};
/** local_file_update() - give the copy the contents of the source. Return: as local_copy_prepare(). */
[[nodiscard]] int local_file_update(struct local_copy *c, const struct local_file *f,
                                    struct sw_err *err);

/* local_listing.c. These append to @listing, which may be NULL. Errors are left to ferror(3). */
void local_listing_begin_dir(FILE *listing, const char *name);
void local_listing_add_file(FILE *listing, const char *name, const char *key);
void local_listing_end_dir(FILE *listing, const Swarm__V1__CopyEntry *metadata);
/** local_listing_build() - create @v->tree and remove @v->inodes. Return: as local_copy_prepare(). */
[[nodiscard]] int local_listing_build(struct local_copy *c, const struct local_volume *v,
                                      struct sw_err *err);

#endif
