/* SPDX-License-Identifier: Apache-2.0
 * confine.c - swarm-tls may accept connections and create socket pairs for swarmd. It cannot open
 * files, connect anywhere, start programs or signal other processes. */
#include "agent/api/tls/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/confine/confine.h"

static const struct sw_calls calls[] = {
    { .names = "accept4 recvfrom sendto recvmsg sendmsg setsockopt getsockopt shutdown" },
    { .names = "epoll_ctl epoll_wait epoll_pwait rt_sigaction" },
    { .names = "socketpair", .when = { SW_ARG_IS(0, AF_UNIX) } },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_SETFL) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONBIO) } },
    { .names = "mmap mprotect", .when = { { 2, PROT_EXEC, 0 } } },
    { 0 },
};

int tls_confine(struct sw_err *err)
{
    /* no_ptrace: other processes that run as nobody must not read the private key. */
    const struct sw_privileges p = {
        .change_user = geteuid() == 0, .uid = SW_NOBODY, .gid = SW_NOBODY, .no_ptrace = true
    };
    int r = sw_confine_privileges(&p, err);

    return r < 0 ? r : sw_confine_calls((const struct sw_calls *[]){ calls, NULL }, EPERM, err);
}
