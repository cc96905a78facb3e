/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/listeners/listeners.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/net/kernel/flush.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/sock_diag.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "common/rules/host_ip.h"

#define BOOT_S         120 /* the monotonic clock starts at boot */
#define CHECK_MS       2000
#define CHECK_MAX_MS   30000
#define CHECK_PER_SCAN 200 /* listing sockets takes at most 0.5 % of the time */
#define FILE_MAX       (64u << 20)
#define DNS_PORT       53

static const uint8_t protocols[] = { IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP };
static const struct sw_ip any4 = { .len = 4 }, any6 = { .len = 16 };
static const struct sw_ip loopback6 = { .len = 16, .b[15] = 1 };
/* systemd-resolved(8) */
static const struct sw_ip stubs[] = { { 4, { 127, 0, 0, 53 } }, { 4, { 127, 0, 0, 54 } } };

static void note_change(struct listeners *l)
{
    l->version++;
    l->unsaved = l->stale_sets = true;
}

/* ---- the file -------------------------------------------------------------------------------- */

static char *file_path(const struct kern *k)
{
    return sw_asprintf("%s/host-listeners", k->state_dir);
}

void listeners_load(struct kern *k)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = file_path(k);
    struct listeners *l = &k->listeners;
    struct sw_err err;
    int r = sw_file_read(path, FILE_MAX, &text, &err);

    l->boot_end_s = BOOT_S;
    l->has_file = r != SW_FILE_ABSENT;
    l->damaged_file =
        r < 0 || strlen(sw_buf_str(&text)) != text.len ||
        !reservations_parse(&l->reservations, sw_buf_str(&text), sw_mono_ns() / SW_NS_PER_S);
    l->version = l->reservations.n > 0;
    if (l->damaged_file)
        log_warn("cannot read the saved listeners, so all present ones keep their ports path=%s",
                 path);
}

static void save(struct kern *k)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = file_path(k);
    struct listeners *l = &k->listeners;
    struct sw_err err;
    int r;

    reservations_format(&l->reservations, &text);
    r = sw_buf_failed(&text) ? sw_err_set(&err, -ENOMEM, "out of memory")
                             : sw_file_write(path, sw_buf_str(&text), text.len, 0600, &err);
    if (r < 0 && !l->save_failed)
        log_warn("cannot save the host's listeners error=%s", err.msg);
    l->unsaved = l->save_failed = r < 0;
    l->has_file = true;
    l->damaged_file = false;
}

void listeners_fini(struct listeners *l)
{
    bindings_fini(&l->reservations);
    bindings_fini(&l->saved_ports);
    bindings_fini(&l->boot_ports);
}

/* ---- sockets --------------------------------------------------------------------------------- */

struct scan {
    const struct kern *k;
    const struct bindings *ports;
    struct bindings *sockets;
    uint8_t proto;
};

/* A service may hide the visualizer, because many stack files publish its default port. The socket
 * belongs to the user of swarm-manager, who also owns that program's directory. */
static bool is_visualizer(const struct kern *k, const struct binding *s)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct stat st;

    if (s->proto != IPPROTO_TCP || s->port != k->defaults.page_port)
        return false;
    path = sw_asprintf("%s/manager", k->state_dir);
    return stat(path, &st) == 0 && st.st_uid == s->uid;
}

static bool is_container_port(const struct kern *k, const struct binding *s)
{
    const struct kern_cont *c;

    for (size_t it = 0; s->addr.len == 16 && (c = sw_map_next(&k->conts, &it)) != NULL;) {
        for (size_t i = 0; i < c->result.n_ports; i++) {
            const struct net_port *p = &c->result.ports[i];

            if (p->proto == s->proto && p->published == s->port && p->family != NET_IP4 &&
                memcmp(p->host_ip6, s->addr.b, sizeof(p->host_ip6)) == 0)
                return true;
        }
    }
    return false;
}

/* The mesh serves neither multicast nor IPv6 link-local addresses, nor those of the stub resolver. */
static bool is_outside_mesh(const struct binding *s)
{
    if (s->addr.len == 16)
        return s->addr.b[0] == 0xff || sw_ip_is_link_local(s->addr);
    return s->addr.b[0] >= 224 || (s->port == DNS_PORT && (sw_ip_equal(s->addr, stubs[0]) ||
                                                           sw_ip_equal(s->addr, stubs[1])));
}

static void on_socket(void *arg, const struct sock_diag_listener *found)
{
    const struct scan *scan = arg;
    struct binding s = {
        .proto = scan->proto, .port = found->port, .addr = found->addr, .uid = found->uid
    };

    if (bindings_of_port(scan->ports, &s).n == 0 || is_outside_mesh(&s) ||
        is_visualizer(scan->k, &s))
        return;
    s.of_container = is_container_port(scan->k, &s);
    bindings_add(scan->sockets, s);
}

/* List the @sockets that have the protocol and the port of one of @ports. Return: false on failure. */
static bool list_sockets(struct kern *k, const struct bindings *ports, struct bindings *sockets)
{
    int64_t start_ns = sw_mono_ns();
    struct sw_err err;
    int r = 0;

    for (size_t first = 0, end = 0; r == 0 && first < ports->n; first = end) {
        struct scan scan = { k, ports, sockets, ports->v[first].proto };

        while (end < ports->n && ports->v[end].proto == scan.proto)
            end++;
        r = sock_diag_listeners(scan.proto, ports->v[first].port, ports->v[end - 1].port, on_socket,
                                &scan, &err);
    }
    if (r < 0)
        log_warn("cannot list the host's listeners error=%s", err.msg);
    if (ports->n > 0)
        k->listeners.scan_ns = sw_mono_ns() - start_ns;
    bindings_sort(sockets);
    return r == 0;
}

static bool reserve(struct kern *k, const struct bindings *ports, bool system_only, int64_t now_s)
{
    SW_CLEANUP(bindings_fini) struct bindings sockets = { 0 };

    (void)list_sockets(k, ports, &sockets);
    if (!reservations_add(&k->listeners.reservations, ports, &sockets, system_only, now_s))
        return false;
    note_change(&k->listeners);
    return true;
}

/* ---- published ports ------------------------------------------------------------------------- */

/* An empty @host stands for all addresses of both families. */
static void add_port(struct bindings *list, uint8_t proto, uint16_t port, struct sw_ip host)
{
    struct binding b = { .proto = proto, .port = port, .addr = host.len != 0 ? host : any4 };

    bindings_add(list, b);
    b.addr = any6;
    if (host.len == 0)
        bindings_add(list, b);
}

void listeners_add_saved(struct listeners *l, const Swarm__V1__NetworkService *s)
{
    for (size_t i = 0; !l->damaged_file && i < s->n_ports; i++) {
        const Swarm__V1__PortConfig *p = s->ports[i];

        if ((size_t)p->protocol < SW_ARRAY_LEN(protocols))
            add_port(&l->saved_ports, protocols[p->protocol], (uint16_t)p->published,
                     sw_host_ip_of(p->host_ip));
    }
}

static void list_ports(const struct table *t, struct bindings *out)
{
    for (size_t i = 0; t != NULL && i < t->n_services; i++) {
        for (size_t j = 0; j < t->services[i].n_ports; j++) {
            const struct table_port *p = &t->services[i].ports[j];
            struct sw_ip host = p->host;

            if (host.len == 0 && p->families != (TABLE_IP4 | TABLE_IP6))
                host = p->families == TABLE_IP4 ? any4 : any6;
            add_port(out, p->proto, p->published, host);
        }
    }
    bindings_sort(out);
}

/* Return: whether an element was removed. */
static bool remove_unpublished(struct bindings *list, const struct table_index *index)
{
    size_t before = list->n;

    list->n = 0;
    for (size_t i = 0; i < before; i++)
        if (table_index_publishes(index, list->v[i].proto, list->v[i].port, &list->v[i].addr) != 0)
            list->v[list->n++] = list->v[i];
    return list->n < before;
}

static bool has_dns_port(const struct bindings *ports)
{
    for (size_t i = 0; i < ports->n; i++)
        if (ports->v[i].port == DNS_PORT)
            return true;
    return false;
}

void listeners_follow(struct kern *k, const struct inside_delta *d)
{
    SW_CLEANUP(bindings_fini) struct bindings old = k->listeners.saved_ports;
    SW_CLEANUP(bindings_fini) struct bindings new = { 0 };
    SW_CLEANUP(bindings_fini) struct bindings added = { 0 };
    struct listeners *l = &k->listeners;
    int64_t now_s = sw_mono_ns() / SW_NS_PER_S;

    l->saved_ports = (struct bindings){ 0 };
    list_ports(l->network == d->new->key ? d->old : NULL, &old);
    list_ports(d->new, &new);
    l->network = d->new->key;
    for (size_t i = 0; i < new.n; i++) {
        const struct binding *p = &new.v[i];

        if (!bindings_cover(&old, p))
            bindings_add(&added, *p);
        else if (!l->has_file && sw_ip_equal(p->addr, any6))
            add_port(&added, p->proto, p->port, loopback6); /* earlier versions did not serve it */
    }
    l->stale_sets = l->stale_sets || has_dns_port(&old) || has_dns_port(&new);
    (void)remove_unpublished(&l->boot_ports, d->net->index);
    for (size_t i = 0; now_s < l->boot_end_s && i < added.n; i++)
        bindings_add(&l->boot_ports, added.v[i]);
    /* The saved table must never have a port whose reservation is missing from the file. So an
     * addition is saved before the table, and a removal only by the next check. */
    if (remove_unpublished(&l->reservations, d->net->index))
        note_change(l);
    if (reserve(k, &added, false, now_s) || !l->has_file || l->damaged_file)
        save(k);
}

void listeners_clear(struct kern *k)
{
    struct listeners *l = &k->listeners;

    if (l->reservations.n > 0)
        note_change(l);
    listeners_fini(l);
    l->network = 0;
    l->stale_sets = true;
    if (l->unsaved)
        save(k);
}

/* ---- rules ----------------------------------------------------------------------------------- */

/* The stub resolver's addresses are excluded even while nothing listens on them. A service gets one
 * only by naming it. */
static void exclude_stubs(const struct table_index *index, struct sw_buf *b)
{
    static const struct sw_ip other = { 4, { 127, 255, 255, 254 } };

    for (size_t i = 0; i < SW_ARRAY_LEN(protocols); i++) {
        if (table_index_publishes(index, protocols[i], DNS_PORT, &other) == 0)
            continue;
        for (size_t j = 0; j < SW_ARRAY_LEN(stubs); j++)
            rules_listener_add(b, stubs[j], protocols[i], DNS_PORT);
    }
}

void listeners_rules(struct kern *k, bool rebuilt, struct sw_buf *b)
{
    const struct rules_balancers *lb = &k->mesh_rules.balancers;
    struct listeners *l = &k->listeners;

    if (!rebuilt && !l->stale_sets)
        return;
    l->stale_sets = false;
    if (!rebuilt)
        rules_listeners_flush(b, lb);
    if (k->mesh != NULL)
        exclude_stubs(k->mesh->index, b);
    for (size_t i = 0; i < l->reservations.n; i++) {
        const struct binding *r = &l->reservations.v[i];

        if (!r->released && (r->addr.len == 4 || lb->n == RULES_FAMILIES))
            rules_listener_add(b, r->addr, r->proto, r->port);
    }
}

/* ---- the periodic check ---------------------------------------------------------------------- */

uint64_t listeners_interval_ms(const struct listeners *l)
{
    int64_t ms = SW_MAX(CHECK_MS, l->scan_ns * CHECK_PER_SCAN / SW_NS_PER_MS);

    if (l->reservations.n == 0 && l->boot_ports.n == 0 && !l->unsaved)
        return 0;
    return (uint64_t)SW_MIN(ms, CHECK_MAX_MS);
}

static void list_active_udp(const struct listeners *l, struct bindings *out)
{
    for (size_t i = 0; i < l->reservations.n; i++)
        if (l->reservations.v[i].proto == IPPROTO_UDP && !l->reservations.v[i].released)
            bindings_add(out, l->reservations.v[i]);
}

/* A UDP client that keeps sending would stay with the previous owner of an address. */
static void flush_changed_udp(struct kern *k, const struct bindings *before)
{
    SW_CLEANUP(bindings_fini) struct bindings after = { 0 };
    SW_CLEANUP(sw_free_ptr) struct flush_port *ports = NULL;
    size_t n = 0;

    list_active_udp(&k->listeners, &after);
    ports = sw_calloc(before->n + after.n + 1, sizeof(*ports));
    for (size_t i = 0; i < before->n; i++)
        if (!bindings_cover(&after, &before->v[i]))
            ports[n++].id = FLUSH_PORT_ID(IPPROTO_UDP, before->v[i].port);
    for (size_t i = 0; i < after.n; i++)
        if (!bindings_cover(before, &after.v[i]))
            ports[n++] = (struct flush_port){ FLUSH_PORT_ID(IPPROTO_UDP, after.v[i].port), true };
    flush_mesh_ports(k, ports, n);
}

int listeners_check(struct kern *k, int64_t now_s, struct sw_err *err)
{
    SW_CLEANUP(bindings_fini) struct bindings sockets = { 0 };
    SW_CLEANUP(bindings_fini) struct bindings udp = { 0 };
    struct listeners *l = &k->listeners;

    list_active_udp(l, &udp);
    if (list_sockets(k, &l->reservations, &sockets) &&
        reservations_update(&l->reservations, &sockets, now_s))
        note_change(l);
    if (now_s >= l->boot_end_s)
        bindings_fini(&l->boot_ports);
    bindings_sort(&l->boot_ports);
    (void)reserve(k, &l->boot_ports, true, now_s);
    if (l->unsaved)
        save(k);
    if (!l->stale_sets || k->mesh == NULL || k->node_hold || k->node_dirty)
        return 0;
    if (mesh_rules(k, NULL, NULL, err) < 0)
        return err->code;
    flush_changed_udp(k, &udp);
    return 0;
}
