/* SPDX-License-Identifier: Apache-2.0
 * key_queue.h - a first-in, first-out queue of object keys, for the control loops. Pure. */
#ifndef SWARM_MANAGER_VIEW_KEY_QUEUE_H
#define SWARM_MANAGER_VIEW_KEY_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct keys { /* all zero: empty */
    uint64_t *v;
    size_t head, n, cap;
};

/** keys_push() - append @key. */
void keys_push(struct keys *k, uint64_t key);
/** keys_pop() - remove the oldest key. Return: false if the queue is empty. */
bool keys_pop(struct keys *k, uint64_t *key);
/** keys_fini() - free the queue's memory and leave it empty. */
void keys_fini(struct keys *k);

#endif
