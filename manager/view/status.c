/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/status.h"

#include <errno.h>
#include <fnmatch.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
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
    /* A leader of 1.9 keeps the code when it clears the error. */
    return t->status != NULL && t->status->err[0] != '\0' ? (enum sw_task_reason)t->status->reason
                                                          : SW_REASON_NONE;
}

enum sw_task_reason status_reason_of_old_text(const char *err)
{
    static const struct {
        const char *pattern;
        enum sw_task_reason reason;
    } texts[] = {
        { SW_TASK_WAIT_SERVICE "* to " SW_TASK_WAIT_CREATION, SW_REASON_DEPENDENCY_MISSING },
        { SW_TASK_WAIT_SERVICE "* to " SW_TASK_WAIT_ROLLBACK, SW_REASON_DEPENDENCY_ROLLED_BACK },
        { SW_TASK_WAIT_SERVICE "* to *", SW_REASON_DEPENDENCY },
        { SW_TASK_WAIT_DEPENDENCIES, SW_REASON_DEPENDENCY },
        { "waiting for volume *" SW_TASK_WAIT_STOPPING, SW_REASON_WRITER_STOPPING },
        { "waiting for *" SW_TASK_WAIT_STOPPING, SW_REASON_RESOURCE_IN_USE },
        { SW_TASK_WAIT_EXCLUSIVE "*", SW_REASON_LEASE },
        { SW_TASK_NOT_HEALTHY_YET, SW_REASON_NOT_HEALTHY_YET },
        { SW_TASK_UNHEALTHY, SW_REASON_UNHEALTHY },
    };

    for (size_t i = 0; err[0] != '\0' && i < SW_ARRAY_LEN(texts); i++) {
        if (fnmatch(texts[i].pattern, err, 0) == 0)
            return texts[i].reason;
    }
    return SW_REASON_NONE;
}

enum sw_task_reason status_reason_of_old_report(const Swarm__V1__TaskStatus *s)
{
    static const char *const not_runnable[] = {
        "exec: \"",      "exec /",           "unable to find user", "unable to find group",
        "No such image", "manifest unknown", "pull access denied",  "invalid reference format",
    };

    if (s->state != SWARM__V1__TASK_STATE__TASK_REJECTED &&
        (s->state != SWARM__V1__TASK_STATE__TASK_FAILED ||
         fnmatch("starting*", s->message, 0) != 0))
        return status_reason_of_old_text(s->err);
    for (size_t i = 0; i < SW_ARRAY_LEN(not_runnable); i++) {
        if (strstr(s->err, not_runnable[i]) != NULL)
            return SW_REASON_NOT_RUNNABLE;
    }
    return SW_REASON_START_FAILED;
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
