/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/label.h"
#include "manager/storage/check/check.h"
#include "manager/view/predicates.h"
#include "tests/unit/manager/volume/fixture.h"

static struct data_copy plan;
static enum data_copy_declared declared; /* by the images of the target */

static enum data_copy_declared image_has(void *arg, const char *service, const char *path)
{
    (void)arg;
    assert_string_equal(service, "test_db");
    assert_string_equal(path, "/data");
    return declared;
}

/* The service "STACK_db", which declares @volume unless that is @external. */
static Swarm__V1__Service *db(const char *stack, const char *volume, bool external)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s_db", stack);
    Swarm__V1__Service *s = mounting(build_service(name, 1), volume);
    Swarm__V1__Mount *mount = s->spec->task->container->mounts[0];
    Swarm__V1__Label *label;

    build_label(s, SW_LABEL_STACK, stack);
    pb_set_string(&mount->target, "/data");
    if (external)
        return s;
    label = pb_new(&swarm__v1__label__descriptor);
    pb_set_string(&label->key, SW_LABEL_STACK);
    pb_set_string(&label->value, stack);
    pb_add(&mount->n_volume_labels, &mount->volume_labels, label);
    return s;
}

static void start(Swarm__V1__Service *s)
{
    create(s, NULL);
    run();
}

/* Plans the copy from "shop" to the stack of @s, which is freed. Return: the first refusal, or "". */
static const char *copy_to(Swarm__V1__Service *s)
{
    static const struct sw_strs none;
    SW_CLEANUP(sw_strs_fini) struct sw_strs reasons = { 0 };

    data_copy_fini(&plan);
    plan = (struct data_copy){
        .source = "shop", .target = "test", .generated = &none, .image_has = image_has
    };
    data_refuse(&(struct data_deploy){ .view = m.view,
                                       .specs = &s->spec,
                                       .n_specs = 1,
                                       .scope = DATA_DEPLOY_WHOLE,
                                       .copy = &plan },
                &reasons);
    pb_free(s);
    return plan.refusals.n > 0 ? plan.refusals.v[0] : "";
}

static void new_volume_goes_to_a_node_that_suits_its_service(void **state)
{
    (void)state;
    start(db("shop", "shop_data", false));
    assert_string_equal(copy_to(on_n2(db("test", "test_data", false))), "");
    assert_int_equal(plan.n_volumes, 1);
    assert_string_equal(plan.volumes[0].from, "shop_data");
    assert_string_equal(plan.volumes[0].to, "test_data");
    assert_int_equal(plan.volumes[0].to_node->o->key, n[2]);
    assert_true(plan.volumes[0].is_new);
    assert_false(plan.volumes[0].replaces);
}

static void volumes_with_own_names_are_paired_by_service_and_target(void **state)
{
    (void)state;
    start(db("shop", "rows", false));
    assert_string_equal(copy_to(db("test", "rows-for-tests", false)), "");
    assert_string_equal(plan.volumes[0].to, "rows-for-tests");
}

static void external_and_shared_volumes_are_never_written(void **state)
{
    (void)state;
    start(db("shop", "rows", false));
    assert_non_null(strstr(copy_to(db("test", "archive", true)), "has no data for"));
    assert_string_equal(plan.omitted.v[0], "volume archive is not written, because it is external");
    (void)copy_to(db("test", "rows", false));
    assert_int_equal(plan.n_volumes, 0);
    assert_non_null(strstr(plan.omitted.v[0], "a service outside the stack mounts it"));
}

static void stack_with_services_and_no_record_is_no_copy(void **state)
{
    (void)state;
    start(db("shop", "shop_data", false));
    start(db("test", "test_data", false));
    assert_non_null(strstr(copy_to(db("test", "test_data", false)), "was not created as a copy"));
}

static void data_that_a_removed_stack_has_left_is_not_replaced(void **state)
{
    (void)state;
    start(db("shop", "shop_data", false));
    report(n[1], "test_data", IDENTITY(.id = 7, .token = 9));
    assert_non_null(
        strstr(copy_to(db("test", "test_data", false)), "swarm volume rm n1/test_data"));
}

static void copy_that_no_task_has_used_is_replaced_on_its_node(void **state)
{
    (void)state;
    start(db("shop", "shop_data", false));
    report(n[1], "test_data", IDENTITY(.id = 7, .imported_ns = 1, .token = 9));
    assert_string_equal(copy_to(db("test", "test_data", false)), "");
    assert_int_equal(plan.volumes[0].to_node->o->key, n[1]);
    assert_true(plan.volumes[0].is_new);
}

static void source_on_a_node_that_is_down_refuses_the_copy(void **state)
{
    (void)state;
    start(on_n2(db("shop", "shop_data", false)));
    set_state(n[2], NODE_STATE(DOWN));
    assert_non_null(strstr(copy_to(db("test", "test_data", false)), "its node is not ready"));
}

static void refusal_of_an_empty_copy_names_what_is_left_out(void **state)
{
    (void)state;
    start(db("shop", "rows", false));
    assert_non_null(strstr(copy_to(db("test", "archive", true)),
                           "\n  Not copied: volume archive is not written"));
}

static void new_replicated_volume_is_filled_as_a_local_one(void **state)
{
    Swarm__V1__Service *s = db("test", "test_data", false);

    (void)state;
    start(db("shop", "shop_data", false));
    s->spec->task->container->mounts[0]->replicated = true;
    assert_string_equal(copy_to(s), "");
    assert_true(plan.volumes[0].is_new);
    assert_false(plan.volumes[0].is_replicated);
}

/* Return: how many volumes go to a service that has @image and no mount. */
static size_t copied_to_image(const char *image, enum data_copy_declared answer)
{
    Swarm__V1__Service *s = build_service("test_db", 1);

    build_label(s, SW_LABEL_STACK, "test");
    pb_set_string(&s->spec->task->container->image, image);
    declared = answer;
    (void)copy_to(s);
    return plan.n_volumes;
}

static void volume_of_an_image_is_copied_only_to_an_image_that_has_it(void **state)
{
    Swarm__V1__Service *s = db("shop", "shop_db.data.1", false);

    (void)state;
    pb_set_string(&s->spec->task->container->image, "postgres:17@sha256:aa");
    start(s);
    assert_int_equal(copied_to_image("postgres:16@sha256:bb", DATA_COPY_DECLARED), 1);
    assert_int_equal(copied_to_image("postgres:17@sha256:bb", DATA_COPY_UNKNOWN), 1);
    assert_int_equal(copied_to_image("test-db", DATA_COPY_UNKNOWN), 1);
    assert_int_equal(copied_to_image("postgres:18@sha256:bb", DATA_COPY_UNDECLARED), 0);
    assert_string_equal(plan.omitted.v[0],
                        "volume shop_db.data.1 has no counterpart in stack test");
    assert_int_equal(copied_to_image("postgres:18@sha256:bb", DATA_COPY_UNKNOWN), 0);
    assert_non_null(strstr(plan.omitted.v[0], "pull that image first"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(new_volume_goes_to_a_node_that_suits_its_service),
        T(volumes_with_own_names_are_paired_by_service_and_target),
        T(external_and_shared_volumes_are_never_written),
        T(stack_with_services_and_no_record_is_no_copy),
        T(data_that_a_removed_stack_has_left_is_not_replaced),
        T(copy_that_no_task_has_used_is_replaced_on_its_node),
        T(source_on_a_node_that_is_down_refuses_the_copy),
        T(refusal_of_an_empty_copy_names_what_is_left_out),
        T(new_replicated_volume_is_filled_as_a_local_one),
        T(volume_of_an_image_is_copied_only_to_an_image_that_has_it),
    };
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);

    data_copy_fini(&plan);
    return failed;
}
