/* SPDX-License-Identifier: Apache-2.0
 * commit.c - POST /commit: creates an image from a container's writable layer.
 *
 *   [pause, if it is running] -> open the layer -> stream it as a tar into the image store
 *   -> unpause -> reply when the image is on disk
 *
 * Source: moby daemon/commit.go, image/image.go (NewChildImage). */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/base/event/event.h"
#include "agent/container/commit.h"
#include "agent/sandbox/pause_hold.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/dockerfile/env_index.h"
#include "common/http/docker.h"

struct commit {
    struct http_request *req; /* NULL after the reply, or if the client has disconnected */
    const struct agent_api *n;
    char id[CONTAINER_ID_CHARS + 1];
    char upper[PATH_MAX];
    bool pausing, paused; /* by this commit */
    bool holds;           /* it shares the pause @hold_token, which something else began */
    uint64_t hold_token;
    struct commit *commit;
};

static void thaw(void *arg)
{
    struct commit *t = arg;
    struct container_ref c = { 0 };
    struct sw_err ignored;

    if ((t->paused || t->holds) && api_container_find(t->n, t->id, &c, &ignored) == 0 &&
        c.container != NULL &&
        (t->holds ? pause_hold_release(c.container, t->hold_token)
                  : container_pause(c.container, false, NULL, NULL, &ignored) == 0))
        ctr_emit_event(ctr_table_find(t->n->ctr_table, t->id), "unpause", NULL, 0);
    t->paused = t->holds = false;
}

/* Cancels whatever is still in progress. */
static void stop(struct commit *t)
{
    t->req = NULL;
    if (t->commit != NULL)
        commit_cancel(t->commit);
    t->commit = NULL;
    if (t->pausing)
        return; /* on_paused() calls this again */
    thaw(t);
    sw_free(t);
}

static void refuse(struct commit *t, const struct sw_err *err)
{
    struct http_request *req = t->req;

    stop(t);
    http_reply_err(req, err);
}

static void on_gone(struct http_request *req, void *arg)
{
    http_abort(req);
    stop(arg);
}

static void on_committed(void *arg, const char *image, const struct sw_err *err)
{
    struct commit *t = arg;
    const char *comment = http_query(t->req, "comment");
    const struct event_attribute more[] = { { "comment", comment != NULL ? comment : "" },
                                            { "imageID", image } };

    t->commit = NULL;
    if (err != NULL) {
        refuse(t, err);
        return;
    }
    api_container_event(t->n, t->id, "commit", more, SW_ARRAY_LEN(more));
    http_reply_json(t->req, 201, json_pack("{s:s}", "Id", image));
    sw_free(t);
}

static void pack(struct commit *t)
{
    struct sw_err err;

    if (commit_layer(t->commit, t->upper, &err) < 0)
        refuse(t, &err);
}

static void on_paused(int status, void *data)
{
    struct commit *t = data;

    t->pausing = false;
    t->paused = status == 0;
    if (t->req != NULL) /* if the container has exited meanwhile, its layer is still there */
        pack(t);
    else
        stop(t);
}

/* ---- the image configuration ---- */

/* Keeps the variables in @from that the client did not set. */
static void merge_env(json_t *own, const json_t *from)
{
    SW_CLEANUP(env_index_fini) struct env_index index = { 0 };
    json_t *v;
    size_t i;

    json_array_foreach(own, i, v)
    {
        if (json_is_string(v) && strchr(json_string_value(v), '=') != NULL)
            env_index_set(&index, json_string_value(v), i);
    }
    json_array_foreach(from, i, v)
    {
        if (json_is_string(v) && env_index_get(&index, json_string_value(v)) == ENV_INDEX_ABSENT)
            (void)json_array_append(own, v);
    }
}

static bool is_set(const json_t *v)
{
    return json_array_size(v) + json_object_size(v) + json_string_length(v) > 0;
}

/* The container's configuration, overridden by the one in the request. */
static json_t *config_of(const json_t *container, const json_t *overrides)
{
    static const char *const keys[] = { "Cmd",    "Entrypoint", "Env",         "ExposedPorts",
                                        "Labels", "OnBuild",    "Shell",       "StopSignal",
                                        "User",   "Volumes",    "Healthcheck", "WorkingDir" };
    json_t *out = json_object();

    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++) {
        json_t *from = json_object_get(container, keys[i]);
        json_t *own = json_object_get(overrides, keys[i]);

        if (!is_set(own)) {
            if (is_set(from))
                (void)json_object_set(out, keys[i], from);
            continue;
        }
        (void)json_object_set(out, keys[i], own);
        if (json_is_object(own) && json_is_object(from) && strcmp(keys[i], "Healthcheck") != 0)
            (void)json_object_update_missing(own, from);
        else if (strcmp(keys[i], "Env") == 0)
            merge_env(own, from);
    }
    return out;
}

static char *join_args(const json_t *list)
{
    struct sw_buf b = SW_BUF_INIT;
    const json_t *v;
    size_t i;

    json_array_foreach(list, i, v) sw_buf_printf(&b, i > 0 ? " %s" : "%s", json_string_value(v));
    return sw_allocated(sw_buf_steal(&b));
}

/* Starts the import. The image store then waits for the tar stream. */
static int begin_image(struct commit *t, const json_t *overrides, struct sw_err *err)
{
    const struct commit_events events = { thaw, on_committed, t };
    SW_CLEANUP(sw_free_ptr) char *created_by = NULL;
    struct image_import what = { .message = http_query(t->req, "comment"),
                                 .author = http_query(t->req, "author") };
    struct api_import_query query;
    json_auto_t *container = NULL;
    json_auto_t *config = NULL;
    char *text, *container_config;
    int r = api_import_query_read(&query, t->req, &what, err);

    if (r == 0)
        r = api_container_inspect(t->n, t->id, &container, err);
    if (r < 0)
        return r;
    config = config_of(json_object_get(container, "Config"), overrides);
    text = json_dumps(config, JSON_COMPACT);
    created_by = join_args(json_object_get(json_object_get(container, "Config"), "Cmd"));
    what.parent = json_string_value(json_object_get(container, "Image"));
    what.config = text;
    /* The environment is left out, so that --change can remove a password from the image. */
    (void)json_object_del(json_object_get(container, "Config"), "Env");
    container_config = json_dumps(json_object_get(container, "Config"), JSON_COMPACT);
    what.container = t->id;
    what.container_config = container_config;
    what.created_by = created_by;
    r = commit_start(&t->commit, t->n->loop, t->n->images, &what, &events, err);
    free(text); /* jansson's */
    free(container_config);
    return r;
}

/* ---- the request ---- */

static int begin(struct commit *t, struct container_ref *c, struct sw_err *err)
{
    const char *name = http_query(t->req, "container");
    json_auto_t *overrides = NULL;
    size_t len;

    /* The client sends "null" if it overrides nothing. */
    if ((strncmp(http_body(t->req, &len), "null", 4) != 0 &&
         http_body_json(t->req, true, &overrides, err) < 0) ||
        api_container_find(t->n, name != NULL ? name : "", c, err) < 0)
        return err->code;
    memcpy(t->id, c->id, sizeof(t->id));
    (void)snprintf(t->upper, sizeof(t->upper), "%s/upper", c->bundle);
    return begin_image(t, overrides, err);
}

static void on_commit(struct http_request *req, void *arg)
{
    struct commit *t = sw_calloc(1, sizeof(*t));
    struct container_ref c = { 0 };
    struct sw_err err;

    t->req = req;
    t->n = arg;
    if (begin(t, &c, &err) < 0) {
        refuse(t, &err);
        return;
    }
    http_on_close(req, on_gone, t);
    if (http_query_bool(req, "pause", true) && c.container != NULL) {
        if (container_is_paused(c.container)) /* perhaps by a volume export, which may end first */
            t->holds = pause_hold_take(c.container, &t->hold_token, &err) == 0;
        else
            t->pausing = container_pause(c.container, true, on_paused, t, &err) == 0;
    }
    if (t->pausing)
        ctr_emit_event(ctr_table_find(t->n->ctr_table, t->id), "pause", NULL, 0);
    else
        pack(t);
}

static const struct http_route routes[] = {
    { "POST", "/commit", on_commit, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_commit = { routes, SW_ARRAY_LEN(routes) };
