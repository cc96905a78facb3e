/* SPDX-License-Identifier: Apache-2.0
 * fluentd.c - the Forward protocol of Fluentd and Fluent Bit. A batch is the MessagePack array
 * [tag, [[time, record], ...], option].
 *
 * Sources: https://github.com/fluent/fluentd/wiki/Forward-Protocol-Specification-v1 (Forward Mode),
 * https://github.com/msgpack/msgpack/blob/master/spec.md, moby daemon/logger/fluentd/fluentd.go. */
#include <stdio.h>
#include <string.h>

#include "agent/container/logger/format.h"
#include "common/base/time.h"
#include "common/rules/log_driver.h"

static void put_be(struct sw_buf *out, uint64_t v, unsigned bytes)
{
    while (bytes-- > 0)
        sw_buf_putc(out, (char)(uint8_t)(v >> (8 * bytes)));
}

static void put_string(struct sw_buf *out, const char *s, size_t len)
{
    if (len < 32) {
        sw_buf_putc(out, (char)(0xa0 | len));
    } else if (len < 256) {
        sw_buf_putc(out, (char)0xd9);
        put_be(out, len, 1);
    } else if (len < 65536) {
        sw_buf_putc(out, (char)0xda);
        put_be(out, len, 2);
    } else {
        sw_buf_putc(out, (char)0xdb);
        put_be(out, len, 4);
    }
    sw_buf_add(out, s, len);
}

static void put(struct sw_buf *out, const char *key, const char *value)
{
    put_string(out, key, strlen(key));
    put_string(out, value, strlen(value));
}

static void put_map(struct sw_buf *out, size_t n)
{
    if (n < 16) {
        sw_buf_putc(out, (char)(0x80 | n));
    } else {
        sw_buf_putc(out, (char)0xde);
        put_be(out, n, 2);
    }
}

static bool is_true(const struct format *f, const char *option)
{
    bool yes;

    return sw_log_true(format_option(f->target, option), &yes) && yes;
}

static void prepare(struct format *f)
{
    const Swarm__V1__LogTarget *t = f->target;
    char name[512];

    f->fraction = is_true(f, "fluentd-sub-second-precision");
    f->ack = is_true(f, "fluentd-request-ack");
    put(&f->fixed, "container_id", t->container_id);
    (void)snprintf(name, sizeof(name), "/%s", t->container_name);
    put(&f->fixed, "container_name", name);
    for (size_t i = 0; i < t->n_extra; i++)
        put(&f->fixed, t->extra[i]->key, t->extra[i]->value);
}

static void line(struct format *f, const struct log_line *l, struct sw_buf *out)
{
    char ordinal[16];

    sw_buf_putc(out, (char)0x92);
    if (f->fraction) {
        sw_buf_add(out, "\xd7\x00", 2); /* EventTime */
        put_be(out, (uint64_t)(l->ns / SW_NS_PER_S), 4);
        put_be(out, (uint64_t)(l->ns % SW_NS_PER_S), 4);
    } else {
        sw_buf_putc(out, (char)0xce);
        put_be(out, (uint64_t)(l->ns / SW_NS_PER_S), 4);
    }
    put_map(out, 4 + f->target->n_extra + (l->part_id != NULL ? 4 : 0));
    sw_buf_add(out, f->fixed.data, f->fixed.len);
    put(out, "source", l->err ? "stderr" : "stdout");
    put_string(out, "log", 3);
    put_string(out, l->p, l->len);
    if (l->part_id == NULL)
        return;
    (void)snprintf(ordinal, sizeof(ordinal), "%u", l->part);
    put(out, "partial_message", "true");
    put(out, "partial_id", l->part_id);
    put(out, "partial_ordinal", ordinal);
    put(out, "partial_last", l->last ? "true" : "false");
}

static void wrap(struct format *f, struct sw_buf *out, size_t n, const char *chunk)
{
    struct sw_buf all = SW_BUF_INIT;

    sw_buf_putc(&all, (char)0x93);
    put_string(&all, f->target->tag, strlen(f->target->tag));
    sw_buf_putc(&all, (char)0xdd);
    put_be(&all, n, 4);
    sw_buf_add(&all, out->data, out->len);
    put_map(&all, chunk != NULL);
    if (chunk != NULL)
        put(&all, "chunk", chunk);
    all.failed |= out->failed;
    sw_buf_fini(out);
    *out = all;
}

/* A chunk ID is short enough to have a single usual encoding, so the reply is compared byte for
 * byte instead of being parsed. */
int fluentd_ack(const uint8_t *p, size_t len, const char *chunk)
{
    struct sw_buf want = SW_BUF_INIT;
    int r;

    put_map(&want, 1);
    put(&want, "ack", chunk);
    r = want.failed || memcmp(p, want.data, len < want.len ? len : want.len) != 0 ? -1
        : len < want.len                                                          ? 0
                                                                                  : 1;
    sw_buf_fini(&want);
    return r;
}

const struct format_ops fluentd_ops = {
    .driver = "fluentd", .prepare = prepare, .line = line, .wrap = wrap
};
