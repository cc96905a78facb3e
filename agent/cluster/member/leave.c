/* SPDX-License-Identifier: Apache-2.0
 * leave.c - "swarm leave": tell the leader, stop the tasks, tell the leader again, stop the manager,
 * remove the networks, and remove the membership files, in this order.
 *
 * A manager needs --force. It runs until the leader has removed it from Raft, because that change may
 * need its vote. If its copy of the swarm's state may be the last, it is kept aside. */
#include <errno.h>
#include <string.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/left/kept_state.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/net/net_paths.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* How long to wait for the tasks to stop. */
#define TASKS_MS 15000

/* Return: 0 on a worker; on a manager an error that states the risk and the alternative. */
static int check(const struct member *m, struct sw_err *err)
{
    static const char what[] = "You are attempting to leave the swarm on a node that is "
                               "participating as a manager.";

    if (!m->node->manager)
        return 0;
    if (lock_is_locked(m))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "Swarm is encrypted and locked. Please unlock it first or use `--force` "
                          "to ignore this message.");
    if (member_is_duplicate(m))
        return sw_err_set(err, SW_E_PRECONDITION, "%s", m->trouble.msg);
    if (m->node->n_managers <= 1)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%s Removing the last manager erases all current state of the swarm: "
                          "services, networks, secrets and configs. Use `--force` to ignore this "
                          "message; a copy is then kept in %s/left.",
                          what, m->o.state_dir);
    if (session_is_up(m->session))
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "%s Demote it first (`swarm node demote`), so that the other managers don't need "
            "it for quorum, or use `--force`, which demotes it while it leaves.",
            what);
    return sw_err_set(err, SW_E_PRECONDITION,
                      "%s The swarm has no leader now, and this node's copy of its state, which "
                      "may be the last, would be set aside. If the swarm was already recovered on "
                      "another manager, use `--force`. If not, and quorum is lost permanently, run "
                      "`swarm init --force-new-cluster` here instead.",
                      what);
}

/* Return: release with sw_free(). */
static char *state_in_place_warning(const struct member *m)
{
    const char *top = m->o.state_dir;
    SW_CLEANUP(sw_free_ptr) char *step = NULL;

    if (m->kept_dir != NULL)
        step = sw_asprintf("run \"mv %s/* %s\" and ", m->kept_dir, top);
    else if (!m->keeps_files)
        step = sw_asprintf(
            "run \"cd %s && mv identity.left identity.pb && mv node.left node.pb\" and ", top);
    return sw_asprintf("This may have been the last copy of the swarm's state, and it could not be "
                       "moved (%s). It stays in %s/manager, with all secrets and keys, until the "
                       "next init, join or restore deletes it. To bring it back, %srestart swarmd.",
                       m->kept_err.msg, top, step != NULL ? step : "");
}

/* Return: release with sw_free(); NULL if there is nothing to say. */
static char *kept_state_warning(const struct member *m)
{
    const char *dir = m->kept_dir;

    if (!m->keeps_state)
        return NULL;
    if (m->kept_err.code != 0)
        return state_in_place_warning(m);
    return sw_asprintf(
        "This may have been the last copy of the swarm's state, so it was kept in %s, "
        "with all secrets and keys. To bring it back, run \"mv %s/* %s\" and restart "
        "swarmd. To delete it, run \"rm -r %s\".",
        dir, dir, m->o.state_dir, dir);
}

/* Return: release with sw_free(); NULL if there is nothing to say. */
static char *leave_warning(const struct member *m)
{
    SW_CLEANUP(sw_free_ptr) char *kept = kept_state_warning(m);
    char id[SW_ID_CHARS + 1];

    if (!m->keeps_vote)
        return sw_steal(kept);
    sw_id_format(member_active_node_id(m), id);
    return sw_asprintf(
        "If the other managers have not removed this node, it still counts for their quorum. "
        "In that case, run \"swarm node demote %s\" on one of them, or \"swarm init "
        "--force-new-cluster\" if their quorum is lost permanently.%s%s",
        id, kept != nullptr ? " " : "", kept != nullptr ? kept : "");
}

static void on_purged(void *arg, const struct sw_err *err)
{
    struct member *m = arg;
    SW_CLEANUP(sw_free_ptr) char *warning = leave_warning(m);

    sw_free(sw_steal(m->kept_dir));
    if (err->code != 0)
        log_warn("some networks could not be removed: %s", err->msg);
    if (!m->keeps_files)
        member_files_remove(&m->files);
    member_end_topics(m);
    renew_set_identity(m, NULL);
    /* Otherwise the first session after another join would offer keys signed by this identity. */
    session_epoch_installed(m->session, 0);
    session_data_keys(m->session, 0, NULL);
    pb_free(m->node);
    m->node = NULL;
    m->state = MEMBER_INACTIVE;
    memset(&m->trouble, 0, sizeof(m->trouble));
    log_info("left the swarm");
    if (warning != NULL)
        log_warn("%s", warning);
    member_request_end(m, warning, NULL);
}

static void on_manager_ended(void *arg)
{
    struct member *m = arg;

    if (m->kept_dir != NULL &&
        kept_state_finish(m->o.state_dir, m->kept_dir, &m->kept_err) == -ENOENT)
        m->keeps_state = false; /* there is none */
    net_purge(m->with.net, on_purged, m);
}

static void end_manager(void *arg)
{
    struct member *m = arg;

    m->keeps_files = false;
    m->kept_err.code = 0;
    if (!m->keeps_state) {
        manager_process_end(m->manager, on_manager_ended);
        return;
    }
    /* This comes first, because the end of the manager rewrites identity.pb without autolock. */
    if (kept_state_begin(m->o.state_dir, sw_now_ns(), &m->kept_dir, &m->kept_err) < 0)
        m->keeps_files = !kept_state_keep_in_place(m->o.state_dir);
    manager_process_end_keeping_state(m->manager, on_manager_ended);
}

/* If the leader does not confirm that the cluster continues without this manager, its state may be the last copy. */
static void note_answer(struct member *m, int status)
{
    m->keeps_state = m->node->manager && status != 0;
    m->keeps_vote = m->keeps_state && status != SW_E_PRECONDITION;
}

static void on_confirmed(struct member *m, int status)
{
    note_answer(m, status);
    end_manager(m);
}

static void confirm(void *arg)
{
    withdraw(arg, on_confirmed);
}

static void on_announced(struct member *m, int status)
{
    note_answer(m, status);
    worker_forget_all(m->with.worker, TASKS_MS, status == 0 ? confirm : end_manager, m);
}

/* @force is the JSON value true or false. */
static void leave(struct member *m, const json_t *force, member_answer *answer, void *arg)
{
    struct sw_err err = { 0 };
    bool was_connected;

    if (member_active_belongs(m) && member_request_defer(m, leave, force, answer, arg))
        return;
    if (m->state == MEMBER_ENTERING && enter_cancel_join(m)) {
        answer(arg, nullptr, nullptr);
        return;
    }
    /* A member that cannot resume, for example because its port is in use, may still leave. */
    if (m->state == MEMBER_INACTIVE && !member_active_belongs(m))
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "This node is not part of a swarm");
    else if (member_active_belongs(m) && !json_is_true(force))
        (void)check(m, &err);
    if (err.code == 0 && m->member_request.answer != NULL && !enter_cancel_join(m))
        (void)sw_err_set(&err, SW_E_UNAVAILABLE,
                         "another swarm operation is in progress on this node");
    if (err.code != 0) {
        answer(arg, NULL, &err);
        return;
    }
    m->state = MEMBER_LEAVING;
    m->member_request.answer = answer;
    m->member_request.answer_arg = arg;
    duplicate_reset(m);
    net_announce_stopping(m->with.net);
    was_connected = session_is_up(m->session);
    m->keeps_state =
        m->node->manager && !member_is_duplicate(m) && (!was_connected || m->node->n_managers <= 1);
    m->keeps_vote = m->keeps_state && m->node->n_managers > 1;
    member_active_end(m);
    if (was_connected && !m->keeps_state)
        withdraw(m, on_announced);
    else
        worker_forget_all(m->with.worker, TASKS_MS, end_manager, m);
}

void member_leave(struct member *m, bool force, member_answer *answer, void *arg)
{
    leave(m, json_boolean(force), answer, arg);
}
