/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>
#include <unistd.h>

#include "cli/cmd/https/route.h"
#include "cli/cmd/option_map.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/wait.h"
#include "cli/spec/imageref.h"
#include "cli/spec/mounts.h"
#include "cli/spec/parts.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"

#define TASK      "TaskTemplate."
#define CONTAINER "TaskTemplate.ContainerSpec."
#define SHOWN(x)  x

const struct option service_create_options[] = {
    SERVICE_OPTIONS(SHOWN),
    { "config", 0, OPT_LIST, "config", "Specify configurations to expose to the service", NULL,
      config_check, false },
    OPTION_LIST("constraint", 0, "Placement constraints"),
    { "container-label", 0, OPT_LIST, NULL, "Container labels", NULL, label_check, false },
    { "dns", 0, OPT_LIST, NULL, "Set custom DNS servers", NULL, ip_check, false },
    OPTION_LIST("dns-option", 0, "Set DNS options"),
    OPTION_LIST("dns-search", 0, "Set custom DNS search domains"),
    { "env", 'e', OPT_LIST, NULL, "Set environment variables", NULL, env_check, false },
    OPTION_LIST("env-file", 0, "Read in a file of environment variables"),
    { "generic-resource", 0, OPT_LIST, NULL, "User defined resources", NULL, generic_check, false },
    OPTION_LIST("group", 0, "Set one or more supplementary user groups for the container"),
    { "host", 0, OPT_LIST, NULL, "Set one or more custom host-to-IP mappings (host:ip)", NULL,
      host_check, false },
    { "label", 'l', OPT_LIST, NULL, "Service labels", NULL, label_check, false },
    { "mode", 0, OPT_STRING, NULL,
      "Service mode (\"replicated\", \"global\", \"replicated-job\", \"global-job\")", "replicated",
      NULL, false },
    { "mount", 0, OPT_LIST, "mount", "Attach a filesystem mount to the service", NULL, mounts_check,
      false },
    OPTION_STRING("name", 0, "Service name"),
    { "network", 0, OPT_LIST, "network", "Network attachments", NULL, network_check, false },
    { "placement-pref", 0, OPT_LIST, "pref", "Add a placement preference", NULL, pref_check,
      false },
    { "publish", 'p', OPT_LIST, "port", "Publish a port as a node port", NULL, ports_check, false },
    { "route", 0, OPT_LIST, "route", "Serve the service over HTTPS at HOST[/PATH][,OPTION...]",
      NULL, route_check, false },
    { "secret", 0, OPT_LIST, "secret", "Specify secrets to expose to the service", NULL,
      secret_check, false },
    OPTION_LIST("sysctl", 0, "Sysctl options"),
    { "ulimit", 0, OPT_LIST, "ulimit", "Ulimit options", "[]", ulimit_check, false },
    OPTION_END,
};

/* Members in the order in which docker sends them. */
static json_t *skeleton(const struct args *args)
{
    json_t *spec = json_object();

    js_set_str(spec, "Name", args_str(args, "name"));
    js_obj(spec, "Labels");
    js_set_str(spec, CONTAINER "Image", args->pos.v[0]);
    js_set_bool(spec, CONTAINER "Init", false);
    js_obj(spec, CONTAINER "DNSConfig");
    js_obj(spec, TASK "Resources.Limits");
    js_obj(spec, TASK "Resources.Reservations");
    js_obj(spec, TASK "Placement");
    js_set_int(spec, TASK "ForceUpdate", 0);
    js_obj(spec, "Mode");
    js_set_str(spec, "EndpointSpec.Mode", "vip");
    return spec;
}

static const struct option_map lists[] = {
    { "label", "Labels", AS_MAP },
    { "container-label", CONTAINER "Labels", AS_MAP },
    { "group", CONTAINER "Groups", AS_LIST },
    { "dns", CONTAINER "DNSConfig.Nameservers", AS_LIST },
    { "dns-search", CONTAINER "DNSConfig.Search", AS_LIST },
    { "dns-option", CONTAINER "DNSConfig.Options", AS_LIST },
    { "sysctl", CONTAINER "Sysctls", AS_MAP },
    { "constraint", TASK "Placement.Constraints", AS_LIST },
};

static int set_env(const struct cli *cli, json_t *spec, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv env = { 0 };

    if (cmd_env(cli, args, &env, err) < 0)
        return err->code;
    if (env.n > 0)
        js_set(spec, CONTAINER "Env", js_strings(&env));
    return 0;
}

static int set_mounts(json_t *spec, const struct args *args, struct sw_err *err)
{
    const struct strv *l = args_list(args, "mount");
    SW_CLEANUP(sw_free_ptr) char *cwd = cmd_cwd();

    for (size_t i = 0; i < l->n; i++) {
        json_t *m = NULL;

        if (mounts_parse(l->v[i], cwd, &m, err) < 0)
            return err->code;
        json_array_append_new(js_arr(spec, CONTAINER "Mounts"), m);
    }
    return 0;
}

static int set_hosts(json_t *spec, const struct args *args, struct sw_err *err)
{
    const struct strv *l = args_list(args, "host");

    for (size_t i = 0; i < l->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *host = NULL;

        if (host_parse(l->v[i], &host, err) < 0)
            return err->code;
        js_append_str(js_arr(spec, CONTAINER "Hosts"), host);
    }
    return 0;
}

static int set_refs(struct cli *cli, json_t *spec, const struct args *args, const char *kind,
                    struct sw_err *err)
{
    bool secret = strcmp(kind, "Secret") == 0;
    const struct strv *l = args_list(args, secret ? "secret" : "config");
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf(CONTAINER "%ss", kind);

    for (size_t i = 0; i < l->n; i++) {
        json_t *ref = NULL;

        if (file_ref_parse(l->v[i], kind, &ref, err) < 0)
            return err->code;
        json_array_append_new(js_arr(spec, path), ref);
    }
    return service_refs(cli, kind, js_get(spec, path), err);
}

static int set_networks(struct cli *cli, json_t *spec, const struct args *args, struct sw_err *err)
{
    size_t i;
    json_t *n;

    if (option_map_parse(spec, TASK "Networks", args_list(args, "network"), network_parse, err) < 0)
        return err->code;
    json_array_foreach(js_get(spec, TASK "Networks"), i, n)
    {
        SW_CLEANUP(sw_free_ptr) char *id = NULL;

        if (service_network_id(cli, js_str(n, "Target"), &id, err) < 0)
            return err->code;
        js_set_str(n, "Target", id);
    }
    return 0;
}

static bool says_how_to_update(const struct args *args)
{
    static const char *const words[] = { "parallelism", "delay", "failure-action",
                                         "monitor",     "order", "max-failure-ratio" };

    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++) {
        SW_CLEANUP(sw_free_ptr) char *update = cli_printf("update-%s", words[i]);
        SW_CLEANUP(sw_free_ptr) char *rollback = cli_printf("rollback-%s", words[i]);

        if (args_set(args, update) || args_set(args, rollback))
            return true;
    }
    return false;
}

static int set_mode(json_t *spec, const struct args *args, struct sw_err *err)
{
    const char *standard = *args_str(args, "cron") != '\0' ? "replicated-job" : "replicated";
    const char *mode = args_set(args, "mode") ? args_str(args, "mode") : standard;
    bool replicas = args_set(args, "replicas");
    bool concurrent = args_set(args, "max-concurrent");
    bool global = strcmp(mode, "global") == 0 || strcmp(mode, "global-job") == 0;

    if (global && replicas)
        return sw_err_set(err, SW_E_INVALID,
                          "replicas can only be used with replicated or replicated-job mode");
    if (global && args_uint(args, "replicas-max-per-node") > 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "replicas-max-per-node can only be used with replicated or replicated-job mode");
    if (concurrent && strcmp(mode, "replicated-job") != 0)
        return sw_err_set(err, SW_E_INVALID,
                          "max-concurrent can only be used with replicated-job mode");
    if (strstr(mode, "-job") != NULL && says_how_to_update(args))
        return sw_err_set(err, SW_E_INVALID,
                          "update and rollback configuration is not supported for jobs");
    if (strcmp(mode, "global") == 0) {
        js_obj(spec, "Mode.Global");
    } else if (strcmp(mode, "global-job") == 0) {
        js_obj(spec, "Mode.GlobalJob");
    } else if (strcmp(mode, "replicated") == 0) {
        js_obj(spec, "Mode.Replicated");
        if (replicas)
            js_set_int(spec, "Mode.Replicated.Replicas", args_int(args, "replicas"));
    } else if (strcmp(mode, "replicated-job") == 0) {
        js_obj(spec, "Mode.ReplicatedJob");
        if (replicas || concurrent)
            js_set_int(spec, "Mode.ReplicatedJob.MaxConcurrent",
                       args_int(args, concurrent ? "max-concurrent" : "replicas"));
        if (replicas)
            js_set_int(spec, "Mode.ReplicatedJob.TotalCompletions", args_int(args, "replicas"));
    } else {
        return sw_err_set(err, SW_E_INVALID,
                          "Unknown mode: %s, only replicated and global supported", mode);
    }
    return 0;
}

static int set_ports(json_t *spec, const struct args *args, struct sw_err *err)
{
    const struct strv *l = args_list(args, "publish");

    for (size_t i = 0; i < l->n; i++) {
        if (ports_parse(l->v[i], js_arr(spec, "EndpointSpec.Ports"), err) < 0)
            return err->code;
    }
    return 0;
}

static int build(struct cli *cli, const struct args *args, json_t *spec, struct sw_err *err)
{
    option_map_apply(spec, args, lists, SW_ARRAY_LEN(lists));
    for (size_t i = 1; i < args->pos.n; i++)
        js_append_str(js_arr(spec, CONTAINER "Args"), args->pos.v[i]);
    caps_effective(args_list(args, "cap-add"), args_list(args, "cap-drop"),
                   js_obj(spec, "TaskTemplate.ContainerSpec"));
    if (set_env(cli, spec, args, err) < 0 || set_mounts(spec, args, err) < 0 ||
        set_hosts(spec, args, err) < 0 ||
        option_map_parse(spec, CONTAINER "Ulimits", args_list(args, "ulimit"), ulimit_parse, err) <
            0 ||
        option_map_parse(spec, TASK "Placement.Preferences", args_list(args, "placement-pref"),
                         pref_parse, err) < 0 ||
        option_map_parse(spec, TASK "Resources.Reservations.GenericResources",
                         args_list(args, "generic-resource"), generic_parse, err) < 0 ||
        service_flags(spec, args, err) < 0 || set_mode(spec, args, err) < 0 ||
        set_ports(spec, args, err) < 0 || service_label_check(spec, args, err) < 0 ||
        route_flags(cli, spec, args, err) < 0)
        return err->code;
    if (set_networks(cli, spec, args, err) < 0 || set_refs(cli, spec, args, "Secret", err) < 0 ||
        set_refs(cli, spec, args, "Config", err) < 0)
        return err->code;
    return 0;
}

int service_run_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *spec = skeleton(args);
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(js_str(spec, CONTAINER "Image"));
    SW_CLEANUP(sw_free_ptr) char *auth = NULL;
    const char *id;
    json_auto_t *answer = NULL;
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    bool resolved = true;

    if (verdict_check_options(args, err) < 0 || build(cli, args, spec, err) < 0 ||
        service_check_deploy(cli, NULL, err) < 0)
        return err->code;
    if (tagged != NULL)
        js_set_str(spec, CONTAINER "Image", tagged);
    if (args_bool(args, "with-registry-auth"))
        auth = service_auth(spec);
    if (!args_bool(args, "no-resolve-image"))
        resolved = service_resolve_image(cli, spec, auth);
    if (service_send(cli, "/services/create", spec, auth, &answer, err) < 0)
        return err->code;
    id = js_str(answer, "ID");
    if (!resolved)
        service_warn_unresolved(tagged != NULL ? tagged : js_str(spec, CONTAINER "Image"));
    printf("%s\n", id);
    fflush(stdout);
    verdict_expect(&verdict, cli, args,
                   &(struct verdict_request){
                       .id = id, .name = args_set(args, "name") ? args_str(args, "name") : id });
    if (verdict_is_requested(args))
        return verdict_wait(&verdict, cli, args);
    if (args_bool(args, "detach"))
        return 0;
    return wait_service(cli, id, args_bool(args, "quiet"), err);
}
