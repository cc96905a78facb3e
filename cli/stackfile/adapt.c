/* SPDX-License-Identifier: Apache-2.0
 * adapt.c - the keys of a project that are refused, and those for a service's container, resources
 * and restarts. A key that needs no action stays in the tree, where the conversion ignores it. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "cli/base/text.h"
#include "cli/stackfile/adapt_priv.h"
#include "common/base/macro.h"
#include "common/rules/log_driver.h"
#include "common/rules/service/cron.h"

#define CPU_PERIOD_US 100000 /* the kernel's default */
#define SECRETS_DIR   "/run/secrets/"
#define ONLY_COMPOSE  "only standalone containers have it"

static const struct refused_key service_keys[] = {
    { "blkio_config", NULL, ONLY_COMPOSE },
    { "cgroup", "private", ONLY_COMPOSE },
    { "cgroup_parent", NULL, ONLY_COMPOSE },
    { "cpu_rt_period", "0", "there is no real-time scheduling" },
    { "cpu_rt_runtime", "0", "there is no real-time scheduling" },
    { "cpuset", NULL, "the nodes have different CPUs; use cpus" },
    { "device_cgroup_rules", NULL, "list the devices under devices" },
    { "isolation", "default", "it is for Windows" },
    { "mac_address", NULL, "each task gets its own address" },
    { "post_start", NULL, "run the command in the entrypoint, or in a service of its own" },
    { "pre_stop", NULL, "handle the stop signal in the entrypoint" },
    { "runtime", "runc", "there are no other runtimes; for GPUs, use gpus" },
    { "storage_opt", NULL, "a container's file system has no options" },
    { "use_api_socket", "false", "mount the node's socket under volumes" },
    { "uts", NULL, "use hostname: \"{{.Node.Hostname}}\"" },
    { "volume_driver", "local", "set the driver in the top-level volumes" },
    { NULL, NULL, NULL },
};
static const struct refused_key limit_keys[] = {
    { "devices", NULL, "move it to reservations" },
    { "generic_resources", NULL, "move it to reservations" },
    { NULL, NULL, NULL },
};

void adapt_collect(const struct adapter *a, int result)
{
    if (result < 0)
        strv_add(a->refusals, a->err->msg);
}

void adapt_refuse(const struct adapter *a, const struct yn *map, const struct refused_key *keys)
{
    for (const struct refused_key *k = keys; k->key != NULL; k++) {
        const struct yn *value = yn_get(map, k->key);
        const char *text = yn_text(value);

        if (yn_is(value, YN_BOOL))
            text = yn_is_true(value) ? "true" : "false";
        if (yn_count(value) > 0 ||
            (*text != '\0' && (k->accepted == NULL || strcmp(text, k->accepted) != 0)))
            adapt_collect(a, yn_fail(value, a->err, "not supported in a cluster: %s", k->why));
    }
}

/* The managers would refuse it only after other services have been deployed. Invalid options of the
 * drivers that write files get a warning from them. */
static int check_logging(const struct adapter *a, const struct yn *logging)
{
    const char *driver = yn_text(yn_get(logging, "driver"));
    const struct yn *given = yn_get(logging, "options");
    size_t n = sw_log_driver_sends(driver) ? yn_count(given) : 0;
    SW_CLEANUP(sw_free_ptr) struct sw_log_option *options = sw_calloc(n + 1, sizeof(*options));
    struct sw_err why;

    for (size_t i = 0; i < n; i++)
        options[i] = (struct sw_log_option){ given->items[i].key, yn_text(given->items[i].value) };
    if (*driver != '\0' && sw_log_driver_check(driver, options, n, &why) < 0)
        return yn_fail(logging, a->err, "%s", why.msg);
    return 0;
}

/* ---- resources and restarts ------------------------------------------------------------------ */

static void set_default_text(struct yn *service, const char *path, const char *text,
                             const struct yn *at)
{
    SW_CLEANUP(yn_free_ptr) struct yn *value = yn_string(text, at);

    yn_set_default(service, path, value);
}

static void adapt_resources(struct yn *service)
{
    const struct yn *quota = yn_get(service, "cpu_quota");
    int64_t period_us = yn_number(yn_get(service, "cpu_period"));
    struct yn *ulimits = yn_get(service, "ulimits");

    if (yn_number(quota) > 0) {
        SW_CLEANUP(sw_free_ptr)
        char *cpus = cli_printf("%.3f", (double)yn_number(quota) /
                                            (double)(period_us > 0 ? period_us : CPU_PERIOD_US));

        set_default_text(service, "cpus", cpus, quota);
    }
    for (const struct schema *m = schema_service; m->key != NULL; m++) {
        const struct yn *value = m->stack.moved_to != NULL ? yn_get(service, m->key) : NULL;

        if (value != NULL && strcmp(yn_text(value), "-1") != 0) /* unlimited */
            yn_set_default(service, m->stack.moved_to, value);
    }
    for (size_t i = 0; i < yn_count(ulimits); i++) {
        struct yn *single = yn_take(ulimits->items[i].value, "single");

        if (single != NULL)
            yn_replace(&ulimits->items[i].value, single);
    }
}

static bool must_complete(const struct adapter *a, const char *name)
{
    for (size_t i = 0; i < a->services->n; i++) {
        const struct yn *entry = yn_get(yn_get(a->services->items[i].value, "depends_on"), name);

        if (strcmp(yn_text(yn_get(entry, "condition")), "service_completed_successfully") == 0)
            return true;
    }
    return false;
}

/* Compose also accepts the values of "restart" here. */
static void adapt_restart_condition(struct yn *policy)
{
    const struct yn *given = yn_get(policy, "condition");
    const char *text = yn_text(given);

    if (strcmp(text, "always") == 0 || strcmp(text, "unless-stopped") == 0)
        yn_set(policy, "condition", yn_string("any", given));
    else if (strcmp(text, "no") == 0)
        yn_set(policy, "condition", yn_string("none", given));
}

static void adapt_restart(const struct adapter *a, const char *name, struct yn *service)
{
    const struct yn *restart = yn_get(service, "restart");
    const bool is_step = must_complete(a, name);
    const bool retries = text_prefix(yn_text(restart), "on-failure");
    const char *mode = yn_text(yn_at(service, "deploy.mode"));

    if (is_step)
        yn_set(service, ADAPT_STEP, yn_bool(true, service));
    if (yn_at(service, "deploy.restart_policy") != NULL ||
        !(is_step || retries || strcmp(yn_text(restart), "no") == 0))
        return;
    /* For a step, this also replaces "always" from a shared anchor, with which it would never complete. */
    restart = restart != NULL ? restart : service;
    if (!retries)
        set_default_text(service, "deploy.restart_policy.condition", "none", restart);
    /* A task that exits early pauses an update or rollback even with status 0. With one replica, there is
     * no other task that the pause would protect. */
    if ((*mode == '\0' || strcmp(mode, "replicated") == 0) &&
        yn_number(yn_at(service, "deploy.replicas")) <= 1 &&
        yn_get(yn_at(service, "deploy.labels"), SW_CRON) == NULL) {
        set_default_text(service, "deploy.update_config.failure_action", "continue", restart);
        set_default_text(service, "deploy.rollback_config.failure_action", "continue", restart);
    }
}

/* ---- the container --------------------------------------------------------------------------- */

static bool is_in_word(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

/* @text begins with "{{". The word "secret" in an action counts in any case and syntax, so that the manager
 * refuses a wrong call, whose text would otherwise be the password. */
static bool is_service_template(const char *text)
{
    static const char *const words[] = { ".Service.", ".Node.", ".Task.", "\"{{\"" };
    bool in_action = false;

    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++) {
        if (strstr(text, words[i]) != NULL)
            return true;
    }
    for (const char *p = text; *p != '\0'; p++) {
        in_action = text_prefix(p, "{{") || (in_action && !text_prefix(p, "}}"));
        if (in_action && *p == '.' && is_in_word(p[-1]))
            continue; /* a field of something else, as in .Values.secret */
        if (in_action && !is_in_word(*p) && strncasecmp(p + 1, "secret", strlen("secret")) == 0) {
            const char *end = p + 1 + strlen("secret");

            if (!is_in_word(*end == 's' ? end[1] : *end))
                return true;
        }
    }
    return false;
}

/* The variables of a service are templates, but Compose passes "{{" on to the application. */
static void escape_template(struct yn **value)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf escaped = SW_BUF_INIT;
    const char *text = yn_text(*value);
    const char *braces = strstr(text, "{{");

    if (braces == NULL || is_service_template(braces))
        return;
    for (; braces != NULL; braces = strstr(text, "{{")) {
        sw_buf_printf(&escaped, "%.*s{{\"{{\"}}", (int)(braces - text), text);
        text = braces + 2;
    }
    sw_buf_puts(&escaped, text);
    yn_replace(value, yn_string(sw_buf_str(&escaped), *value));
}

static void adapt_file_references(const struct yn *list, bool secrets)
{
    for (size_t i = 0; i < yn_count(list); i++) {
        struct yn *reference = list->items[i].value;
        const char *target = yn_text(yn_get(reference, "target"));
        const struct yn *given = yn_get(reference, "mode");
        struct sw_err ignored; /* the loader has checked it */
        uint32_t mode;

        if (given != NULL && text_mode(yn_text(given), &mode, &ignored) == 0)
            yn_set(reference, "mode", yn_int(mode, given));
        /* As "stack deploy" sends it, so that a change of the command replaces no task. */
        if (secrets && text_prefix(target, SECRETS_DIR))
            yn_set(reference, "target", yn_string(target + strlen(SECRETS_DIR), reference));
    }
}

static int check_command(const struct adapter *a, const struct yn *command)
{
    return command != NULL && command->cut_at != '\0'
               ? yn_fail(command, a->err, NORMALIZE_CUT, command->cut_at)
               : 0;
}

static void adapt_container(struct yn *service)
{
    const struct yn *environment = yn_get(service, "environment");
    struct yn *entrypoint = yn_get(service, "entrypoint");
    const char *host = yn_text(yn_get(service, "hostname"));
    const char *domain = yn_text(yn_get(service, "domainname"));

    for (size_t i = 0; i < yn_count(environment); i++)
        escape_template(&environment->items[i].value);
    if (yn_is(entrypoint, YN_SEQ) && entrypoint->n == 0) /* [""] removes that of the image */
        yn_append(entrypoint, yn_string("", entrypoint));
    if (yn_is_true(yn_at(service, "healthcheck.disable")))
        yn_del(yn_get(service, "healthcheck"), "test");
    if (*host != '\0' && *domain != '\0' && strpbrk(host, ".{") == NULL) {
        SW_CLEANUP(sw_free_ptr) char *full = cli_printf("%s.%s", host, domain);

        adapt_add_alias(service, host);
        yn_set(service, "hostname", yn_string(full, yn_get(service, "hostname")));
    }
    adapt_file_references(yn_get(service, "secrets"), true);
    adapt_file_references(yn_get(service, "configs"), false);
}

static bool uses_secret(const struct yn *service, const struct yn_item *secret)
{
    const struct yn *references = yn_get(service, "secrets");
    const struct yn *labels = yn_at(service, "deploy.labels");
    const char *name = yn_text(yn_get(secret->value, "name"));

    for (size_t i = 0; i < yn_count(references); i++) {
        if (strcmp(yn_text(yn_get(references->items[i].value, "source")), secret->key) == 0)
            return true;
    }
    for (size_t i = 0; i < yn_count(labels); i++) {
        const char *auth = strstr(yn_text(labels->items[i].value), "auth="); /* of a route */

        if (auth != NULL &&
            (strstr(auth, secret->key) != NULL || (*name != '\0' && strstr(auth, name) != NULL)))
            return true;
    }
    return false;
}

/* An external secret is neither read nor stored in the cluster, but a build still finds its file. */
static void omit_unused_secrets(const struct adapter *a)
{
    const struct yn *secrets = yn_get(a->root, "secrets");

    for (size_t i = 0; i < yn_count(secrets); i++) {
        bool is_used = false;

        for (size_t k = 0; k < a->services->n; k++)
            is_used |= uses_secret(a->services->items[k].value, &secrets->items[i]);
        if (!is_used)
            yn_set(secrets->items[i].value, "external", yn_bool(true, secrets));
    }
}

int adapt_project(struct compose *c, const char *dir, const struct compose_world *world,
                  struct sw_err *err)
{
    const struct adapter a = {
        c->root,     yn_get(c->root, "services"), yn_text(yn_get(c->root, "name")), world, err,
        &c->refusals
    };

    c->project_dir = dir;
    if (yn_count(a.services) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "the project has no services, or none in an active profile");
    adapt_networks(&a);
    adapt_mounts(&a);
    for (size_t i = 0; i < a.services->n; i++) {
        struct yn *service = a.services->items[i].value;

        adapt_refuse(&a, service, service_keys);
        adapt_refuse(&a, yn_at(service, "deploy.resources.limits"), limit_keys);
        adapt_collect(&a, check_logging(&a, yn_get(service, "logging")));
        adapt_collect(&a, check_command(&a, yn_get(service, "entrypoint")));
        adapt_collect(&a, check_command(&a, yn_get(service, "command")));
        adapt_resources(service);
        adapt_restart(&a, a.services->items[i].key, service);
        adapt_restart_condition(yn_at(service, "deploy.restart_policy"));
        adapt_container(service);
    }
    omit_unused_secrets(&a);
    return adapt_names(&a);
}
