/* SPDX-License-Identifier: Apache-2.0
 * inspect.c - the responses to GET /containers/json and GET /containers/{id}/json, and the lookup
 * of a container by name or ID. The JSON follows recorded responses of dockerd. */
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/container/inspect.h"
#include "agent/container/log/log_driver.h"
#include "agent/container/spec/spec.h"
#include "agent/net/net.h"
#include "agent/sandbox/core/log/logfile.h"
#include "agent/sandbox/isolation.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/json/container.h"

static void status_text(const struct container_view *t, char out[96])
{
    char span[SW_SPAN_MAX];

    if (t->restarting) {
        sw_span(sw_now_ns() - t->finished_ns, span);
        (void)snprintf(out, 96, "Restarting (%d) %s ago", t->exit_code, span);
    } else if (t->running) {
        sw_span(sw_now_ns() - t->started_ns, span);
        if (t->paused)
            (void)snprintf(out, 96, "Up %s (Paused)", span);
        else if (t->health == NULL)
            (void)snprintf(out, 96, "Up %s", span);
        else
            (void)snprintf(out, 96, "Up %s (%s%s)", span,
                           strcmp(t->health, "starting") == 0 ? "health: " : "", t->health);
    } else if (t->started_ns == 0) {
        (void)snprintf(out, 96, "Created");
    } else {
        sw_span(sw_now_ns() - t->finished_ns, span);
        (void)snprintf(out, 96, "Exited (%d) %s ago", t->exit_code, span);
    }
}

/* ---- networks and ports ---------------------------------------------------------------------- */

static const char *protocol_name(Swarm__V1__PortConfig__Protocol p)
{
    return p == SWARM__V1__PORT_CONFIG__PROTOCOL__UDP
               ? "udp"
               : (p == SWARM__V1__PORT_CONFIG__PROTOCOL__SCTP ? "sctp" : "tcp");
}

static void expose(json_t *o, const char *key)
{
    if (json_object_get(o, key) == NULL)
        (void)json_object_set_new(o, key, json_null());
}

static void bind_port(json_t *o, const Swarm__V1__PortConfig *p)
{
    char key[32];
    char port[12] = ""; /* on a routed network */
    json_t *at;

    (void)snprintf(key, sizeof(key), "%u/%s", p->target, protocol_name(p->protocol));
    if (p->published != 0)
        (void)snprintf(port, sizeof(port), "%u", p->published);
    at = json_object_get(o, key);
    if (!json_is_array(at)) {
        at = json_array();
        (void)json_object_set_new(o, key, at);
    }
    (void)json_array_append_new(
        at, json_pack("{s:s,s:s}", "HostIp",
                      p->host_ip[0] != '\0' ? p->host_ip : sw_ip4_text(p->host_addr).s, "HostPort",
                      port));
    if (p->ip6)
        (void)json_array_append_new(at, json_pack("{s:s,s:s}", "HostIp", "::", "HostPort", port));
}

static bool is_internal_only(const struct net_result *r)
{
    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++)
        if (!r->ifaces[i].internal)
            return false;
    return r != NULL && r->n_ports == 0;
}

/* Ports are shown only for a running container with its own network namespace that is not confined
 * to internal networks. */
static bool has_ports(const struct inspect_ctx *m, const struct container_view *t)
{
    Swarm__V1__NetworkAttachment__Kind kind = spec_network(t->spec);
    const Swarm__V1__StandaloneOptions *o = t->spec->options;

    return t->running && kind != SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST &&
           kind != SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE &&
           (o == NULL || o->network_of[0] == '\0') &&
           !is_internal_only(net_result_of(m->n->net, t->container_id));
}

/* Lists the ports exposed by the image or the request, with the host ports bound to them:
 * {"80/tcp":[{"HostIp":"0.0.0.0","HostPort":"8080"}],"99/tcp":null} */
static json_t *bound_ports(const struct inspect_ctx *m, const struct container_view *t)
{
    const Swarm__V1__StandaloneOptions *own = t->spec->options;
    json_t *o = json_object();
    char key[32];

    for (size_t i = 0; m->image != NULL && i < m->image->n_ports; i++)
        expose(o, m->image->ports[i]);
    for (size_t i = 0; own != NULL && i < own->n_exposed; i++)
        expose(o, own->exposed[i]);
    for (size_t i = 0; i < t->n_asked; i++) {
        (void)snprintf(key, sizeof(key), "%u/%s", t->asked[i]->target,
                       protocol_name(t->asked[i]->protocol));
        expose(o, key);
    }
    for (size_t i = 0; i < t->n_ports; i++)
        bind_port(o, t->ports[i]);
    return o;
}

static json_t *listed_ports(const struct inspect_ctx *m, const struct container_view *t)
{
    json_auto_t *ports = has_ports(m, t) ? bound_ports(m, t) : NULL;
    json_t *out = json_array();
    const char *key;
    const json_t *bindings;

    json_object_foreach(ports, key, bindings)
    {
        unsigned target = 0;
        char type[8] = "tcp";

        if (sscanf(key, "%u/%7s", &target, type) < 1)
            continue;
        if (json_array_size(bindings) == 0)
            (void)json_array_append_new(
                out, json_pack("{s:i,s:s}", "PrivatePort", (int)target, "Type", type));
        for (size_t i = 0; i < json_array_size(bindings); i++) {
            const json_t *b = json_array_get(bindings, i);
            const char *port = json_string_value(json_object_get(b, "HostPort"));

            (void)json_array_append_new(out, json_pack("{s:O,s:i,s:i,s:s}", "IP",
                                                       json_object_get(b, "HostIp"), "PrivatePort",
                                                       (int)target, "PublicPort",
                                                       (int)sw_int_or(port, 0), "Type", type));
        }
    }
    return out;
}

/* ---- list ------------------------------------------------------------------------------------ */

static json_t *command_text(struct inspect_ctx *m, const struct container_spec *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    for (size_t i = 0; c != NULL && c->argv[i] != NULL; i++)
        sw_buf_printf(&b,
                      i == 0                            ? "%s"
                      : strchr(c->argv[i], ' ') != NULL ? " '%s'"
                                                        : " %s",
                      c->argv[i]);
    m->no_memory |= sw_buf_failed(&b);
    return json_string(sw_buf_str(&b));
}

static json_t *probes_json(const struct container_view *t)
{
    json_t *log = json_array();

    for (size_t i = 0; i < t->n_probes; i++) {
        const struct ctr_probe *p = &t->probes[i];
        char start[SW_RFC3339_MAX];
        char end[SW_RFC3339_MAX];

        sw_rfc3339(p->start_ns, start);
        sw_rfc3339(p->end_ns, end);
        (void)json_array_append_new(log, json_pack("{s:s,s:s,s:i,s:s}", "Start", start, "End", end,
                                                   "ExitCode", p->exit_code, "Output",
                                                   p->output != NULL ? p->output : ""));
    }
    return log;
}

static void add_health(json_t *o, const struct container_view *t, bool log)
{
    json_t *h;

    if (t->health == NULL)
        return;
    /* As in Docker, so that nobody takes a container that has exited for a working one. */
    h = json_pack("{s:s,s:i}", "Status",
                  !t->running && t->started_ns != 0 ? "unhealthy" : t->health, "FailingStreak",
                  (int)t->health_failures);
    if (log)
        (void)json_object_set_new(h, "Log", probes_json(t));
    (void)json_object_set_new(o, "Health", h);
}

static void add_annotations(json_t *summary, const Swarm__V1__StandaloneOptions *o)
{
    json_auto_t *host = NULL;

    /* Few containers have any, and parsing takes most of the time of a list. */
    if (o == NULL || o->host_config.len == 0 ||
        memmem(o->host_config.data, o->host_config.len, "nnotations", 10) == NULL)
        return;
    host = json_loadb((const char *)o->host_config.data, o->host_config.len, 0, NULL);
    if (json_object_size(docker_json_get(host, "Annotations")) > 0)
        (void)json_object_set(json_object_get(summary, "HostConfig"), "Annotations",
                              docker_json_get(host, "Annotations"));
}

/* As in Docker, the ID replaces a name that no longer refers to the container's image. The name of
 * a task's image is resolved by the managers, and need not exist on this node. */
static const char *listed_image(struct inspect_ctx *m, const struct container_view *t)
{
    const char *name = t->spec->container->image;

    if (!t->standalone || t->image_id[0] == '\0' ||
        strcmp(inspect_ctx_image_id(m, name), t->image_id) == 0)
        return name;
    return t->image_id;
}

json_t *inspect_summary(struct inspect_ctx *m, const struct container_view *t)
{
    struct spec *s = inspect_ctx_from(m, t);
    const struct container_spec *c = s != NULL ? spec_container(s) : NULL;
    json_t *o;
    char status[96];

    status_text(t, status);
    o = json_pack("{s:s,s:[s+],s:s,s:s,s:o,s:I,s:o,s:o,s:s,s:s,s:{s:s},s:{s:o},s:o}", "Id",
                  t->container_id, "Names", "/", t->name, "Image", listed_image(m, t), "ImageID",
                  t->image_id, "Command", command_text(m, c), "Created",
                  (json_int_t)(t->created_ns / SW_NS_PER_S), "Ports", listed_ports(m, t), "Labels",
                  inspect_labels(m->image, t), "State", t->state, "Status", status, "HostConfig",
                  "NetworkMode", inspect_network_mode(t), "NetworkSettings", "Networks",
                  inspect_networks(m->n, t), "Mounts", inspect_mounts(t, c));
    add_health(o, t, false);
    add_annotations(o, t->spec->options);
    spec_free(s);
    return o;
}

/* ---- lookup and inspect ---- */

struct search {
    const char *what;
    size_t len; /* length of the ID prefix; 0: match the full ID or the name */
    unsigned found;
    void (*visit)(struct search *s, const struct container_view *t);
    const struct agent_api *n;
    json_t *json;
    struct container_ref *at;
};

static void search_one(void *arg, const struct container_view *t)
{
    struct search *s = arg;

    if (s->len == 0 ? strcmp(t->name, s->what) != 0 && strcmp(t->container_id, s->what) != 0
                    : strncmp(t->container_id, s->what, s->len) != 0)
        return;
    if (s->found++ == 0)
        s->visit(s, t);
}

static int search(struct search *s, const char *name, struct sw_err *err)
{
    const char *path = name[0] == '/' ? name + 1 : name;
    const char *linked = ctr_table_link_target(s->n->ctr_table, path);

    s->what = linked != NULL ? linked : path;
    if (!container_view_standalone(s->n, s->what, search_one, s))
        container_view_each(s->n, search_one, s);
    s->len = strlen(s->what);
    if (s->found == 0 && s->len > 0)
        container_view_each(s->n, search_one, s);
    if (s->found > 1)
        return sw_err_set(err, SW_E_INVALID, "Multiple IDs found with provided prefix: %s", name);
    return s->found == 1 ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "No such container: %s", name);
}

/* The kernel may kill a process other than the first, and the container then keeps running. */
static bool is_oom_killed(const struct container_view *t)
{
    return t->running && t->container != NULL ? container_has_oom_kills(t->container)
                                              : t->oom_killed;
}

static json_t *state_json(const struct container_view *t)
{
    char started[SW_RFC3339_MAX];
    char finished[SW_RFC3339_MAX];
    bool running = t->running;
    json_t *o;

    sw_rfc3339(t->started_ns, started);
    sw_rfc3339(t->finished_ns, finished);
    o = json_pack("{s:s,s:b,s:b,s:b,s:b,s:b,s:i,s:i,s:s,s:s,s:s}", "Status", t->state, "Running",
                  (int)(running || t->restarting), "Paused", (int)t->paused, "Restarting",
                  (int)t->restarting, "OOMKilled", (int)is_oom_killed(t), "Dead", 0, "Pid",
                  running && t->container != NULL ? (int)container_pid(t->container) : 0,
                  "ExitCode", t->exit_code, "Error", t->error, "StartedAt", started, "FinishedAt",
                  finished);
    add_health(o, t, true);
    return o;
}

static void set_path(json_t *o, const char *key, const struct container_view *t, const char *file)
{
    (void)json_object_set_new(o, key, json_sprintf("%s/%s", t->bundle, file));
}

/* As in Docker, only json-file has a path. A container that was last started by an earlier release
 * has no JSON file yet. */
static void set_log_path(json_t *o, const struct container_view *t)
{
    char name[LOGFILE_NAME_MAX];
    char path[PATH_MAX];

    if (!log_driver_is_json(t->spec->log_driver)) {
        (void)json_object_set_new(o, "LogPath", json_string(""));
        return;
    }
    logfile_json_name(t->bundle, name);
    (void)snprintf(path, sizeof(path), "%s/%s", t->bundle, name);
    set_path(o, "LogPath", t, access(path, F_OK) == 0 ? name : LOGFILE_BINARY);
}

/* These depend on the node's defaults at the time when the sandbox was created. */
static void set_isolation(json_t *o, const struct container_view *t)
{
    struct container_isolation given;
    struct sw_err ignored;

    if (container_isolation_of(t->bundle, &given, &ignored) < 0)
        return;
    (void)json_object_set_new(o, "AppArmorProfile", json_string(given.apparmor));
    (void)json_object_set_new(json_object_get(o, "HostConfig"), "CgroupnsMode",
                              json_string(given.host_cgroup_ns ? "host" : "private"));
}

static void inspect_one(struct search *s, const struct container_view *t)
{
    const struct container_spec *c = NULL;
    char created[SW_RFC3339_MAX];
    struct spec *spec;
    struct inspect_ctx m;

    inspect_ctx_init(&m, s->n);
    spec = inspect_ctx_from(&m, t);
    if (spec != NULL)
        c = spec_container(spec);
    sw_rfc3339(t->created_ns, created);
    s->json = json_pack(
        "{s:s,s:s,s:s,s:o,s:o,s:s,s:s+,s:i,s:s,s:s,s:s,s:s,s:s,s:n,s:o,s:{s:n,s:s},s:o,s:o,"
        "s:{s:s,s:s,s:o,s:s,s:o}}",
        "Id", t->container_id, "Created", created, "Path", c != NULL ? c->argv[0] : "", "Args",
        inspect_strings(c != NULL ? c->argv + 1 : NULL), "State", state_json(t), "Image",
        t->image_id, "Name", "/", t->name, "RestartCount", (int)t->restarts, "Driver", "overlay2",
        "Platform", "linux", "MountLabel", "", "ProcessLabel", "", "AppArmorProfile", "", "ExecIDs",
        "HostConfig", inspect_host_config(t, c), "GraphDriver", "Data", "Name", "overlay2",
        "Mounts", inspect_mounts(t, c), "Config", inspect_config(&m, t, c), "NetworkSettings",
        "Bridge", "", "SandboxID", t->container_id, "Ports", bound_ports(&m, t), "SandboxKey", "",
        "Networks", inspect_networks(s->n, t));
    inspect_bridge_settings(json_object_get(s->json, "NetworkSettings"));
    set_isolation(s->json, t);
    set_path(s->json, "ResolvConfPath", t, "resolv.conf");
    set_path(s->json, "HostnamePath", t, "hostname");
    set_path(s->json, "HostsPath", t, "hosts");
    set_log_path(s->json, t);
    if (t->spec->options != NULL)
        inspect_as_requested(s->json, t->spec);
    inspect_defaults_add(json_object_get(s->json, "HostConfig"));
    if (!has_ports(&m, t))
        (void)json_object_clear(
            json_object_get(json_object_get(s->json, "NetworkSettings"), "Ports"));
    if (m.no_memory)
        json_decref(sw_steal(s->json));
    spec_free(spec);
    inspect_ctx_fini(&m);
}

int api_container_inspect(const struct agent_api *n, const char *name, json_t **out,
                          struct sw_err *err)
{
    struct search s = { .n = n, .visit = inspect_one };
    int r = search(&s, name, err);

    if (r == 0 && s.json == NULL)
        return sw_err_set(err, -ENOMEM, "inspect the container: out of memory");
    if (r == 0)
        *out = s.json;
    else
        json_decref(s.json);
    return r;
}

static void find_one(struct search *s, const struct container_view *t)
{
    (void)snprintf(s->at->id, sizeof(s->at->id), "%s", t->container_id);
    (void)snprintf(s->at->name, sizeof(s->at->name), "/%s", t->name);
    (void)snprintf(s->at->bundle, sizeof(s->at->bundle), "%s", t->bundle);
    s->at->container = t->running ? t->container : NULL;
    s->at->created_ns = t->created_ns;
    s->at->tty = t->spec->container->tty;
    s->at->standalone = t->standalone;
}

int api_container_find(const struct agent_api *n, const char *name, struct container_ref *out,
                       struct sw_err *err)
{
    struct search s = { .n = n, .visit = find_one, .at = out };

    return search(&s, name, err);
}
