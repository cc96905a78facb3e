/* SPDX-License-Identifier: Apache-2.0
 * control.c - connections of the Control service, method dispatch, and worker information.
 *
 * Source: moby/buildkit api/services/control/control.proto; docker/buildx driver/docker. */
#include "agent/build/buildkit/control.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/build/build.h"
#include "agent/build/buildkit/control_priv.h"
#include "agent/build/buildkit/options.h"
#include "agent/build/buildkit/session.h"
#include "agent/build/buildkit/upgrade.h"
#include "agent/image/platform.h"
#include "common/base/alloc.h"
#include "common/base/version.h"
#include "common/http/http.h"
#include "proto/pb.h"

struct conn {
    struct sw_list link;
    struct control *all;
    struct upgrade *upgrade;
};

/* ---- answers --------------------------------------------------------------------------------- */

void control_end(struct control_call *c, int status, const char *text, const struct sw_buf *details)
{
    struct grpc_call *call = c->grpc;

    sw_list_del(&c->link);
    sw_free(c);
    grpc_end(call, status, text, details != NULL ? details->data : NULL,
             details != NULL ? details->len : 0);
}

void control_refuse(struct control_call *c, int status, const char *text)
{
    control_end(c, status, text, NULL);
}

void control_reply(struct control_call *c, const void *message)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    if (pb_pack(message, &out) < 0) {
        control_refuse(c, GRPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    (void)grpc_send(c->grpc, out.data, out.len);
    control_end(c, GRPC_OK, NULL, NULL);
}

void *control_read(struct control_call *c, const void *desc, const void *p, size_t len)
{
    void *message = NULL;
    struct sw_err err;

    if (pb_unpack(desc, p, len, &message, &err) == 0)
        return message;
    control_refuse(c, GRPC_INVALID_ARGUMENT, err.msg);
    return NULL;
}

/* ---- calls that involve no build ------------------------------------------------------------- */

/* protobuf-c declares strings without const, but does not modify them. */
static char *text_of(const char *s)
{
    return (char *)(uintptr_t)s;
}

static void fill_version(Buildkit__Version *v)
{
    static char version[80];

    (void)snprintf(version, sizeof(version), "v%s", sw_version);
    buildkit__version__init(v);
    v->package = text_of("swarmd");
    v->version = version;
}

void *control_worker(void)
{
    static Buildkit__Worker worker;
    static Buildkit__Version version;
    static Buildkit__Platform platform;
    static struct platform here;
    static Buildkit__Platform *platforms[] = { &platform };
    static Buildkit__Pair gateway;
    static Buildkit__Pair *labels[] = { &gateway };

    buildkit__worker__init(&worker);
    buildkit__platform__init(&platform);
    buildkit__pair__init(&gateway);
    fill_version(&version);
    platform_here(&here);
    platform.os = here.os;
    platform.architecture = here.arch;
    platform.variant = here.variant;
    gateway.key = text_of("org.mobyproject.buildkit.worker.moby.host-gateway-ip");
    gateway.value = text_of(OPTIONS_HOST_GATEWAY);
    worker.id = text_of("swarmd");
    worker.version = &version;
    worker.platforms = platforms;
    worker.n_platforms = 1;
    worker.labels = labels;
    worker.n_labels = 1;
    return &worker;
}

static void on_list_workers(struct control_call *c, const void *p, size_t len)
{
    Buildkit__ListWorkersResponse m = BUILDKIT__LIST_WORKERS_RESPONSE__INIT;
    Buildkit__Worker *all[] = { control_worker() };

    (void)p;
    (void)len;
    m.record = all;
    m.n_record = 1;
    control_reply(c, &m);
}

static void on_info(struct control_call *c, const void *p, size_t len)
{
    Buildkit__InfoResponse m = BUILDKIT__INFO_RESPONSE__INIT;
    Buildkit__Version version;

    (void)p;
    (void)len;
    fill_version(&version);
    m.version = &version;
    control_reply(c, &m);
}

/* OpenTelemetry traces are accepted and discarded, because the client retries after an error. */
static void on_traces(struct control_call *c, const void *p, size_t len)
{
    (void)p;
    (void)len;
    (void)grpc_send(c->grpc, NULL, 0);
    control_end(c, GRPC_OK, NULL, NULL);
}

static const struct control_method own_methods[] = {
    { "/moby.buildkit.v1.Control/ListWorkers", on_list_workers, NULL, NULL },
    { "/moby.buildkit.v1.Control/Info", on_info, NULL, NULL },
    { "/opentelemetry.proto.collector.trace.v1.TraceService/Export", on_traces, NULL, NULL },
    { 0 },
};

/* ---- calls ----------------------------------------------------------------------------------- */

static void on_message(void *arg, const void *p, size_t len)
{
    struct control_call *c = arg;

    if (c->asked)
        return; /* no method takes more than one request message */
    c->asked = true;
    c->method->run(c, p, len);
}

static void on_drained(void *arg)
{
    struct control_call *c = arg;

    if (c->method->drained != NULL)
        c->method->drained(c);
}

static void on_left(void *arg, int status, const char *text)
{
    struct control_call *c = arg;

    (void)status;
    (void)text;
    sw_list_del(&c->link);
    if (c->method->left != NULL)
        c->method->left(c);
    sw_free(c);
}

static const struct control_method *find(const struct control_method *m, const char *path)
{
    while (m->path != NULL && strcmp(m->path, path) != 0)
        m++;
    return m->path != NULL ? m : NULL;
}

static void on_call(void *arg, struct grpc_call *call)
{
    static const struct grpc_events events = { on_message, NULL, on_drained, on_left };
    const struct conn *conn = arg;
    const char *path = grpc_path(call);
    const struct control_method *m = find(own_methods, path);
    struct control_call *c;

    m = m != NULL ? m : find(bridge_methods, path);
    m = m != NULL ? m : find(usage_methods, path);
    if (strcmp(path, "/moby.buildkit.v1.Control/Session") == 0) {
        sessions_tunnel(conn->all->host->sessions, call);
        return;
    }
    if (m == NULL) {
        SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("%s is not supported by swarmd", path);

        grpc_end(call, GRPC_UNIMPLEMENTED, text, NULL, 0);
        return;
    }
    c = sw_calloc(1, sizeof(*c));
    sw_list_init(&c->link);
    c->all = conn->all;
    c->grpc = call;
    c->method = m;
    grpc_serve(call, &events, c);
}

/* ---- connections ----------------------------------------------------------------------------- */

static void on_closed(void *arg)
{
    struct conn *conn = arg;

    sw_list_del(&conn->link);
    sw_free(conn);
}

void control_http(struct control *c, struct http_request *req)
{
    static const struct upgrade_events events = { .call = on_call, .closed = on_closed };
    struct conn *conn = sw_calloc(1, sizeof(*conn));

    conn->all = c;
    sw_list_push_back(&c->conns, &conn->link);
    conn->upgrade = upgrade_start(c->host->loop, req, &events, conn);
    if (conn->upgrade == NULL)
        on_closed(conn);
}

struct control *control_new(const struct solve_host *host)
{
    struct control *c = sw_calloc(1, sizeof(*c));

    c->host = host;
    sw_list_init(&c->conns);
    sw_list_init(&c->jobs);
    return c;
}

void control_end_builds(struct control *c)
{
    if (c != NULL)
        jobs_free(c);
}

void control_free(struct control *c)
{
    if (c == NULL)
        return;
    sw_list_each_safe(l, &c->conns)
    {
        struct conn *conn = sw_list_entry(l, struct conn, link);

        upgrade_end(conn->upgrade);
        on_closed(conn);
    }
    sw_free(c);
}
