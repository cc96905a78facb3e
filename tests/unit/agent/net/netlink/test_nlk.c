/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <netlink/socket.h>

#include "agent/net/netlink/nlk.h"

/* "All went well", as if the kernel said so, from somebody else in this namespace. */
static void forge(uint32_t port, uint32_t seq)
{
    struct {
        struct nlmsghdr h;
        struct nlmsgerr e;
    } m = { .h = { .nlmsg_len = sizeof(m), .nlmsg_type = NLMSG_ERROR, .nlmsg_seq = seq } };
    struct sockaddr_nl to = { .nl_family = AF_NETLINK, .nl_pid = port };
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    m.h.nlmsg_pid = port;
    assert_int_equal(sendto(fd, &m, sizeof(m), 0, (struct sockaddr *)&to, sizeof(to)), sizeof(m));
    close(fd);
}

static void only_the_kernel_is_believed(void **state)
{
    struct ifinfomsg nothing = { .ifi_index = 0x7ffffff0 }; /* no such device */
    struct sw_err err = { 0 };
    static struct nlk k;

    (void)state;
    if (geteuid() != 0)
        skip(); /* who has no rights here cannot send to others */
    assert_int_equal(nlk_open(&k, NETLINK_ROUTE, &err), 0);
    nlk_queue(&k, nlk_msg(RTM_SETLINK, NLM_F_ACK, &nothing, sizeof(nothing)), 0, "change it");
    forge(nl_socket_get_local_port(k.sk), k.seq);
    assert_int_equal(nlk_commit(&k, &err), -ENODEV);
    assert_int_equal(k.changes, 0);
    nlk_close(&k);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_the_kernel_is_believed) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
