/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/reboots.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/object_state.h"
#include "manager/volume/replicated/record.h"

/* These do not say which node has caused them. "warning" is another node's, about the data path. */
static const char *const of_any_object[] = { "waiting", "skipped",       "route",
                                             "address", "proxy-failing", "proxy-missing",
                                             "warning", "service-down",  "service-degraded" };
static const char *const of_volumes[] = { "unavailable", "degraded", "volume-no-failover" };

static bool is_one_of(const json_t *problem, const char *const *codes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(sw_json_text(problem, "kind"), codes[i]) == 0)
            return true;
    }
    return false;
}

static bool may_be_caused_by(const struct view *v, const json_t *problem, uint64_t node)
{
    const struct view_object *o = view_object(v, (uint64_t)sw_json_int(problem, "key"));

    if (o == NULL)
        return false;
    if (is_one_of(problem, of_volumes, SW_ARRAY_LEN(of_volumes)))
        return replicated_volume_is_member(replicated_volume_of(v, o->msg), node);
    return o->key == node || is_one_of(problem, of_any_object, SW_ARRAY_LEN(of_any_object));
}

void reboots_defer(const struct view *v, const struct view_node *node, json_t *list, int64_t now_ms,
                   int64_t *due_ms)
{
    const Swarm__V1__NodeReboot *reboot = node != NULL ? node->n->reboot : NULL;

    for (size_t i = 0; reboot != NULL && i < json_array_size(list); i++) {
        json_t *problem = json_array_get(list, i);

        if (sw_json_int(problem, "since") < state_ms(reboot->since_ns) ||
            sw_json_int(problem, "until") >= state_ms(reboot->until_ns) ||
            !may_be_caused_by(v, problem, node->o->key))
            continue;
        problem = sw_allocated(json_copy(problem)); /* the original is kept for later rounds */
        problem_defer(problem, state_ms(reboot->until_ns), now_ms, due_ms);
        (void)json_array_set_new(list, i, problem);
    }
}
