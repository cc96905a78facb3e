/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works: the text is cut into lines of cells. A cell is closed by a tab; the last cell of
 * a line is not part of a column. Consecutive lines that all have a closed cell at a position
 * form one column there, whose width is settled at the first of them. */
#include "cli/render/tabs.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/macro.h"

size_t tabs_width(const char *s, size_t n)
{
    size_t w = 0;

    for (size_t i = 0; i < n; i++)
        w += ((unsigned char)s[i] & 0xc0) != 0x80;
    return w;
}

/* The width of the column at @c that begins with the first of the @n @rows. */
static size_t column_width(const struct strv *rows, size_t n, size_t c)
{
    size_t width = 0;

    for (size_t i = 0; i < n && rows[i].n > c + 1; i++)
        width = SW_MAX(width, tabs_width(rows[i].v[c], strlen(rows[i].v[c])));
    return width;
}

void tabs_align(struct sw_buf *out, const char *text, size_t min, size_t pad)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    SW_CLEANUP(sw_free_ptr) struct strv *rows = NULL;
    SW_CLEANUP(sw_free_ptr) size_t *widths = NULL;
    size_t columns = 1;

    text_split(text, '\n', &lines);
    rows = cli_alloc(lines.n * sizeof(*rows));
    for (size_t i = 0; i < lines.n; i++) {
        text_split(lines.v[i], '\t', &rows[i]);
        columns = SW_MAX(columns, rows[i].n);
    }
    widths = cli_alloc(columns * sizeof(*widths));
    for (size_t i = 0; i < lines.n; i++) {
        for (size_t c = 0; c + 1 < rows[i].n; c++) {
            const char *cell = rows[i].v[c];

            if (i == 0 || rows[i - 1].n <= c + 1)
                widths[c] = column_width(rows + i, lines.n - i, c) + pad;
            sw_buf_printf(out, "%s%*s", cell,
                          (int)(SW_MAX(widths[c], min) - tabs_width(cell, strlen(cell))), "");
        }
        sw_buf_printf(out, "%s%s", rows[i].v[rows[i].n - 1], i + 1 < lines.n ? "\n" : "");
    }
    for (size_t i = 0; i < lines.n; i++)
        strv_fini(&rows[i]);
}
