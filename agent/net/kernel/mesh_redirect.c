/* SPDX-License-Identifier: Apache-2.0
 * mesh_redirect.c - tc filters that pass frames between the gateway link of the ingress network and
 * this node's tasks without the bridge and its netfilter hooks.
 *
 * How it works. Two maps give the bridge port for an address: one has the tasks, and the other the
 * gateway. An address is read from the last four bytes of a MAC. The filters run on received frames:
 *
 *   gateway's port  redirects a frame whose destination is in the map of the tasks
 *   task's port     redirects an untagged IPv4 packet whose destination is the gateway, if both its
 *                   source MAC and its source address belong to that port
 *
 * The bridge and antispoof.c would deliver exactly these frames to the same port. The filters leave
 * all other frames to them, so a missing filter or map entry only costs time.
 *
 * The maps are device maps, from which the kernel removes deleted interfaces. The filters therefore
 * stay correct while swarmd is not running. A restarted swarmd replaces them.
 *
 * To capture the redirected traffic, use swgw or the task's interface, not the bridge. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/kernel/tc_bpf.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/log/log.h"

#define BRIDGE_PORTS_MAX 1024
#define MAC_PREFIX       0x0242 /* see link_mac_of() */

/* Offsets in a frame. */
#define DESTINATION_MAC 0
#define SOURCE_MAC      ETH_ALEN
#define SOURCE_IP       (ETH_HLEN + 12)

struct side {
    int ports;   /* the map from the addresses of this side to their ports */
    int program; /* the filter of those ports */
};

struct mesh_redirect {
    struct side gateway, tasks;
    bool usable;
    int last_error; /* the last error that was logged */
};

/* ---- the programs ---------------------------------------------------------------------------- */

/* Register 0 = the address in the MAC at the offset @at. */
#define READ_MAC(at) READ_HALF(at), RETURN_UNLESS(MAC_PREFIX, CONTINUE), READ_WORD((at) + 2)

/* Register 7 = the port that @map has for the address in register 0. */
#define FIND_PORT(map)                                                                             \
    PUSH_WORD(2), SET_MAP(1, map), CALL(BPF_FUNC_map_lookup_elem), RETURN_IF(0, CONTINUE),         \
        INSN(BPF_LDX | BPF_MEM | BPF_W, 7, 0, 0, 0)

#define REQUIRE_EQUAL(a, b) INSN(BPF_JMP | BPF_JEQ | BPF_X, a, b, 2, 0), RETURN(CONTINUE)

/* To the port in register 7. */
#define REDIRECT(helper) COPY(1, 7), SET(2, 0), CALL(helper), EXIT

/* bpf_redirect_peer() would skip the port's counters, which are the container's statistics. */
static int load_from_gateway(const struct mesh_redirect *m, struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),
        READ_MAC(DESTINATION_MAC),
        FIND_PORT(m->tasks.ports),
        REDIRECT(BPF_FUNC_redirect),
    };

    return tc_bpf_load(insns, SW_ARRAY_LEN(insns), err);
}

/* bpf_redirect_peer() delivers to the node's end of the gateway link, before its fail-closed
 * filter. It keeps the packet type, which is still "other host". */
static int load_from_task(const struct mesh_redirect *m, struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),
        READ(protocol),
        RETURN_UNLESS(htons(ETH_P_IP), CONTINUE),
        READ(vlan_present),
        RETURN_UNLESS(0, CONTINUE),

        READ_WORD(SOURCE_IP),
        COPY(7, 0),
        READ_MAC(SOURCE_MAC),
        REQUIRE_EQUAL(0, 7),
        FIND_PORT(m->tasks.ports),
        READ(ifindex),
        REQUIRE_EQUAL(0, 7),

        READ_MAC(DESTINATION_MAC),
        FIND_PORT(m->gateway.ports),
        COPY(1, 6),
        SET(2, PACKET_HOST),
        CALL(BPF_FUNC_skb_change_type),
        REDIRECT(BPF_FUNC_redirect_peer),
    };

    return tc_bpf_load(insns, SW_ARRAY_LEN(insns), err);
}

/* ---- the maps -------------------------------------------------------------------------------- */

static int map_new(uint32_t size, struct sw_err *err)
{
    union bpf_attr attr;
    long fd;

    memset(&attr, 0, sizeof(attr));
    attr.map_type = BPF_MAP_TYPE_DEVMAP_HASH;
    attr.key_size = attr.value_size = sizeof(uint32_t);
    attr.max_entries = size;
    fd = syscall(SYS_bpf, BPF_MAP_CREATE, &attr, sizeof(attr));
    return fd >= 0 ? (int)fd : sw_err_errno(err, errno, "create device map");
}

/* Look up, update or delete an element. Return: 0 or -errno. */
static int map_element(enum bpf_cmd command, int map, uint32_t addr, void *port)
{
    union bpf_attr attr;

    memset(&attr, 0, sizeof(attr));
    attr.map_fd = (uint32_t)map;
    attr.key = (uintptr_t)&addr;
    attr.value = (uintptr_t)port;
    return syscall(SYS_bpf, command, &attr, sizeof(attr)) < 0 ? -errno : 0;
}

/* The kernel looks for the interface in the namespace of the calling thread. */
static int map_put(const struct kern *k, int map, uint32_t addr, int port, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int current = ns_open_self(err);
    int r = current < 0 ? current : ns_enter(k->overlay, err);

    if (r < 0)
        return r;
    r = map_element(BPF_MAP_UPDATE_ELEM, map, addr, &port);
    ns_leave(current);
    return r < 0 ? sw_err_errno(err, -r, "add to device map") : 0;
}

/* ---- a network ------------------------------------------------------------------------------- */

static void warn(struct mesh_redirect *m, const struct sw_err *err)
{
    if (err->code != m->last_error)
        log_warn("the routing mesh uses the slower path through the bridge error=%s", err->msg);
    m->last_error = err->code;
}

static struct mesh_redirect *redirect_new(void)
{
    struct mesh_redirect *m = sw_calloc(1, sizeof(*m));
    struct sw_err err;
    int r;

    m->gateway = m->tasks = (struct side){ -1, -1 };
    r = m->gateway.ports = map_new(1, &err);
    if (r >= 0)
        r = m->tasks.ports = map_new(BRIDGE_PORTS_MAX, &err);
    if (r >= 0)
        r = m->gateway.program = load_from_gateway(m, &err);
    if (r >= 0)
        r = m->tasks.program = load_from_task(m, &err);
    m->usable = r >= 0;
    if (r < 0)
        warn(m, &err);
    return m;
}

void mesh_redirect_free(struct mesh_redirect *m)
{
    if (m == NULL)
        return;
    sw_close_ptr(&m->gateway.ports);
    sw_close_ptr(&m->gateway.program);
    sw_close_ptr(&m->tasks.ports);
    sw_close_ptr(&m->tasks.program);
    sw_free(m);
}

static bool is_usable(const struct kern_net *n)
{
    return n->redirect != NULL && n->redirect->usable;
}

static void add_port(struct kern *k, struct mesh_redirect *m, struct side side, uint32_t addr,
                     int port)
{
    struct sw_err err;

    if (tc_bpf_attach(&k->over, port, side.program, -1, &err) < 0 ||
        map_put(k, side.ports, addr, port, &err) < 0)
        warn(m, &err);
}

static void remove_addr(const struct kern_net *n, uint32_t addr)
{
    (void)map_element(BPF_MAP_DELETE_ELEM, n->redirect->tasks.ports, addr, NULL);
}

void mesh_redirect_add_gateway(struct kern *k, struct kern_net *n, uint32_t addr)
{
    char name[NET_IFNAME_MAX];
    struct link_info port;
    struct sw_err ignored;

    name_of_net(name, 'L', n->key);
    if (link_get(&k->over, name, &port, &ignored) != 0)
        return;
    if (n->redirect == NULL)
        n->redirect = redirect_new();
    if (is_usable(n))
        add_port(k, n->redirect, n->redirect->gateway, addr, port.index);
}

void mesh_redirect_add_task(struct kern *k, const struct kern_cont *c)
{
    static const uint8_t derived[ETH_ALEN];

    for (size_t i = 0; i < c->n_ports; i++) {
        const struct kern_port *p = &c->ports[i];

        if (!is_usable(p->net))
            continue;
        remove_addr(p->net, p->addr); /* a task that is still stopping may have had it */
        if (memcmp(p->mac, derived, sizeof(derived)) == 0)
            add_port(k, p->net->redirect, p->net->redirect->tasks, p->addr, p->outer);
    }
}

void mesh_redirect_remove_task(const struct kern_port *p)
{
    int port = 0;

    if (is_usable(p->net) &&
        map_element(BPF_MAP_LOOKUP_ELEM, p->net->redirect->tasks.ports, p->addr, &port) == 0 &&
        port == p->outer)
        remove_addr(p->net, p->addr);
}

void mesh_redirect_remove_remotes(const struct kern_net *n, const struct table *t)
{
    for (size_t i = 0; is_usable(n) && i < t->n_remotes; i++)
        remove_addr(n, t->remotes[i].addr);
}
