/* SPDX-License-Identifier: Apache-2.0
 * The history of a service, and the requests that roll it back, stop, restart and promote it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_history.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

static uint64_t web;
static struct outcome outcome;
static struct sw_err err;

static const Swarm__V1__Service *stored(void)
{
    return view_service(f.m.view, web)->s;
}

static void accepted(int r)
{
    if (r < 0)
        fail_msg("refused: %s", err.msg);
    decide();
    assert_int_equal(outcome.err.code, 0);
}

static int setup(void **state)
{
    fake_setup(state);
    (void)model_node(&f.m, "n1", 1, 1);
    accepted(control_service_create(&f.c, spec_of(build_service("web", 3)),
                                    &(struct control_origin){ .author = "alice" }, on_done,
                                    &outcome, &err));
    web = view_by_name(f.m.view, VIEW_SERVICE, "web")->key;
    model_run(&f.m);
    return 0;
}

static int post(Swarm__V1__Service *edited)
{
    struct control_service_update u = { "web", version_of(web), .spec = spec_of(edited),
                                        .author = "bob" };

    return control_service_update(&f.c, &u, on_done, &outcome, &err);
}

static void set_image(unsigned tag)
{
    Swarm__V1__Service *s = model_edit(&f.m, web);
    char image[32];

    (void)snprintf(image, sizeof(image), "nginx:%u", tag);
    build_image(s, image);
    accepted(post(s));
}

static void scale(uint64_t replicas)
{
    Swarm__V1__Service *s = model_edit(&f.m, web);

    s->spec->replicated->replicas = replicas;
    accepted(post(s));
}

static int set_label(const char *key, const char *value)
{
    Swarm__V1__Service *s = model_edit(&f.m, web);

    build_label(s, key, value);
    return post(s);
}

static int roll_back_to(uint64_t number)
{
    struct control_service_update u = { .what = "web", .rollback = true, .to = number };

    return control_service_update(&f.c, &u, on_done, &outcome, &err);
}

static int act(enum control_service_action action)
{
    const struct control_service_request r = { "web", action, "carol" };

    return control_service_act(&f.c, &r, on_done, &outcome, &err);
}

/* @expected: each entry's number and the first letter of its action, "?" for an unknown one. */
static void assert_history(const char *expected)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = pb_clone(stored());
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    spec_history_complete(s);
    for (size_t i = 0; i < s->n_spec_history; i++)
        sw_buf_printf(&text, "%s%u%c", i > 0 ? " " : "", (unsigned)s->spec_history[i]->number,
                      "?cusrRan"[s->spec_history[i]->change->action]);
    assert_string_equal(sw_buf_str(&text), expected);
}

static void new_service_stores_no_history_but_shows_its_creation(void **state)
{
    (void)state;
    assert_int_equal(stored()->n_spec_history, 0);
    assert_history("1c");
    accepted(act(CONTROL_SERVICE_STOP));
    assert_history("1c");
}

static void scaling_and_unchanged_updates_do_not_displace_other_versions(void **state)
{
    (void)state;
    set_image(2);
    set_image(2);
    for (unsigned n = 4; n < 24; n++)
        scale(n);
    accepted(act(CONTROL_SERVICE_RESTART));
    assert_history("1c 2u 22s 23r");
}

static void each_entry_has_the_author_of_its_change(void **state)
{
    static const char *const authors[] = { "alice", "bob", "carol", "" };

    (void)state;
    set_image(2);
    accepted(act(CONTROL_SERVICE_RESTART));
    accepted(roll_back_to(1));
    assert_history("1c 2u 3r 4R");
    for (size_t i = 0; i < 4; i++)
        assert_string_equal(stored()->spec_history[i]->change->author, authors[i]);
}

static void history_is_bounded_by_count_and_by_size(void **state)
{
    static char value[SPEC_HISTORY_BYTES + 1];

    (void)state;
    for (unsigned tag = 2; tag <= 12; tag++)
        set_image(tag);
    assert_history("3u 4u 5u 6u 7u 8u 9u 10u 11u 12u");
    is_refused(roll_back_to(2), &err, SW_E_NOT_FOUND,
               "the history of service web has no version 2");
    memset(value, 'x', SPEC_HISTORY_BYTES / 3);
    accepted(set_label("large", value));
    set_image(14);
    set_image(15);
    assert_history("14u 15u");
    memset(value, 'x', SPEC_HISTORY_BYTES);
    accepted(set_label("large", value));
    set_image(17);
    assert_history("14u 15u 17u");
    assert_int_equal(stored()->spec_history[2]->spec.len, 0);
}

static void changes_by_an_earlier_leader_are_added_as_far_as_they_are_known(void **state)
{
    (void)state;
    set_image(2);
    for (unsigned i = 0; i < 3; i++) {
        Swarm__V1__Service *s = model_edit(&f.m, web);

        s->spec->task->force_update++;
        model_update(&f.m, s);
    }
    assert_history("1c 2u 3? 4?");
    accepted(roll_back_to(3));
    assert_int_equal(stored()->spec->task->force_update, 2);
    assert_history("1c 2u 3? 4? 5R");
}

static void rollback_restores_a_version_with_the_current_credentials(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        Swarm__V1__Service *s = model_edit(&f.m, web);

        build_image(s, i == 0 ? "nginx:2" : "nginx:3");
        assert_int_equal(pb_set_string(&s->spec->registry_auth, i == 0 ? "old" : "new"), 0);
        accepted(post(s));
    }
    is_refused(roll_back_to(3), &err, SW_E_CONFLICT, "service web is already at version 3");
    accepted(roll_back_to(2));
    assert_string_equal(stored()->spec->task->container->image, "nginx:2");
    assert_string_equal(stored()->spec->registry_auth, "new");
    assert_int_equal(stored()->spec_history[3]->change->restored, 2);
    assert_int_equal(stored()->update_status->state,
                     SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED);
}

static void run_for(unsigned seconds)
{
    for (model_run(&f.m); seconds > 0; seconds--) {
        model_advance(&f.m, MODEL_S(1));
        model_run(&f.m);
    }
}

static void promotion_holds_for_the_update_that_got_it(void **state)
{
    (void)state;
    is_refused(act(CONTROL_SERVICE_PROMOTE), &err, SW_E_CONFLICT,
               "service web has no update that awaits promotion");
    accepted(set_label("swarm.update.pause-after", "1"));
    set_image(2);
    run_for(6);
    assert_int_equal(act(CONTROL_SERVICE_RESTART), SW_E_CONFLICT);
    accepted(act(CONTROL_SERVICE_PROMOTE));
    scale(4);
    run_for(6);
    assert_int_equal(stored()->update_status->state, SWARM__V1__UPDATE_STATUS__STATE__COMPLETED);
    set_image(3);
    run_for(6);
    assert_true(rollout_awaits_promotion(stored()));
    accepted(roll_back_to(1));
    run_for(6);
    assert_int_equal(stored()->update_status->state,
                     SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_COMPLETED);
}

static void rollback_to_an_unpromoted_version_pauses_again(void **state)
{
    (void)state;
    accepted(set_label("swarm.update.pause-after", "1"));
    for (unsigned tag = 2; tag <= 3; tag++) {
        set_image(tag);
        run_for(6);
    }
    accepted(roll_back_to(3));
    run_for(6);
    assert_true(rollout_awaits_promotion(stored()));
    accepted(roll_back_to(2));
    run_for(6);
    assert_int_equal(stored()->update_status->state,
                     SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_COMPLETED);
}

static void wrong_settings_are_stored(void **state)
{
    static const char *const wrong[][2] = {
        { "swarm.update.pause-after", "0" },    { "swarm.update.deadline", "10" },
        { "swarm.update.timeout", "1m" },       { "swarm.restart.max-delay", "-1s" },
        { "swarm.restart.reset-after", "10s" },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        accepted(set_label(wrong[i][0], wrong[i][1]));
        assert_string_equal(view_label(stored()->spec->annotations, wrong[i][0]), wrong[i][1]);
    }
}

static uint64_t use_new_secret(void)
{
    Swarm__V1__Secret *secret = pb_new(&swarm__v1__secret__descriptor);
    Swarm__V1__SecretReference *ref = pb_new(&swarm__v1__secret_reference__descriptor);
    Swarm__V1__Service *s = model_edit(&f.m, web);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    uint64_t key;

    secret->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    secret->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    secret->spec->annotations->name = sw_strdup("key");
    key = model_create(&f.m, VIEW_SECRET, secret);
    ref->id = sw_strdup(id_of(key));
    ref->name = sw_strdup("key");
    assert_int_equal(pb_add(&c->n_secrets, &c->secrets, ref), 0);
    accepted(post(s));
    run_for(6);
    return key;
}

static void secret_cannot_be_removed_while_an_update_may_roll_back_to_it(void **state)
{
    Swarm__V1__Service *s = build_service("web", 3);

    (void)state;
    (void)use_new_secret();
    build_update(s, 1, 0, MODEL_S(5))->failure_action =
        SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__ROLLBACK;
    accepted(post(s));
    for (unsigned i = 0; i < 2; i++) { /* before and after the orchestrator has begun */
        is_refused(
            control_data_remove(&f.c, VIEW_SECRET, "key", on_done, &outcome, &err), &err,
            SW_E_CONFLICT,
            "secret 'key' is in use by service web, whose update has not finished and may be "
            "rolled back");
        run_for(3);
    }
    accepted(control_data_remove(&f.c, VIEW_SECRET, "key", on_done, &outcome, &err));
    assert_int_equal(roll_back_to(2), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "secret not found: key"));
}

static void rollback_uses_the_newest_content_if_its_own_is_gone(void **state)
{
    uint64_t key = use_new_secret();

    (void)state;
    for (uint8_t content = 'a'; content <= 'c'; content++) {
        const Swarm__V1__SecretSpec *was = view_secret(f.m.view, key)->spec;
        const struct control_data_update u = { .kind = VIEW_SECRET,
                                               .version = version_of(key),
                                               .annotations = was->annotations,
                                               .has_data = true,
                                               .data = { 1, &content },
                                               .templating = was->templating,
                                               .author = "dave" };

        accepted(control_data_update(&f.c, "key", &u, on_done, &outcome, &err));
    }
    assert_history("1c 2u 3n 4n 5n");
    assert_string_equal(stored()->spec_history[4]->change->author, "dave");
    accepted(roll_back_to(4));
    assert_int_equal(revision_ref_to(stored()->spec->task, key).number, 3);
    accepted(roll_back_to(2));
    assert_int_equal(revision_ref_to(stored()->spec->task, key).number, 4);
}

/* Updates the service to @attached, and then back, one task per minute. */
static void check_removal_during_update(uint64_t network, Swarm__V1__Service *attached)
{
    Swarm__V1__Service *detached = build_service("web", 3);

    accepted(post(attached));
    run_for(6);
    (void)build_update(detached, 1, MODEL_S(60), MODEL_S(1));
    accepted(post(detached));
    for (unsigned i = 0; i < 3; i++) { /* three, two and one of the old tasks are running */
        assert_int_equal(control_network_remove(&f.c, id_of(network), on_done, &outcome, &err),
                         SW_E_PRECONDITION);
        assert_non_null(strstr(err.msg, "is in use by task"));
        assert_int_equal(f.n, 0);
        run_for(50);
    }
    accepted(control_network_remove(&f.c, id_of(network), on_done, &outcome, &err));
    model_run(&f.m);
    assert_null(view_object(f.m.view, network));
    assert_int_equal(model_count(&f.m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 3);
}

static void network_cannot_be_removed_while_tasks_of_an_earlier_version_use_it(void **state)
{
    uint64_t network = model_network(&f.m, "inner", NULL);
    Swarm__V1__Service *s = model_edit(&f.m, web);

    (void)state;
    build_network(s, network);
    pb_set_string(&s->spec->task->networks[0]->target, "inner");
    check_removal_during_update(network, s);
}

static void ingress_cannot_be_removed_while_tasks_of_an_earlier_version_use_it(void **state)
{
    Swarm__V1__Service *s = model_edit(&f.m, web);

    (void)state;
    build_publish(s, 8080, 80, false);
    check_removal_during_update(view_by_name(f.m.view, VIEW_NETWORK, "ingress")->key, s);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, fake_teardown)
    const struct CMUnitTest tests[] = {
        T(new_service_stores_no_history_but_shows_its_creation),
        T(scaling_and_unchanged_updates_do_not_displace_other_versions),
        T(each_entry_has_the_author_of_its_change),
        T(history_is_bounded_by_count_and_by_size),
        T(changes_by_an_earlier_leader_are_added_as_far_as_they_are_known),
        T(rollback_restores_a_version_with_the_current_credentials),
        T(promotion_holds_for_the_update_that_got_it),
        T(rollback_to_an_unpromoted_version_pauses_again),
        T(wrong_settings_are_stored),
        T(secret_cannot_be_removed_while_an_update_may_roll_back_to_it),
        T(rollback_uses_the_newest_content_if_its_own_is_gone),
        T(network_cannot_be_removed_while_tasks_of_an_earlier_version_use_it),
        T(ingress_cannot_be_removed_while_tasks_of_an_earlier_version_use_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
