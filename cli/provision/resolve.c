/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/resolve.h"

#include <netdb.h>
#include <sys/socket.h>

#include "cli/client/process.h"
#include "cli/client/ssh.h"
#include "cli/provision/facts.h"
#include "common/io/hostport.h"

struct sw_ip resolve_destination(const char *destination)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv hosts = { 0 };
    SW_CLEANUP(strv_fini) struct strv argv = { 0 };
    struct sw_ip ip = { 0 };
    struct addrinfo *found;
    struct sw_err ignored;

    strv_add(&argv, "ssh");
    strv_add(&argv, "-GT"); /* prints the configuration, and does not connect */
    if (ssh_add_destination(&argv, destination, &ignored) < 0 ||
        process_ask((const char *const *)argv.v, NULL, "", &config, &ignored) != 0)
        return ip;
    facts_values(sw_buf_str(&config), "hostname ", &hosts);
    if (hosts.n == 0 || getaddrinfo(hosts.v[0], NULL, &hints, &found) != 0)
        return ip;
    for (const struct addrinfo *each = found; each != NULL && ip.len != 4; each = each->ai_next)
        ip = sw_ip_of_sockaddr(each->ai_addr);
    freeaddrinfo(found);
    return ip;
}
