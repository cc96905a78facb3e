/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/move_status.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/shown_text.h"
#include "manager/status/why/awaited_move.h"

void move_status_add(json_t *service, const struct view *v, const struct view_service *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *message = NULL;
    json_t *status = json_object_get(service, "UpdateStatus");
    const char *state = status != NULL ? json_string_value(json_object_get(status, "State")) : "";
    const bool is_rollback = strncmp(state, "rollback", strlen("rollback")) == 0;

    if (strstr(state, "paused") != NULL)
        return;
    switch (awaited_move_explain(v, s, &why)) {
    case AWAITED_MOVE_NONE:
        return;
    case AWAITED_MOVE_UNDER_WAY:
        state = is_rollback ? "rollback_started" : "updating";
        break;
    case AWAITED_MOVE_BLOCKED:
        state = is_rollback ? "rollback_paused" : "paused";
        break;
    }
    if (status == NULL) {
        status = json_object();
        (void)json_object_set_new(service, "UpdateStatus", status);
    }
    message = sw_shown_copy(sw_buf_str(&why));
    (void)json_object_set_new(status, "State", json_string(state));
    (void)json_object_set_new(status, "Message", json_string(message));
    (void)json_object_del(status, "CompletedAt");
}
