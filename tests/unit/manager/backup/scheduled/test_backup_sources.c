/* SPDX-License-Identifier: Apache-2.0
 * What the leader tells a run about the data that cannot be saved. */
#include "common/json/member.h"
#include "manager/api/backup/hosts_json.h"
#include "manager/api/backup/status_json.h"
#include "manager/dispatcher/image/unpublished.h"
#include "manager/volume/replicated/record.h"
#include "tests/unit/manager/volume/fixture.h"

#define SITE "docker.io/library/site:1"

static void note_service(struct inventory *inv, const Swarm__V1__Service *before,
                         const Swarm__V1__Service *after)
{
    inventory_note(inv, &(struct view_change){
                            .kind = VIEW_SERVICE, .key = 1, .before = before, .after = after });
}

static Swarm__V1__Service *service_with(const char *image)
{
    Swarm__V1__Service *s = build_service("site", 1);

    pb_set_string(&s->spec->task->container->image, image);
    pb_set_string(&s->spec->task->container->image_digest, "");
    return s;
}

static bool is_required(const struct inventory *inv)
{
    json_auto_t *images = unpublished_images(inv, false);

    return json_is_true(json_object_get(json_array_get(images, 0), "Required"));
}

static void worker_tag_is_required_unless_a_node_has_pulled_it(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = service_with("site:1");
    struct inventory *inv = inventory_new();

    (void)state;
    note_service(inv, NULL, s);
    assert_false(is_required(inv));
    inventory_set_origin(inv, SITE, IMAGE_ORIGIN(LOCAL));
    assert_true(is_required(inv));
    inventory_set_origin(inv, SITE, IMAGE_ORIGIN(REGISTRY));
    assert_false(is_required(inv));
    inventory_free(inv);
}

static void worker_tag_of_the_previous_specification_is_not_required(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *before = service_with("site:1");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *after = service_with("registry.example/site:2");
    struct inventory *inv = inventory_new();

    (void)state;
    after->previous_spec = pb_clone(before->spec);
    note_service(inv, NULL, before);
    note_service(inv, before, after);
    inventory_set_origin(inv, SITE, IMAGE_ORIGIN(LOCAL));
    assert_false(is_required(inv));
    inventory_free(inv);
}

static void put_replicated(const char *name, Swarm__V1__ReplicaConfig__State state,
                           uint64_t primary)
{
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct txn *x = model_begin(&m);

    config.state = state;
    config.primary = primary;
    record.config = &config;
    resource_put(x, m.view, RESOURCE_REPLICATED_VOLUME, name, &record);
    model_commit(&m, x);
}

static void replicated_volume_with_data_is_lost_when_its_primary_is_removed(void **state)
{
    json_auto_t *lost = NULL;

    (void)state;
    put_replicated("lost", REPLICA_STATE(SINGLE), n[0]);
    put_replicated("healthy", REPLICA_STATE(SINGLE), n[1]);
    put_replicated("empty", REPLICA_STATE(CREATING), n[0]);
    put_replicated("pending", REPLICA_STATE(PENDING), 0);
    model_delete(&m, n[0]);
    lost = api_backup_lost_json(m.view);
    assert_int_equal(json_array_size(lost), 1);
    assert_string_equal(json_string_value(json_object_get(json_array_get(lost, 0), "Name")),
                        "lost");
}

static void image_of_a_registry_is_listed_as_pulled(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = service_with("site:1");
    struct inventory *inv = inventory_new();
    json_auto_t *images = NULL;

    (void)state;
    note_service(inv, NULL, s);
    inventory_set_origin(inv, SITE, IMAGE_ORIGIN(REGISTRY));
    images = unpublished_images(inv, false);
    assert_true(json_is_true(json_object_get(json_array_get(images, 0), "Pulled")));
    inventory_free(inv);
}

static bool is_expected(const struct inventory *inv, bool truncated)
{
    json_auto_t *images = unpublished_images(inv, truncated);

    return json_is_true(json_object_get(json_array_get(images, 0), "Expected"));
}

static void unlisted_image_is_expected_if_a_list_is_truncated(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Service *s = service_with(
        "site:1@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef");
    struct inventory *inv = inventory_new();

    (void)state;
    note_service(inv, NULL, s);
    assert_true(is_required(inv));
    assert_false(is_expected(inv, false));
    assert_true(is_expected(inv, true));
    inventory_free(inv);
}

static void hosts_of_the_cluster_include_those_of_its_routes(void **state)
{
    Swarm__V1__Service *s = build_service("registry", 1);
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    json_auto_t *hosts = NULL;

    (void)state;
    build_label(s, "swarm.route", "a.example,port=5000");
    build_label(s, "traefik.http.routers.r.rule", "Host(`b.example`) || Host(`c.example`)");
    build_label(s, "description", "Host(`d.example`)");
    (void)model_create(&m, VIEW_SERVICE, s);
    hosts = api_backup_hosts_json(m.view);
    text = json_dumps(hosts, JSON_COMPACT);
    assert_non_null(strstr(text, "\"n2\""));
    assert_non_null(strstr(text, "\"a.example\",\"b.example\",\"c.example\"]"));
}

static void assert_state(uint64_t node, const char *name, const char *expected)
{
    json_auto_t *known = api_backup_node_json(m.view, view_node(m.view, node));

    assert_string_equal(sw_json_text(json_object_get(known, name), "CopyState"), expected);
}

static void home_of_a_removed_service_is_dangling(void **state)
{
    const uint64_t db = database("wait");

    (void)state;
    scale(db, 0);
    assert_state(n[0], "data", "current");
    model_delete(&m, db);
    run();
    assert_state(n[0], "data", "dangling");
}

static uint64_t start_with_folder(Swarm__V1__Service *s)
{
    Swarm__V1__Mount *mount = mounting(s, "/srv/db")->spec->task->container->mounts[0];
    uint64_t key;

    mount->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&mount->target, "/data");
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

static void write_folder(uint64_t node)
{
    Swarm__V1__NodeMount *mount = pb_new(&swarm__v1__node_mount__descriptor);
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    pb_set_string(&mount->service, "db");
    pb_set_string(&mount->target, "/data");
    pb_set_string(&mount->host_path, "/srv/db");
    mount->content = SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
    pb_add(&d->n_mounts, &d->mounts, mount);
    model_commit(&m, x);
    run();
}

static void turn_backups_off(uint64_t service)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    build_label(s, "swarm.backup", "off");
    model_update(&m, s);
}

static void folder_is_current_once_written_unless_a_label_leaves_it_out(void **state)
{
    const uint64_t db = start_with_folder(build_service("db", 1));

    (void)state;
    assert_state(n[0], "swarm-bind.srv.db", "unwritten");
    write_folder(n[0]);
    scale(db, 0);
    assert_state(n[0], "swarm-bind.srv.db", "current");
    turn_backups_off(db);
    assert_state(n[0], "swarm-bind.srv.db", "dangling");
}

static bool is_known(uint64_t node, const char *name)
{
    json_auto_t *known = api_backup_node_json(m.view, view_node(m.view, node));

    return json_object_get(known, name) != NULL;
}

static void diverged_folder_is_known_unless_a_label_leaves_it_out(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    build_label(s, "swarm.lost-volume", "new");
    db = start_with_folder(s);
    write_folder(n[0]);
    set_state(n[0], NODE_STATE(DOWN));
    assert_state(n[0], "swarm-bind.srv.db", "diverged");
    turn_backups_off(db);
    assert_false(is_known(n[0], "swarm-bind.srv.db"));
}

static void written_folder_of_a_global_service_is_known(void **state)
{
    const uint64_t db = start_with_folder(build_global("db"));

    (void)state;
    write_folder(n[1]);
    assert_false(is_known(n[0], "swarm-bind.srv.db"));
    assert_true(is_known(n[1], "swarm-bind.srv.db"));
    turn_backups_off(db);
    assert_false(is_known(n[1], "swarm-bind.srv.db"));
}

static void assert_lost(const char *expected)
{
    json_auto_t *lost = api_backup_lost_json(m.view);
    SW_CLEANUP(sw_free_ptr) char *text = json_dumps(lost, JSON_COMPACT | JSON_SORT_KEYS);

    assert_string_equal(text, expected);
}

static void home_on_a_removed_node_is_lost_unless_a_label_leaves_it_out(void **state)
{
    const uint64_t db = database("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    assert_lost("[]");
    model_delete(&m, n[0]);
    run();
    assert_lost("[{\"CopyID\":\"101\",\"CopyState\":\"current\",\"Hostname\":\"n0\","
                "\"Name\":\"data\"}]");
    turn_backups_off(db);
    assert_lost("[]");
}

static void vanished_home_is_lost_until_its_service_is_removed(void **state)
{
    const uint64_t db = database("wait");

    (void)state;
    vanish(n[0], false);
    run();
    assert_lost("[{\"CopyID\":\"101\",\"CopyState\":\"current\",\"Hostname\":\"n0\","
                "\"Name\":\"data\"}]");
    model_delete(&m, db);
    run();
    assert_lost("[]");
}

static void written_folder_of_a_removed_node_is_lost(void **state)
{
    (void)state;
    (void)start_with_folder(build_service("db", 1));
    write_folder(n[0]);
    model_delete(&m, n[0]);
    run();
    assert_lost("[{\"CopyState\":\"current\",\"Hostname\":\"n0\",\"Name\":\"swarm-bind.srv.db\"}]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(worker_tag_is_required_unless_a_node_has_pulled_it),
        T(worker_tag_of_the_previous_specification_is_not_required),
        T(image_of_a_registry_is_listed_as_pulled),
        T(unlisted_image_is_expected_if_a_list_is_truncated),
        T(home_of_a_removed_service_is_dangling),
        T(folder_is_current_once_written_unless_a_label_leaves_it_out),
        T(hosts_of_the_cluster_include_those_of_its_routes),
        T(replicated_volume_with_data_is_lost_when_its_primary_is_removed),
        T(diverged_folder_is_known_unless_a_label_leaves_it_out),
        T(written_folder_of_a_global_service_is_known),
        T(home_on_a_removed_node_is_lost_unless_a_label_leaves_it_out),
        T(vanished_home_is_lost_until_its_service_is_removed),
        T(written_folder_of_a_removed_node_is_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
