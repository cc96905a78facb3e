/* SPDX-License-Identifier: Apache-2.0
 * shape_tables.c - one table a mapping, its rows in the order of Docker's JSON.
 * Source: the Compose Specification; compose-spec/compose-go types/ for the order. */
#include "cli/composefile/shape.h"

#define ROW(name, how, ...)                                                                        \
    {                                                                                              \
        .key = (name), .form = FORM_##how, __VA_ARGS__                                             \
    }
#define TEXT(name, ...)   ROW(name, TEXT, __VA_ARGS__)
#define FLAG(name, ...)   ROW(name, BOOL, __VA_ARGS__)
#define NUMBER(name, ...) ROW(name, INT, __VA_ARGS__)
#define SIZE(name, ...)   ROW(name, BYTES, __VA_ARGS__)
#define TIME(name, ...)   ROW(name, TIME, __VA_ARGS__)
#define REAL(name, ...)   ROW(name, REAL, __VA_ARGS__)
#define PATH(name, ...)   ROW(name, PATH, __VA_ARGS__)
#define TEXTS(name, ...)  TEXT(name, .flags = SHAPE_LIST, __VA_ARGS__)
#define PAIRS(name)       TEXT(name, .flags = SHAPE_NAMED)
#define VARIABLES(name)   TEXT(name, .flags = SHAPE_NAMED | SHAPE_NULL)
#define COMMAND(name)                                                                              \
    TEXT(name, .flags = SHAPE_LIST | SHAPE_WHOLE | SHAPE_ALWAYS, .expand = short_command)
#define MAP(name, of, ...)   ROW(name, MAP, .members = (of), __VA_ARGS__)
#define MAPS(name, of, ...)  MAP(name, of, .flags = SHAPE_LIST, __VA_ARGS__)
#define NAMED(name, of, ...) MAP(name, of, .flags = SHAPE_NAMED, __VA_ARGS__)
#define REFUSED(name, why)   ROW(name, REFUSED, .words = (why))
#define ZERO                 .flags = SHAPE_ZERO
#define NEEDED               .flags = SHAPE_NEEDED
#define ALWAYS               .flags = SHAPE_ALWAYS
#define END                  TEXT(NULL)

#define NO_MODELS "there is no Docker Model Runner"

/* ---- parts of a service ---------------------------------------------------------------------- */

static const struct shape file_use[] = {
    TEXT("source", NEEDED), TEXT("target"), TEXT("uid"), TEXT("gid"), ROW("mode", MODE, ZERO), END,
};
static const struct shape limit[] = { NUMBER("single"), NUMBER("soft"), NUMBER("hard"), END };
static const struct shape build[] = {
    PATH("context"),
    TEXT("dockerfile"),
    TEXT("dockerfile_inline"),
    TEXTS("entitlements"),
    VARIABLES("args"),
    TEXT("provenance"),
    TEXT("sbom"),
    TEXTS("ssh", .expand = short_ssh),
    PAIRS("labels"),
    TEXTS("cache_from"),
    TEXTS("cache_to"),
    FLAG("no_cache"),
    TEXTS("no_cache_filter"),
    PATH("additional_contexts", .flags = SHAPE_NAMED),
    FLAG("pull"),
    TEXTS("extra_hosts", .expand = short_hosts),
    TEXT("isolation", .words = "default"),
    TEXT("network"),
    TEXT("target"),
    MAPS("secrets", file_use, .brief = "source", .identity = identity_target),
    SIZE("shm_size"),
    TEXTS("tags"),
    REFUSED("ulimits", "steps of a build have the daemon's limits"),
    TEXTS("platforms"),
    FLAG("privileged"),
    END,
};
static const struct shape hook[] = {
    COMMAND("command"),       TEXT("user"), FLAG("privileged"), TEXT("working_dir"),
    VARIABLES("environment"), END,
};
static const struct shape trigger[] = {
    PATH("path", NEEDED), TEXT("action", NEEDED), TEXT("target"),       MAP("exec", hook, ALWAYS),
    TEXTS("include"),     TEXTS("ignore"),        FLAG("initial_sync"), END,
};
static const struct shape develop[] = { MAPS("watch", trigger), END };
static const struct shape disk[] = {
    TEXT("path", .flags = SHAPE_UPPER),
    NUMBER("weight", .flags = SHAPE_UPPER),
    SIZE("rate", .flags = SHAPE_UPPER),
    END,
};
static const struct shape blkio[] = {
    NUMBER("weight"),
    MAPS("weight_device", disk),
    MAPS("device_read_bps", disk),
    MAPS("device_read_iops", disk),
    MAPS("device_write_bps", disk),
    MAPS("device_write_iops", disk),
    END,
};
static const struct shape dependency[] = {
    TEXT("condition", .standard = "service_started",
         .words = "service_started, service_healthy, service_completed_successfully"),
    FLAG("restart"),
    FLAG("required", ZERO, .standard = "true"),
    END,
};
static const struct shape device[] = { TEXT("source", NEEDED), TEXT("target"), TEXT("permissions"),
                                       END };
static const struct shape device_wish[] = {
    TEXTS("capabilities"), TEXT("driver"),   NUMBER("count", .expand = short_count),
    TEXTS("device_ids"),   PAIRS("options"), END,
};
static const struct shape env_file[] = { PATH("path", NEEDED), FLAG("required"),
                                         TEXT("format", .words = "raw"), END };
static const struct shape extends[] = { PATH("file"), TEXT("service"), END };
static const struct shape healthcheck[] = {
    TEXT("test", .flags = SHAPE_LIST | SHAPE_WHOLE, .expand = short_test),
    TIME("timeout", ZERO),
    TIME("interval", ZERO),
    NUMBER("retries", ZERO),
    TIME("start_period", ZERO),
    TIME("start_interval", ZERO),
    FLAG("disable"),
    END,
};
static const struct shape logging[] = { TEXT("driver"), PAIRS("options"), END };
static const struct shape attachment[] = {
    TEXTS("aliases"),        PAIRS("driver_opts"),
    NUMBER("gw_priority"),   TEXT("interface_name"),
    TEXT("ipv4_address"),    TEXT("ipv6_address"),
    TEXTS("link_local_ips"), TEXT("mac_address"),
    NUMBER("priority"),      END,
};
static const struct shape port[] = {
    TEXT("name"),         TEXT("mode", .standard = "ingress"),
    TEXT("host_ip"),      NUMBER("target", NEEDED),
    TEXT("published"),    TEXT("protocol", .standard = "tcp"),
    TEXT("app_protocol"), END,
};
static const struct shape mount_bind[] = {
    TEXT("selinux", .words = "z, Z"),
    TEXT("propagation"),
    FLAG("create_host_path", .flags = SHAPE_UNLESS),
    TEXT("recursive", .words = "enabled, disabled, writable, readonly"),
    END,
};
static const struct shape mount_volume[] = { PAIRS("labels"), FLAG("nocopy"), TEXT("subpath"),
                                             END };
static const struct shape mount_tmpfs[] = { SIZE("size"), NUMBER("mode"), END };
static const struct shape mount[] = {
    TEXT("type", NEEDED, .words = "bind, volume, tmpfs"),
    TEXT("source"),
    TEXT("target", NEEDED),
    FLAG("read_only"),
    TEXT("consistency"),
    MAP("bind", mount_bind),
    MAP("volume", mount_volume),
    MAP("tmpfs", mount_tmpfs),
    REFUSED("image", "images are not mounted"),
    END,
};

/* ---- deploy ---------------------------------------------------------------------------------- */

static const struct shape update[] = {
    NUMBER("parallelism", ZERO),
    TIME("delay"),
    TEXT("failure_action"),
    TIME("monitor"),
    REAL("max_failure_ratio"),
    TEXT("order"),
    END,
};
static const struct shape discrete[] = { TEXT("kind", ZERO), NUMBER("value", ZERO), END };
static const struct shape generic[] = { MAP("discrete_resource_spec", discrete), END };
static const struct shape amounts[] = {
    REAL("cpus"),
    SIZE("memory"),
    NUMBER("pids"),
    MAPS("devices", device_wish),
    MAPS("generic_resources", generic),
    END,
};
static const struct shape resources[] = { MAP("limits", amounts), MAP("reservations", amounts),
                                          END };
static const struct shape restart[] = {
    TEXT("condition"), TIME("delay", ZERO), NUMBER("max_attempts", ZERO), TIME("window", ZERO), END,
};
static const struct shape preference[] = { TEXT("spread"), END };
static const struct shape placement[] = {
    TEXTS("constraints"),
    MAPS("preferences", preference),
    NUMBER("max_replicas_per_node"),
    END,
};
static const struct shape deploy[] = {
    TEXT("mode"),
    NUMBER("replicas", ZERO),
    PAIRS("labels"),
    MAP("update_config", update),
    MAP("rollback_config", update),
    MAP("resources", resources, ALWAYS),
    MAP("restart_policy", restart),
    MAP("placement", placement, ALWAYS),
    TEXT("endpoint_mode"),
    END,
};

/* ---- a service ------------------------------------------------------------------------------- */

static const struct shape service[] = {
    TEXTS("profiles"),
    PAIRS("annotations"),
    FLAG("attach", ZERO),
    MAP("build", build, .brief = "context"),
    MAP("develop", develop),
    MAP("blkio_config", blkio),
    TEXTS("cap_add"),
    TEXTS("cap_drop"),
    TEXT("cgroup_parent"),
    TEXT("cgroup", .words = "host, private"),
    NUMBER("cpu_count"),
    NUMBER("cpu_percent"),
    NUMBER("cpu_period"),
    NUMBER("cpu_quota"),
    NUMBER("cpu_rt_period"),
    NUMBER("cpu_rt_runtime"),
    REAL("cpus"),
    TEXT("cpuset"),
    NUMBER("cpu_shares"),
    COMMAND("command"),
    MAPS("configs", file_use, .brief = "source", .identity = identity_target),
    TEXT("container_name"),
    REFUSED("credential_spec", "it is for Windows"),
    NAMED("depends_on", dependency),
    MAP("deploy", deploy),
    TEXTS("device_cgroup_rules"),
    MAPS("devices", device, .expand = short_devices, .identity = identity_target),
    TEXTS("dns"),
    TEXTS("dns_opt"),
    TEXTS("dns_search"),
    TEXT("domainname"),
    COMMAND("entrypoint"),
    REFUSED("provider", "every service is made of containers"),
    VARIABLES("environment"),
    MAPS("env_file", env_file, .brief = "path"),
    TEXTS("expose"),
    MAP("extends", extends, .brief = "service"),
    TEXTS("external_links"),
    TEXTS("extra_hosts", .expand = short_hosts),
    TEXTS("group_add"),
    MAPS("gpus", device_wish, .expand = short_gpus),
    TEXT("hostname"),
    MAP("healthcheck", healthcheck),
    TEXT("image"),
    FLAG("init", ZERO),
    TEXT("ipc"),
    TEXT("isolation"),
    PAIRS("labels"),
    PATH("label_file", .flags = SHAPE_LIST),
    TEXTS("links"),
    MAP("logging", logging),
    SIZE("mem_limit"),
    SIZE("mem_reservation"),
    SIZE("memswap_limit"),
    SIZE("mem_swappiness"),
    TEXT("mac_address"),
    REFUSED("models", NO_MODELS),
    TEXT("network_mode"),
    MAP("networks", attachment, .flags = SHAPE_NAMED | SHAPE_NULL),
    FLAG("oom_kill_disable"),
    NUMBER("oom_score_adj"),
    TEXT("pid"),
    NUMBER("pids_limit"),
    TEXT("platform"),
    MAPS("ports", port, .expand = short_ports, .identity = identity_port),
    FLAG("privileged"),
    TEXT("pull_policy", .words = "always, never, missing, if_not_present, build"),
    FLAG("read_only"),
    TEXT("restart"),
    TEXT("runtime"),
    NUMBER("scale", ZERO),
    MAPS("secrets", file_use, .brief = "source", .identity = identity_target),
    TEXTS("security_opt"),
    SIZE("shm_size"),
    FLAG("stdin_open"),
    TIME("stop_grace_period", ZERO),
    TEXT("stop_signal"),
    PAIRS("storage_opt"),
    PAIRS("sysctls"),
    TEXTS("tmpfs"),
    FLAG("tty"),
    MAP("ulimits", limit, .flags = SHAPE_NAMED | SHAPE_WHOLE, .brief = "single"),
    FLAG("use_api_socket"),
    TEXT("user"),
    TEXT("userns_mode"),
    TEXT("uts"),
    TEXT("volume_driver"),
    MAPS("volumes", mount, .expand = short_mounts, .identity = identity_target),
    TEXTS("volumes_from"),
    TEXT("working_dir"),
    REFUSED("pre_start", "depend on a service with service_completed_successfully"),
    MAPS("post_start", hook),
    MAPS("pre_stop", hook),
    END,
};

/* ---- the top level --------------------------------------------------------------------------- */

static const struct shape pool[] = { TEXT("subnet"), TEXT("gateway"), TEXT("ip_range"),
                                     PAIRS("aux_addresses"), END };
static const struct shape ipam[] = {
    TEXT("driver"),
    MAP("config", pool, .flags = SHAPE_LIST | SHAPE_WHOLE),
    PAIRS("options"),
    END,
};
static const struct shape network[] = {
    TEXT("name"),
    TEXT("driver"),
    PAIRS("driver_opts"),
    MAP("ipam", ipam, ALWAYS),
    FLAG("external"),
    FLAG("internal"),
    FLAG("attachable"),
    PAIRS("labels"),
    FLAG("enable_ipv4", ZERO),
    FLAG("enable_ipv6", ZERO),
    END,
};
static const struct shape volume[] = {
    TEXT("name"), TEXT("driver"), PAIRS("driver_opts"), FLAG("external"), PAIRS("labels"), END,
};
static const struct shape file[] = {
    TEXT("name"),
    PATH("file"),
    TEXT("environment"),
    TEXT("content", ZERO),
    FLAG("external"),
    PAIRS("labels"),
    TEXT("driver"),
    PAIRS("driver_opts"),
    TEXT("template_driver"),
    END,
};
static const struct shape include[] = {
    PATH("path", .flags = SHAPE_LIST),
    PATH("project_directory"),
    PATH("env_file", .flags = SHAPE_LIST),
    END,
};
static const struct shape root[] = {
    TEXT("version"),
    TEXT("name"),
    MAPS("include", include, .brief = "path"),
    NAMED("services", service),
    NAMED("networks", network, .expand = short_external),
    NAMED("volumes", volume, .expand = short_external),
    NAMED("secrets", file, .expand = short_external),
    NAMED("configs", file, .expand = short_external),
    REFUSED("models", NO_MODELS),
    END,
};

const struct shape shape_root = MAP("", root);
