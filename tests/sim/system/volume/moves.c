/* SPDX-License-Identifier: Apache-2.0
 * moves.c - see moves.h. A pass copies everything at once, if the two agents can reach each other. */
#include "tests/sim/system/volume/moves.h"

#include <string.h>

#include "proto/pb.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/volume/tasks.h"

#define STEP(x)     SWARM__V1__VOLUME_MOVE_ORDER__STEP__##x
#define VOLUMES_MAX 8
#define AGAIN       1

enum stage { NONE, FROZEN, RECEIVING, VERIFIED, INSTALLED };

struct move { /* the part of one node */
    struct move *next;
    const struct node *node;
    Swarm__V1__VolumeMoveOrder *order;
    enum stage stage;
    struct copy *hidden[VOLUMES_MAX];
    const struct process *agent; /* the remaining members are lost with this process */
    Swarm__V1__VolumeMoveOrder__Step reached;
    bool is_scheduled;
};

static struct move *moves;

bool moves_reserve(const struct node *n, const char *name)
{
    for (const struct move *m = moves; m != NULL; m = m->next) {
        if (m->node != n || m->stage == NONE || m->stage == INSTALLED)
            continue;
        for (size_t i = 0; i < m->order->n_volumes; i++) {
            if (strcmp(m->order->volumes[i], name) == 0)
                return true;
        }
    }
    return false;
}

/* The steps return 0 when they are reached, AGAIN, or an error for the leader. */

static int check_volumes(const struct move *m, bool must_exist, struct sw_err *err)
{
    for (size_t i = 0; m->stage == NONE && i < m->order->n_volumes; i++) {
        struct copy *c = copy_find(m->node, m->order->volumes[i]);

        if (moves_reserve(m->node, m->order->volumes[i]))
            return AGAIN;
        if (!must_exist && c != NULL && c->writes == 0 &&
            !containers_mount(m->node->containers, c->volume->name)) {
            copy_delete(c, NULL); /* the target replaces a volume that is empty and unused */
            c->removal = 0;
        }
        if ((copy_find(m->node, m->order->volumes[i]) != NULL) != must_exist)
            return sw_err_set(err, SW_E_CONFLICT, "volume %s %s", m->order->volumes[i],
                              must_exist ? "does not exist" : "already exists");
    }
    return 0;
}

static int serve(struct move *m, struct sw_err *err)
{
    int r;

    tasks_examine(m->node);
    r = check_volumes(m, true, err);
    if (r != 0 || m->order->step == STEP(SERVE))
        return r;
    if (m->order->was_frozen && m->stage != FROZEN) {
        m->reached = STEP(RELEASE);
        return sw_err_set(err, SW_E_CONFLICT, "this move has already ended");
    }
    m->stage = FROZEN;
    for (size_t i = 0; i < m->order->n_volumes; i++) {
        if (containers_mount(m->node->containers, m->order->volumes[i]))
            return AGAIN;
    }
    return 0;
}

static void remove_volumes(const struct move *m)
{
    for (size_t i = 0; m->stage == FROZEN && i < m->order->n_volumes; i++) {
        struct copy *c = copy_find(m->node, m->order->volumes[i]);

        if (c == NULL)
            continue;
        copy_delete(c, m->order->peer_hostname);
        volume_counts.moved++;
    }
}

static const struct move *reachable_source(const struct move *target)
{
    for (const struct move *m = moves; m != NULL; m = m->next) {
        if (m->order->id == target->order->id && m->agent == m->node->agent &&
            (m->order->step == STEP(SERVE) || m->order->step == STEP(FREEZE)) &&
            (m->reached == STEP(SERVE) || m->reached == STEP(FREEZE)) &&
            !network_is_blocked(&m->node->host, &target->node->host) &&
            !network_is_blocked(&target->node->host, &m->node->host))
            return m;
    }
    return NULL;
}

static int copy_final(struct move *m, const struct move *source, struct sw_err *err)
{
    for (size_t i = 0; i < m->order->n_volumes; i++) {
        const struct copy *c = copy_find(source->node, m->order->volumes[i]);

        if (c == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "volume %s was removed", m->order->volumes[i]);
        m->hidden[i] = copy_clone(c, m->node);
        m->hidden[i]->identity->move = m->order->id;
    }
    m->stage = VERIFIED;
    return AGAIN;
}

static int receive(struct move *m, struct sw_err *err)
{
    const struct move *source = reachable_source(m);
    int r;

    if (m->order->step == STEP(COPY) && m->stage != RECEIVING) /* also after a restore */
        m->stage = NONE;
    if (m->order->step == STEP(INSTALL) && m->stage == NONE) {
        m->reached = STEP(DISCARD);
        return sw_err_set(err, SW_E_CONFLICT, "this move has already ended");
    }
    r = check_volumes(m, false, err);
    if (r != 0)
        return r;
    if (m->stage == NONE)
        m->stage = RECEIVING;
    if (m->order->step == STEP(COPY))
        return source != NULL ? 0 : AGAIN;
    if (m->stage == RECEIVING)
        return source != NULL && source->reached == STEP(FREEZE) ? copy_final(m, source, err)
                                                                 : AGAIN;
    if (m->stage == VERIFIED && m->order->step == STEP(INSTALL)) {
        for (size_t i = 0; i < m->order->n_volumes; i++)
            copy_install(m->hidden[i]);
        m->stage = INSTALLED;
    }
    return 0;
}

static int advance(struct move *m, struct sw_err *err)
{
    const Swarm__V1__VolumeMoveOrder__Step step = m->order->step;

    if (step == STEP(SERVE) || step == STEP(FREEZE))
        return serve(m, err);
    if (step == STEP(COPY) || step == STEP(FINISH) || step == STEP(INSTALL))
        return receive(m, err);
    if (step == STEP(REMOVE))
        remove_volumes(m);
    else
        m->stage = NONE;
    return 0;
}

static void on_step(void *arg);

static void schedule(struct move *m)
{
    if (m->agent != m->node->agent) {
        m->agent = m->node->agent;
        m->reached = STEP(NONE);
        m->is_scheduled = false;
    }
    if (!m->is_scheduled)
        (void)sim_post(m->node->agent, sim_spread(SIM_MS(5), SIM_S(1)), on_step, m);
    m->is_scheduled = true;
}

static void on_step(void *arg)
{
    Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;
    struct sw_err err = { 0 };
    struct move *m = arg;
    int r = advance(m, &err);

    m->is_scheduled = false;
    if (r == AGAIN) {
        schedule(m);
        return;
    }
    if (r == 0)
        m->reached = m->order->step;
    sim_note("move of volume %s: step=%d %s", m->order->volumes[0], (int)m->order->step, err.msg);
    report.id = m->order->id;
    report.reached = m->reached;
    report.error = err.msg;
    if (m->order->step != STEP(NONE))
        session_report_move(m->node->session, &report);
}

static void assign(const struct node *n, const Swarm__V1__VolumeMoveOrder *order)
{
    struct move *m = moves;

    if (order->n_volumes > VOLUMES_MAX)
        sim_fail("a move has %zu volumes", order->n_volumes);
    while (m != NULL && (m->node != n || m->order->id != order->id))
        m = m->next;
    if (m == NULL) {
        m = sim_alloc(sizeof(*m));
        *m = (struct move){ .next = moves, .node = n };
        moves = m;
    }
    pb_free(m->order);
    m->order = pb_clone(order);
    schedule(m);
}

void moves_follow(const struct node *n, const Swarm__V1__VolumeMoveOrders *orders)
{
    for (struct move *m = moves; m != NULL; m = m->next) {
        if (m->node != n)
            continue;
        m->order->step = STEP(NONE);
        if (m->stage != NONE)
            schedule(m);
    }
    for (size_t i = 0; i < orders->n_moves; i++)
        assign(n, orders->moves[i]);
}

void moves_end_all(const struct node *n)
{
    for (struct move *m = moves; m != NULL; m = m->next) {
        if (m->node == n)
            m->stage = NONE;
    }
}
