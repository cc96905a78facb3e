/* SPDX-License-Identifier: Apache-2.0
 * What deploys, withdrawals and rollbacks of a stack do to its services. The tests give the verdicts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "manager/api/stack/project.h"
#include "manager/api/stack/request.h"
#include "manager/stack/removed.h"
#include "manager/stack/steps.h"
#include "manager/storage/claims/claims.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/sim/model.h"

#define STEP                                                                                       \
    "{\"IsStep\":true,\"Spec\":{\"TaskTemplate\":{\"RestartPolicy\":{\"Condition\":\"none\"}}}}"
#define JOB      "{\"Spec\":{\"Mode\":{\"ReplicatedJob\":{\"TotalCompletions\":3}}}}"
#define JOB_STEP "{\"IsStep\":true,\"Spec\":{\"Mode\":{\"ReplicatedJob\":{}}}}"
#define WAITS    "{\"Spec\":{\"Labels\":{\"swarm.depends-on\":\"migrate:completed\"}}}"
#define WITH_DATA                                                                                  \
    "{\"Spec\":{\"TaskTemplate\":{\"ContainerSpec\":{\"Mounts\":[{\"Type\":\"volume\",\"Source\":" \
    "\"data\",\"Target\":\"/d\"}]}}}}"

static struct model m;
static struct control control;
static struct stack_writes writes;
static struct api api;
static int applies_for_s;          /* the time that passes after a request */
static bool waits_for_migrations;  /* false: as if they had begun just after the check */
static json_t *refusals, *objects; /* of the last plan */

static int setup(void **state)
{
    (void)state;
    test_clock_reset();
    waits_for_migrations = false;
    applies_for_s = 10;
    model_init(&m, 1);
    m.now_ns = sw_now_ns();
    (void)model_node(&m, "node1", 0, 0);
    control = (struct control){ .view = m.view };
    writes = control_stack_writes(&control);
    api = (struct api){ .control = &control, .view = m.view };
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(sw_steal(refusals));
    json_decref(sw_steal(objects));
    control_fini(&control);
    model_fini(&m);
    return 0;
}

static void pass(int seconds)
{
    model_run(&m);
    for (int i = 0; i < seconds; i++) {
        test_clock_pass(1000);
        model_advance(&m, MODEL_S(1));
        model_run(&m);
    }
}

static const Swarm__V1__Stack *stack(void)
{
    return stack_find(m.view, "s");
}

static const struct view_service *service(const char *name)
{
    return view_as_service(view_by_name(m.view, VIEW_SERVICE, name));
}

/* Return: the key of the task of @name that runs; 0 if none does. */
static uint64_t task_of(const char *name)
{
    sw_list_each(l, &service(name)->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (task_is_live(t) && status_state(t) == TASK_STATE(RUNNING))
            return t->meta->key;
    }
    return 0;
}

static const char *image_of(const char *name)
{
    return service(name)->s->spec->task->container->image;
}

static void complete(const char *name)
{
    model_report(&m, task_of(name), TASK_STATE(COMPLETE));
    pass(10);
}

#define WRITES(x) SWARM__V1__TASK_STATUS__WRITES__##x

/* As the node of the running task of @name would. */
static void report(const char *name, Swarm__V1__TaskState state,
                   Swarm__V1__TaskStatus__Writes found)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__TaskStatus *status = txn_edit_task(x, view_task(m.view, task_of(name)))->status;

    status->state = state;
    status->writes = found;
    status->applied_ns = (uint64_t)m.now_ns;
    model_commit(&m, x);
}

static struct stack_step begin_step(void)
{
    return (struct stack_step){ &writes,         m.view,   "s", pb_clone(stack()),
                                model_begin(&m), m.now_ns, 64 };
}

static void end_step(struct stack_step *x)
{
    resource_put(x->txn, m.view, RESOURCE_STACK, "s", x->stack);
    pb_free(x->stack);
    model_commit(&m, x->txn);
}

static void apply(void)
{
    while (stack()->attempt->phase == STACK_PHASE(APPLYING)) {
        struct stack_step x = begin_step();
        struct sw_err err;
        const char *name;

        assert_int_equal(stack_apply(&x, &name, &err), 0);
        end_step(&x);
        if (stack()->attempt->n_written > x.batch) /* the loops run between the batches */
            model_run(&m);
    }
    pass(applies_for_s);
}

/* What the loop does once the services work. */
static void works(void)
{
    struct stack_step x = begin_step();

    stack_decide(&x, &(struct stack_findings){ .finding = STACK_READY }, false);
    x.stack->attempt->phase = STACK_PHASE(DONE);
    (void)stack_remove_others(&x);
    end_step(&x);
    x = begin_step();
    assert_false(stack_collect(&x));
    end_step(&x);
}

/* Return: why it is not withdrawn. */
static Swarm__V1__StackFailure__Hold fails(const char *name)
{
    struct stack_step x = begin_step();

    stack_decide(
        &x, &(struct stack_findings){ .finding = STACK_FAILED, .service = name, .text = "exit 1" },
        true);
    end_step(&x);
    apply();
    return stack()->attempt->failure->hold;
}

/* Return: false if it is refused. */
static bool try_to_submit(Swarm__V1__StackAttempt__Kind kind, json_t *body)
{
    struct stack_request r = {
        .a = &api, .name = "s", .author = "", .kind = kind, .is_dry_run = true, .body = body
    };
    struct sw_err err;
    int rc;

    json_object_set_new(body, "Base",
                        json_integer(stack() != NULL ? (json_int_t)stack()->serial : 0));
    stack_request_init(&r);
    assert_int_equal(stack_read(&r, &err), 0);
    stack_check_objects(&r);
    for (size_t i = 0; i < json_array_size(json_object_get(body, "Services")); i++) {
        SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
        Swarm__V1__StackService *item;

        stack_read_service(&r, i, &item, &warnings);
        assert_non_null(item);
        stack_draft_add_service(&r.draft.services, item);
        stack_check_service(&r, item, &warnings);
    }
    for (size_t i = 0; kind == STACK_KIND(ROLLBACK) && i < r.draft.services.n + r.draft.kept.n; i++)
        stack_check_service(&r, stack_draft_service_at(&r.draft, i)->service, NULL);
    stack_check_together(&r);
    if (waits_for_migrations)
        stack_check_migrations(&r);
    json_decref(refusals);
    json_decref(objects);
    refusals = json_incref(r.refusals);
    objects = json_incref(r.objects);
    if (json_array_size(refusals) > 0) {
        stack_request_fini(&r);
        return false;
    }
    do {
        struct txn *x = model_begin(&m);

        rc = stack_commit(&r, x, &err);
        model_commit(&m, x);
    } while (rc == STACK_COMMIT_ITEMS);
    assert_int_equal(rc, 0);
    stack_request_fini(&r);
    apply();
    return true;
}

static void submit(Swarm__V1__StackAttempt__Kind kind, json_t *body)
{
    if (!try_to_submit(kind, body))
        fail_msg("%s", json_dumps(refusals, 0));
}

/* @more: further members of the entry in JSON, or NULL. */
static json_t *entry(const char *name, const char *image, const char *more)
{
    json_t *e = json_pack("{s:{s:s,s:{s:s},s:{s:{s:s}}}}", "Spec", "Name", name, "Labels",
                          "com.docker.stack.namespace", "s", "TaskTemplate", "ContainerSpec",
                          "Image", image);
    json_auto_t *members = json_loads(more != NULL ? more : "{}", 0, NULL);

    assert_int_equal(json_object_update_recursive(e, members), 0);
    return e;
}

/* The service "kept" belongs to a profile that is not selected. @second may be NULL. */
static void deploy(json_t *first, json_t *second)
{
    submit(STACK_KIND(DEPLOY), json_pack("{s:b,s:b,s:[s],s:[o,o*]}", "Project", true, "Prune", true,
                                         "Keep", "kept", "Services", first, second));
}

static void roll_back(void)
{
    submit(STACK_KIND(ROLLBACK), json_object());
}

static void set_image_by_hand(const char *name, const char *image)
{
    Swarm__V1__Service *s = model_edit(&m, service(name)->o->key);

    build_image(s, image);
    model_update(&m, s);
}

static size_t count_items(void)
{
    size_t n = 0;

    resource_each(r, m.view, RESOURCE_STACK_ITEM) n++;
    return n;
}

static void existing_stack_gets_its_first_revision_without_a_restart(void **state)
{
    struct txn *x;
    uint64_t task;

    (void)state;
    deploy(entry("web", "web:1", NULL), entry("kept", "job:1", JOB));
    task = task_of("web");
    x = model_begin(&m);
    resource_each(r, m.view, RESOURCE_STACK) resource_delete(x, r);
    resource_each(r, m.view, RESOURCE_STACK_MEMBER) resource_delete(x, r);
    model_commit(&m, x);
    for (int i = 0; i < 3; i++) {
        deploy(entry("web", "web:1", NULL), NULL);
        works();
    }
    assert_int_equal(task_of("web"), task);
    assert_int_equal(stack()->n_revisions, 2);
    assert_int_equal(stack()->revisions[0]->origin, STACK_ORIGIN(FOUND));
    assert_int_equal(stack()->revisions[0]->result, STACK_RESULT(WORKED));
}

static void last_good_revision_survives_bad_deploys_and_the_state_stops_growing(void **state)
{
    size_t n_items = 0;
    char image[16];

    (void)state;
    deploy(entry("web", "web:good", NULL), NULL);
    works();
    for (int i = 0; i < 30; i++) {
        (void)snprintf(image, sizeof(image), "web:%d", i);
        deploy(entry("web", image, NULL), NULL);
        assert_int_equal(fails("web"), STACK_HOLD(NONE));
        works();
        assert_string_equal(image_of("web"), "web:good");
        n_items = i == STACK_REVISIONS_MAX ? count_items() : n_items;
    }
    assert_int_equal(stack()->n_revisions, STACK_REVISIONS_MAX + 1);
    assert_int_equal(count_items(), n_items);
}

static void new_image_on_a_written_volume_stays_while_the_rest_is_withdrawn(void **state)
{
    (void)state;
    deploy(entry("db", "db:16", WITH_DATA), entry("web", "web:1", NULL));
    works();
    deploy(entry("db", "db:16", WITH_DATA), entry("web", "web:2", NULL));
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
    works();
    deploy(entry("db", "db:17", WITH_DATA), entry("web", "web:2", NULL));
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
    assert_string_equal(image_of("db"), "db:17");
    assert_string_equal(image_of("web"), "web:1");
    assert_string_equal(stack()->attempt->held[0]->image, "db:17");
    works();
    assert_int_equal(stack_revision(stack(), 3)->result, STACK_RESULT(WITHDRAWN));
    assert_int_equal(stack_revision(stack(), 4)->origin, STACK_ORIGIN(WITHDRAWAL));
    assert_int_equal(stack_revision(stack(), 4)->restores, 1);
    assert_int_equal(stack()->good, 4);
    deploy(entry("db", "db:18", WITH_DATA), entry("web", "web:1", NULL));
    assert_int_equal(fails("db"), STACK_HOLD(DATA)); /* nothing else would return */
    assert_string_equal(stack()->attempt->failure->held_by, "db");
    assert_string_equal(image_of("db"), "db:18");
}

static void new_image_on_a_volume_that_the_stack_replicates_is_not_withdrawn(void **state)
{
    struct txn *x;

    (void)state;
    deploy(entry("db", "db:16", WITH_DATA), entry("web", "web:1", NULL));
    works();
    deploy(entry("db", "db:17", WITH_DATA), entry("web", "web:2", NULL));
    x = model_begin(&m);
    txn_edit_service(x, service("db"))->spec->task->container->mounts[0]->replicated = true;
    model_commit(&m, x);
    (void)fails("web");
    assert_string_equal(image_of("db"), "db:17");
}

static void deploy_that_a_restore_has_brought_back_is_not_withdrawn(void **state)
{
    struct txn *x;
    Swarm__V1__Cluster *cluster;

    (void)state;
    deploy(entry("web", "web:1", NULL), NULL);
    works();
    deploy(entry("web", "web:2", NULL), NULL);
    x = model_begin(&m);
    cluster = txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));
    cluster->restored_ns = stack()->attempt->began_ns + 1;
    model_commit(&m, x);
    assert_int_equal(fails("web"), STACK_HOLD(RESTORED));
    pass(1);
    deploy(entry("web", "web:3", NULL), NULL);
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
}

static void change_by_hand_that_has_not_worked_yet_is_neither_good_nor_undone(void **state)
{
    (void)state;
    deploy(entry("db", "db:16", NULL), entry("web", "web:1", NULL));
    works();
    set_image_by_hand("db", "db:17"); /* its task still has the old image */
    deploy(entry("db", "db:17", NULL), entry("web", "web:2", NULL));
    assert_int_equal(stack()->good, 1);
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
    assert_string_equal(image_of("web"), "web:1");
    assert_string_equal(image_of("db"), "db:17");
}

static void withdrawal_returns_to_a_change_by_hand_that_worked(void **state)
{
    (void)state;
    deploy(entry("web", "web:1", NULL), NULL);
    works();
    set_image_by_hand("web", "web:fix");
    pass(10);
    deploy(entry("web", "web:2", NULL), NULL);
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
    assert_string_equal(image_of("web"), "web:fix");
}

static void repeated_deploy_runs_a_step_again_but_does_not_end_a_running_one(void **state)
{
    static const char *const kinds[] = { STEP, JOB_STEP };

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        uint64_t task;

        teardown(state);
        setup(state);
        deploy(entry("migrate", "web:1", kinds[i]), NULL);
        task = task_of("migrate");
        deploy(entry("migrate", "web:1", kinds[i]), NULL);
        assert_int_equal(task_of("migrate"), task);
        /* Its dependents may be waiting for that confirmation. */
        assert_int_equal(service("migrate")->s->repeated_version,
                         service("migrate")->s->spec_version);
        complete("migrate");
        works();
        deploy(entry("migrate", "web:1", kinds[i]), NULL);
        assert_true(task_of("migrate") > task);
    }
}

static void rollback_runs_no_step_and_names_the_completed_one(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        deploy(entry("migrate", i == 0 ? "web:1" : "web:2", STEP),
               entry("web", i == 0 ? "web:1" : "web:2", WAITS));
        complete("migrate");
        works();
    }
    roll_back();
    assert_int_equal(task_of("migrate"), 0);
    assert_string_equal(view_task_spec(view_task(m.view, task_of("web")), NULL)->container->image,
                        "web:1");
    assert_int_equal(stack()->attempt->n_completed_steps, 1);
}

static void running_step_outlives_a_rollback_and_the_next_deploy(void **state)
{
    uint64_t task;

    (void)state;
    deploy(entry("migrate", "web:1", STEP), NULL);
    complete("migrate");
    works();
    deploy(entry("migrate", "web:2", STEP), NULL);
    task = task_of("migrate");
    roll_back();
    deploy(entry("migrate", "web:2", STEP), NULL);
    assert_int_equal(task_of("migrate"), task);
}

static void step_that_the_restored_revision_lacks_is_removed_only_when_it_has_ended(void **state)
{
    (void)state;
    deploy(entry("web", "web:1", NULL), NULL);
    works();
    deploy(entry("migrate", "web:2", STEP), entry("web", "web:2", WAITS));
    roll_back();
    works();
    complete("migrate");
    works();
    assert_null(service("migrate"));
}

static void step_that_the_restored_revision_lacks_is_not_retried(void **state)
{
    (void)state;
    deploy(entry("web", "web:1", NULL), NULL);
    works();
    deploy(entry("migrate", "web:2", STEP), entry("web", "web:2", WAITS));
    roll_back();
    assert_int_not_equal(task_of("migrate"), 0);
    assert_int_equal(service("migrate")->s->skipped_version, service("migrate")->s->spec_version);
}

static void rollback_leaves_an_unchanged_job_and_the_credentials_alone(void **state)
{
    (void)state;
    deploy(entry("batch", "job:1", JOB), entry("web", "web:1", NULL));
    works();
    deploy(entry("batch", "job:1", JOB), entry("web", "web:2", "{\"RegistryAuth\":\"token\"}"));
    works();
    roll_back();
    complete("batch");
    assert_int_not_equal(task_of("batch"), 0);
    assert_string_equal(image_of("web"), "web:1");
    assert_string_equal(service("web")->s->spec->registry_auth, "token");
}

static void withdrawal_does_not_bring_back_a_kept_service_that_was_removed(void **state)
{
    (void)state;
    deploy(entry("web", "web:1", NULL), entry("kept", "tool:1", NULL));
    works();
    deploy(entry("web", "web:1", NULL), NULL);
    works();
    model_delete(&m, service("kept")->o->key);
    deploy(entry("web", "web:2", NULL), NULL);
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
    assert_null(service("kept"));
}

static void service_that_waits_for_its_former_name_never_runs_beside_it(void **state)
{
    (void)state;
    deploy(entry("old", "db:1", WITH_DATA), NULL);
    works();
    submit(STACK_KIND(DEPLOY), json_pack("{s:[o]}", "Services", entry("new", "db:1", WITH_DATA)));
    assert_int_equal(task_of("new"), 0);
    deploy(entry("new", "db:1", WITH_DATA), NULL);
    assert_null(service("old"));
    assert_int_not_equal(task_of("new"), 0);
}

static void deploy_without_prune(json_t *first, json_t *second)
{
    submit(STACK_KIND(DEPLOY), json_pack("{s:[o,o*]}", "Services", first, second));
}

static void file_with_both_services_ends_the_wait_after_a_repeated_deploy(void **)
{
    deploy_without_prune(entry("old", "db:1", WITH_DATA), nullptr);
    works();
    for (int i = 0; i < 3; i++)
        deploy_without_prune(entry("new", "db:1", WITH_DATA), nullptr);
    assert_int_equal(task_of("new"), 0);
    deploy_without_prune(entry("new", "db:1", WITH_DATA), entry("old", "db:1", WITH_DATA));
    assert_int_not_equal(task_of("new"), 0);
}

static void rollback_does_not_start_the_service_for_which_another_only_waited(void **)
{
    deploy(entry("old", "db:1", WITH_DATA), nullptr);
    works();
    deploy_without_prune(entry("new", "db:1", WITH_DATA), nullptr);
    deploy(entry("new", "db:1", WITH_DATA), nullptr);
    works();
    assert_false(try_to_submit(STACK_KIND(ROLLBACK), json_pack("{s:i}", "To", 2)));
    assert_null(service("old"));
}

static void store_claims(void)
{
    struct txn *x = model_begin(&m);

    claims_update(m.view, "s", m.now_ns, x);
    model_commit(&m, x);
}

static void running_service_of_another_profile_holds_only_data_that_it_does_not_share(void **)
{
    deploy(entry("worker", "app:1", WITH_DATA), entry("kept", "tool:1", WITH_DATA));
    works();
    store_claims();
    deploy(entry("jobs", "app:1", WITH_DATA), nullptr);
    assert_int_not_equal(task_of("jobs"), 0);
    store_claims();
    model_report(&m, task_of("jobs"), TASK_STATE(FAILED));
    assert_int_equal(fails("jobs"), STACK_HOLD(NONE));
    assert_int_not_equal(task_of("worker"), 0);
    works();
    store_claims();
    deploy(entry("worker", "app:1", WITH_DATA), entry("second", "tool:1", WITH_DATA));
    assert_int_not_equal(task_of("second"), 0);
    deploy(entry("web", "web:1", nullptr), nullptr);
    works();
    store_claims();
    deploy(entry("web", "web:1", nullptr), entry("third", "tool:2", WITH_DATA));
    assert_int_equal(task_of("third"), 0);
}

static void static_address_is_kept_for_a_service_that_a_later_batch_creates(void **state)
{
    json_t *body = json_pack("{s:[{s:s,s:s,s:{s:s},s:{s:[{s:s}]}}],s:[]}", "Networks", "Name",
                             "net", "Driver", "overlay", "Labels", "com.docker.stack.namespace",
                             "s", "IPAM", "Config", "Subnet", "172.30.0.0/24", "Services");

    (void)state;
    for (int i = 0; i <= 70; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("web%d", i);
        json_t *e = entry(name, "web:1",
                          "{\"Spec\":{\"TaskTemplate\":{\"Networks\":[{\"Target\":\"net\"}]}}}");

        if (i == 70)
            json_object_set_new(json_object_get(json_object_get(e, "Spec"), "Labels"), "swarm.vip",
                                json_string("172.30.0.2"));
        json_array_append_new(json_object_get(body, "Services"), e);
    }
    submit(STACK_KIND(DEPLOY), body);
    assert_int_equal(service("web70")->s->endpoint->vips[0]->addr, 0xac1e0002);
}

static void rollback_to_another_registry_has_its_credentials(void **state)
{
    (void)state;
    deploy(entry("web", "a.test/web:1", "{\"RegistryAuth\":\"a\"}"), NULL);
    works();
    deploy(entry("web", "b.test/web:1", "{\"RegistryAuth\":\"b\"}"), NULL);
    works();
    roll_back();
    assert_string_equal(service("web")->s->spec->registry_auth, "a");
}

/* ---- images and data ------------------------------------------------------------------------- */

#define HEX(c)    c c c c c c c c
#define DIGEST(c) "sha256:" HEX(HEX(c))

struct release {
    const char *image;
    const char *build; /* the label swarm.build without "Digest", or NULL */
    bool is_own;
};

static json_t *database(const char *name, struct release r)
{
    json_t *e = entry(name, r.image, WITH_DATA);
    json_t *labels = json_object_get(json_object_get(e, "Spec"), "Labels");

    if (r.build != nullptr)
        json_object_set_new(
            labels, "swarm.build",
            json_sprintf("{\"Digest\":\"%s\",%s}", strchr(r.image, '@') + 1, r.build));
    if (r.is_own)
        json_object_set_new(labels, "swarm.own-image", json_string("true"));
    return e;
}

static void release_with(const char *db, const char *web)
{
    deploy(entry("db", db, WITH_DATA), entry("web", web, NULL));
    works();
}

static void roll_back_to(int revision, const char *downgraded)
{
    submit(STACK_KIND(ROLLBACK),
           json_pack("{s:i,s:[s*]}", "To", revision, "Downgrade", downgraded));
    works();
}

static void only_a_newer_image_from_outside_keeps_its_service(void **state)
{
#define BASE(c)    "\"Base\":\"" DIGEST(c) "\""
#define SOURCES(c) "\"Sources\":{\"pg:1\":\"" DIGEST(c) "\"}"
    static const char a[] = "db@" DIGEST("a"), b[] = "db@" DIGEST("b");
    static const struct {
        struct release old, now;
        bool stays;
    } rows[] = {
        { { .image = "db:16" }, { .image = "db:17" }, true },
        { { .image = "db:16@" DIGEST("a") }, { .image = "db:16@" DIGEST("b") }, true },
        { { .image = "db:16@" DIGEST("a") }, { .image = "db:16.1@" DIGEST("a") }, false },
        { { .image = "ci:1" }, { .image = "ci:2", .is_own = true }, false },
        { { .image = "ci:1", .is_own = true }, { .image = "db:17" }, true },
        { { a, .build = BASE("1") }, { b, .build = BASE("1") }, false },
        { { a, .build = BASE("1") }, { b, .build = BASE("2") }, true },
        { { a, .build = BASE("1") "," SOURCES("3") },
          { b, .build = BASE("1") "," SOURCES("4") },
          false },
        { { .image = a }, { b, .build = BASE("a") }, false },
        { { .image = a }, { b, .build = BASE("2") }, true },
        /* Builds of 2.0. */
        { { a, .build = SOURCES("1") }, { b, .build = SOURCES("1") }, false },
        { { a, .build = SOURCES("1") }, { b, .build = SOURCES("2") }, true },
        { { a, .build = SOURCES("1") }, { b, .build = BASE("1") }, false },
        { { a, .build = SOURCES("1") }, { b, .build = BASE("2") }, true },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        uint64_t task;

        teardown(state);
        setup(state);
        deploy(database("db", rows[i].old), entry("web", "web:1", NULL));
        works();
        deploy(database("db", rows[i].now), entry("web", "web:2", NULL));
        works();
        task = task_of("db");
        roll_back();
        if (strcmp(image_of("db"), rows[i].stays ? rows[i].now.image : rows[i].old.image) != 0)
            fail_msg("row %zu: the service has %s", i, image_of("db"));
        assert_int_equal(task_of("db") == task, rows[i].stays);
        assert_int_equal(json_object_get(json_array_get(objects, 0), "HeldImage") != nullptr,
                         rows[i].stays);
        assert_string_equal(image_of("web"), "web:1");
    }
}

static void kept_service_stays_through_further_rollbacks_until_it_is_named(void **)
{
    release_with("db:16", "web:1");
    release_with("db:16", "web:2");
    release_with("db:17", "web:3");
    roll_back();
    works();
    roll_back();
    works();
    assert_string_equal(image_of("web"), "web:1");
    assert_string_equal(image_of("db"), "db:17");
    roll_back_to(1, "db");
    assert_string_equal(image_of("db"), "db:16");
    roll_back_to(3, nullptr); /* to the newer image */
    assert_string_equal(image_of("db"), "db:17");
    roll_back_to(6, nullptr); /* the rollback that had the older one */
    assert_string_equal(image_of("db"), "db:17");
}

static void oldest_revision_remains_for_the_command_that_is_printed(void **)
{
    release_with("db:16", "web:0");
    for (int i = 1; i < STACK_REVISIONS_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *image = sw_asprintf("web:%d", i);

        release_with("db:17", image);
    }
    roll_back_to(1, nullptr);
    roll_back_to(1, "db");
    assert_string_equal(image_of("db"), "db:16");
}

static void image_that_has_never_run_is_taken_back(void **)
{
    release_with("db:16", "web:1");
    deploy(entry("db", "db:17", WITH_DATA), entry("web", "web:2", NULL));
    sw_list_each_safe(l, &service("db")->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->o->key == task_of("db")) {
            model_delete(&m, t->o->key);
            break;
        }
    }
    roll_back();
    assert_string_equal(image_of("db"), "db:16");
}

static void removed_or_renamed_service_does_not_return_with_an_older_image(void **state)
{
    for (int is_renamed = 0; is_renamed < 2; is_renamed++) {
        teardown(state);
        setup(state);
        release_with("db:16", "web:1");
        if (is_renamed) {
            deploy(entry("pg", "db:17", WITH_DATA), entry("web", "web:1", NULL));
        } else {
            release_with("db:17", "web:1");
            deploy(entry("web", "web:1", NULL), NULL);
        }
        works();
        assert_false(try_to_submit(STACK_KIND(ROLLBACK), json_pack("{s:i}", "To", 1)));
        assert_non_null(json_object_get(json_array_get(refusals, 0), "IsDowngrade"));
        assert_null(service("db"));
    }
}

static void kept_service_keeps_what_it_depends_on(void **)
{
    json_t *db = entry("db", "db:17", WITH_DATA);

    release_with("db:16", "web:1");
    json_object_set_new(json_object_get(json_object_get(db, "Spec"), "Labels"), "swarm.depends-on",
                        json_string("keys:started"));
    deploy(entry("keys", "keys:1", NULL), db);
    works();
    roll_back();
    works();
    assert_non_null(service("keys"));
    assert_non_null(service("web"));
}

static void withdrawal_does_not_pass_a_revision_that_stayed_with_a_newer_image(void **)
{
    release_with("db:16", "web:1");
    deploy(entry("db", "db:17", WITH_DATA), entry("web", "web:1", NULL));
    assert_int_equal(fails("db"), STACK_HOLD(DATA));
    deploy(entry("db", "db:18", WITH_DATA), entry("web", "web:3", NULL));
    report("db", TASK_STATE(FAILED), WRITES(NOTHING));
    assert_int_equal(fails("db"), STACK_HOLD(NONE));
    assert_string_equal(image_of("db"), "db:18");
    assert_string_equal(image_of("web"), "web:1");
}

static void withdrawal_does_not_pass_a_rename_that_stayed_with_a_newer_image(void **)
{
    release_with("db:16", "web:1");
    deploy(entry("pg", "db:17", WITH_DATA), entry("web", "web:2", nullptr));
    assert_int_equal(fails("web"), STACK_HOLD(DATA));
    deploy(entry("pg", "db:18", WITH_DATA), entry("web", "web:3", nullptr));
    model_report(&m, task_of("pg"), TASK_STATE(FAILED));
    (void)fails("pg");
    assert_string_equal(image_of("pg"), "db:18");
    assert_null(service("db"));
}

static void withdrawal_leaves_only_the_data_of_the_failed_request(void **state)
{
    static const char with_more[] =
        "{\"Spec\":{\"TaskTemplate\":{\"ContainerSpec\":{\"Mounts\":["
        "{\"Type\":\"volume\",\"Source\":\"data\",\"Target\":\"/d\"},"
        "{\"Type\":\"volume\",\"Source\":\"more\",\"Target\":\"/more\"}]}}}}";
    static const char pauses[] = "{\"Spec\":{\"UpdateConfig\":{\"FailureAction\":\"pause\"}}}";
    enum { NONE_HAS_STAYED, ONE_HAS_STAYED, ONE_HAS_STAYED_WITH_THE_MOUNT, CASES };

    for (int before = 0; before < CASES; before++) {
        const bool is_refused = before == ONE_HAS_STAYED_WITH_THE_MOUNT;

        teardown(state);
        setup(state);
        release_with("db:16", "web:1");
        if (before != NONE_HAS_STAYED) {
            deploy(entry("db", "db:16", is_refused ? with_more : WITH_DATA),
                   entry("web", "web:2", pauses));
            assert_int_equal(fails("web"), STACK_HOLD(STATED));
        }
        deploy(entry("db", "db:16", with_more), entry("web", "web:3", NULL));
        assert_int_equal(fails("web"), is_refused ? STACK_HOLD(REFUSED) : STACK_HOLD(NONE));
        assert_int_equal(service("db")->s->spec->task->container->n_mounts, is_refused ? 2 : 1);
        assert_int_equal(stack()->attempt->n_left_data, !is_refused);
        if (is_refused)
            assert_false(try_to_submit(STACK_KIND(ROLLBACK), json_object()));
        else
            assert_string_equal(stack()->attempt->left_data[0], "more");
    }
}

static void task_that_has_ended_keeps_its_service_only_if_it_may_have_written(void **state)
{
    static const Swarm__V1__TaskStatus__Writes all[] = { WRITES(NOTHING), WRITES(SOME),
                                                         WRITES(UNKNOWN) };

    for (size_t i = 0; i < SW_ARRAY_LEN(all); i++) {
        teardown(state);
        setup(state);
        release_with("db:16", "web:1");
        deploy(entry("db", "db:17", WITH_DATA), entry("web", "web:2", nullptr));
        report("db", TASK_STATE(FAILED), all[i]);
        assert_int_equal(fails("db"), STACK_HOLD(NONE));
        assert_string_equal(image_of("db"), all[i] == WRITES(NOTHING) ? "db:16" : "db:17");
        assert_string_equal(image_of("web"), "web:1");
        assert_int_equal(stack()->attempt->n_writers, 0);
    }
}

static void own_image_returns_once_its_task_has_stopped_writing(void **)
{
    const struct stack_findings failure = { .finding = STACK_FAILED,
                                            .service = "web",
                                            .text = "exit 1" };
    struct stack_step x;

    deploy(database("worker", (struct release){ .image = "app:1", .is_own = true }),
           entry("web", "app:1", nullptr));
    works();
    deploy(database("worker", (struct release){ .image = "app:2", .is_own = true }),
           entry("web", "app:2", nullptr));
    for (int is_writing = 1; is_writing >= 0; is_writing--) {
        report("worker", TASK_STATE(STARTING), is_writing ? WRITES(ONGOING) : WRITES(SOME));
        x = begin_step();
        stack_decide(&x, &failure, false);
        end_step(&x);
        assert_int_equal(stack()->attempt->is_withdrawn, !is_writing);
        model_report(&m, model_in_slot(&m, service("worker")->o->key, 1), TASK_STATE(RUNNING));
    }
    apply();
    assert_string_equal(image_of("worker"), "app:1");
    assert_int_equal(stack()->target, 1);
    assert_int_equal(stack()->attempt->n_writers, 1);
    assert_string_equal(stack()->attempt->writers[0], "worker");
}

static void withdrawal_returns_to_what_was_serving_in_a_revision_that_has_failed(void **)
{
    deploy(entry("export", "export:1", nullptr), entry("web", "web:1", nullptr));
    assert_int_equal(fails("export"), STACK_HOLD(NOTHING_WORKED));
    for (int i = 0; i < STACK_REVISIONS_MAX + 2; i++) {
        deploy(entry("export", "export:1", nullptr), entry("web", "web:2", nullptr));
        assert_false(stack_has_changed(stack(), stack_member(m.view, service("export")->s)));
        assert_int_equal(fails("web"), STACK_HOLD(NONE));
        works();
        assert_string_equal(image_of("web"), "web:1");
    }
    assert_int_equal(stack_revision(stack(), 1)->result, STACK_RESULT(FAILED));
}

static void withdrawal_leaves_a_service_that_was_scaled_meanwhile(void **)
{
    static const char one[] = "{\"Spec\":{\"Mode\":{\"Replicated\":{\"Replicas\":1}}}}";

    deploy(entry("worker", "worker:1", one), entry("web", "web:1", nullptr));
    works();
    deploy(entry("worker", "worker:1", one), entry("web", "web:2", nullptr));
    model_scale(&m, service("worker")->o->key, 3);
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
    assert_string_equal(image_of("web"), "web:1");
    assert_int_equal(mode_replicas(service("worker")->s->spec), 3);
}

static void failed_deploys_do_not_make_a_rollback_forget_the_previous_good_revision(void **)
{
    for (int good = 1; good <= 2; good++) {
        deploy(entry("web", good == 1 ? "web:1" : "web:2", nullptr), nullptr);
        works();
        for (int i = 0; i < STACK_REVISIONS_MAX; i++) {
            deploy(entry("web", "web:broken", nullptr), nullptr);
            assert_int_equal(fails("web"), STACK_HOLD(NONE));
            works();
        }
    }
    roll_back();
    assert_string_equal(image_of("web"), "web:1");
}

/* ---- tasks that end early or late ------------------------------------------------------------ */

#define OF_PROJECT(more) "{\"Spec\":{\"Labels\":{\"swarm.compose\":\"true\"}" more "}}"
#define UPDATE(x)        SWARM__V1__UPDATE_STATUS__STATE__##x

static size_t count_running(const char *name, const char *image)
{
    size_t n = 0;

    service_each_task(t, service(name)) n +=
        task_is_live(t->t) && status_state(t->t) == TASK_STATE(RUNNING) &&
        strcmp(view_task_spec(t, nullptr)->container->image, image) == 0;
    return n;
}

/* It leaves the tasks at the moment in which the first new one runs. */
static void begin_update(const char *more)
{
    deploy(entry("web", "web:1", more), nullptr);
    works();
    applies_for_s = 0;
    deploy(entry("web", "web:2", more), nullptr);
    assert_int_equal(count_running("web", "web:2"), 1);
}

static void early_exit_pauses_the_update_of_a_project_only_if_its_file_says_so(void **state)
{
#define THREE(action)                                                                              \
    ",\"Mode\":{\"Replicated\":{\"Replicas\":3}},\"UpdateConfig\":{\"Parallelism\":1,\"Delay\":"   \
    "2000000000" action "}"
    for (int is_stated = 0; is_stated < 2; is_stated++) {
        uint64_t first = 0;

        teardown(state);
        setup(state);
        begin_update(is_stated ? OF_PROJECT(THREE(",\"FailureAction\":\"pause\""))
                               : OF_PROJECT(THREE("")));
        service_each_task(t, service("web")) first = t->o->key;
        model_report(&m, first, TASK_STATE(FAILED));
        pass(9); /* its restart has run for less than five seconds */
        assert_int_equal(count_running("web", "web:1"), 2);
        assert_int_equal(service("web")->s->update_status->state,
                         is_stated ? UPDATE(PAUSED) : UPDATE(UPDATING));
        pass(20);
        assert_int_equal(count_running("web", "web:2"), is_stated ? 1 : 3);
        assert_int_equal(service("web")->s->update_status->state,
                         is_stated ? UPDATE(PAUSED) : UPDATE(COMPLETED));
    }
}

static void quick_one_shot_completes_its_update_unless_it_has_a_port(void **state)
{
#define ON_FAILURE ",\"TaskTemplate\":{\"RestartPolicy\":{\"Condition\":\"on-failure\"}}"
    for (int has_port = 0; has_port < 2; has_port++) {
        teardown(state);
        setup(state);
        begin_update(
            has_port ? OF_PROJECT(ON_FAILURE ",\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":80}]}")
                     : OF_PROJECT(ON_FAILURE));
        complete("web");
        assert_int_equal(service("web")->s->update_status->state,
                         has_port ? UPDATE(PAUSED) : UPDATE(COMPLETED));
    }
}

static void task_in_its_grace_period_uses_granted_time(void **)
{
    struct stack_step x;
    struct txn *edit;

    deploy(entry("worker", "app:1",
                 "{\"Spec\":{\"TaskTemplate\":{\"ContainerSpec\":{\"StopGracePeriod\":"
                 "1800000000000}}}}"),
           nullptr);
    x = (struct stack_step){ .view = m.view, .name = "s", .now_ns = m.now_ns };
    assert_false(stack_uses_granted_time(&x));
    edit = model_begin(&m);
    txn_edit_task(edit, view_task(m.view, task_of("worker")))->desired = TASK_STATE(SHUTDOWN);
    model_commit(&m, edit);
    x.now_ns += MODEL_S(1790);
    assert_true(stack_uses_granted_time(&x));
    x.now_ns += MODEL_S(60);
    assert_false(stack_uses_granted_time(&x));
}

static bool try_to_deploy(json_t *first, json_t *second)
{
    return try_to_submit(STACK_KIND(DEPLOY), json_pack("{s:b,s:b,s:[o,o*]}", "Project", true,
                                                       "Prune", true, "Services", first, second));
}

static void deploy_waits_for_a_running_step_unless_it_repeats_the_revision(void **state)
{
    static const char *const kinds[] = { STEP, JOB_STEP };

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        teardown(state);
        setup(state);
        waits_for_migrations = true;
        deploy(entry("migrate", "web:1", kinds[i]), entry("db", "db:1", nullptr));
        assert_true(
            try_to_deploy(entry("migrate", "web:1", kinds[i]), entry("db", "db:1", nullptr)));
        assert_false(
            try_to_deploy(entry("migrate", "web:1", kinds[i]), entry("db", "db:2", nullptr)));
        assert_false(try_to_deploy(entry("db", "db:1", nullptr), nullptr));
        assert_non_null(json_object_get(json_array_get(refusals, 0), "IsRunning"));
        complete("migrate");
        assert_true(try_to_deploy(entry("migrate", "web:2", kinds[i]), nullptr));
    }
}

static void deploy_waits_for_another_service_only_if_that_had_run_to_completion(void **)
{
    static const char once[] = OF_PROJECT(ON_FAILURE);

    waits_for_migrations = true;
    deploy(entry("migrate", "web:1", once), entry("web", "web:1", nullptr));
    deploy(entry("migrate", "web:2", once),
           entry("web", "web:1", nullptr)); /* it may be a worker */
    complete("migrate");
    deploy(entry("migrate", "web:3", once), entry("web", "web:1", nullptr));
    assert_true(try_to_deploy(entry("migrate", "web:3", once), entry("web", "web:2", nullptr)));
    assert_false(try_to_deploy(entry("migrate", "web:4", once), entry("web", "web:2", nullptr)));
    complete("migrate");
    assert_true(try_to_deploy(entry("migrate", "web:4", once), entry("web", "web:2", nullptr)));
}

/* Return: true if the revision is withdrawn, before its time is over. */
static bool is_withdrawn_for(const char *name)
{
    struct stack_step x = begin_step();

    stack_decide(
        &x, &(struct stack_findings){ .finding = STACK_FAILED, .service = name, .text = "exit 1" },
        false);
    end_step(&x);
    return stack()->attempt->is_withdrawn;
}

#define USES_DB "\"Labels\":{\"swarm.compose\":\"true\",\"swarm.depends-on\":\"db:started\"}"

static void deploy_three(const char *db, const char *migrate, const char *web)
{
    submit(STACK_KIND(DEPLOY),
           json_pack("{s:b,s:[o,o,o]}", "Project", true, "Services", entry("db", db, nullptr),
                     entry("migrate", migrate, "{\"Spec\":{" USES_DB ON_FAILURE "}}"),
                     entry("web", web, nullptr)));
}

static void withdrawal_waits_for_a_migration_that_is_no_step_if_it_affects_that(void **state)
{
    enum { NEITHER, ITSELF, ITS_DATABASE, CASES };

    for (int changed = 0; changed < CASES; changed++) {
        teardown(state);
        setup(state);
        deploy_three("db:1", "web:1", "web:1");
        complete("migrate");
        works();
        if (changed != ITSELF) { /* the revision has worked while the task still runs */
            deploy_three("db:1", "web:2", "web:1");
            works();
        }
        deploy_three(changed == ITS_DATABASE ? "db:2" : "db:1", "web:2", "web:2");
        assert_int_not_equal(task_of("migrate"), 0);
        assert_int_equal(is_withdrawn_for("web"), changed == NEITHER);
        if (changed != NEITHER) {
            complete("migrate");
            assert_true(is_withdrawn_for("web"));
        }
    }
}

static void rollback_does_not_restart_the_database_under_a_step(void **state)
{
    static const char step[] = "{\"IsStep\":true,\"Spec\":{" USES_DB ON_FAILURE "}}";

    for (int changes_db = 0; changes_db < 2; changes_db++) {
        teardown(state);
        setup(state);
        waits_for_migrations = true;
        deploy(entry("db", "db:1", nullptr), entry("migrate", "web:1", step));
        complete("migrate");
        works();
        deploy(entry("db", changes_db ? "db:2" : "db:1", nullptr), entry("migrate", "web:2", step));
        assert_int_equal(try_to_submit(STACK_KIND(ROLLBACK), json_object()), !changes_db);
        complete("migrate");
        if (changes_db)
            roll_back();
        assert_string_equal(image_of("db"), "db:1");
    }
}

static void first_deploy_of_a_stack_without_a_record_waits_for_its_migration(void **)
{
    static const char once[] = OF_PROJECT(ON_FAILURE);
    struct txn *x;

    waits_for_migrations = true;
    deploy(entry("migrate", "web:1", once), nullptr);
    complete("migrate");
    deploy(entry("migrate", "web:2", once), nullptr);
    x = model_begin(&m);
    resource_each(r, m.view, RESOURCE_STACK) resource_delete(x, r);
    resource_each(r, m.view, RESOURCE_STACK_MEMBER) resource_delete(x, r);
    model_commit(&m, x);
    assert_false(try_to_deploy(entry("migrate", "web:3", once), nullptr));
    complete("migrate");
    assert_true(try_to_deploy(entry("migrate", "web:3", once), nullptr));
}

static void worker_that_has_exited_once_is_no_migration_after_a_forced_update(void **)
{
    static const char worker[] = OF_PROJECT(ON_FAILURE);
    Swarm__V1__Service *s;

    waits_for_migrations = true;
    deploy(entry("worker", "web:1", worker), nullptr);
    complete("worker");
    deploy(entry("worker", "web:2", worker), nullptr);
    assert_false(try_to_deploy(entry("worker", "web:3", worker), nullptr));
    s = model_edit(&m, service("worker")->o->key);
    s->spec->task->force_update++;
    model_update(&m, s);
    pass(10);
    assert_true(try_to_deploy(entry("worker", "web:3", worker), nullptr));
}

static void withdrawal_waits_for_the_first_report_of_a_task_on_data(void **)
{
    Swarm__V1__TaskStatus *status;
    struct txn *x;
    uint64_t task;

    release_with("db:16", "web:1");
    deploy(entry("db", "db:17", WITH_DATA), entry("web", "web:2", nullptr));
    task = task_of("db");
    x = model_begin(&m);
    status = txn_edit_task(x, view_task(m.view, task))->status;
    status->state = TASK_STATE(READY);
    status->running_ns = 0;
    status->pid = 0;
    model_commit(&m, x);
    assert_false(is_withdrawn_for("web"));
    model_report(&m, task, TASK_STATE(RUNNING));
    assert_true(is_withdrawn_for("web"));
    apply();
    assert_string_equal(image_of("db"), "db:17");
    assert_string_equal(image_of("web"), "web:1");
}

static void last_report_of_a_node_that_is_down_does_not_show_that_nothing_was_written(void **state)
{
    for (int is_down = 0; is_down < 2; is_down++) {
        uint64_t node;

        teardown(state);
        setup(state);
        release_with("db:16", "web:1");
        deploy(entry("db", "db:17", WITH_DATA), entry("web", "web:2", nullptr));
        node = view_task(m.view, task_of("db"))->t->node;
        report("db", TASK_STATE(STARTING), WRITES(NOTHING));
        if (is_down)
            model_node_state(&m, node, NODE_STATE(DOWN));
        assert_int_equal(fails("db"), STACK_HOLD(NONE));
        assert_string_equal(image_of("db"), is_down ? "db:17" : "db:16");
    }
}

static void overdue_build_stays_only_if_the_writes_are_its_own(void **state)
{
    enum { ALONE, WITH_WORKER, NOT_KNOWN, CASES };

    for (int how = 0; how < CASES; how++) {
        teardown(state);
        setup(state);
        for (int i = 0; i < 2; i++) {
            deploy(
                database("web", (struct release){ .image = i ? "app:2" : "app:1", .is_own = true }),
                entry("worker", "app:1", how == WITH_WORKER ? WITH_DATA : nullptr));
            if (i == 0)
                works();
        }
        report("web", TASK_STATE(STARTING), how == NOT_KNOWN ? WRITES(UNKNOWN) : WRITES(ONGOING));
        assert_false(is_withdrawn_for("web"));
        assert_int_equal(fails("web"), how == ALONE ? STACK_HOLD(DATA) : STACK_HOLD(NONE));
        assert_string_equal(image_of("web"), how == ALONE ? "app:2" : "app:1");
    }
}

static void revision_that_was_corrected_by_hand_has_not_worked(void **)
{
    struct stack_step x;

    deploy(entry("web", "web:1", nullptr), nullptr);
    works();
    deploy(entry("web", "web:broken", nullptr), nullptr);
    set_image_by_hand("web", "web:fix");
    pass(10);
    x = begin_step();
    stack_decide(&x, &(struct stack_findings){ .finding = STACK_READY, .is_modified = true },
                 false);
    end_step(&x);
    assert_int_equal(stack()->attempt->phase, STACK_PHASE(REMOVING));
    assert_int_equal(stack()->good, 1);
    assert_int_equal(stack_revision(stack(), 2)->result, STACK_RESULT(SUPERSEDED));
    deploy(entry("web", "web:3", nullptr), nullptr);
    assert_int_equal(fails("web"), STACK_HOLD(NONE));
    assert_string_equal(image_of("web"), "web:fix");
    works();
    roll_back();
    assert_string_equal(image_of("web"), "web:1");
}

static void step_that_starts_after_the_check_of_the_next_deploy_is_not_ended(void **)
{
    uint64_t task;

    deploy(entry("migrate", "web:1", STEP), nullptr);
    task = task_of("migrate");
    deploy(entry("migrate", "web:2", STEP), nullptr);
    assert_int_equal(task_of("migrate"), task);
    complete("migrate");
    assert_int_equal(count_running("migrate", "web:2"), 1);
}

static void service_that_had_completed_is_not_run_again(void **state)
{
    static const char once[] =
        "{\"Spec\":{\"TaskTemplate\":{\"RestartPolicy\":{\"Condition\":\"on-failure\"}}}}";
    enum { ROLLED_BACK, WITHDRAWN, REMOVED, NOT_COMPLETED, CASES };

    for (int how = 0; how < CASES; how++) {
        teardown(state);
        setup(state);
        deploy(entry("migrate", "web:1", once), entry("web", "web:1", NULL));
        works();
        if (how != NOT_COMPLETED)
            complete("migrate");
        deploy(entry("web", "web:2", NULL),
               how == REMOVED ? NULL : entry("migrate", "web:2", once));
        if (how != REMOVED)
            complete("migrate");
        if (how == WITHDRAWN) {
            assert_int_equal(fails("web"), STACK_HOLD(NONE));
        } else {
            works();
            roll_back();
        }
        assert_string_equal(image_of("migrate"), "web:1");
        /* A worker whose new release exits at once must run again. */
        assert_int_equal(task_of("migrate") != 0, how == NOT_COMPLETED);
        assert_int_equal(stack()->attempt->n_completed_steps, how != REMOVED);
    }
}

static void every_listed_revision_that_has_worked_keeps_its_images(void **)
{
    for (int i = 0; i < STACK_REVISIONS_MAX + 2; i++) {
        SW_CLEANUP(sw_free_ptr) char *image = sw_asprintf("web:%02d", i);

        deploy(entry("web", image, NULL), NULL);
        works();
    }
    deploy(entry("web", "web:last", NULL), NULL);
    assert_int_equal(stack()->n_images, STACK_REVISIONS_MAX - 1);
    assert_string_equal(stack()->images[0], "web:03 ");
}

static bool lacks_first_image(void *, const char *digest)
{
    return strcmp(digest, DIGEST("a")) == 0;
}

static void revision_without_its_image_is_refused_unless_a_registry_has_it(void **)
{
    api.o.image_is_missing = lacks_first_image;
    deploy(entry("app", "web@" DIGEST("a"), NULL), NULL);
    works();
    deploy(entry("web", "web@" DIGEST("b"), NULL), NULL);
    works();
    assert_false(try_to_submit(STACK_KIND(ROLLBACK), json_object()));
    assert_int_not_equal(task_of("web"), 0);
    submit(STACK_KIND(ROLLBACK),
           json_pack("{s:[O]}", "InRegistry",
                     json_object_get(json_array_get(refusals, 0), "MissingImage")));
    assert_int_not_equal(task_of("app"), 0);
}

/* ---- what a stack remembers ------------------------------------------------------------------ */

static void deploy_commit(const char *commit, const char *more)
{
    submit(STACK_KIND(DEPLOY), json_pack("{s:s,s:{s:i},s:[o]}", "Commit", commit, "Inputs", "A", 1,
                                         "Services", entry("Db", "db:1", more)));
    works();
}

static void commit_that_changes_nothing_becomes_the_running_one(void **)
{
    static const char *const rows[][2] = {
        { "aa", "aa" }, { "aa-dirty", "aa" }, { "bb", "bb" }, { "", "bb" }
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        deploy_commit(rows[i][0], NULL);
        assert_int_equal(stack()->n_revisions, 1);
        assert_string_equal(stack()->revisions[0]->commit, rows[i][1]);
    }
}

/* As Docker's client does it, which leaves the record to the loop. */
static void remove_by_hand(void)
{
    struct stack_step x;

    model_delete(&m, service("Db")->o->key);
    pass(10);
    x = begin_step();
    assert_true(stack_collect(&x));
    resource_delete(x.txn, resource_find(m.view, RESOURCE_STACK, "s"));
    pb_free(x.stack);
    model_commit(&m, x.txn);
}

static bool stays_after_collection(void)
{
    struct txn *x = model_begin(&m);

    stack_removed_collect(m.view, 64, x);
    model_commit(&m, x);
    return resource_find(m.view, RESOURCE_STACK_REMOVED, "s") != NULL;
}

static void stacks_are_of_one_project_by_their_repository_or_else_their_directory(void **)
{
#define GIT(root, remotes, path)                                                                   \
    "{\"Project\":{\"Roots\":[\"" root "\"],\"Remotes\":[" remotes "],\"Paths\":[\"" path "\"]}}"
#define SHOP "\"shop00000000@host\""
    static const struct {
        const char *inputs[2];
        bool same_folder, expected;
    } cases[] = {
        { { "", "" }, true, true },
        { { "", "{}" }, false, false },
        { { GIT("a", SHOP, ""), "" }, true, true },
        { { GIT("a", SHOP, ""), GIT("shallow", SHOP, "") }, false, true },
        { { GIT("a", SHOP, ""), GIT("a", "", "") }, false, true },
        { { GIT("a", SHOP, ""), GIT("a", "\"shop00000000@mirror\"", "") }, false, true },
        { { GIT("a", SHOP, ""), GIT("a", "\"blog00000000@host\"", "") }, true, false },
        { { GIT("a", SHOP, "app/"), GIT("a", SHOP, "infra/") }, false, false },
        { { GIT("a", "", ""), GIT("b", "", "") }, true, false },
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        Swarm__V1__Stack *s[2];

        for (int k = 0; k < 2; k++) {
            s[k] = pb_new(&swarm__v1__stack__descriptor);
            pb_set_string(&s[k]->inputs, cases[i].inputs[k]);
            pb_add(&s[k]->n_folders, &s[k]->folders,
                   sw_strdup(k == 0 || cases[i].same_folder ? "one" : "two"));
        }
        if (stack_project_is_same(s[0], s[1]) != cases[i].expected)
            fail_msg("case %zu", i);
        pb_free(s[0]);
        pb_free(s[1]);
    }
}

static void inputs_last_as_long_as_the_data(void **)
{
    deploy_commit("aa", NULL);
    remove_by_hand();
    assert_null(resource_find(m.view, RESOURCE_STACK_REMOVED, "s"));

    deploy_commit("bb", WITH_DATA);
    remove_by_hand();
    assert_true(stays_after_collection());
    assert_string_equal(stack_removed_find(m.view, "s")->commit, "bb");

    deploy(entry("Db", "db:1", WITH_DATA), NULL); /* it has no inputs of its own */
    assert_string_equal(stack()->inputs, "{\"A\":1}");
    assert_null(resource_find(m.view, RESOURCE_STACK_REMOVED, "s"));

    remove_by_hand();
    assert_non_null(stack_removed_find(m.view, "s"));
    model_delete(&m, volume_record(m.view, "data")->meta->key);
    assert_null(stack_removed_find(m.view, "s"));
    assert_false(stays_after_collection());
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(existing_stack_gets_its_first_revision_without_a_restart),
        TEST(last_good_revision_survives_bad_deploys_and_the_state_stops_growing),
        TEST(new_image_on_a_written_volume_stays_while_the_rest_is_withdrawn),
        TEST(new_image_on_a_volume_that_the_stack_replicates_is_not_withdrawn),
        TEST(deploy_that_a_restore_has_brought_back_is_not_withdrawn),
        TEST(change_by_hand_that_has_not_worked_yet_is_neither_good_nor_undone),
        TEST(withdrawal_returns_to_a_change_by_hand_that_worked),
        TEST(repeated_deploy_runs_a_step_again_but_does_not_end_a_running_one),
        TEST(rollback_runs_no_step_and_names_the_completed_one),
        TEST(running_step_outlives_a_rollback_and_the_next_deploy),
        TEST(step_that_the_restored_revision_lacks_is_removed_only_when_it_has_ended),
        TEST(step_that_the_restored_revision_lacks_is_not_retried),
        TEST(rollback_leaves_an_unchanged_job_and_the_credentials_alone),
        TEST(rollback_to_another_registry_has_its_credentials),
        TEST(static_address_is_kept_for_a_service_that_a_later_batch_creates),
        TEST(withdrawal_does_not_bring_back_a_kept_service_that_was_removed),
        TEST(service_that_waits_for_its_former_name_never_runs_beside_it),
        TEST(only_a_newer_image_from_outside_keeps_its_service),
        TEST(kept_service_stays_through_further_rollbacks_until_it_is_named),
        TEST(oldest_revision_remains_for_the_command_that_is_printed),
        TEST(image_that_has_never_run_is_taken_back),
        TEST(removed_or_renamed_service_does_not_return_with_an_older_image),
        TEST(kept_service_keeps_what_it_depends_on),
        TEST(withdrawal_does_not_pass_a_revision_that_stayed_with_a_newer_image),
        TEST(withdrawal_does_not_pass_a_rename_that_stayed_with_a_newer_image),
        TEST(file_with_both_services_ends_the_wait_after_a_repeated_deploy),
        TEST(rollback_does_not_start_the_service_for_which_another_only_waited),
        TEST(running_service_of_another_profile_holds_only_data_that_it_does_not_share),
        TEST(withdrawal_leaves_only_the_data_of_the_failed_request),
        TEST(service_that_had_completed_is_not_run_again),
        TEST(task_that_has_ended_keeps_its_service_only_if_it_may_have_written),
        TEST(own_image_returns_once_its_task_has_stopped_writing),
        TEST(withdrawal_returns_to_what_was_serving_in_a_revision_that_has_failed),
        TEST(withdrawal_leaves_a_service_that_was_scaled_meanwhile),
        TEST(failed_deploys_do_not_make_a_rollback_forget_the_previous_good_revision),
        TEST(early_exit_pauses_the_update_of_a_project_only_if_its_file_says_so),
        TEST(quick_one_shot_completes_its_update_unless_it_has_a_port),
        TEST(task_in_its_grace_period_uses_granted_time),
        TEST(deploy_waits_for_a_running_step_unless_it_repeats_the_revision),
        TEST(deploy_waits_for_another_service_only_if_that_had_run_to_completion),
        TEST(withdrawal_waits_for_a_migration_that_is_no_step_if_it_affects_that),
        TEST(rollback_does_not_restart_the_database_under_a_step),
        TEST(first_deploy_of_a_stack_without_a_record_waits_for_its_migration),
        TEST(worker_that_has_exited_once_is_no_migration_after_a_forced_update),
        TEST(withdrawal_waits_for_the_first_report_of_a_task_on_data),
        TEST(last_report_of_a_node_that_is_down_does_not_show_that_nothing_was_written),
        TEST(overdue_build_stays_only_if_the_writes_are_its_own),
        TEST(revision_that_was_corrected_by_hand_has_not_worked),
        TEST(step_that_starts_after_the_check_of_the_next_deploy_is_not_ended),
        TEST(every_listed_revision_that_has_worked_keeps_its_images),
        TEST(revision_without_its_image_is_refused_unless_a_registry_has_it),
        TEST(commit_that_changes_nothing_becomes_the_running_one),
        TEST(inputs_last_as_long_as_the_data),
        TEST(stacks_are_of_one_project_by_their_repository_or_else_their_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
