/* SPDX-License-Identifier: Apache-2.0
 * node.c - the way to this node's manager, and orders for its membership. */
#include "agent/api/node.h"

#include "agent/api/node_priv.h"
#include "agent/container/ctr.h"
#include "agent/member/member.h"
#include "common/crypto/backup.h"
#include "common/json/member.h"

static const char *manager_socket(void *arg, struct sw_err *err)
{
    const struct agent_api_node *n = arg;
    struct member_facts f;

    member_facts(n->member, &f);
    if (f.manager_socket == NULL && f.locked)
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "%s", SW_LOCKED_TEXT);
    else if (f.manager_socket == NULL)
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "%s",
                         f.belongs ? AGENT_API_WORKER : AGENT_API_NO_SWARM);
    return f.manager_socket;
}

/* Asked while requests wait: it may have been demoted meanwhile. */
static bool manager_is_coming(void *arg, struct sw_err *err)
{
    const struct agent_api_node *n = arg;

    return manager_socket(arg, err) != NULL && member_manager_is_expected(n->member, err);
}

/* ---- orders; @arg of their answers: the request ---- */

static void on_entered(void *arg, const char *node_id, const struct sw_err *err)
{
    if (err != NULL)
        http_reply_err(arg, err);
    else
        http_reply_json(arg, 200, json_string(node_id));
}

static void swarm_init(struct http_request *req, const json_t *body, void *arg)
{
    member_init(((const struct agent_api_node *)arg)->member, body, on_entered, req);
}

static void swarm_join(struct http_request *req, const json_t *body, void *arg)
{
    member_join(((const struct agent_api_node *)arg)->member, body, on_entered, req);
}

static void swarm_restore(struct http_request *req, void *arg)
{
    struct member_backup b = { .key = http_header(req, SW_BACKUP_KEY_HEADER),
                               .advertise_addr = http_query(req, "advertiseAddr"),
                               .listen_addr = http_query(req, "listenAddr"),
                               .data_path_addr = http_query(req, "dataPathAddr") };

    b.file = http_body(req, &b.len);
    member_restore(((const struct agent_api_node *)arg)->member, &b, on_entered, req);
}

static void on_left(void *arg, const char *node_id, const struct sw_err *err)
{
    (void)node_id;
    if (err != NULL)
        http_reply_error(arg, 503, "%s", err->msg);
    else
        http_reply_empty(arg, 200);
}

static void swarm_leave(struct http_request *req, bool force, void *arg)
{
    member_leave(((const struct agent_api_node *)arg)->member, force, on_left, req);
}

static void on_unlocked(void *arg, const char *node_id, const struct sw_err *err)
{
    (void)node_id;
    if (err != NULL)
        http_reply_err(arg, err);
    else
        http_reply_empty(arg, 200);
}

static void swarm_unlock(struct http_request *req, const json_t *body, void *arg)
{
    member_unlock(((const struct agent_api_node *)arg)->member, docker_json_str(body, "UnlockKey"),
                  on_unlocked, req);
}

static int container_find(const char *name, struct node_found *out, void *arg, struct sw_err *err)
{
    return node_container_find(arg, name, out, err);
}

static void container_event(const char *id, const char *action, const struct event_attribute *more,
                            size_t n_more, void *arg)
{
    const struct agent_api_node *n = arg;
    const struct ctr *b = ctr_table_find(n->ctr_table, id);

    if (b != NULL)
        ctr_emit_event(b, action, more, n_more);
}

static void container_privileged(const char *id, void *arg)
{
    const struct agent_api_node *n = arg;

    ctr_allow_routing(ctr_table_find(n->ctr_table, id));
}

const struct agent_api_ops agent_api_node_ops = {
    .swarm_state = node_swarm_state,
    .info = node_info,
    .manager_socket = manager_socket,
    .manager_is_coming = manager_is_coming,
    .swarm_init = swarm_init,
    .swarm_join = swarm_join,
    .swarm_leave = swarm_leave,
    .swarm_unlock = swarm_unlock,
    .swarm_restore = swarm_restore,
    .build_cache = node_build_cache,
    .containers = node_containers,
    .container_inspect = node_container_inspect,
    .container_find = container_find,
    .container_event = container_event,
    .container_privileged = container_privileged,
    .container_logs = node_container_logs,
    .container_stats = node_container_stats,
    .container_attach = node_container_attach,
    .container_archive = node_container_archive,
    .container_export = node_container_export,
    .container_changes = node_container_changes,
    .networks = node_networks,
    .network_members = node_network_members,
    .distribution = node_distribution,
    .image_digest = node_image_digest,
    .image_given = node_image_given,
};
