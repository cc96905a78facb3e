/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/volume_defaults.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/rules/service/volume.h"

static const char *const keys[] = { SW_LABEL_LOST_VOLUME, SW_LABEL_DRAIN_VOLUME };

int volume_defaults_check(const Swarm__V1__ClusterSpec *spec, const Swarm__V1__ClusterSpec *was,
                          struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++) {
        const struct sw_label label = { keys[i], view_label(spec->annotations, keys[i]) };
        const char *stored = view_label(was != NULL ? was->annotations : NULL, keys[i]);
        struct sw_label_err e;

        if (label.value != NULL && (stored == NULL || strcmp(stored, label.value) != 0) &&
            sw_volume_default_check(label, &e) < 0)
            return sw_err_set(err, SW_E_INVALID, "%s", e.err.msg);
    }
    return 0;
}
