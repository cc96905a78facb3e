/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/listeners/reservations.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/model/rules.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define SYSTEM_UID_MAX     999   /* the default in login.defs(5) */
#define EPHEMERAL_PORT_MIN 32768 /* the default of ip_local_port_range */

void bindings_add(struct bindings *list, struct binding b)
{
    sw_array_reserve(list->v, list->n, list->cap);
    list->v[list->n++] = b;
}

void bindings_fini(struct bindings *list)
{
    sw_free(list->v);
    *list = (struct bindings){ 0 };
}

static int compare_ports(const struct binding *a, const struct binding *b)
{
    return a->proto != b->proto ? a->proto - b->proto : a->port - b->port;
}

static int compare(const void *x, const void *y)
{
    const struct binding *a = x, *b = y;
    int order = compare_ports(a, b);

    return order != 0 ? order : memcmp(&a->addr, &b->addr, sizeof(a->addr));
}

void bindings_sort(struct bindings *list)
{
    if (list->n > 1)
        qsort(list->v, list->n, sizeof(*list->v), compare);
}

struct bindings bindings_of_port(const struct bindings *list, const struct binding *b)
{
    size_t first = 0, end = list->n;

    while (first < end) {
        size_t middle = (first + end) / 2;

        if (compare_ports(&list->v[middle], b) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    while (end < list->n && compare_ports(&list->v[end], b) == 0)
        end++;
    return (struct bindings){ .v = end > first ? &list->v[first] : NULL, .n = end - first };
}

static bool covers(struct sw_ip a, struct sw_ip b)
{
    return sw_ip_equal(a, b) || sw_ip_equal(a, (struct sw_ip){ .len = b.len });
}

bool bindings_cover(const struct bindings *list, const struct binding *b)
{
    struct bindings same = bindings_of_port(list, b);

    for (size_t i = 0; i < same.n; i++)
        if (covers(same.v[i].addr, b->addr))
            return true;
    return false;
}

/* ---- reservations ---------------------------------------------------------------------------- */

static bool reserve(struct bindings *list, struct binding b, int64_t now_s)
{
    struct bindings same = bindings_of_port(list, &b);
    size_t at = list->n;

    for (size_t i = 0; i < same.n; i++)
        /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): v is NULL only if n is 0 */
        if (sw_ip_equal(same.v[i].addr, b.addr))
            return false;
    if (same.n >= RESERVATIONS_PER_PORT)
        return false;
    b.seen_s = now_s;
    bindings_add(list, b);
    for (; at > 0 && compare(&list->v[at - 1], &b) > 0; at--)
        list->v[at] = list->v[at - 1];
    list->v[at] = b;
    return true;
}

bool reservations_add(struct bindings *list, const struct bindings *ports,
                      const struct bindings *sockets, bool system_only, int64_t now_s)
{
    bool changed = false;

    for (size_t i = 0; i < ports->n; i++) {
        const struct binding *p = &ports->v[i];
        struct bindings same = bindings_of_port(sockets, p);

        for (size_t j = 0; j < same.n; j++) {
            struct binding s = same.v[j];

            if (covers(s.addr, p->addr))
                s.addr = p->addr;
            if (covers(p->addr, s.addr) && (!system_only || s.uid <= SYSTEM_UID_MAX))
                changed |= reserve(list, s, now_s);
        }
    }
    return changed;
}

/* A listener may move from all addresses to some of them. Such sockets are added to @narrower. */
static bool has_socket(const struct binding *r, const struct bindings *sockets,
                       struct bindings *narrower)
{
    struct bindings same = bindings_of_port(sockets, r);

    for (size_t i = 0; i < same.n; i++) {
        const struct binding *s = &same.v[i];

        if (s->uid != r->uid && s->uid != 0)
            continue;
        if (covers(s->addr, r->addr))
            return true;
        if (covers(r->addr, s->addr))
            bindings_add(narrower, *s);
    }
    return false;
}

/* The unconnected socket of a UDP client looks like that of a server, and VPNs do listen on ephemeral
 * ports. Only its short life identifies a client. */
static bool has_expired(const struct binding *r, int64_t now_s)
{
    bool udp_client = r->proto == IPPROTO_UDP && r->port >= EPHEMERAL_PORT_MIN && !r->confirmed;

    return udp_client || r->of_container ||
           (r->uid > SYSTEM_UID_MAX && now_s - r->seen_s >= RESERVATION_FORGET_S);
}

bool reservations_update(struct bindings *list, const struct bindings *sockets, int64_t now_s)
{
    SW_CLEANUP(bindings_fini) struct bindings narrower = { 0 };
    bool changed = false;
    size_t n = 0;

    for (size_t i = 0; i < list->n; i++) {
        struct binding r = list->v[i];

        if (has_socket(&r, sockets, &narrower)) {
            r.released = false;
            r.confirmed = r.confirmed || now_s > r.seen_s;
            r.seen_s = now_s;
        } else if (has_expired(&r, now_s)) {
            changed = true;
            continue;
        } else if (now_s - r.seen_s >= RESERVATION_RELEASE_S) {
            r.released = true;
        }
        changed |= r.released != list->v[i].released;
        list->v[n++] = r;
    }
    list->n = n;
    for (size_t i = 0; i < narrower.n; i++)
        changed |= reserve(list, narrower.v[i], now_s);
    return changed;
}

/* ---- the saved form -------------------------------------------------------------------------- */

static const char *state_name(const struct binding *r)
{
    if (r->of_container)
        return "container";
    return r->released ? "released" : "active";
}

void reservations_format(const struct bindings *list, struct sw_buf *out)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct binding *r = &list->v[i];

        sw_buf_printf(out, "%s %s %u %u %s\n", rules_proto_name(r->proto), sw_ip_text(r->addr).s,
                      r->port, r->uid, state_name(r));
    }
}

/* Return: 0 if @name is unknown. */
static uint8_t proto_of_name(const char *name)
{
    static const uint8_t all[] = { IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP };

    for (size_t i = 0; i < SW_ARRAY_LEN(all); i++)
        if (strcmp(name, rules_proto_name(all[i])) == 0)
            return all[i];
    return 0;
}

static bool parse_line(const char *line, struct binding *r)
{
    char proto[8], addr[48], port_text[8], uid_text[16], state[16];
    uint64_t port, uid;

    if (sscanf(line, "%7s %47s %7s %15s %15s", proto, addr, port_text, uid_text, state) != 5 ||
        sw_uint_parse(port_text, UINT16_MAX, &port) < 0 ||
        sw_uint_parse(uid_text, UINT32_MAX, &uid) < 0)
        return false;
    *r = (struct binding){ .proto = proto_of_name(proto),
                           .port = (uint16_t)port,
                           .uid = (uint32_t)uid,
                           .of_container = strcmp(state, "container") == 0,
                           .released = strcmp(state, "released") == 0,
                           .confirmed = true };
    return sw_ip_parse(addr, &r->addr) && strcmp(state, state_name(r)) == 0 && r->proto != 0;
}

bool reservations_parse(struct bindings *list, const char *text, int64_t now_s)
{
    bool valid = true;

    while (*text != '\0') {
        size_t len = strcspn(text, "\n");
        SW_CLEANUP(sw_free_ptr) char *line = sw_strndup(text, len);
        struct binding r;

        if (parse_line(line, &r))
            (void)reserve(list, r, now_s);
        else
            valid = false;
        text += len + (text[len] == '\n');
    }
    return valid;
}
