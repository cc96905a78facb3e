/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the label swarm.devices and the option node-generic-resource. */
// uses: agent_worker
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/worker/resources.h"
#include "common/base/alloc.h"
#include "common/rules/service/host_options.h"
#include "proto/pb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_calloc(size + 1, 1);
    SW_CLEANUP(sw_host_options_fini) struct sw_host_options o = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Resources *offered = NULL;
    const struct sw_label label = { SW_LABEL_DEVICES, text };
    const struct sw_labels labels = sw_labels_of_array("web", SW_SERVICE_REPLICATED, &label, 1);
    const char *items[] = { text, "gpu=a" };
    struct sw_label_err e;

    if (text == NULL || size == 0)
        return 0;
    memcpy(text, data, size);
    if (sw_host_options_parse(&labels, &o, &e) == 0) {
        for (size_t i = 0; i < o.n_devices; i++)
            if ((o.devices[i].source[0] == '/') != (o.devices[i].target != NULL))
                abort();
    }
    if (resources_parse(&offered, items, 2, &e.err) == 0 &&
        (offered->generic[0]->kind[0] == '\0' || offered->generic[0]->count < 0))
        abort();
    return 0;
}
