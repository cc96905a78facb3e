/* SPDX-License-Identifier: Apache-2.0
 * proxy.h - the controller of this node's HTTPS proxy. See README.md. Loop thread, unless noted. */
#ifndef SWARM_AGENT_HTTPS_PROXY_PROXY_H
#define SWARM_AGENT_HTTPS_PROXY_PROXY_H

#include "common/base/buf.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/proxy.pb-c.h"

struct net;
struct proxy;          /* opaque */
struct proxy_instance; /* one HAProxy process; opaque */
struct proxy_scrape;   /* opaque */

struct proxy_options {
    struct uv_loop_s *loop; /* both borrowed */
    struct net *net;
    /** report_busy() - send @busy, which is borrowed, on the session. */
    void (*report_busy)(void *arg, const Swarm__V1__ProxyBusyTasks *busy);
    void *arg;
};

/** proxy_new() - it does nothing until it gets a stream or an instance. @options is copied. */
struct proxy *proxy_new(const struct proxy_options *options);
/** proxy_free() - all instances must have been freed. HAProxy keeps serving. */
void proxy_free(struct proxy *p);

/** proxy_method() - the method by which the leader sends routes and certificates. */
struct sw_rpc_method proxy_method(struct proxy *p);
/** proxy_on_session() - a session has begun, whose leader may know no earlier report. */
void proxy_on_session(struct proxy *p);
/** proxy_forget() - wipe the routes and private keys as soon as no instance needs them. */
void proxy_forget(struct proxy *p);
/** proxy_when_applied() - call @done, possibly inside this call, when no instance gives new requests to
 * the tasks that have stopped serving, and report_busy() has listed those with unfinished ones. A later
 * call replaces this one. */
void proxy_when_applied(struct proxy *p, void (*done)(void *arg), void *arg);

struct proxy_instance_options {
    uint64_t task;     /* its key */
    int pid;           /* of a new or an adopted HAProxy */
    unsigned backends; /* proxy_container_backends() */
    /* The callbacks must not free the instance. */
    void (*on_ready)(void *arg); /* once: it has been filled and accepts clients */
    void (*on_stuck)(void *arg); /* it cannot be configured, and should be killed */
    void *arg;
};

/** proxy_instance_new() - keep a process configured until proxy_instance_free(). */
struct proxy_instance *proxy_instance_new(struct proxy *p, const struct proxy_instance_options *o);
/** proxy_instance_stopping() - the process will get its stop signal, and then close its socket. */
void proxy_instance_stopping(struct proxy_instance *i);
void proxy_instance_free(struct proxy_instance *i); /* NULL is allowed */

/** proxy_pid() - Return: the process of the newest instance; 0 if there is none, or @p is NULL. */
int proxy_pid(const struct proxy *p);

/** proxy_scrape_new() - prepare to read the metrics of the routes. Return: NULL if @p is NULL or no
 * proxy is running. The other two functions allow NULL, and may be called on any thread. */
struct proxy_scrape *proxy_scrape_new(const struct proxy *p);
/** proxy_scrape_write() - ask HAProxy and append the series, unless it does not answer. Blocks. */
void proxy_scrape_write(struct proxy_scrape *s, struct sw_buf *out);
void proxy_scrape_free(struct proxy_scrape *s);

#endif
