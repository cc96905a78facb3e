/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

int sw_process_open(pid_t pid)
{
    int fd = (int)syscall(SYS_pidfd_open, pid, 0);

    return fd >= 0 ? fd : -errno;
}

int sw_process_signal(int process, int signal)
{
    return syscall(SYS_pidfd_send_signal, process, signal, NULL, 0) < 0 ? -errno : 0;
}

bool sw_process_has_ended(int process)
{
    struct pollfd end = { .fd = process, .events = POLLIN };

    return poll(&end, 1, 0) > 0;
}

int sw_process_signal_child(pid_t pid, int signal)
{
    siginfo_t info;

    if (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) < 0)
        return -errno;
    return kill(pid, signal) < 0 ? -errno : 0;
}
