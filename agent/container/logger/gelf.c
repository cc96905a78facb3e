/* SPDX-License-Identifier: Apache-2.0
 * gelf.c - the Graylog Extended Log Format (GELF). A message is a JSON object: terminated by a zero
 * byte over TCP, compressed and split into chunks over UDP.
 *
 * Sources: https://go2docs.graylog.org (GELF 1.1), moby daemon/logger/gelf/gelf.go. */
#include <stdlib.h>
#include <string.h>

#include "agent/container/logger/format.h"
#include "common/base/parse.h"
#include "common/base/text.h"
#include "common/base/time.h"

/* sw_text_char_len() for a text that is not terminated. */
static size_t utf8_char_len(const unsigned char *p, size_t left)
{
    char next[5] = "";

    return *p < 0x80 ? 1 : sw_text_char_len(memcpy(next, p, left < 4 ? left : 4));
}

/* Append @s as a JSON string. Each byte that is not valid UTF-8 becomes U+FFFD. */
static void put_json(struct sw_buf *out, const char *s, size_t len)
{
    const unsigned char *p = (const unsigned char *)s;
    size_t plain = 0; /* start of the run of characters that need no escaping */
    size_t i = 0;

    sw_buf_putc(out, '"');
    while (i < len) {
        size_t n = utf8_char_len(p + i, len - i);

        if (n > 0 && p[i] >= ' ' && p[i] != '"' && p[i] != '\\') {
            i += n;
            continue;
        }
        sw_buf_add(out, p + plain, i - plain);
        if (n == 0)
            sw_buf_puts(out, "\xef\xbf\xbd");
        else if (p[i] == '"' || p[i] == '\\')
            sw_buf_printf(out, "\\%c", p[i]);
        else if (p[i] == '\t' || p[i] == '\r')
            sw_buf_puts(out, p[i] == '\t' ? "\\t" : "\\r");
        else
            sw_buf_printf(out, "\\u%04x", p[i]);
        plain = ++i;
    }
    sw_buf_add(out, p + plain, len - plain);
    sw_buf_putc(out, '"');
}

static void put(struct sw_buf *out, const char *name, const char *value)
{
    sw_buf_putc(out, ',');
    put_json(out, name, strlen(name));
    sw_buf_putc(out, ':');
    put_json(out, value, strlen(value));
}

static void put_extra(struct sw_buf *out, const char *key, const char *value)
{
    struct sw_buf name = SW_BUF_INIT;

    if (key[0] != '_')
        sw_buf_putc(&name, '_');
    sw_buf_puts(&name, key);
    put(out, sw_buf_str(&name), value);
    out->failed |= name.failed;
    sw_buf_fini(&name);
}

static void prepare(struct format *f)
{
    const Swarm__V1__LogTarget *t = f->target;
    const char *type = format_option(t, "gelf-compression-type");
    const char *level = format_option(t, "gelf-compression-level");
    struct sw_buf *b = &f->fixed;
    char created[SW_RFC3339_MAX];

    if (f->gelf != GELF_TCP)
        f->gelf = strcmp(type, "none") == 0   ? GELF_PLAIN
                  : strcmp(type, "zlib") == 0 ? GELF_ZLIB
                                              : GELF_GZIP;
    f->level = (int)sw_int_or(level, 1);
    sw_rfc3339(t->created_ns, created);
    put(b, "_command", t->command);
    put(b, "_container_id", t->container_id);
    put(b, "_container_name", t->container_name);
    put(b, "_created", created);
    put(b, "_image_id", t->image_id);
    put(b, "_image_name", t->image_name);
    put(b, "_tag", t->tag);
    for (size_t i = 0; i < t->n_extra; i++)
        put_extra(b, t->extra[i]->key, t->extra[i]->value);
    sw_buf_putc(b, '}');
}

static void line(struct format *f, const struct log_line *l, struct sw_buf *out)
{
    long long ms = l->ns / SW_NS_PER_MS;

    if (l->len == 0)
        return;
    sw_buf_puts(out, "{\"version\":\"1.1\",\"host\":");
    put_json(out, f->target->hostname, strlen(f->target->hostname));
    sw_buf_puts(out, ",\"short_message\":");
    put_json(out, l->p, l->len);
    sw_buf_printf(out, ",\"timestamp\":%lld.%03lld,\"level\":%d", ms / 1000, ms % 1000,
                  l->err ? 3 : 6);
    sw_buf_add(out, f->fixed.data, f->fixed.len);
    if (f->gelf == GELF_TCP)
        sw_buf_putc(out, '\0');
}

bool gelf_chunk(const uint8_t *message, size_t len, const uint8_t id[8], size_t i,
                struct sw_buf *out)
{
    const size_t room = GELF_CHUNK - GELF_CHUNK_HEAD;
    size_t n = (len + room - 1) / room;

    if (i >= n || n > GELF_CHUNKS_MAX)
        return false;
    sw_buf_add(out, "\x1e\x0f", 2);
    sw_buf_add(out, id, 8);
    sw_buf_putc(out, (char)i);
    sw_buf_putc(out, (char)n);
    sw_buf_add(out, message + i * room, i + 1 < n ? room : len - i * room);
    return true;
}

const struct format_ops gelf_ops = { .driver = "gelf", .prepare = prepare, .line = line };
