/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/verdict.h"

#include <string.h>

#include "common/base/macro.h"

#define FAILURES   3
#define FAILURE_MS 6000 /* longer than the mesh needs to avoid a failed node */
#define SUCCESSES  2    /* that end FAILING */
#define RETRY_MS   2000
#define CONFIRM_MS 500
#define LASTING_MS 60000 /* a state that has lasted so long is checked and reworded rarely */

bool health_state_works(Swarm__V1__HttpsHealth__State state)
{
    return state == HEALTH_STATE(SERVING) || state == HEALTH_STATE(DRAINING) ||
           state == HEALTH_STATE(UNUSED);
}

static bool is_confirmed(const struct health_verdict *v, const struct health_result *r,
                         int64_t now_ms)
{
    if (health_state_works(v->last))
        return v->reported.state != HEALTH_STATE(FAILING) || v->streak >= SUCCESSES;
    if (!health_state_works(v->reported.state) && r->port_taken)
        return true;
    if (v->reported.state == HEALTH_STATE(UNKNOWN) && r->state == HEALTH_STATE(UNKNOWN))
        return true;
    return v->streak >= FAILURES && now_ms - v->streak_ms >= FAILURE_MS;
}

static bool differs(const struct health_verdict *v, const struct health_result *r, int64_t now_ms)
{
    if (r->state != v->reported.state || (r->port_taken && !v->reported.port_taken))
        return true;
    return strcmp(r->error, v->reported.error) != 0 &&
           (v->reported.error[0] == '\0' || now_ms - v->reported_ms >= LASTING_MS);
}

bool health_verdict_add(struct health_verdict *v, const struct health_result *r, int64_t now_ms)
{
    const bool works = health_state_works(r->state);
    /* The first proxy must not be blamed for the time in which there was none. */
    const bool has_first_proxy = v->last == HEALTH_STATE(NO_PROXY) && r->state != v->last;

    if (v->streak == 0 || works != health_state_works(v->last) || has_first_proxy) {
        v->streak = 0;
        v->streak_ms = now_ms;
    }
    v->streak = SW_MIN(v->streak + 1, (unsigned)FAILURES);
    v->last = r->state;
    if (!is_confirmed(v, r, now_ms) || !differs(v, r, now_ms))
        return false;
    v->reported = *r;
    v->reported_ms = now_ms;
    return true;
}

void health_verdict_forget(struct health_verdict *v)
{
    *v = (struct health_verdict){ .last = v->last };
}

uint64_t health_verdict_pause_ms(const struct health_verdict *v, uint64_t interval_ms,
                                 int64_t now_ms)
{
    if (health_state_works(v->last))
        return health_state_works(v->reported.state) ? interval_ms : CONFIRM_MS;
    return now_ms - v->streak_ms < LASTING_MS ? RETRY_MS : interval_ms;
}
