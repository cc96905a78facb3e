/* SPDX-License-Identifier: Apache-2.0
 * The address families on which metrics-addr accepts connections. Each test has a new network
 * namespace with only a loopback interface. */
#include <errno.h>
#include <net/if.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/api/metrics/listen.h"
#include "agent/api/metrics/metrics.h"
#include "common/base/macro.h"
#include "common/io/hostport.h"

#define PORT 9323

static const char *const wildcards[] = { "0.0.0.0:9323", ":9323", "[::]:9323" };
static bool without_ipv6; /* as with ipv6.disable=1 on the kernel's command line */
static struct sw_err err;

int __real_socket(int family, int type, int protocol);
int __wrap_socket(int family, int type, int protocol);

int __wrap_socket(int family, int type, int protocol)
{
    if (family != AF_INET6 || !without_ipv6)
        return __real_socket(family, type, protocol);
    errno = EAFNOSUPPORT;
    return -1;
}

static void enter_namespace(void)
{
    struct ifreq lo = { .ifr_name = "lo", .ifr_flags = IFF_UP };
    int fd;

    without_ipv6 = false;
    if (unshare(CLONE_NEWNET) < 0 || access("/proc/sys/net/ipv6", F_OK) < 0) {
        print_message("needs CAP_SYS_ADMIN and a kernel with IPv6\n");
        skip();
    }
    fd = socket(AF_INET, SOCK_DGRAM, 0);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &lo), 0);
    assert_int_equal(close(fd), 0);
}

static void set_sysctl(const char *path, const char *value)
{
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    assert_true(fputs(value, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static int open_listener(const char *option)
{
    char address[METRICS_ADDRESS_MAX];

    assert_int_equal(metrics_address_parse(option, address, &err), 0);
    return metrics_listen(address, &err);
}

static bool connects(const char *host)
{
    struct sockaddr_storage a;
    struct sw_ip ip;
    socklen_t len;
    bool connected;
    int fd;

    assert_true(sw_ip_parse(host, &ip));
    len = sw_ip_sockaddr(ip, PORT, &a);
    fd = __real_socket(a.ss_family, SOCK_STREAM, 0);
    connected = connect(fd, (const struct sockaddr *)&a, len) == 0;
    assert_int_equal(close(fd), 0);
    return connected;
}

static void expect(const char *option, bool ipv4, bool ipv6)
{
    int fd = open_listener(option);

    if (fd < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(connects("127.0.0.1"), ipv4);
    assert_int_equal(connects("::1"), ipv6);
    assert_int_equal(close(fd), 0);
}

static void wildcard_accepts_both_families_even_with_bindv6only(void **state)
{
    (void)state;
    enter_namespace();
    set_sysctl("/proc/sys/net/ipv6/bindv6only", "1");
    for (size_t i = 0; i < SW_ARRAY_LEN(wildcards); i++)
        expect(wildcards[i], true, true);
}

static void wildcard_accepts_ipv4_if_a_sysctl_disables_ipv6(void **state)
{
    (void)state;
    enter_namespace();
    set_sysctl("/proc/sys/net/ipv6/conf/all/disable_ipv6", "1");
    for (size_t i = 0; i < SW_ARRAY_LEN(wildcards); i++)
        expect(wildcards[i], true, false);
}

static void wildcard_accepts_ipv4_on_a_kernel_without_ipv6(void **state)
{
    (void)state;
    enter_namespace();
    without_ipv6 = true;
    for (size_t i = 0; i < SW_ARRAY_LEN(wildcards); i++)
        expect(wildcards[i], true, false);
    assert_int_equal(open_listener("[::1]:9323"), -EAFNOSUPPORT);
}

static void other_address_accepts_only_its_own_family(void **state)
{
    (void)state;
    enter_namespace();
    expect("127.0.0.1:9323", true, false);
    expect("[::1]:9323", false, true);
}

static void port_that_is_in_use_in_one_family_is_an_error(void **state)
{
    int fd;

    (void)state;
    enter_namespace();
    fd = open_listener("127.0.0.1:9323");
    assert_int_equal(open_listener(":9323"), -EADDRINUSE);
    assert_int_equal(close(fd), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wildcard_accepts_both_families_even_with_bindv6only),
        cmocka_unit_test(wildcard_accepts_ipv4_if_a_sysctl_disables_ipv6),
        cmocka_unit_test(wildcard_accepts_ipv4_on_a_kernel_without_ipv6),
        cmocka_unit_test(other_address_accepts_only_its_own_family),
        cmocka_unit_test(port_that_is_in_use_in_one_family_is_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
