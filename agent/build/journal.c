/* SPDX-License-Identifier: Apache-2.0
 * journal.c - the usage journal of the build cache. Each line is "KEY USES FIRST LAST BYTES TEXT";
 * the newest is last, and all lines with the same key are merged on reading.
 *
 * Builds append without fsync. A power failure can affect only the order of eviction. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/fd.h"
#include "common/base/map.h"
#include "common/base/parse.h"
#include "common/base/text.h"
#include "common/io/file.h"

#define JOURNAL_MAX ((size_t)64 << 20)
#define TEXT_MAX    200

void uses_fini(struct uses *u)
{
    for (size_t i = 0; i < u->n; i++) {
        sw_free(u->v[i].key);
        sw_free(u->v[i].text);
    }
    sw_free(u->v);
    *u = (struct uses){ 0 };
}

int uses_add(struct uses *u, const struct use *one)
{
    struct use *added;

    if (!sw_array_try_reserve(u->v, u->n, u->cap))
        return -ENOMEM;
    added = &u->v[u->n++];
    *added = *one;
    added->key = sw_strdup(one->key);
    added->text = sw_strndup(one->text, TEXT_MAX);
    sw_text_repair(added->text); /* truncation may have split a UTF-8 sequence */
    return 0;
}

static void write_lines(const struct uses *u, struct sw_buf *out)
{
    for (size_t i = 0; i < u->n; i++) {
        const struct use *one = &u->v[i];

        sw_buf_printf(out, "%s %" PRIu64 " %" PRId64 " %" PRId64 " %" PRIu64 " ", one->key,
                      one->uses, one->first_ns, one->last_ns, one->bytes);
        for (const char *c = one->text; *c != '\0'; c++)
            sw_buf_putc(out, *c == '\n' ? ' ' : *c);
        sw_buf_putc(out, '\n');
    }
}

int journal_add(const char *path, const struct uses *v, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr)
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    ssize_t n;

    write_lines(v, &text);
    if (sw_buf_failed(&text))
        return sw_err_set(err, -ENOMEM, "write the build cache journal");
    n = fd >= 0 ? write(fd, text.data, text.len) : -1;
    return n < 0 ? sw_err_errno(err, errno, "write the build cache journal") : 0;
}

/* Returns false for a malformed line, such as one cut short by a full disk. */
static bool read_line(char *line, struct use *out)
{
    char *at = strchr(line, ' ');
    const char *end;

    if (at == NULL)
        return false;
    *at = '\0';
    out->key = line;
    end = at + 1;
    if (sw_uint_scan(&end, 10, &out->uses) < 0 || sw_int_scan(&end, 10, &out->first_ns) < 0 ||
        sw_int_scan(&end, 10, &out->last_ns) < 0 || sw_uint_scan(&end, 10, &out->bytes) < 0 ||
        *end != ' ')
        return false;
    out->text = line + (end + 1 - line);
    return out->last_ns > 0;
}

static int take_line(struct uses *out, struct sw_map *index, const struct use *line)
{
    size_t at = (size_t)(uintptr_t)sw_strmap_get(index, line->key);
    struct use *old = at > 0 ? &out->v[at - 1] : NULL;

    if (old == NULL)
        return uses_add(out, line) < 0 ||
                       sw_strmap_put(index, out->v[out->n - 1].key, (void *)(uintptr_t)out->n) < 0
                   ? -ENOMEM
                   : 0;
    old->uses += line->uses;
    old->last_ns = line->last_ns;
    old->bytes = line->bytes;
    return 0;
}

int journal_read(const char *path, struct uses *out, size_t *len, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_map index;
    int r = sw_file_read(path, JOURNAL_MAX, &text, err);
    char *rest;

    if (r == -EFBIG) /* discard it; only usage statistics are lost */
        r = sw_file_remove(path, err);
    *len = text.len;
    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    sw_map_init(&index);
    sw_buf_putc(&text, '\0');
    rest = sw_buf_failed(&text) ? NULL : (char *)text.data;
    for (char *line = strsep(&rest, "\n"); r == 0 && line != NULL; line = strsep(&rest, "\n")) {
        struct use one;

        if (read_line(line, &one))
            r = take_line(out, &index, &one);
    }
    sw_map_fini(&index);
    return r < 0 ? sw_err_set(err, r, "read the build cache journal") : 0;
}

int journal_write(const char *path, const struct uses *v, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    write_lines(v, &text);
    return sw_buf_failed(&text) ? sw_err_set(err, -ENOMEM, "write the build cache journal")
                                : sw_file_write(path, text.data, text.len, 0600, err);
}
