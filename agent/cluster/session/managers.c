/* SPDX-License-Identifier: Apache-2.0
 * managers.c - the list of manager addresses that a session dials, and which of them is the
 * leader. */
#include <string.h>

#include "agent/cluster/session/session_priv.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define OWN_LEADER_MS 3000 /* enough for this node's manager to record its new address */

void session_keep_managers(struct session *s, const char *const *list, size_t n)
{
    struct sw_strs copy = { 0 };

    for (size_t i = 0; i < n; i++)
        sw_strs_add(&copy, list[i]);
    sw_strs_fini(&s->managers);
    s->managers = copy;
    s->leader = -1;
}

/* For this node's own manager, the local address is newer than the one that the cluster reports. */
const char *session_manager_address(const struct session *s, const Swarm__V1__ManagerPeer *m)
{
    const struct sw_identity *id = s->o.identity(s->o.arg);

    if (s->o.self != NULL && id != NULL && m->node_id.len == SW_ID_BYTES &&
        memcmp(m->node_id.data, id->cert.node_id.b, SW_ID_BYTES) == 0)
        return s->o.self(s->o.arg);
    return m->addr;
}

/* Only the leader's own list, which comes with the node's key, is certainly current. Another one may
 * lack this node's manager. If that becomes the only manager, nobody else would name it. */
static bool lacks_own_manager(const struct session *s, const Swarm__V1__SessionInfo *info,
                              const char *const *list, size_t n)
{
    const struct sw_identity *id = s->o.identity(s->o.arg);

    if (info->node_key != 0 || s->o.self == NULL || id == NULL || id->cert.role != SW_ROLE_MANAGER)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i], s->o.self(s->o.arg)) == 0)
            return false;
    }
    return true;
}

/* If a manager that refuses the session names this node as the leader, and the session still does not
 * come up, the leader may be a second machine with this identity. Only that one can refuse this one. */
static bool doubts_own_leadership(const struct session *s, const Swarm__V1__SessionInfo *info)
{
    return info->node_key == 0 && session_down_ms(s) >= OWN_LEADER_MS;
}

void session_learn_managers(struct session *s, const Swarm__V1__SessionInfo *info)
{
    const char *list[64];
    size_t n = 0;
    int leader = -1;

    for (size_t i = 0; i < info->n_managers && n < SW_ARRAY_LEN(list); i++) {
        const Swarm__V1__ManagerPeer *m = info->managers[i];
        const char *address = m->leader && m->addr[0] != '\0' && doubts_own_leadership(s, info)
                                  ? m->addr
                                  : session_manager_address(s, m);

        if (address[0] == '\0')
            continue;
        if (m->leader)
            leader = (int)n;
        list[n++] = address;
    }
    if (n > 0 && n < SW_ARRAY_LEN(list) && lacks_own_manager(s, info, list, n))
        list[n++] = s->o.self(s->o.arg);
    if (n == 0)
        return;
    session_keep_managers(s, list, n);
    s->leader = leader;
}

size_t session_managers(const struct session *s, const char *const **out)
{
    *out = (const char *const *)s->managers.v;
    return s->managers.n;
}

const char *session_leader_address(const struct session *s)
{
    return session_is_up(s) ? sw_rpc_conn_peer(s->conn)->address : NULL;
}
