// uses: agent_cdi
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the reader of CDI files. An input that begins with "{" is JSON, any other is YAML. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/container/cdi/cdi.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    struct cdi_registry *r = NULL;
    struct cdi_edits edits = { 0 };
    struct sw_strs names = { 0 };
    struct sw_err err;

    if (text != NULL && cdi_load(&r, &(struct cdi_dirs){ 0 }, &err) == 0 &&
        cdi_add(r, text[0] == '{' ? "/a.json" : "/a.yaml", text, strlen(text), &err) == 0) {
        cdi_names(r, &names);
        (void)cdi_resolve(r, names.v, names.n, &edits, &err);
        (void)cdi_select_gpus(r, &(struct cdi_gpu_request){ .driver = "", .count = -1 }, &names,
                              &err);
    }
    cdi_edits_fini(&edits);
    sw_strs_fini(&names);
    cdi_free(r);
    free(text);
    return 0;
}
