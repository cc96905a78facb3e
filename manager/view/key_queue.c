/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/key_queue.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

#define KEPT_MAX 1024 /* an empty queue keeps no more room than this */

void keys_push(struct keys *k, uint64_t key)
{
    if (k->head + k->n == k->cap) {
        if (k->head > k->n) {
            memmove(k->v, k->v + k->head, k->n * sizeof(*k->v));
        } else {
            sw_array_reserve(k->v, k->head + k->n, k->cap);
            memmove(k->v, k->v + k->head, k->n * sizeof(*k->v));
        }
        k->head = 0;
    }
    k->v[k->head + k->n++] = key;
}

bool keys_pop(struct keys *k, uint64_t *key)
{
    if (k->n == 0)
        return false;
    *key = k->v[k->head++];
    if (--k->n == 0)
        k->head = 0;
    if (k->n == 0 && k->cap > KEPT_MAX)
        keys_fini(k);
    return true;
}

void keys_fini(struct keys *k)
{
    sw_free(k->v);
    memset(k, 0, sizeof(*k));
}
