/* SPDX-License-Identifier: Apache-2.0 */
#include <assert.h>
#include <string.h>

#include "common/base/id.h"
#include "common/crypto/seal.h"
#include "common/crypto/sealfmt.h"
#include "common/crypto/secret.h"

void sw_seal_ring_init(struct sw_seal_ring *ring, const struct sw_id *cluster_id)
{
    memset(ring, 0, sizeof(*ring));
    ring->cluster_id = *cluster_id;
}

const struct sw_seal_key *sw_seal_ring_find(const struct sw_seal_ring *ring, uint32_t id)
{
    for (size_t i = ring->n; i-- > 0;)
        if (ring->keys[i].id == id)
            return &ring->keys[i];
    return NULL;
}

static void remove_at(struct sw_seal_ring *ring, size_t i)
{
    memmove(&ring->keys[i], &ring->keys[i + 1], (ring->n - i - 1) * sizeof(ring->keys[0]));
    ring->n--;
    sw_wipe(&ring->keys[ring->n], sizeof(ring->keys[0]));
}

void sw_seal_ring_add(struct sw_seal_ring *ring, const struct sw_seal_key *key)
{
    struct sw_seal_key copy = *key; /* may lie in the ring itself */

    assert(key->id != 0);
    for (size_t i = 0; i < ring->n; i++)
        if (ring->keys[i].id == copy.id) {
            remove_at(ring, i);
            break;
        }
    if (ring->n == SW_SEAL_KEYS_MAX)
        remove_at(ring, 0);
    ring->keys[ring->n++] = copy;
    sw_wipe(&copy, sizeof(copy));
}
