/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/dns/addr_set.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/map.h"

#define LINEAR_MAX 32u /* a larger set has a map of positions */

/* Return: the index of @addr; s->n if it is not in the set. */
static uint32_t position_of(const struct addr_set *s, uint32_t addr)
{
    uint32_t i = 0;

    if (s->positions != NULL) {
        i = (uint32_t)(uintptr_t)sw_map_get(s->positions, addr);
        return i != 0 ? i - 1 : s->n;
    }
    while (i < s->n && s->addrs[i] != addr)
        i++;
    return i;
}

static int note_position(struct addr_set *s, uint32_t i)
{
    if (s->positions == NULL)
        return 0;
    return sw_map_put(s->positions, s->addrs[i], (void *)((uintptr_t)i + 1));
}

static int grow(struct addr_set *s)
{
    uint32_t cap = s->cap == 0 ? 1 : 2 * s->cap;
    uint32_t *addrs = sw_try_realloc(s->addrs, 2 * sizeof(*addrs) * cap);

    if (addrs == NULL)
        return -ENOMEM;
    memmove(addrs + cap, addrs + s->cap, s->n * sizeof(*addrs));
    s->addrs = addrs;
    s->cap = cap;
    if (cap <= LINEAR_MAX || s->positions != NULL)
        return 0;
    s->positions = sw_try_malloc(sizeof(*s->positions));
    if (s->positions == NULL)
        return -ENOMEM;
    sw_map_init(s->positions);
    for (uint32_t i = 0; i < s->n; i++)
        if (note_position(s, i) < 0)
            return -ENOMEM;
    return 0;
}

int addr_set_add(struct addr_set *s, uint32_t addr)
{
    uint32_t i = position_of(s, addr);

    if (i < s->n) {
        s->addrs[s->cap + i]++;
        return 0;
    }
    if (s->n == s->cap && grow(s) < 0)
        return -ENOMEM;
    s->addrs[i] = addr;
    s->addrs[s->cap + i] = 1;
    s->n++;
    return note_position(s, i);
}

int addr_set_remove(struct addr_set *s, uint32_t addr)
{
    uint32_t i = position_of(s, addr);

    if (i == s->n || --s->addrs[s->cap + i] > 0)
        return 0;
    if (s->positions != NULL)
        (void)sw_map_del(s->positions, addr);
    if (i == --s->n)
        return 0;
    s->addrs[i] = s->addrs[s->n];
    s->addrs[s->cap + i] = s->addrs[s->cap + s->n];
    return note_position(s, i);
}

void addr_set_fini(struct addr_set *s)
{
    if (s->positions != NULL)
        sw_map_fini(s->positions);
    sw_free(s->positions);
    sw_free(s->addrs);
}
