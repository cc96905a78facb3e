/* SPDX-License-Identifier: Apache-2.0
 * setup.c - a new repository or new credentials are tried before they are stored.
 *
 *   other settings    NEW ---------------------------> COMMITTING -------------------------> DONE
 *   a repository      NEW --> OPENING --> PROBING ---> COMMITTING -------------------------> DONE
 *   a new password    NEW --> ADDING_PASSWORD -------> COMMITTING --> REMOVING_PASSWORDS --> DONE
 *
 * Each state waits for one job or proposal, and a failure leads to DONE. PROBING is repeated for each
 * manager. The stored password opens the repository in every state.
 *
 * The stored password may have leaked, so no repository is created with it. Unless the request has a
 * password, OPENING uses a new one, and is repeated with the stored one if a repository refuses that.
 *
 * It continues if the client leaves, because a new repository is useless unless its password is stored. */

#include <assert.h>

#include "common/backup/key.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/crypto/token.h"
#include "common/log/log.h"
#include "manager/api/api_priv.h"
#include "manager/api/backup/lines.h"
#include "manager/api/backup/status_json.h"
#include "manager/backup/scheduled/policy/record.h"
#include "manager/backup/scheduled/scheduled.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

#define COMMIT_ATTEMPTS 3 /* the commit races with the records of a backup that is running */

enum setup_state {
    SETUP_NEW,
    SETUP_OPENING,
    SETUP_PROBING,
    SETUP_ADDING_PASSWORD,
    SETUP_COMMITTING,
    SETUP_REMOVING_PASSWORDS,
    SETUP_DONE,
    SETUP_STATES
};

#define TO(state) SW_BIT(SETUP_##state)

static const struct sw_state states[] = {
    [SETUP_NEW] = { "new", TO(OPENING) | TO(ADDING_PASSWORD) | TO(COMMITTING) },
    [SETUP_OPENING] = { "opening", TO(OPENING) | TO(PROBING) | TO(COMMITTING) | TO(DONE) },
    [SETUP_PROBING] = { "probing", TO(PROBING) | TO(COMMITTING) | TO(DONE) },
    [SETUP_ADDING_PASSWORD] = { "adding-password", TO(COMMITTING) | TO(DONE) },
    [SETUP_COMMITTING] = { "committing", TO(COMMITTING) | TO(REMOVING_PASSWORDS) | TO(DONE) },
    [SETUP_REMOVING_PASSWORDS] = { "removing-passwords", TO(DONE) },
    [SETUP_DONE] = { "done", 0 },
};
static_assert(SW_ARRAY_LEN(states) == SETUP_STATES, "one row per state");

struct setup {
    enum setup_state state;
    const struct api *a;
    struct http_request *req;
    Swarm__V1__SnapshotSchedule *schedule;
    Swarm__V1__SnapshotSchedule *fallback; /* the same with the stored password, or NULL */
    uint64_t base_version;                 /* of the schedule that it was derived from */
    Swarm__V1__Manifest *survey;           /* NULL unless the repository was opened */
    uint64_t probed;                       /* the key of the last node */
    Swarm__V1__BackupRequest *old_keys;    /* NULL unless the password is replaced */
    unsigned attempts;
};

static void advance(void *arg, json_t *result, const struct sw_err *failed);
static void open_repository(struct setup *s);

static void go(struct setup *s, enum setup_state next)
{
    assert(states[s->state].next & SW_BIT(next));
    log_debug("backup setup: %s -> %s", states[s->state].name, states[next].name);
    s->state = next;
}

static uint64_t stored_version(const struct view *v)
{
    const Swarm__V1__Resource *r = resource_find(v, RESOURCE_BACKUP_SCHEDULE, "");

    return r != NULL ? r->meta->version : 0;
}

static void finish(struct setup *s, const struct sw_err *failed)
{
    json_auto_t *status = failed == NULL ? api_backup_status_json(s->a) : NULL;

    go(s, SETUP_DONE);
    if (s->survey != NULL)
        (void)json_object_set_new(status, "Warnings",
                                  codec_strings(s->survey->n_warnings, s->survey->warnings));
    api_lines_done(s->req, status, failed);
    pb_free(s->survey);
    pb_free(s->old_keys);
    pb_free(s->schedule);
    pb_free(s->fallback);
    sw_free(s);
}

static int start_job(struct setup *s, enum setup_state next, struct backup_job_options o,
                     struct sw_err *err)
{
    struct backup_job *job; /* it is never canceled */

    go(s, next);
    o.done = advance;
    o.arg = s;
    return api_backup_job(s->a, &job, &o, err);
}

static void remove_passwords(struct setup *s)
{
    const struct backup_job_options o = { .operation = "remove-passwords",
                                          .parameters = s->old_keys,
                                          .schedule = s->schedule };
    struct sw_err err;

    if (start_job(s, SETUP_REMOVING_PASSWORDS, o, &err) < 0)
        advance(s, NULL, &err);
}

static void on_committed(void *arg, uint64_t index, const struct sw_err *err)
{
    (void)index;
    advance(arg, NULL, err->code != 0 ? err : NULL);
}

static int propose(struct setup *s, struct sw_err *err)
{
    struct txn *x;

    if (stored_version(s->a->view) != s->base_version)
        return sw_err_set(err, SW_E_CONFLICT, "the schedule was changed meanwhile: try again");
    x = control_txn(s->a->control);
    if (s->old_keys == NULL) {
        backup_record_schedule(s->a->view, s->schedule, s->survey, x);
    } else if (backup_record_new_key(s->a->view, s->schedule, x, err) < 0) {
        txn_free(x);
        return err->code;
    }
    return proposer_propose_all(s->a->control->proposer, x, on_committed, s, err);
}

static void commit(struct setup *s)
{
    struct sw_err err;

    go(s, SETUP_COMMITTING);
    if (propose(s, &err) < 0)
        finish(s, err.code != SW_E_NOT_MODIFIED ? &err : NULL);
}

/* Any manager may become the leader. No job starts on a worker or on a node that is down. */
static void probe_next(struct setup *s)
{
    struct backup_job_options o = { .operation = "probe", .schedule = s->schedule };
    struct sw_err ignored;

    while (s->schedule->node_id[0] == '\0' &&
           (o.node = view_as_node(view_after(s->a->view, VIEW_NODE, s->probed))) != NULL) {
        s->probed = o.node->o->key;
        if (start_job(s, SETUP_PROBING, o, &ignored) == 0)
            return;
    }
    commit(s);
}

/* The job or the proposal of the current state has ended. */
static void advance(void *arg, json_t *result, const struct sw_err *failed)
{
    struct sw_err err = failed != NULL ? *failed : (struct sw_err){ 0 };
    struct setup *s = arg;

    switch (s->state) {
    case SETUP_OPENING:
        if (err.code == SW_E_PERMISSION && s->fallback != NULL) {
            pb_free(s->schedule);
            s->schedule = sw_steal(s->fallback);
            open_repository(s);
            return;
        }
        if (failed != NULL || codec_decode(&manifest_codec, result, &s->survey, &err) < 0)
            break;
        probe_next(s);
        return;
    case SETUP_PROBING:
        if (err.code == SW_E_CANCELED) /* this manager is closing its sessions */
            break;
        sw_text_repair(err.msg);
        if (failed != NULL)
            pb_add(&s->survey->n_warnings, &s->survey->warnings, sw_strdup(err.msg));
        probe_next(s);
        return;
    case SETUP_ADDING_PASSWORD:
        if (failed != NULL || codec_decode(&backup_request_codec, result, &s->old_keys, &err) < 0)
            break;
        commit(s);
        return;
    case SETUP_COMMITTING:
        if (err.code == SW_E_SEQUENCE && ++s->attempts < COMMIT_ATTEMPTS)
            commit(s);
        else if (failed == NULL && s->old_keys != NULL)
            remove_passwords(s);
        else
            break;
        return;
    case SETUP_REMOVING_PASSWORDS:
        if (failed != NULL)
            (void)sw_err_wrap(
                &err, "the new key is in use, but the old one may still open the repository");
        break;
    case SETUP_NEW:
    case SETUP_DONE:
    case SETUP_STATES:
        assert(false);
    }
    finish(s, err.code != 0 ? &err : NULL);
}

static void open_repository(struct setup *s)
{
    Swarm__V1__BackupRequest request = SWARM__V1__BACKUP_REQUEST__INIT;
    const struct backup_job_options o = { .operation = "setup",
                                          .parameters = &request,
                                          .schedule = s->schedule,
                                          .node = view_as_node(view_by_id(s->a->view, VIEW_NODE,
                                                                          s->schedule->node_id)) };
    struct sw_err err;

    request.must_exist = http_query_bool(s->req, "must-exist", false);
    request.held = holds_is_held(s->a->view, HOLD_BACKUPS);
    if (start_job(s, SETUP_OPENING, o, &err) < 0)
        finish(s, &err);
}

static int read_body(const struct api *a, const struct http_request *req, json_t **body,
                     struct sw_err *err)
{
    const struct sw_id self = a->o.self(a->o.arg);
    char id[SW_ID_CHARS + 1];
    const char *node;

    if (http_body_json(req, false, body, err) < 0 ||
        !json_is_object(*body)) /* it may quote the key */
        return sw_err_set(err, SW_E_INVALID,
                          "the body must be a JSON object of type application/json");
    sw_id_format(&self, id);
    (void)json_object_update_missing_new(*body, json_pack("{s:s}", "NodeID", id));
    node = json_string_value(json_object_get(*body, "NodeID"));
    if (node == NULL || view_by_id(a->view, VIEW_NODE, node) == NULL)
        return sw_err_set(err, SW_E_INVALID, "NodeID is not the ID of a node");
    if (backup_schedule(a->view) == NULL)
        backup_schedule_add_default_tiers(*body);
    return 0;
}

static struct setup *setup_new(const struct api *a, struct http_request *req,
                               Swarm__V1__SnapshotSchedule *schedule)
{
    struct setup *s = sw_malloc(sizeof(*s));

    *s = (struct setup){
        .a = a, .req = req, .schedule = schedule, .base_version = stored_version(a->view)
    };
    http_stream_start(req, 200, API_LINES_TYPE);
    return s;
}

static void set_password(Swarm__V1__SnapshotSchedule *schedule, const char *password)
{
    json_auto_t *key = backup_schedule_key(schedule);

    (void)json_object_set_new(key, BACKUP_KEY_PASSWORD, json_string(password));
    backup_schedule_set_key(schedule, key);
}

void api_on_backup_setup(struct http_request *req, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotSchedule *schedule = NULL;
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct sw_err err;
    struct setup *s;

    if (!api_enter(a, req))
        return;
    if (read_body(a, req, &body, &err) < 0 ||
        backup_schedule_merge(backup_schedule(a->view), body, backups_new_password(a->o.backups),
                              sw_now_ns(), &schedule, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    s = setup_new(a, req, sw_steal(schedule));
    /* A restore in progress stores the key that it was given, and must not write to the repository. */
    if (json_object_get(body, "Variables") == NULL || holds_is_held(a->view, HOLD_TASKS)) {
        commit(s);
        return;
    }
    if (backup_schedule(a->view) != NULL &&
        json_object_get(json_object_get(body, "Variables"), BACKUP_KEY_PASSWORD) == NULL) {
        s->fallback = pb_clone(s->schedule);
        set_password(s->schedule, backups_new_password(a->o.backups));
    }
    open_repository(s);
}

static void add_password(struct setup *s)
{
    Swarm__V1__BackupRequest request = SWARM__V1__BACKUP_REQUEST__INIT;
    const struct backup_job_options o = { .operation = "add-password", .parameters = &request };
    char password[SW_UNLOCK_KEY_CHARS + 1];
    uint8_t bytes[SW_UNLOCK_KEY_BYTES];
    struct sw_err err;

    sw_unlock_key_make(bytes);
    sw_unlock_key_format(bytes, password);
    set_password(s->schedule, password);
    request.new_password = password;
    if (start_job(s, SETUP_ADDING_PASSWORD, o, &err) < 0)
        finish(s, &err);
    sw_wipe(bytes, sizeof(bytes));
    sw_wipe(password, sizeof(password));
}

/* POST /snapshots/key: replace the repository's password. */
void api_on_backup_new_key(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (backups_check_writable(a->view, &err) < 0 || backup_check_new_key(a->view, &err) < 0)
        http_reply_err(req, &err);
    else
        add_password(setup_new(a, req, pb_clone(backup_schedule(a->view))));
}
