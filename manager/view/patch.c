/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/patch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/txn.h"
#include "proto/pb.h"

#define PIECE_BYTES 8 /* a shorter value is cheaper to repeat than to refer to */
/* For all patches of one entry. A leader cuts transactions at TXN_MAX_BYTES of whole nodes. */
#define RESTORED_MIB_MAX 16

/* ---- a message as a sequence of values -------------------------------------------------------
 * Source: protobuf.dev/programming-guides/encoding, "Message Structure". */

struct value {
    const uint8_t *at; /* points at its tag */
    size_t len;
    uint32_t field;
    uint32_t nth; /* position among the values of its field */
};

struct row {
    struct sw_buf bytes;
    struct value *values; /* sorted by field, then in encoding order */
    size_t n;
};

static void row_fini(struct row *r)
{
    sw_buf_fini(&r->bytes);
    sw_free(r->values);
}

static uint64_t varint(const uint8_t **at, const uint8_t *end)
{
    uint64_t x = 0;

    for (unsigned shift = 0; *at < end && shift < 64; shift += 7) {
        uint8_t byte = *(*at)++;

        x |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            break;
    }
    return x;
}

static struct value value_at(const uint8_t *start, const uint8_t *end)
{
    const uint8_t *at = start;
    uint64_t tag = varint(&at, end);
    uint64_t rest = 0;

    if ((tag & 7) == PROTOBUF_C_WIRE_TYPE_VARINT)
        (void)varint(&at, end);
    else if ((tag & 7) == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED)
        rest = varint(&at, end);
    else
        rest = (tag & 7) == PROTOBUF_C_WIRE_TYPE_64BIT ? 8 : 4;
    at += SW_MIN(rest, (uint64_t)(end - at));
    return (struct value){ start, (size_t)(at - start), (uint32_t)(tag >> 3), 0 };
}

static int by_field(const void *x, const void *y)
{
    const struct value *a = x;
    const struct value *b = y;

    if (a->field != b->field)
        return a->field < b->field ? -1 : 1;
    return (a->at > b->at) - (a->at < b->at);
}

static int row_of(const void *msg, struct row *r)
{
    const uint8_t *end;
    size_t count = 0;

    if (pb_pack(msg, &r->bytes) < 0)
        return -ENOMEM;
    end = r->bytes.data + r->bytes.len;
    for (const uint8_t *at = r->bytes.data; at < end; at += value_at(at, end).len)
        count++;
    r->values = sw_try_calloc(count + 1, sizeof(*r->values));
    if (r->values == NULL)
        return -ENOMEM;
    for (const uint8_t *at = r->bytes.data; at < end; at += r->values[r->n++].len)
        r->values[r->n] = value_at(at, end);
    qsort(r->values, r->n, sizeof(*r->values), by_field);
    for (size_t i = 1; i < r->n; i++) {
        if (r->values[i].field == r->values[i - 1].field)
            r->values[i].nth = r->values[i - 1].nth + 1;
    }
    return 0;
}

/* A shallow copy. */
static Swarm__V1__Node without_description(const Swarm__V1__Node *n)
{
    Swarm__V1__Node rest = *n;

    rest.description = NULL;
    return rest;
}

/* ---- shrinking ------------------------------------------------------------------------------- */

static bool is_same(const struct value *a, const struct value *b)
{
    return a != NULL && a->len == b->len && memcmp(a->at, b->at, a->len) == 0;
}

/* Builds the next piece of @now, starting at value *@i. @known maps hashes to the values of
 * @was. */
static int next_piece(const struct row *was, const struct sw_map *known, const struct row *now,
                      size_t *i, Swarm__V1__Piece *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf fresh = SW_BUF_INIT;
    const struct value *run = NULL;

    for (; *i < now->n; ++*i) {
        const struct value *v = &now->values[*i];

        run = v->len >= PIECE_BYTES ? sw_map_get(known, sw_hash_bytes(v->at, v->len)) : NULL;
        if (is_same(run, v)) {
            p->field = run->field;
            p->from = run->nth;
            break;
        }
        sw_buf_add(&fresh, v->at, v->len);
    }
    for (; *i < now->n && run < was->values + was->n; ++*i, run++) {
        if (run->field != p->field || !is_same(run, &now->values[*i]))
            break;
        p->count++;
    }
    pb_set_bytes(&p->fresh, fresh.data, fresh.len);
    return sw_buf_failed(&fresh) ? -ENOMEM : 0;
}

static int make_pieces(const void *before, const void *after, size_t *n, Swarm__V1__Piece ***pieces)
{
    SW_CLEANUP(row_fini) struct row was = { 0 };
    SW_CLEANUP(row_fini) struct row now = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map known = { 0 };

    if (row_of(before, &was) < 0 || row_of(after, &now) < 0)
        return -ENOMEM;
    for (size_t i = was.n; i-- > 0;) {
        struct value *v = &was.values[i];

        sw_map_set(&known, sw_hash_bytes(v->at, v->len), v);
    }
    for (size_t i = 0; i < now.n;) {
        Swarm__V1__Piece *p = pb_new(&swarm__v1__piece__descriptor);

        pb_add(n, pieces, p);
        if (next_piece(&was, &known, &now, &i, p) < 0)
            return -ENOMEM;
    }
    return 0;
}

static size_t size_of(const void *msg)
{
    return protobuf_c_message_get_packed_size(msg);
}

/* Return: the patch, or NULL if @n should be written whole. */
static Swarm__V1__NodePatch *patch_of(const struct view *v, const Swarm__V1__Node *n)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodePatch *p = NULL;
    const struct view_node *stored = view_node(v, n->meta->key);
    Swarm__V1__Node before;
    Swarm__V1__Node after = without_description(n);

    if (stored == NULL || n->description == NULL || stored->n->description == NULL ||
        stored->n->meta->version != n->meta->version)
        return NULL;
    before = without_description(stored->n);
    p = pb_new(&swarm__v1__node_patch__descriptor);
    if (make_pieces(&before, &after, &p->n_node, &p->node) < 0 ||
        make_pieces(stored->n->description, n->description, &p->n_description, &p->description) < 0)
        return NULL;
    p->key = n->meta->key;
    return size_of(p) < size_of(n) ? sw_steal(p) : NULL;
}

void patch_shrink(const struct view *v, Swarm__V1__Transaction *txn)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        Swarm__V1__Change *c = txn->changes[i];
        Swarm__V1__NodePatch *p;

        if (c->object_case != SWARM__V1__CHANGE__OBJECT_NODE ||
            c->action != SWARM__V1__CHANGE__ACTION__UPDATE ||
            c->expect_version != c->node->meta->version)
            continue;
        p = patch_of(v, c->node);
        if (p == NULL)
            continue;
        pb_free(c->node);
        c->object_case = SWARM__V1__CHANGE__OBJECT_NODE_PATCH;
        c->node_patch = p;
    }
}

size_t patch_bytes(const struct view *v, const Swarm__V1__Node *n)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodePatch *p = patch_of(v, n);

    return p != NULL ? size_of(p) : size_of(n);
}

/* ---- restoring ------------------------------------------------------------------------------- */

/* Missing values are skipped: a build that knows a field does not encode its default value. */
static void add_run(const struct row *was, const Swarm__V1__Piece *p, struct sw_buf *out)
{
    size_t low = 0;

    for (size_t high = was->n; low < high;) {
        size_t middle = (low + high) / 2;
        const struct value *v = &was->values[middle];

        if (v->field < p->field || (v->field == p->field && v->nth < p->from))
            low = middle + 1;
        else
            high = middle;
    }
    for (size_t i = low; i < was->n && i - low < p->count && was->values[i].field == p->field; i++)
        sw_buf_add(out, was->values[i].at, was->values[i].len);
}

static int apply_pieces(const ProtobufCMessage *before, size_t n, Swarm__V1__Piece *const *pieces,
                        void *out, struct sw_err *err)
{
    SW_CLEANUP(row_fini) struct row was = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    if (row_of(before, &was) < 0)
        return sw_err_set(err, -ENOMEM, "restore a node");
    for (size_t i = 0; i < n; i++) {
        sw_buf_add(&bytes, pieces[i]->fresh.data, pieces[i]->fresh.len);
        add_run(&was, pieces[i], &bytes);
        if (bytes.len > 2 * TXN_MAX_BYTES)
            return sw_err_set(err, SW_E_PROTOCOL, "the patched node would exceed 2 MiB");
    }
    if (sw_buf_failed(&bytes))
        return sw_err_set(err, -ENOMEM, "restore a node");
    return pb_unpack_exact(before->descriptor, bytes.data, bytes.len, out, err);
}

static int restore(const struct view *v, Swarm__V1__Change *c, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *n = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NULL;
    const Swarm__V1__NodePatch *p = c->node_patch;
    const struct view_node *stored = p != NULL ? view_node(v, p->key) : NULL;
    Swarm__V1__Node before;

    if (stored == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "node not found");
    if (stored->n->meta->version != c->expect_version || stored->n->description == NULL)
        return sw_err_set(err, SW_E_SEQUENCE, "update out of sequence");
    before = without_description(stored->n);
    if (apply_pieces(&before.base, p->n_node, p->node, &n, err) < 0 ||
        apply_pieces(&stored->n->description->base, p->n_description, p->description, &d, err) < 0)
        return err->code;
    pb_free(n->description);
    n->description = sw_steal(d);
    pb_free(c->node_patch);
    c->object_case = SWARM__V1__CHANGE__OBJECT_NODE;
    c->node = sw_steal(n);
    return 0;
}

int patch_restore(const struct view *v, Swarm__V1__Transaction *txn, struct sw_err *err)
{
    size_t bytes = 0;

    for (size_t i = 0; i < txn->n_changes; i++) {
        if (txn->changes[i]->object_case != SWARM__V1__CHANGE__OBJECT_NODE_PATCH)
            continue;
        if (restore(v, txn->changes[i], err) < 0)
            return err->code;
        bytes += size_of(txn->changes[i]->node);
        if (bytes > (size_t)RESTORED_MIB_MAX << 20)
            return sw_err_set(err, SW_E_PROTOCOL, "the patched nodes would exceed %d MiB",
                              RESTORED_MIB_MAX);
    }
    return 0;
}
