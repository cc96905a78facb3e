/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/hostname.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/tables.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/expected.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

static Swarm__V1__NetworkTable *table_of(struct model *m, const char *hostname)
{
    Swarm__V1__Service *s = build_service("db", 2);
    uint64_t net;
    Swarm__V1__NetworkTable *tab;

    model_init(m, 3);
    (void)model_node(m, "n0", 4 * CPU, 8 * GIB);
    net = model_network(m, "back", "");
    build_network(s, net);
    assert_int_equal(pb_set_string(&s->spec->task->container->hostname, hostname), 0);
    (void)model_create(m, VIEW_SERVICE, s);
    model_run(m);
    tab = expected_network(m->view, view_network(m->view, net));
    assert_non_null(tab);
    assert_int_equal(tab->n_endpoints, 2);
    return tab;
}

static void placeholders_are_filled_in_for_each_task(void **state)
{
    struct model m;
    Swarm__V1__NetworkTable *tab = table_of(&m, "peer-{{.Task.Slot}}.{{.Service.Name}}");

    (void)state;
    assert_string_equal(tab->endpoints[0]->hostname, "peer-1.db");
    assert_string_equal(tab->endpoints[1]->hostname, "peer-2.db");
    pb_free(tab);
    model_fini(&m);
}

static void unset_hostname_stays_empty(void **state)
{
    struct model m;
    Swarm__V1__NetworkTable *tab = table_of(&m, "");

    (void)state;
    assert_string_equal(tab->endpoints[0]->hostname, "");
    pb_free(tab);
    model_fini(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(placeholders_are_filled_in_for_each_task),
        cmocka_unit_test(unset_hostname_stays_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
