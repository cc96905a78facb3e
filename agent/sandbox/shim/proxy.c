/* SPDX-License-Identifier: Apache-2.0
 * proxy.c - starts and ends the processes that relay IPv6 clients to the container's IPv4 address.
 *
 * How it works. The agent passes in sockets that are already bound. The shim only polls them until
 * the first client arrives. It then forks an unprivileged process (relay.h), which serves all ports
 * of that kind until the container exits. If that process dies, the next client causes a new one to
 * be forked. */
#include <fcntl.h>
#include <grp.h>
#include <linux/sockios.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/sandbox/shim/relay.h"
#include "agent/sandbox/shim/shim.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"

#define NOBODY    65534
#define EXITS_MAX 100 /* unexpected exits of the proxy before the ports are closed */

/* ---- in the proxy process -------------------------------------------------------------------- */

static int by_descriptor(const void *a, const void *b)
{
    return ((const struct relay_port *)a)->fd - ((const struct relay_port *)b)->fd;
}

static int close_other_descriptors(struct shim_proxy *p)
{
    unsigned from = STDERR_FILENO + 1;

    qsort(p->ports, p->n_ports, sizeof(*p->ports), by_descriptor);
    for (size_t i = 0; i < p->n_ports; i++) {
        unsigned fd = (unsigned)p->ports[i].fd;

        if (from < fd && close_range(from, fd - 1, 0) < 0)
            return -1;
        from = SW_MAX(from, fd + 1);
    }
    return close_range(from, ~0u, 0);
}

/* Close all descriptors but stdio and the ports, and drop privileges. */
static int confine(struct shim_proxy *p)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    if (close_other_descriptors(p) < 0 || setgroups(0, NULL) < 0 ||
        setresgid(NOBODY, NOBODY, NOBODY) < 0 || setresuid(NOBODY, NOBODY, NOBODY) < 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return -1;
    return prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
}

_Noreturn static void serve(struct shim_proxy *p, bool in_container, pid_t parent)
{
    child_reset_signals();
    /* At a shutdown, the container keeps serving during its grace period. */
    (void)signal(SIGTERM, SIG_IGN);
    if (in_container && setns(ioctl(p->ports[0].fd, SIOCGSKNS), CLONE_NEWNET) < 0)
        _exit(1);
    if (confine(p) < 0 || getppid() != parent)
        _exit(1);
    child_name("swarm-shim: IPv6");
    relay_run(p->ports, p->n_ports);
}

/* ---- in the shim ----------------------------------------------------------------------------- */

static void start_proxy(struct shim *s, struct shim_proxy *p)
{
    pid_t parent = getpid();

    if (s->shelter_at_ms != 0) /* the proxy outlives swarmd too */
        shim_leave_unit_cgroup(s);
    p->pid = fork();
    if (p->pid == 0)
        serve(p, p == &s->proxies[SHIM_PROXY_MESH], parent);
    if (p->pid < 0) { /* the client is still queued: retry shortly */
        p->pid = 0;
        (void)poll(NULL, 0, 10);
    }
}

static void kill_proxy(struct shim_proxy *p)
{
    if (p->pid <= 0)
        return;
    (void)kill(p->pid, SIGKILL);
    (void)waitpid(p->pid, NULL, 0);
    p->pid = 0;
}

static void close_ports(struct shim_proxy *p)
{
    while (p->n_ports > 0)
        (void)close(p->ports[--p->n_ports].fd);
}

void proxy_add(struct shim *s, const Swarm__V1__ShimProxy *req, int fd)
{
    struct shim_proxy *p = &s->proxies[req->source != 0 ? SHIM_PROXY_MESH : SHIM_PROXY_HOST];
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons((uint16_t)req->port),
                              .sin_addr.s_addr = htonl(req->addr) };

    kill_proxy(p); /* the next proxy inherits the new list of ports */
    if (fd < 0 && req->addr == 0) {
        proxy_end(s);
    } else if (fd < 0) {
        for (size_t i = 0; i < p->n_ports; i++)
            p->ports[i].to.sin_addr = to.sin_addr;
    } else {
        if (!sw_array_try_grow(p->ports, p->n_ports, 1)) {
            (void)close(fd);
            return;
        }
        (void)fcntl(fd, F_SETFL, O_NONBLOCK);
        p->ports[p->n_ports++] = (struct relay_port){ fd, req->udp, to, { htonl(req->source) } };
    }
}

size_t proxy_count(const struct shim *s)
{
    return s->proxies[SHIM_PROXY_HOST].n_ports + s->proxies[SHIM_PROXY_MESH].n_ports;
}

size_t proxy_poll(const struct shim *s, struct pollfd *fds)
{
    for (const struct shim_proxy *p = s->proxies; p < s->proxies + SHIM_PROXIES; p++)
        for (size_t i = 0; i < p->n_ports; i++)
            *fds++ = (struct pollfd){ .fd = p->pid > 0 ? -1 : p->ports[i].fd, .events = POLLIN };
    return proxy_count(s);
}

void proxy_handle(struct shim *s, const struct pollfd *fds)
{
    for (struct shim_proxy *p = s->proxies; p < s->proxies + SHIM_PROXIES; p++)
        for (size_t i = 0; i < p->n_ports; i++, fds++)
            if (fds->revents != 0 && p->pid == 0)
                start_proxy(s, p);
}

bool proxy_has_pid(const struct shim *s, pid_t pid)
{
    return s->proxies[SHIM_PROXY_HOST].pid == pid || s->proxies[SHIM_PROXY_MESH].pid == pid;
}

bool proxy_is_running(const struct shim *s)
{
    return s->proxies[SHIM_PROXY_HOST].pid > 0 || s->proxies[SHIM_PROXY_MESH].pid > 0;
}

bool proxy_reaped(struct shim *s, pid_t pid)
{
    for (struct shim_proxy *p = s->proxies; p < s->proxies + SHIM_PROXIES; p++) {
        if (p->pid != pid)
            continue;
        p->pid = 0;
        if (++p->exits == EXITS_MAX) /* otherwise every client would restart it */
            close_ports(p);
        return true;
    }
    return false;
}

void proxy_drain(struct shim *s)
{
    for (struct shim_proxy *p = s->proxies; p < s->proxies + SHIM_PROXIES; p++) {
        close_ports(p);
        if (p->pid > 0)
            (void)kill(p->pid, RELAY_DRAIN_SIGNAL);
    }
}

void proxy_end(struct shim *s)
{
    for (struct shim_proxy *p = s->proxies; p < s->proxies + SHIM_PROXIES; p++) {
        kill_proxy(p);
        close_ports(p);
    }
}
