/* SPDX-License-Identifier: Apache-2.0
 * records.h - a snapshot of the build cache with usage data, sorted in eviction order. */
#ifndef SWARM_AGENT_BUILD_RECORDS_H
#define SWARM_AGENT_BUILD_RECORDS_H

#include "agent/build/priv.h"
#include "common/base/map.h"

#define RECORD_FOLDER "exec.cachemount" /* BuildKit's type name for a cache mount */

struct record {
    struct build_record r;
    const struct use *use;
    char image[IMAGE_DIGEST_LEN + 1]; /* "" for a cache mount */
    const struct image *img;          /* valid only until the first removal */
    size_t depth;                     /* number of layers */
    bool gone;
};

struct records {
    struct record *v;
    size_t n;
    struct sw_map uses;   /* by key */
    struct sw_map layers; /* blob digest -> the record that created the layer, or ELSEWHERE */
    struct sw_map named;  /* those of built images that have a tag */
};

/** records_make() - @uses and @folders ("/NAME" of each cache mount) are borrowed until
 * records_fini(). */
void records_make(const struct builds *all, const struct uses *uses, const struct sw_strs *folders,
                  struct records *out);
void records_fini(struct records *rs);

/** records_bytes_to_keep() - the size to which @what shrinks a cache of @used_bytes, on a file
 * system with @free_bytes.
 * Source: moby/buildkit cache/manager.go, calculateKeepBytes(). */
uint64_t records_bytes_to_keep(const struct build_prune *what, uint64_t used_bytes,
                               uint64_t free_bytes);

#endif
