/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/path/mtu.h"

#include "agent/net/netd/packet/wire.h"
#include "common/base/macro.h"

#define MAX_PROBES 3u /* RFC 8899, 5.1.2 */
/* The wait doubles up to the PMTU_RAISE_TIMER of RFC 8899, 5.1.1. It starts short, because a burst
 * of loss makes a search end too low. */
#define RAISE_FIRST_MS 5000
#define RAISE_MAX_MS   600000

static void enter(struct path_mtu *m, enum path_mtu_phase phase)
{
    m->phase = phase;
    m->rounds = 0;
}

static void finish(struct path_mtu *m, int64_t now_ms)
{
    if (m->size != 0)
        m->limit = m->size;
    m->raise_wait_ms = SW_MIN(SW_MAX(2 * m->raise_wait_ms, RAISE_FIRST_MS), RAISE_MAX_MS);
    m->raise_ms = now_ms + m->raise_wait_ms;
    enter(m, PATH_MTU_IDLE);
}

void path_mtu_begin(struct path_mtu *m, uint16_t max)
{
    if (m->phase != PATH_MTU_IDLE)
        return;
    if (max > m->max)
        m->raise_ms = 0;
    m->max = max;
    enter(m, m->size != 0 ? PATH_MTU_CONFIRM : PATH_MTU_TRY_MAX);
}

static size_t search_sizes(const struct path_mtu *m, uint16_t sizes[PATH_MTU_ROUND_MAX])
{
    unsigned from = m->size != 0 ? m->size : VTEP_LIMIT_MIN - 1u;
    size_t n = 0;

    for (unsigned step = 1; from + step < m->max; step *= 2)
        sizes[n++] = (uint16_t)(from + step);
    sizes[n++] = m->max;
    return n;
}

size_t path_mtu_round(struct path_mtu *m, int64_t now_ms, uint16_t sizes[PATH_MTU_ROUND_MAX])
{
    if (m->phase == PATH_MTU_CONFIRM && m->rounds == MAX_PROBES) { /* a black hole, section 4.3 */
        m->size = 0;
        m->limit = (uint16_t)SW_MIN(m->limit, PATH_MTU_BASE);
        m->raise_wait_ms = 0;
        enter(m, PATH_MTU_SEARCH);
    } else if (m->phase == PATH_MTU_TRY_MAX && m->rounds == 1) {
        if (m->limit == 0)
            m->limit = PATH_MTU_BASE;
        enter(m, PATH_MTU_SEARCH);
    } else if (m->phase == PATH_MTU_SEARCH && m->rounds == MAX_PROBES) {
        finish(m, now_ms);
    }
    if (m->phase == PATH_MTU_IDLE)
        return 0;
    m->rounds++;
    if (m->phase == PATH_MTU_SEARCH)
        return search_sizes(m, sizes);
    sizes[0] = m->phase == PATH_MTU_CONFIRM ? m->size : m->max;
    return 1;
}

void path_mtu_acked(struct path_mtu *m, uint16_t size, int64_t now_ms)
{
    if (m->phase == PATH_MTU_CONFIRM && size == m->size) {
        enter(m, m->size < m->max && now_ms >= m->raise_ms ? PATH_MTU_TRY_MAX : PATH_MTU_IDLE);
        return;
    }
    if (size <= m->size || size < VTEP_LIMIT_MIN || size > m->max)
        return;
    m->size = size;
    m->limit = (uint16_t)SW_MAX(m->limit, size);
    m->rounds = 0;
    if (size == m->max)
        finish(m, now_ms);
}
