/* SPDX-License-Identifier: Apache-2.0
 * feed.h - a set of encoded records whose changes many readers follow at their own pace. Pure.
 *
 * How it works: each change gives the record the next version and moves it to the end of a log, so
 * the log holds every record once, in the order of its last change. A reader is a position in that
 * log. Reading from the start yields a complete copy, and reading on yields the differences. A
 * reader that stalls therefore costs no memory, and later gets only the newest value of a record.
 *
 * A removed record stays in the log as a tombstone. There are at most FEED_TOMBSTONES more of these
 * than live records. A reader that has missed a discarded one has a gap and must start again.
 *
 * The digest is the sum of the hashes of the live records. It does not depend on the order of the
 * changes, so two leaders with the same records have the same digest. */
#ifndef SWARM_MANAGER_DISPATCHER_TABLE_FEED_H
#define SWARM_MANAGER_DISPATCHER_TABLE_FEED_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/base/map.h"

#define FEED_TOMBSTONES  1024
#define FEED_CHECKPOINTS 64 /* earlier states from which a reader can resume */

struct feed_entry;
struct feed_checkpoint;

struct feed {
    struct sw_map by_key;
    struct feed_entry *log;
    size_t n_log, cap_log;
    size_t n_live, n_tombstones;
    uint64_t version;
    uint64_t floor; /* version of the newest tombstone that was discarded */
    uint64_t digest;
    struct feed_checkpoint *checkpoints; /* oldest first */
    size_t n_checkpoints;
    struct sw_list readers; /* feed_reader.link */
    size_t n_readers;
    struct sw_list *changed; /* a change appends @link to this list if there are readers */
    struct sw_list link;
    int64_t wake_ns; /* for the owner of @changed: when the readers may be woken again */
};

struct feed_reader {
    struct sw_list link;
    struct feed *feed;
    uint64_t position; /* it has all changes up to this version */
    uint64_t since;    /* its copy began at this version, so it needs no earlier tombstone */
    void *owner;
};

/** feed_init() - an empty feed. @changed: borrowed, or NULL. */
void feed_init(struct feed *f, struct sw_list *changed);
/** feed_fini() - free everything. The feed must have no readers. */
void feed_fini(struct feed *f);
/** feed_shrink() - free up to @max log entries of a feed on which only feed_fini() will be called.
 * Return: how many were freed. */
size_t feed_shrink(struct feed *f, size_t max);

/** feed_put() - add or replace the record @key with a copy of @bytes. Equal bytes change nothing. */
void feed_put(struct feed *f, uint64_t key, const struct sw_buf *bytes);
/** feed_remove() - remove the record @key if it exists. Readers get a copy of @bytes in its place. */
void feed_remove(struct feed *f, uint64_t key, const struct sw_buf *bytes);
bool feed_has(const struct feed *f, uint64_t key);
/** feed_next_key() - iterate over the keys of the records, in no particular order. *@it is 0 at
 * first. Return: false after the last one. */
bool feed_next_key(const struct feed *f, size_t *it, uint64_t *key);
/** feed_checkpoint() - remember the current state for feed_resume(). */
void feed_checkpoint(struct feed *f);

/** feed_attach() - make @r a reader at the start of a complete copy. */
void feed_attach(struct feed_reader *r, struct feed *f, void *owner);
/** feed_detach() - @r must be attached, so do not call it twice. */
void feed_detach(struct feed_reader *r);
/** feed_rewind() - go back to the start of a complete copy. */
void feed_rewind(struct feed_reader *r);
/** feed_resume() - continue from the state that had @digest. Return: false if it is not known. */
bool feed_resume(struct feed_reader *r, uint64_t digest);
/** feed_is_behind() - true if feed_read() has something for @r, which must be attached. */
bool feed_is_behind(const struct feed_reader *r);
/** feed_has_gap() - true if @r must be rewound before it reads on. */
bool feed_has_gap(const struct feed_reader *r);
/** feed_will_remove() - true if the record @key was removed and @r has yet to read the tombstone. */
bool feed_will_remove(const struct feed_reader *r, uint64_t key);
/** feed_read() - append records to @out until it has at least @limit_bytes or none is left. The
 * caller checks sw_buf_failed(). Return: the number of log entries visited. */
size_t feed_read(struct feed_reader *r, struct sw_buf *out, size_t limit_bytes);

#endif
