/* SPDX-License-Identifier: Apache-2.0
 * reach.c - parse a daemon's address and configure the transport: unix socket, TCP, TLS or SSH.
 *
 * With SSH, every connection starts an ssh process that runs "docker system dial-stdio" on the
 * remote host. libcurl connects to a local unix socket whose other end is ssh's standard input and
 * output. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/client_priv.h"
#include "cli/client/ssh.h"
#include "common/base/macro.h"

#define CONNECT_TIMEOUT_MS 15000
#define SSH_EXIT_WAIT_MS   2000 /* how long to wait for ssh to exit after its connection closed */

/* ---- addresses ------------------------------------------------------------------------------- */

static void find_socket(struct client *c, const char *path)
{
    c->socket = cli_strdup(path);
    c->base = cli_strdup("http://localhost");
}

/* Builds the ssh command line from "user@host:port/path", where the path is the remote socket.
 * Source: docker/cli cli/connhelper. */
static int find_ssh(struct client *c, const char *at, struct sw_err *err)
{
    size_t n = strcspn(at, "/");
    const char *path = at + n;
    SW_CLEANUP(sw_free_ptr) char *authority = cli_strndup(at, n);
    SW_CLEANUP(sw_buf_fini) struct sw_buf command = SW_BUF_INIT;

    strv_add(&c->ssh, "ssh");
    if (ssh_add_destination(&c->ssh, authority, err) < 0)
        return err->code;
    /* A host with swarmd's socket has our client, but need not have a command "docker". */
    c->ssh_runs_swarm = strcmp(path, SSH_SWARM_SOCKET) == 0;
    sw_buf_puts(&command, c->ssh_runs_swarm ? "swarm" : "docker");
    if (path[strspn(path, "/")] != '\0') {
        sw_buf_puts(&command, " --host=unix://");
        ssh_quote(&command, path);
    }
    sw_buf_puts(&command, " system dial-stdio");
    strv_take(&c->ssh, cli_take(&command));
    c->base = cli_strdup("http://127.0.0.1"); /* a placeholder that needs no DNS lookup */
    return 0;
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
        const char *colon = memrchr(host, ':', (size_t)n);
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

/* Runs in the child: accepts the parent's connection and executes ssh on it. Any local process can
 * connect to an abstract socket, so connections from other PIDs are dropped. ssh keeps the terminal
 * for host key and password prompts, but ignores SIGINT, which the parent handles. */
static _Noreturn void run_ssh(const struct client *c, int listener, pid_t parent)
{
    struct ucred who = { 0 };
    socklen_t len = sizeof(who);
    sigset_t none;
    int fd = -1;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGINT, SIG_IGN);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    while (getppid() == parent && who.pid != parent) {
        (void)close(fd);
        fd = accept(listener, NULL, NULL);
        if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) < 0)
            _exit(1);
    }
    if (dup2(fd, 0) == 0 && dup2(fd, 1) == 1 && close(fd) == 0)
        (void)execvp(c->ssh.v[0], c->ssh.v);
    fprintf(stderr, "ssh: %s\n", strerror(errno));
    _exit(126);
}

/* CURLOPT_OPENSOCKETFUNCTION: starts ssh and redirects libcurl to its socket by rewriting @address.
 * Returning a connected socket is not an option, because libcurl 7.88 connects it again. */
static curl_socket_t open_ssh(void *arg, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct client *c = arg;
    struct sockaddr_un a = { .sun_family = AF_UNIX };
    socklen_t len = sizeof(a);
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    pid_t parent = getpid();

    (void)purpose;
    /* Binding without a name autobinds to a unique abstract address of six bytes (unix(7)). */
    if (fd < 0 || bind(fd, (const struct sockaddr *)&a, sizeof(a.sun_family)) < 0 ||
        listen(fd, 8) < 0 || getsockname(fd, (struct sockaddr *)&a, &len) < 0 ||
        len > sizeof(address->addr))
        return CURL_SOCKET_BAD;
    c->ssh_pid = fork();
    if (c->ssh_pid == 0)
        run_ssh(c, fd, parent);
    if (c->ssh_pid < 0)
        return CURL_SOCKET_BAD;
    memcpy(&address->addr, &a, len);
    address->addrlen = len;
    address->family = AF_UNIX;
    return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
}

char *client_ssh_error(struct client *c)
{
    int status = 0;
    pid_t ended = 0;

    for (int ms = 0; c->ssh_pid > 0 && ended == 0 && ms < SSH_EXIT_WAIT_MS; ms += 20) {
        ended = waitpid(c->ssh_pid, &status, WNOHANG);
        if (ended == 0)
            (void)usleep(20000);
    }
    if (ended == c->ssh_pid && ended > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 127)
        return cli_printf(
            "error during connect to %s: %s", c->host,
            c->ssh_runs_swarm
                ? "\"swarm\" was not found on the remote host: install the package swarmd"
                : "\"docker\" was not found on the remote host: install the package swarm-docker, "
                  "or Docker");
    if (ended == c->ssh_pid && ended > 0 && WIFEXITED(status))
        return cli_printf("error during connect to %s: ssh exited with status %d", c->host,
                          WEXITSTATUS(status));
    return cli_printf("error during connect to %s: the SSH connection was lost", c->host);
}

/* ---- libcurl --------------------------------------------------------------------------------- */

static void set_tls(const struct client *c)
{
    if (c->tls.ca != NULL)
        curl_easy_setopt(c->curl, CURLOPT_CAINFO, c->tls.ca);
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
    curl_easy_setopt(c->curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_TIMEOUT_MS);
    curl_easy_setopt(c->curl, CURLOPT_TIMEOUT_MS, (long)c->timeout_ms);
    if (c->socket != NULL || c->ssh.n > 0)
        curl_easy_setopt(c->curl, CURLOPT_NOPROXY, "*");
    if (c->socket != NULL)
        curl_easy_setopt(c->curl, CURLOPT_UNIX_SOCKET_PATH, c->socket);
    if (c->ssh.n > 0) {
        curl_easy_setopt(c->curl, CURLOPT_OPENSOCKETFUNCTION, open_ssh);
        curl_easy_setopt(c->curl, CURLOPT_OPENSOCKETDATA, c);
    }
    set_tls(c);
}
