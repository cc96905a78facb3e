/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the frontend and exporter attributes of a BuildKit request. The input has one "key=value"
 * per line; the attributes after an empty line are those of the exporter. */
// uses: agent_buildkit
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "agent/build/buildkit/options.h"
#include "common/base/alloc.h"

#define ATTRS_MAX 32

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t read_attrs(char **rest, Buildkit__Pair *pairs, Buildkit__Pair **out)
{
    size_t n = 0;

    while (n < ATTRS_MAX && *rest != NULL) {
        char *line = strsep(rest, "\n");

        if (strchr(line, '=') == NULL)
            break;
        buildkit__pair__init(&pairs[n]);
        pairs[n].key = strsep(&line, "=");
        pairs[n].value = line;
        out[n] = &pairs[n];
        n++;
    }
    return n;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char exporter[] = "moby";
    SW_CLEANUP(sw_free_ptr) char *text = sw_strndup((const char *)data, size);
    Buildkit__SolveRequest req = BUILDKIT__SOLVE_REQUEST__INIT;
    Buildkit__Pair pairs[2][ATTRS_MAX];
    Buildkit__Pair *attrs[2][ATTRS_MAX];
    struct options o = { 0 };
    struct sw_err err;
    char *rest = text;
    const size_t n = read_attrs(&rest, pairs[0], attrs[0]);

    req.exporter = exporter;
    req.exporter_attrs = attrs[1];
    req.n_exporter_attrs = read_attrs(&rest, pairs[1], attrs[1]);
    if (options_read(&o, "dockerfile.v0", attrs[0], n, &err) == 0)
        (void)options_read_output(&o, &req, &err);
    options_fini(&o);
    return 0;
}
