/* SPDX-License-Identifier: Apache-2.0
 * lifecycle.c - create, start, stop, restart, kill, wait, pause, rename, update and remove for
 * standalone containers.
 *
 * The container of a task is controlled by the managers. Clients can signal, pause, wait for, stop
 * and remove it, but not start, restart, rename or update it. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/create/label_mistakes.h"
#include "agent/api/create/priv.h"
#include "agent/api/create/remote_volumes.h"
#include "agent/base/event/event.h"
#include "agent/container/spec/spec.h"
#include "agent/container/standalone.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/object_name.h"
#include "common/json/member.h"
#include "common/rules/signal_name.h"
#include "proto/pb.h"

struct standalone *api_standalone_find(const struct agent_api *n, const char *name,
                                       struct sw_err *err)
{
    struct container_ref c;

    if (api_container_find(n, name, &c, err) < 0)
        return NULL;
    if (c.standalone)
        return standalone_find(n->standalone_table, c.id);
    (void)sw_err_set(err, SW_E_CONFLICT,
                     "container %s belongs to a service: update or remove the service instead",
                     name);
    return NULL;
}

/* Finds the standalone container that the request names. Return: NULL after replying with an
 * error. */
static struct standalone *find(struct http_request *req, const struct agent_api *n)
{
    struct sw_err err;
    struct standalone *p = api_standalone_find(n, http_arg(req, "id"), &err);

    if (p == NULL)
        http_reply_err(req, &err);
    return p;
}

static void submit(struct http_request *req, struct standalone *p, struct standalone_request *o)
{
    o->arg = req;
    if (o->done == NULL)
        o->done = api_reply_no_content;
    standalone_request(p, o);
}

/* Stops or removes the container of either kind that the request names. */
static void submit_to_owner(struct http_request *req, const struct agent_api *n,
                            struct standalone_request *o)
{
    const struct worker_request for_task = { .remove = o->what == STANDALONE_REMOVE,
                                             .signo = o->signo,
                                             .grace_ms = o->grace_ms,
                                             .force = o->force,
                                             .volumes = o->volumes,
                                             .done = api_reply_no_content,
                                             .arg = req };
    struct container_ref c;
    struct sw_err err;
    int r = api_container_find(n, http_arg(req, "id"), &c, &err);

    if (r == 0 && c.standalone)
        submit(req, standalone_find(n->standalone_table, c.id), o);
    else if (r < 0 || worker_request(n->worker, c.id, &for_task, &err) < 0)
        http_reply_err(req, &err);
}

/* ---- create ---------------------------------------------------------------------------------- */

struct creation {
    const struct agent_api *api;
    struct http_request *req;
    json_t *warnings;
    char image[256];                    /* the image's name if this node lacks it, otherwise "" */
    Swarm__V1__ContainerConfig *config; /* until the container is being created */
    struct remote_volumes volumes;
};

static void creation_free(struct creation *c)
{
    json_decref(c->warnings);
    pb_free(c->config);
    sw_free(c);
}

static void on_created(void *arg, const char *id, const struct sw_err *err)
{
    struct creation *c = arg;
    struct container_ref created;
    struct sw_err ignored;

    if (err == NULL && api_container_find(c->api, id, &created, &ignored) == 0)
        http_set_object_name(c->req, created.name + 1); /* it may have been generated */
    if (err == NULL)
        http_reply_json(c->req, 201, json_pack("{s:s,s:O}", "Id", id, "Warnings", c->warnings));
    else if (c->image[0] != '\0' && err->code == SW_E_NOT_FOUND)
        http_reply_error(c->req, 404, "No such image: %s", c->image);
    else
        http_reply_err(c->req, err);
    creation_free(c);
}

static int decode(const struct agent_api *n, json_t *body, const struct image_config *image,
                  const struct creation *c, Swarm__V1__ContainerConfig **out, struct sw_err *err)
{
    json_t *host;
    int r;

    create_default_modes(body, n->host, http_api_version(c->req));
    host = docker_json_get(body, "HostConfig");
    r = create_resolve_references(n, host, err);
    if (r == 0)
        r = create_host_support(host, n->host, c->warnings, err);
    if (r == 0)
        r = create_decode(out, body, image, err);
    if (r == 0)
        r = create_mount_options((*out)->container, n->images, http_api_version(c->req), err);
    if (r == 0)
        r = create_device_requests((*out)->options, host, &n->cdi_dirs, c->warnings, err);
    if (r == 0)
        create_hostname(n, *out);
    for (size_t i = 0; r == 0 && i < (*out)->n_networks; i++)
        r = create_check_endpoint(n, (*out)->networks[i], err);
    return r == 0 ? create_volumes_from(n, host, (*out)->container, err) : r;
}

static void on_volumes_checked(void *arg, const struct sw_err *refusal)
{
    struct creation *c = arg;
    struct sw_err err;

    http_on_close(c->req, NULL, NULL);
    if (refusal == NULL &&
        standalone_create(c->api->standalone_table, sw_steal(c->config), on_created, c, &err) == 0)
        return;
    http_reply_err(c->req, refusal != NULL ? refusal : &err);
    creation_free(c);
}

static void on_creator_left(struct http_request *req, void *arg)
{
    struct creation *c = arg;

    remote_volumes_cancel(&c->volumes);
    creation_free(c);
    http_abort(req);
}

static int create(struct http_request *req, const struct agent_api *n, json_t *body,
                  struct sw_err *err)
{
    const char *name = http_query(req, "name");
    struct creation *c = sw_calloc(1, sizeof(*c));
    struct image_config *image = NULL;
    bool answered;
    int r;

    c->api = n;
    c->req = req;
    c->warnings = json_array();
    if (image_resolve(n->images, docker_json_text(body, "Image"), &image, err) < 0)
        (void)snprintf(c->image, sizeof(c->image), "%s", docker_json_text(body, "Image"));
    answered = create_refuse_labels(req, body, SW_ON_CONTAINER, image);
    r = answered ? 0 : decode(n, body, image, c, &c->config, err);
    image_config_free(image);
    if (answered || r < 0) {
        creation_free(c);
        return r;
    }
    if (name != NULL)
        pb_set_string(&c->config->name, name[0] == '/' ? name + 1 : name);
    c->volumes = (struct remote_volumes){ n, c->warnings, on_volumes_checked, c, NULL };
    if (remote_volumes_start(&c->volumes, c->config->container))
        http_on_close(req, on_creator_left, c);
    else
        on_volumes_checked(c, NULL);
    return 0;
}

/* An image for another @platform ("linux/arm64") is reported as not found, so that the client pulls
 * the right one. */
static int check_platform(const struct agent_api *n, const char *platform, const char *name,
                          struct sw_err *err)
{
    const struct image *img = NULL;
    char actual[80];
    size_t len;

    if (platform == NULL || platform[0] == '\0' || image_find(n->images, name, &img, err) < 0)
        return 0; /* a missing image is reported later */
    (void)snprintf(actual, sizeof(actual), "linux/%s", img->architecture);
    len = strlen(actual);
    return platform[5] == '\0' || (strncmp(platform, actual, len) == 0 &&
                                   (platform[len] == '\0' || platform[len] == '/'))
               ? 0
               : sw_err_set(err, SW_E_NOT_FOUND,
                            "image with reference %s was found but does not match the specified "
                            "platform: wanted %s, actual: %s",
                            name, platform, actual);
}

static void on_create(struct http_request *req, void *arg)
{
    const struct agent_api *n = arg;
    const char *platform = http_query(req, "platform");
    json_auto_t *body = NULL;
    struct sw_err err;
    int r = 0;

    if (platform != NULL && platform[0] != '\0' && strncmp(platform, "linux", 5) != 0)
        r = sw_err_set(&err, SW_E_UNSUPPORTED, "platform is not supported by swarmd: %s", platform);
    if (r == 0)
        r = http_body_json(req, false, &body, &err);
    if (r == 0)
        r = check_platform(n, platform, docker_json_text(body, "Image"), &err);
    if (r == 0)
        r = create(req, n, body, &err);
    if (r < 0)
        http_reply_err(req, &err);
}

/* ---- start, stop ----------------------------------------------------------------------------- */

/* The client derives its exit code from the message: 127 for "not found", 126 for "permission
 * denied". */
static void on_started(void *arg, const struct sw_err *err)
{
    if (err != NULL && err->code == -ENOEXEC)
        http_reply_error(arg, 400, "unable to start container process: %s", err->msg);
    else
        api_reply_no_content(arg, err);
}

/* dockerd answers 500 whatever the cause, even for a missing network. */
static void on_restarted(void *arg, const struct sw_err *err)
{
    if (err != NULL)
        http_reply_error(arg, 500, "Cannot restart container %s: %s", http_arg(arg, "id"),
                         err->msg);
    else
        api_reply_no_content(arg, err);
}

static void on_start(struct http_request *req, void *arg)
{
    struct standalone_request o = { .what = STANDALONE_START, .done = on_started };
    struct standalone *p;
    size_t len;

    (void)http_body(req, &len);
    if (len > 2 && http_api_version(req) >= 124) { /* "{}" is treated as an empty body */
        http_reply_error(req, 400,
                         "starting container with non-empty request body was deprecated since API "
                         "v1.22 and removed in v1.24");
        return;
    }
    if (http_query(req, "checkpoint") != NULL && http_query(req, "checkpoint")[0] != '\0') {
        http_reply_error(req, 501, "checkpoint is not supported by swarmd");
        return;
    }
    p = find(req, arg);
    if (p != NULL)
        submit(req, p, &o);
}

/* Parses the query parameters "t" and "signal" of stop and restart. */
static int read_stop(const struct http_request *req, struct standalone_request *o,
                     struct sw_err *err)
{
    const char *signal = http_query(req, "signal");
    int64_t s;
    int r = http_query_int(req, "t", INT64_MIN, &s, err);

    if (r < 0)
        return r;
    o->grace_ms = s == INT64_MIN ? -1
                                 : (s < 0 ? STANDALONE_FOREVER_MS
                                          : SW_MIN(s, STANDALONE_FOREVER_MS / 1000) * 1000);
    if (signal == NULL || signal[0] == '\0')
        return 0;
    o->signo = sw_signal(signal);
    return o->signo != 0 ? 0 : sw_err_set(err, SW_E_INVALID, "Invalid signal: %s", signal);
}

static void on_stop(struct http_request *req, void *arg)
{
    struct standalone_request o = { .what = STANDALONE_STOP };
    struct sw_err err;

    if (read_stop(req, &o, &err) < 0)
        http_reply_err(req, &err);
    else
        submit_to_owner(req, arg, &o);
}

static void on_restart(struct http_request *req, void *arg)
{
    struct standalone_request o = { .what = STANDALONE_RESTART, .done = on_restarted };
    struct standalone *p;
    struct sw_err err;

    if (read_stop(req, &o, &err) < 0)
        http_reply_err(req, &err);
    else if ((p = find(req, arg)) != NULL)
        submit(req, p, &o);
}

/* The stop signal and SIGKILL are meant to end the container, so they suspend its restart policy and
 * unpause it. Other signals, such as one that reloads a configuration, do neither. */
static int send_signal(const struct agent_api *n, const struct container_ref *c, int signo,
                       struct sw_err *err)
{
    struct ctr *ctr = ctr_table_find(n->ctr_table, c->id);
    bool stops = signo == SIGKILL || signo == ctr_stop_signal(ctr);
    struct sw_err ignored;

    if (stops && c->standalone)
        ctr_disable_restart(ctr);
    if (c->container == NULL) /* it is between two runs */
        return 0;
    if (container_signal(c->container, signo, err) < 0)
        return err->code;
    ctr_emit_kill(ctr, signo);
    if (stops && container_is_paused(c->container) &&
        container_pause(c->container, false, NULL, NULL, &ignored) == 0)
        ctr_emit_event(ctr, "unpause", NULL, 0);
    return 0;
}

static void on_kill(struct http_request *req, void *arg)
{
    const struct agent_api *n = arg;
    const char *name = http_arg(req, "id");
    const char *text = http_query(req, "signal");
    int signo = text != NULL && text[0] != '\0' ? sw_signal(text) : SIGKILL;
    struct standalone *p = NULL;
    struct container_ref c;
    struct sw_err err;
    int r = api_container_find(n, name, &c, &err);

    if (r < 0)
        (void)sw_err_wrap(&err, "Cannot kill container: %s", name);
    if (signo == 0) /* takes precedence, as in Docker */
        r = sw_err_set(&err, SW_E_INVALID, "Invalid signal: %s", text);
    if (r == 0 && c.standalone)
        p = standalone_find(n->standalone_table, c.id);
    if (r == 0 && c.container == NULL && (p == NULL || !standalone_is_running(p)))
        r = sw_err_set(&err, SW_E_CONFLICT,
                       "Cannot kill container: %s: Container %s is not running", name, c.id);
    if (r == 0 && p != NULL && signo == SIGKILL) {
        /* The reply waits for the exit, because clients send docker rm right after docker kill. */
        submit(req, p, &(struct standalone_request){ .what = STANDALONE_STOP });
        return;
    }
    if (r == 0)
        r = send_signal(n, &c, signo, &err);
    api_reply_no_content(req, r < 0 ? &err : NULL);
}

/* ---- wait ------------------------------------------------------------------------------------ */

struct waiting {
    struct ctr_wait wait;
    struct http_request *req;
};

static void reply_exit_code(struct http_request *req, int code)
{
    (void)http_stream_json(req, json_pack("{s:i}", "StatusCode", code));
    http_stream_end(req);
}

static void on_wait_done(struct ctr_wait *w, int code)
{
    struct waiting *v = sw_container_of(w, struct waiting, wait);

    if (code < 0)
        http_abort(v->req);
    else
        reply_exit_code(v->req, code);
    sw_free(v);
}

static void on_waiter_gone(struct http_request *req, void *arg)
{
    struct waiting *v = arg;

    ctr_wait_end(&v->wait);
    http_abort(req);
    sw_free(v);
}

/* Returns the last exit code, or the code of a failed start. */
static int exit_code_of(const struct agent_api *n, const struct container_ref *c)
{
    struct ctr_info i;

    if (c->standalone)
        return standalone_exit_code(standalone_find(n->standalone_table, c->id));
    ctr_get_info(ctr_table_find(n->ctr_table, c->id), &i);
    return i.exit->code;
}

static void on_wait(struct http_request *req, void *arg)
{
    static const char *const conditions[] = { "not-running", "next-exit", "removed" };
    const struct agent_api *n = arg;
    const char *text = http_query(req, "condition");
    struct waiting *v;
    struct container_ref c;
    struct sw_err err;
    unsigned until = 0;

    while (text != NULL && text[0] != '\0' && until < SW_ARRAY_LEN(conditions) &&
           strcmp(text, conditions[until]) != 0)
        until++;
    if (until == SW_ARRAY_LEN(conditions)) {
        http_reply_error(req, 400, "invalid condition: \"%s\"", text);
        return;
    }
    if (api_container_find(n, http_arg(req, "id"), &c, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    v = sw_calloc(1, sizeof(*v));
    v->req = req;
    v->wait.until = (enum ctr_until)until;
    v->wait.done = on_wait_done;
    /* clients start the container once they see the headers */
    http_stream_start(req, 200, "application/json");
    if (!ctr_wait(ctr_table_find(n->ctr_table, c.id), &v->wait)) {
        sw_free(v);
        reply_exit_code(req, exit_code_of(n, &c));
        return;
    }
    http_on_close(req, on_waiter_gone, v);
}

/* ---- pause ----------------------------------------------------------------------------------- */

struct freezing {
    struct http_request *req;
    const struct ctr_table *ctr_table;
    char id[CONTAINER_ID_CHARS + 1];
    bool pause;
};

static void on_frozen(int status, void *data)
{
    struct freezing *f = data;
    const struct ctr *b = ctr_table_find(f->ctr_table, f->id);

    if (status == -ESRCH) { /* it ended, or is being stopped */
        http_reply_error(f->req, 409, "Container %s is not running", f->id);
    } else if (status < 0) {
        http_reply_error(f->req, 500, "cannot change the container's freezer state: %s",
                         strerror(-status));
    } else {
        if (b != NULL)
            ctr_emit_event(b, f->pause ? "pause" : "unpause", NULL, 0);
        http_reply_empty(f->req, 204);
    }
    sw_free(f);
}

static void freeze(struct http_request *req, const struct agent_api *n, bool pause)
{
    struct freezing *f = sw_calloc(1, sizeof(*f));
    struct container_ref c;
    struct sw_err err;
    int r = api_container_find(n, http_arg(req, "id"), &c, &err);

    if (r == 0 && c.container == NULL && pause)
        r = sw_err_set(&err, SW_E_CONFLICT, "Container %s is not running", c.id);
    if (r == 0 && (c.container == NULL || container_is_paused(c.container) == pause))
        r = sw_err_set(&err, pause ? SW_E_CONFLICT : SW_E_SEQUENCE, "Container %s is %s paused",
                       c.id, pause ? "already" : "not");
    if (r == 0) {
        *f = (struct freezing){ .req = req, .ctr_table = n->ctr_table, .pause = pause };
        memcpy(f->id, c.id, sizeof(f->id));
        r = container_pause(c.container, pause, on_frozen, f, &err);
    }
    if (r < 0) {
        sw_free(f);
        http_reply_err(req, &err);
    }
}

static void on_pause(struct http_request *req, void *arg)
{
    freeze(req, arg, true);
}

static void on_unpause(struct http_request *req, void *arg)
{
    freeze(req, arg, false);
}

/* ---- rename, update ---- */

static Swarm__V1__ContainerConfig *copy_of(const struct standalone *p)
{
    struct ctr_info i;

    ctr_get_info(standalone_ctr(p), &i);
    return pb_clone(i.spec);
}

static void on_rename(struct http_request *req, void *arg)
{
    char was[300];
    const char *name = http_query(req, "name");
    struct standalone *p = find(req, arg);
    Swarm__V1__ContainerConfig *s;
    struct sw_err err;
    int r = 0;

    if (p == NULL)
        return;
    if (name == NULL || name[0] == '\0' || (name[0] == '/' && name[1] == '\0')) {
        http_reply_error(req, 400, "Neither old nor new names may be empty");
        return;
    }
    name += name[0] == '/';
    s = copy_of(p);
    (void)snprintf(was, sizeof(was), "/%s", s->name);
    if (strcmp(s->name, name) == 0)
        r = sw_err_set(&err, SW_E_INVALID,
                       "Renaming a container with the same name as its current name");
    if (r == 0) {
        pb_set_string(&s->name, name);
        r = standalone_change(p, sw_steal(s), &err);
    }
    if (r == 0)
        ctr_emit_event(standalone_ctr(p), "rename", &(struct event_attribute){ "oldName", was }, 1);
    pb_free(s);
    api_reply_no_content(req, r < 0 ? &err : NULL);
}

/* A value of 0 leaves that limit unchanged. */
static struct container_resources limits_of(const Swarm__V1__ContainerConfig *s)
{
    const Swarm__V1__ResourceRequirements *rr = s->resources;
    const Swarm__V1__StandaloneOptions *o = s->options;

    return (struct container_resources){
        .nano_cpus = rr->limits->nano_cpus,
        .memory_bytes = rr->limits->memory_bytes,
        .memory_swap_bytes = rr->swap_bytes == NULL ? 0
                             : rr->swap_bytes->value < 0
                                 ? -1
                                 : rr->limits->memory_bytes + rr->swap_bytes->value,
        .memory_low_bytes = rr->reservations->memory_bytes,
        .pids = rr->limits->pids,
        .cpu_shares = (uint64_t)o->cpu_shares,
        .cpu_period_us = (uint64_t)o->cpu_period_us,
        .cpu_quota_us = o->cpu_quota_us,
        .cpuset_cpus = o->cpuset_cpus[0] != '\0' ? o->cpuset_cpus : NULL,
        .cpuset_mems = o->cpuset_mems[0] != '\0' ? o->cpuset_mems : NULL,
        .block_weight = o->block_weight,
    };
}

static int update(struct standalone *p, json_t *body, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *s = copy_of(p);
    struct ctr_info i;
    int r = update_decode(s, body, err);

    ctr_get_info(standalone_ctr(p), &i);
    if (r == 0 && i.stage == CTR_RUNNING && i.container != NULL) {
        const struct container_resources limits = limits_of(s);

        r = container_update(i.container, &limits, err);
    }
    if (r == 0)
        r = standalone_change(p, sw_steal(s), err);
    if (r == 0)
        ctr_emit_event(standalone_ctr(p), "update", NULL, 0);
    return r;
}

static void on_update(struct http_request *req, void *arg)
{
    const struct agent_api *n = arg;
    struct standalone *p = find(req, n);
    json_auto_t *warnings = json_array();
    json_auto_t *body = NULL;
    struct sw_err err;
    int r;

    if (p == NULL)
        return;
    r = http_body_json(req, false, &body, &err);
    if (r == 0 && http_api_version(req) < 140 && docker_json_int(body, "PidsLimit", 1) == 0)
        (void)json_object_del(body, "PidsLimit"); /* these clients send 0 for "unchanged" */
    if (r == 0)
        r = create_host_support(body, n->host, warnings, &err);
    if (r == 0)
        r = update(p, body, &err);
    if (r < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(req, 200, json_pack("{s:O}", "Warnings", warnings));
}

/* ---- remove ---------------------------------------------------------------------------------- */

static void on_delete(struct http_request *req, void *arg)
{
    struct standalone_request o = { .what = STANDALONE_REMOVE,
                                    .force = http_query_bool(req, "force", false),
                                    .volumes = http_query_bool(req, "v", false) };

    if (http_query_bool(req, "link", false))
        network_link_remove(req, arg, http_arg(req, "id"));
    else if (strchr(http_arg(req, "id") + 1, '/') !=
             NULL) /* a forgotten --link must not remove the target */
        http_reply_error(req, 404, "No such container: %s", http_arg(req, "id"));
    else
        submit_to_owner(req, arg, &o);
}

static const struct http_route routes[] = {
    { "POST", "/containers/create", on_create, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/start", on_start, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/stop", on_stop, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/restart", on_restart, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/kill", on_kill, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/wait", on_wait, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/pause", on_pause, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/unpause", on_unpause, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/rename", on_rename, HTTP_BODY_WHOLE, 0 },
    { "POST", "/containers/{id:.*}/update", on_update, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/containers/{id:.*}", on_delete, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_lifecycle = { routes, SW_ARRAY_LEN(routes) };
