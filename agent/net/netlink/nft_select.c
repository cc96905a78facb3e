/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/nft_select.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/select.h>
#include <unistd.h>

struct mnl_socket;
int mnl_socket_get_fd(const struct mnl_socket *nl);

static int (*libmnl_get_fd)(const struct mnl_socket *nl);
static int filler = -1; /* /dev/null; occupies @low between transactions */
static int low = -1;

/* Overrides libmnl's function: the dynamic linker searches the executable first. */
int mnl_socket_get_fd(const struct mnl_socket *nl)
{
    int fd;

    nft_select_reserve();
    fd = libmnl_get_fd(nl);
    return fd >= FD_SETSIZE && dup3(fd, low, O_CLOEXEC) >= 0 ? low : fd;
}

void nft_select_reserve(void)
{
    if (libmnl_get_fd != NULL)
        return;
    libmnl_get_fd = dlsym(RTLD_NEXT, "mnl_socket_get_fd");
    filler = open("/dev/null", O_RDONLY | O_CLOEXEC);
    low = fcntl(filler, F_DUPFD_CLOEXEC, 0);
}

void nft_select_release(void)
{
    (void)dup3(filler, low, O_CLOEXEC);
}
