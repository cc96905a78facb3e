/* SPDX-License-Identifier: Apache-2.0
 * alloc_private.h - what the parts of the allocator share. */
#ifndef SWARM_MANAGER_SERVICE_ALLOCATOR_ALLOC_PRIVATE_H
#define SWARM_MANAGER_SERVICE_ALLOCATOR_ALLOC_PRIVATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/map.h"
#include "manager/service/allocator/allocator.h"
#include "manager/service/allocator/pool.h"
#include "manager/view/key_queue.h"
#include "manager/view/loader.h"

/* What one step may evaluate. Changing a network, service or node copies the whole object. */
#define ALLOC_NETWORKS_PER_STEP 4
#define ALLOC_SERVICES_PER_STEP 64
#define ALLOC_NODES_PER_STEP    64
#define ALLOC_TASKS_PER_STEP    500
#define ALLOC_WAKES_PER_STEP    2000

struct waiters { /* objects that wait for the same thing, each listed once */
    struct keys keys;
    size_t due;  /* this many from the front are still to be woken */
    uint64_t id; /* of the list: a network's key or one of those below */
};
#define WAIT_NETWORKS UINT64_MAX
#define WAIT_PORTS    (UINT64_MAX - 1)

struct net { /* one network object */
    uint64_t key;
    struct pool pool;  /* bits NULL while no subnet is allocated */
    struct pool *more; /* for Network.more_subnets */
    size_t n_more;
    uint32_t capacity; /* addresses that the pools have when none is allocated */
    uint32_t
        next_addr;  /* where the search goes on, ahead of the object while a change is under way */
    uint32_t users; /* task attachments and VIPs */
    bool pending_delete;
    struct waiters waiting; /* objects that found no address here */
    bool freed;             /* listed in allocator.freed_nets */
    char why[160];          /* what kept it from getting a subnet */
};

enum claim_kind { CLAIM_ADDR, CLAIM_PORT, CLAIM_HOST_IP, CLAIM_VNI };

struct claim { /* taken for a change that is not decided yet: claims.c */
    enum claim_kind kind;
    uint32_t value; /* address, port or VNI */
    uint64_t owner;
    uint64_t network; /* of a port: its protocol */
};

struct node_net {
    uint64_t network;
    uint32_t tasks;
    int64_t idle_ns; /* without tasks since; 0: has some, or was not looked at yet */
};

struct alloc_node {
    uint64_t key;
    struct node_net *nets;
    size_t n_nets;
    bool dirty;
};

struct allocator {
    bool stale;
    struct view_loader loader;
    struct sw_map nets;            /* key -> struct net */
    struct sw_map nodes;           /* key -> struct alloc_node */
    struct sw_map vnis;            /* vni -> anything */
    uint32_t top_vni;              /* the highest that a network has or has had */
    uint64_t ports[3][65536 / 64]; /* published on all addresses */
    struct sw_map host_ips;        /* the other ports: host_ips.c */
    struct sw_map static_vips; /* IPv4 address -> how many services and stack items ask for it */
    struct sw_map with_former_vips; /* the services that keep one, by rule 7 */
    uint64_t ingress;               /* key of the ingress network, 0: none */
    /* Enlarging the ingress network was checked, or tried, and nothing has changed since that could
     * give another result. */
    bool growth_checked, growth_tried;
    struct sw_err growth_refusal; /* that result; code 0: no refusal */
    struct keys dirty_nets, dirty_services, dirty_tasks, dirty_nodes;
    struct keys freed_nets;
    struct waiters waiting;        /* for a network object to appear or get its subnet */
    struct waiters waiting_ports;  /* for a published port or a static VIP */
    struct sw_map waits;           /* who is in which list of waiters */
    struct sw_map service_waiters; /* service -> struct keys: tasks that wait for its endpoint */
    struct sw_map replacements;    /* live task -> key of its replacement, which lacks an address */
    struct keys due_replacements;  /* those whose predecessor has ended */
    struct claim *claims;
    size_t n_claims, cap_claims;
    bool networks_changed, ports_freed;
    int64_t idle_wake_ns; /* the next node address may be given up then, 0: none */
    bool pressed;         /* somebody found no address in this step */
    bool recheck;         /* some were woken or gave back in this step: is there room for more? */
};

struct alloc_step {
    struct allocator *a;
    const struct view *view;
    int64_t now_ns;
    struct txn *txn;
    uint64_t service; /* the last one that a task asked for: most tasks in a row are of one */
    bool service_ok;
    struct sw_buf service_why;
    bool growing; /* the last address was refused only because a subnet is about to be added */
};

/** alloc_wait() - Return: false when @owner is listed there already. */
bool alloc_wait(struct allocator *a, struct waiters *w, uint64_t owner);
bool alloc_next_waiter(struct allocator *a, struct waiters *w, uint64_t *owner);
/** alloc_wait_for_service() - evaluate @task again after the next attempt at its service. */
void alloc_wait_for_service(struct allocator *a, uint64_t service, uint64_t task);
/** alloc_wake_tasks() - make the tasks dirty that wait for @service. */
void alloc_wake_tasks(struct allocator *a, uint64_t service);

struct net *alloc_net(const struct allocator *a, uint64_t key);
/** alloc_addr() - a new address on a network, taken at once. @owner: waits there if none is free.
 * @why: gets the reason. Return: 0: none. */
uint32_t alloc_addr(struct alloc_step *s, uint64_t network, uint64_t owner, struct sw_buf *why);
/** alloc_has_room() - the same question without taking one: asked for all networks first, so that
 * nothing is written for an object that then lacks another address. */
bool alloc_has_room(struct alloc_step *s, uint64_t network, uint64_t owner, struct sw_buf *why);
/** alloc_is_addressed() - overlay networks have addresses, the predefined shadows have none. */
bool alloc_is_addressed(const Swarm__V1__Network *n);

/* One object each; they leave it alone when nothing is missing. */
void alloc_network(struct alloc_step *s, const struct view_object *o);
/** alloc_service() - Return: false with the reason in @why when something cannot be had. */
bool alloc_service(struct alloc_step *s, const struct view_service *vs, struct sw_buf *why);
/** alloc_service_error() - store @why as the service's allocation error; "" clears it. */
void alloc_service_error(struct alloc_step *s, const struct view_service *vs, const char *why);
void alloc_task(struct alloc_step *s, const struct view_task *vt);
/** alloc_draft() - alloc_task() for a draft (txn.h), if the stored service has all its resources. */
void alloc_draft(struct alloc_step *s, const struct view_task *draft);
void alloc_node(struct alloc_step *s, const struct view_node *vn);
void alloc_standalone_endpoints(struct alloc_step *s, const struct view_node *vn);
/** alloc_look_at_idle() - make nodes dirty whose idle addresses are due or wanted by others. */
void alloc_look_at_idle(struct alloc_step *s);

bool alloc_port_used(const struct allocator *a, unsigned protocol, unsigned port);
void alloc_port_set(struct allocator *a, unsigned protocol, unsigned port, bool used);

/* addresses.c */
/** alloc_pool_of() - the pool of the subnet that contains @addr, or else the first. */
struct pool *alloc_pool_of(struct net *n, uint32_t addr);
uint32_t alloc_room(const struct net *n); /* free addresses in all subnets */
/** alloc_next_free() - the first free address from n->next_addr on, wrapping around; 0 if none. It avoids the
 * static VIPs and their half of the subnet. */
uint32_t alloc_next_free(const struct allocator *a, struct net *n);
/** alloc_add_pools() - create the pools of the subnets that have none yet. Return: 0 or -ENOMEM. */
[[nodiscard]] int alloc_add_pools(struct net *n, const Swarm__V1__Network *network);
void alloc_net_free(struct net *n);
/** alloc_will_grow() - true if @network can be expected to get another subnet when it is full. */
bool alloc_will_grow(const struct alloc_step *s, uint64_t network);
/** alloc_plan_growth() - make the ingress network dirty if somebody waits for an address on it. */
void alloc_plan_growth(struct allocator *a);
/** alloc_grow() - enlarge @o if it is the ingress network and somebody waits for an address. Call it
 * before any address is allocated in the step. */
void alloc_grow(struct alloc_step *s, const struct view_object *o);
/** alloc_explain_full() - append to @why that the network @o is full, with the remedy. */
void alloc_explain_full(struct alloc_step *s, const struct view_object *o, struct sw_buf *why);

/* claims.c */
void alloc_claim(struct allocator *a, struct claim c);
void alloc_settle_claims(struct allocator *a, const struct view *v);

/* cache.c: what the view says is taken */
void alloc_cache_note(void *allocator, const struct view_change *c);
void alloc_cache_clear(struct allocator *a);
void alloc_hold(struct allocator *a, uint64_t network, uint32_t addr, bool taken);
/** alloc_node_net() - a node's entry for a network, made when it is missing. */
struct node_net *alloc_node_net(struct alloc_node *n, uint64_t network);
void alloc_dirty_node(struct allocator *a, uint64_t key);
/** alloc_wake_later() - @n has room again: the next step wakes those that wait for an address. */
void alloc_wake_later(struct allocator *a, struct net *n);

/* host_ips.c */
/** alloc_has_host_ip() - whether @p is an allocated ingress port with a host address. */
bool alloc_has_host_ip(const Swarm__V1__PortConfig *p);
void alloc_host_ip_take(struct allocator *a, uint64_t service, const Swarm__V1__PortConfig *p);
/** alloc_host_ip_release() - release all addresses on which @service has this port. */
void alloc_host_ip_release(struct allocator *a, uint64_t service, unsigned protocol, unsigned port);
/** alloc_host_ip_used() - whether a service other than @except has @port with the protocol of @p on
 * a host address that overlaps that of @p. */
bool alloc_host_ip_used(const struct allocator *a, uint64_t except, const Swarm__V1__PortConfig *p,
                        unsigned port);
void alloc_host_ips_clear(struct allocator *a);

#endif
