/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/status.h"

#include <errno.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/settings/settings.h"
#include "manager/view/view.h"
#include "proto/pb.h"

#define DEFAULT_STOP_GRACE_NS (10 * SW_NS_PER_S)

void status_write(Swarm__V1__Task *t, Swarm__V1__TaskState state, int64_t now_ns,
                  const char *message, const char *err)
{
    if (t->status == NULL)
        t->status = pb_new(&swarm__v1__task_status__descriptor);
    pb_set_string(&t->status->message, message);
    pb_set_string(&t->status->err, err);
    t->status->state = state;
    t->status->reason = 0;
    t->status->timestamp_ns = (uint64_t)now_ns;
    t->status->applied_ns = (uint64_t)now_ns;
}

enum sw_task_reason status_reason(const Swarm__V1__Task *t)
{
    return t->status != NULL ? (enum sw_task_reason)t->status->reason : SW_REASON_NONE;
}

Swarm__V1__TaskState status_state(const Swarm__V1__Task *t)
{
    return t->status != NULL ? t->status->state : SWARM__V1__TASK_STATE__TASK_NEW;
}

Swarm__V1__TaskState status_current_state(const Swarm__V1__Task *t)
{
    /* Earlier releases may have stored `restarting` without `stopping`. */
    if (status_state(t) == SWARM__V1__TASK_STATE__TASK_RUNNING && t->status->restarting &&
        t->status->stopping)
        return SWARM__V1__TASK_STATE__TASK_STARTING;
    return status_state(t);
}

bool status_ended(const Swarm__V1__Task *t)
{
    return status_state(t) > SWARM__V1__TASK_STATE__TASK_RUNNING;
}

bool status_wanted(const Swarm__V1__Task *t)
{
    return t->desired <= SWARM__V1__TASK_STATE__TASK_COMPLETE;
}

int64_t status_stop_grace_ns(const Swarm__V1__ContainerSpec *c)
{
    if (c == NULL || c->stop_grace_ns == NULL)
        return DEFAULT_STOP_GRACE_NS;
    return SW_MAX(c->stop_grace_ns->value, 0);
}

bool status_watches_ports(const Swarm__V1__Annotations *service)
{
    const char *value = view_label(service, SW_LABEL_LISTEN_TIMEOUT);

    return value != nullptr && sw_setting_value(SW_LABEL_LISTEN_TIMEOUT, value) > 0;
}

int64_t status_longest_stop_ns(const Swarm__V1__Annotations *service,
                               const Swarm__V1__ContainerSpec *c)
{
    const int64_t grace_ns = status_stop_grace_ns(c);

    return status_watches_ports(service) && grace_ns < INT64_MAX / 4 ? 2 * grace_ns : grace_ns;
}
