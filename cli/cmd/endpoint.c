/* SPDX-License-Identifier: Apache-2.0
 * endpoint.c - resolve options, environment and contexts to a daemon address. */
#include "cli/cmd/endpoint.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/client/context.h"
#include "cli/cmd/system/manager_list.h"
#include "common/base/macro.h"

#define SWARMD_SOCKET  "/run/swarm/swarm.sock"
#define DOCKERD_SOCKET "/var/run/docker.sock"

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL ? value : "";
}

const char *endpoint_host_variable(void)
{
    return *variable("SWARM_HOST") != '\0'    ? "SWARM_HOST"
           : *variable("DOCKER_HOST") != '\0' ? "DOCKER_HOST"
                                              : NULL;
}

static char *default_host(const struct args *global)
{
    static const char *const sockets[] = { SWARMD_SOCKET, DOCKERD_SOCKET };
    const char *name = endpoint_host_variable();

    if (args_set(global, "host"))
        return cli_strdup(args_str(global, "host"));
    if (name != NULL)
        return cli_strdup(getenv(name));
    /* A stopped swarmd leaves its socket, so a command that is meant for it never reaches dockerd. */
    for (size_t i = 0; i < SW_ARRAY_LEN(sockets); i++) {
        if (access(sockets[i], F_OK) == 0)
            return cli_printf("unix://%s", sockets[i]);
    }
    return cli_printf("unix://%s", sockets[0]);
}

/* ---- certificates ---------------------------------------------------------------------------- */

/* Returns the path given by @option, or else that of the default @file if it exists, or NULL. */
static const char *certificate(const struct args *global, const char *option, const char *file)
{
    const char *dir = variable("DOCKER_CERT_PATH");
    char *path;

    if (args_set(global, option))
        return cli_strdup(args_str(global, option));
    path = *dir != '\0' ? cli_printf("%s/%s", dir, file) : config_path(file);
    if (access(path, F_OK) == 0)
        return path;
    sw_free(path);
    return NULL;
}

static void find_tls(struct cli *cli, const struct args *global)
{
    struct client_tls *t = &cli->tls;
    bool https = text_prefix(cli->host, "https://");
    bool is_tcp = https || text_prefix(cli->host, "tcp://") || strstr(cli->host, "://") == NULL;

    t->verify = args_set(global, "tlsverify") ? args_bool(global, "tlsverify")
                                              : *variable("DOCKER_TLS_VERIFY") != '\0' || https;
    t->on = t->verify || args_set(global, "tlsverify") || args_bool(global, "tls") ||
            *variable("DOCKER_TLS") != '\0';
    if (!t->on || !is_tcp)
        return;
    t->cert = certificate(global, "tlscert", "cert.pem");
    t->key = certificate(global, "tlskey", "key.pem");
    if (t->verify)
        t->ca = certificate(global, "tlscacert", "ca.pem");
    /* https:// alone does not ask for a private CA, so a ca.pem may belong to another daemon. */
    t->system_cas = https && !args_set(global, "tlscacert") && !args_set(global, "tlsverify") &&
                    *variable("DOCKER_TLS_VERIFY") == '\0';
    if (t->verify && t->ca == NULL && !https) {
        SW_CLEANUP(sw_free_ptr) char *usual = config_path("ca.pem");
        const char *dir = variable("DOCKER_CERT_PATH");

        (void)sw_err_set(&cli->endpoint_error, SW_E_INVALID,
                         "unable to resolve docker endpoint: open %s%s: no such file or directory",
                         *dir != '\0' ? dir : usual, *dir != '\0' ? "/ca.pem" : "");
    }
}

static const char *context_tls_file(const char *name, const char *file)
{
    char *path = context_tls_path(name, "docker", file);

    if (access(path, F_OK) == 0)
        return path;
    sw_free(path);
    return NULL;
}

/* ---- selection ------------------------------------------------------------------------------- */

void endpoint_fini(struct cli *cli)
{
    const char *const all[] = { cli->context, cli->host, cli->tls.ca, cli->tls.cert, cli->tls.key };

    for (size_t i = 0; i < SW_ARRAY_LEN(all); i++)
        sw_free((char *)(uintptr_t)all[i]);
    cli->context = cli->host = NULL;
    json_decref(sw_steal(cli->managers));
    strv_fini(&cli->former_hosts);
    cli->tls = (struct client_tls){ .on = false };
    cli->endpoint_error = (struct sw_err){ 0 };
}

void endpoint_default(struct cli *cli, const struct args *global)
{
    endpoint_fini(cli);
    cli->context = cli_strdup(CONTEXT_DEFAULT);
    cli->host = default_host(global);
    find_tls(cli, global);
}

bool endpoint_is_missing(const struct cli *cli)
{
    return strcmp(cli->host, "unix://" SWARMD_SOCKET) == 0 && access(SWARMD_SOCKET, F_OK) < 0 &&
           errno == ENOENT;
}

void endpoint_of_context(struct cli *cli, const struct args *global, const char *name)
{
    json_auto_t *meta = NULL;
    const char *host;

    cli->context = cli_strdup(name);
    if (context_load(name, &meta, &cli->endpoint_error) < 0) {
        (void)sw_err_wrap(&cli->endpoint_error, "unable to resolve docker endpoint");
        cli->host = cli_strdup("");
        return;
    }
    host = js_str(meta, "Endpoints.docker.Host");
    cli->host = *host != '\0' ? cli_strdup(host) : default_host(global);
    cli->tls.ca = context_tls_file(name, "ca.pem");
    cli->tls.cert = context_tls_file(name, "cert.pem");
    cli->tls.key = context_tls_file(name, "key.pem");
    cli->tls.verify = !js_bool(meta, "Endpoints.docker.SkipTLSVerify");
    cli->tls.on = !cli->tls.verify || cli->tls.ca != NULL || cli->tls.cert != NULL;
    if (manager_list_is_possible(cli->host, &cli->tls))
        cli->managers = manager_list_of_context(meta);
}

int endpoint_find(struct cli *cli, const struct args *global, struct sw_err *err)
{
    const char *given = args_str(global, "context");
    bool open = *given == '\0' && !args_set(global, "host") && endpoint_host_variable() == NULL;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (*given != '\0' && args_set(global, "host"))
        return sw_err_set(err, SW_E_INVALID,
                          "conflicting options: cannot specify both --host and --context");
    if (open)
        given = variable("DOCKER_CONTEXT");
    name = open && *given == '\0' ? config_context() : cli_strdup(given);
    if (*name == '\0' || strcmp(name, CONTEXT_DEFAULT) == 0)
        endpoint_default(cli, global);
    else
        endpoint_of_context(cli, global, name);
    return 0;
}
