/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/metrics/replicated.h"

#include <string.h>

#include "manager/volume/replicated/record.h"

static const struct sw_metric metrics[] = {
    { "swarm_replicated_volume_protected", SW_METRIC_GAUGE,
      "1 if the volume has two current, connected copies." },
    { "swarm_replicated_volume_available", SW_METRIC_GAUGE,
      "1 if tasks can use the volume and its writes are not frozen." },
    { "swarm_replicated_volume_nearly_full", SW_METRIC_GAUGE,
      "1 from when the volume is 90% full until it is less than 85% full." },
    { "swarm_replicated_volume_size_bytes", SW_METRIC_GAUGE, "Size of the volume." },
};

static void write_states(const struct view *v, struct sw_buf *out)
{
    static const struct sw_metric metric = { "swarm_replicated_volume_state", SW_METRIC_GAUGE,
                                             "1 for the state that the volume is in." };

    sw_metric_header(out, &metric);
    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);

        if (record->config->state != REPLICA_STATE(REMOVING))
            sw_metric_sample(out, &metric,
                             SW_METRIC_LABELS({ "volume", r->name },
                                              { "state", replicated_volume_state(v, record) }),
                             1);
    }
}

void replicated_metrics_write(const struct view *v, struct sw_buf *out)
{
    write_states(v, out);
    for (size_t i = 0; i < SW_ARRAY_LEN(metrics); i++) {
        sw_metric_header(out, &metrics[i]);
        replicated_volume_each(r, v)
        {
            const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);
            const uint64_t values[SW_ARRAY_LEN(metrics)] = {
                replicated_volume_is_paired(record) && record->degraded[0] == '\0' &&
                    strcmp(replicated_volume_state(v, record), "differing") != 0,
                record->unavailable[0] == '\0' && !record->frozen && !record->damaged,
                record->nearly_full_ns != 0,
                record->size_bytes,
            };

            if (record->config->state != REPLICA_STATE(REMOVING))
                sw_metric_sample(out, &metrics[i], SW_METRIC_LABELS({ "volume", r->name }),
                                 values[i]);
        }
    }
}
