/* SPDX-License-Identifier: Apache-2.0
 * manager_excluded.c - stop a manager whose cluster has continued without it, before it runs a second
 * one. There are two kinds of proof:
 *
 * 1. A manager that this one knows as a member refuses its certificate as revoked. This one then
 *    abstains from elections at once, and stops unless a leader appears. A cluster that has a leader
 *    is never stopped, because "--force-new-cluster" may have been run on the other manager by mistake.
 * 2. This is the only manager, and a node that it never made a manager connects as one
 *    (manager_members_is_later()). Its state is then a copy from before that node joined.
 *
 * The reason is written to the file "excluded", and each later start fails with it. The state is
 * kept, and "--force-new-cluster" removes the file. */
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "manager/daemon/manager_members.h"
#include "manager/daemon/manager_priv.h"

#define LEADER_WAIT_MS 3000 /* a leader dials a member at least once a second */

#define WAY_OUT                                                                                    \
    "Run \"swarm leave --force\" here, and join again. If that cluster is lost, run \"swarm init " \
    "--force-new-cluster\" instead"

static char *path_of(const struct manager *m)
{
    return sw_asprintf("%s/excluded", m->state_dir);
}

/* The file has the serial of the refused certificate, or 0 for any, and then the reason. */
static void stop(void *arg)
{
    struct manager *m = arg;
    SW_CLEANUP(sw_free_ptr) char *path = path_of(m);
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("%" PRIu64 " %s", m->excluded.serial, m->excluded.why.msg);
    struct sw_err err;

    if (m->excluded.serial != 0 &&
        (m->leader_id != 0 || m->excluded.serial != m->identity->cert.serial)) {
        consensus_abstain(m->consensus, false);
        return;
    }
    log_error("this manager stops: %s", m->excluded.why.msg);
    if (sw_file_write(path, text, strlen(text), 0600, &err) < 0)
        log_error("%s", err.msg);
    manager_stop(m);
}

static void stop_after(struct manager *m, uint64_t serial, uint64_t ms)
{
    m->excluded.serial = serial;
    sw_timer_fini(&m->excluded.timer);
    sw_timer_init(&m->excluded.timer, m->loop, stop, m);
    sw_timer_start(&m->excluded.timer, ms);
}

void manager_excluded_on_revoked(void *arg, const char *address)
{
    struct manager *m = arg;

    if (m->stopping || m->excluded.ignores_refusals || sw_timer_is_running(&m->excluded.timer))
        return;
    if (m->leader_id != 0) {
        m->excluded.ignores_refusals = true;
        log_error(
            "another manager has revoked this one and may run a second cluster: switch one of "
            "the two off, and remove its nodes from the other address=%s",
            address);
        return;
    }
    (void)sw_err_set(&m->excluded.why, SW_E_FORBIDDEN,
                     "the cluster at %.60s has removed this manager, or its state is an outdated "
                     "copy. " WAY_OUT,
                     address);
    consensus_abstain(m->consensus, true);
    stop_after(m, m->identity->cert.serial, LEADER_WAIT_MS);
}

void manager_excluded_check_peer(struct manager *m, const struct sw_rpc_peer *peer)
{
    uint64_t ids[CONSENSUS_MEMBERS_MAX];

    if (peer->purpose != SW_RPC_RAFT || !m->leading || m->stopping || m->file->force_new_cluster ||
        manager_raft_members(m, ids) != 1 ||
        !manager_members_is_later(m->view, m->excluded.opened_ns, peer))
        return;
    (void)sw_err_set(&m->excluded.why, SW_E_FORBIDDEN,
                     "its state is an outdated copy, from before the manager at %.*s joined the "
                     "cluster. " WAY_OUT,
                     (int)(strrchr(peer->address, ':') - peer->address), peer->address);
    stop_after(m, 0, 0);
}

int manager_excluded_check_file(const struct manager *m, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = path_of(m);
    int r = sw_file_read(path, 1024, &text, err);
    uint64_t serial = 0;
    const char *why;

    if (r != 0)
        return r == SW_FILE_ABSENT ? 0 : r;
    why = sw_buf_str(&text);
    (void)sw_uint_scan(&why, 10, &serial);
    /* The process may have been refused because it had not yet got the node's new certificate. */
    if (m->setup->mode == SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW ||
        (serial != 0 && serial != m->identity->cert.serial))
        return sw_file_remove(path, err);
    return sw_err_set(err, SW_E_FORBIDDEN, "%s", why + (*why == ' '));
}
