/* SPDX-License-Identifier: Apache-2.0
 * userdata.c - the annotations of a set, which the kernel stores but does not read.
 *
 * Without them, "nft list ruleset" prints marks and interface names in the wrong byte order, and a
 * set that was declared with "typeof" in a form that cannot be loaded. A record has one byte for its
 * tag, one for its length, and then either a 32-bit number in host byte order or further records.
 * The numbers below are those found in sets that nft has created. */
#include "agent/net/nft/parser.h"
#include "common/base/alloc.h"

enum { TAG_KEY_ORDER = 0, TAG_DATA_ORDER = 1, TAG_KEY_TYPEOF = 3, TAG_DATA_TYPEOF = 4 };
enum { ORDER_NONE, ORDER_HOST, ORDER_NETWORK };
enum { TAG_KIND, TAG_PARAMETERS }; /* within the record of an expression */
enum { KIND_PAYLOAD = 7, KIND_META = 9, KIND_CT = 12, KIND_CONCATENATION = 13 };

static size_t record_begin(struct sw_buf *b, size_t tag)
{
    const uint8_t header[] = { (uint8_t)tag, 0 };

    sw_buf_add(b, header, sizeof(header));
    return b->len;
}

static void record_end(struct sw_buf *b, size_t start)
{
    if (!sw_buf_failed(b))
        b->data[start - 1] = (uint8_t)(b->len - start);
}

static void put_number(struct sw_buf *b, size_t tag, uint32_t number)
{
    size_t record = record_begin(b, tag);

    sw_buf_add(b, &number, sizeof(number));
    record_end(b, record);
}

static void put_kind(struct sw_buf *b, uint32_t kind, const uint32_t *parameters, size_t n)
{
    size_t record;

    put_number(b, TAG_KIND, kind);
    record = record_begin(b, TAG_PARAMETERS);
    for (size_t i = 0; i < n; i++)
        put_number(b, i, parameters[i]);
    record_end(b, record);
}

static void put_field(struct nft_parser *p, struct sw_buf *b, size_t tag, const struct nft_field *f)
{
    const uint32_t ct[] = { f->key, f->arg };
    /* No protocol and no field name; then the header, counted from 1, and the position in bits. */
    const uint32_t raw[] = { 0, 0, f->key + 1, 8 * f->arg, 8u * f->type.len };
    size_t record = record_begin(b, tag);

    if (f->source == SOURCE_META)
        put_kind(b, KIND_META, &f->key, 1);
    else if (f->source == SOURCE_CT)
        put_kind(b, KIND_CT, ct, SW_ARRAY_LEN(ct));
    else if (f->source == SOURCE_PAYLOAD && f->type.id == TYPE_INTEGER)
        put_kind(b, KIND_PAYLOAD, raw, SW_ARRAY_LEN(raw));
    else
        nft_fail(p, "typeof supports only meta, ct and raw fields");
    record_end(b, record);
}

static void put_typeof(struct nft_parser *p, struct sw_buf *b, size_t tag, const struct nft_expr *e)
{
    size_t outer, inner;

    if (e->n == 1)
        put_field(p, b, tag, &e->of[0]);
    if (e->n <= 1)
        return;
    outer = record_begin(b, tag);
    put_number(b, TAG_KIND, KIND_CONCATENATION);
    inner = record_begin(b, TAG_PARAMETERS);
    for (size_t i = 0; i < e->n; i++)
        put_field(p, b, i, &e->of[i]);
    record_end(b, inner);
    record_end(b, outer);
}

static uint32_t byte_order(const struct nft_tuple *tuple)
{
    if (tuple->n > 1 || tuple->of[0].id == TYPE_VERDICT)
        return ORDER_NONE;
    return tuple->of[0].host_order ? ORDER_HOST : ORDER_NETWORK;
}

void nft_put_userdata(struct nft_parser *p, const struct nft_set *set, const struct nft_expr *key,
                      const struct nft_expr *data)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    put_number(&b, TAG_KEY_ORDER, byte_order(&set->key));
    if (set->data.n > 0)
        put_number(&b, TAG_DATA_ORDER, byte_order(&set->data));
    put_typeof(p, &b, TAG_KEY_TYPEOF, key);
    put_typeof(p, &b, TAG_DATA_TYPEOF, data);
    nft_put(p->batch, NFTA_SET_USERDATA, sw_buf_str(&b), b.len);
    p->batch->failed |= sw_buf_failed(&b);
}
