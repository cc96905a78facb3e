/* SPDX-License-Identifier: Apache-2.0
 * promote.c - promotion and demotion: build the setup for swarm-manager, and start or end it when
 * the node's role changes. */
#include <string.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/cluster/member/role.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define REJOIN_MS 3000 /* a manager that could not join is tried again */

static void add_manager(Swarm__V1__ManagerSetup *s, const char *addr)
{
    Swarm__V1__ManagerPeer *p = pb_new(&swarm__v1__manager_peer__descriptor);

    pb_set_string(&p->addr, addr);
    pb_add(&s->n_managers, &s->managers, p);
}

/* Whom to ask when it turns out that it never joined. */
static void add_managers(const struct member *m, Swarm__V1__ManagerSetup *s)
{
    for (size_t i = 0; i < m->node->n_managers; i++) {
        if (strcmp(m->node->managers[i], m->node->advertise_addr) != 0)
            add_manager(s, m->node->managers[i]);
    }
}

int promote_setup(struct member *m, Swarm__V1__ManagerSetup__Mode mode,
                  Swarm__V1__ManagerSetup **out, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf id = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManagerSetup *s = pb_new(&swarm__v1__manager_setup__descriptor);

    s->mode = mode;
    if (m->node->revoked != NULL)
        s->revoked = pb_clone(m->node->revoked);
    pb_set_string(&s->visualizer_addr, m->o.visualizer_addr);
    pb_set_string(&s->listen_addr, m->node->listen_addr);
    pb_set_string(&s->advertise_addr, m->node->advertise_addr);
    if (mode == SWARM__V1__MANAGER_SETUP__MODE__OPEN)
        add_managers(m, s);
    if (sw_identity_encode(m->identity, &id, err) < 0)
        return err->code;
    pb_set_bytes(&s->identity, id.data, id.len);
    *out = sw_steal(s);
    return 0;
}

static void on_manager_joined(void *arg, const Swarm__V1__ManagerLocalStatus *st,
                              const struct sw_err *err)
{
    struct member *m = arg;

    (void)st;
    if (err->code == 0) {
        log_info("this node is a manager now");
        return;
    }
    log_error("this node could not become a manager: %s", err->msg);
    m->trouble = *err;
    manager_process_end(m->manager, NULL);
    sw_timer_start(&m->rejoin, REJOIN_MS);
}

void promote_retry(void *arg)
{
    struct member *m = arg;
    Swarm__V1__ManagerSetup *setup = NULL;
    struct sw_err err;

    if (m->state != MEMBER_IN || !m->node->manager || manager_process_is_wanted(m->manager))
        return;
    if (promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__OPEN, &setup, &err) < 0) {
        log_error("%s", err.msg);
        sw_timer_start(&m->rejoin, REJOIN_MS);
        return;
    }
    manager_process_start(m->manager, setup, on_manager_joined);
}

static int join_setup(struct member *m, Swarm__V1__ManagerSetup **out, struct sw_err *err)
{
    const char *const *managers;
    size_t n = session_managers(m->session, &managers);
    int r = promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__JOIN, out, err);

    for (size_t i = 0; r == 0 && i < n; i++)
        add_manager(*out, managers[i]);
    return r;
}

void promote_apply_role(struct member *m)
{
    enum role_step step = role_by_certificate(&m->identity->cert, m->node->manager);
    Swarm__V1__ManagerSetup *setup = NULL;
    struct sw_err err;

    if (step == ROLE_STAYS)
        return;
    m->node->manager = step == ROLE_MANAGER_BEGINS;
    if (member_files_save(&m->files, m->identity, m->node, &err) < 0)
        log_error("%s", err.msg);
    if (step == ROLE_MANAGER_ENDS) {
        log_info("this node is no manager any more");
        manager_process_end(m->manager, NULL);
    } else if (join_setup(m, &setup, &err) < 0) {
        log_error("%s", err.msg);
        sw_timer_start(&m->rejoin, REJOIN_MS);
    } else {
        manager_process_start(m->manager, setup, on_manager_joined);
    }
}
