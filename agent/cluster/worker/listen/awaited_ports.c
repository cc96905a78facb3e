/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/listen/awaited_ports.h"

#include <string.h>

#include "agent/cluster/worker/translate.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/rules/route.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/task_status.h"

bool awaited_ports_include(const uint32_t *ports, size_t n, uint32_t port)
{
    for (size_t i = 0; i < n; i++) {
        if (ports[i] == port)
            return true;
    }
    return false;
}

/* @list is like "80,8000-8010/tcp,53/udp", or nullptr. */
static bool is_exposed(const char *list, uint32_t port)
{
    SW_CLEANUP(sw_free_ptr) char *copy = list != nullptr ? sw_strdup(list) : nullptr;
    char *rest = copy;

    for (char *protocol; (protocol = strsep(&rest, ",")) != nullptr;) {
        char *to = strsep(&protocol, "/");
        const char *from = strsep(&to, "-");
        uint64_t first, last;

        if ((protocol == nullptr || strcasecmp(protocol, "tcp") == 0) &&
            sw_uint_parse(from, UINT16_MAX, &first) == 0 &&
            sw_uint_parse(to != nullptr ? to : from, UINT16_MAX, &last) == 0 && first <= port &&
            port <= last)
            return true;
    }
    return false;
}

bool awaited_ports_is_stated(const Swarm__V1__AssignedTask *t, uint32_t port)
{
    struct sw_route route;
    struct sw_err ignored;

    for (size_t i = 0; i < t->n_ports; i++) {
        if (t->ports[i]->target == port &&
            t->ports[i]->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__TCP)
            return true;
    }
    for (size_t i = 0; i < t->n_service_labels; i++) {
        if (sw_route_is_label(t->service_labels[i]->key) &&
            sw_route_parse(t->service_labels[i]->value, &route, &ignored) == 0 &&
            route.port == port)
            return true;
    }
    return is_exposed(translate_label(t, SW_LABEL_EXPOSE), port);
}

static size_t list_awaited(const Swarm__V1__AssignedTask *t, const Swarm__V1__TaskStatus *s,
                           const uint32_t **out)
{
    const bool has_own =
        s != NULL && s->state == SWARM__V1__TASK_STATE__TASK_RUNNING && s->n_listening > 0;

    *out = has_own ? s->listening : t->awaited_ports;
    return has_own ? s->n_listening : t->n_awaited_ports;
}

uint32_t awaited_ports_missing_stated(const Swarm__V1__AssignedTask *t,
                                      const Swarm__V1__TaskStatus *s,
                                      const struct ctr_listening *found)
{
    const uint32_t *awaited;
    const size_t n = list_awaited(t, s, &awaited);

    for (size_t i = 0; i < n; i++) {
        if (!awaited_ports_include(found->ports, found->n, awaited[i]) &&
            awaited_ports_is_stated(t, awaited[i]))
            return awaited[i];
    }
    return 0;
}

uint32_t awaited_ports_missing(const Swarm__V1__AssignedTask *t, const Swarm__V1__TaskStatus *s,
                               const struct ctr_listening *found)
{
    const uint32_t *awaited;
    const size_t n = list_awaited(t, s, &awaited);
    size_t new_stated = 0, new_ephemeral = 0;

    for (size_t i = 0; i < found->n; i++) {
        if (awaited_ports_include(awaited, n, found->ports[i]))
            continue;
        if (awaited_ports_is_stated(t, found->ports[i]))
            new_stated++;
        else if (found->ports[i] >= CTR_EPHEMERAL_MIN)
            new_ephemeral++;
    }
    for (size_t i = 0; i < n; i++) {
        size_t *others =
            awaited[i] >= CTR_EPHEMERAL_MIN && new_ephemeral > 0 ? &new_ephemeral : &new_stated;

        if (awaited_ports_include(found->ports, found->n, awaited[i]))
            continue;
        if (*others == 0 || awaited_ports_is_stated(t, awaited[i]))
            return awaited[i];
        --*others;
    }
    return 0;
}

void awaited_ports_select(const Swarm__V1__AssignedTask *t, bool timed_out,
                          const struct ctr_listening *found, struct ctr_listening *out)
{
    out->n = 0;
    for (size_t i = 0; i < found->n && out->n < SW_TASK_LISTENING_MAX; i++) {
        const uint32_t port = found->ports[i];

        if (port < CTR_EPHEMERAL_MIN || !timed_out ||
            awaited_ports_include(t->awaited_ports, t->n_awaited_ports, port) ||
            awaited_ports_is_stated(t, port))
            out->ports[out->n++] = port;
    }
}
