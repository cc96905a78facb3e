/* SPDX-License-Identifier: Apache-2.0
 * kern_lab.h - the fixture for tests of agent/net/kernel: two nodes, their containers and an
 * external client. */
#ifndef SWARM_TESTS_UNIT_AGENT_NET_KERN_LAB_H
#define SWARM_TESTS_UNIT_AGENT_NET_KERN_LAB_H

#include "tests/unit/agent/net/build.h"
#include "tests/unit/agent/net/lab.h"

#define NET     7
#define MESH    3
#define SERVICE 40
#define VIP     IP(10, 0, 1, 2)

#define NODE1  IP(198, 51, 100, 1)
#define NODE2  IP(198, 51, 100, 2)
#define CLIENT IP(198, 51, 100, 9)

struct fixture {
    struct lab lab;
    struct build b;
    struct sw_err err;
    int c[4]; /* containers' namespaces */
};

int kern_lab_setup(void **state);
int kern_lab_teardown(void **state);

/* Apply the table in f->b on every node. */
void apply(struct fixture *f);

/* Attach container @i ("c<i>") on node @node. @net and @mesh are its addresses on the overlay and
 * the ingress network; 0 leaves that network out. */
const struct net_result *attach(struct fixture *f, unsigned i, unsigned node, uint32_t net,
                                uint32_t mesh);

/* Create the unencrypted ingress network 10.0.0.0/24, on which node 1 is .2 and node 2 is .3. One
 * service publishes 8080:80/tcp and 5353:53/udp. Its only task is container 1, at .6 on node 2. */
void mesh_network(struct fixture *f);

#define T(test) cmocka_unit_test_setup_teardown(test, kern_lab_setup, kern_lab_teardown)

#endif
