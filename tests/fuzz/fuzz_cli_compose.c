// uses: cli_stackfile
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the loading, conversion and printing of stack files. The input is two documents, separated
 * by three zero bytes. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "cli/stackfile/compose.h"
#include "cli/stackfile/dependencies.h"

static const char *lookup(void *arg, const char *name)
{
    (void)arg;
    return name[0] == 'A' ? "value" : NULL;
}

static int read_file(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    (void)arg;
    if (strlen(path) % 2 == 0)
        return sw_err_set(err, -2, "open %.100s", path);
    sw_buf_puts(out, "A=1\nB\n#\n");
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct compose_world world = { lookup, read_file, NULL, NULL, NULL, NULL };
    const uint8_t *cut = size > 0 ? memmem(data, size, "\0\0\0", 3) : NULL;
    size_t n = cut != NULL ? (size_t)(cut - data) : size;
    struct sw_buf texts[2] = { SW_BUF_INIT, SW_BUF_INIT };
    struct compose_source sources[2] = { { "a.yml", "/a", &texts[0] },
                                         { "b.yml", "/a", &texts[1] } };
    struct compose c;
    struct sw_err err;
    json_t *all = NULL;

    js_setup();
    sw_buf_add(&texts[0], data, n);
    if (cut != NULL)
        sw_buf_add(&texts[1], cut + 3, size - n - 3);
    if (compose_load(&c, sources, cut != NULL ? 2 : 1, true, &world, &err) == 0) {
        struct sw_buf out = SW_BUF_INIT;

        if (compose_convert(&c, "st", &world, &all, &err) == 0)
            compose_dependencies(&c, "st", &world, all);
        json_decref(all);
        compose_dump(&c, &out);
        sw_buf_fini(&out);
        compose_fini(&c);
    }
    sw_buf_fini(&texts[0]);
    sw_buf_fini(&texts[1]);
    return 0;
}
