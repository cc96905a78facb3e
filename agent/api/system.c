/* SPDX-License-Identifier: Apache-2.0
 * system.c - _ping, version, info, diagnose. */
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/api/api_priv.h"
#include "agent/base/event/event.h"
#include "agent/cluster/member/diagnose.h"
#include "agent/cluster/member/member.h"
#include "agent/container/cdi/discover.h"
#include "agent/container/ctr.h"
#include "agent/image/registry/registry.h"
#include "agent/sandbox/isolation.h"
#include "agent/volume/plugin/client/plugin.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/io/os_release.h"
#include "common/rules/log_driver.h"

#define FETCH_MAX ((size_t)1 << 20)

static const char *go_arch(const char *machine)
{
    if (strcmp(machine, "x86_64") == 0)
        return "amd64";
    return strcmp(machine, "aarch64") == 0 ? "arm64" : machine;
}

static const char *swarm_state(const struct agent_api *a)
{
    struct member_facts f;

    member_facts(a->member, &f);
    if (f.locked)
        return "locked";
    if (f.belongs)
        return f.manager ? "active/manager" : "active/worker";
    return f.state == MEMBER_ENTERING || f.state == MEMBER_LEAVING ? "pending" : "inactive";
}

static void on_ping(struct http_request *req, void *arg)
{
    http_set_header(req, "Cache-Control", "no-cache, no-store, must-revalidate");
    http_set_header(req, "Pragma", "no-cache");
    http_set_header(req, "Builder-Version", "1");
    http_set_header(req, "Swarm", swarm_state(arg));
    http_reply(req, 200, "text/plain; charset=utf-8", "OK", http_is_head(req) ? 0 : 2);
}

const char *api_reported_version(const struct agent_api *a)
{
    return a->reported_version != NULL ? a->reported_version : API_REPORTED_VERSION;
}

const char *api_engine_version(const struct agent_api *a, const struct http_request *req)
{
    return http_is_from_own_client(req) ? a->version : api_reported_version(a);
}

static void set(json_t *o, const char *key, json_t *value)
{
    json_object_set_new(o, key, value);
}

/* GoVersion must be there, the client prints it. */
static void on_version(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *version = api_engine_version(a, req);
    struct utsname u = { .machine = "", .release = "" };
    json_t *engine, *all;

    uname(&u);
    engine = json_pack("{s:s, s:s, s:{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}}", "Name", "Engine",
                       "Version", version, "Details", "ApiVersion", DOCKER_API_VERSION, "Arch",
                       go_arch(u.machine), "Experimental", "false", "GitCommit", "", "GoVersion",
                       "none (C)", "KernelVersion", u.release, "MinAPIVersion",
                       DOCKER_API_VERSION_MIN, "Os", "linux");
    all = json_pack("{s:{s:s}, s:[o], s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "Platform", "Name",
                    "swarm", "Components", engine, "Version", version, "ApiVersion",
                    DOCKER_API_VERSION, "MinAPIVersion", DOCKER_API_VERSION_MIN, "GitCommit", "",
                    "GoVersion", "none (C)", "Os", "linux", "Arch", go_arch(u.machine),
                    "KernelVersion", u.release);
    if (!http_is_from_own_client(req))
        (void)json_array_append_new(
            json_object_get(all, "Components"),
            json_pack("{s:s,s:s}", "Name", "swarmd", "Version", a->version));
    /* An extension, for the program "swarm" when it is called as "docker". */
    set(all, "ReportedVersion", json_string(api_reported_version(a)));
    http_reply_json(req, 200, all);
}

/* ---- info ------------------------------------------------------------------------------------ */

static json_t *generic_resources(const Swarm__V1__Resources *r)
{
    json_t *list = r->n_generic > 0 ? json_array() : json_null();

    for (size_t i = 0; i < r->n_generic; i++) {
        const Swarm__V1__GenericResource *g = r->generic[i];
        const bool named = g->value[0] != '\0';

        (void)json_array_append_new(
            list,
            json_pack("{s:{s:s,s:o}}", named ? "NamedResourceSpec" : "DiscreteResourceSpec", "Kind",
                      g->kind, "Value", named ? json_string(g->value) : json_integer(g->count)));
    }
    return list;
}

static void info_limits(const struct agent_api *a, json_t *info)
{
    static const char *const yes[] = { "CpuCfsPeriod",     "CpuCfsQuota",      "CPUShares",
                                       "CPUSet",           "PidsLimit",        "IPv4Forwarding",
                                       "BridgeNfIptables", "BridgeNfIp6tables" };
    const bool memory = container_host_has(a->host, CONTAINER_HAS_MEMORY);

    set(info, "MemoryLimit", json_boolean(memory));
    set(info, "SwapLimit", json_boolean(memory));
    for (size_t i = 0; i < SW_ARRAY_LEN(yes); i++)
        set(info, yes[i], json_true());
    set(info, "OomKillDisable", json_false());
    set(info, "Debug", json_false());
    set(info, "ExperimentalBuild", json_false());
    set(info, "LiveRestoreEnabled", json_true()); /* containers outlive the daemon */
    set(info, "NFd", json_integer(0));
    set(info, "NGoroutines", json_integer(0));
}

static void info_host(const struct agent_api *a, json_t *info)
{
    struct utsname u = { .machine = "", .release = "" };
    char text[256];

    uname(&u);
    set(info, "KernelVersion", json_string(u.release));
    set(info, "Architecture", json_string(u.machine));
    set(info, "OSType", json_string("linux"));
    sw_os_release("PRETTY_NAME", text, sizeof(text));
    set(info, "OperatingSystem", json_string(text[0] == '\0' ? "Linux" : text));
    sw_os_release("VERSION_ID", text, sizeof(text));
    set(info, "OSVersion", json_string(text));
    set(info, "NCPU", json_integer(sysconf(_SC_NPROCESSORS_ONLN)));
    set(info, "MemTotal", json_integer((json_int_t)sw_node_memory_bytes()));
    set(info, "Name", json_string(a->hostname));
    set(info, "CgroupDriver", json_string("cgroupfs"));
    set(info, "CgroupVersion", json_sprintf("%d", container_host_cgroup_version(a->host)));
}

static json_t *volume_driver_names(const struct agent_api *a)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    json_t *list = json_pack("[s]", "local");

    plugins_names(a->plugins, PLUGIN_READY, &names);
    for (size_t i = 0; i < names.n; i++)
        (void)json_array_append_new(list, json_string(names.v[i]));
    return list;
}

static json_t *log_drivers(void)
{
    json_t *names = json_array();

    for (const char *const *name = sw_log_drivers; *name != NULL; name++)
        if (strcmp(*name, "none") != 0) /* as dockerd */
            (void)json_array_append_new(names, json_string(*name));
    return names;
}

struct counts {
    int running, paused, stopped;
};

static void count(void *arg, const struct container_view *t)
{
    struct counts *c = arg;

    if (t->paused)
        c->paused++;
    else if (t->running)
        c->running++;
    else
        c->stopped++;
}

static json_t *error_text(const struct member_facts *f)
{
    if (!f->stranded)
        return json_string(f->trouble);
    return json_sprintf("%s%sno manager of this swarm answers. If all managers have changed their "
                        "addresses and cannot reach this node, run: swarm join HOST:%d",
                        f->trouble, f->trouble[0] != '\0' ? "; " : "", MEMBER_MANAGER_PORT);
}

static json_t *swarm_info(const struct member_facts *f)
{
    static const char *const states[] = { "inactive", "pending", "active", "pending" };
    const char *state = f->belongs ? "active" : states[f->state];
    json_t *s = json_object();

    if (f->duplicate)
        state = "error";
    set(s, "NodeID", json_string(f->id));
    set(s, "NodeAddr", json_string(f->host));
    set(s, "LocalNodeState", json_string(f->locked ? "locked" : state));
    set(s, "ControlAvailable", json_false());
    set(s, "Error", error_text(f));
    set(s, "RemoteManagers", f->belongs ? json_array() : json_null());
    for (size_t i = 0; f->belongs && i < f->n_managers; i++)
        (void)json_array_append_new(json_object_get(s, "RemoteManagers"),
                                    json_pack("{s:s,s:s}", "NodeID", "", "Addr", f->managers[i]));
    return s;
}

static json_t *security_options(const struct container_host *host)
{
    json_t *options = json_pack("[s]", "name=seccomp,profile=default");

    if (container_host_has_apparmor(host))
        (void)json_array_insert_new(options, 0, json_string("name=apparmor"));
    if (container_host_remaps(host))
        (void)json_array_append_new(options, json_string("name=userns"));
    return options;
}

static json_t *prefixed(const char *prefix, const char *const *texts, size_t n)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(list, json_sprintf("%s%s", prefix, texts[i]));
    return list;
}

static json_t *info_warnings(const struct agent_api *a)
{
    json_t *list = prefixed("WARNING: ", a->warnings, a->n_warnings);

    if (!container_host_has(a->host, CONTAINER_HAS_MEMORY))
        (void)json_array_append_new(
            list, json_string("WARNING: No memory limit support: " CONTAINER_MEMORY_REMEDY));
    if (sw_in_user_ns())
        (void)json_array_append_new(
            list, json_string("WARNING: No device policy and no fail-closed network filters: this "
                              "node runs in a user namespace"));
    if (json_array_size(list) > 0)
        return list;
    json_decref(list);
    return json_null();
}

static void add_cdi_warning(json_t *info, const char *text)
{
    if (!json_is_array(json_object_get(info, "Warnings")))
        set(info, "Warnings", json_array());
    (void)json_array_append_new(json_object_get(info, "Warnings"),
                                json_sprintf("WARNING: CDI: %s", text));
}

/* An invalid CDI file is reported among the warnings. */
static void info_devices(const struct http_request *req, const struct cdi_discovery *d,
                         json_t *info)
{
    const size_t n = http_api_version(req) >= 150 ? d->names.n : 0;

    if (n > 0)
        set(info, "DiscoveredDevices", json_array());
    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(json_object_get(info, "DiscoveredDevices"),
                                    json_pack("{s:s,s:s}", "Source", "cdi", "ID", d->names.v[i]));
    for (size_t i = 0; i < d->warnings.n; i++)
        add_cdi_warning(info, d->warnings.v[i]);
}

static void info_for_version(const struct http_request *req, json_t *info)
{
    static const struct {
        unsigned version;
        const char *parent, *member;
    } removed[] = {
        { 149, "RegistryConfig", "AllowNondistributableArtifactsCIDRs" },
        { 149, "RegistryConfig", "AllowNondistributableArtifactsHostnames" },
        { 149, "ContainerdCommit", "Expected" },
        { 149, "RuncCommit", "Expected" },
        { 149, "InitCommit", "Expected" },
        { 150, NULL, "BridgeNfIptables" },
        { 150, NULL, "BridgeNfIp6tables" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(removed); i++)
        if (!http_api_keeps_field(req, removed[i].version))
            (void)json_object_del(
                removed[i].parent != NULL ? json_object_get(info, removed[i].parent) : info,
                removed[i].member);
    if (http_api_version(req) >= 149)
        set(info, "FirewallBackend", json_pack("{s:s}", "Driver", "nftables"));
}

static json_t *make_info(const struct agent_api *a, const struct http_request *req)
{
    json_t *info = json_object();
    char now[SW_RFC3339_MAX];
    struct counts c = { 0 };
    struct member_facts f;

    member_facts(a->member, &f);
    container_view_each(a, count, &c);
    sw_rfc3339(sw_now_ns(), now);
    set(info, "ID", json_string(a->id));
    set(info, "Containers", json_integer(c.running + c.paused + c.stopped));
    set(info, "ContainersRunning", json_integer(c.running));
    set(info, "ContainersPaused", json_integer(c.paused));
    set(info, "ContainersStopped", json_integer(c.stopped));
    set(info, "Images", json_integer((json_int_t)image_count(a->images)));
    set(info, "Driver", json_string("overlay2"));
    set(info, "DriverStatus", json_pack("[[s,s]]", "Supports d_type", "true"));
    set(info, "Plugins",
        json_pack("{s:o, s:[s,s,s,s,s,s], s:n, s:o}", "Volume", volume_driver_names(a), "Network",
                  "bridge", "host", "ipvlan", "macvlan", "null", "overlay", "Authorization", "Log",
                  log_drivers()));
    info_limits(a, info);
    set(info, "NEventsListener", json_integer((json_int_t)event_readers(a->events)));
    set(info, "SystemTime", json_string(now));
    set(info, "LoggingDriver", json_string(ctr_table_log_driver(a->ctr_table)));
    info_host(a, info);
    set(info, "IndexServerAddress", json_string("https://index.docker.io/v1/"));
    if (a->registry != NULL)
        set(info, "RegistryConfig", registry_config_info(a->registry));
    set(info, "GenericResources", generic_resources(worker_resources(a->worker)));
    set(info, "DockerRootDir", json_string(a->state_dir));
    set(info, "HttpProxy", json_string(""));
    set(info, "HttpsProxy", json_string(""));
    set(info, "NoProxy", json_string(""));
    set(info, "Labels", prefixed("", a->labels, a->n_labels));
    set(info, "ServerVersion", json_string(api_engine_version(a, req)));
    set(info, "ReportedVersion", json_string(api_reported_version(a)));
    set(info, "Runtimes", json_pack("{s:{s:s}}", "swarm-shim", "path", "swarm-shim"));
    set(info, "DefaultRuntime", json_string("swarm-shim"));
    set(info, "Swarm", swarm_info(&f));
    set(info, "Isolation", json_string(""));
    /* clients recognize Docker by this value */
    set(info, "InitBinary", json_string("docker-init"));
    set(info, "ContainerdCommit", json_pack("{s:s, s:s}", "ID", "", "Expected", ""));
    set(info, "RuncCommit", json_pack("{s:s, s:s}", "ID", "", "Expected", ""));
    set(info, "InitCommit", json_pack("{s:s, s:s}", "ID", "", "Expected", ""));
    set(info, "SecurityOptions", security_options(a->host));
    set(info, "Warnings", info_warnings(a));
    set(info, "CDISpecDirs", prefixed("", a->cdi_dirs.paths, a->cdi_dirs.n));
    return info;
}

/* A request waits for the CDI devices, and then for the manager if the node has one. */
struct info_wait {
    const struct agent_api *a;
    struct sw_work *discovering;
    struct http_request *req;
    json_t *info;
};

/* A manager that has had no leader since its start may have an empty store. */
static void keep_known_managers(const json_t *ours, json_t *theirs)
{
    json_t *known = json_object_get(ours, "RemoteManagers");
    const json_t *count = json_object_get(theirs, "Managers");

    if (count == NULL || json_integer_value(count) > 0 || known == NULL)
        return;
    set(theirs, "RemoteManagers", json_incref(known));
    set(theirs, "Managers", json_integer((json_int_t)json_array_size(known)));
}

/* What the manager knows better: Nodes, Managers, Cluster, RemoteManagers. */
static void on_manager_info(int status, const char *body, size_t len, const struct sw_err *err,
                            void *arg)
{
    struct info_wait *w = arg;
    json_t *theirs = err == NULL && status == 200 ? json_loadb(body, len, 0, NULL) : NULL;
    json_t *swarm = json_object_get(theirs, "Swarm");

    keep_known_managers(json_object_get(w->info, "Swarm"), swarm);
    if (json_is_object(swarm))
        json_object_update(json_object_get(w->info, "Swarm"), swarm);
    else if (err != NULL)
        set(json_object_get(w->info, "Swarm"), "Error", json_string(err->msg));
    json_decref(theirs);
    http_reply_json(w->req, 200, w->info);
    sw_free(w);
}

static void on_devices(void *arg, void *discovery, const struct sw_err *failure)
{
    struct info_wait *w = arg;
    struct sw_err err = { 0 };
    struct http_daemon manager;

    http_on_close(w->req, NULL, NULL);
    w->info = make_info(w->a, w->req);
    if (failure != NULL)
        add_cdi_warning(w->info, failure->msg);
    else
        info_devices(w->req, discovery, w->info);
    info_for_version(w->req, w->info);
    if (api_manager(w->a, &manager, &err) &&
        http_fetch(w->a->loop, &manager, "/info", FETCH_MAX, on_manager_info, w, &err) == 0)
        return;
    http_reply_json(w->req, 200, w->info);
    sw_free(w);
}

static void on_info_client_gone(struct http_request *req, void *arg)
{
    struct info_wait *w = arg;

    sw_work_abandon(w->discovering);
    sw_free(w);
    http_abort(req);
}

static void on_info(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct info_wait *w = sw_malloc(sizeof(*w));
    struct sw_err err = { 0 };

    *w = (struct info_wait){ .a = a, .req = req };
    http_on_close(req, on_info_client_gone, w);
    if (cdi_discover(&w->discovering, a->loop, &a->cdi_dirs, on_devices, w, &err) < 0)
        on_devices(w, NULL, &err);
}

/* ---- diagnose -------------------------------------------------------------------------------- */

static void on_diagnosed(void *req, json_t *facts)
{
    http_reply_json(req, 200, json_incref(facts));
}

static void on_diagnose_client_gone(struct http_request *req, void *diagnosis)
{
    diagnosis_cancel(diagnosis);
    http_abort(req);
}

static void on_diagnose(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct diagnosis *d;
    struct sw_err err;

    if (member_diagnose(a->member, http_query_bool(req, "details", false), &d, on_diagnosed, req,
                        &err) < 0)
        http_reply_err(req, &err);
    else
        http_on_close(req, on_diagnose_client_gone, d);
}

static const struct http_route routes[] = {
    { "GET", "/_ping", on_ping, HTTP_BODY_WHOLE, 0 },
    { "GET", "/version", on_version, HTTP_BODY_WHOLE, 0 },
    { "GET", "/info", on_info, HTTP_BODY_WHOLE, 0 },
    { "POST", "/diagnose", on_diagnose, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_system = { routes, SW_ARRAY_LEN(routes) };
