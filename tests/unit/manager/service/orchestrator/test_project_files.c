/* SPDX-License-Identifier: Apache-2.0
 * Services that share one project volume on one node. The name of an archive is also the image of its service. */
#include "tests/unit/manager/service/orchestrator/updates.h"

#include "common/project/mount.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/stack.h"

enum { MIGRATE, WEB, WORKER, SERVICES };

static struct {
    uint64_t keys[SERVICES];
    char disk[8];    /* the archive that the node would have installed */
    uint64_t secret; /* stands for all parts */
    unsigned n_items;
    Swarm__V1__SpecChange__Action action; /* of change() */
    uint64_t inactive;                    /* the item of a service that revisions keep, or 0 */
} t;

static const char *archive_of(const struct view_task *task)
{
    return view_task_spec(task, NULL)->container->image;
}

static bool installs(const Swarm__V1__Task *task)
{
    return task != NULL && status_wanted(task) && status_state(task) == TASK_STATE(RUNNING) &&
           (task->n_decides_files == 0 || task->decides_files[0]);
}

static void watch(void *arg, struct model *m, const struct view_change *c)
{
    (void)arg;
    if (c->kind == VIEW_TASK && installs(c->after) && !installs(c->before))
        strcpy(t.disk, archive_of(view_task(m->view, c->key)));
}

static void pass(struct fixture *f, int seconds)
{
    for (int i = 0; i < seconds; i++) {
        model_run(&f->m);
        model_advance(&f->m, MODEL_S(1));
    }
    model_run(&f->m);
}

/* Return: the archives of the running tasks of the service, oldest first. */
static const char *runs(struct fixture *f, int service)
{
    static char all[32];

    all[0] = '\0';
    sw_list_each(l, &view_service(f->m.view, t.keys[service])->tasks)
    {
        const struct view_task *task = sw_list_entry(l, struct view_task, of_service);

        if (status_state(task->t) == TASK_STATE(RUNNING))
            strcat(all, archive_of(task));
    }
    return all;
}

static uint64_t running_task(struct fixture *f, int service)
{
    sw_list_each(l, &view_service(f->m.view, t.keys[service])->tasks)
    {
        const Swarm__V1__Task *task = sw_list_entry(l, struct view_task, of_service)->t;

        if (status_state(task) == TASK_STATE(RUNNING))
            return task->meta->key;
    }
    fail();
    return 0;
}

static void end(struct fixture *f, int service, Swarm__V1__TaskState state)
{
    model_report(&f->m, running_task(f, service), state);
    pass(f, 5);
}

static void set_files(Swarm__V1__Service *s, const char *archive)
{
    build_image(s, archive);
    pb_set_string(&s->spec->task->container->secrets[0]->name, archive);
}

static Swarm__V1__Service *with_mount(Swarm__V1__Service *s, const char *subpath)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);
    Swarm__V1__SecretReference *part = pb_new(&swarm__v1__secret_reference__descriptor);

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    m->subpath_enabled = true;
    pb_set_string(&m->source, "app");
    pb_set_string(&m->target, "/app");
    pb_set_string(&m->volume_subpath, subpath);
    pb_set_string(&label->key, SW_LABEL_PROJECT_PATH);
    pb_add(&m->n_volume_labels, &m->volume_labels, label);
    pb_add(&c->n_mounts, &c->mounts, m);
    part->key = t.secret;
    part->file = pb_new(&swarm__v1__file_target__descriptor);
    pb_set_string(&part->file->name, SW_PROJECT_PARTS "1-1/app");
    pb_add(&c->n_secrets, &c->secrets, part);
    set_files(s, "A");
    build_label(s, "com.docker.stack.namespace", "s");
    build_constraint(s, "node.hostname==n0");
    build_update(s, 1, 0, MODEL_S(1))->failure_action = ACTION(PAUSE);
    if (s->spec->task->restart == NULL)
        build_restart(s, CONDITION(ANY), MODEL_S(1), 0, 0);
    return s;
}

/* With NULL for @archive, only the tasks are replaced. */
static void change(struct fixture *f, int service, const char *archive, bool skips)
{
    const struct view_service *was = view_service(f->m.view, t.keys[service]);
    Swarm__V1__Service *s = model_edit(&f->m, t.keys[service]);
    Swarm__V1__SpecChange how = SWARM__V1__SPEC_CHANGE__INIT;

    if (archive != NULL)
        set_files(s, archive);
    s->spec->task->force_update += archive == NULL || service == MIGRATE;
    how.action = t.action;
    how.time_ns = ++f->m.now_ns;
    pb_free(s->previous_spec);
    s->previous_spec = pb_clone(was->s->spec);
    s->spec_version++;
    s->skipped_version = skips ? s->spec_version : 0;
    rollout_record(s, was, &how);
    model_update(&f->m, s);
    f->m.now_ns++;
}

static uint64_t add_item(struct txn *x, const Swarm__V1__StackItem *item)
{
    char name[16];

    (void)snprintf(name, sizeof(name), "s/%u", t.n_items++);
    return resource_create(x, RESOURCE_STACK_ITEM, name, item);
}

/* Stores a pass whose revision has the services in @listed as they are now. Those in @with_new_files have got other files. */
static void record_pass(struct fixture *f, unsigned listed, unsigned with_new_files)
{
    const Swarm__V1__Stack *was = stack_find(f->m.view, "s");
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__StackRevision revision = SWARM__V1__STACK_REVISION__INIT, *revisions = &revision;
    Swarm__V1__StackManifest manifest = SWARM__V1__STACK_MANIFEST__INIT;
    Swarm__V1__StackItem item = SWARM__V1__STACK_ITEM__INIT;
    struct txn *x = model_begin(&f->m);
    uint64_t items[SERVICES];

    stack.good_pass = was != NULL ? was->pass : 0;
    stack.target = revision.number = stack.pass = stack.good_pass + 1;
    for (int i = 0; i < SERVICES; i++) {
        Swarm__V1__StackService service = SWARM__V1__STACK_SERVICE__INIT;
        Swarm__V1__StackMember member = SWARM__V1__STACK_MEMBER__INIT;

        if ((listed & SW_BIT(i)) == 0)
            continue;
        service.spec = get(f, t.keys[i])->spec;
        service.is_step = i == MIGRATE;
        item.item_case = SWARM__V1__STACK_ITEM__ITEM_SERVICE;
        item.service = &service;
        member.stack = (char[]){ "s" };
        member.service = t.keys[i];
        member.item = items[manifest.n_services++] = add_item(x, &item);
        member.files_pass = (with_new_files & SW_BIT(i)) != 0 ? stack.pass : 0;
        resource_put(x, f->m.view, RESOURCE_STACK_MEMBER, service.spec->annotations->name, &member);
    }
    manifest.services = items;
    manifest.kept = &t.inactive;
    manifest.n_kept = t.inactive != 0;
    item.item_case = SWARM__V1__STACK_ITEM__ITEM_MANIFEST;
    item.manifest = &manifest;
    revision.manifest = add_item(x, &item);
    attempt.phase = STACK_PHASE(VERIFYING);
    stack.attempt = &attempt;
    stack.revisions = &revisions;
    stack.n_revisions = 1;
    resource_put(x, f->m.view, RESOURCE_STACK, "s", &stack);
    model_commit(&f->m, x);
}

#define ALL      (SW_BIT(SERVICES) - 1)
#define BUT(one) (ALL & ~SW_BIT(one))

/* Gives @archive to the services in @changed. */
static void write_revision(struct fixture *f, const char *archive, unsigned listed,
                           unsigned changed, bool restores)
{
    unsigned with_new_files = 0;

    for (int i = 0; i < SERVICES; i++) {
        if ((changed & SW_BIT(i)) == 0)
            continue;
        if (strcmp(get(f, t.keys[i])->spec->task->container->image, archive) != 0)
            with_new_files |= SW_BIT(i);
        change(f, i, archive, restores && i == MIGRATE);
    }
    record_pass(f, listed, with_new_files);
}

static void deploy(struct fixture *f, const char *archive, unsigned listed)
{
    write_revision(f, archive, listed, listed, false);
    pass(f, 3);
}

static void start_with(struct fixture *f, const char *step_path, Swarm__V1__Service *worker)
{
    Swarm__V1__Service *migrate = build_service("migrate", 1), *web = build_service("web", 2);

    build_restart(migrate, CONDITION(NONE), 0, 0, 0);
    build_label(web, "swarm.depends-on", "migrate:completed");
    t.keys[MIGRATE] = model_create(&f->m, VIEW_SERVICE, with_mount(migrate, step_path));
    t.keys[WEB] = model_create(&f->m, VIEW_SERVICE, with_mount(web, "files/app"));
    t.keys[WORKER] = model_create(&f->m, VIEW_SERVICE, worker);
    pass(f, 0);
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    assert_string_equal(runs(f, WEB), "AA");
}

static Swarm__V1__Service *worker_at(const char *subpath)
{
    return with_mount(build_service("worker", 1), subpath);
}

static void start(struct fixture *f)
{
    Swarm__V1__Service *worker = worker_at("files/app");

    build_label(worker, "swarm.depends-on", "migrate:completed");
    start_with(f, "files/app", worker);
    record_pass(f, ALL, 0);
    pass(f, 0);
}

static void expect(struct fixture *f, const char *migrate, const char *web, const char *worker,
                   const char *disk)
{
    assert_string_equal(runs(f, MIGRATE), migrate);
    assert_string_equal(runs(f, WEB), web);
    assert_string_equal(runs(f, WORKER), worker);
    assert_string_equal(t.disk, disk);
}

static void step_starts_after_the_tasks_with_other_files_have_ended(void **state)
{
    struct fixture *f = *state;
    uint64_t step;

    start(f);
    write_revision(f, "B", ALL, ALL, false);
    model_settle(&f->m);
    step = model_in_slot(&f->m, t.keys[MIGRATE], 1);
    assert_int_equal(running(f, t.keys[WEB]), 2); /* its image may not exist */
    model_report(&f->m, step, TASK_STATE(READY));
    model_settle(&f->m);
    assert_int_equal(running(f, t.keys[WEB]) + running(f, t.keys[WORKER]), 0);
    assert_int_equal(model_task(&f->m, step)->desired, TASK_STATE(READY));
    assert_int_equal(status_reason(model_task(&f->m, step)), SW_REASON_FILES_CHANGING);
    model_new_leader(&f->m);
    pass(f, 30);
    expect(f, "B", "", "", "B");
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    expect(f, "", "BB", "B", "B");
    assert_int_equal(update_state(f, t.keys[WEB]), UPDATE(COMPLETED));
}

static void step_waits_for_the_tasks_of_a_removed_service(void **state)
{
    struct fixture *f = *state;
    uint64_t removed, step;

    start(f);
    removed = running_task(f, WORKER);
    model_delete(&f->m, t.keys[WORKER]);
    write_revision(f, "B", BUT(WORKER), BUT(WORKER), false);
    model_settle(&f->m);
    step = model_in_slot(&f->m, t.keys[MIGRATE], 1);
    model_report(&f->m, step, TASK_STATE(READY));
    model_settle(&f->m);
    assert_int_equal(status_reason(model_task(&f->m, step)), SW_REASON_FILES_IN_USE);
    model_report(&f->m, removed, TASK_STATE(SHUTDOWN));
    pass(f, 1);
    assert_string_equal(runs(f, MIGRATE), "B");
}

static void step_that_cannot_be_prepared_stops_nothing(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    start(f);
    web = running_task(f, WEB);
    write_revision(f, "B", ALL, ALL, false);
    model_settle(&f->m);
    model_report(&f->m, model_in_slot(&f->m, t.keys[MIGRATE], 1), TASK_STATE(REJECTED));
    pass(f, 5);
    expect(f, "", "AA", "A", "A");
    assert_int_equal(running_task(f, WEB), web);
}

static void step_with_unchanged_files_stops_nothing(void **state)
{
    struct fixture *f = *state;

    start(f);
    deploy(f, "B", BUT(WORKER));
    expect(f, "B", "", "", "B");
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    expect(f, "", "BB", "A", "B");
    deploy(f, "B", BUT(WORKER));
    expect(f, "B", "BB", "A", "B");
}

static void step_stops_only_the_tasks_whose_path_it_changes(void **state)
{
    struct fixture *f = *state;

    start_with(f, "files/app/migrations", worker_at("files/static"));
    write_revision(f, "B", ALL, BUT(MIGRATE), false);
    change(f, MIGRATE, NULL, false);
    pass(f, 3);
    assert_string_equal(runs(f, MIGRATE), "A");
    assert_string_equal(runs(f, WEB), "AA");
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    write_revision(f, "C", ALL, BUT(WORKER), false);
    pass(f, 3);
    expect(f, "C", "", "B", "C");
}

static void earlier_tasks_return_with_their_files_if_the_step_fails(void **state)
{
    struct fixture *f = *state;

    start(f);
    deploy(f, "B", ALL);
    end(f, MIGRATE, TASK_STATE(FAILED));
    expect(f, "", "AA", "A", "A");
    deploy(f, "C", ALL);
    expect(f, "C", "", "", "C");
}

static void rollback_changes_no_files_under_a_running_step(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__Task *waiting;

    start(f);
    deploy(f, "B", ALL);
    write_revision(f, "A", ALL, ALL, true);
    pass(f, 5);
    model_new_leader(&f->m);
    pass(f, 30);
    expect(f, "B", "", "", "B");
    waiting = model_task(&f->m, model_in_slot(&f->m, t.keys[WEB], 1));
    assert_int_equal(status_reason(waiting), SW_REASON_FILES_IN_USE);
    assert_false(waiting->decides_files[0]);
    end(f, MIGRATE, TASK_STATE(FAILED));
    expect(f, "", "AA", "A", "A");
    sw_list_each(l, &view_service(f->m.view, t.keys[WEB])->tasks)
    {
        const struct view_task *task = sw_list_entry(l, struct view_task, of_service);

        assert_true(task->t->status->running_ns == 0 || strcmp(archive_of(task), "A") == 0);
    }
}

static void rollback_waits_for_a_running_step_that_it_removes(void **state)
{
    struct fixture *f = *state;

    start_with(f, "files/app", worker_at("files/app"));
    deploy(f, "B", ALL);
    write_revision(f, "A", SW_BIT(WORKER), SW_BIT(WORKER), true);
    pass(f, 5);
    expect(f, "B", "", "", "B");
    model_delete(&f->m, t.keys[WEB]);
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    assert_string_equal(runs(f, WORKER), "A");
    assert_string_equal(t.disk, "A");
}

static void step_that_is_updated_without_a_revision_gets_its_files(void **state)
{
    struct fixture *f = *state;

    start_with(f, "files/app/migrations", worker_at("files/static"));
    record_pass(f, ALL, 0);
    change(f, MIGRATE, "B", false);
    pass(f, 3);
    expect(f, "B", "", "A", "B");
    change(f, WEB, "B", false);
    pass(f, 3);
    expect(f, "B", "", "A", "B");
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    expect(f, "", "BB", "A", "B");
}

static void step_that_was_rolled_back_by_hand_takes_no_files_back(void **state)
{
    struct fixture *f = *state;

    start(f);
    deploy(f, "B", ALL);
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    record_pass(f, ALL, 0);
    t.action = SPEC_ACTION(ROLLBACK);
    change(f, MIGRATE, "A", false);
    pass(f, 3);
    expect(f, "A", "BB", "B", "B");
    t.action = SPEC_ACTION(UPDATE);
    change(f, MIGRATE, NULL, false);
    pass(f, 3);
    expect(f, "A", "BB", "B", "B");
}

static void one_off_service_of_an_inactive_profile_is_not_run_twice(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *worker = build_service("worker", 1);

    build_restart(worker, CONDITION(NONE), 0, 0, 0);
    start_with(f, "files/app", with_mount(worker, "files/app"));
    record_pass(f, ALL, 0);
    t.inactive = stack_member(f->m.view, get(f, t.keys[WORKER]))->item;
    deploy(f, "B", BUT(WORKER));
    expect(f, "", "AA", "A", "A");
    end(f, WORKER, TASK_STATE(COMPLETE));
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    expect(f, "", "BB", "", "B");
}

static void service_that_has_left_the_file_does_not_hold_the_step(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *worker = build_service("worker", 1);

    build_restart(worker, CONDITION(ON_FAILURE), 0, 0, 0);
    start_with(f, "files/app", with_mount(worker, "files/app"));
    record_pass(f, ALL, 0);
    deploy(f, "B", BUT(WORKER));
    expect(f, "B", "", "", "B");
}

static void task_that_had_stopped_before_the_deploy_does_not_return(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *worker = build_service("worker", 1);

    build_restart(worker, CONDITION(NONE), 0, 0, 0);
    build_label(worker, "swarm.depends-on", "migrate:completed");
    start_with(f, "files/app", with_mount(worker, "files/app"));
    end(f, WORKER, TASK_STATE(SHUTDOWN));
    deploy(f, "B", ALL);
    end(f, MIGRATE, TASK_STATE(FAILED));
    expect(f, "", "AA", "", "A");
}

static void service_without_restarts_returns_if_the_step_fails(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *worker = build_service("worker", 1);

    build_restart(worker, CONDITION(NONE), 0, 0, 0);
    build_label(worker, "swarm.depends-on", "migrate:completed");
    start_with(f, "files/app", with_mount(worker, "files/app"));
    deploy(f, "B", ALL);
    expect(f, "B", "", "", "B");
    end(f, MIGRATE, TASK_STATE(FAILED));
    expect(f, "", "AA", "A", "A");
    end(f, WORKER, TASK_STATE(FAILED));
    expect(f, "", "AA", "", "A");
}

static void service_of_an_inactive_profile_returns_if_the_step_fails(void **state)
{
    struct fixture *f = *state;

    start(f);
    deploy(f, "B", BUT(WORKER));
    end(f, MIGRATE, TASK_STATE(FAILED));
    expect(f, "", "AA", "A", "A");
}

static void service_of_an_inactive_profile_returns_during_a_rollback(void **state)
{
    struct fixture *f = *state;

    start(f);
    deploy(f, "B", BUT(WORKER));
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    deploy(f, "C", BUT(WORKER));
    write_revision(f, "B", BUT(WORKER), BUT(WORKER), true);
    pass(f, 5);
    expect(f, "C", "", "", "C");
    end(f, MIGRATE, TASK_STATE(FAILED));
    expect(f, "", "BB", "A", "B");
}

static void no_service_stops_earlier_tasks_before_the_step_is_prepared(void **state)
{
    struct fixture *f = *state;
    uint64_t next;

    start_with(f, "files/app", worker_at("files/app"));
    write_revision(f, "B", ALL, ALL, false);
    model_settle(&f->m);
    next = model_in_slot(&f->m, t.keys[WORKER], 1);
    model_report(&f->m, next, TASK_STATE(READY));
    model_settle(&f->m);
    model_report(&f->m, running_task(f, WORKER), TASK_STATE(SHUTDOWN));
    model_settle(&f->m);
    assert_int_equal(status_reason(model_task(&f->m, next)), SW_REASON_FILES_IN_USE);
    assert_int_equal(running(f, t.keys[WEB]), 2);
    pass(f, 3);
    expect(f, "B", "", "B", "B");
}

static void restored_step_releases_no_service_of_the_withdrawn_revision(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *worker = build_service("worker", 0);

    build_label(worker, "swarm.depends-on", "migrate:completed");
    start_with(f, "files/app", worker);
    write_revision(f, "B", ALL, BUT(WORKER), false);
    model_scale(&f->m, t.keys[WORKER], 1);
    pass(f, 3);
    end(f, MIGRATE, TASK_STATE(FAILED));
    write_revision(f, "A", BUT(WORKER), BUT(WORKER), true);
    pass(f, 5);
    expect(f, "", "AA", "", "A");
}

static void service_that_does_not_wait_for_the_step_changes_no_running_code(void **state)
{
    struct fixture *f = *state;

    start_with(f, "files/app", worker_at("files/app"));
    deploy(f, "B", ALL);
    expect(f, "B", "", "B", "B");
    end(f, MIGRATE, TASK_STATE(FAILED));
    expect(f, "", "", "B", "B");
    write_revision(f, "A", ALL, ALL, true);
    pass(f, 5);
    expect(f, "", "AA", "A", "A");
}

static void job_with_earlier_files_may_finish_before_anything_stops(void **state)
{
    struct fixture *f = *state;

    start_with(f, "files/app", with_mount(build_job("worker", 1, 1), "files/app"));
    deploy(f, "B", BUT(WORKER));
    expect(f, "", "AA", "A", "A");
    end(f, WORKER, TASK_STATE(COMPLETE));
    expect(f, "B", "", "", "B");
}

static void restart_takes_no_files_back_but_a_rollback_does(void **state)
{
    struct fixture *f = *state;

    start(f);
    deploy(f, "B", BUT(WORKER));
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    change(f, WORKER, NULL, false);
    pass(f, 5);
    expect(f, "", "BB", "A", "B");
    deploy(f, "C", ALL);
    end(f, MIGRATE, TASK_STATE(COMPLETE));
    change(f, WEB, "B", false);
    pass(f, 5);
    end(f, WORKER, TASK_STATE(FAILED));
    expect(f, "", "BB", "C", "B");
    write_revision(f, "C", ALL, SW_BIT(WEB), true);
    model_settle(&f->m);
    assert_string_equal(t.disk, "C"); /* through the task that was not replaced */
    pass(f, 5);
}

static void without_a_revision_the_last_change_of_files_decides(void **state)
{
    struct fixture *f = *state;

    start_with(f, "files/other", worker_at("files/app"));
    change(f, WEB, "B", false);
    pass(f, 5);
    change(f, WORKER, NULL, false);
    pass(f, 5);
    expect(f, "", "BB", "A", "B");
    change(f, WORKER, "C", false);
    pass(f, 5);
    end(f, WEB, TASK_STATE(FAILED));
    expect(f, "", "BB", "C", "C");
}

static int setup_with_secret(void **state)
{
    Swarm__V1__Secret *secret = pb_new(&swarm__v1__secret__descriptor);
    struct fixture *f;

    (void)setup(state);
    f = *state;
    f->m.watch = watch;
    secret->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    secret->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&secret->spec->annotations->name, "part");
    memset(&t, 0, sizeof(t));
    t.action = SPEC_ACTION(UPDATE);
    t.secret = model_create(&f->m, VIEW_SECRET, secret);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_with_secret, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(step_starts_after_the_tasks_with_other_files_have_ended),
        TEST(step_waits_for_the_tasks_of_a_removed_service),
        TEST(step_that_cannot_be_prepared_stops_nothing),
        TEST(step_with_unchanged_files_stops_nothing),
        TEST(step_stops_only_the_tasks_whose_path_it_changes),
        TEST(earlier_tasks_return_with_their_files_if_the_step_fails),
        TEST(rollback_changes_no_files_under_a_running_step),
        TEST(rollback_waits_for_a_running_step_that_it_removes),
        TEST(step_that_is_updated_without_a_revision_gets_its_files),
        TEST(step_that_was_rolled_back_by_hand_takes_no_files_back),
        TEST(one_off_service_of_an_inactive_profile_is_not_run_twice),
        TEST(service_that_has_left_the_file_does_not_hold_the_step),
        TEST(task_that_had_stopped_before_the_deploy_does_not_return),
        TEST(service_without_restarts_returns_if_the_step_fails),
        TEST(service_of_an_inactive_profile_returns_if_the_step_fails),
        TEST(service_of_an_inactive_profile_returns_during_a_rollback),
        TEST(no_service_stops_earlier_tasks_before_the_step_is_prepared),
        TEST(restored_step_releases_no_service_of_the_withdrawn_revision),
        TEST(service_that_does_not_wait_for_the_step_changes_no_running_code),
        TEST(job_with_earlier_files_may_finish_before_anything_stops),
        TEST(restart_takes_no_files_back_but_a_rollback_does),
        TEST(without_a_revision_the_last_change_of_files_decides),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
