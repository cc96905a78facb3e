/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/rollout.h"

#include <string.h>

#include "cli/base/order.h"

static const char *hostname(const json_t *node)
{
    return js_str(node, "Description.Hostname");
}

static bool is_manager(const json_t *node)
{
    return js_get(node, "ManagerStatus") != NULL;
}

static bool is_reachable(const json_t *node)
{
    return js_is(node, "ManagerStatus.Reachability", "reachable");
}

const json_t *rollout_find(const json_t *nodes, const char *id)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (js_is(json_array_get(nodes, i), "ID", id))
            return json_array_get(nodes, i);
    return NULL;
}

int rollout_check_node(const json_t *node, const char *version, struct sw_err *err)
{
    const char *running = js_str(node, "Description.Engine.EngineVersion");
    const json_t *problems = js_get(node, "Status.Problems");

    if (!js_is(node, "Status.State", "ready"))
        return sw_err_set(err, SW_E_UNAVAILABLE, "its state is \"%s\"",
                          js_str(node, "Status.State"));
    if (version != NULL && strcmp(running, version) != 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "it still reports version %s", running);
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);

        if (js_len(problem, "Prevents") > 0)
            return sw_err_set(err, SW_E_UNAVAILABLE, "%s", js_str(problem, "Message"));
    }
    if (js_is(node, "Spec.Role", "manager") && !is_reachable(node))
        return sw_err_set(
            err, SW_E_UNAVAILABLE,
            "the leader does not reach its manager yet; if this lasts, check that the "
            "manager port (2377/tcp by default) is open on it");
    return 0;
}

int rollout_check_paths(const json_t *report, const json_t *nodes, bool all, size_t *reached,
                        struct sw_err *err)
{
    const json_t *paths = js_get(report, "Paths");
    const json_t *failed = NULL;
    size_t working = 0;

    for (size_t i = 0; i < json_array_size(paths); i++) {
        const json_t *path = json_array_get(paths, i);

        if (!js_is(rollout_find(nodes, js_str(path, "NodeID")), "Status.State", "ready"))
            continue;
        if (js_is(path, "Path", "direct") || js_is(path, "Path", "relayed"))
            working++;
        else if (failed == NULL)
            failed = path;
    }
    if (failed != NULL && (all || working == 0))
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "the overlay path to %s is \"%s\": check that the data path port "
                          "(4789/udp by default) is open between the two",
                          js_str(failed, "Hostname"), js_str(failed, "Path"));
    *reached = working;
    return 0;
}

static int rank(const json_t *node)
{
    struct sw_err ignored;

    if (js_bool(node, "ManagerStatus.Leader"))
        return 3;
    if (rollout_check_node(node, NULL, &ignored) < 0)
        return 0;
    return is_manager(node) ? 2 : 1;
}

const json_t *rollout_next(const json_t *nodes, const struct strv *pending)
{
    const json_t *next = NULL;

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);

        if (!strv_has(pending, js_str(node, "ID")))
            continue;
        if (next == NULL || rank(node) < rank(next) ||
            (rank(node) == rank(next) && natural_compare(hostname(node), hostname(next)) < 0))
            next = node;
    }
    return next;
}

int rollout_check_quorum(const json_t *nodes, const json_t *node, struct sw_err *err)
{
    const json_t *unreachable = NULL;
    size_t managers = 0;
    size_t reachable = 0;

    if (!is_reachable(node)) /* a worker, or a manager that the quorum already does without */
        return 0;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *other = json_array_get(nodes, i);

        managers += is_manager(other);
        reachable += is_reachable(other);
        if (is_manager(other) && !is_reachable(other))
            unreachable = other;
    }
    if (reachable - 1 > managers / 2)
        return 0;
    if (unreachable == NULL)
        return ROLLOUT_PAUSES;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "restarting this manager would lose the quorum, because only %zu of %zu "
                      "managers are reachable: repair or demote %s first",
                      reachable, managers, hostname(unreachable));
}
