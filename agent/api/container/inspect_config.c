/* SPDX-License-Identifier: Apache-2.0
 * inspect_config.c - "Config" and "HostConfig" of docker inspect. Values that the specification
 * leaves to the image are computed again as they were for the start. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/container/inspect.h"
#include "agent/container/spec/labels.h"
#include "agent/container/spec/probe.h"
#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/codec.h"

static void add_label(void *labels, const char *key, size_t n, const char *value)
{
    (void)json_object_setn_new(labels, key, n, json_string(value));
}

json_t *inspect_labels(const struct image_config *image, const struct container_view *t)
{
    json_t *l = json_object();

    labels_each(image, t->spec, add_label, l);
    return l;
}

void inspect_ctx_init(struct inspect_ctx *m, const struct agent_api *n)
{
    *m = (struct inspect_ctx){ .n = n };
    sw_map_init(&m->images);
    sw_map_init(&m->image_ids);
}

void inspect_ctx_fini(struct inspect_ctx *m)
{
    struct image_config *image;
    size_t it = 0;

    while ((image = sw_map_next(&m->images, &it)) != NULL)
        image_config_free(image);
    sw_map_fini(&m->images);
    sw_map_fini(&m->image_ids);
}

const char *inspect_ctx_image_id(struct inspect_ctx *m, const char *name)
{
    const char *id = sw_strmap_get(&m->image_ids, name);
    const struct image *image;
    struct sw_err ignored;

    if (id == NULL) {
        id = image_find(m->n->images, name, &image, &ignored) == 0 ? image->id : "";
        sw_strmap_set(&m->image_ids, name, (void *)(uintptr_t)id);
    }
    return id;
}

static const struct image_config *cached_image(struct inspect_ctx *m, const char *id)
{
    struct image_config *image = sw_strmap_get(&m->images, id);
    struct sw_err ignored;
    int r;

    if (image != NULL)
        return image;
    r = image_resolve(m->n->images, id, &image, &ignored);
    m->no_memory |= r == -ENOMEM;
    if (r < 0)
        return NULL;
    sw_strmap_set(&m->images, image->id, image);
    return image;
}

struct spec *inspect_ctx_from(struct inspect_ctx *m, const struct container_view *t)
{
    SW_CLEANUP(sw_free_ptr) char *volumes = sw_asprintf("%s/volumes", m->n->state_dir);
    struct spec_input in = { .ctr = t->spec,
                             .node_hostname = m->n->hostname,
                             .container_id = t->container_id,
                             .bundle = t->bundle,
                             .state_dir = m->n->state_dir,
                             .volumes_dir = volumes,
                             .volumes = m->n->volumes,
                             .images = m->n->images,
                             .summary = m->summary };
    struct spec *s = NULL;
    struct sw_err ignored;

    m->image = cached_image(m, t->image_id);
    if (m->image == NULL)
        return NULL;
    in.image = m->image;
    if (spec_build(&s, &in, &ignored) == -ENOMEM)
        m->no_memory = true;
    return s;
}

json_t *inspect_strings(const char *const *v)
{
    json_t *a = json_array();

    for (size_t i = 0; v != NULL && v[i] != NULL; i++)
        (void)json_array_append_new(a, json_string(v[i]));
    return a;
}

/* The default PATH is prepended if none is set. A bare "NAME" unsets a variable of the image. */
static json_t *environment(const char *const *env, const Swarm__V1__ContainerSpec *w)
{
    json_t *a = inspect_strings(env);

    for (size_t i = 0; i < w->n_env; i++)
        if (strchr(w->env[i], '=') == NULL)
            (void)json_array_append_new(a, json_string(w->env[i]));
    for (size_t i = 0; env != NULL && env[i] != NULL; i++)
        if (strncmp(env[i], "PATH=", 5) == 0)
            return a;
    (void)json_array_insert_new(a, 0, json_string("PATH=" CONTAINER_PATH));
    return a;
}

json_t *inspect_or_null(json_t *v)
{
    if (json_array_size(v) + json_object_size(v) > 0)
        return v;
    json_decref(v);
    return json_null();
}

static json_t *list_or_null(char *const *v, size_t n)
{
    return inspect_or_null(codec_strings(n, v));
}

/* Source of the rules: build_argv() in agent/container/spec/spec.c. */
static void add_command(json_t *config, const struct container_view *t,
                        const struct image_config *image)
{
    static const struct image_config no_image;
    const Swarm__V1__ContainerSpec *w = t->spec->container;
    const bool cleared = t->spec->options != NULL && t->spec->options->no_entrypoint;
    const struct image_config *from = image != NULL ? image : &no_image;

    (void)json_object_set_new(config, "Entrypoint",
                              cleared ? json_array()
                              : w->n_command > 0
                                  ? list_or_null(w->command, w->n_command)
                                  : list_or_null(from->entrypoint, from->n_entrypoint));
    (void)json_object_set_new(config, "Cmd",
                              w->n_command + w->n_args == 0 ? list_or_null(from->cmd, from->n_cmd)
                              : cleared                     ? list_or_null(w->command, w->n_command)
                                                            : list_or_null(w->args, w->n_args));
}

/* Return: NULL if there is no health check. */
static json_t *health_json(const Swarm__V1__ContainerSpec *w, const struct image_config *image)
{
    struct probe_config c;

    probe_merge(&c, w->health, image);
    if (c.n_test == 0)
        return NULL;
    return json_pack("{s:o,s:I,s:I,s:I,s:I,s:I}", "Test", codec_strings(c.n_test, c.test),
                     "Interval", (json_int_t)c.interval_ns, "Timeout", (json_int_t)c.timeout_ns,
                     "StartPeriod", (json_int_t)c.start_period_ns, "StartInterval",
                     (json_int_t)c.start_interval_ns, "Retries", (json_int_t)c.retries);
}

/* {"/data":{}} */
static json_t *volumes_json(const struct image_config *image)
{
    json_t *o = json_object();

    for (size_t i = 0; image != NULL && i < image->n_volumes; i++)
        (void)json_object_set_new(o, image->volumes[i], json_object());
    return inspect_or_null(o);
}

json_t *inspect_config(const struct inspect_ctx *m, const struct container_view *t,
                       const struct container_spec *c)
{
    const Swarm__V1__ContainerSpec *w = t->spec->container;
    const char *stop = w->stop_signal[0] != '\0' ? w->stop_signal
                       : m->image != NULL        ? m->image->stop_signal
                                                 : NULL;
    char hostname[256];
    json_t *o;

    (void)snprintf(hostname, sizeof(hostname), "%.12s", t->container_id);
    if (c != NULL && c->hostname != NULL)
        (void)snprintf(hostname, sizeof(hostname), "%s", c->hostname);
    o = json_pack("{s:s,s:s,s:s,s:b,s:b,s:b,s:b,s:b,s:b,s:o,s:o,s:s,s:o,s:s,s:n,s:o}", "Hostname",
                  hostname, "Domainname", "", "User", c != NULL && c->user != NULL ? c->user : "",
                  "AttachStdin", 0, "AttachStdout", 0, "AttachStderr", 0, "Tty", (int)w->tty,
                  "OpenStdin", (int)w->open_stdin, "StdinOnce", 0, "Env",
                  environment(c != NULL ? c->env : NULL, w), "Cmd", json_null(), "Image", w->image,
                  "Volumes", volumes_json(m->image), "WorkingDir",
                  c != NULL && c->cwd != NULL ? c->cwd : "", "OnBuild", "Labels",
                  inspect_labels(m->image, t));
    if (stop != NULL && stop[0] != '\0')
        (void)json_object_set_new(o, "StopSignal", json_string(stop));
    (void)json_object_set_new(o, "Healthcheck", health_json(w, m->image)); /* NULL is not added */
    add_command(o, t, m->image);
    if (!t->standalone && w->stop_grace_ns != NULL)
        (void)json_object_set_new(o, "StopTimeout",
                                  json_integer(w->stop_grace_ns->value / SW_NS_PER_S));
    return o;
}

const char *inspect_network_mode(const struct container_view *t)
{
    Swarm__V1__NetworkAttachment__Kind kind = spec_network(t->spec);

    if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST)
        return "host";
    if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE)
        return "none";
    return t->standalone && t->spec->n_networks > 0 && t->spec->networks[0]->name[0] != '\0'
               ? t->spec->networks[0]->name
               : "default";
}

/* @own: the container's list, or NULL. A privileged container has no default. */
static json_t *paths_json(const struct container_spec *c, const char *const *own,
                          const char *const *defaults)
{
    if (own != NULL || c->unmask)
        return inspect_strings(own);
    return c->privileged ? json_null() : inspect_strings(defaults);
}

static json_t *common_host_config(const struct container_view *t, const struct container_spec *c)
{
    const Swarm__V1__LogDriver *log = t->spec->log_driver;

    return json_pack(
        "{s:n,s:{s:s,s:o},s:s,s:{},s:{s:s,s:i},s:b,s:o,s:o,s:s,s:s,s:b,s:b,s:I,s:s,s:s,s:I,s:I,s:"
        "i,s:o}",
        "Binds", "LogConfig", "Type", log != NULL && log->name[0] != '\0' ? log->name : "json-file",
        "Config",
        log != NULL ? codec_labels(log->n_options, (void *const *)log->options) : json_object(),
        "NetworkMode", inspect_network_mode(t), "PortBindings", "RestartPolicy", "Name", "",
        "MaximumRetryCount", 0, "AutoRemove", 0, "CapAdd",
        inspect_or_null(inspect_strings(c != NULL ? c->cap_add : NULL)), "CapDrop",
        inspect_or_null(inspect_strings(c != NULL ? c->cap_drop : NULL)), "IpcMode", "private",
        "CgroupnsMode", "private", "Privileged", 0, "ReadonlyRootfs",
        (int)(c != NULL && c->read_only), "ShmSize", (json_int_t)CONTAINER_SHM_BYTES, "Runtime",
        "swarm-shim", "Isolation", t->spec->options != NULL ? "" : "default", "Memory",
        (json_int_t)(c != NULL ? c->resources.memory_bytes : 0), "NanoCpus",
        (json_int_t)(c != NULL ? c->resources.nano_cpus : 0), "OomScoreAdj",
        c != NULL ? c->oom_score_adj : 0, "PidsLimit",
        c != NULL && c->resources.pids > 0 ? json_integer(c->resources.pids) : json_null());
}

json_t *inspect_host_config(const struct container_view *t, const struct container_spec *c)
{
    json_t *o = common_host_config(t, c);

    if (c != NULL) {
        (void)json_object_set_new(o, "MaskedPaths",
                                  paths_json(c, c->masked_paths, mounts_default_masked));
        (void)json_object_set_new(o, "ReadonlyPaths",
                                  paths_json(c, c->readonly_paths, mounts_default_readonly));
        (void)json_object_set_new(
            o, "CgroupnsMode", json_string(c->cgroup_ns == CONTAINER_NS_HOST ? "host" : "private"));
    }
    if (t->spec->options == NULL)
        inspect_task_options(o, t->spec);
    return o;
}

/* Whether the field is shown merged with the image's value. */
static bool is_merged(const char *key)
{
    static const char *const merged[] = { "Env",  "Labels",     "Healthcheck",
                                          "Cmd",  "Entrypoint", "Volumes",
                                          "User", "WorkingDir", "ExposedPorts" };

    for (size_t i = 0; i < SW_ARRAY_LEN(merged); i++)
        if (strcmp(merged[i], key) == 0)
            return true;
    return false;
}

/* Whether the client left the field at its zero value. */
static bool is_unset(const json_t *v)
{
    if (json_is_string(v))
        return json_string_length(v) == 0;
    return !json_is_true(v) && json_integer_value(v) == 0 && json_array_size(v) == 0 &&
           json_object_size(v) == 0;
}

static void apply_request(json_t *in, const char *member, ProtobufCBinaryData text, bool all)
{
    json_auto_t *requested = json_loadb((const char *)text.data, text.len, 0, NULL);
    json_t *o = json_object_get(in, member);
    const char *key;
    json_t *v;

    json_object_foreach(requested, key, v)
    {
        if (strcmp(key, "LogConfig") == 0)
            continue; /* the stored value already includes the node's default */
        if (is_unset(v) && json_object_get(o, key) != NULL)
            continue;
        if (all || !is_merged(key))
            (void)json_object_set(o, key, v);
        else if (json_object_size(v) > 0 && !json_is_object(json_object_get(o, key)))
            (void)json_object_set(o, key, v); /* the image adds nothing */
        else if (strcmp(key, "Volumes") == 0)
            (void)json_object_update_missing(json_object_get(o, key), v);
    }
}

static void show_ports(json_t *in)
{
    json_t *of = json_object_get(json_object_get(in, "NetworkSettings"), "Ports");
    json_auto_t *exposed = json_object();
    const char *key;
    const json_t *ignored;

    json_object_foreach(of, key, ignored)(void) json_object_set_new(exposed, key, json_object());
    if (json_object_size(exposed) > 0)
        (void)json_object_set(json_object_get(in, "Config"), "ExposedPorts", exposed);
}

/* Rewrites the link "db:database" of the container "web" as "/db:/web/database". On networks other
 * than the default bridge, links are shown with the network instead. */
static void show_links(json_t *in)
{
    json_t *host = json_object_get(in, "HostConfig");
    json_t *links = json_object_get(host, "Links");
    const char *mode = docker_json_str(host, "NetworkMode");
    const char *own = docker_json_str(in, "Name");

    if (mode != NULL && strcmp(mode, "default") != 0 && strcmp(mode, "bridge") != 0) {
        (void)json_object_set_new(host, "Links", json_null());
        return;
    }
    for (size_t i = 0; i < json_array_size(links); i++) {
        const char *link = json_string_value(json_array_get(links, i));
        const char *to = link != NULL ? link + (link[0] == '/') : "";
        int len = (int)strcspn(to, ":");

        (void)json_array_set_new(
            links, i,
            json_sprintf("/%.*s:%s/%s", len, to, own, to[len] == ':' ? to + len + 1 : to));
    }
}

/* Without MemorySwap, a container gets as much swap as memory; see
 * agent/sandbox/core/cgroup_v1.c. */
static void show_swap(json_t *host)
{
    int64_t memory = docker_json_int(host, "Memory", 0);

    if (memory > 0 && docker_json_int(host, "MemorySwap", 0) == 0)
        (void)json_object_set_new(host, "MemorySwap", json_integer(2 * memory));
}

void inspect_as_requested(json_t *inspected, const Swarm__V1__ContainerConfig *s)
{
    const Swarm__V1__StandaloneOptions *o = s->options;

    /* As in Docker, a limit that an update has removed is 0, and one that was never set is null. */
    if (s->resources != NULL && s->resources->limits != NULL && s->resources->limits->pids < 0)
        (void)json_object_set_new(json_object_get(inspected, "HostConfig"), "PidsLimit",
                                  json_integer(0));
    apply_request(inspected, "Config", o->config, false);
    apply_request(inspected, "HostConfig", o->host_config, true);
    if (o->network_of[0] != '\0') /* the domain name comes from that container */
        (void)json_object_set_new(json_object_get(inspected, "Config"), "Domainname",
                                  json_string(o->domainname));
    show_ports(inspected);
    show_links(inspected);
    show_swap(json_object_get(inspected, "HostConfig"));
}

/* ---- defaults of HostConfig ------------------------------------------------------------------ */

static const char *const texts[] = { "Cgroup",     "CgroupParent", "ContainerIDFile",
                                     "CpusetCpus", "CpusetMems",   "PidMode",
                                     "UTSMode",    "UsernsMode",   "VolumeDriver" };
static const char *const numbers[] = {
    "BlkioWeight",       "CpuCount",           "CpuPercent",  "CpuPeriod",          "CpuQuota",
    "CpuRealtimePeriod", "CpuRealtimeRuntime", "CpuShares",   "IOMaximumBandwidth", "IOMaximumIOps",
    "MemoryReservation", "MemorySwap",         "OomScoreAdj",
};
static const char *const lists[] = {
    "BlkioDeviceReadBps",
    "BlkioDeviceReadIOps",
    "BlkioDeviceWriteBps",
    "BlkioDeviceWriteIOps",
    "BlkioWeightDevice",
    "Devices",
    "Dns",
    "DnsOptions",
    "DnsSearch",
    "Ulimits",
};
static const char *const nulls[] = {
    "DeviceCgroupRules", "DeviceRequests", "ExtraHosts",  "GroupAdd", "Links",
    "MemorySwappiness",  "SecurityOpt",    "VolumesFrom",
};

static void add_missing(json_t *host, const char *const *names, size_t n, json_t *value)
{
    for (size_t i = 0; i < n; i++)
        if (json_object_get(host, names[i]) == NULL)
            (void)json_object_set(host, names[i], value);
    json_decref(value);
}

void inspect_defaults_add(json_t *host)
{
    static const char *const no[] = { "OomKillDisable", "PublishAllPorts" };
    static const char *const sizes[] = { "ConsoleSize" };
    json_t *log = json_object_get(host, "LogConfig");
    const char *driver = json_string_value(json_object_get(log, "Type"));

    add_missing(host, texts, SW_ARRAY_LEN(texts), json_string(""));
    add_missing(host, numbers, SW_ARRAY_LEN(numbers), json_integer(0));
    add_missing(host, lists, SW_ARRAY_LEN(lists), json_array());
    add_missing(host, nulls, SW_ARRAY_LEN(nulls), json_null());
    add_missing(host, no, SW_ARRAY_LEN(no), json_false());
    add_missing(host, sizes, SW_ARRAY_LEN(sizes), json_pack("[i,i]", 0, 0));
    if (driver != NULL && driver[0] == '\0')
        (void)json_object_set_new(log, "Type", json_string("json-file"));
}
