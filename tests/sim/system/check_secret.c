/* SPDX-License-Identifier: Apache-2.0
 * check_secret.c - O6: a node gets exactly the secrets of its own tasks, and keeps no copy. */
#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/session/content.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/wrap.h"

static const Swarm__V1__ContainerSpec *container_of(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = t != NULL ? view_task_spec(t, NULL) : NULL;

    return spec != NULL ? spec->container : NULL;
}

void check_secret_files(uint64_t task, const struct container_file *files, size_t n)
{
    const Swarm__V1__ContainerSpec *c = container_of(view_task(cluster.committed, task));

    if (c != NULL && c->n_secrets + c->n_configs != n)
        sim_fail("O6: task %" PRIu64 " got %zu of its %zu files", task, n,
                 c->n_secrets + c->n_configs);
    for (size_t i = 0; c != NULL && i < c->n_secrets; i++) {
        char data[64];

        (void)snprintf(data, sizeof(data), SECRET_PREFIX "%s", c->secrets[i]->name);
        if (files[i].len != strlen(data) || memcmp(files[i].data, data, files[i].len) != 0)
            sim_fail("O6: task %" PRIu64 " got the wrong data for %s", task, c->secrets[i]->name);
    }
}

/* ---- copies on the node ---------------------------------------------------------------------- */

int __wrap_locked_buf_new(struct locked_buf *h, const void *bytes, size_t len, struct sw_err *err)
{
    int r = __real_locked_buf_new(h, bytes, len, err);

    ((struct node *)sim.current->owner)->secret_buffers += h->p != NULL;
    return r;
}

void __wrap_locked_buf_free(struct locked_buf *h)
{
    ((struct node *)sim.current->owner)->secret_buffers -= h->p != NULL;
    __real_locked_buf_free(h);
}

void check_secrets_at_rest(const struct node *n)
{
    sqlite3_int64 size = 0;
    uint8_t *pages = sqlite3_serialize(ctr_table_db(n->containers), "main", &size, 0);
    bool stored =
        pages != NULL && memmem(pages, (size_t)size, SECRET_PREFIX, strlen(SECRET_PREFIX)) != NULL;

    sqlite3_free(pages);
    if (stored)
        sim_fail("O6: the database of %s contains a secret", n->host.name);
    if (n->secret_buffers != 0)
        sim_fail("O6: the agent on %s keeps %u secrets in memory", n->host.name, n->secret_buffers);
}

/* ---- requests that the leader must refuse ---------------------------------------------------- */

static bool may_have(const struct node *n, const struct view_task *t, uint64_t secret)
{
    const Swarm__V1__ContainerSpec *c = container_of(t);

    if (c == NULL || node_object(n) == NULL || t->t->node == 0)
        return true; /* the answer depends on what the leader has applied by then */
    for (size_t i = 0; t->node == node_object(n) && i < c->n_secrets; i++) {
        if (c->secrets[i]->key == secret)
            return true;
    }
    return false;
}

static void on_answer(void *node, const Swarm__V1__ContentReply *reply, const struct sw_err *err)
{
    (void)reply;
    if (err->code == 0)
        sim_fail("O6: %s got a secret for a task that is not its own or does not use it",
                 ((const struct node *)node)->host.name);
    cluster.count.refusals++;
}

static void ask(void *node)
{
    const struct view_object *task = workload_pick(VIEW_TASK);
    const struct view_object *secret = workload_pick(VIEW_SECRET);
    Swarm__V1__ContentRequest request = SWARM__V1__CONTENT_REQUEST__INIT;
    const struct node *n = node;
    struct sw_err err;

    if (task == NULL || secret == NULL || may_have(n, view_as_task(task), secret->key))
        return;
    request.task = task->key;
    request.key = secret->key;
    (void)session_ask_content(n->session, &request, on_answer, node, &err);
}

void check_secret_is_refused(void)
{
    struct node *n = cluster.nodes[sim_below(cluster.n_nodes)];

    for (int i = 0; n->session != NULL && i < 8; i++)
        (void)sim_post(n->agent, 0, ask, n);
}
