/* SPDX-License-Identifier: Apache-2.0
 * What a replica keeps from task to task: its host name, and in a project the files of its container. */
#include <inttypes.h>
#include <stdio.h>

#include "common/rules/node/release.h"
#include "manager/view/resource/resource.h"
#include "manager/view/rollout.h"
#include "manager/volume/host_name/host_name.h"
#include "tests/unit/manager/volume/fixture.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

struct name {
    char text[HOST_NAME_BYTES];
};

static void set_release(uint32_t release)
{
    struct txn *x = model_begin(&m);

    for (size_t i = 0; i < 3; i++)
        describe(x, n[i])->release = release;
    model_commit(&m, x);
}

static int setup_upgraded(void **state)
{
    (void)setup(state);
    set_release(SW_RELEASE);
    return 0;
}

/* The ID of a container begins with the key of its task. */
static void set_status(const Swarm__V1__Task *t, Swarm__V1__TaskState state)
{
    Swarm__V1__TaskStatus *s = pb_clone(t->status);
    struct txn *x = model_begin(&m);
    char id[65];

    (void)snprintf(id, sizeof(id), "%012" PRIx64 "%052d", t->meta->key, 0);
    pb_set_string(&s->container_id, id);
    s->state = state;
    s->applied_ns = (uint64_t)m.now_ns;
    txn_task_status(x, t->meta->key, s);
    model_commit(&m, x);
}

static void report_containers(void)
{
    sw_list_each(l, view_list(m.view, VIEW_TASK))
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_object, link)->msg;

        if (t->status->running_ns != 0 && t->status->container_id[0] == '\0')
            set_status(t, t->status->state);
    }
}

static void settle(void)
{
    run();
    report_containers();
    run();
}

static struct name name_of(uint64_t service, uint64_t slot)
{
    struct name out;

    assert_int_equal(status_state(task(service, slot)), TASK_STATE(RUNNING));
    assert_true(host_name_of_task(view_task(m.view, task(service, slot)->meta->key), out.text));
    return out;
}

static uint64_t start(Swarm__V1__Service *s)
{
    const uint64_t key = model_create(&m, VIEW_SERVICE, s);

    settle();
    return key;
}

static uint64_t broker(const char *service, uint64_t replicas)
{
    return start(mounting(build_service(service, replicas), "data"));
}

static void crash(uint64_t service)
{
    set_status(task(service, 1), TASK_STATE(FAILED));
    settle();
}

static void change_image(uint64_t service, const char *image)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    build_image(s, image);
    model_update(&m, s);
    settle();
}

static void remove_service(uint64_t service)
{
    model_delete(&m, service);
    settle();
}

/* ---- host names ------------------------------------------------------------------------------ */

static void each_replica_with_data_keeps_its_own_name(void **)
{
    const uint64_t mq = broker("mq", 2), other = broker("other", 1);
    const struct name first = name_of(mq, 1), second = name_of(mq, 2);
    const uint64_t version = resource_find(m.view, RESOURCE_HOST_NAMES, "data")->meta->version;

    assert_string_not_equal(first.text, second.text);
    assert_string_not_equal(first.text, name_of(other, 1).text);
    crash(mq);
    change_image(mq, "mq:2");
    model_new_leader(&m);
    scale(mq, 0);
    scale(mq, 2);
    settle();
    assert_string_equal(name_of(mq, 1).text, first.text);
    assert_string_equal(name_of(mq, 2).text, second.text);
    assert_int_equal(resource_find(m.view, RESOURCE_HOST_NAMES, "data")->meta->version, version);
}

static void replica_without_data_gets_new_names(void **)
{
    Swarm__V1__Service *logs = mounting(build_service("nginx", 1), "logs");
    uint64_t services[3];

    pb_set_string(&logs->spec->task->container->mounts[0]->target, "/var/log/nginx");
    services[0] = start(logs);
    services[1] = start(build_service("web", 1));
    services[2] = start(reader());
    for (size_t i = 0; i < 3; i++) {
        const struct name first = name_of(services[i], 1);

        crash(services[i]);
        assert_null(task(services[i], 1)->replica);
        assert_string_not_equal(name_of(services[i], 1).text, first.text);
    }
}

static void name_in_the_specification_is_not_replaced(void **)
{
    const uint64_t mq = broker("mq", 1);
    Swarm__V1__Service *s = model_edit(&m, mq);

    pb_set_string(&s->spec->task->container->hostname, "rabbit");
    model_update(&m, s);
    settle();
    assert_null(task(mq, 1)->replica);
}

static void name_on_network_storage_follows_the_replica(void **)
{
    Swarm__V1__Service *s = mounting(build_service("mq", 1), "data");
    Swarm__V1__Mount *mount = s->spec->task->container->mounts[0];
    Swarm__V1__Label *type = pb_new(&swarm__v1__label__descriptor);
    uint64_t mq, node;
    struct name first;

    pb_set_string(&type->key, "type");
    pb_set_string(&type->value, "nfs");
    pb_add(&mount->n_volume_driver_opts, &mount->volume_driver_opts, type);
    mq = start(s);
    first = name_of(mq, 1);
    node = task(mq, 1)->node;
    set_state(node, NODE_STATE(DOWN));
    settle();
    assert_int_not_equal(task(mq, 1)->node, node);
    assert_string_equal(name_of(mq, 1).text, first.text);
}

static void renamed_service_continues_with_the_name_that_is_free(void **)
{
    const uint64_t backup = broker("backup", 1), mq = broker("mq", 1);
    const struct name first = name_of(mq, 1);
    uint64_t rabbit;

    remove_service(mq);
    rabbit = broker("rabbit", 1);
    assert_string_equal(name_of(rabbit, 1).text, first.text);
    assert_string_not_equal(name_of(backup, 1).text, first.text);
    assert_string_not_equal(name_of(broker("third", 1), 1).text, first.text);
}

static void renamed_service_does_not_get_the_name_of_one_that_was_removed_earlier(void **)
{
    const uint64_t init = broker("init", 1), mq = broker("mq", 1), backup = broker("backup", 1);
    const struct name first = name_of(mq, 1);

    remove_service(init);
    remove_service(backup);
    pass(1);
    remove_service(mq);
    assert_string_equal(name_of(broker("rabbit", 1), 1).text, first.text);
}

static uint64_t in_stack(const char *stack, const char *service)
{
    Swarm__V1__Service *s = mounting(build_service(service, 1), "data");

    build_label(s, "com.docker.stack.namespace", stack);
    return start(s);
}

static void services_of_a_renamed_stack_find_their_own_names(void **)
{
    const uint64_t backup = in_stack("shop", "shop_backup"), mq = in_stack("shop", "shop_mq");
    const struct name of_backup = name_of(backup, 1), of_mq = name_of(mq, 1);

    remove_service(backup);
    remove_service(mq);
    assert_string_equal(name_of(in_stack("store", "store_mq"), 1).text, of_mq.text);
    assert_string_equal(name_of(in_stack("store", "store_backup"), 1).text, of_backup.text);
}

static void task_that_runs_at_the_upgrade_keeps_running_and_its_name(void **)
{
    uint64_t mq, running;
    struct name present;

    set_release(SW_RELEASE - 1);
    mq = broker("mq", 1);
    crash(mq);
    assert_null(task(mq, 1)->replica); /* its node would ignore that */
    present = name_of(mq, 1);
    running = task(mq, 1)->meta->key;
    set_release(SW_RELEASE);
    model_new_leader(&m);
    settle();
    assert_int_equal(task(mq, 1)->meta->key, running);
    remove_service(mq);
    assert_string_equal(name_of(broker("mq", 1), 1).text, present.text);
}

static void import(uint64_t node, const char *service, const char *text)
{
    Swarm__V1__HostName *e = pb_new(&swarm__v1__host_name__descriptor);
    struct txn *x = model_begin(&m);

    pb_set_string(&e->name, text);
    pb_set_string(&e->service, service);
    e->slot = 1;
    host_names_import(m.view, x, "data", node, &e, 1);
    if (txn_len(x) > 0)
        model_commit(&m, x);
    else
        txn_free(x);
    pb_free(e);
    settle();
}

static void restored_files_replace_only_a_task_with_another_name(void **)
{
    const uint64_t mq = broker("mq", 2);
    const uint64_t node = task(mq, 1)->node, first = task(mq, 1)->meta->key;
    const uint64_t second = task(mq, 2)->meta->key;

    import(node, "mq", name_of(mq, 1).text);
    import(node, "mq", "not a name\n!");
    assert_int_equal(task(mq, 1)->meta->key, first);
    import(node, "former_mq", "0123456789ab");
    assert_string_equal(name_of(mq, 1).text, "0123456789ab");
    assert_int_equal(task(mq, 2)->meta->key, second);
    model_new_leader(&m);
    change_image(mq, "mq:2");
    assert_string_equal(name_of(mq, 1).text, "0123456789ab");
}

static void backup_has_the_names_of_its_own_copy(void **)
{
    Swarm__V1__Service *s = mounting(build_service("mq", 2), "data");
    Swarm__V1__HostNames *saved = pb_new(&swarm__v1__host_names__descriptor);
    uint64_t mq;

    build_placement(s)->max_replicas = 1;
    mq = start(s);
    host_names_save(m.view, "data", task(mq, 2)->node, &saved->n_names, &saved->names);
    assert_int_equal(saved->n_names, 1);
    assert_string_equal(saved->names[0]->name, name_of(mq, 2).text);
    pb_free(saved);
}

static void names_end_with_their_volume(void **)
{
    const uint64_t mq = broker("mq", 1), node = task(mq, 1)->node;

    pass(7200);
    remove_service(mq);
    assert_non_null(host_names_of(m.view, "data"));
    vanish(node, true);
    remove_service(start(build_service("web", 1)));
    assert_null(host_names_of(m.view, "data"));
}

/* ---- the files of a container ---------------------------------------------------------------- */

static uint64_t project_service(void)
{
    Swarm__V1__Service *s = build_service("redis", 1);

    build_label(s, "swarm.compose", "true");
    build_update(s, 1, 0, MODEL_S(1))->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    return start(s);
}

struct container {
    char task[SW_ID_CHARS + 1];
    uint64_t node;
    struct name host;
};

static struct container container_of(uint64_t service)
{
    const Swarm__V1__Task *t = task(service, 1);
    struct container c = { .node = t->node, .host = name_of(service, 1) };

    strcpy(c.task, view_task(m.view, t->meta->key)->o->id);
    return c;
}

static void assert_continues(uint64_t service, const struct container *c)
{
    assert_non_null(task(service, 1)->replica);
    assert_string_equal(task(service, 1)->replica->first_task, c->task);
    assert_int_equal(task(service, 1)->node, c->node);
    assert_string_equal(name_of(service, 1).text, c->host.text);
}

/* Makes the node the scheduler's last choice. */
static void crowd(uint64_t node)
{
    Swarm__V1__Service *s = build_service("crowd", 5);
    char constraint[64];

    (void)snprintf(constraint, sizeof(constraint), "node.id==%s", view_node(m.view, node)->o->id);
    build_constraint(s, constraint);
    (void)start(s);
}

static void force(uint64_t service, bool is_restart)
{
    Swarm__V1__Service *s = model_edit(&m, service);
    const uint64_t restarts = is_restart ? s->restarts + 1 : 0;
    struct txn *x;

    s->spec->task->force_update++;
    model_update(&m, s);
    x = model_begin(&m);
    txn_edit_service(x, view_service(m.view, service))->restarts = restarts;
    model_commit(&m, x);
}

static void crashing_task_stays_with_its_files(void **)
{
    const uint64_t redis = project_service();
    const struct container first = container_of(redis);

    crowd(first.node);
    for (int i = 0; i < 8; i++) {
        crash(redis);
        assert_continues(redis, &first);
    }
}

static void restart_stops_the_container_first_and_continues_it(void **)
{
    const uint64_t redis = project_service();
    const struct container first = container_of(redis);
    const uint64_t old = task(redis, 1)->meta->key;

    force(redis, true);
    model_settle(&m);
    assert_int_equal(task(redis, 1)->desired, TASK_STATE(READY));
    model_report(&m, task(redis, 1)->meta->key, TASK_STATE(READY));
    model_settle(&m);
    assert_int_equal(model_task(&m, old)->desired, TASK_STATE(SHUTDOWN));
    assert_int_equal(task(redis, 1)->desired, TASK_STATE(READY));
    settle();
    assert_continues(redis, &first);
}

static void stopped_service_continues_even_without_a_task_history(void **)
{
    const uint64_t redis = project_service();
    const struct container first = container_of(redis);
    const uint64_t old = task(redis, 1)->meta->key;
    struct txn *x = model_begin(&m);

    edit_cluster(x)->spec->task_history_limit = 0;
    model_commit(&m, x);
    crowd(first.node);
    set_status(task(redis, 1), TASK_STATE(FAILED));
    model_settle(&m); /* the next task waits for its delay */
    x = model_begin(&m);
    rollout_stop(txn_edit_service(x, view_service(m.view, redis)), m.now_ns);
    model_commit(&m, x);
    settle();
    assert_non_null(model_task(&m, old));
    x = model_begin(&m);
    rollout_start(txn_edit_service(x, view_service(m.view, redis)));
    model_commit(&m, x);
    settle();
    assert_continues(redis, &first);
    assert_null(model_task(&m, old));
}

static void change_force_and_another_node_give_new_files(void **)
{
    const uint64_t redis = project_service();
    const uint64_t node = task(redis, 1)->node;

    change_image(redis, "redis:8");
    assert_null(task(redis, 1)->replica);
    force(redis, false);
    force(redis, true); /* before the forced update has reached the task */
    settle();
    assert_null(task(redis, 1)->replica);
    model_node_availability(&m, task(redis, 1)->node, AVAILABILITY(DRAIN));
    settle();
    assert_int_not_equal(task(redis, 1)->node, node);
    assert_null(task(redis, 1)->replica);
    assert_false(task(redis, 1)->in_place);
}

#define CASE(fn) cmocka_unit_test_setup_teardown(fn, setup_upgraded, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(each_replica_with_data_keeps_its_own_name),
        CASE(replica_without_data_gets_new_names),
        CASE(name_in_the_specification_is_not_replaced),
        CASE(name_on_network_storage_follows_the_replica),
        CASE(renamed_service_continues_with_the_name_that_is_free),
        CASE(renamed_service_does_not_get_the_name_of_one_that_was_removed_earlier),
        CASE(services_of_a_renamed_stack_find_their_own_names),
        CASE(task_that_runs_at_the_upgrade_keeps_running_and_its_name),
        CASE(restored_files_replace_only_a_task_with_another_name),
        CASE(backup_has_the_names_of_its_own_copy),
        CASE(names_end_with_their_volume),
        CASE(crashing_task_stays_with_its_files),
        CASE(restart_stops_the_container_first_and_continues_it),
        CASE(stopped_service_continues_even_without_a_task_history),
        CASE(change_force_and_another_node_give_new_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
