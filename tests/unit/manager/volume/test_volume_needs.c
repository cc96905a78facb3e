/* SPDX-License-Identifier: Apache-2.0
 * Which volumes of a node the leader releases for a prune, and whom it tells after a change. */
#include <stdio.h>

#include "manager/status/alerts/policy/deleted_copies.h"
#include "manager/volume/prune/needs.h"
#include "proto/volume_need_limits.h"
#include "tests/unit/manager/volume/fixture.h"

static struct volume_needs *needs;
static char told[3][512]; /* what each node has been sent */
static bool marked[3];

static void on_changed(void *arg, uint64_t node)
{
    (void)arg;
    for (size_t i = 0; i < 3; i++)
        marked[i] |= n[i] == node;
}

static int setup_needs(void **state)
{
    (void)setup(state);
    needs = volume_needs_new(m.view, on_changed, NULL);
    return 0;
}

static int teardown_needs(void **state)
{
    volume_needs_free(needs);
    return teardown(state);
}

static uint64_t token_on(size_t i, const char *name)
{
    const Swarm__V1__NodeVolume *v = local_volume_on(view_node(m.view, n[i]), name);

    return v != NULL && v->identity != NULL ? v->identity->token : 0;
}

/* @names are separated by spaces. */
static void has_imported(size_t i, const char *names, uint64_t imported_ns)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__OwnVolumes *all = pb_new(&swarm__v1__own_volumes__descriptor);

    while (*names != '\0') {
        Swarm__V1__OwnVolume *own = pb_new(&swarm__v1__own_volume__descriptor);

        own->name = sw_strndup(names, strcspn(names, " "));
        own->imported_ns = imported_ns;
        own->token = token_on(i, own->name);
        names += strlen(own->name);
        names += strspn(names, " ");
        pb_add(&all->n_volumes, &all->volumes, own);
    }
    volume_needs_report(needs, n[i], all);
    marked[i] = true;
}

static void has(size_t i, const char *names)
{
    has_imported(i, names, 0);
}

/* Like the dispatcher, it asks again only for a node that was marked. Return: "name:service:state ...". */
static const char *needed(size_t i)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeNeeds *answer = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (!marked[i])
        return told[i];
    marked[i] = false;
    answer = volume_needs_of(needs, n[i]);
    for (size_t k = 0; k < answer->n_needed; k++)
        sw_buf_printf(&text, "%s%s:%s:%s", k > 0 ? " " : "", answer->needed[k]->name,
                      answer->needed[k]->service, answer->needed[k]->state);
    (void)snprintf(told[i], sizeof(told[i]), "%s", sw_buf_str(&text));
    return told[i];
}

static uint64_t add(Swarm__V1__Service *s, const char *volume)
{
    return model_create(&m, VIEW_SERVICE, mounting(s, volume));
}

static void remount(uint64_t service, const char *volume)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    pb_set_string(&s->spec->task->container->mounts[0]->source, volume);
    model_update(&m, s);
}

/* The service "db" starts on n2, which goes down, and then runs on the node that is returned. */
static size_t diverge(void)
{
    const uint64_t db = create(on_n2(build_service("db", 1)), "new");

    constrain(db, NULL, false);
    set_state(n[2], NODE_STATE(DOWN));
    set_state(n[2], NODE_STATE(READY));
    assert_string_equal(state_on(n[2]), "diverged");
    return task(db, 1)->node == n[0] ? 0 : 1;
}

static void copy_is_needed_exactly_while_its_service_exists(void **state)
{
    const uint64_t db = create(on_n2(build_service("db", 1)), NULL);

    (void)state;
    assert_null(volume_needs_of(needs, n[2]));
    has(2, "data other");
    has(1, "other");
    assert_string_equal(needed(1), "");
    assert_string_equal(needed(2), "data:db:current");
    scale(db, 0);
    assert_false(marked[2]);
    model_delete(&m, db);
    assert_string_equal(needed(2), "");
    (void)add(build_service("db", 0), "data");
    assert_string_equal(needed(2), "data:db:current");
    assert_false(marked[1]);
}

static void jobs_and_global_services_need_their_volumes(void **state)
{
    (void)state;
    has(0, "spool logs logs-n0 logs-n1");
    assert_string_equal(needed(0), "");
    (void)add(build_job("cron", 1, 1), "spool");
    (void)add(build_global("agent"), "logs-{{.Node.Hostname}}");
    assert_string_equal(needed(0), "spool:cron: logs-n0:agent:");
}

static void slots_that_were_scaled_away_keep_their_volumes(void **state)
{
    uint64_t db;

    (void)state;
    has(0, "db-1 db-12 db- db-1x db-a v2-7-0");
    has(1, "other");
    assert_string_equal(needed(0), "");
    assert_string_equal(needed(1), "");
    db = add(build_service("db", 0), "{{.Service.Name}}-{{.Task.Slot}}");
    (void)add(build_service("v", 0), "v2-{{.Task.Slot}}-0");
    (void)add(build_service("scratch", 0), "db-{{.Task.ID}}");
    assert_string_equal(needed(0), "db-1:db: db-12:db: v2-7-0:v:");
    model_delete(&m, db);
    assert_string_equal(needed(0), "v2-7-0:v:");
    assert_false(marked[1]);
}

static void volume_of_the_previous_specification_is_needed(void **state)
{
    const uint64_t db = add(build_service("db", 0), "first");

    (void)state;
    has(0, "first second third");
    assert_string_equal(needed(0), "first:db:");
    remount(db, "second");
    assert_string_equal(needed(0), "first:db: second:db:");
    remount(db, "third");
    assert_string_equal(needed(0), "second:db: third:db:");
}

static void written_volume_is_needed_as_long_as_its_service_exists(void **state)
{
    const uint64_t db = add(on_n2(build_service("db", 1)), "first");

    (void)state;
    run();
    has(2, "first");
    remount(db, "second");
    remount(db, "third");
    assert_string_equal(needed(2), "first:db:current");
    model_delete(&m, db);
    assert_string_equal(needed(2), "");
}

static void disposable_mount_is_released_and_a_shared_one_is_not(void **state)
{
    Swarm__V1__Service *s = mounting(on_n2(build_service("db", 1)), "data");
    uint64_t db;

    (void)state;
    pb_set_string(&s->spec->task->container->mounts[0]->target, "/data");
    build_label(s, "swarm.mount./data", "shared");
    db = model_create(&m, VIEW_SERVICE, s);
    run();
    has(2, "data");
    assert_string_equal(needed(2), "data:db:current");
    s = model_edit(&m, db);
    build_label(s, "swarm.mount./data", "disposable");
    model_update(&m, s);
    assert_string_equal(needed(2), "");
}

static void diverged_copy_is_needed_until_another_one_is_chosen(void **state)
{
    const size_t other = diverge();

    (void)state;
    has(2, "data");
    assert_string_equal(needed(2), "data:db:diverged");
    assert_string_equal(use(n[other], NULL), "");
    assert_string_equal(needed(2), "");
    model_node_state(&m, n[other], NODE_STATE(DOWN));
    assert_string_equal(needed(2), "data:db:outdated"); /* it may be all that is left */
    model_node_state(&m, n[other], NODE_STATE(READY));
    assert_string_equal(needed(2), "");
    has_imported(2, "data", 5); /* the record does not have the import yet */
    assert_string_equal(needed(2), "data:db:outdated");
}

static void diverged_copy_outlasts_its_service(void **state)
{
    const size_t other = diverge();

    (void)state;
    has(2, "data");
    has(other, "data");
    model_delete(&m, view_by_name(m.view, VIEW_SERVICE, "db")->key);
    run();
    assert_string_equal(needed(2), "data:db:diverged");
    assert_string_equal(needed(other), "");
}

static void outdated_copy_is_not_released_for_a_token_that_the_record_lacks(void **state)
{
    const size_t other = diverge();
    Swarm__V1__OwnVolume own = SWARM__V1__OWN_VOLUME__INIT;
    Swarm__V1__OwnVolumes all = SWARM__V1__OWN_VOLUMES__INIT;

    (void)state;
    assert_string_equal(use(n[other], NULL), "");
    has(2, "data");
    assert_string_equal(needed(2), "");
    own.name = (char[]){ "data" };
    own.token = token_on(2, "data") + 1;
    all.volumes = (Swarm__V1__OwnVolume *[]){ &own };
    all.n_volumes = 1;
    volume_needs_report(needs, n[2], &all);
    marked[2] = true;
    assert_string_equal(needed(2), "data:db:outdated");
}

static void outdated_copy_is_needed_while_the_home_lacks_its_own(void **state)
{
    const size_t other = diverge();

    (void)state;
    assert_string_equal(use(n[other], NULL), "");
    has(2, "data");
    assert_string_equal(needed(2), "");
    vanish(n[other], false);
    run();
    assert_string_equal(needed(2), "data:db:outdated");
}

static void unused_copy_is_released_unless_a_choice_is_due(void **state)
{
    const uint64_t db = create(on_n2(build_service("db", 1)), NULL);
    uint64_t agent;

    (void)state;
    report(n[0], "data", IDENTITY(.id = 7));
    run();
    has(0, "data");
    assert_string_equal(needed(0), "");
    agent = add(build_global("agent"), "data");
    assert_string_equal(needed(0), "data:agent:unused");
    model_delete(&m, agent);
    assert_string_equal(needed(0), "");
    report(n[1], "data", IDENTITY(.id = 8, .imported_ns = 5, .token = 9));
    run();
    has_imported(1, "data", 5);
    assert_string_equal(needed(0), "data:db:unused");
    assert_string_equal(needed(1), "data:db:diverged");
    model_delete(&m, db);
    assert_string_equal(needed(0), "");
    assert_string_equal(needed(1), "data::diverged");
}

static void slot_volume_is_needed_until_it_is_disposable_or_its_service_is_removed(void **state)
{
    Swarm__V1__Service *s;
    uint64_t queue;

    (void)state;
    report(n[0], "queue.data.1",
           IDENTITY(.id = 7, .token = 8, .service = (char[]){ "queue" },
                    .target = (char[]){ "/data" }));
    has(0, "queue.data.1 queue.logs.2 queue.1 queue.data.x");
    assert_string_equal(needed(0), "");
    queue = model_create(&m, VIEW_SERVICE, build_service("queue", 0));
    assert_string_equal(needed(0), "queue.data.1:queue: queue.logs.2:queue:");
    s = model_edit(&m, queue);
    build_label(s, "swarm.mount./data", "disposable");
    model_update(&m, s);
    assert_string_equal(needed(0), "queue.logs.2:queue:");
    model_delete(&m, queue);
    assert_string_equal(needed(0), "");
}

static void report_is_bounded(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeNeeds *answer = NULL;

    (void)state;
    sw_buf_printf(&names, "%0300d twice twice", 1);
    for (unsigned i = 0; i < OWN_VOLUMES_MAX; i++)
        sw_buf_printf(&names, " v%u", i);
    has(0, sw_buf_str(&names));
    answer = volume_needs_of(needs, n[0]);
    assert_int_equal(answer->n_released, OWN_VOLUMES_MAX - 2);
    model_node_remove(&m, n[0]);
    assert_null(volume_needs_of(needs, n[0]));
}

static void volumes_of_other_nodes_are_found(void **state)
{
    char *names[] = { (char[]){ "data" }, (char[]){ "cache" }, (char[]){ "absent" } };
    Swarm__V1__FindVolumesRequest request = SWARM__V1__FIND_VOLUMES_REQUEST__INIT;
    Swarm__V1__FindVolumesReply *reply;

    (void)state;
    (void)create(on_n2(build_service("db", 1)), NULL);
    has(1, "data");
    has(2, "data cache");
    request.names = names;
    request.n_names = 3;
    reply = volume_needs_find(needs, n[0], &request);
    assert_int_equal(reply->n_volumes, 2);
    assert_string_equal(reply->volumes[0]->hostname, "n2");
    assert_string_equal(reply->volumes[0]->service, "db");
    assert_string_equal(reply->volumes[1]->hostname, "n2");
    assert_string_equal(reply->volumes[1]->service, "");
    pb_free(reply);
    reply = volume_needs_find(needs, n[2], &request);
    assert_int_equal(reply->n_volumes, 0);
    pb_free(reply);
}

static void note_deletion(void *arg, struct model *model, const struct view_change *c)
{
    if (c->kind == VIEW_VOLUME)
        deleted_copies_note(arg, model->view, c);
}

static void deletion_of_a_diverged_copy_is_remembered_for_its_alert(void **state)
{
    struct deleted_copies deleted = { 0 };
    uint64_t db;

    (void)state;
    m.watch = note_deletion;
    m.arg = &deleted;
    (void)diverge();
    db = view_by_name(m.view, VIEW_SERVICE, "db")->key;
    assert_null(deleted_copies_describe(&deleted, db, 0));
    vanish(n[2], true);
    run();
    assert_string_equal(deleted_copies_describe(&deleted, db, 0),
                        "the diverged copy of volume data on n2 was removed, and its data is lost");
    assert_null(deleted_copies_describe(&deleted, db, m.now_ns / 1000000 + 1));
    m.watch = NULL;
    deleted_copies_fini(&deleted);
}

#define N(fn) cmocka_unit_test_setup_teardown(fn, setup_needs, teardown_needs)

int main(void)
{
    const struct CMUnitTest tests[] = {
        N(copy_is_needed_exactly_while_its_service_exists),
        N(jobs_and_global_services_need_their_volumes),
        N(slots_that_were_scaled_away_keep_their_volumes),
        N(written_volume_is_needed_as_long_as_its_service_exists),
        N(volume_of_the_previous_specification_is_needed),
        N(disposable_mount_is_released_and_a_shared_one_is_not),
        N(diverged_copy_is_needed_until_another_one_is_chosen),
        N(diverged_copy_outlasts_its_service),
        N(outdated_copy_is_not_released_for_a_token_that_the_record_lacks),
        N(outdated_copy_is_needed_while_the_home_lacks_its_own),
        N(unused_copy_is_released_unless_a_choice_is_due),
        N(slot_volume_is_needed_until_it_is_disposable_or_its_service_is_removed),
        N(report_is_bounded),
        N(volumes_of_other_nodes_are_found),
        T(deletion_of_a_diverged_copy_is_remembered_for_its_alert),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
