/* SPDX-License-Identifier: Apache-2.0
 * cluster_codec.c - JSON codecs for the specifications of nodes, networks, secrets, configs and the
 * swarm. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"
#include "common/json/table.h"
#include "common/rules/service/generated_secret.h"
#include "manager/api/codec/part_codec.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/api/control/control.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"

static const char *const roles[] = { "worker", "manager", NULL };
static const char *const availabilities[] = { "active", "pause", "drain", NULL };

static const struct codec_field node_fields[] = {
    F_CUSTOM("Name", part_read_name, part_write_name),
    F_CUSTOM("Labels", part_read_labels, part_write_labels),
    { .json = "Role",
      .kind = CODEC_ENUM,
      .offset = offsetof(Swarm__V1__NodeSpec, desired_role),
      .names = roles,
      .bad_name = "invalid Role",
      .flags = CODEC_ALWAYS | CODEC_CHOSEN },
    { .json = "Availability",
      .kind = CODEC_ENUM,
      .offset = offsetof(Swarm__V1__NodeSpec, availability),
      .names = availabilities,
      .bad_name = "invalid Availability",
      .flags = CODEC_ALWAYS | CODEC_CHOSEN },
};
const struct codec codec_node_spec =
    CODEC("NodeSpec", swarm__v1__node_spec__descriptor, node_fields);

/* Reads "Templating". The only supported driver is {"Name": "golang"}. */
static int read_templating(char **out, const json_t *v, struct sw_err *err)
{
    const json_t *name = docker_json_get(v, "Name"); /* docker-py writes "name" */

    if (!json_is_object(v) && !json_is_null(v))
        return codec_type_error(v, NULL, "Driver", err);
    if (json_object_size(docker_json_get(v, "Options")) > 0)
        return codec_refuse("Options", NULL, err);
    if (name != NULL && !json_is_string(name))
        return codec_type_error(name, "Name", "string", err);
    if (json_string_length(name) > 0 && strcmp(json_string_value(name), "golang") != 0)
        return codec_refuse("Name", json_string_value(name), err);
    pb_set_string(out, json_string_length(name) > 0 ? json_string_value(name) : "");
    return 0;
}

static int write_templating(const char *driver, json_t *o, const char *name)
{
    return driver[0] == '\0' ? 0 : json_object_set_new(o, name, json_pack("{ss}", "Name", driver));
}

static int read_secret_templating(void *msg, const json_t *v, struct sw_err *err)
{
    return read_templating(&((Swarm__V1__SecretSpec *)msg)->templating, v, err);
}

static int write_secret_templating(const void *msg, json_t *o, const char *name)
{
    return write_templating(((const Swarm__V1__SecretSpec *)msg)->templating, o, name);
}

static int read_config_templating(void *msg, const json_t *v, struct sw_err *err)
{
    return read_templating(&((Swarm__V1__ConfigSpec *)msg)->templating, v, err);
}

static int write_config_templating(const void *msg, json_t *o, const char *name)
{
    return write_templating(((const Swarm__V1__ConfigSpec *)msg)->templating, o, name);
}

static const struct codec_field other_driver_fields[] = {
    F_REFUSED_AS("Name", "a secret driver"),
    F_REFUSED_AS("Options", "a secret driver"),
};
static const struct codec codec_other_driver =
    CODEC("Driver", swarm__v1__secret_spec__descriptor, other_driver_fields);

static int read_secret_driver(void *msg, const json_t *v, struct sw_err *err)
{
    Swarm__V1__SecretSpec *spec = msg;
    json_t *options = docker_json_get(v, "Options");
    struct sw_generate g = sw_generate_default();
    const json_t *value;
    const char *key;

    if (strcmp(docker_json_text(v, "Name"), SW_GENERATE_DRIVER) != 0)
        return json_is_string(v) && json_string_length(v) == 0
                   ? 0
                   : codec_read(&codec_other_driver, msg, v, err);
    if (options != NULL && !json_is_object(options))
        return codec_type_error(options, "Options", "map[string]string", err);
    json_object_foreach(options, key, value)
    {
        if (!json_is_string(value))
            return codec_type_error(value, "Options", "string", err);
        if (sw_generate_set(&g, key, json_string_value(value), err) < 0)
            return err->code;
    }
    pb_free(spec->generator);
    spec->generator = pb_new(&swarm__v1__secret_generator__descriptor);
    spec->generator->length = g.length;
    pb_set_string(&spec->generator->charset, g.charset);
    return 0;
}

static int write_secret_driver(const void *msg, json_t *o, const char *name)
{
    const Swarm__V1__SecretGenerator *g = ((const Swarm__V1__SecretSpec *)msg)->generator;
    json_t *options = NULL;

    if (g == NULL)
        return 0;
    if (g->length != 0)
        options =
            json_pack("{s:s,s:o}", "charset", g->charset, "length", json_sprintf("%u", g->length));
    return json_object_set_new(
        o, name, json_pack("{s:s,s:o*}", "Name", SW_GENERATE_DRIVER, "Options", options));
}

static const struct codec_field secret_fields[] = {
    F_CUSTOM("Name", part_read_name, part_write_name),
    F_CUSTOM("Labels", part_read_labels, part_write_labels),
    { .json = "Data",
      .kind = CODEC_BASE64,
      .offset = offsetof(Swarm__V1__SecretSpec, data),
      .flags = CODEC_READ_ONLY },
    F_CUSTOM("Driver", read_secret_driver, write_secret_driver),
    F_CUSTOM("Templating", read_secret_templating, write_secret_templating),
};
const struct codec codec_secret_spec =
    CODEC("SecretSpec", swarm__v1__secret_spec__descriptor, secret_fields);

static const struct codec_field config_fields[] = {
    F_CUSTOM("Name", part_read_name, part_write_name),
    F_CUSTOM("Labels", part_read_labels, part_write_labels),
    F_ALWAYS(Swarm__V1__ConfigSpec, data, "Data", CODEC_BASE64),
    F_CUSTOM("Templating", read_config_templating, write_config_templating),
};
const struct codec codec_config_spec =
    CODEC("ConfigSpec", swarm__v1__config_spec__descriptor, config_fields);

/* ---- networks -------------------------------------------------------------------------------- */

static const char *const ipam_drivers[] = { "default", NULL };
static const char *const scopes[] = { "swarm", NULL };
static const char *const network_options[] = { "encrypted", "mtu", "com.docker.network.driver.mtu",
                                               "com.docker.network.driver.overlay.vxlanid_list",
                                               NULL };

static const struct codec_field ipam_config_fields[] = {
    F(Swarm__V1__IpamConfig, subnet, "Subnet", CODEC_STRING),
    F(Swarm__V1__IpamConfig, range, "IPRange", CODEC_STRING),
    F(Swarm__V1__IpamConfig, gateway, "Gateway", CODEC_STRING),
    F_LIST(Swarm__V1__IpamConfig, reserved, "AuxiliaryAddresses", CODEC_LABELS),
};
static const struct codec codec_ipam_config =
    CODEC("IPAMConfig", swarm__v1__ipam_config__descriptor, ipam_config_fields);

static const struct codec_field ipam_fields[] = {
    F_ONE_OF_OR_IGNORED(Swarm__V1__IpamOptions, driver, "Driver", ipam_drivers,
                        "IPAM.Driver not supported by swarmd"),
    F_MSGS(Swarm__V1__IpamOptions, configs, "Config", codec_ipam_config),
    F_IGNORED("Options"),
};
static const struct codec codec_ipam =
    CODEC("IPAM", swarm__v1__ipam_options__descriptor, ipam_fields);

typedef Swarm__V1__NetworkSpec N;
static const struct codec_field network_fields[] = {
    F_CUSTOM("Name", part_read_name, part_write_name),
    F_CUSTOM("Labels", part_read_labels, part_write_labels),
    F(N, driver, "Driver", CODEC_STRING),
    F(N, internal, "Internal", CODEC_BOOL),
    F(N, attachable, "Attachable", CODEC_BOOL),
    F(N, ingress, "Ingress", CODEC_BOOL),
    F(N, ipv6, "EnableIPv6", CODEC_BOOL),
    F_KEYS(N, driver_opts, "Options", network_options),
    F_MSG(N, ipam, "IPAM", codec_ipam),
    { .json = "Scope", .kind = CODEC_REFUSED, .names = scopes, .flags = CODEC_WARN },
    F_IGNORED("ConfigFrom"),
    F_REFUSED_AS("ConfigOnly", "a config-only network"),
};
const struct codec codec_network_spec =
    CODEC("NetworkCreate", swarm__v1__network_spec__descriptor, network_fields);

static const struct codec_field config_from_fields[] = {
    F(N, config_from, "Network", CODEC_STRING),
};
static const struct codec codec_config_from =
    CODEC("ConfigReference", swarm__v1__network_spec__descriptor, config_from_fields);

static const struct codec_field local_network_fields[] = {
    F_CUSTOM("Name", part_read_name, part_write_name),
    F_CUSTOM("Labels", part_read_labels, part_write_labels),
    F(N, driver, "Driver", CODEC_STRING),
    F(N, internal, "Internal", CODEC_BOOL),
    F(N, attachable, "Attachable", CODEC_BOOL),
    F(N, ingress, "Ingress", CODEC_BOOL),
    F(N, ipv6, "EnableIPv6", CODEC_BOOL),
    F_LIST(N, driver_opts, "Options", CODEC_LABELS),
    F_MSG(N, ipam, "IPAM", codec_ipam),
    F_PART("ConfigFrom", codec_config_from),
    F_REFUSED_AS("ConfigOnly", "a config-only network"),
};
const struct codec codec_local_network_spec =
    CODEC("NetworkCreate", swarm__v1__network_spec__descriptor, local_network_fields);

/* ---- swarm ----------------------------------------------------------------------------------- */

typedef Swarm__V1__ClusterSpec S;

/* As in Docker, 0 means "keep the current value", except for TaskHistoryRetentionLimit and
 * KeepOldSnapshots. Settings without an effect are stored, because tools such as Ansible compare them
 * with what they have sent. */
#define F_SWARM(m, js, k)         F_FLAGS(S, m, js, k, CODEC_ALWAYS | CODEC_NO_ZERO)
#define F_STORED(m, js, k, flags) F_FLAGS(S, m, js, k, CODEC_ALWAYS | CODEC_NO_EFFECT | (flags))

static const struct codec_field orchestration_fields[] = {
    F_ALWAYS(S, task_history_limit, "TaskHistoryRetentionLimit", CODEC_I32),
};
static const struct codec codec_orchestration =
    CODEC("OrchestrationConfig", swarm__v1__cluster_spec__descriptor, orchestration_fields);

static const struct codec_field raft_fields[] = {
    F_SWARM(snapshot_interval, "SnapshotInterval", CODEC_U64),
    F_STORED(keep_old_snapshots, "KeepOldSnapshots", CODEC_U64, 0),
    F_SWARM(log_entries_for_slow_followers, "LogEntriesForSlowFollowers", CODEC_U64),
    F_STORED(election_tick, "ElectionTick", CODEC_U32, CODEC_NO_ZERO),
    F_STORED(heartbeat_tick, "HeartbeatTick", CODEC_U32, CODEC_NO_ZERO),
};
static const struct codec codec_raft =
    CODEC("RaftConfig", swarm__v1__cluster_spec__descriptor, raft_fields);

static const struct codec_field dispatcher_fields[] = {
    F_SWARM(heartbeat_period_ns, "HeartbeatPeriod", CODEC_I64),
};
static const struct codec codec_dispatcher =
    CODEC("DispatcherConfig", swarm__v1__cluster_spec__descriptor, dispatcher_fields);

#define OWN_ROOT "an X.509 root certificate or key"
static const struct codec_field ca_fields[] = {
    F_SWARM(node_cert_expiry_ns, "NodeCertExpiry", CODEC_I64),
    F_REFUSED_AS("ExternalCAs", "an external CA"),
    F_REFUSED_AS("SigningCACert", OWN_ROOT),
    F_REFUSED_AS("SigningCAKey", OWN_ROOT),
    F_FLAGS(S, force_rotate, "ForceRotate", CODEC_U64, CODEC_NO_ZERO),
};
static const struct codec codec_ca =
    CODEC("CAConfig", swarm__v1__cluster_spec__descriptor, ca_fields);

static const struct codec_field encryption_fields[] = {
    F_ALWAYS(S, autolock, "AutoLockManagers", CODEC_BOOL),
    /* An extension: Docker's clients neither send nor read it. */
    F_FLAGS(S, data_key_period_ns, "DataKeyRotationPeriod", CODEC_I64, CODEC_NO_ZERO),
};
static const struct codec codec_encryption =
    CODEC("EncryptionConfig", swarm__v1__cluster_spec__descriptor, encryption_fields);

/* An empty object removes the default. An invalid one is ignored, as earlier versions ignored all. */
static int read_log_driver(void *msg, const json_t *v, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogDriver *d = NULL;
    const char *name = docker_json_str(v, "Name");
    const bool named = name != NULL && *name != '\0';
    struct sw_err why;
    S *spec = msg;

    if (named ? codec_decode(&codec_log_driver, v, &d, &why) < 0 ||
                    control_check_log_driver(d, &why) < 0
              : json_object_size(docker_json_get(v, "Options")) > 0)
        return codec_ignore(NULL) ? 0 : codec_refuse(NULL, NULL, err);
    pb_free(spec->default_log_driver);
    spec->default_log_driver = sw_steal(d);
    return 0;
}

static int write_log_driver(const void *msg, json_t *o, const char *name)
{
    const Swarm__V1__LogDriver *d = ((const S *)msg)->default_log_driver;

    return d != NULL ? json_object_set_new(o, name, codec_write(&codec_log_driver, d)) : 0;
}

static const struct codec_field default_fields[] = {
    F_CUSTOM("LogDriver", read_log_driver, write_log_driver),
};
static const struct codec codec_defaults =
    CODEC("TaskDefaults", swarm__v1__cluster_spec__descriptor, default_fields);

static int read_name(void *msg, const json_t *v, struct sw_err *err)
{
    const char *s = json_string_value(v);

    return s != NULL && s[0] == '\0' ? 0 : part_read_name(msg, v, err);
}

static const struct codec_field cluster_fields[] = {
    F_CUSTOM("Name", read_name, part_write_name),
    F_CUSTOM("Labels", part_read_labels, part_write_labels),
    F_PART("Orchestration", codec_orchestration),
    F_PART("Raft", codec_raft),
    F_PART("Dispatcher", codec_dispatcher),
    F_PART("CAConfig", codec_ca),
    F_PART("TaskDefaults", codec_defaults),
    F_PART("EncryptionConfig", codec_encryption),
};
const struct codec codec_cluster_spec =
    CODEC("Spec", swarm__v1__cluster_spec__descriptor, cluster_fields);
