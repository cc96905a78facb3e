/* SPDX-License-Identifier: Apache-2.0
 *
 * service update, scale, rollback: read the spec, change it, write it back. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/https/route.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/wait.h"
#include "cli/spec/imageref.h"
#include "cli/spec/labels.h"
#include "cli/spec/mounts.h"
#include "cli/spec/parts.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"
#include "common/rules/service/autoscale.h"

#define CONTAINER "TaskTemplate.ContainerSpec."
#define HIDDEN(x) NULL

const struct option service_update_options[] = {
    SERVICE_OPTIONS(HIDDEN),
    { "args", 0, OPT_STRING, "command", "Service command args", NULL, words_check, false },
    { "config-add", 0, OPT_LIST, "config", "Add or update a config file on a service", NULL,
      config_check, false },
    OPTION_LIST("config-rm", 0, "Remove a configuration file"),
    OPTION_LIST("constraint-add", 0, "Add or update a placement constraint"),
    OPTION_LIST("constraint-rm", 0, "Remove a constraint"),
    { "container-label-add", 0, OPT_LIST, NULL, "Add or update a container label", NULL,
      label_check, false },
    OPTION_LIST("container-label-rm", 0, "Remove a container label by its key"),
    { "dns-add", 0, OPT_LIST, NULL, "Add or update a custom DNS server", NULL, ip_check, false },
    OPTION_LIST("dns-option-add", 0, "Add or update a DNS option"),
    OPTION_LIST("dns-option-rm", 0, "Remove a DNS option"),
    OPTION_LIST("dns-rm", 0, "Remove a custom DNS server"),
    OPTION_LIST("dns-search-add", 0, "Add or update a custom DNS search domain"),
    OPTION_LIST("dns-search-rm", 0, "Remove a DNS search domain"),
    { "env-add", 0, OPT_LIST, NULL, "Add or update an environment variable", NULL, env_check,
      false },
    OPTION_LIST("env-rm", 0, "Remove an environment variable"),
    OPTION_BOOL("force", 0, "Force update even if no changes require it"),
    { "generic-resource-add", 0, OPT_LIST, NULL, "Add a Generic resource", NULL, generic_check,
      false },
    OPTION_LIST("generic-resource-rm", 0, "Remove a Generic resource"),
    OPTION_LIST("group-add", 0, "Add an additional supplementary user group to the container"),
    OPTION_LIST("group-rm", 0,
                "Remove a previously added supplementary user group from the container"),
    { "host-add", 0, OPT_LIST, NULL, "Add a custom host-to-IP mapping (\"host:ip\")", NULL,
      host_check, false },
    OPTION_LIST("host-rm", 0, "Remove a custom host-to-IP mapping (\"host:ip\")"),
    OPTION_STRING("image", 0, "Service image tag"),
    { "label-add", 0, OPT_LIST, NULL, "Add or update a service label", NULL, label_check, false },
    OPTION_LIST("label-rm", 0, "Remove a label by its key"),
    { "mount-add", 0, OPT_LIST, "mount", "Add or update a mount on a service", NULL, mounts_check,
      false },
    OPTION_LIST("mount-rm", 0, "Remove a mount by its target path"),
    { "network-add", 0, OPT_LIST, "network", "Add a network", NULL, network_check, false },
    OPTION_LIST("network-rm", 0, "Remove a network"),
    { "placement-pref-add", 0, OPT_LIST, "pref", "Add a placement preference", NULL, pref_check,
      false },
    { "placement-pref-rm", 0, OPT_LIST, "pref", "Remove a placement preference", NULL, pref_check,
      false },
    { "publish-add", 0, OPT_LIST, "port", "Add or update a published port", NULL, ports_check,
      false },
    { "publish-rm", 0, OPT_LIST, "port", "Remove a published port by its target port", NULL,
      ports_check, false },
    OPTION_BOOL("rollback", 0, "Rollback to previous specification"),
    { "route-add", 0, OPT_LIST, "route", "Add or update an HTTPS route (HOST[/PATH][,OPTION...])",
      NULL, route_check, false },
    { "route-rm", 0, OPT_LIST, "route", "Remove an HTTPS route by its host and path", NULL,
      route_check, false },
    { "secret-add", 0, OPT_LIST, "secret", "Add or update a secret on a service", NULL,
      secret_check, false },
    OPTION_LIST("secret-rm", 0, "Remove a secret"),
    OPTION_LIST("sysctl-add", 0, "Add or update a Sysctl option"),
    OPTION_LIST("sysctl-rm", 0, "Remove a Sysctl option"),
    { "ulimit-add", 0, OPT_LIST, "ulimit", "Add or update a ulimit option", "[]", ulimit_check,
      false },
    OPTION_LIST("ulimit-rm", 0, "Remove a ulimit option"),
    OPTION_END,
};

/* Update an existing service. @extra: query behind the version, without '?'.
 * @answer: as for service_send(); may be NULL. */
static int post_update(struct cli *cli, const json_t *service, const char *auth, const char *extra,
                       struct sw_err *err)
{
    json_auto_t *answer = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/services/", js_str(service, "ID"), "/update");
    sw_buf_printf(&url, "?version=%lld", (long long)js_int(service, "Version.Index"));
    sw_buf_puts(&url, extra);
    return service_send(cli, sw_buf_str(&url), js_get(service, "Spec"), auth, &answer, err);
}

/* @before: the service as it was read for the request, which has succeeded. */
static void expect(struct verdict *v, struct cli *cli, const struct args *args,
                   const json_t *before, bool is_rollback)
{
    verdict_expect(v, cli, args,
                   &(struct verdict_request){ .id = js_str(before, "ID"),
                                              .name = js_str(before, "Spec.Name"),
                                              .before = before,
                                              .is_rollback = is_rollback });
}

/* @before: see struct wait_request. */
static int wait_as_requested(struct verdict *v, struct cli *cli, const struct args *args,
                             const json_t *before, struct sw_err *err)
{
    const struct wait_request request = { args->pos.v[0], before, args_bool(args, "quiet"), false };

    if (verdict_is_requested(args))
        return verdict_wait(v, cli, args);
    if (args_bool(args, "detach"))
        return 0;
    return wait_change(cli, &request, err);
}

static int check_rollback(const struct args *args, struct sw_err *err)
{
    for (size_t i = 0; i < args->n_options; i++) {
        const char *name = args->options[i].name;

        if (args->values[i].set && strcmp(name, "rollback") != 0 && strcmp(name, "detach") != 0 &&
            strcmp(name, "quiet") != 0 && strcmp(name, "wait") != 0 &&
            strcmp(name, "wait-timeout") != 0)
            return sw_err_set(err, SW_E_INVALID, "other flags may not be combined with --rollback");
    }
    return 0;
}

/* Scaling, restarts and rollbacks go on while the nodes have different releases. */
static bool is_deploy(const struct args *args)
{
    static const char *const others[] = {
        "detach",   "force",    "max-concurrent", "no-resolve-image", "quiet",
        "replicas", "rollback", "wait",           "wait-timeout",     "with-registry-auth"
    };

    for (size_t i = 0; i < args->n_options; i++) {
        bool is_other = false;

        for (size_t k = 0; k < SW_ARRAY_LEN(others); k++)
            is_other |= strcmp(args->options[i].name, others[k]) == 0;
        if (args->values[i].set && !is_other)
            return true;
    }
    return false;
}

static int new_mode(json_t *spec, const struct args *args, struct sw_err *err)
{
    bool job = js_get(spec, "Mode.ReplicatedJob") != NULL;

    if (args_set(args, "replicas")) {
        if (js_get(spec, "Mode.Replicated") == NULL && !job)
            return sw_err_set(err, SW_E_INVALID, "replicas can only be used with replicated mode");
        js_set_int(spec, job ? "Mode.ReplicatedJob.TotalCompletions" : "Mode.Replicated.Replicas",
                   args_int(args, "replicas"));
    }
    if (args_set(args, "max-concurrent")) {
        if (!job)
            return sw_err_set(err, SW_E_INVALID,
                              "max-concurrent can only be used with replicated-job mode");
        js_set_int(spec, "Mode.ReplicatedJob.MaxConcurrent", args_int(args, "max-concurrent"));
    }
    if (args_bool(args, "force"))
        js_set_int(spec, "TaskTemplate.ForceUpdate", js_int(spec, "TaskTemplate.ForceUpdate") + 1);
    return 0;
}

static int new_command(json_t *spec, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    if (args_set(args, "args")) {
        if (text_words(args_str(args, "args"), &words, err) < 0)
            return err->code;
        js_set(spec, CONTAINER "Args", js_strings(&words));
    }
    if (args_set(args, "image")) {
        SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(args_str(args, "image"));

        js_set_str(spec, CONTAINER "Image", tagged != NULL ? tagged : args_str(args, "image"));
    }
    return 0;
}

/* Read, change, write: once. @unresolved: the image the registry knows nothing of, returned, or
 * NULL. @was: returned, the service before a successful request. */
static int update_once(struct cli *cli, const struct args *args, char **unresolved, json_t **was,
                       struct verdict *verdict, struct sw_err *err)
{
    const char *name = args->pos.v[0];
    SW_CLEANUP(sw_free_ptr) char *auth = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf extra = SW_BUF_INIT;
    json_auto_t *service = NULL;
    json_auto_t *before = NULL;
    json_t *spec;

    if (cmd_get(cli, "/services/", name, &service, err) < 0 ||
        (args_bool(args, "rollback") && check_rollback(args, err) < 0))
        return err->code;
    before = json_deep_copy(service);
    spec = js_obj(service, "Spec");
    if (new_command(spec, args, err) < 0 || service_flags(spec, args, err) < 0 ||
        new_mode(spec, args, err) < 0 || service_edit(cli, spec, args, err) < 0 ||
        service_label_check(spec, args, err) < 0 || route_flags(cli, spec, args, err) < 0 ||
        (is_deploy(args) && service_check_deploy(cli, NULL, err) < 0))
        return err->code;
    if (args_bool(args, "with-registry-auth"))
        auth = service_auth(spec);
    if (args_set(args, "image") && !args_bool(args, "no-resolve-image")) {
        SW_CLEANUP(sw_free_ptr) char *image = cli_strdup(js_str(spec, CONTAINER "Image"));

        if (!service_resolve_image(cli, spec, auth) && *unresolved == NULL)
            *unresolved = sw_steal(image);
    }
    if (auth == NULL)
        sw_buf_puts(&extra, "&registryAuthFrom=spec");
    if (args_bool(args, "rollback"))
        sw_buf_puts(&extra, "&rollback=previous");
    if (post_update(cli, service, auth, sw_buf_str(&extra), err) < 0)
        return err->code;
    expect(verdict, cli, args, before, args_bool(args, "rollback"));
    *was = json_incref(before);
    return 0;
}

int service_run_update(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *name = args->pos.v[0];
    SW_CLEANUP(sw_free_ptr) char *unresolved = NULL;
    json_auto_t *before = NULL;
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    unsigned tries = 0;
    int r;

    if (verdict_check_options(args, err) < 0)
        return err->code;
    do
        r = update_once(cli, args, &unresolved, &before, &verdict, err);
    while (cmd_lost_race(r, err, &tries));
    if (r < 0)
        return r;
    if (unresolved != NULL)
        service_warn_unresolved(unresolved);
    printf("%s\n", name);
    fflush(stdout);
    return wait_as_requested(&verdict, cli, args, args_bool(args, "rollback") ? NULL : before, err);
}

static int rollback_to(struct cli *cli, const char *name, uint64_t version, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = NULL;

    url_path(&url, "/services/", name, "/rollback");
    sw_buf_printf(&url, "?to=%llu", (unsigned long long)version);
    if (cli_call(cli, "POST", sw_buf_str(&url), NULL, &answer, err) < 0)
        return err->code;
    cmd_warnings(answer);
    return 0;
}

static int rollback_once(struct cli *cli, const struct args *args, struct verdict *verdict,
                         struct sw_err *err)
{
    const char *name = args->pos.v[0];
    json_auto_t *service = NULL;
    int r;

    if ((!args_set(args, "to") || verdict_is_requested(args)) &&
        cmd_get(cli, "/services/", name, &service, err) < 0)
        return err->code;
    r = args_set(args, "to") ? rollback_to(cli, name, args_uint(args, "to"), err)
                             : post_update(cli, service, NULL, "&rollback=previous", err);
    if (r == 0)
        expect(verdict, cli, args, service, true);
    return r;
}

int service_run_rollback(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    unsigned tries = 0;
    int r;

    if (verdict_check_options(args, err) < 0)
        return err->code;
    do
        r = rollback_once(cli, args, &verdict, err);
    while (cmd_lost_race(r, err, &tries));
    if (r < 0)
        return r;
    printf("%s\n", args->pos.v[0]);
    fflush(stdout);
    return wait_as_requested(&verdict, cli, args, NULL, err);
}

static bool is_autoscaled(const json_t *spec)
{
    SW_CLEANUP(labels_fini) struct sw_labels labels = labels_of(spec);
    struct sw_label_err ignored;
    struct sw_autoscale settings;

    return sw_autoscale_parse(&labels, &settings, &ignored) == 0;
}

static int scale_once(struct cli *cli, const struct args *args, const char *name, uint64_t n,
                      struct verdict *verdict, struct sw_err *err)
{
    json_auto_t *service = NULL;
    json_auto_t *before = NULL;

    if (cmd_get(cli, "/services/", name, &service, err) < 0)
        return sw_err_wrap(err, "%s", name);
    if (is_autoscaled(js_get(service, "Spec")))
        return sw_err_set(err, SW_E_INVALID,
                          "%s: the service is autoscaled; change its bounds with \"service update "
                          "--autoscale-min\" or \"--autoscale-max\"",
                          name);
    before = json_deep_copy(service);
    if (js_get(service, "Spec.Mode.Replicated") != NULL)
        js_set_int(service, "Spec.Mode.Replicated.Replicas", (int64_t)n);
    else if (js_get(service, "Spec.Mode.ReplicatedJob") != NULL)
        js_set_int(service, "Spec.Mode.ReplicatedJob.TotalCompletions", (int64_t)n);
    else
        return sw_err_set(err, SW_E_INVALID,
                          "%s: scale can only be used with replicated or replicated-job mode",
                          name);
    if (post_update(cli, service, NULL, "", err) < 0)
        return sw_err_wrap(err, "%s", name);
    expect(verdict, cli, args, before, false);
    return 0;
}

static int scale_one(struct cli *cli, const struct args *args, const char *name, const char *count,
                     struct verdict *verdict, struct sw_err *err)
{
    struct sw_err why;
    unsigned tries = 0;
    uint64_t n;
    int r;

    if (text_uint(count, &n, &why) < 0)
        return sw_err_set(err, SW_E_INVALID, "%s: invalid replicas value %s: %s", name, count,
                          why.msg);
    do
        r = scale_once(cli, args, name, n, verdict, err);
    while (cmd_lost_race(r, err, &tries));
    if (r < 0)
        return r;
    printf("%s scaled to %llu\n", name, (unsigned long long)n);
    fflush(stdout);
    return 0;
}

int service_run_scale(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv scaled = { 0 };
    SW_CLEANUP(strv_fini) struct strv failures = { 0 };
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    bool converges = !args_bool(args, "detach") && !verdict_is_requested(args);

    if (verdict_check_options(args, err) < 0)
        return err->code;
    for (size_t i = 0; i < args->pos.n; i++) {
        const char *arg = args->pos.v[i];
        const char *eq = strchr(arg, '=');
        SW_CLEANUP(sw_free_ptr) char *command = command_say(cli, "service scale");

        if (eq == NULL || eq == arg || eq[1] == '\0')
            return sw_err_set(err, SW_E_INVALID,
                              "invalid scale specifier '%s'.\nSee '%s --help'.\n\nUsage:  %s "
                              "SERVICE=REPLICAS [SERVICE=REPLICAS...]\n\nScale one or multiple "
                              "replicated services",
                              arg, command, command);
    }
    for (size_t i = 0; i < args->pos.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *count = text_cut(args->pos.v[i], '=', &name);

        if (scale_one(cli, args, name, count, &verdict, err) < 0)
            strv_add(&failures, err->msg);
        else
            strv_add(&scaled, name);
    }
    for (size_t i = 0; i < scaled.n && converges; i++) {
        if (wait_service(cli, scaled.v[i], false, err) < 0)
            strv_take(&failures, cli_printf("%s: %s", scaled.v[i], err->msg));
    }
    for (size_t i = 0; i < failures.n; i++)
        fprintf(stderr, "%s\n", failures.v[i]);
    return verdict_wait(&verdict, cli, args) != 0 || failures.n > 0;
}
