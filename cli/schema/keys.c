/* SPDX-License-Identifier: Apache-2.0
 * keys.c - every key of compose files and stack files: one table per mapping, one row per key.
 *
 * A row is TYPE(key, stack column, options...). The order of the rows is the order in which
 * "compose config" and "stack config" print the keys, and the config hash depends on it.
 * Source: the Compose Specification; Compose file format 3.13; compose-spec/compose-go types/ for
 * the order. */
#include "cli/schema/short_forms.h"

/* The stack column. */
#define NO        0
#define YES       STACK_ALLOWED
#define IGNORED   (YES | STACK_IGNORED)
#define DROPPED   STACK_DROPPED
#define VERBATIM  (YES | STACK_VERBATIM)
#define UNORDERED (YES | STACK_UNORDERED)
#define KEYWORD   (YES | STACK_ANY_CASE)

/* The kinds of YAML value that a stack file may use for a key and for its items. */
#define KINDS(bits) .stack.kinds = (bits)
#define ITEMS(bits) .stack.item_kinds = (bits)
#define K_STR       YN_BIT(YN_STRING)
#define K_INT       YN_BIT(YN_INT)
#define K_NUM       (YN_BIT(YN_FLOAT) | K_INT)
#define K_BOOL      YN_BIT(YN_BOOL)
#define K_NULL      YN_BIT(YN_NULL)
#define K_LIST      YN_BIT(YN_SEQ)
#define K_MAP       YN_BIT(YN_MAP)
#define K_ANY       (K_STR | K_NUM | K_BOOL | K_NULL | K_LIST | K_MAP)

/* Options. */
#define LIST         .container = SCHEMA_LIST
#define NAMED        .container = SCHEMA_NAMED
#define REQUIRED     .flags = SCHEMA_REQUIRED
#define PRINT_ZERO   .flags = SCHEMA_PRINT_ZERO
#define PRINT_ABSENT .flags = SCHEMA_PRINT_ABSENT

/* Types. */
#define ROW(name, of_type, column, ...)                                                            \
    {                                                                                              \
        .key = (name), .type = SCHEMA_##of_type, .stack.flags = (column), __VA_ARGS__              \
    }
#define STRING(name, ...)          ROW(name, STRING, __VA_ARGS__)
#define PATH(name, ...)            ROW(name, PATH, __VA_ARGS__)
#define INT(name, ...)             ROW(name, INT, __VA_ARGS__)
#define REAL(name, ...)            ROW(name, REAL, __VA_ARGS__)
#define BOOL(name, ...)            ROW(name, BOOL, __VA_ARGS__)
#define SIZE(name, ...)            ROW(name, SIZE, __VA_ARGS__)
#define DURATION(name, ...)        ROW(name, DURATION, __VA_ARGS__)
#define MAP(name, column, of, ...) ROW(name, MAP, column, .members = (of), __VA_ARGS__)
#define UNSUPPORTED(name, why)     STRING(name, NO, .unsupported = (why))
#define END                        STRING(NULL, NO)

/* Rows that occur in several tables. */
#define COMMAND(name, column)                                                                      \
    STRING(name, (column) | STACK_REPEATS, LIST, .flags = SCHEMA_REPLACE | SCHEMA_PRINT_ABSENT,    \
           .expand = expand_command, KINDS(K_STR | K_LIST | K_NULL))
#define VARIABLES(name, column)                                                                    \
    STRING(name, column, NAMED, .flags = SCHEMA_NULLABLE, .expand = expand_variables,              \
           KINDS(K_LIST | K_MAP), ITEMS(K_STR | K_NUM | K_NULL))
#define EXTRA_HOSTS(column)                                                                        \
    STRING("extra_hosts", column, LIST, .flags = SCHEMA_PRINT_SORTED, .expand = expand_hosts,      \
           KINDS(K_LIST | K_MAP), ITEMS(K_STR | K_NUM | K_NULL))
#define FILE_REFERENCES(name, column)                                                              \
    MAP(name, (column) | STACK_REPEATS, file_reference, LIST, .short_key = "source",               \
        .identity = identity_target, .stack.merge_key = "source")
#define SECTION(name, of, expander, item_kinds)                                                    \
    MAP(name, YES | STACK_NAMES | STACK_REPLACE, of, NAMED, .expand = (expander), ITEMS(item_kinds))
#define LABELS                                                                                     \
    STRING("labels", YES, NAMED, KINDS(K_LIST | K_MAP), ITEMS(K_STR | K_NUM | K_BOOL | K_NULL))
#define OPTIONS(name, column) STRING(name, column, NAMED, ITEMS(K_STR | K_NUM))
#define DRIVER_OPTS           OPTIONS("driver_opts", YES | STACK_NAMES)
#define EXTERNAL              BOOL("external", YES, .members = external, KINDS(K_BOOL | K_MAP))

#define NO_MODELS "there is no Docker Model Runner"
#define USE_SERVICES                                                                               \
    "move each job to services, without its triggers\n"                                            \
    "  To run it on a schedule, add: deploy: {mode: replicated-job, labels: {swarm.cron: \"0 3 * " \
    "* *\"}}\n"                                                                                    \
    "  To run it only by hand, add: deploy: {replicas: 0}\n"                                       \
    "  Then use \"swarm service run STACK_NAME COMMAND\", or \"swarm compose run NAME\"."
#define USE_RESOURCES .stack.forbidden = "Set resource limits using deploy.resources"

/* ---- parts of a service ---------------------------------------------------------------------- */

static const struct schema file_reference[] = {
    STRING("source", YES, REQUIRED),
    STRING("target", YES),
    STRING("uid", YES),
    STRING("gid", YES),
    ROW("mode", FILE_MODE, YES, PRINT_ZERO),
    END,
};
static const struct schema ulimit[] = { INT("single", NO), INT("soft", YES), INT("hard", YES),
                                        END };
/* Stack files do not validate these keys. Here the stack column only affects their order. */
static const struct schema build[] = {
    PATH("context", YES),
    STRING("dockerfile", YES),
    STRING("dockerfile_inline", NO),
    STRING("entitlements", NO, LIST),
    VARIABLES("args", YES),
    STRING("provenance", NO),
    STRING("sbom", NO),
    STRING("ssh", NO, LIST, .expand = expand_ssh),
    LABELS,
    STRING("cache_from", YES, LIST),
    STRING("cache_to", NO, LIST),
    BOOL("no_cache", NO),
    STRING("no_cache_filter", NO, LIST),
    PATH("additional_contexts", NO, NAMED),
    BOOL("pull", NO),
    EXTRA_HOSTS(NO),
    STRING("isolation", NO, .choices = "default"),
    STRING("network", YES),
    STRING("target", YES),
    FILE_REFERENCES("secrets", NO),
    SIZE("shm_size", NO),
    STRING("tags", NO, LIST),
    MAP("ulimits", NO, ulimit, NAMED, .flags = SCHEMA_REPLACE, .short_key = "single"),
    STRING("platforms", NO, LIST),
    BOOL("privileged", NO),
    END,
};
static const struct schema hook[] = {
    COMMAND("command", NO),    STRING("user", NO),           BOOL("privileged", NO),
    STRING("working_dir", NO), VARIABLES("environment", NO), END,
};
static const struct schema watch_rule[] = {
    PATH("path", NO, REQUIRED),  STRING("action", NO, REQUIRED),
    STRING("target", NO),        MAP("exec", NO, hook, PRINT_ABSENT),
    STRING("include", NO, LIST), STRING("ignore", NO, LIST),
    BOOL("initial_sync", NO),    END,
};
static const struct schema develop[] = { MAP("watch", NO, watch_rule, LIST), END };
static const struct schema blkio_device[] = {
    STRING("path", NO, .flags = SCHEMA_PRINT_CAPITAL),
    INT("weight", NO, .flags = SCHEMA_PRINT_CAPITAL),
    SIZE("rate", NO, .flags = SCHEMA_PRINT_CAPITAL),
    END,
};
static const struct schema blkio[] = {
    INT("weight", NO),
    MAP("weight_device", NO, blkio_device, LIST),
    MAP("device_read_bps", NO, blkio_device, LIST),
    MAP("device_read_iops", NO, blkio_device, LIST),
    MAP("device_write_bps", NO, blkio_device, LIST),
    MAP("device_write_iops", NO, blkio_device, LIST),
    END,
};
static const struct schema credential_spec[] = { STRING("config", YES), STRING("file", YES),
                                                 STRING("registry", YES), END };
static const struct schema dependency[] = {
    STRING("condition", NO, .default_value = "service_started",
           .choices = "service_started, service_healthy, service_completed_successfully"),
    BOOL("restart", NO),
    BOOL("required", NO, PRINT_ZERO, .default_value = "true"),
    END,
};
static const struct schema device[] = { STRING("source", YES, REQUIRED), STRING("target", YES),
                                        STRING("permissions", YES), END };
static const struct schema device_request[] = {
    STRING("capabilities", YES, LIST),
    STRING("driver", YES),
    INT("count", YES, .expand = expand_count, KINDS(K_STR | K_INT)),
    STRING("device_ids", YES, LIST, ITEMS(K_STR | K_INT)),
    STRING("options", YES, NAMED),
    END,
};
static const struct schema env_file[] = { PATH("path", NO, REQUIRED), BOOL("required", NO),
                                          STRING("format", NO, .choices = "raw"), END };
static const struct schema extends[] = { PATH("file", NO), STRING("service", NO), END };
static const struct schema healthcheck[] = {
    STRING("test", YES | STACK_REPEATS | STACK_APPEND, LIST, .flags = SCHEMA_REPLACE,
           .expand = expand_test, KINDS(K_STR | K_LIST)),
    DURATION("timeout", YES, PRINT_ZERO),
    DURATION("interval", YES, PRINT_ZERO),
    INT("retries", YES, PRINT_ZERO, KINDS(K_NUM)),
    DURATION("start_period", YES, PRINT_ZERO),
    DURATION("start_interval", YES, PRINT_ZERO),
    BOOL("disable", YES),
    END,
};
static const struct schema logging[] = {
    STRING("driver", YES), STRING("options", YES, NAMED, ITEMS(K_STR | K_NUM | K_NULL)), END
};
static const struct schema attachment[] = {
    STRING("aliases", YES, LIST),
    OPTIONS("driver_opts", VERBATIM),
    INT("gw_priority", DROPPED),
    STRING("interface_name", DROPPED),
    STRING("ipv4_address", YES),
    STRING("ipv6_address", YES),
    STRING("link_local_ips", DROPPED, LIST),
    STRING("mac_address", DROPPED),
    INT("priority", DROPPED),
    BOOL("use_service_name_alias", YES, PRINT_ZERO),
    END,
};
static const struct schema port[] = {
    STRING("name", YES),
    STRING("mode", KEYWORD, .default_value = "ingress"),
    STRING("host_ip", YES),
    INT("target", YES, REQUIRED),
    STRING("published", VERBATIM, KINDS(K_INT)),
    STRING("protocol", KEYWORD, .default_value = "tcp"),
    STRING("app_protocol", YES),
    END,
};
static const struct schema mount_bind[] = {
    STRING("selinux", UNORDERED, .choices = "z, Z"),
    STRING("propagation", UNORDERED | STACK_ANY_CASE),
    BOOL("create_host_path", UNORDERED, .flags = SCHEMA_PRINT_FALSE),
    STRING("recursive", DROPPED, .choices = "enabled, disabled, writable, readonly"),
    END,
};
static const struct schema mount_volume[] = { STRING("labels", DROPPED, NAMED), BOOL("nocopy", YES),
                                              STRING("subpath", YES), END };
static const struct schema mount_tmpfs[] = { SIZE("size", VERBATIM | UNORDERED),
                                             INT("mode", UNORDERED, KINDS(K_NUM)), END };
static const struct schema mount_image[] = { STRING("subpath", NO), END };
static const struct schema mount[] = {
    STRING("type", YES, REQUIRED, .choices = "bind, volume, tmpfs, image"),
    STRING("source", YES),
    STRING("target", YES, REQUIRED),
    BOOL("read_only", YES),
    STRING("consistency", YES),
    MAP("bind", YES, mount_bind),
    MAP("volume", YES, mount_volume),
    MAP("tmpfs", YES, mount_tmpfs),
    MAP("cluster", VERBATIM, NULL, .flags = SCHEMA_STACK_ONLY),
    MAP("image", NO, mount_image),
    END,
};

/* ---- deploy ---------------------------------------------------------------------------------- */

static const struct schema update_config[] = {
    INT("parallelism", YES, PRINT_ZERO),
    DURATION("delay", YES),
    STRING("failure_action", YES),
    DURATION("monitor", YES),
    REAL("max_failure_ratio", YES),
    STRING("order", YES),
    END,
};
static const struct schema discrete_resource[] = { STRING("kind", YES, PRINT_ZERO),
                                                   INT("value", YES, PRINT_ZERO, KINDS(K_NUM)),
                                                   END };
static const struct schema generic_resource[] = {
    MAP("discrete_resource_spec", YES, discrete_resource), END
};
static const struct schema limits[] = {
    REAL("cpus", YES, KINDS(K_STR | K_NUM)),
    SIZE("memory", YES),
    INT("pids", YES),
    MAP("devices", DROPPED, device_request, LIST),
    MAP("generic_resources", NO, generic_resource, LIST),
    END,
};
static const struct schema reservations[] = {
    REAL("cpus", YES, KINDS(K_STR | K_NUM)),
    SIZE("memory", YES),
    INT("pids", NO),
    MAP("devices", YES, device_request, LIST),
    MAP("generic_resources", YES, generic_resource, LIST),
    END,
};
static const struct schema resources[] = { MAP("limits", YES, limits),
                                           MAP("reservations", YES, reservations), END };
static const struct schema restart_policy[] = {
    STRING("condition", KEYWORD),
    DURATION("delay", YES, PRINT_ZERO),
    INT("max_attempts", YES, PRINT_ZERO),
    DURATION("window", YES, PRINT_ZERO),
    END,
};
static const struct schema preference[] = { STRING("spread", YES), END };
static const struct schema placement[] = {
    STRING("constraints", YES | STACK_REPEATS, LIST),
    MAP("preferences", YES, preference, LIST),
    INT("max_replicas_per_node", YES),
    END,
};
static const struct schema deploy[] = {
    STRING("mode", YES),
    INT("replicas", YES, PRINT_ZERO),
    LABELS,
    MAP("update_config", YES, update_config),
    MAP("rollback_config", YES, update_config),
    MAP("resources", YES, resources, PRINT_ABSENT),
    MAP("restart_policy", YES, restart_policy),
    MAP("placement", YES, placement, PRINT_ABSENT),
    STRING("endpoint_mode", KEYWORD),
    END,
};

/* ---- a service ------------------------------------------------------------------------------- */

const struct schema schema_service[] = {
    STRING("profiles", DROPPED, LIST),
    STRING("annotations", DROPPED, NAMED),
    BOOL("attach", DROPPED, PRINT_ZERO),
    MAP("build", IGNORED | VERBATIM, build, .short_key = "context"),
    MAP("develop", DROPPED, develop),
    MAP("blkio_config", DROPPED, blkio),
    STRING("cap_add", YES, LIST),
    STRING("cap_drop", YES, LIST),
    STRING("cgroupns_mode", IGNORED, .flags = SCHEMA_STACK_ONLY),
    STRING("cgroup_parent", IGNORED),
    STRING("cgroup", DROPPED, .choices = "host, private"),
    INT("cpu_count", DROPPED),
    INT("cpu_percent", DROPPED),
    INT("cpu_period", DROPPED),
    INT("cpu_quota", DROPPED, USE_RESOURCES),
    INT("cpu_rt_period", DROPPED),
    INT("cpu_rt_runtime", DROPPED),
    REAL("cpus", NO, .stack.moved_to = "deploy.resources.limits.cpus"),
    STRING("cpuset", DROPPED, USE_RESOURCES),
    INT("cpu_shares", DROPPED, USE_RESOURCES),
    COMMAND("command", YES),
    FILE_REFERENCES("configs", YES),
    STRING("container_name", YES,
           .stack.deprecated = "Setting the container name is not supported."),
    MAP("credential_spec", YES | STACK_REPLACE, credential_spec,
        .unsupported = "it is for Windows"),
    MAP("depends_on", VERBATIM, dependency, NAMED, KINDS(K_LIST | K_MAP), ITEMS(K_ANY)),
    MAP("deploy", YES, deploy, KINDS(K_MAP | K_NULL)),
    STRING("device_cgroup_rules", DROPPED, LIST),
    MAP("devices", VERBATIM, device, LIST, .expand = expand_devices, .identity = identity_target,
        ITEMS(K_STR | K_MAP)),
    STRING("dns", YES, LIST, .expand = expand_dns, KINDS(K_STR | K_LIST)),
    STRING("dns_opt", DROPPED, LIST),
    STRING("dns_search", YES, LIST, KINDS(K_STR | K_LIST)),
    STRING("domainname", IGNORED),
    COMMAND("entrypoint", YES),
    UNSUPPORTED("provider", "every service must run as containers"),
    VARIABLES("environment", YES),
    MAP("env_file", VERBATIM, env_file, LIST, .short_key = "path", KINDS(K_STR | K_LIST),
        ITEMS(K_STR)),
    STRING("expose", YES, LIST, ITEMS(K_STR | K_NUM), .stack.is_valid = is_stack_expose,
           .stack.deprecated = "Exposing ports is unnecessary - services on the same network can "
                               "access each other's containers on any port."),
    MAP("extends", NO, extends, .short_key = "service", .stack.forbidden = STACK_USE_CONFIG),
    STRING("external_links", IGNORED, LIST),
    EXTRA_HOSTS(YES),
    STRING("group_add", DROPPED, LIST),
    MAP("gpus", YES, device_request, LIST, .expand = expand_gpus, KINDS(K_STR | K_LIST)),
    STRING("hostname", YES),
    MAP("healthcheck", YES, healthcheck),
    STRING("image", YES),
    BOOL("init", YES, PRINT_ZERO),
    STRING("ipc", YES),
    STRING("isolation", YES),
    LABELS,
    PATH("label_file", DROPPED, LIST),
    STRING("links", IGNORED, LIST),
    MAP("logging", YES, logging),
    SIZE("mem_limit", NO, USE_RESOURCES, .stack.moved_to = "deploy.resources.limits.memory"),
    SIZE("mem_reservation", NO, .stack.moved_to = "deploy.resources.reservations.memory"),
    SIZE("memswap_limit", DROPPED, USE_RESOURCES),
    SIZE("mem_swappiness", DROPPED),
    STRING("mac_address", IGNORED),
    UNSUPPORTED("models", NO_MODELS),
    STRING("network_mode", IGNORED),
    MAP("networks", YES | STACK_NAMES | STACK_REPLACE, attachment, NAMED, .flags = SCHEMA_NULLABLE,
        KINDS(K_LIST | K_MAP), ITEMS(K_MAP | K_NULL)),
    BOOL("oom_kill_disable", DROPPED),
    INT("oom_score_adj", YES),
    STRING("pid", VERBATIM, KINDS(K_STR | K_NUM | K_NULL)),
    INT("pids_limit", NO, .stack.moved_to = "deploy.resources.limits.pids"),
    STRING("platform", IGNORED | UNORDERED),
    MAP("ports", YES, port, LIST, .expand = expand_ports, .identity = identity_port,
        ITEMS(K_STR | K_NUM | K_MAP), .stack.is_valid = is_stack_port,
        .stack.merge_key = "published"),
    BOOL("privileged", YES),
    STRING("pull_policy", IGNORED | UNORDERED,
           .choices =
               "always, never, missing, if_not_present, build, daily, weekly, every_DURATION"),
    UNSUPPORTED("pull_refresh_after", "write pull_policy: every_DURATION, such as every_12h"),
    BOOL("read_only", YES),
    STRING("restart", IGNORED),
    STRING("runtime", DROPPED),
    INT("scale", NO, PRINT_ZERO, .stack.moved_to = "deploy.replicas"),
    FILE_REFERENCES("secrets", YES),
    STRING("security_opt", IGNORED, LIST),
    SIZE("shm_size", VERBATIM),
    BOOL("stdin_open", YES),
    DURATION("stop_grace_period", YES, PRINT_ZERO),
    STRING("stop_signal", YES),
    STRING("storage_opt", DROPPED, NAMED),
    STRING("sysctls", YES, NAMED, KINDS(K_LIST | K_MAP), ITEMS(K_STR | K_NUM | K_NULL)),
    STRING("tmpfs", YES, LIST, KINDS(K_STR | K_LIST)),
    BOOL("tty", YES),
    MAP("ulimits", YES, ulimit, NAMED, .flags = SCHEMA_REPLACE, .short_key = "single",
        ITEMS(K_INT | K_MAP)),
    ROW("umask", FILE_MODE, NO, .stack.forbidden = "Instead, " SCHEMA_SET_UMASK),
    BOOL("use_api_socket", DROPPED),
    STRING("user", YES),
    STRING("userns_mode", IGNORED),
    STRING("uts", DROPPED),
    STRING("volume_driver", NO,
           .stack.forbidden = "Instead of setting the volume driver on the service, define a "
                              "volume using the top-level `volumes` option and specify the driver "
                              "there."),
    MAP("volumes", YES, mount, LIST, .expand = expand_mounts, .identity = identity_target,
        ITEMS(K_STR | K_MAP), .stack.merge_key = "target"),
    STRING("volumes_from", NO, LIST,
           .stack.forbidden = "To share a volume between services, define it using the top-level "
                              "`volumes` option and reference it from each service that shares it "
                              "using the service-level `volumes` option."),
    STRING("working_dir", YES),
    MAP("pre_start", NO, schema_service, LIST, .flags = SCHEMA_OVERRIDES,
        .stack.forbidden = "Deploy the file with `swarm deploy`, which runs these steps."),
    BOOL("per_replica", NO), /* only in an entry of pre_start */
    MAP("post_start", DROPPED, hook, LIST),
    MAP("pre_stop", DROPPED, hook, LIST),
    END,
};

/* ---- the top level --------------------------------------------------------------------------- */

static const struct schema external[] = { STRING("name", YES), END };
static const struct schema ipam_pool[] = {
    STRING("subnet", UNORDERED),
    STRING("gateway", UNORDERED),
    STRING("ip_range", UNORDERED),
    OPTIONS("aux_addresses", VERBATIM | UNORDERED),
    END,
};
static const struct schema ipam[] = {
    STRING("driver", YES),
    MAP("config", YES, ipam_pool, LIST, .flags = SCHEMA_REPLACE),
    OPTIONS("options", VERBATIM),
    END,
};
static const struct schema network[] = {
    STRING("name", YES),
    STRING("driver", YES),
    DRIVER_OPTS,
    MAP("ipam", YES, ipam, PRINT_ABSENT),
    EXTERNAL,
    BOOL("internal", YES),
    BOOL("attachable", YES),
    LABELS,
    BOOL("enable_ipv4", DROPPED, PRINT_ZERO),
    BOOL("enable_ipv6", YES, PRINT_ZERO),
    END,
};
static const struct schema volume[] = {
    STRING("name", YES), STRING("driver", YES), DRIVER_OPTS, EXTERNAL, LABELS, END,
};
static const struct schema secret_or_config[] = {
    STRING("name", YES),
    PATH("file", YES),
    STRING("content", YES,
           .flags = SCHEMA_STACK_ONLY), /* the two formats print it at different places */
    STRING("environment", YES),
    STRING("content", NO, PRINT_ZERO),
    EXTERNAL,
    LABELS,
    STRING("driver", YES),
    DRIVER_OPTS,
    STRING("template_driver", YES),
    END,
};
static const struct schema include[] = {
    PATH("path", NO, LIST),
    PATH("project_directory", NO),
    PATH("env_file", NO, LIST),
    END,
};
static const struct schema root[] = {
    STRING("version", VERBATIM, KINDS(K_STR | K_NUM)),
    STRING("name", UNORDERED),
    MAP("include", NO, include, LIST, .short_key = "path"),
    MAP("services", YES | STACK_NAMES, schema_service, NAMED),
    SECTION("networks", network, expand_external, K_MAP | K_NULL),
    SECTION("volumes", volume, expand_volumes, K_MAP | K_NULL),
    SECTION("secrets", secret_or_config, expand_external, K_MAP),
    SECTION("configs", secret_or_config, expand_external, K_MAP),
    UNSUPPORTED("models", NO_MODELS),
    UNSUPPORTED("jobs", USE_SERVICES),
    END,
};

const struct schema schema_root = MAP("", YES, root);
