/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/volume.h"

static int parse(const struct sw_labels *l, bool *moves, struct sw_label_err *e)
{
    int64_t choice = 0;

    *moves = false;
    if (sw_setting_read(l, SW_LABEL_DRAIN_VOLUME, &choice, e) < 0)
        return SW_E_INVALID;
    if (choice == 0)
        return 0;
    if (l->mode != SW_SERVICE_REPLICATED)
        return sw_label_fail(e, SW_LABEL_DRAIN_VOLUME, "applies only to replicated services");
    if (!sw_setting_value(SW_LABEL_FOLLOW_VOLUME, sw_label_get(l, SW_LABEL_FOLLOW_VOLUME)))
        return sw_label_fail(e, SW_LABEL_DRAIN_VOLUME,
                             "conflicts with " SW_LABEL_FOLLOW_VOLUME "=false");
    *moves = true;
    return 0;
}

int sw_drain_volume_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    bool moves;

    (void)label;
    return parse(l, &moves, e);
}

bool sw_drain_moves_volumes(const struct sw_labels *l)
{
    struct sw_label_err e;
    bool moves;

    return parse(l, &moves, &e) == 0 && moves;
}
