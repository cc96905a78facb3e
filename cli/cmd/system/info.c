/* SPDX-License-Identifier: Apache-2.0
 *
 * info: one template over /info, a few numbers turned into text before. */
#include <string.h>

#include "cli/client/api_fields.h"
#include "cli/client/auth.h"
#include "cli/cmd/pretty.h"
#include "cli/cmd/system/client_info.h"
#include "cli/cmd/system/system.h"
#include "cli/render/human.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/rules/service/volume.h"

static const char server_template[] = {
#embed "info.tmpl" suffix(, 0)
};

static void human_ns(json_t *c, const char *key, int64_t ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    human_duration(&b, ns);
    js_set_str(c, key, sw_buf_str(&b));
}

static void cluster(json_t *c)
{
    const json_t *spec = js_get(c, "Swarm.Cluster.Spec");
    SW_CLEANUP(sw_buf_fini) struct sw_buf pools = SW_BUF_INIT;
    json_t *raft = json_object();
    size_t i;
    json_t *p;

    js_set_bool(c, "ShowCluster",
                js_bool(c, "Swarm.ControlAvailable") && *js_str(c, "Swarm.Error") == '\0' &&
                    js_get(c, "Swarm.Cluster") != NULL);
    json_array_foreach(js_get(c, "Swarm.Cluster.DefaultAddrPool"), i, p)
    {
        sw_buf_printf(&pools, "%s  ", json_string_value(p));
    }
    js_set_str(c, "Pools", sw_buf_str(&pools));
    js_set_int(c, "History", js_int(spec, "Orchestration.TaskHistoryRetentionLimit"));
    js_set_str(c, "LostVolume", cmd_label(spec, SW_LABEL_LOST_VOLUME));
    js_set_str(c, "DrainVolume", cmd_label(spec, SW_LABEL_DRAIN_VOLUME));
    js_set_int(raft, "SnapshotInterval", js_int(spec, "Raft.SnapshotInterval"));
    js_set_int(raft, "KeepOldSnapshots", js_int(spec, "Raft.KeepOldSnapshots"));
    js_set_int(raft, "HeartbeatTick", js_int(spec, "Raft.HeartbeatTick"));
    js_set_int(raft, "ElectionTick", js_int(spec, "Raft.ElectionTick"));
    json_object_set_new(c, "Raft", raft);
    js_set_bool(c, "HasOld", js_get(spec, "Raft.KeepOldSnapshots") != NULL);
    human_ns(c, "Heartbeat", js_int(spec, "Dispatcher.HeartbeatPeriod"));
    human_ns(c, "Expiry", js_int(spec, "CAConfig.NodeCertExpiry"));
    js_set_int(c, "ForceRotate", js_int(spec, "CAConfig.ForceRotate"));
    js_set_bool(c, "Autolock", js_bool(spec, "EncryptionConfig.AutoLockManagers"));
    js_set_bool(c, "Rotating", js_bool(c, "Swarm.Cluster.RootRotationInProgress"));
}

static void managers(json_t *c)
{
    json_t *out = json_array();
    size_t i;
    json_t *m;

    json_array_foreach(js_get(c, "Swarm.RemoteManagers"), i, m)
    {
        js_append_str(out, js_str(m, "Addr"));
    }
    js_sort_strings(out);
    json_object_set_new(c, "Managers", out);
}

/* "name=seccomp,profile=default" -> {Name: "seccomp", Options: ["Profile: default"]} */
static void security(json_t *c)
{
    json_t *out = json_array();
    size_t i;
    json_t *s;

    json_array_foreach(js_get(c, "SecurityOptions"), i, s)
    {
        SW_CLEANUP(sw_free_ptr) char *text = cli_strdup(json_string_value(s));
        json_t *o = json_object();
        char *save = NULL;

        for (char *kv = strtok_r(text, ",", &save); kv != NULL; kv = strtok_r(NULL, ",", &save)) {
            char *eq = strchr(kv, '=');

            if (eq == NULL) {
                js_set_str(o, "Name", kv);
            } else if (strncmp(kv, "name=", 5) == 0) {
                js_set_str(o, "Name", eq + 1);
            } else {
                SW_CLEANUP(sw_free_ptr) char *line = NULL;

                *eq = '\0';
                line = cli_printf("%s: %s", strcmp(kv, "profile") == 0 ? "Profile" : kv, eq + 1);
                js_append_str(js_arr(o, "Options"), line);
            }
        }
        json_array_append_new(out, o);
    }
    json_object_set_new(c, "Security", out);
}

static void insecure(json_t *c)
{
    const json_t *index = js_get(c, "RegistryConfig.IndexConfigs");
    json_t *out = json_array();
    const char *key;
    json_t *v;

    json_object_foreach((json_t *)(uintptr_t)index, key, v)
    {
        if (!js_bool(v, "Secure"))
            js_append_str(out, key);
    }
    json_array_extend(out, js_get(c, "RegistryConfig.InsecureRegistryCIDRs"));
    json_object_set_new(c, "Insecure", out);
}

/* A cluster of two managers loses its state's majority with either of them. */
static void warn(const json_t *info)
{
    if (js_bool(info, "Swarm.ControlAvailable") && js_int(info, "Swarm.Managers") == 2)
        fprintf(
            stderr,
            "WARNING: Running Swarm in a two-manager configuration. This configuration provides\n"
            "         no fault tolerance, and poses a high risk to lose control over the cluster.\n"
            "         Refer to https://docs.docker.com/engine/swarm/admin_guide/ to configure the\n"
            "         Swarm for fault-tolerance.\n\n");
    cmd_warnings(js_get(info, "Swarm"));
    cmd_warnings(info);
}

/* API 1.49 and 1.50 removed fields, such as BridgeNfIptables, that existing templates use. They are
 * taken from the response for 1.44, if the daemon still supports that version. */
static int format_info(struct cli *cli, const char *format, json_t *info, struct sw_err *err)
{
    struct client_stream s = {
        .method = "GET", .path = "/info", .upload_fd = -1, .version = "1.44"
    };
    json_auto_t *merged = NULL;
    struct sw_err ignored;

    json_object_set_new(info, "ClientInfo", client_info_json(cli));
    if (!api_version_less(client_api_version(cli->client), "1.49") &&
        client_call_auth(cli->client, &s, &merged, &ignored) == 0 &&
        json_object_update_recursive(merged, info) == 0)
        return system_format(format, merged, err);
    return system_format(format, info, err);
}

int system_run_info(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *format = args_str(args, "format");
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    json_auto_t *info = NULL;
    json_t *c;
    const char *state;
    int r = cli_get(cli, "/info", &info, err);

    client_info_use_reported_version(cli, info);
    if (*format != '\0')
        return r < 0 ? r : format_info(cli, format, info, err);
    printf("Client:\n Version:    %s\n Context:    %s\n Debug Mode: false\n", sw_version,
           cli->context);
    if (r < 0) {
        printf("\nServer:\n");
        return r;
    }
    c = json_deep_copy(info);
    state = js_str(info, "Swarm.LocalNodeState");
    js_set_bool(c, "ShowSwarm",
                strcmp(state, "inactive") != 0 && strcmp(state, "locked") != 0 && *state != '\0');
    cluster(c);
    managers(c);
    security(c);
    insecure(c);
    json_object_set(c, "Mirrors", js_arr(c, "RegistryConfig.Mirrors"));
    js_set_str(c, "Memory", "0B");
    pretty_bytes(c, "Memory", info, "MemTotal");
    pretty_print(&out, server_template, c);
    fputs(sw_buf_str(&out), stdout);
    fflush(stdout);
    warn(info);
    return 0;
}
