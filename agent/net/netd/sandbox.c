/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <pwd.h>
#include <stdbool.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "common/base/fd.h"
#include "common/confine/confine.h"
#include "common/log/log.h"

#define FILES 65536 /* two per container and one per pending DNS query */

/* Lock all memory, but only if the limit can be removed: with MCL_FUTURE and a limit, later
 * mappings would fail. Otherwise keymem still locks the pages that hold keys. */
static void lock_memory(void)
{
    const struct rlimit none = { RLIM_INFINITY, RLIM_INFINITY };

    if (setrlimit(RLIMIT_MEMLOCK, &none) < 0)
        return;
    if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) < 0)
        log_warn("memory is not locked err=\"%s\"", strerror(errno));
}

int netd_sandbox_enter(const char *user, struct sw_err *err)
{
    const struct passwd *pw = user != NULL ? getpwnam(user) : NULL;
    struct sw_privileges p = { .no_ptrace = true };

    if (user != NULL && pw == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "no user '%s'", user);
    if (pw != NULL) {
        p.change_user = true;
        p.uid = pw->pw_uid;
        p.gid = pw->pw_gid;
    }
    sw_fd_allow(FILES);
    lock_memory();
    /* The writeback of a replicated volume needs this process, so its allocations must not wait for
     * writeback. Threads inherit the flag. It is refused in a user namespace, which has no DRBD. */
    (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
    return sw_confine_privileges(&p, err);
}

static const struct sw_calls calls[] = {
    { .names =
          "recvmsg recvmmsg recvfrom sendmsg sendmmsg sendto accept4 accept connect bind listen "
          "shutdown getsockopt setsockopt getsockname getpeername" },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_INET) } },
    { .names = "socket", .when = { SW_ARG_IS(0, AF_INET6) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONBIO) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIOCLEX) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, FIONREAD) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, TUNSETOFFLOAD) } },
    { .names = "ioctl", .when = { SW_ARG_IS(1, TUNSETVNETHDRSZ) } },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_SETFL) } },
    { .names = "fcntl", .when = { SW_ARG_IS(1, F_DUPFD_CLOEXEC) } },
    { .names =
          "epoll_wait epoll_pwait epoll_pwait2 epoll_ctl nanosleep clock_nanosleep sched_yield "
          "pipe2" },
    { .names = "mmap mprotect", .when = { { 2, PROT_EXEC, 0 } } },
    { .names = "mlock2 geteuid rt_sigaction fstat newfstatat rseq set_robust_list" },
    { .names = "sysinfo" }, /* qsort(3) of a large array asks for the size of the memory */
    { 0 },
};

int netd_sandbox_seal(struct sw_err *err)
{
    tzset(); /* load the time zone for the log while files can still be opened */
    return sw_confine_calls((const struct sw_calls *[]){ calls, NULL }, SW_CONFINE_KILL, err);
}
