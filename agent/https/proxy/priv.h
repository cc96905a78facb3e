/* SPDX-License-Identifier: Apache-2.0
 * priv.h - shared by the files of the controller. */
#ifndef SWARM_AGENT_HTTPS_PROXY_PRIV_H
#define SWARM_AGENT_HTTPS_PROXY_PRIV_H

#include "agent/https/proxy/model/plan.h"
#include "agent/https/proxy/model/stats.h"
#include "agent/https/proxy/proxy.h"
#include "agent/net/net_https.h"
#include "common/base/list.h"
#include "common/io/timer.h"
#include "common/io/work.h"

struct proxy_instance {
    struct sw_list link; /* proxy.instances */
    struct proxy *proxy;
    struct proxy_instance_options o;
    int proc_fd; /* its directory in /proc, which never refers to a later process; or -1 */
    struct proxy_plan plan;
    struct sw_work *job;   /* executes a batch; or NULL */
    struct sw_timer timer; /* plans the next one */
    uint64_t planned;      /* proxy.version that is in effect after the present batch */
    uint64_t applied;      /* proxy.version that is in effect, except for certificates */
    uint64_t uploaded;     /* likewise, with all certificates */
    bool all_uploads_planned;
    bool ready;
    bool stopping;
    unsigned failures; /* batches in a row */
    int64_t failing_since_ns;

    struct proxy_stats *stats; /* as last reported; or NULL */
    struct sw_work *stats_job; /* or NULL */
};

struct proxy_stream {
    struct sw_rpc_stream *rpc;       /* NULL: none */
    Swarm__V1__HttpsUpdate **pieces; /* of an update that is not complete */
    size_t n_pieces;
    uint64_t sequence; /* of the last complete update */
    uint64_t version;  /* proxy.version after it */
    uint64_t applied;  /* HttpsReport.applied */
};

struct proxy_probes {
    struct sw_map due; /* the targets that have changed or are failing, by name */
    struct sw_timer timer;
    struct sw_work *job;
    unsigned rounds;
    unsigned ticks; /* of @timer; unlike @rounds, also while a job runs */
};

struct proxy {
    struct proxy_options o;
    struct proxy_desired desired;
    struct net_ingress_watch watch;
    bool watching;            /* from the first instance until proxy_forget() */
    struct sw_list instances; /* newest first; two while the task is being replaced */
    uint64_t version;         /* counts the changes of @desired */
    bool has_routes;          /* a leader has sent a complete copy */
    bool has_table;           /* and the ingress table */
    bool forgetting;          /* see proxy_forget() */
    struct sw_map busy;       /* the set of tasks that was last reported */
    struct {
        void (*done)(void *arg);
        void *arg;
        uint64_t version;
    } waiter;
    struct proxy_stream stream;
    struct proxy_probes probes;
};

/* proxy.c */
void proxy_changed(struct proxy *p);    /* call after changing proxy.desired */
void proxy_progressed(struct proxy *p); /* call after a batch */
void proxy_add(struct proxy *p, struct proxy_instance *i);
void proxy_remove(struct proxy *p, struct proxy_instance *i);
/** proxy_serving() - the newest instance that is ready, or NULL. */
struct proxy_instance *proxy_serving(const struct proxy *p);

/* instance.c */
void proxy_instance_wake(struct proxy_instance *i);
/** proxy_instance_is_awaited() - false if it has no clients yet or does not answer. */
bool proxy_instance_is_awaited(const struct proxy_instance *i);

/* stream.c */
void proxy_stream_report(struct proxy *p);
/** proxy_stream_report_requests() - likewise with @n @requests, whose elements are owned. */
void proxy_stream_report_requests(struct proxy *p, Swarm__V1__HttpsRequests *const *requests,
                                  size_t n);
void proxy_stream_close(struct proxy *p);

/* probe.c */
void proxy_probes_start(struct proxy *p);
void proxy_probes_stop(struct proxy *p);
/** proxy_probes_mark() - the item of the kind PROXY_SERVER with the key @server has changed. */
void proxy_probes_mark(struct proxy *p, const char *server);
void proxy_probes_describe(const struct proxy *p, Swarm__V1__HttpsReport *report);

/* scrape.c: tells the leader the results of the requests since the last call */
void proxy_scrape_report(struct proxy *p);

/* problems.c: sets and clears the node's problems */
void proxy_problems_check(const struct proxy *p);

#endif
