/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/https/health.h"

#include "common/rules/host_ip.h"

bool sw_https_uses_address(char *const *host_ips, size_t n, struct sw_ip ip)
{
    for (size_t i = 0; i < n; i++) {
        if (sw_host_ip_overlap(sw_host_ip_of(host_ips[i]), ip))
            return true;
    }
    return n == 0;
}
