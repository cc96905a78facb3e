/* SPDX-License-Identifier: Apache-2.0
 * swarm.c - joining and leaving are this node's; everything else of the swarm is the manager's. */
#include "agent/api/api_priv.h"
#include "agent/cluster/member/member.h"
#include "common/crypto/backup.h"

static const char *manager_socket(const struct agent_api *a, struct sw_err *err)
{
    struct member_facts f;

    member_facts(a->member, &f);
    if (f.manager_socket == NULL && f.locked)
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "%s", SW_LOCKED_TEXT);
    else if (f.duplicate)
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "%s", f.trouble);
    else if (f.manager_socket == NULL)
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "%s",
                         f.belongs ? AGENT_API_WORKER : AGENT_API_NO_SWARM);
    return f.manager_socket;
}

/* Asked while requests wait: it may have been demoted meanwhile. */
static bool manager_is_coming(void *arg, struct sw_err *err)
{
    const struct agent_api *a = arg;

    return manager_socket(a, err) != NULL && member_manager_is_expected(a->member, err);
}

bool api_manager(const struct agent_api *a, struct http_daemon *out, struct sw_err *err)
{
    *out = (struct http_daemon){ manager_socket(a, err), manager_is_coming, (void *)(uintptr_t)a };
    return out->socket_path != NULL;
}

bool api_has_manager(const struct agent_api *a)
{
    struct sw_err ignored;

    return manager_socket(a, &ignored) != NULL;
}

void api_proxy(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_err err = { 0 };
    struct http_proxy_options opt = { .json_stall_s = HTTP_STALL_S };

    if (api_manager(a, &opt.to, &err))
        http_proxy(req, a->loop, &opt);
    else
        http_reply_err(req, &err);
}

/* ---- membership ------------------------------------------------------------------------------ */

/* Return: the JSON body; NULL after replying with an error. */
static json_t *body_or_reply(struct http_request *req)
{
    struct sw_err err = { 0 };
    json_t *body = NULL;

    if (http_body_json(req, false, &body, &err) < 0)
        http_reply_err(req, &err);
    return body;
}

static void on_entered(void *arg, const char *node_id, const struct sw_err *err)
{
    if (err != NULL)
        http_reply_err(arg, err);
    else
        http_reply_json(arg, 200, json_string(node_id));
}

static void on_init(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    json_auto_t *body = body_or_reply(req);

    if (body != NULL)
        member_init(a->member, body, on_entered, req);
}

static void on_join(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    json_auto_t *body = body_or_reply(req);

    if (body != NULL)
        member_join(a->member, body, on_entered, req);
}

static void on_restore(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct member_backup b = { .key = http_header(req, SW_BACKUP_KEY_HEADER),
                               .backup_id = http_query(req, "backupID"),
                               .advertise_addr = http_query(req, "advertiseAddr"),
                               .listen_addr = http_query(req, "listenAddr"),
                               .data_path_addr = http_query(req, "dataPathAddr") };

    b.file = http_body(req, &b.len);
    member_restore(a->member, &b, on_entered, req);
}

static void on_unlocked(void *arg, const char *node_id, const struct sw_err *err)
{
    (void)node_id;
    api_reply_ok(arg, err);
}

static void on_unlock(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    json_auto_t *body = body_or_reply(req);

    if (body != NULL)
        member_unlock(a->member, docker_json_str(body, "UnlockKey"), on_unlocked, req);
}

static void on_left(void *arg, const char *warning, const struct sw_err *err)
{
    if (err != NULL)
        http_reply_error(arg, 503, "%s", err->msg);
    else if (warning != NULL)
        http_reply_json(arg, 200, json_pack("{s:[s]}", "Warnings", warning));
    else
        http_reply_empty(arg, 200);
}

static void on_leave(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;

    member_leave(a->member, http_query_bool(req, "force", false), on_left, req);
}

static void on_new_identity(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_err err;

    api_reply_ok(req, member_renew_machine(a->member, &err) < 0 ? &err : nullptr);
}

static const struct http_route routes[] = {
    { "POST", "/swarm/init", on_init, HTTP_BODY_WHOLE, 0 },
    { "POST", "/swarm/join", on_join, HTTP_BODY_WHOLE, 0 },
    { "POST", "/swarm/leave", on_leave, HTTP_BODY_WHOLE, 0 },
    { "POST", "/swarm/new-identity", on_new_identity, HTTP_BODY_WHOLE, 0 },
    { "POST", "/swarm/unlock", on_unlock, HTTP_BODY_WHOLE, 0 },
    { "POST", "/swarm/restore", on_restore, HTTP_BODY_WHOLE, SW_BACKUP_MAX_BYTES },
    { "GET", "/swarm/backup", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/swarm", api_proxy, HTTP_BODY_STREAM, 0 },
    { "POST", "/swarm/update", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/swarm/unlockkey", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/nodes", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/nodes/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/services/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/stacks", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/stacks/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/tasks", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/tasks/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "POST", "/watch", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/https", api_proxy, HTTP_BODY_STREAM, 0 },
    { "POST", "/https/enable", api_proxy, HTTP_BODY_STREAM, 0 },
    { "POST", "/https/disable", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/routes", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/problems", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/alerts", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/alerts/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/certificates", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/certificates/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/replicated-volumes", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/replicated-volumes/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/addresses", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/addresses/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/restore", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/restore/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/status", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/secrets", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/secrets/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
    { "GET", "/configs", api_proxy, HTTP_BODY_STREAM, 0 },
    { "*", "/configs/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
};
const struct api_table api_swarm = { routes, SW_ARRAY_LEN(routes) };
