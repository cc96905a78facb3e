// uses: agent_net
/* SPDX-License-Identifier: Apache-2.0
 * fuzz_net_table.c - a network table from a manager: checked, sorted, turned into rules. */
#include "agent/net/model/rules.h"
#include "agent/net/model/table_index.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Swarm__V1__NetworkTable *m = swarm__v1__network_table__unpack(NULL, size, data);
    struct sw_buf b = SW_BUF_INIT;
    Swarm__V1__NetworkTableDiff d;
    struct table_index *index = NULL;
    struct sw_err err;

    if (m == NULL)
        return 0;
    d = table_as_diff(m);
    if (table_index_new(&index, &d, 1, NULL, &err) == 0) {
        struct table *t = table_index_view(index, TABLE_ALL);
        const struct rules_vip_net net = { .ip6 = true };
        struct rules_balancers lb = { 0 };

        rules_vip_base(&b, &lb, true, 7);
        rules_vip(&b, &lb, &net, NULL, t);
        rules_vip(&b, &lb, &net, t, NULL);
        rules_mesh_base(&b, &lb, "swgw", true, 7);
        rules_mesh(&b, &lb, NULL, t);
        rules_isolation(&b, NULL, t);
        rules_balancers_fini(&lb);
        table_free(t);
        table_index_free(index);
    }
    sw_buf_fini(&b);
    swarm__v1__network_table__free_unpacked(m, NULL);
    return 0;
}
