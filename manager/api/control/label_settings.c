/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/label_settings.h"

#include <string.h>

#include "common/rules/label.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/settings/mistakes.h"
#include "manager/api/control/dependency_cycle.h"
#include "manager/service/scheduler/policy/affinity_names.h"
#include "manager/view/label/list.h"
#include "proto/pb.h"

/* An unchanged label is not checked, so that an update never removes one that is stored. */
static int check_affinity(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__ServiceSpec *was, struct sw_err *err)
{
    const char *next = view_label(spec->annotations, SW_LABEL_AFFINITY);
    const char *stored = view_label(was != NULL ? was->annotations : NULL, SW_LABEL_AFFINITY);
    const char *follower;

    if (next == NULL || (stored != NULL && strcmp(next, stored) == 0))
        return 0;
    follower = affinity_names_follower(v, spec, spec->annotations->name);
    if (follower == NULL)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "label " SW_LABEL_AFFINITY
                      ": forms a cycle, because service %s has an affinity to %s",
                      follower, spec->annotations->name);
}

void label_settings_drop_cycles(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was)
{
    struct sw_err why;

    if (dependency_cycle_check(v, spec, &why) == SW_E_INVALID)
        label_list_remove(spec->annotations, SW_LABEL_DEPENDS_ON);
    if (check_affinity(v, spec, was, &why) == SW_E_INVALID)
        label_list_remove(spec->annotations, SW_LABEL_AFFINITY);
}

void label_settings_find_cycles(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was, struct sw_buf *lines)
{
    struct sw_err why;

    if (dependency_cycle_check(v, spec, &why) == SW_E_INVALID)
        sw_label_append(lines, SW_LABEL_DEPENDS_ON, why.msg);
    if (check_affinity(v, spec, was, &why) == SW_E_INVALID)
        sw_label_append(lines, SW_LABEL_AFFINITY, why.msg);
}
