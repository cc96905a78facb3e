/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/shutdown.h"

#include "agent/https/health/file.h"
#include "agent/https/health/redirect.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/rules/https/health.h"
#include "proto/pb.h"

int64_t https_health_shutdown(const char *run_dir)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HttpsHealthFile *file = health_file_load(run_dir);
    struct health_proxy_list proxies = { 0 };
    struct sw_err err;
    int64_t wait_ns;

    if (file == NULL || file->n_proxies == 0)
        return 0;
    for (; proxies.n < file->n_proxies && proxies.n < HEALTH_PROXIES_MAX; proxies.n++) {
        (void)sw_ip_parse(file->proxies[proxies.n]->ip4, &proxies.v[proxies.n].ip4);
        (void)sw_ip_parse(file->proxies[proxies.n]->ip6, &proxies.v[proxies.n].ip6);
    }
    if (health_redirect_start(file->order, &proxies, &err) < 0) {
        log_warn("load balancers are not told of the shutdown: %s", err.msg);
        return 0;
    }
    wait_ns = SW_MIN((int64_t)file->order->shutdown_delay_ms * SW_NS_PER_MS,
                     SW_SHUTDOWN_DELAY_MAX_S * SW_NS_PER_S);
    if (file->draining_since_ns != 0)
        wait_ns -= SW_MAX(sw_now_ns() - (int64_t)file->draining_since_ns, 0);
    if (wait_ns <= 0)
        return 0;
    log_info("the HTTPS health check now fails, waiting for load balancers ms=%lld",
             (long long)(wait_ns / SW_NS_PER_MS));
    return sw_mono_ns() + wait_ns;
}
