/* SPDX-License-Identifier: Apache-2.0
 * Connecting a stopped container to networks and disconnecting it changes the configuration for its
 * next start. */
#include <string.h>

#include "agent/container/ctr.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static const struct ctr_network bridge = { "bridge", "b1", "bridge", 0 };
static const struct ctr_network lan = { "lan", "0123456789abcdef", "bridge", 0 };

static void on_done(void *arg, const struct sw_err *err)
{
    assert_null(err);
    ++*(unsigned *)arg;
}

static Swarm__V1__NetworkAttachment *named(const char *name)
{
    Swarm__V1__NetworkAttachment *a = pb_new(&swarm__v1__network_attachment__descriptor);

    assert_non_null(a);
    assert_int_equal(pb_set_string(&a->name, name), 0);
    return a;
}

static struct ctr *stopped_container(struct world *w)
{
    static const struct ctr_ops ops = { 0 };
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);

    assert_non_null(s);
    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->options = pb_new(&swarm__v1__standalone_options__descriptor);
    assert_true(s->container != NULL && s->options != NULL);
    return ctr_new(w->ctr_table, s, &ops, NULL);
}

/* "bridge lan" */
static void expect(const struct ctr *ctr, const char *want)
{
    struct ctr_info i;
    char have[64] = "";

    ctr_get_info(ctr, &i);
    if (ctr_is_connected(i.spec, &bridge))
        strcat(have, "bridge ");
    if (ctr_is_connected(i.spec, &lan))
        strcat(have, "lan ");
    assert_string_equal(have, want);
}

static void container_is_on_the_default_bridge_until_it_is_disconnected(void **state)
{
    struct ctr *ctr = stopped_container(*state);
    unsigned done = 0;

    expect(ctr, "bridge ");
    ctr_connect(ctr, &lan, named("lan"), on_done, &done);
    expect(ctr, "bridge lan ");
    ctr_disconnect(ctr, &bridge, on_done, &done);
    expect(ctr, "lan ");
    ctr_disconnect(ctr, &lan, on_done, &done);
    expect(ctr, "");
    ctr_connect(ctr, &lan, named("lan"), on_done, &done);
    expect(ctr, "lan ");
    assert_int_equal(done, 4);
}

static void network_id_and_name_mean_the_same_attachment(void **state)
{
    struct ctr *ctr = stopped_container(*state);
    struct ctr_info i;
    unsigned done = 0;

    ctr_connect(ctr, &lan, named("01234567"), on_done, &done);
    expect(ctr, "bridge lan ");
    ctr_connect(ctr, &lan, named("lan"), on_done, &done);
    ctr_get_info(ctr, &i);
    assert_int_equal(i.spec->n_networks, 2);
    assert_int_equal(done, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(container_is_on_the_default_bridge_until_it_is_disconnected),
        WORLD_CASE(network_id_and_name_mean_the_same_attachment),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
