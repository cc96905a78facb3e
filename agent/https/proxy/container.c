/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/container.h"

#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/https/proxy/model/items.h"
#include "agent/https/proxy/placeholder.h"
#include "agent/https/proxy/runtime.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/rules/https/health.h"
#include "common/rules/route.h"
#include "proto/pb.h"

#define CONFIG_DIR      "/etc/haproxy"
#define CONFIG          CONFIG_DIR "/haproxy.cfg"
#define TLS_CONFIG      CONFIG_DIR "/openssl.cnf"
#define VERIFIER        "/" PROXY_VERIFIER
#define VERIFIER_SOCKET PROXY_SOCKET_DIR "/htpasswd.sock"
/* Distributions do not assign this ID. A process of the same user could read the private keys. */
#define USER        "65443:65443"
#define THREADS_MAX 8 /* OpenSSL 3.0 gets slower with more */

/* OpenSSL would cache two sessions in each TLS 1.3 handshake, and HAProxy has no option for their number. */
static const char tls_config[] = "openssl_conf = init\n"
                                 "[init]\nssl_conf = ssl\n"
                                 "[ssl]\nsystem_default = tls\n"
                                 "[tls]\nNumTickets = 1\n";

static const char *find_program(void)
{
    static const char *const paths[] = { "/usr/local/sbin/haproxy", "/usr/sbin/haproxy",
                                         "/usr/bin/haproxy" };

    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++)
        if (access(paths[i], X_OK) == 0)
            return paths[i];
    return NULL;
}

unsigned proxy_container_backends(const Swarm__V1__ContainerConfig *config)
{
    static const char prefix[] = SW_PROXY_ENV_BACKENDS "=";
    const Swarm__V1__ContainerSpec *c = config->container;
    uint64_t backends = 0;

    for (size_t i = 0; i < c->n_env; i++)
        if (strncmp(c->env[i], prefix, strlen(prefix)) == 0)
            backends = sw_uint_or(c->env[i] + strlen(prefix), 0);
    return backends == 0 ? 1 : (unsigned)SW_MIN(backends, (uint64_t)PROXY_BACKENDS_MAX);
}

static void add_addresses(Swarm__V1__ContainerSpec *c, const char *name, int port, int drain_port)
{
    SW_CLEANUP(sw_free_ptr)
    char *ip6 = access("/proc/sys/net/ipv6", F_OK) == 0
                    ? sw_asprintf(",:::%d,:::%d", port, drain_port)
                    : sw_strdup("");

    pb_add(&c->n_env, &c->env,
           sw_asprintf("%s=0.0.0.0:%d,0.0.0.0:%d%s", name, port, drain_port, ip6));
}

/* haproxy.cfg refers to the variables PROXY_*. */
static void set_environment(Swarm__V1__ContainerSpec *c, unsigned backends)
{
    int threads = THREADS_MAX;
    cpu_set_t cpus;

    if (sched_getaffinity(0, sizeof(cpus), &cpus) == 0)
        threads = SW_MIN(CPU_COUNT(&cpus), THREADS_MAX);
    pb_add(&c->n_env, &c->env, sw_asprintf(SW_PROXY_ENV_BACKENDS "=%u", backends));
    pb_add(&c->n_env, &c->env, sw_asprintf("PROXY_THREADS=%d", threads));
    pb_add(&c->n_env, &c->env, sw_strdup("OPENSSL_CONF=" TLS_CONFIG));
    pb_add(&c->n_env, &c->env, sw_strdup("PROXY_SOCKET=" PROXY_SOCKET));
    add_addresses(c, "PROXY_HTTP", 80, SW_HTTP_DRAIN_PORT);
    add_addresses(c, "PROXY_HTTPS", 443, SW_HTTPS_DRAIN_PORT);
}

static Swarm__V1__Mount *add_mount(Swarm__V1__ContainerSpec *c, const char *target)
{
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    pb_set_string(&m->target, target);
    pb_add(&c->n_mounts, &c->mounts, m);
    return m;
}

static void set_mounts(Swarm__V1__ContainerSpec *c)
{
    static const char *const of_node[] = { "/usr", "/lib", "/lib64" };
    Swarm__V1__Mount *m = add_mount(c, PROXY_SOCKET_DIR);

    m->type = SWARM__V1__MOUNT__TYPE__TMPFS;
    m->tmpfs_size = 65536;
    for (size_t i = 0; i < SW_ARRAY_LEN(of_node); i++) {
        if (access(of_node[i], F_OK) < 0)
            continue;
        m = add_mount(c, of_node[i]);
        m->read_only = true;
        pb_set_string(&m->source, of_node[i]);
    }
}

/* Begins the command. The verifier forks, and then executes the rest of its arguments. */
static void add_verifier(Swarm__V1__ContainerSpec *c, const char *libexec_dir)
{
    SW_CLEANUP(sw_free_ptr) char *program = sw_asprintf("%s" VERIFIER, libexec_dir);
    Swarm__V1__Mount *m;

    if (access(program, X_OK) < 0)
        return;
    m = add_mount(c, VERIFIER);
    m->read_only = true;
    pb_set_string(&m->source, program);
    pb_add(&c->n_command, &c->command, sw_strdup(VERIFIER));
    pb_add(&c->n_command, &c->command, sw_strdup(VERIFIER_SOCKET));
    pb_add(&c->n_env, &c->env, sw_strdup("PROXY_VERIFIER=" VERIFIER_SOCKET));
}

static void set_process(Swarm__V1__ContainerSpec *c, const char *program)
{
    /* Without the shared pools of -dMglobal, most buffers go through malloc() under load. */
    const char *const command[] = { program, "-db", "-dMglobal", "-f", (CONFIG) };
    Swarm__V1__Ulimit *no_core = pb_new(&swarm__v1__ulimit__descriptor);

    for (size_t i = 0; i < SW_ARRAY_LEN(command); i++)
        pb_add(&c->n_command, &c->command, sw_strdup(command[i]));
    pb_set_string(&c->image, "haproxy");
    pb_set_string(&c->dir, CONFIG_DIR);
    pb_set_string(&c->user, USER);
    pb_set_string(&c->stop_signal, "SIGUSR1"); /* finishes the requests in progress */
    pb_add(&c->n_cap_drop, &c->cap_drop, sw_strdup("ALL"));
    pb_set_string(&no_core->name, "core");
    pb_add(&c->n_ulimits, &c->ulimits, no_core);
    c->privileges = pb_new(&swarm__v1__privileges__descriptor);
    c->privileges->no_new_privileges = true;
    c->read_only = true;
}

int proxy_container_configure(Swarm__V1__ContainerConfig *config, const char *libexec_dir,
                              struct sw_err *err)
{
    Swarm__V1__ContainerSpec *given = config->container;
    const char *program = find_program();
    Swarm__V1__ContainerSpec *c;

    /* The node policy has not seen this container, so the managers must not get the host's network or ports. */
    if (config->n_networks != 1 || config->n_ports != 0 || config->networks[0]->network == 0 ||
        config->networks[0]->kind != SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY)
        return sw_err_set(err, SW_E_INVALID, "the HTTPS proxy must be on the ingress network only");
    if (program == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "HAProxy is not installed on this node: install the package haproxy, "
                          "version 2.6 or later");
    c = pb_new(&swarm__v1__container_spec__descriptor);
    add_verifier(c, libexec_dir);
    set_process(c, program);
    set_environment(c, proxy_container_backends(config));
    set_mounts(c);
    for (size_t i = 0; i < given->n_labels; i++)
        if (strncmp(given->labels[i]->key, "swarm.", strlen("swarm.")) !=
            0) /* those are settings */
            pb_add(&c->n_labels, &c->labels, pb_clone(given->labels[i]));
    c->stop_grace_ns = sw_steal(given->stop_grace_ns);
    pb_free(given);
    config->container = c;
    config->https_proxy = true;
    return 0;
}

static struct container_file text_file(const char *path, const char *text)
{
    return (
        struct container_file){ .target = path, .data = text, .len = strlen(text), .mode = 0444 };
}

struct proxy_files *proxy_files_new(const Swarm__V1__ContainerConfig *config)
{
    struct proxy_files *f = sw_calloc(1, sizeof(*f));
    struct container_file *file = f->files;

    f->config = proxy_config(proxy_container_backends(config));
    f->certificate = proxy_placeholder_new();
    for (size_t i = 0; i < PROXY_EMPTY_FILES; i++) {
        (void)snprintf(f->paths[i], sizeof(f->paths[i]), CONFIG_DIR "/%s", proxy_empty_files[i]);
        *file++ = text_file(f->paths[i], "");
    }
    *file++ = text_file(CONFIG, f->config);
    *file++ = text_file(TLS_CONFIG, tls_config);
    *file++ = text_file(CONFIG_DIR "/actions.lua", proxy_actions_text);
    *file = text_file(CONFIG_DIR "/" PROXY_DEFAULT_CERTIFICATE, f->certificate);
    return f;
}

void proxy_files_free(struct proxy_files *f)
{
    if (f == NULL)
        return;
    sw_free(f->config);
    proxy_secret_free(f->certificate);
    sw_free(f);
}
