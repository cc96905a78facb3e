/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/redirect.h"

#include "agent/https/health/fetch.h"
#include "agent/net/net_https.h"
#include "common/rules/https/health.h"

static bool accepts(struct sw_ip ip)
{
    struct sw_err ignored;

    return ip.len != 0 &&
           health_connect((struct health_target){ ip, SW_HTTP_DRAIN_PORT, true }, &ignored) == 0;
}

/* The table of a family is missing if the node lacks that family or the ingress network. */
static void stop_family(uint8_t len)
{
    struct sw_err ignored;

    (void)net_https_drain(len, (struct sw_ip){ 0 }, NULL, 0, &ignored);
}

int health_redirect_start(const Swarm__V1__HttpsHealthOrder *order,
                          const struct health_proxy_list *proxies, struct sw_err *err)
{
    const struct health_proxy *p = proxies->v;

    while (p < proxies->v + proxies->n && !accepts(p->ip4))
        p++;
    if (p == proxies->v + proxies->n) {
        health_redirect_stop();
        return sw_err_set(err, SW_E_UNAVAILABLE, "no proxy accepts connections on its drain port");
    }
    if (net_https_drain(4, p->ip4, order->host_ips, order->n_host_ips, err) < 0)
        return err->code;
    if (accepts(p->ip6))
        return net_https_drain(16, p->ip6, order->host_ips, order->n_host_ips, err);
    stop_family(16);
    return 0;
}

void health_redirect_stop(void)
{
    stop_family(4);
    stop_family(16);
}
