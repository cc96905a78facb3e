// uses: manager_visualizer
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the visualizer's checks of the Host and Authorization headers. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "manager/status/visualizer/admit.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    struct view *v = view_new();

    if (text != NULL && v != NULL) {
        (void)admit_host(text, v, &text, 1);
        if (admit_login(text, "what no input comes upon"))
            abort();
    }
    view_free(v);
    free(text);
    return 0;
}
