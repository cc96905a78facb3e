/* SPDX-License-Identifier: Apache-2.0
 * plugins.c - the /plugins routes of Engine API 1.51, and GET /plugins/{name}/logs, which Docker
 * does not have. */
#include "agent/api/api_priv.h"
#include "agent/storage/plugin/config.h"
#include "agent/storage/plugin/managed.h"
#include "common/base/alloc.h"

#define ENABLE_TIMEOUT_S     30
#define ENABLE_TIMEOUT_MAX_S 3600

/* ---- reading ---- */

static void on_list(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "capability", "enabled", NULL };
    const struct agent_api *a = arg;
    SW_CLEANUP(docker_filters_free_ptr) struct docker_filters *filters = NULL;
    json_t *list;
    struct sw_err err;
    bool enabled = false;

    if (docker_filters_of(&filters, req, allowed, &err) < 0 ||
        docker_filters_bool(filters, "enabled", false, &enabled, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    list = docker_filters_part(filters, "capability", "volumedriver")
               ? managed_list(a->managed_plugins)
               : json_array();
    for (size_t i = json_array_size(list); api_has_filter(filters, "enabled") && i-- > 0;)
        if (docker_json_bool(json_array_get(list, i), "Enabled", false) != enabled)
            (void)json_array_remove(list, i);
    http_reply_json(req, 200, list);
}

/* Return: NULL if the request has been answered with an error. */
static struct managed_plugin *find_plugin(struct http_request *req, const struct agent_api *a)
{
    struct managed_plugin *p = NULL;
    struct sw_err err;

    if (managed_find(a->managed_plugins, http_arg(req, "name"), &p, &err) < 0)
        http_reply_err(req, &err);
    return p;
}

static void on_inspect(struct http_request *req, void *arg)
{
    const struct managed_plugin *p = find_plugin(req, arg);

    if (p != NULL)
        http_reply_json(req, 200, managed_inspect(p));
}

static void on_logs(struct http_request *req, void *arg)
{
    const struct managed_plugin *p = find_plugin(req, arg);
    SW_CLEANUP(sw_free_ptr) char *bundle = p != NULL ? managed_bundle(p) : NULL;

    if (bundle != NULL)
        api_stream_log(req, arg, bundle, false, NULL);
}

/* ---- a request that waits for an operation ---- */

struct call {
    struct http_request *req;
    struct managed_op *op;
    int status;     /* of a successful response without a body */
    bool streaming; /* the response has begun */
    struct sw_err err;
};

static void on_lines(void *arg, const char *text, size_t len)
{
    struct call *c = arg;

    if (!c->streaming) {
        /* The Go client sets and enables the plugin under this name. */
        http_set_header(c->req, "Docker-Plugin-Name", managed_op_name(c->op));
        http_stream_start(c->req, 200, "application/json");
    }
    c->streaming = true;
    (void)http_stream_write(c->req, text, len);
}

static void on_drain(void *arg)
{
    const struct call *c = arg;

    http_body_resume(c->req);
}

static void on_done(void *arg, json_t *result, const struct sw_err *err)
{
    struct call *c = arg;

    if (c->streaming && err != NULL)
        (void)http_stream_json(c->req, json_pack("{s:{s:s}, s:s}", "errorDetail", "message",
                                                 err->msg, "error", err->msg));
    if (c->streaming)
        http_stream_end(c->req);
    else if (err != NULL)
        http_reply_err(c->req, err);
    else if (result != NULL)
        http_reply_json(c->req, 200, json_incref(result));
    else
        http_reply_empty(c->req, c->status);
    sw_free(c);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct call *c = arg;

    managed_op_cancel(c->op);
    sw_free(c);
    http_abort(req);
}

static struct call *call_new(struct http_request *req, const struct agent_api *a, int status)
{
    static const struct managed_op_cb cb = { on_lines, on_drain, on_done };
    struct call *c = sw_calloc(1, sizeof(*c));

    c->req = req;
    c->status = status;
    c->op = managed_op_new(a->managed_plugins, &cb, c);
    return c;
}

/* @r is the result of starting the operation. If it is negative, @c is answered and freed. */
static void call_wait(struct call *c, int r)
{
    if (r < 0) {
        managed_op_cancel(c->op);
        on_done(c, NULL, &c->err);
    } else {
        http_on_close(c->req, on_client_gone, c);
    }
}

static const char *query_text(const struct http_request *req, const char *name)
{
    const char *value = http_query(req, name);

    return value != NULL ? value : "";
}

/* For an empty list, Go sends null and docker-py may send nothing. */
static int read_list(const struct http_request *req, json_t **out, struct sw_err *err)
{
    size_t len = 0;
    const char *body = http_body(req, &len);

    *out = len > 0 ? json_loadb(body, len, JSON_DECODE_ANY, NULL) : json_null();
    if (!json_is_array(*out) && !json_is_null(*out))
        return sw_err_set(err, SW_E_INVALID, "the body must be a JSON array");
    return 0;
}

/* ---- operations ---- */

static struct managed_source source_of(const struct http_request *req, const json_t *granted)
{
    return (struct managed_source){ query_text(req, "remote"), http_header(req, DOCKER_AUTH_HEADER),
                                    granted };
}

static void on_privileges(struct http_request *req, void *arg)
{
    const struct managed_source from = source_of(req, NULL);
    struct call *c = call_new(req, arg, 200);

    call_wait(c, managed_privileges(c->op, &from, &c->err));
}

static void on_pull(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 200);
    json_auto_t *granted = NULL;
    const int r = read_list(req, &granted, &c->err);
    const struct managed_source from = source_of(req, granted);

    call_wait(c, r < 0 ? r : managed_install(c->op, query_text(req, "name"), &from, &c->err));
}

static void on_upgrade(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 200);
    json_auto_t *granted = NULL;
    const int r = read_list(req, &granted, &c->err);
    const struct managed_source from = source_of(req, granted);

    call_wait(c, r < 0 ? r : managed_upgrade(c->op, http_arg(req, "name"), &from, &c->err));
}

static void on_push(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 200);

    call_wait(c, managed_push(c->op, http_arg(req, "name"), http_header(req, DOCKER_AUTH_HEADER),
                              &c->err));
}

static void on_archive(struct http_request *req, const void *data, size_t len, void *arg)
{
    const struct call *c = arg;
    struct image_op *input = managed_op_input(c->op);

    if (input != NULL && len == 0)
        image_input_end(input);
    else if (input != NULL && image_input(input, data, len) > IMAGE_INPUT_HIGH)
        http_body_pause(req);
}

static void on_create(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 204);
    const int r = managed_create(c->op, query_text(req, "name"), &c->err);

    if (r == 0 && http_body_length(req) == 0)
        image_input_end(managed_op_input(c->op));
    else if (r == 0)
        http_on_body(req, on_archive, c);
    call_wait(c, r);
}

static void on_set(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 204);
    json_auto_t *list = NULL;
    const int r = read_list(req, &list, &c->err);

    call_wait(c, r < 0 ? r : managed_set(c->op, http_arg(req, "name"), list, &c->err));
}

static void on_enable(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 200);
    int64_t seconds = 0;
    int r = http_query_int(req, "timeout", 0, &seconds, &c->err);

    if (r == 0 && seconds < 0)
        r = sw_err_set(&c->err, SW_E_INVALID, "negative timeout %lld is invalid",
                       (long long)seconds);
    seconds = seconds == 0 ? ENABLE_TIMEOUT_S : SW_MIN(seconds, (int64_t)ENABLE_TIMEOUT_MAX_S);
    call_wait(c, r < 0 ? r : managed_enable(c->op, http_arg(req, "name"), seconds * 1000, &c->err));
}

static void on_disable(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 200);

    call_wait(c, managed_disable(c->op, http_arg(req, "name"), http_query_bool(req, "force", false),
                                 &c->err));
}

static void on_remove(struct http_request *req, void *arg)
{
    struct call *c = call_new(req, arg, 200);

    call_wait(c, managed_remove(c->op, http_arg(req, "name"), http_query_bool(req, "force", false),
                                &c->err));
}

static const struct http_route routes[] = {
    { "GET", "/plugins", on_list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/plugins/privileges", on_privileges, HTTP_BODY_WHOLE, 0 },
    { "GET", "/plugins/{name:.*}/json", on_inspect, HTTP_BODY_WHOLE, 0 },
    { "GET", "/plugins/{name:.*}/logs", on_logs, HTTP_BODY_WHOLE, 0 },
    { "POST", "/plugins/pull", on_pull, HTTP_BODY_WHOLE, PLUGIN_CONFIG_MAX_BYTES },
    { "POST", "/plugins/create", on_create, HTTP_BODY_STREAM, 0 },
    { "POST", "/plugins/{name:.*}/upgrade", on_upgrade, HTTP_BODY_WHOLE, PLUGIN_CONFIG_MAX_BYTES },
    { "POST", "/plugins/{name:.*}/push", on_push, HTTP_BODY_WHOLE, 0 },
    { "POST", "/plugins/{name:.*}/set", on_set, HTTP_BODY_WHOLE, PLUGIN_CONFIG_MAX_BYTES },
    { "POST", "/plugins/{name:.*}/enable", on_enable, HTTP_BODY_WHOLE, 0 },
    { "POST", "/plugins/{name:.*}/disable", on_disable, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/plugins/{name:.*}", on_remove, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_plugins = { routes, SW_ARRAY_LEN(routes) };
