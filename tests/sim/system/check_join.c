/* SPDX-License-Identifier: Apache-2.0
 * check_join.c - O11: joins with a rotated token or with the digest of another CA must fail. They
 * are made by the agent of a node that has already joined. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/member/join.h"
#include "common/crypto/token.h"
#include "proto/pb.h"
#include "tests/sim/system/cluster.h"

static char rotated[SW_TOKEN_CHARS + 1];

void check_join_token_rotated(const char *token)
{
    (void)snprintf(rotated, sizeof(rotated), "%s", token);
}

static void on_done(void *what, struct sw_identity *id, const Swarm__V1__JoinReply *reply,
                    const struct sw_err *err)
{
    (void)id;
    (void)reply;
    if (err->code == 0)
        sim_fail("O11: a join with %s has succeeded", (const char *)what);
    sim_note("join with %s: %s", (const char *)what, err->msg);
    cluster.count.refusals++;
}

/* The secret is valid, so only the joining node's check of the manager can stop the join. */
static void token_of_another_ca(char out[SW_TOKEN_CHARS + 1])
{
    const Swarm__V1__RootCa *ca = view_cluster(cluster.committed)->root_ca;
    struct sw_token token;

    memcpy(token.digest, cluster.nodes[0]->identity->roots[0].digest, sizeof(token.digest));
    token.digest[sim_below(sizeof(token.digest))] ^= 1;
    memcpy(token.secret, ca->worker_token_secret.data, sizeof(token.secret));
    sw_token_format(&token, out);
}

static void join(void *node)
{
    static char with_rotated[] = "a rotated token";
    static char with_other_ca[] = "the digest of another CA";
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *description = agent_describe(node);
    bool use_rotated = rotated[0] != '\0' && sim_chance(70);
    char token[SW_TOKEN_CHARS + 1];
    char address[32];
    const struct join_options options = { .loop = &sim.current->loop,
                                          .manager = address,
                                          .token = use_rotated ? rotated : token,
                                          .description = description,
                                          .machine_key = &((struct node *)node)->machine_key,
                                          .done = on_done,
                                          .arg = use_rotated ? with_rotated : with_other_ca };
    struct sw_err err;
    struct join *j;

    token_of_another_ca(token);
    (void)snprintf(address, sizeof(address), "%s:2377", client_any_manager()->host.address);
    if (join_start(&j, &options, &err) < 0)
        sim_fail("join: %s", err.msg);
}

void check_join_is_refused(void)
{
    struct node *n = cluster.nodes[sim_below(cluster.n_nodes)];

    if (n->session != NULL)
        (void)sim_post(n->agent, 0, join, n);
}
