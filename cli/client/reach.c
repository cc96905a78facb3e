/* SPDX-License-Identifier: Apache-2.0
 * reach.c - parse a daemon's address and configure the transport: unix socket, TCP, TLS or SSH.
 *
 * With SSH, libcurl connects to the unix socket of a local proxy (ssh_proxy.h). */
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/client_priv.h"
#include "cli/client/ssh.h"
#include "common/base/bytes.h"

#define CONNECT_TIMEOUT_MS 15000

/* ---- addresses ------------------------------------------------------------------------------- */

static void find_socket(struct client *c, const char *path)
{
    c->socket = cli_strdup(path);
    c->base = cli_strdup("http://localhost");
}

/* Starts the proxy for "user@host:port/path", where the path is the remote socket.
 * Source: docker/cli cli/connhelper. */
static int find_ssh(struct client *c, const char *at, struct sw_err *err)
{
    size_t n = strcspn(at, "/");
    const char *path = at + n;
    SW_CLEANUP(sw_free_ptr) char *authority = cli_strndup(at, n);
    SW_CLEANUP(sw_buf_fini) struct sw_buf command = SW_BUF_INIT;

    /* A host with swarmd's socket has our client, but need not have a command "docker". */
    c->ssh_runs_swarm = strcmp(path, SSH_SWARM_SOCKET) == 0;
    sw_buf_puts(&command, c->ssh_runs_swarm ? "swarm" : "docker");
    if (path[strspn(path, "/")] != '\0') {
        sw_buf_puts(&command, " --host=unix://");
        ssh_quote(&command, path);
    }
    sw_buf_puts(&command, " system dial-stdio");
    c->base = cli_strdup("http://localhost");
    if (c->ssh != NULL) /* a clone */
        return 0;
    return ssh_proxy_new(&c->ssh, authority, sw_buf_str(&command), &c->policy, err);
}

int client_parse_host(struct client *c, struct sw_err *err)
{
    const char *host = c->host;

    if (text_prefix(host, "unix://") && host[7] != '\0') {
        find_socket(c, host + 7);
        return 0;
    }
    if (text_prefix(host, "ssh://"))
        return find_ssh(c, host + 6, err);
    if (text_prefix(host, "http://") || text_prefix(host, "https://")) {
        c->base = cli_strdup(host);
        return 0;
    }
    if (*host == '/') {
        find_socket(c, host);
        return 0;
    }
    if (text_prefix(host, "tcp://"))
        host += 6;
    if (*host != '\0' && strstr(host, "://") == NULL) {
        int n = (int)strcspn(host, "/");
        const char *colon = sw_memrchr(host, ':', (size_t)n);
        bool port = colon != NULL && memchr(colon, ']', (size_t)(host + n - colon)) == NULL;

        c->base = cli_printf("%s://%.*s%s", c->tls.on ? "https" : "http", n, host,
                             port        ? ""
                             : c->tls.on ? ":2376"
                                         : ":2375");
        return 0;
    }
    return sw_err_set(err, SW_E_INVALID,
                      "unable to parse host \"%s\": use unix:///path, tcp://host:port or "
                      "ssh://user@host",
                      c->host);
}

/* ---- SSH ------------------------------------------------------------------------------------- */

char *client_ssh_error(struct client *c)
{
    int status = ssh_proxy_status(c->ssh);

    if (status == SSH_PROXY_CONNECTED)
        return cli_printf("error during connect to %s: the daemon closed the connection", c->host);
    if (status == SSH_PROXY_SILENT)
        return cli_printf("error during connect to %s: the SSH server has stopped answering",
                          c->host);
    if (status == 127)
        return cli_printf(
            "error during connect to %s: %s", c->host,
            c->ssh_runs_swarm
                ? "\"swarm\" was not found on the remote host: install the package swarmd"
                : "\"docker\" was not found on the remote host: install the package swarm-docker, "
                  "or Docker, or add " SSH_SWARM_SOCKET " to the URL");
    if (status >= 0)
        return cli_printf("error during connect to %s: ssh exited with status %d", c->host, status);
    return cli_printf("error during connect to %s: the SSH connection was lost", c->host);
}

/* ---- libcurl --------------------------------------------------------------------------------- */

static void set_tls(const struct client *c)
{
    if (c->tls.ca != NULL)
        curl_easy_setopt(c->curl, CURLOPT_CAINFO, c->tls.ca);
    /* Debian's libcurl has a default CA directory as well, which CURLOPT_CAINFO does not replace. */
    if (c->tls.ca != NULL && !c->tls.system_cas)
        curl_easy_setopt(c->curl, CURLOPT_CAPATH, NULL);
    if (c->tls.cert != NULL)
        curl_easy_setopt(c->curl, CURLOPT_SSLCERT, c->tls.cert);
    if (c->tls.key != NULL)
        curl_easy_setopt(c->curl, CURLOPT_SSLKEY, c->tls.key);
    if (c->tls.on && !c->tls.verify) {
        curl_easy_setopt(c->curl, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(c->curl, CURLOPT_SSL_VERIFYHOST, 0L);
    }
}

void client_set_transport(struct client *c, const char *url)
{
    curl_easy_reset(c->curl);
    c->curl_error[0] = '\0';
    curl_easy_setopt(c->curl, CURLOPT_URL, url);
    curl_easy_setopt(c->curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(c->curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(c->curl, CURLOPT_ERRORBUFFER, c->curl_error);
    curl_easy_setopt(c->curl, CURLOPT_CONNECTTIMEOUT_MS,
                     c->policy.connect_timeout_s != 0 ? c->policy.connect_timeout_s * 1000L
                                                      : CONNECT_TIMEOUT_MS);
    curl_easy_setopt(c->curl, CURLOPT_TIMEOUT_MS, (long)c->timeout_ms);
    if (c->socket != NULL || c->ssh != NULL)
        curl_easy_setopt(c->curl, CURLOPT_NOPROXY, "*");
    if (c->socket != NULL)
        curl_easy_setopt(c->curl, CURLOPT_UNIX_SOCKET_PATH, c->socket);
    if (c->ssh != NULL) {
        bool abstract;
        const char *name = ssh_proxy_socket(c->ssh, &abstract);

        curl_easy_setopt(c->curl,
                         abstract ? CURLOPT_ABSTRACT_UNIX_SOCKET : CURLOPT_UNIX_SOCKET_PATH, name);
    }
    set_tls(c);
}
