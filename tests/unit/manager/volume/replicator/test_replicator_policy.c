/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_policy.c - what decides the nodes of a volume, and what users are told about it. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager/control/replicated/mounts.h"
#include "proto/pb.h"
#include "tests/unit/manager/volume/replicator/fixture.h"

#define assert_contains(text, part)                                                                \
    assert_string_equal(strstr(text, part) != NULL ? (part) : (text), part)

static uint64_t deploy(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&w.m, VIEW_SERVICE, s);

    world_run(&w, 10);
    return key;
}

static void set_option(Swarm__V1__Service *s, const char *key, const char *value)
{
    Swarm__V1__Mount *m = s->spec->task->container->mounts[0];
    Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&option->key, key);
    pb_set_string(&option->value, value);
    pb_add(&m->n_volume_driver_opts, &m->volume_driver_opts, option);
}

static void task_names_the_invalid_option_of_its_mount(void **state)
{
    Swarm__V1__Service *s = service_with("db", "data");

    (void)state;
    set_option(s, "copies", "3");
    replicated_mounts_resolve(w.m.view, s->spec, NULL, NULL);
    assert_string_equal(task(deploy(s))->status->err,
                        "waiting for replicated volume data: invalid option \"copies\": a "
                        "replicated volume has only \"size\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(task_names_the_invalid_option_of_its_mount),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
