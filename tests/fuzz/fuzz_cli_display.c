// uses: cli_buildkit
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the progress display of a build with status messages from the daemon. */
#include "cli/buildkit/display.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    FILE *out = fopen("/dev/null", "we");
    struct display *d = display_new(out, (enum solve_progress)(size % 3));

    display_put(d, size % 2 ? "web" : NULL, data, size);
    display_put(d, NULL, data, size);
    display_end(d);
    return fclose(out);
}
