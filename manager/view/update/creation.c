/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/update/creation.h"

#include "common/base/alloc.h"
#include "common/rules/service/update.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

void creation_begin(Swarm__V1__Service *edit, int64_t now_ns)
{
    struct sw_labels labels = service_labels(edit->spec);

    if (edit->update_status != NULL || sw_update_settings(&labels).deadline_ns == 0)
        return;
    edit->update_status = pb_new(&swarm__v1__update_status__descriptor);
    edit->update_status->started_ns = (uint64_t)now_ns;
}

void creation_fail(Swarm__V1__Service *edit, const char *failure, int64_t now_ns)
{
    SW_CLEANUP(sw_free_ptr) char *message = sw_asprintf("creation failed: %s", failure);
    Swarm__V1__UpdateStatus *u = edit->update_status;

    u->state = STATE(PAUSED);
    u->completed_ns = (uint64_t)now_ns;
    pb_set_string(&u->message, message);
    pb_set_string(&u->failure, failure);
}

bool creation_is_pending(const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateStatus *u = s->update_status;

    return u != NULL && u->state == STATE(UNKNOWN) && u->started_ns != 0;
}

bool creation_has_failed(const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateStatus *u = s->update_status;

    return u != NULL && u->state == STATE(PAUSED) && u->completed_ns != 0;
}
