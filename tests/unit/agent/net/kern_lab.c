/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/agent/net/kern_lab.h"

int kern_lab_setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    *state = f;
    lab_start(&f->lab, true);
    return 0;
}

int kern_lab_teardown(void **state)
{
    struct fixture *f = *state;

    lab_stop(&f->lab);
    for (size_t i = 0; i < 4; i++)
        if (f->c[i] > 0)
            close(f->c[i]);
    free(f);
    return 0;
}

static void apply_one(struct fixture *f, unsigned node)
{
    Swarm__V1__NetworkTableDiff d = table_as_diff(&f->b.t);
    Swarm__V1__NetworkTableDiff *diffs[] = { &d };
    struct kern *k = lab_in(&f->lab, node);

    if (kern_apply(k, diffs, 1, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    lab_out(&f->lab);
}

void apply(struct fixture *f)
{
    for (unsigned i = 0; i < LAB_NODES; i++)
        apply_one(f, i);
    f->b.t.version++;
}

const struct net_result *attach(struct fixture *f, unsigned i, unsigned node, uint32_t net,
                                uint32_t mesh)
{
    struct net_attachment at[2];
    char id[8];
    struct net_attach a = { .container_id = id, .attachments = at };
    struct kern_spec s = { .a = &a };
    struct kern_cont *c = NULL;

    snprintf(id, sizeof(id), "c%u", i);
    if (net != 0)
        at[a.n_attachments++] = (struct net_attachment){ .network = NET, .addr = net };
    if (mesh != 0)
        at[a.n_attachments++] = (struct net_attachment){ .network = MESH, .addr = mesh };
    if (f->c[i] == 0)
        f->c[i] = lab_ns(&f->lab);
    s.ns = dup(f->c[i]);
    if (kern_attach(lab_in(&f->lab, node), &s, &c, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    lab_out(&f->lab);
    return &c->result;
}

void mesh_network(struct fixture *f)
{
    build_start(&f->b, MESH, IP(10, 0, 0, 0), 24);
    f->b.t.ingress = true;
    build_node(&f->b, 1, "198.51.100.1", IP(10, 0, 0, 2));
    build_node(&f->b, 2, "198.51.100.2", IP(10, 0, 0, 3));
    build_service(&f->b, SERVICE, IP(10, 0, 0, 4));
    build_port(&f->b, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, 8080, 80);
    build_port(&f->b, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, 5353, 53);
    build_endpoint(&f->b, SERVICE, 2, IP(10, 0, 0, 6));
    apply(f);
    attach(f, 1, 1, 0, IP(10, 0, 0, 6));
}
