/* SPDX-License-Identifier: Apache-2.0
 * balancer.c - the maps and chains of a load balancer.
 *
 * How it works. The first packet of a connection passes three rules:
 *
 *   1. The map "pickers" gives the ID of a picker if the frontend has several backends. A picker is
 *      a chain that computes a slot number. The map "picker_chains" jumps to it.
 *   2. The map "other_backends" gives the backend of (frontend, slot), for the slots from 1 on.
 *   3. The map "first_backend" gives slot 0. It also serves a packet that read its slot number just
 *      before a transaction removed that slot.
 *
 * nftables has no variables, so the ID and the slot number are kept in the packet's priority. The
 * packet mark and the connection mark may be in use by the host's firewall.
 *
 * The counter of round robin is part of a rule, so each frontend needs its own picker. Frontends
 * cannot share one: a client that alternates between two of them would never reach half of their
 * backends.
 *
 * After a new rule or jump, the kernel validates the table by following every jump in it. A picker's
 * rule therefore never changes. When the number of backends does, the frontend switches to another
 * picker, and the previous one is kept as a spare. Repeated restarts and rolling updates then change
 * only elements without jumps. */
#include "agent/net/model/balancer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/compare.h"
#include "common/rules/service/update.h"

/* The ID of a picker is PICKER_BASE plus the number in its chain's name. */
#define PICKER_BASE   0x10000000u
#define PICKER_NUMBER 0x0fffffffu
#define PICKER_CHAIN  "round_robin_"

#define CLASSID(n) (unsigned)(n) >> 16, (unsigned)(n)&0xffff /* for "%x:%x" */

struct frontend {
    uint32_t *slots; /* the backends' addresses */
    size_t n;
    struct sw_prefix subnet6;
    uint16_t port;
    bool refused; /* it is in the set "refused" */
    uint32_t
        wait_s; /* with which it was added to the set "waiting", where it may have expired; or 0 */
    uint32_t picker; /* 0: none */
    struct sw_list retired;
    char key[];
};

static void frontend_free(struct frontend *f)
{
    sw_free(f->slots);
    sw_free(f);
}

void balancer_fini(struct balancer *b)
{
    void *p;

    for (size_t it = 0; (p = sw_map_next(&b->frontends, &it)) != NULL;)
        frontend_free(p);
    sw_map_fini(&b->frontends);
    sw_map_fini(&b->pickers);
    *b = (struct balancer){ 0 };
}

bool balancer_is_empty(const struct balancer *b)
{
    return b->frontends.len == 0;
}

void balancer_start(struct balancer *b, const struct balancer_spec *spec, uint32_t seed,
                    struct sw_buf *out)
{
    const char *t = spec->table;

    balancer_fini(b);
    b->spec = spec;
    b->seed = seed;
    sw_list_init(&b->retired);
    sw_buf_printf(out, "add set %s refused { type %s ; }\n", t, spec->key_type);
    sw_buf_printf(
        out, "add set %s waiting { type %s ; flags timeout ; timeout %ds ; gc-interval 10m ; }\n",
        t, spec->key_type, SW_UPDATE_WAIT_S);
    sw_buf_printf(out, "add map %s pickers { type %s : classid ; }\n", t, spec->key_type);
    sw_buf_printf(out, "add map %s picker_chains { type classid : verdict ; }\n", t);
    sw_buf_printf(out, "add map %s first_backend { type %s : %s ; }\n", t, spec->key_type,
                  spec->backend_type);
    sw_buf_printf(out, "add map %s other_backends { type %s . classid : %s ; }\n", t,
                  spec->key_type, spec->backend_type);
    sw_buf_printf(out, "add chain %s balance\n", t);
    for (size_t i = 0; i < SW_ARRAY_LEN(spec->keys) && spec->keys[i] != NULL; i++) {
        const char *key = spec->keys[i];

        sw_buf_printf(out,
                      "add rule %s balance meta priority set %s map @pickers "
                      "meta priority vmap @picker_chains\n",
                      t, key);
        sw_buf_printf(out, "add rule %s balance %s %s . meta priority map @other_backends\n", t,
                      spec->dnat, key);
        sw_buf_printf(out, "add rule %s balance %s %s map @first_backend\n", t, spec->dnat, key);
        sw_buf_printf(out, "add rule %s balance %s @waiting tcp flags & (syn | ack) == syn drop\n",
                      t, key);
    }
}

/* ------------------------------------------------------------------------------------ pickers */

bool balancer_is_picker_chain(const char *name)
{
    return strncmp(name, PICKER_CHAIN, strlen(PICKER_CHAIN)) == 0;
}

static uint32_t picker_add(struct balancer *b, size_t backends, struct sw_buf *out)
{
    const char *t = b->spec->table;
    uint32_t number;

    do
        number = b->next_picker++ & PICKER_NUMBER;
    while (sw_map_get(&b->pickers, PICKER_BASE | number) != NULL);
    sw_map_set(&b->pickers, PICKER_BASE | number, b);
    sw_buf_printf(out, "add chain %s " PICKER_CHAIN "%u\n", t, number);
    sw_buf_printf(out, "add rule %s " PICKER_CHAIN "%u meta priority set numgen inc mod %zu\n", t,
                  number, backends);
    sw_buf_printf(out, "add element %s picker_chains { %x:%x : jump " PICKER_CHAIN "%u }\n", t,
                  CLASSID(PICKER_BASE | number), number);
    return PICKER_BASE | number;
}

static void picker_delete(struct balancer *b, uint32_t id, struct sw_buf *out)
{
    const char *t = b->spec->table;

    sw_map_del(&b->pickers, id);
    sw_buf_printf(out, "delete element %s picker_chains { %x:%x }\n", t, CLASSID(id));
    sw_buf_printf(out, "flush chain %s " PICKER_CHAIN "%u\n", t, id & PICKER_NUMBER);
    sw_buf_printf(out, "delete chain %s " PICKER_CHAIN "%u\n", t, id & PICKER_NUMBER);
}

static uint32_t spare_take(struct balancer *b, size_t i)
{
    uint32_t id = b->spare[i].id;

    b->n_spare--;
    memmove(b->spare + i, b->spare + i + 1, (b->n_spare - i) * sizeof(b->spare[0]));
    return id;
}

static uint32_t picker_take(struct balancer *b, size_t backends, struct sw_buf *out)
{
    for (size_t i = 0; i < b->n_spare; i++)
        if (b->spare[i].backends == backends)
            return spare_take(b, i);
    return picker_add(b, backends, out);
}

static void picker_release(struct balancer *b, uint32_t id, size_t backends, struct sw_buf *out)
{
    if (b->n_spare == BALANCER_SPARE_PICKERS)
        picker_delete(b, spare_take(b, 0), out);
    b->spare[b->n_spare].id = id;
    b->spare[b->n_spare++].backends = backends;
}

/* Call after the number of backends has changed from @n_old. */
static void picker_update(struct balancer *b, struct frontend *f, size_t n_old, struct sw_buf *out)
{
    uint32_t old = f->picker;

    f->picker = f->n > 1 ? picker_take(b, f->n, out) : 0;
    if (old != 0) {
        sw_buf_printf(out, "delete element %s pickers { %s }\n", b->spec->table, f->key);
        picker_release(b, old, n_old, out);
    }
    if (f->picker != 0)
        sw_buf_printf(out, "add element %s pickers { %s : %x:%x }\n", b->spec->table, f->key,
                      CLASSID(f->picker));
}

/* -------------------------------------------------------------------------------------- slots */

static void slot_begin(const struct balancer *b, const struct frontend *f, const char *verb,
                       size_t slot, struct sw_buf *out)
{
    if (slot == 0)
        sw_buf_printf(out, "%s element %s first_backend { %s", verb, b->spec->table, f->key);
    else
        sw_buf_printf(out, "%s element %s other_backends { %s . %x:%x", verb, b->spec->table,
                      f->key, CLASSID(slot));
}

static void slot_delete(const struct balancer *b, const struct frontend *f, size_t slot,
                        struct sw_buf *out)
{
    slot_begin(b, f, "delete", slot, out);
    sw_buf_puts(out, " }\n");
}

static void slot_add(const struct balancer *b, const struct frontend *f, size_t slot, uint32_t addr,
                     struct sw_buf *out)
{
    struct sw_ip ip = f->subnet6.ip.len != 0 ? sw_ip6_embed(f->subnet6, addr) : sw_ip4(addr);

    slot_begin(b, f, "add", slot, out);
    sw_buf_printf(out, " : %s", sw_ip_text(ip).s);
    if (f->port != 0)
        sw_buf_printf(out, " . %u", f->port);
    sw_buf_puts(out, " }\n");
}

/* Assign the backends @to to slots. One that has a slot below to->n keeps it. Return: the array of
 * to->n slots. */
static uint32_t *slots_assign(const struct frontend *f, const struct balancer_backends *to,
                              uint32_t seed)
{
    SW_CLEANUP(sw_free_ptr) bool *placed = sw_calloc(to->n + 1, sizeof(*placed));
    uint32_t *slots = sw_calloc(to->n + 1, sizeof(*slots));
    size_t next = seed;

    for (size_t i = 0; i < SW_MIN(f->n, to->n); i++) {
        const uint32_t *kept =
            bsearch(&f->slots[i], to->addrs, to->n, sizeof(*kept), sw_compare_u32);

        if (kept != NULL && !placed[kept - to->addrs]) {
            placed[kept - to->addrs] = true;
            slots[i] = *kept;
        }
    }
    for (size_t i = 0; i < to->n; i++) {
        if (slots[i] != 0)
            continue;
        while (placed[next % to->n])
            next++;
        placed[next % to->n] = true;
        slots[i] = to->addrs[next % to->n];
    }
    return slots;
}

static void frontend_change(struct balancer *b, struct frontend *f,
                            const struct balancer_backends *to, struct sw_buf *out)
{
    SW_CLEANUP(sw_free_ptr) uint32_t *old = f->slots;
    uint32_t *new = slots_assign(f, to, b->seed);
    bool rewrite = f->port != to->port || !sw_ip_equal(f->subnet6.ip, to->subnet6.ip);
    size_t n_old = f->n;

    f->slots = new;
    f->n = to->n;
    f->port = to->port;
    f->subnet6 = to->subnet6;
    for (size_t i = 0; i < SW_MAX(n_old, f->n); i++) {
        if (i < n_old && i < f->n && old[i] == new[i] && !rewrite)
            continue;
        if (i < n_old)
            slot_delete(b, f, i, out);
        if (i < f->n)
            slot_add(b, f, i, new[i], out);
    }
    if (f->n != n_old)
        picker_update(b, f, n_old, out);
}

/* ---------------------------------------------------------------------------------- frontends */

static void frontend_refuse(const struct balancer *b, struct frontend *f, bool refused,
                            struct sw_buf *out)
{
    if (f->refused != refused)
        sw_buf_printf(out, "%s element %s refused { %s }\n", refused ? "add" : "delete",
                      b->spec->table, f->key);
    f->refused = refused;
}

/* Deleting an element that has expired would fail, so it is added first. */
static void frontend_wait(const struct balancer *b, struct frontend *f, uint32_t wait_s,
                          struct sw_buf *out)
{
    const char *t = b->spec->table;

    if (f->wait_s == wait_s)
        return;
    if (f->wait_s != 0)
        sw_buf_printf(out, "add element %s waiting { %s }\ndelete element %s waiting { %s }\n", t,
                      f->key, t, f->key);
    if (wait_s != 0)
        sw_buf_printf(out, "add element %s waiting { %s timeout %us }\n", t, f->key, wait_s);
    f->wait_s = wait_s;
}

static struct frontend *frontend_get(struct balancer *b, const char *key)
{
    struct frontend *f = sw_strmap_get(&b->frontends, key);
    size_t size = strlen(key) + 1;

    if (f != NULL)
        return f;
    f = sw_calloc(1, sizeof(*f) + size);
    memcpy(f->key, key, size);
    sw_list_init(&f->retired);
    sw_strmap_set(&b->frontends, f->key, f);
    return f;
}

void balancer_set(struct balancer *b, const char *key, const struct balancer_backends *backends,
                  struct sw_buf *out)
{
    struct frontend *f = frontend_get(b, key);

    sw_list_del(&f->retired);
    frontend_change(b, f, backends, out);
    frontend_refuse(b, f, f->n == 0, out);
    frontend_wait(b, f, backends->wait_s, out);
}

void balancer_retire(struct balancer *b, const char *key)
{
    struct frontend *f = sw_strmap_get(&b->frontends, key);

    if (f != NULL && sw_list_empty(&f->retired))
        sw_list_push_back(&b->retired, &f->retired);
}

void balancer_sweep(struct balancer *b, struct sw_buf *out)
{
    static const struct balancer_backends none = { 0 };
    struct sw_list *l;

    while ((l = sw_list_pop_front(&b->retired)) != NULL) {
        struct frontend *f = sw_list_entry(l, struct frontend, retired);

        frontend_change(b, f, &none, out);
        frontend_refuse(b, f, false, out);
        frontend_wait(b, f, 0, out);
        frontend_free(sw_strmap_del(&b->frontends, f->key));
    }
}
