/* SPDX-License-Identifier: Apache-2.0
 * journald.c - the native protocol of journald: one datagram per line, with the fields that dockerd
 * sends, so that the same journalctl filters work.
 *
 * Sources: https://systemd.io/JOURNAL_NATIVE_PROTOCOL/, moby daemon/logger/journald/journald.go. */
#include <ctype.h>
#include <string.h>

#include "agent/container/logger/format.h"
#include "common/base/time.h"

/* A value that contains a newline uses the binary form, in which its length precedes it. */
static void put(struct sw_buf *out, const char *name, const char *value, size_t len)
{
    uint8_t size[8];

    sw_buf_puts(out, name);
    if (memchr(value, '\n', len) == NULL) {
        sw_buf_putc(out, '=');
    } else {
        for (size_t i = 0; i < sizeof(size); i++)
            size[i] = (uint8_t)((uint64_t)len >> (8 * i));
        sw_buf_putc(out, '\n');
        sw_buf_add(out, size, sizeof(size));
    }
    sw_buf_add(out, value, len);
    sw_buf_putc(out, '\n');
}

static void put_text(struct sw_buf *out, const char *name, const char *value)
{
    put(out, name, value, strlen(value));
}

/* Convert a key such as "com.example-1" to "COM_EXAMPLE_1". Leading underscores are dropped,
 * because journald reserves such names. */
static void put_extra(struct sw_buf *out, const char *key, const char *value)
{
    struct sw_buf name = SW_BUF_INIT;

    for (const char *p = key; *p != '\0'; p++) {
        unsigned char c = (unsigned char)*p;

        if ((c & 0xc0) == 0x80)
            continue; /* UTF-8 continuation byte */
        if (c < 0x80 && isalnum(c))
            sw_buf_putc(&name, (char)toupper(c));
        else if (name.len > 0)
            sw_buf_putc(&name, '_');
    }
    if (name.len > 0)
        put_text(out, sw_buf_str(&name), value);
    out->failed |= name.failed;
    sw_buf_fini(&name);
}

static void prepare(struct format *f)
{
    const Swarm__V1__LogTarget *t = f->target;
    struct sw_buf *b = &f->fixed;

    put(b, "CONTAINER_ID", t->container_id, strnlen(t->container_id, 12));
    put_text(b, "CONTAINER_ID_FULL", t->container_id);
    put_text(b, "CONTAINER_NAME", t->container_name);
    put_text(b, "CONTAINER_TAG", t->tag);
    put_text(b, "IMAGE_NAME", t->image_name);
    put_text(b, "SYSLOG_IDENTIFIER", t->tag);
    put_text(b, "CONTAINER_LOG_EPOCH", f->epoch);
    for (size_t i = 0; i < t->n_extra; i++)
        put_extra(b, t->extra[i]->key, t->extra[i]->value);
}

static void line(struct format *f, const struct log_line *l, struct sw_buf *out)
{
    char time[SW_RFC3339_MAX];

    sw_rfc3339(l->ns, time);
    sw_buf_printf(out, "PRIORITY=%d\n", l->err ? 3 : 6);
    put(out, "MESSAGE", l->p, l->len);
    sw_buf_add(out, f->fixed.data, f->fixed.len);
    sw_buf_printf(out, "SYSLOG_TIMESTAMP=%s\nCONTAINER_LOG_ORDINAL=%llu\n", time,
                  (unsigned long long)++f->line);
    if (l->part_id == NULL)
        return;
    sw_buf_printf(out,
                  "CONTAINER_PARTIAL_ID=%s\nCONTAINER_PARTIAL_ORDINAL=%u\n"
                  "CONTAINER_PARTIAL_LAST=%s\n",
                  l->part_id, l->part, l->last ? "true" : "false");
    if (!l->last)
        sw_buf_puts(out, "CONTAINER_PARTIAL_MESSAGE=true\n");
}

const struct format_ops journald_ops = { .driver = "journald", .prepare = prepare, .line = line };
