/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/volume/node_mounts.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "tests/unit/manager/status/problems/outlets.h"

#define KIND "volume-anonymous"

static Swarm__V1__NodeMount *add_entry(Swarm__V1__NodeDescription *d, const char *volume,
                                       Swarm__V1__MountContent content)
{
    Swarm__V1__NodeMount *m = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&m->service, "db");
    pb_set_string(&m->target, "/data/db");
    pb_set_string(&m->volume, volume);
    m->content = content;
    pb_add(&d->n_mounts, &d->mounts, m);
    return m;
}

/* Return: the description of the node without mounts, to change until commit(). */
static Swarm__V1__NodeDescription *report(size_t node)
{
    Swarm__V1__NodeDescription *d = edit_node(world.nodes[node])->description;

    pb_set_string(&d->hostname, node == 0 ? "first" : "second");
    while (d->n_mounts > 0)
        pb_free(d->mounts[--d->n_mounts]);
    return d;
}

static void expect(unsigned outlets)
{
    outlets_pass(100);
    assert_int_equal(outlets_showing(KIND), outlets);
}

static uint64_t create_with_data(Swarm__V1__Service *s)
{
    const uint64_t key = model_create(&world.m, VIEW_SERVICE, s);

    (void)add_entry(report(0), "abc", MOUNT_CONTENT(HAS_DATA));
    commit();
    expect(OUTLET_ALL);
    return key;
}

static void problem_lasts_while_the_data_of_an_earlier_task_exists(void **state)
{
    const uint64_t key = create_with_data(build_service("db", 1));
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    Swarm__V1__NodeDescription *d;
    Swarm__V1__Service *s;

    (void)state;
    assert_string_equal(outlets_detail(KIND),
                        "add the mount \"source=db-db,target=/data/db\", or the service label "
                        "\"swarm.mount./data/db=disposable\"; the new volume db-db starts empty "
                        "unless you import the data "
                        "first, and the label gives the data up; the data is in first/abc");
    d = report(0);
    add_entry(d, "abc", MOUNT_CONTENT(HAS_DATA))->ended = true;
    (void)add_entry(d, "", MOUNT_CONTENT(EMPTY));
    commit();
    outlets_new_leader();
    expect(OUTLET_ALL);

    s = model_edit(&world.m, key);
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, "db-db");
    pb_set_string(&m->target, "/data/db");
    pb_add(&s->spec->task->container->n_mounts, &s->spec->task->container->mounts, m);
    model_update(&world.m, s);
    expect(OUTLET_ALL);
    assert_string_equal(outlets_detail(KIND),
                        "/data/db has another mount now, but its earlier data is in first/abc");
    (void)report(0);
    commit();
    expect(0);
}

static void label_ends_the_problem_until_it_is_removed(void **state)
{
    const uint64_t key = create_with_data(build_job("db", 1, 1));
    Swarm__V1__Service *s = model_edit(&world.m, key);

    (void)state;
    build_label(s, "swarm.mount./data/db", "disposable");
    model_update(&world.m, s);
    expect(0);
    s = model_edit(&world.m, key);
    build_label(s, "swarm.mount./data/db", NULL);
    model_update(&world.m, s);
    expect(OUTLET_ALL);
}

static void global_service_has_one_problem_for_all_nodes(void **state)
{
    (void)state;
    (void)create_with_data(build_global("db"));
    (void)add_entry(report(1), "; reboot", MOUNT_CONTENT(HAS_DATA));
    commit();
    expect(OUTLET_ALL);
    assert_non_null(strstr(outlets_detail(KIND), "the data is in first/abc second/NAME"));
    model_node_remove(&world.m, world.nodes[0]);
    expect(OUTLET_ALL);
    assert_non_null(strstr(outlets_detail(KIND), "the data is in second/NAME"));
}

static void new_volume_is_named_with_the_prefix_of_its_stack(void **state)
{
    Swarm__V1__Service *s = build_service("shop_db", 1);

    (void)state;
    build_label(s, "com.docker.stack.namespace", "shop");
    (void)model_create(&world.m, VIEW_SERVICE, s);
    pb_set_string(&add_entry(report(0), "abc", MOUNT_CONTENT(HAS_DATA))->service, "shop_db");
    commit();
    expect(OUTLET_ALL);
    assert_non_null(strstr(outlets_detail(KIND), "add the volume \"db-db:/data/db\""));
    assert_non_null(strstr(outlets_detail(KIND), "the new volume shop_db-db starts"));
}

static void each_slot_and_path_gets_its_own_volume(void **state)
{
    Swarm__V1__NodeDescription *d;

    (void)state;
    (void)model_create(&world.m, VIEW_SERVICE, build_service("db", 2));
    d = report(0);
    (void)add_entry(d, "abc", MOUNT_CONTENT(HAS_DATA));
    pb_set_string(&add_entry(d, "def", MOUNT_CONTENT(HAS_DATA))->target, "/log/db");
    commit();
    expect(OUTLET_ALL);
    assert_non_null(strstr(outlets_detail(KIND), "source=db-db-{{.Task.Slot}},target=/data/db"));
    assert_non_null(strstr(outlets_detail(KIND), "source=db-db-2-{{.Task.Slot}},target=/log/db"));
    assert_non_null(strstr(outlets_detail(KIND), "the new volume db-db-2-SLOT starts"));
}

static void create_volume_of(const char *service, const char *name)
{
    Swarm__V1__Service *s = build_service(service, 1);
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, name);
    pb_set_string(&m->target, "/data");
    pb_add(&s->spec->task->container->n_mounts, &s->spec->task->container->mounts, m);
    (void)model_create(&world.m, VIEW_SERVICE, s);
    outlets_pass(100);
    assert_non_null(volume_record(world.m.view, name));
}

static void volume_of_another_service_is_not_advised(void **state)
{
    (void)state;
    create_volume_of("other", "db-db");
    (void)create_with_data(build_service("db", 1));
    assert_non_null(strstr(outlets_detail(KIND), "source=db-db-2,target="));
}

static void volume_of_another_service_is_not_advised_for_a_slot(void **state)
{
    (void)state;
    create_volume_of("other", "db-db-3");
    (void)create_with_data(build_service("db", 3));
    assert_non_null(strstr(outlets_detail(KIND), "source=db-db-2-{{.Task.Slot}},target="));
}

static void empty_or_unknown_volume_and_path_of_the_host_are_no_problem(void **state)
{
    Swarm__V1__NodeDescription *d;

    (void)state;
    (void)model_create(&world.m, VIEW_SERVICE, build_service("db", 1));
    d = report(0);
    (void)add_entry(d, "", MOUNT_CONTENT(EMPTY));
    (void)add_entry(d, "abc", MOUNT_CONTENT(UNKNOWN));
    pb_set_string(&add_entry(d, "", MOUNT_CONTENT(HAS_DATA))->host_path, "/srv/db");
    commit();
    expect(0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, outlets_setup, outlets_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(problem_lasts_while_the_data_of_an_earlier_task_exists),
        TEST(label_ends_the_problem_until_it_is_removed),
        TEST(global_service_has_one_problem_for_all_nodes),
        TEST(new_volume_is_named_with_the_prefix_of_its_stack),
        TEST(each_slot_and_path_gets_its_own_volume),
        TEST(volume_of_another_service_is_not_advised),
        TEST(volume_of_another_service_is_not_advised_for_a_slot),
        TEST(empty_or_unknown_volume_and_path_of_the_host_are_no_problem),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
