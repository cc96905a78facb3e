// uses: swarm_rules
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes .dockerignore matching. The input is the file's text, a zero byte, and the path to
 * match. */
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/ignore.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs lines = { 0 };
    const size_t n = strnlen((const char *)data, size);
    SW_CLEANUP(sw_free_ptr)
    char *path = n < size ? sw_strndup((const char *)data + n + 1, size - n - 1) : sw_strdup("a/b");
    struct sw_ignore *g = NULL;
    struct sw_err err;

    sw_buf_add(&text, data, n);
    if (sw_ignore_parse(&g, &text, &err) == 0) {
        if (sw_ignore_lines(g, &lines) < 0)
            abort();
        (void)sw_ignore_has(g, path);
        (void)sw_ignore_enters(g, path);
    }
    sw_ignore_free(g);
    return 0;
}
