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
 * Chains are few because libnftables reads all of them before each transaction. The large maps
 * contain no jumps, because the kernel follows every jump when it validates a table.
 *
 * The counter of round robin is part of a rule, so it needs a chain for each frontend. Frontends
 * cannot share one: a client that alternates between two of them would never reach half of their
 * backends. Random choice has no state, so its chains are shared by the number of backends. */
#include "agent/net/model/balancer.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"

/* The ID of a picker is one of these plus the number of its counter, or the number of backends. */
#define PICKER_COUNTER 0x10000000u
#define PICKER_RANDOM  0x20000000u
#define PICKER_NUMBER  0x0fffffffu

#define CHAIN_COUNTER "round_robin_"
#define CHAIN_RANDOM  "random_"

#define CLASSID(n) (unsigned)(n) >> 16, (unsigned)(n)&0xffff /* for "%x:%x" */

struct frontend {
    uint32_t *slots; /* the backends' addresses */
    size_t n;
    struct sw_prefix subnet6;
    uint16_t port;
    bool refused;    /* it is in the set "refused" */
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
    for (size_t it = 0; (p = sw_map_next(&b->random, &it)) != NULL;)
        sw_free(p);
    sw_map_fini(&b->frontends);
    sw_map_fini(&b->random);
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
    }
}

/* ------------------------------------------------------------------------------------ pickers */

struct chain_name {
    char s[24];
};

static struct chain_name picker_chain(uint32_t picker)
{
    struct chain_name name;

    (void)snprintf(name.s, sizeof(name.s), "%s%u",
                   (picker & PICKER_COUNTER) != 0 ? CHAIN_COUNTER : CHAIN_RANDOM,
                   picker & PICKER_NUMBER);
    return name;
}

bool balancer_is_picker_chain(const char *name)
{
    return strncmp(name, CHAIN_COUNTER, strlen(CHAIN_COUNTER)) == 0 ||
           strncmp(name, CHAIN_RANDOM, strlen(CHAIN_RANDOM)) == 0;
}

static void picker_add_chain(const struct balancer *b, uint32_t picker, struct sw_buf *out)
{
    sw_buf_printf(out, "add chain %s %s\n", b->spec->table, picker_chain(picker).s);
    sw_buf_printf(out, "add element %s picker_chains { %x:%x : jump %s }\n", b->spec->table,
                  CLASSID(picker), picker_chain(picker).s);
}

static void picker_set_rule(const struct balancer *b, uint32_t picker, size_t n, struct sw_buf *out)
{
    sw_buf_printf(out, "flush chain %s %s\n", b->spec->table, picker_chain(picker).s);
    sw_buf_printf(out, "add rule %s %s meta priority set numgen %s mod %zu\n", b->spec->table,
                  picker_chain(picker).s, (picker & PICKER_COUNTER) != 0 ? "inc" : "random", n);
}

static uint32_t picker_take_counter(struct balancer *b, size_t n, struct sw_buf *out)
{
    uint32_t counter = (uint32_t)__builtin_ctzll(~b->counters_used);
    uint64_t bit = (uint64_t)1 << counter;

    if ((b->counters_added & bit) == 0)
        picker_add_chain(b, PICKER_COUNTER | counter, out);
    b->counters_added |= bit;
    b->counters_used |= bit;
    picker_set_rule(b, PICKER_COUNTER | counter, n, out);
    return PICKER_COUNTER | counter;
}

static uint32_t picker_take_random(struct balancer *b, size_t n, struct sw_buf *out)
{
    uint32_t picker = PICKER_RANDOM | (uint32_t)n;
    size_t *users = sw_map_get(&b->random, n);

    if (users == NULL) {
        users = sw_calloc(1, sizeof(*users));
        sw_map_set(&b->random, n, users);
        picker_add_chain(b, picker, out);
        picker_set_rule(b, picker, n, out);
    }
    ++*users;
    return picker;
}

/* The chain of a counter is kept for its next user. */
static void picker_release(struct balancer *b, uint32_t picker, struct sw_buf *out)
{
    const char *t = b->spec->table;
    uint32_t number = picker & PICKER_NUMBER;
    size_t *users;

    if ((picker & PICKER_COUNTER) != 0) {
        b->counters_used &= ~((uint64_t)1 << number);
        return;
    }
    users = sw_map_get(&b->random, number);
    if (--*users > 0)
        return;
    sw_free(sw_map_del(&b->random, number));
    sw_buf_printf(out, "delete element %s picker_chains { %x:%x }\n", t, CLASSID(picker));
    sw_buf_printf(out, "flush chain %s %s\n", t, picker_chain(picker).s);
    sw_buf_printf(out, "delete chain %s %s\n", t, picker_chain(picker).s);
}

/* Call after the number of backends has changed. */
static void picker_update(struct balancer *b, struct frontend *f, struct sw_buf *out)
{
    static_assert(BALANCER_COUNTERS == 8 * sizeof(b->counters_used), "one bit for each counter");

    if ((f->picker & PICKER_COUNTER) != 0 && f->n > 1) {
        picker_set_rule(b, f->picker, f->n, out);
        return;
    }
    if (f->picker != 0) {
        sw_buf_printf(out, "delete element %s pickers { %s }\n", b->spec->table, f->key);
        picker_release(b, f->picker, out);
        f->picker = 0;
    }
    if (f->n <= 1)
        return;
    f->picker = b->counters_used != UINT64_MAX ? picker_take_counter(b, f->n, out)
                                               : picker_take_random(b, f->n, out);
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

static int compare_addrs(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;

    return (x > y) - (x < y);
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
            bsearch(&f->slots[i], to->addrs, to->n, sizeof(*kept), compare_addrs);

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
        picker_update(b, f, out);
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
        frontend_free(sw_strmap_del(&b->frontends, f->key));
    }
}
