/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/sock_diag.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#include "agent/net/netlink/nlk.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define STATE(name) SW_BIT(TCP_##name)
#define CLOSED      (STATE(FIN_WAIT1) | STATE(FIN_WAIT2) | STATE(LAST_ACK) | STATE(CLOSING))

/* The start of the kernel's struct tcp_info. The C library's is shorter, and libnl's headers conflict
 * with linux/tcp.h. */
struct kernel_tcp_info {
    uint32_t unused1[11];
    uint32_t tcpi_last_data_sent, tcpi_last_ack_sent, tcpi_last_data_recv;
    uint32_t unused2[22];
    uint32_t tcpi_notsent_bytes, tcpi_min_rtt, tcpi_data_segs_in, tcpi_data_segs_out;
};

struct scan {
    bool (*visit)(void *arg, const struct sock_diag_conn *c);
    void *arg;
    struct sw_buf to_abort; /* array of struct inet_diag_req_v2 */
};

static struct sw_ip read_ip(uint8_t family, const uint32_t words[4])
{
    struct sw_ip ip = { .len = 16 };

    if (family == AF_INET)
        return sw_ip4(ntohl(words[0]));
    if (words[0] == 0 && words[1] == 0 && words[2] == htonl(0xffff))
        return sw_ip4(ntohl(words[3]));
    memcpy(ip.b, words, sizeof(ip.b));
    return ip;
}

static void scan_one(void *arg, struct nlmsghdr *h)
{
    const struct inet_diag_msg *m = nlmsg_data(h);
    struct inet_diag_req_v2 request = { .sdiag_protocol = IPPROTO_TCP };
    struct nlattr *a[INET_DIAG_MAX + 1];
    struct kernel_tcp_info info = { 0 };
    struct sock_diag_conn c;
    struct scan *s = arg;

    if (nlmsg_parse(h, sizeof(*m), a, INET_DIAG_MAX, NULL) < 0)
        return;
    (void)nla_memcpy(&info, a[INET_DIAG_INFO], sizeof(info));
    c = (struct sock_diag_conn){
        .local = read_ip(m->idiag_family, m->id.idiag_src),
        .peer = read_ip(m->idiag_family, m->id.idiag_dst),
        .local_port = ntohs(m->id.idiag_sport),
        .peer_port = ntohs(m->id.idiag_dport),
        .mark = a[INET_DIAG_MARK] != NULL ? nla_get_u32(a[INET_DIAG_MARK]) : 0,
        .closed = (SW_BIT(m->idiag_state) & CLOSED) != 0 && info.tcpi_notsent_bytes == 0,
        .peer_closed = (SW_BIT(m->idiag_state) & STATE(CLOSE_WAIT)) != 0,
        .has_unacked_data = m->idiag_wqueue > 1, /* the FIN counts as a byte */
        .owes_reply =
            info.tcpi_data_segs_out == 0 || info.tcpi_last_data_recv <= info.tcpi_last_data_sent,
        .has_file = m->idiag_inode != 0,
        .received_ms = info.tcpi_data_segs_in > 0 ? info.tcpi_last_data_recv : UINT32_MAX,
        .sent_ms = info.tcpi_data_segs_out > 0 ? info.tcpi_last_data_sent : UINT32_MAX,
        .idle_ms = SW_MIN(info.tcpi_last_data_recv, info.tcpi_last_data_sent),
    };
    if (!s->visit(s->arg, &c))
        return;
    request.sdiag_family = m->idiag_family;
    request.id = m->id;
    sw_buf_add(&s->to_abort, &request, sizeof(request));
}

static int dump(struct nlk *nl, uint8_t family, struct scan *s, struct sw_err *err)
{
    const struct inet_diag_req_v2 request = {
        .sdiag_family = family,
        .sdiag_protocol = IPPROTO_TCP,
        .idiag_ext = 1 << (INET_DIAG_INFO - 1),
        .idiag_states = STATE(ESTABLISHED) | STATE(CLOSE_WAIT) | CLOSED,
    };

    return nlk_dump(nl, nlk_msg(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof(request)),
                    scan_one, s, err);
}

static int abort_all(struct nlk *nl, const struct sw_buf *requests, struct sw_err *err)
{
    const struct inet_diag_req_v2 *v = (const void *)requests->data;

    for (size_t i = 0; i < requests->len / sizeof(*v); i++)
        nlk_queue(nl, nlk_msg(SOCK_DESTROY, 0, &v[i], sizeof(*v)), ENOENT, "abort connection");
    return nlk_commit(nl, err);
}

int sock_diag_visit(int ns, int home, bool (*visit)(void *arg, const struct sock_diag_conn *c),
                    void *arg, struct sw_err *err)
{
    struct scan s = { visit, arg, SW_BUF_INIT };
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };
    int r = ns_enter(ns, err);

    if (r < 0)
        return r;
    r = nlk_open(&nl, NETLINK_SOCK_DIAG, err);
    ns_leave(home);
    if (r < 0)
        return r;
    r = dump(&nl, AF_INET, &s, err);
    if (r == 0)
        r = dump(&nl, AF_INET6, &s, err);
    if (r == 0)
        r = abort_all(&nl, &s.to_abort, err);
    sw_buf_fini(&s.to_abort);
    return r;
}

struct listener_scan {
    void (*visit)(void *arg, const struct sock_diag_listener *l);
    void *arg;
};

static void visit_address(const struct listener_scan *s, const struct inet_diag_msg *m,
                          struct sw_ip addr, bool dual_stack)
{
    struct sock_diag_listener l = { addr, ntohs(m->id.idiag_sport), m->idiag_uid };

    s->visit(s->arg, &l);
    if (dual_stack && sw_ip_equal(addr, (struct sw_ip){ .len = 16 })) {
        l.addr = sw_ip4(0);
        s->visit(s->arg, &l);
    }
}

/* @data is a struct sockaddr_storage, which may be misaligned. */
static struct sw_ip read_sockaddr(const void *data)
{
    union {
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } sa;

    memcpy(&sa, data, sizeof(sa));
    if (sa.in.sin_family == AF_INET)
        return sw_ip4(ntohl(sa.in.sin_addr.s_addr));
    return read_ip(AF_INET6, sa.in6.sin6_addr.s6_addr32);
}

static void on_listener(void *arg, struct nlmsghdr *h)
{
    const int size = sizeof(struct sockaddr_storage);
    const struct inet_diag_msg *m = nlmsg_data(h);
    struct nlattr *a[INET_DIAG_MAX + 1];
    const struct nlattr *locals;
    bool dual_stack;

    if (nlmsg_parse(h, sizeof(*m), a, INET_DIAG_MAX, NULL) < 0)
        return;
    dual_stack = a[INET_DIAG_SKV6ONLY] != NULL && nla_get_u8(a[INET_DIAG_SKV6ONLY]) == 0;
    locals = a[INET_DIAG_LOCALS]; /* an SCTP socket can have several addresses */
    if (locals == NULL)
        visit_address(arg, m, read_ip(m->idiag_family, m->id.idiag_src), dual_stack);
    for (int at = 0; locals != NULL && at + size <= nla_len(locals); at += size)
        visit_address(arg, m, read_sockaddr((const char *)nla_data(locals) + at), dual_stack);
}

static struct nl_msg *listener_request(uint8_t family, uint8_t proto, uint16_t first, uint16_t last)
{
    const struct inet_diag_req_v2 request = {
        .sdiag_family = family,
        .sdiag_protocol = proto,
        .idiag_states = proto == IPPROTO_UDP ? STATE(CLOSE) : STATE(LISTEN),
    };
    /* Each comparison is followed by its operand. Jumps are in bytes: one to the end accepts the
     * socket, and one beyond the end rejects it. */
    const struct inet_diag_bc_op filter[] = {
        { .code = INET_DIAG_BC_S_GE, .yes = 8, .no = 20 },
        { .no = first },
        { .code = INET_DIAG_BC_S_LE, .yes = 8, .no = 12 },
        { .no = last },
    };
    struct nl_msg *m = nlk_msg(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof(request));

    (void)nla_put(m, INET_DIAG_REQ_BYTECODE, sizeof(filter), filter);
    return m;
}

int sock_diag_listeners(uint8_t proto, uint16_t first, uint16_t last,
                        void (*visit)(void *arg, const struct sock_diag_listener *l), void *arg,
                        struct sw_err *err)
{
    struct listener_scan s = { visit, arg };
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };
    int r;

    /* Without the SCTP module there are no such sockets, and the query could load it. */
    if (proto == IPPROTO_SCTP && access("/proc/net/sctp", F_OK) < 0)
        return 0;
    r = nlk_open(&nl, NETLINK_SOCK_DIAG, err);
    if (r < 0)
        return r;
    r = nlk_dump(&nl, listener_request(AF_INET, proto, first, last), on_listener, &s, err);
    if (r == 0)
        r = nlk_dump(&nl, listener_request(AF_INET6, proto, first, last), on_listener, &s, err);
    return r;
}
