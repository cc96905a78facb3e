/* SPDX-License-Identifier: Apache-2.0
 * store.h - the replicated state of the cluster on one manager.
 *
 * One thread, the manager's loop. Everything is read through the view given at creation. */
#ifndef SWARM_MANAGER_STATE_STORE_STORE_H
#define SWARM_MANAGER_STATE_STORE_STORE_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "manager/view/view.h"

struct store; /* opaque */

#define STORE_AGAIN      1    /* result of store_apply_step() */
#define STORE_STEP_TASKS 1000 /* the most tasks of deleted services and nodes that a step updates */

/**
 * store_new() - an empty store
 * @view: borrowed, empty; written by the store alone from now on
 *
 * Return: 0; -ENOMEM; SW_E_INTERNAL when SQLite cannot start.
 */
[[nodiscard]] int store_new(struct store **out, struct view *view, struct sw_err *err);
void store_free(struct store *s);

/**
 * store_apply() - apply one committed entry
 * @index:  its Raft index; entries at or below the current index are skipped
 * @data:   an encoded Transaction
 * @result: code 0 when applied, else why it was refused (versions, names, constraints, malformed);
 *          the same on every manager
 *
 * Return: 0; < 0 when this manager can no longer follow (memory, SQLite): the process must end.
 */
[[nodiscard]] int store_apply(struct store *s, uint64_t index, const void *data, size_t len,
                              struct sw_err *result, struct sw_err *err);

/**
 * store_apply_step() - like store_apply(), with a bound on the work of one call
 *
 * Deleting a service changes all its tasks, which may take several calls. The view can be read
 * between them; its index advances with the last one.
 *
 * Return: as store_apply(); STORE_AGAIN: call it again with the same entry before any other.
 */
[[nodiscard]] int store_apply_step(struct store *s, uint64_t index, const void *data, size_t len,
                                   struct sw_err *result, struct sw_err *err);
/** store_is_applying() - true between STORE_AGAIN and the end of that entry. */
bool store_is_applying(const struct store *s);

/**
 * store_load() - decode a snapshot into a new store that has a view of its own. Any thread.
 * @out:  returned; release it with store_free(), also on any thread
 * @data: borrowed for the call
 *
 * Return: 0; SW_E_CORRUPT or SW_E_PROTOCOL if the bytes are not a valid snapshot; -ENOMEM;
 * SW_E_INTERNAL.
 */
[[nodiscard]] int store_load(struct store **out, const void *data, size_t len, struct sw_err *err);
/** store_check() - check that store_load() would succeed, without keeping the tasks and the chunks in
 * memory. Any thread. Return: as store_load(). */
[[nodiscard]] int store_check(const void *data, size_t len, struct sw_err *err);
/** store_swap() - exchange the state of @s with that of @loaded, which came from store_load(), in
 * constant time. The observers of the view of @s get on_reset. */
void store_swap(struct store *s, struct store *loaded);
/** store_restore() - store_load(), store_swap() and store_free(). On failure @s is unchanged. */
[[nodiscard]] int store_restore(struct store *s, const void *data, size_t len, struct sw_err *err);

/** store_leap() - skip the next @gap indexes and object keys. Only for a store that will seed a new
 * Raft log. Return: 0; SW_E_INTERNAL. */
[[nodiscard]] int store_leap(struct store *s, uint64_t gap, struct sw_err *err);

/** store_verify() - check that SQLite agrees with the view about all objects except tasks, and
 * about the addresses of tasks. Return: 0; SW_E_CORRUPT naming the first difference. Used by tests,
 * and after every entry when built with SWARM_STORE_VERIFY. */
[[nodiscard]] int store_verify(struct store *s, struct sw_err *err);

#endif
