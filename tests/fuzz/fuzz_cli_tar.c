// uses: cli_spec
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the tar reader of "swarm cp". The first byte selects the size of the chunks in which the
 * archive arrives. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/tar/tar.h"

static int on_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    size_t *total = arg;

    (void)err;
    *total += strlen(e->path) + strlen(e->link);
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    size_t *total = arg;

    (void)err;
    *total += n + (n > 0 ? (unsigned char)data[n - 1] : 0);
    return 0;
}

static int on_end(void *arg, struct sw_err *err)
{
    (void)arg;
    (void)err;
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t total = 0;
    struct tar_reader r = {
        .on_entry = on_entry, .on_data = on_data, .on_end = on_end, .arg = &total
    };
    struct sw_err err;
    size_t step = size > 0 ? (size_t)data[0] * 3 + 1 : 1;

    for (size_t at = 1; at < size; at += step) {
        if (tar_push(&r, (const char *)data + at, size - at < step ? size - at : step, &err) < 0)
            break;
    }
    (void)tar_close(&r, &err);
    tar_fini(&r);
    return 0;
}
