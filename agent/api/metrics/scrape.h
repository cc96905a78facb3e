/* SPDX-License-Identifier: Apache-2.0
 * scrape.h - the requests in progress on the metrics listener. Loop thread only. */
#ifndef SWARM_AGENT_API_METRICS_SCRAPE_H
#define SWARM_AGENT_API_METRICS_SCRAPE_H

#include "agent/api/metrics/metrics.h"
#include "common/base/list.h"
#include "common/http/http.h"

#define SCRAPES_MAX 8 /* at one time; one more gets 503 */

struct scrapes { /* private */
    struct metrics_sources sources;
    struct sw_list list;
    size_t n;
};

void scrapes_init(struct scrapes *all, const struct metrics_sources *sources); /* copied */
void scrapes_fini(struct scrapes *all); /* aborts the requests in progress */

/* The argument of both handlers is the struct scrapes. */
http_handler scrape_on_metrics;
http_handler scrape_on_targets;

#endif
