/* SPDX-License-Identifier: Apache-2.0
 * caller.h - one caller of a certificate authority whose proposals are decided by hand. */
#ifndef SWARM_TESTS_UNIT_MANAGER_TRUST_CA_CALLER_H
#define SWARM_TESTS_UNIT_MANAGER_TRUST_CA_CALLER_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/time.h"
#include "manager/trust/ca/ca.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

/* In place of manager/leader/proposer.c. */
struct fake_proposer {
    struct model *m;
    int fail; /* code told to done(); 0: applied */
    proposer_done *done;
    void *arg;
    unsigned asked;
};
extern struct fake_proposer fake;

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct ca *ca;
    struct sw_root_key root;
    bool leads;
    uint32_t forwarded; /* method */
    struct sw_rpc_conn *conn[2];
    struct sw_sign_key sign;
    struct sw_dh_key dh;
    uint8_t request[SW_CERT_REQUEST_MAX];
    size_t request_len;
    /* The answer. */
    unsigned answers;
    struct sw_err err;
    Swarm__V1__JoinReply *reply;
    struct sw_cert cert;
};

int setup(void **state);
int teardown(void **state);
void hang_up(struct fixture *f);
void turn(struct fixture *f);
void commit(struct fixture *f);
void dial(struct fixture *f, const struct sw_id *node, enum sw_role role);
void call(struct fixture *f, uint32_t method, const ProtobufCMessage *msg);
void answered(struct fixture *f);
void ask_join(struct fixture *f, const char *secret);
const char *secret_of(struct fixture *f, enum sw_role role);
void joined(struct fixture *f, enum sw_role role);
void ask_renewal(struct fixture *f);
bool is_stored(struct fixture *f);
struct view_node *stored_node(struct fixture *f);
const Swarm__V1__Node *stored(struct fixture *f);
int verify_at(struct fixture *f, int64_t now_ns);
Swarm__V1__Cluster *cluster_of(struct fixture *f);

#endif
