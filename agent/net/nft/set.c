/* SPDX-License-Identifier: Apache-2.0
 * set.c - named and anonymous sets and maps, and their elements.
 *
 * The kernel stores an interval as two elements: its first value, and the value after its last one
 * with the flag NFT_SET_ELEM_INTERVAL_END. An interval that includes the highest value has no end.
 * By convention, an end at zero marks the gap below the first interval. */
#include <linux/netlink.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/nft/parser.h"
#include "common/base/alloc.h"

#define TYPE_ID_BITS 6
/* The length of an attribute has 16 bits, so a longer list continues in another message. */
#define LIST_MAX_BYTES 60000

/* ---- the schema ------------------------------------------------------------------------------ */

struct path {
    char s[2 * NFT_WORD_MAX + 8];
};

struct schema_entry {
    struct nft_tuple key, data;
    uint32_t flags;
    char path[];
};

static struct path path_of(const struct nft_parser *p, const struct nft_set *set)
{
    struct path path;

    (void)snprintf(path.s, sizeof(path.s), "%u %s %s", p->family, p->table.s, set->name.s);
    return path;
}

static void schema_put(struct nft_parser *p, const struct nft_set *set)
{
    const struct path path = path_of(p, set);
    struct schema_entry *e = sw_strmap_get(&p->schema->sets, path.s);

    if (e == NULL) {
        e = sw_malloc(sizeof(*e) + strlen(path.s) + 1);
        memcpy(e->path, path.s, strlen(path.s) + 1);
        sw_strmap_set(&p->schema->sets, e->path, e);
    }
    e->key = set->key;
    e->data = set->data;
    e->flags = set->flags;
}

struct nft_set nft_parse_set_name(struct nft_parser *p)
{
    struct nft_set set = { .name = nft_parse_name(p) };
    const struct schema_entry *e = sw_strmap_get(&p->schema->sets, path_of(p, &set).s);

    if (e == NULL) {
        nft_fail(p, "the set '%s' has not been declared", set.name.s);
        return set;
    }
    set.key = e->key;
    set.data = e->data;
    set.flags = e->flags;
    return set;
}

void nft_schema_fini(struct nft_schema *schema)
{
    struct schema_entry *e;

    for (size_t it = 0; (e = sw_map_next(&schema->sets, &it)) != NULL;)
        sw_free(e);
    sw_map_fini(&schema->sets);
}

/* ---- elements -------------------------------------------------------------------------------- */

struct element {
    struct nft_interval key;
    struct nft_value data;
    struct nft_verdict verdict;
    uint32_t timeout_ms; /* 0: that of the set */
};

static uint32_t parse_duration_ms(struct nft_parser *p)
{
    static const struct nft_symbol units[] = {
        { "s", 1000 }, { "m", 60 * 1000 }, { "h", 3600 * 1000 }, { "d", 86400 * 1000 }, { 0 },
    };
    uint32_t unit, ms;
    uint32_t number = nft_parse_quantity(p, units, &unit);

    if (ckd_mul(&ms, number, unit))
        nft_fail(p, "the duration is too long");
    return ms;
}

static bool is_verdict_map(const struct nft_set *set)
{
    return set->data.n == 1 && set->data.of[0].id == TYPE_VERDICT;
}

static void parse_element(struct nft_parser *p, const struct nft_set *set, struct element *e)
{
    *e = (struct element){ .key = nft_parse_interval(p, &set->key) };
    if (nft_accept(p, "timeout"))
        e->timeout_ms = parse_duration_ms(p);
    if (set->data.n == 0)
        return;
    nft_expect(p, ":");
    if (!is_verdict_map(set))
        e->data = nft_parse_value(p, &set->data);
    else if (!nft_accept_verdict(p, &e->verdict))
        nft_expected(p, "a verdict");
}

/* Return: false if @v was the highest value. */
static bool increment(struct nft_value *v)
{
    for (size_t i = v->len; i-- > 0;)
        if (++v->bytes[i] != 0)
            return true;
    return false;
}

static void put_interval_end(struct sw_buf *b, const struct nft_value *end)
{
    size_t nest = nft_nest_begin(b, NFTA_LIST_ELEM);

    nft_put_value(b, NFTA_SET_ELEM_KEY, end);
    nft_put_u32(b, NFTA_SET_ELEM_FLAGS, NFT_SET_ELEM_INTERVAL_END);
    nft_nest_end(b, nest);
}

static void put_element(struct sw_buf *b, const struct nft_set *set, const struct element *e)
{
    size_t nest = nft_nest_begin(b, NFTA_LIST_ELEM);
    struct nft_value end = e->key.last;

    nft_put_value(b, NFTA_SET_ELEM_KEY, &e->key.first);
    if (e->timeout_ms != 0)
        nft_put_u64(b, NFTA_SET_ELEM_TIMEOUT, e->timeout_ms);
    if (is_verdict_map(set))
        nft_put_verdict(b, NFTA_SET_ELEM_DATA, &e->verdict);
    else if (set->data.n > 0)
        nft_put_value(b, NFTA_SET_ELEM_DATA, &e->data);
    nft_nest_end(b, nest);
    if ((set->flags & NFT_SET_INTERVAL) && increment(&end))
        put_interval_end(b, &end);
}

static size_t list_begin(struct nft_parser *p, const struct nft_set *set, uint16_t type)
{
    nft_message_begin(p, type, type == NFT_MSG_NEWSETELEM ? NLM_F_CREATE : 0);
    nft_put_string(p->batch, NFTA_SET_ELEM_LIST_SET, set->name.s);
    if (set->id != 0)
        nft_put_u32(p->batch, NFTA_SET_ELEM_LIST_SET_ID, set->id);
    return nft_nest_begin(p->batch, NFTA_SET_ELEM_LIST_ELEMENTS);
}

static void list_end(struct nft_parser *p, size_t list)
{
    nft_nest_end(p->batch, list);
    nft_message_end(p);
}

static void put_end_at_zero(struct nft_parser *p, const struct nft_set *set)
{
    size_t list = list_begin(p, set, NFT_MSG_NEWSETELEM);

    put_interval_end(p->batch, &(struct nft_value){ .len = nft_tuple_len(&set->key) });
    list_end(p, list);
}

/* { ELEMENT, ... } */
static void translate_elements(struct nft_parser *p, const struct nft_set *set, uint16_t type)
{
    size_t list = list_begin(p, set, type);
    struct element e;

    nft_expect(p, "{");
    do {
        if (p->batch->len - list > LIST_MAX_BYTES) {
            list_end(p, list);
            list = list_begin(p, set, type);
        }
        parse_element(p, set, &e);
        if (e.key.form != INTERVAL_SINGLE && !(set->flags & NFT_SET_INTERVAL))
            nft_fail(p, "the set '%s' lacks the flag interval", set->name.s);
        put_element(p->batch, set, &e);
    } while (nft_accept(p, ","));
    nft_expect(p, "}");
    list_end(p, list);
}

void nft_add_elements(struct nft_parser *p)
{
    struct nft_set set = nft_parse_set_name(p);

    translate_elements(p, &set, NFT_MSG_NEWSETELEM);
}

void nft_delete_elements(struct nft_parser *p)
{
    struct nft_set set = nft_parse_set_name(p);

    set.data.n = 0; /* only the keys are given */
    translate_elements(p, &set, NFT_MSG_DELSETELEM);
}

/* ---- declarations ---------------------------------------------------------------------------- */

struct declaration {
    struct nft_set set;
    struct nft_expr key_typeof, data_typeof;
    uint32_t timeout_ms, gc_interval_ms, size; /* 0: the kernel's default */
};

static uint32_t type_id(const struct nft_tuple *tuple)
{
    uint32_t id = 0;

    for (size_t i = 0; i < tuple->n; i++)
        id = id << TYPE_ID_BITS | tuple->of[i].id;
    return id;
}

static void put_declaration(struct nft_parser *p, const struct declaration *d)
{
    const struct nft_set *set = &d->set;
    struct sw_buf *b = p->batch;

    nft_message_begin(p, NFT_MSG_NEWSET, NLM_F_CREATE);
    nft_put_string(b, NFTA_SET_NAME, set->name.s);
    nft_put_u32(b, NFTA_SET_ID, ++p->set_id);
    nft_put_u32(b, NFTA_SET_FLAGS, set->flags | (set->data.n > 0 ? NFT_SET_MAP : 0));
    nft_put_u32(b, NFTA_SET_KEY_TYPE, type_id(&set->key));
    nft_put_u32(b, NFTA_SET_KEY_LEN, (uint32_t)nft_tuple_len(&set->key));
    if (is_verdict_map(set)) {
        nft_put_u32(b, NFTA_SET_DATA_TYPE, NFT_DATA_VERDICT);
    } else if (set->data.n > 0) {
        nft_put_u32(b, NFTA_SET_DATA_TYPE, type_id(&set->data));
        nft_put_u32(b, NFTA_SET_DATA_LEN, (uint32_t)nft_tuple_len(&set->data));
    }
    if (d->timeout_ms != 0)
        nft_put_u64(b, NFTA_SET_TIMEOUT, d->timeout_ms);
    if (d->gc_interval_ms != 0)
        nft_put_u32(b, NFTA_SET_GC_INTERVAL, d->gc_interval_ms);
    if (d->size != 0) {
        size_t nest = nft_nest_begin(b, NFTA_SET_DESC);

        nft_put_u32(b, NFTA_SET_DESC_SIZE, d->size);
        nft_nest_end(b, nest);
    }
    nft_put_userdata(p, set, &d->key_typeof, &d->data_typeof);
    nft_message_end(p);
}

static void parse_option(struct nft_parser *p, struct declaration *d)
{
    static const struct nft_symbol flags[] = {
        { "interval", NFT_SET_INTERVAL },
        { "dynamic", NFT_SET_EVAL },
        { "timeout", NFT_SET_TIMEOUT },
        { 0 },
    };

    if (nft_accept(p, "flags")) {
        do
            d->set.flags |= nft_parse_symbol(p, flags, "a flag");
        while (nft_accept(p, ","));
    } else if (nft_accept(p, "timeout")) {
        d->timeout_ms = parse_duration_ms(p);
    } else if (nft_accept(p, "gc-interval")) {
        d->gc_interval_ms = parse_duration_ms(p);
    } else if (nft_accept(p, "size")) {
        d->size = nft_parse_number(p, UINT32_MAX);
    } else {
        nft_expected(p, "an option of a set");
    }
    nft_expect(p, ";");
}

static struct nft_tuple parse_typeof(struct nft_parser *p, struct nft_expr *e)
{
    nft_parse_expr(p, e);
    return nft_expr_type(e);
}

static void declare(struct nft_parser *p, bool is_map)
{
    struct declaration d = { .set.name = nft_parse_name(p) };
    bool has_typeof = nft_accept(p, "{ typeof");

    if (!has_typeof)
        nft_expect(p, "{ type");
    d.set.key = has_typeof ? parse_typeof(p, &d.key_typeof) : nft_parse_tuple(p);
    if (is_map) {
        nft_expect(p, ":");
        d.set.data = has_typeof ? parse_typeof(p, &d.data_typeof) : nft_parse_tuple(p);
    }
    nft_expect(p, ";");
    while (!nft_failed(p) && !nft_accept(p, "}"))
        parse_option(p, &d);
    put_declaration(p, &d);
    if (d.set.flags & NFT_SET_INTERVAL) {
        if (d.set.key.n > 1 || d.set.key.of[0].host_order)
            nft_fail(p, "intervals of this type are not supported");
        put_end_at_zero(p, &d.set);
    }
    if (!nft_failed(p))
        schema_put(p, &d.set);
}

void nft_add_set(struct nft_parser *p)
{
    declare(p, false);
}

void nft_add_map(struct nft_parser *p)
{
    declare(p, true);
}

/* ---- sets in rules --------------------------------------------------------------------------- */

/* The kernel chooses the data structure by the flags and the size, so the elements are read twice:
 * first to declare the set, and then to fill it. */
static void translate_anonymous(struct nft_parser *p, struct declaration *d)
{
    static const uint8_t zero[NFT_VALUE_MAX];
    const struct nft_token start = p->token;
    bool has_intervals = false, has_zero = false;
    uint32_t ends = 0;
    struct element e;

    nft_expect(p, "{");
    do {
        parse_element(p, &d->set, &e);
        has_intervals |= e.key.form != INTERVAL_SINGLE;
        has_zero |= memcmp(e.key.first.bytes, zero, e.key.first.len) == 0;
        ends += increment(&e.key.last);
        d->size++;
    } while (nft_accept(p, ","));
    if (nft_failed(p))
        return;
    if (has_intervals) {
        d->set.flags |= NFT_SET_INTERVAL;
        d->size += ends + !has_zero;
    }
    put_declaration(p, d);
    d->set.id = p->set_id;
    if (has_intervals && !has_zero)
        put_end_at_zero(p, &d->set);
    p->token = start;
    translate_elements(p, &d->set, NFT_MSG_NEWSETELEM);
}

struct nft_set nft_parse_set(struct nft_parser *p, const struct nft_tuple *key,
                             const struct nft_tuple *data)
{
    /* The kernel replaces %d by a free number. */
    struct declaration d = {
        .set = { .name = { "__set%d" }, .flags = NFT_SET_ANONYMOUS | NFT_SET_CONSTANT, .key = *key }
    };

    if (nft_accept(p, "@")) {
        d.set = nft_parse_set_name(p);
        if (!nft_tuple_equal(&d.set.key, key))
            nft_fail(p, "the keys of '%s' have a different type", d.set.name.s);
        return d.set;
    }
    if (data != NULL) {
        d.set.name = (struct nft_word){ "__map%d" };
        d.set.data = *data;
    }
    translate_anonymous(p, &d);
    return d.set;
}
