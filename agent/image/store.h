/* SPDX-License-Identifier: Apache-2.0
 * store.h - inside of the store (private to agent/image).
 *
 * How it works: the index in memory is the truth; store_commit() writes all of it behind each
 * change, one write at a time, later changes joining the next. If a write fails, the unanswered
 * changes are refused and undone (rollback.c). Whatever the index no longer names
 * is swept when no operation is under way and the index is on disk; an operation that starts
 * meanwhile waits for the sweep, so that nothing it counts on vanishes. */
#ifndef SWARM_AGENT_IMAGE_STORE_H
#define SWARM_AGENT_IMAGE_STORE_H

#include <uv.h>

#include "agent/base/event/event.h"
#include "agent/image/image.h"
#include "common/base/list.h"

struct image_store {
    uv_loop_t *loop;
    char *dir;
    char *program; /* swarm-unpack */
    struct unpackers *unpackers;
    struct image_store_options opt;
    struct image **images; /* newest first */
    size_t n_images;

    struct sw_list ops;   /* struct image_op, in the order of arrival */
    struct sw_list saves; /* struct image_save under way: they read blobs, so nothing is swept */
    unsigned ops_running;

    bool unwritten; /* some images are not durable until the next write; see image_settle() */
    bool unsynced;  /* the current write must sync them first */
    bool dirty;     /* the index in memory is newer than what was last handed to the writer */
    bool stuck;     /* the last write failed; it is tried again with the next change, after a sweep,
                   which makes room, and at the end */
    bool touched;   /* image_touch() has changed a time since the last write */
    bool writing;
    struct sw_list waiters; /* for the next write */
    struct sw_list writers; /* for the one under way */
    char *write_text;
    char *saved_text;        /* the last index that was written or read */
    bool abandoned;          /* a change failed halfway, so the next write must fail too */
    struct sw_list events;   /* of unanswered changes; see events.c */
    size_t n_events_writing; /* how many of them belong to the write in progress */
    struct sw_err write_err;

    bool sweep_wanted;
    bool sweep_partial; /* also remove partial downloads, because the disk is full */
    bool sweeping;
    struct sweep *sweep;

    bool closing;
    uv_timer_t close_timer;
    void (*closed)(void *arg);
    void *closed_arg;
};

/* store.c */
void image_free(struct image *img);
/** store_commit() - write the index; @done (may be NULL) as image_done. The change is undone if
 * the write fails. */
void store_commit(struct image_store *s, image_done *done, void *arg);
/** store_abandon() - undo a change that has failed halfway, instead of committing it. Changes that
 * wait for the next write fail with it. */
void store_abandon(struct image_store *s);
/** store_settle() - after anything ended: sweep, start what waits, finish closing. */
void store_settle(struct image_store *s);
struct image *store_by_id(const struct image_store *s, const char *id);
/** store_find() - as image_find(), for changing. @by_name: the name it was found by, else NULL. */
[[nodiscard]] int store_find(const struct image_store *s, const char *what, struct image **out,
                             const char **by_name, struct sw_err *err);
/** store_add() - take @img over (owned); an equal id keeps its record. Return: the record. */
struct image *store_add(struct image_store *s, struct image *img);
void store_drop(struct image_store *s, struct image *img);
/** store_name() - give @img the name @full, taking it from whoever has it. @loser: that one. */
[[nodiscard]] int store_name(struct image_store *s, struct image *img, const char *full,
                             struct image **loser, struct sw_err *err);

/* events.c */
/** store_emit() - emit the event @action for @img. @id defaults to the image ID; @name is the
 * event's "name" attribute. */
void store_emit(const struct image_store *s, const struct image *img, const char *action,
                const char *id, const char *name);
/** store_emit_on_commit() - like store_emit(), but only if the next store_commit() succeeds. */
void store_emit_on_commit(struct image_store *s, const struct image *img, const char *action,
                          const char *id, const char *name);
/** store_emit_prune() - emit "prune" with the reclaimed @bytes, if the next store_commit()
 * succeeds. */
void store_emit_prune(struct image_store *s, uint64_t bytes);
/** store_events_seal() - the events so far belong to the write that begins now. */
void store_events_seal(struct image_store *s);
/** store_events_release() - that write has succeeded: emit its events. */
void store_events_release(struct image_store *s);
/** store_events_discard() - drop all events that wait for a write. */
void store_events_discard(struct image_store *s);

/* rollback.c */
/** store_roll_back() - reset the images and their names to @s->saved_text. */
void store_roll_back(struct image_store *s);

/* index_file.c; blocking */
/** index_file_write() - replace index.json in @dir with @text. After a failure, the file has its
 * @previous content. Return: 0; -errno. */
[[nodiscard]] int index_file_write(const char *dir, const char *text, const char *previous,
                                   struct sw_err *err);
/** index_file_reserve() - keep disk space for one more index of that size, if there is any.
 * syscalls: fallocate */
void index_file_reserve(const char *dir, size_t index_bytes);

/* index.c, pure */
char *index_encode(struct image *const *images, size_t n); /* sw_free(); NULL: memory is gone */
[[nodiscard]] int index_decode(const char *text, size_t len, struct image ***out, size_t *n,
                               struct sw_err *err);

/* sweep.c */
void sweep_start(struct image_store *s);
/** sweep_tmp() - empty tmp/; blocks, at start. */
[[nodiscard]] int sweep_tmp(const char *dir, struct sw_err *err);

/* op.c */
void op_start(struct image_op *op);
void op_cancel_all(struct image_store *s);

/* save.c */
void save_cancel_all(struct image_store *s);

#endif
