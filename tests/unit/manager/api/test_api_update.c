/* SPDX-License-Identifier: Apache-2.0
 * Partial updates, as docker-py sends them: members that are absent keep their values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/node/release.h"
#include "manager/api/api.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/https/policy/proxy_service.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
    bool follower;
    bool leaderless;
    bool loading;
} t;

static bool has_leader(void *arg)
{
    (void)arg;
    return !t.leaderless;
}

static bool leads(void *arg)
{
    (void)arg;
    return !t.follower;
}

static bool is_loaded(void *arg)
{
    (void)arg;
    return !t.loading;
}

static int setup(void **state)
{
    struct http_router_options ro = { .engine = true };
    struct api_options o = { .loop = &t.loop,
                             .control = &f.c,
                             .is_leader = leads,
                             .has_leader = has_leader,
                             .is_loaded = is_loaded };
    struct sw_err err;

    t.follower = t.leaderless = t.loading = false;
    (void)fake_setup(state);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    return 0;
}

static int teardown(void **state)
{
    api_free(t.api);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    return fake_teardown(state);
}

/* Posts to @path with the current version of the object @key. */
static void post(const char *path, uint64_t key, const char *body, int status, const char *text)
{
    struct answer a;
    char target[160];

    (void)snprintf(target, sizeof(target), "%s?version=%llu", path,
                   (unsigned long long)version_of(key));
    answer_ask(&a, t.router, "POST", target, body);
    if (a.req != NULL)
        decide();
    answer_is(&a, status, text);
}

static uint64_t a_manager(void)
{
    uint64_t key = model_node(&f.m, "a", 4000000000, 1 << 30);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Node *n = txn_edit(x, view_object(f.m.view, key));

    n->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    model_commit(&f.m, x);
    return key;
}

static const Swarm__V1__NodeSpec *node(uint64_t key)
{
    return ((const Swarm__V1__Node *)view_object(f.m.view, key)->msg)->spec;
}

static void draining_a_manager_keeps_its_role(void **state)
{
    uint64_t key = a_manager();
    char path[64];

    (void)state;
    (void)snprintf(path, sizeof(path), "/nodes/%s/update", id_of(key));
    post(path, key, "{\"Labels\":{\"disk\":\"ssd\"}}", 200, "");
    post(path, key, "{\"Availability\":\"drain\"}", 200, "");
    assert_int_equal(node(key)->desired_role, SWARM__V1__NODE_ROLE__MANAGER);
    assert_int_equal(node(key)->availability, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    assert_int_equal(node(key)->annotations->n_labels, 1);
    post(path, key, "{\"Role\":\"manager\",\"Labels\":{}}", 200, "");
    assert_int_equal(node(key)->availability, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    assert_int_equal(node(key)->annotations->n_labels, 0);
    post(path, key, "{\"Role\":\"\",\"Availability\":\"drain\"}", 400, "invalid Role: \\\"\\\"");
    post(path, key, "{\"Role\":\"manager\",\"Availability\":\"\"}", 400,
         "invalid Availability: \\\"\\\"");
}

static const Swarm__V1__ClusterSpec *swarm(void)
{
    return view_cluster(f.m.view)->spec;
}

/* What docker-py sends for swarm.update(snapshot_interval=6000) or a token rotation. It adds the
 * certificate expiry by itself. */
static void updating_one_swarm_setting_keeps_the_others(void **state)
{
    uint64_t key = view_cluster(f.m.view)->meta->key;

    (void)state;
    post("/swarm/update", key,
         "{\"Name\":\"default\",\"Orchestration\":{\"TaskHistoryRetentionLimit\":7},"
         "\"Dispatcher\":{\"HeartbeatPeriod\":4000000000},\"Labels\":{\"a\":\"b\"}}",
         200, "");
    post("/swarm/update", key,
         "{\"Raft\":{\"SnapshotInterval\":6000,\"KeepOldSnapshots\":null,\"HeartbeatTick\":0},"
         "\"CAConfig\":{\"NodeCertExpiry\":7776000000000000}}",
         200, "");
    assert_int_equal(swarm()->snapshot_interval, 6000);
    assert_int_equal(swarm()->task_history_limit, 7);
    assert_int_equal(swarm()->heartbeat_period_ns, 4000000000);
    assert_string_equal(swarm()->annotations->name, "default");
    assert_int_equal(swarm()->annotations->n_labels, 1);
    post("/swarm/update", key,
         "{\"Name\":\"\",\"Orchestration\":{\"TaskHistoryRetentionLimit\":0}}", 200, "");
    assert_int_equal(swarm()->task_history_limit, 0);
    assert_string_equal(swarm()->annotations->name, "default");
    post("/swarm/update", key, "{\"Name\":\"other\"}", 400, "swarm spec must be named");
}

/* Earlier versions accepted any name, and the Docker client sends it back with every update. */
static void swarm_with_a_custom_name_can_be_updated(void **state)
{
    uint64_t key = view_cluster(f.m.view)->meta->key;
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(f.m.view, key));

    (void)state;
    assert_int_equal(pb_set_string(&c->spec->annotations->name, "prod"), 0);
    model_commit(&f.m, x);
    post("/swarm/update", key,
         "{\"Name\":\"prod\",\"Orchestration\":{\"TaskHistoryRetentionLimit\":7}}", 200, "");
    assert_int_equal(swarm()->task_history_limit, 7);
    post("/swarm/update", key, "{\"Name\":\"other\"}", 400, "swarm spec must be named");
    post("/swarm/update", key, "{\"Name\":\"default\"}", 200, "");
}

static void unsupported_swarm_settings_are_accepted_except_keys(void **state)
{
    uint64_t key = view_cluster(f.m.view)->meta->key;

    (void)state;
    post("/swarm/update", key, "{\"Raft\":{\"ElectionTick\":3,\"KeepOldSnapshots\":2}}", 200, "");
    assert_int_equal(swarm()->keep_old_snapshots, 2);
    post("/swarm/update", key, "{\"Raft\":{\"ElectionTick\":0,\"KeepOldSnapshots\":0}}", 200, "");
    assert_int_equal(swarm()->election_tick, 3);
    assert_int_equal(swarm()->keep_old_snapshots, 0);
    post("/swarm/update", key, "{\"CAConfig\":{\"SigningCAKey\":\"x\"}}", 501,
         "an X.509 root certificate or key is not supported by swarmd: CAConfig.SigningCAKey");
    post("/swarm/update", key, "{\"TaskDefaults\":{\"LogDriver\":{\"Name\":\"local\"}}}", 200, "");
}

/* docker-py's service.update(image=...) omits the mode. That must not scale the service to 1. */
static void a_service_keeps_its_mode(void **state)
{
    uint64_t key = model_create(&f.m, VIEW_SERVICE, build_service("web", 3));
    const Swarm__V1__Service *s;
    char path[64];

    (void)state;
    (void)snprintf(path, sizeof(path), "/services/%s/update", id_of(key));
    post(path, key, "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:2\"}}}",
         200, "");
    s = view_object(f.m.view, key)->msg;
    assert_string_equal(s->spec->task->container->image, "web:2");
    assert_int_equal(s->spec->replicated->replicas, 3);
}

/* ---- specifications stored by earlier versions ----------------------------------------------- */

static void label(size_t *n, Swarm__V1__Label ***list, const char *key, const char *value)
{
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    assert_non_null(l);
    assert_int_equal(pb_set_string(&l->key, key), 0);
    assert_int_equal(pb_set_string(&l->value, value), 0);
    assert_int_equal(pb_add(n, list, l), 0);
}

static uint64_t an_old_service(void)
{
    Swarm__V1__Service *s = build_service("web", 3);
    Swarm__V1__TaskSpec *task = s->spec->task;
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    assert_int_equal(pb_set_string(&task->runtime, "container"), 0);
    task->resources = pb_new(&swarm__v1__resource_requirements__descriptor);
    task->resources->swap_bytes = pb_new(&swarm__v1__optional_int64__descriptor);
    task->resources->swap_bytes->value = 1000; /* without a memory limit */
    task->resources->swappiness = pb_new(&swarm__v1__optional_int64__descriptor);
    task->log_driver = pb_new(&swarm__v1__log_driver__descriptor);
    assert_int_equal(pb_set_string(&task->log_driver->name, "awslogs"), 0);
    label(&task->log_driver->n_options, &task->log_driver->options, "awslogs-group", "a");
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    m->has_volume_options = true;
    assert_int_equal(pb_set_string(&m->source, "data"), 0);
    assert_int_equal(pb_set_string(&m->target, "/data"), 0);
    assert_int_equal(pb_set_string(&m->volume_subpath, "web"), 0);
    assert_int_equal(pb_set_string(&m->volume_driver, "rexray"), 0);
    label(&m->n_volume_driver_opts, &m->volume_driver_opts, "size", "5");
    assert_int_equal(pb_add(&task->container->n_mounts, &task->container->mounts, m), 0);
    assert_int_equal(pb_set_string(&task->container->isolation, "process"), 0);
    return model_create(&f.m, VIEW_SERVICE, s);
}

/* Scales as clients do: posts the current specification with a new replica count. The text @from is
 * also replaced by @to. */
static void send_back(uint64_t key, const char *from, const char *to, int status, const char *text)
{
    const Swarm__V1__Service *s = view_object(f.m.view, key)->msg;
    json_t *shown = codec_write(&codec_service_spec, s->spec);
    json_t *mode = json_pack("{s:{s:i}}", "Replicated", "Replicas", 5);
    char path[64];
    char body[4096];
    char *old;
    char *at;

    assert_int_equal(json_object_set_new(shown, "Mode", mode), 0);
    old = json_dumps(shown, JSON_COMPACT);
    at = strstr(old, from);
    assert_non_null(at);
    (void)snprintf(body, sizeof(body), "%.*s%s%s", (int)(at - old), old, to, at + strlen(from));
    (void)snprintf(path, sizeof(path), "/services/%s/update", id_of(key));
    post(path, key, body, status, text);
    free(old);
    json_decref(shown);
}

static void service_with_stored_unsupported_fields_can_be_scaled(void **state)
{
    uint64_t key = an_old_service();
    const Swarm__V1__Service *s;

    (void)state;
    send_back(key, "", "", 200, "");
    s = view_object(f.m.view, key)->msg;
    assert_int_equal(s->spec->replicated->replicas, 5);
    /* Otherwise all tasks would be replaced. */
    assert_true(pb_equal(s->spec->task, s->previous_spec->task));
}

static void changed_subpath_is_applied(void **state)
{
    uint64_t key = an_old_service();
    const Swarm__V1__Service *s;

    (void)state;
    send_back(key, "\"Subpath\":\"web\"", "\"Subpath\":\"db\"", 200, "");
    s = view_object(f.m.view, key)->msg;
    assert_true(s->spec->task->container->mounts[0]->subpath_enabled);
}

static void new_volume_plugin_that_no_node_has_gets_a_warning(void **state)
{
    uint64_t key = an_old_service();

    (void)state;
    send_back(key, "\"rexray\"", "\"local\"", 200, "");
    send_back(key, "\"local\"", "\"rclone\"", 200, "no node has the volume plugin rclone");
}

static void changing_a_stored_unsupported_field_is_reported(void **state)
{
    static const struct {
        const char *from, *to;
        int status;
        const char *text;
    } cases[] = {
        { "\"awslogs\"", "\"splunk\"", 400, "log driver not supported by swarmd: \\\"splunk\\\"" },
        { "\"rexray\",\"Options\":{", "\"local\",\"Options\":{\"mode\":\"1\",", 200,
          "DriverConfig.Options.mode is ignored" },
        { "\"MemorySwappiness\":0", "\"MemorySwappiness\":9", 200,
          "TaskTemplate.Resources.MemorySwappiness is ignored" },
        { "\"process\"", "\"hyperv\"", 200, "TaskTemplate.ContainerSpec.Isolation is ignored" },
    };
    uint64_t key = an_old_service();

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++)
        send_back(key, cases[i].from, cases[i].to, cases[i].status, cases[i].text);
}

/* Single quotes in @json stand for double ones. */
static void ask(const char *path, const char *json, int status, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *body = sw_strdup(json);
    struct answer a;

    for (char *p = strchr(body, '\''); p != NULL; p = strchr(p, '\''))
        *p = '"';
    answer_ask(&a, t.router, "POST", path, body);
    if (a.req != NULL)
        decide();
    answer_is(&a, status, text);
}

static void create(const char *path, const char *json, const char *warning)
{
    ask(path, json, 201, warning);
}

/* @container, @task: more members, each after a comma. Return: what has been stored. */
static const Swarm__V1__TaskSpec *create_service(const char *name, const char *container,
                                                 const char *task, const char *warning)
{
    SW_CLEANUP(sw_free_ptr)
    char *body = sw_asprintf("{'Name':'%s','TaskTemplate':{'ContainerSpec':{'Image':'a'%s}%s}}",
                             name, container, task);

    create("/services/create", body, warning);
    return view_as_service(view_by_name(f.m.view, VIEW_SERVICE, name))->s->spec->task;
}

static void unusable_values_are_refused(void **state)
{
    static const char *const cases[][3] = {
        /* members of the container, members of the task, the refusal */
        { "", ",'Resources':{'SwapBytes':5}", "requires a memory limit: 5" },
        { "",
          ",'Resources':{'Reservations':{'GenericResources':[{'DiscreteResourceSpec':{'Kind':'gpu',"
          "'Value':-2}}]}}",
          "must not be negative" },
        { "",
          ",'Networks':[{'Target':'n','DriverOpts':{'com.docker.network.endpoint.ifname':'a/b'}}]",
          "invalid interface name" },
        { "", ",'LogDriver':{'Name':'local','Options':{'gelf-address':'z'}}", "gelf-address" },
        { ",'Hostname':'h\\n'", "", "host name" },
        { ",'Hosts':['::1\\ta\\nb']", "", "extra host" },
        { ",'Mounts':[{'Type':'volume','Target':'/v','VolumeOptions':{'Subpath':'s'}}]", "",
          "Subpath needs a named volume" },
        { ",'Mounts':[{'Type':'volume','Target':'/v','TmpfsOptions':{'Options':[['exec']]}}]", "",
          "needs the type tmpfs" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *body = sw_asprintf("{'Name':'a','TaskTemplate':{'ContainerSpec':{'Image':'a'%s}%s}}",
                                 cases[i][0], cases[i][1]);

        ask("/services/create", body, 400, cases[i][2]);
    }
    ask("/networks/create",
        "{'Name':'n','Driver':'overlay','IPAM':{'Config':[{'Subnet':'10.8.0.0/24',"
        "'IPRange':'10.8.0.0/23'}]}}",
        400, "is not a subnet of 10.8.0.0/24");
}

static void unsupported_fields_are_dropped_with_a_warning(void **state)
{
    const Swarm__V1__TaskSpec *s;

    (void)state;
    s = create_service("f", "", ",'LogDriver':{'Name':'local','Options':{'x':'y','max-file':'2'}}",
                       "LogDriver.Options.x is ignored");
    assert_int_equal(s->log_driver->n_options, 1);
    s = create_service("g",
                       ",'Mounts':[{'Type':'volume','Target':'/v','ImageOptions':{'Subpath':'s'}}]",
                       "", "Mounts.ImageOptions.Subpath is ignored");
    assert_string_equal(s->container->mounts[0]->volume_subpath, "");
    create("/networks/create",
           "{'Name':'m','Driver':'overlay','Options':{'x':'y'},'IPAM':{'Options':{'x':'y'}}}",
           "swarmd. IPAM.Options is ignored");
}

static void many_mounts_get_a_warning(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf mounts = SW_BUF_INIT;

    (void)state;
    for (int i = 0; i < 1025; i++)
        sw_buf_printf(&mounts, ",%s{'Type':'tmpfs','Target':'/%d'}", i == 0 ? "'Mounts':[" : "", i);
    sw_buf_printf(&mounts, "]");
    assert_int_equal(
        create_service("a", sw_buf_str(&mounts), "", "more than 1024 mounts")->container->n_mounts,
        1025);
}

static void large_specification_gets_a_warning(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf env = SW_BUF_INIT;

    (void)state;
    for (int i = 0; i < 3; i++)
        sw_buf_printf(&env, ",%s'V%d=%0100000d'", i == 0 ? "'Env':[" : "", i, 0);
    sw_buf_puts(&env, "]");
    (void)create_service("a", sw_buf_str(&env), "", "has 293 KiB. Above about 250 KiB");
}

/* Return: the response, for json_decref(). */
static json_t *get_as(const char *agent, const char *target)
{
    const struct http_header header = { "User-Agent", agent };
    struct answer a;
    json_t *value;

    answer_ask_with(&a, t.router, target, &header);
    while (a.req != NULL && uv_run(&t.loop, UV_RUN_NOWAIT) != 0)
        continue;
    value = json_loads(sw_buf_str(&a.body), 0, NULL);
    answer_is(&a, 200, "");
    return value;
}

static void expect_image(const char *member, const char *image)
{
    json_auto_t *service = get_as("test", "/services/a");
    const char *found = NULL;

    (void)json_unpack(service, "{s:{s:{s:{s:s}}}}", member, "TaskTemplate", "ContainerSpec",
                      "Image", &found);
    assert_string_equal(found != NULL ? found : "none", image);
}

static void repeated_update_changes_previous_spec_but_not_the_rollback_target(void **state)
{
    static const char to_b[] =
        "{\"Name\":\"a\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"b\"}}}";
    static const char to_c[] =
        "{\"Name\":\"a\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"c\"}}}";
    uint64_t key;

    (void)state;
    (void)create_service("a", "", "", "");
    key = view_by_name(f.m.view, VIEW_SERVICE, "a")->key;
    post("/services/a/update", key, to_b, 200, "");
    expect_image("PreviousSpec", "a");
    expect_image("RollbackSpec", "none");
    post("/services/a/update", key, to_b, 200, "");
    expect_image("PreviousSpec", "b");
    expect_image("RollbackSpec", "a");
    post("/services/a/update", key, to_c, 200, "");
    expect_image("PreviousSpec", "b");
    expect_image("RollbackSpec", "none");
}

static void store_label(uint64_t service, const char *key, const char *value)
{
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Service *s = txn_edit(x, view_object(f.m.view, service));
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&l->key, key);
    pb_set_string(&l->value, value);
    pb_add(&s->spec->annotations->n_labels, &s->spec->annotations->labels, l);
    model_commit(&f.m, x);
}

static void update_labels(uint64_t key, const char *labels, int replicas, int status,
                          const char *text)
{
    SW_CLEANUP(sw_free_ptr)
    char *body = sw_asprintf("{'Name':'a','Labels':{%s},'Mode':{'Replicated':{'Replicas':%d}},"
                             "'TaskTemplate':{'ContainerSpec':{'Image':'a'}}}",
                             labels, replicas);
    char path[64];

    (void)snprintf(path, sizeof(path), "/services/a/update?version=%llu",
                   (unsigned long long)version_of(key));
    ask(path, body, status, text);
}

static void stored_wrong_labels_allow_scaling_and_rollback_but_no_new_ones(void **state)
{
    static const char stored[] =
        "'swarm.hostip':'::','swarm.host-ip.81':'::','swarm.lost-volume':'weight'";
    const struct view_service *s;
    char path[80];

    (void)state;
    (void)create_service("a", "", "", "");
    s = view_as_service(view_by_name(f.m.view, VIEW_SERVICE, "a"));
    update_labels(s->o->key, stored, 1, 400,
                  "label swarm.host-ip.81: must end with a published port");
    store_label(s->o->key, "swarm.host-ip.81", "::");
    store_label(s->o->key, "swarm.hostip", "::");
    store_label(s->o->key, "swarm.lost-volume", "weight");
    update_labels(s->o->key, stored, 3, 200, "");
    update_labels(s->o->key, "'swarm.lost-volume':'wiat'", 3, 400, "must be new or wait");
    update_labels(s->o->key, "'swarm.exclusive.lease':'9s'", 3, 400, "needs swarm.exclusive=true");
    update_labels(s->o->key, "", 3, 200, "");
    (void)snprintf(path, sizeof(path), "/services/a/update?rollback=previous&version=%llu",
                   (unsigned long long)version_of(s->o->key));
    ask(path, "{}", 200, "");
    assert_string_equal(view_label(s->s->spec->annotations, "swarm.lost-volume"), "weight");
}

static void schedule_implies_a_job_mode_but_never_changes_one(void **state)
{
    static const char rest[] =
        "\"Labels\":{\"swarm.cron\":\"@daily\"},\"Mode\":{\"Replicated\":{\"Replicas\":2}},"
        "\"UpdateConfig\":{\"Parallelism\":1},\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}"
        "}}";
    SW_CLEANUP(sw_free_ptr) char *job = sw_asprintf("{\"Name\":\"job\",%s", rest);
    SW_CLEANUP(sw_free_ptr) char *web = sw_asprintf("{\"Name\":\"web\",%s", rest);
    const struct view_service *s;

    (void)state;
    create("/services/create", job, "gets the mode replicated-job");
    s = view_as_service(view_by_name(f.m.view, VIEW_SERVICE, "job"));
    post("/services/job/update", s->o->key, job, 200, "UpdateConfig is ignored");
    assert_non_null(s->s->cron);
    assert_int_equal(s->s->spec->replicated_job->total_completions, 2);
    create("/services/create",
           "{'Name':'all','Labels':{'swarm.cron':'@daily'},'Mode':{'Global':{}},"
           "'TaskTemplate':{'ContainerSpec':{'Image':'a'}}}",
           "gets the mode global-job");
    ask("/services/create",
        "{'Name':'unset','Labels':{'swarm.cron':''},'Mode':{'Global':{}},"
        "'TaskTemplate':{'ContainerSpec':{'Image':'a'}}}",
        400, "swarm.cron");

    (void)create_service("web", "", "", "");
    s = view_as_service(view_by_name(f.m.view, VIEW_SERVICE, "web"));
    post("/services/web/update", s->o->key, web, 400, "needs the mode replicated-job");
    assert_null(s->s->job_status);
}

static size_t count_as(const char *agent, const char *path, const char *filters)
{
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("%s?filters={%s}", path, filters);
    json_auto_t *list = get_as(agent, target);

    assert_true(json_is_array(list));
    return json_array_size(list);
}

static void proxy_is_listed_only_for_our_client_or_on_request(void **state)
{
    static const char *const paths[] = { "/services", "/tasks" };
    static const Swarm__V1__HttpsSettings settings = SWARM__V1__HTTPS_SETTINGS__INIT;
    Swarm__V1__Service *proxy = build_global("swarm-proxy");

    (void)state;
    (void)a_manager();
    pb_free(proxy->spec);
    proxy->spec = proxy_service_spec(&settings, NULL, 0);
    pb_free(sw_steal(proxy->spec->task->placement));
    (void)model_create(&f.m, VIEW_SERVICE, proxy);
    (void)model_create(&f.m, VIEW_SERVICE, build_global("web"));
    model_settle(&f.m);
    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++) {
        const size_t each = count_as("test", paths[i], "\"runtime\":[\"proxy\"]");

        assert_int_not_equal(each, 0);
        assert_int_equal(count_as("Docker-Client/28.2.2", paths[i], ""), each);
        assert_int_equal(count_as("swarm-cli", paths[i], ""), 2 * each);
        assert_int_equal(count_as("swarm-cli", paths[i], "\"runtime\":[\"container\"]"), each);
        assert_int_equal(count_as("test", paths[i], "\"runtime\":[\"container\",\"proxy\"]"),
                         2 * each);
        assert_int_equal(count_as("test", paths[i], "\"runtime\":[\"plugin\"]"), 0);
        assert_int_equal(count_as("test", paths[i], "\"name\":[\"swarm\"]"), 0);
    }
    assert_int_equal(count_as("test", "/services", "\"name\":[\"swarm-proxy\"]"), 1);
    assert_int_not_equal(count_as("test", "/tasks", "\"service\":[\"swarm-proxy\"]"), 0);
}

/* ---- a cluster with a node of the previous release ---- */

#define MIXED       "needs swarm 3.0 on every node, and it is missing on a:"
#define NEW_SERVICE "{\"Name\":\"new\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}}}"

static void set_release(uint64_t key, uint32_t release)
{
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(f.m.view, VIEW_CLUSTER, 0));

    c->release = txn_edit_node(x, view_node(f.m.view, key))->description->release = release;
    model_commit(&f.m, x);
}

/* Its first port is open, as 1.9 stored it. The default would close it. */
static uint64_t a_database(void)
{
    Swarm__V1__Service *s = build_service("db", 1);

    build_publish(s, 5432, 5432, false);
    build_publish(s, 9187, 9187, false);
    pb_set_string(&s->spec->endpoint->ports[1]->host_ip, "127.0.0.1");
    pb_set_string(&s->spec->task->runtime, "container");
    return model_create(&f.m, VIEW_SERVICE, s);
}

/* Reads the service db with @query, and posts its specification with the members of @changes. Like Docker's
 * client, it drops HostIP. */
static void change_database(const char *query, const char *changes, int status, const char *text)
{
    json_auto_t *patch = json_loads(changes, 0, NULL);
    SW_CLEANUP(sw_free_ptr) char *body = NULL;
    json_auto_t *service = NULL;
    json_t *spec, *port;
    struct answer a;
    size_t i;

    answer_ask(&a, t.router, "GET", query, NULL);
    service = json_loads(sw_buf_str(&a.body), 0, NULL);
    answer_is(&a, 200, "");
    spec = json_object_get(service, "Spec");
    json_array_foreach(json_object_get(json_object_get(spec, "EndpointSpec"), "Ports"), i,
                       port)(void) json_object_del(port, "HostIP");
    assert_int_equal(json_object_update_recursive(spec, patch), 0);
    body = json_dumps(spec, 0);
    post("/services/db/update", view_by_name(f.m.view, VIEW_SERVICE, "db")->key, body, status,
         text);
}

static void services_are_created_and_changed_only_when_every_node_is_upgraded(void **state)
{
    static const char *const changes[] = {
        "{\"Labels\":{\"a\":\"b\"}}",
        ("{\"Mode\":{\"Replicated\":{\"Replicas\":2}},\"TaskTemplate\":{\"ContainerSpec\":{"
         "\"Image\":\"b\"}}}"),
        "{\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":6379,\"PublishedPort\":6379}]}}",
    };
    const uint64_t manager = a_manager();

    (void)state;
    set_release(manager, SW_RELEASE_PREVIOUS);
    (void)a_database();
    post("/services/create", manager, NEW_SERVICE, 400, "a deploy " MIXED);
    post("/services/preview", manager, NEW_SERVICE, 400, "a deploy " MIXED);
    for (size_t i = 0; i < SW_ARRAY_LEN(changes); i++)
        change_database("/services/db", changes[i], 400, "changing a service " MIXED);
    set_release(manager, SW_RELEASE);
    post("/services/create", manager, NEW_SERVICE, 201, "");
    change_database("/services/db", changes[2], 200, "");
}

static void scaling_and_restarts_store_no_new_default_in_a_mixed_cluster(void **state)
{
    const uint64_t db = a_database();
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ServiceSpec *expected = pb_clone(view_service(f.m.view, db)->s->spec);
    struct answer a;
    char target[96];

    (void)state;
    set_release(a_manager(), SW_RELEASE_PREVIOUS);
    change_database("/services/db", "{\"TaskTemplate\":{\"ForceUpdate\":1}}", 200, "");
    expected->task->force_update = 1;
    assert_true(pb_equal(view_service(f.m.view, db)->s->spec, expected));
    change_database("/services/db?insertDefaults=true",
                    "{\"Mode\":{\"Replicated\":{\"Replicas\":0}}}", 200, "");
    expected->replicated->replicas = 0;
    assert_true(pb_equal(view_service(f.m.view, db)->s->spec, expected));

    (void)snprintf(target, sizeof(target), "/services/db/update?rollback=previous&version=%llu",
                   (unsigned long long)version_of(db));
    answer_ask(&a, t.router, "POST", target, "{}");
    decide();
    answer_is(&a, 200, "");
    expected->replicated->replicas = 1;
    assert_true(pb_equal(view_service(f.m.view, db)->s->spec, expected));
}

/* The follower has no connection to the leader here, so it must not try to forward the requests. */
static void follower_loads_its_view_and_refuses_before_it_forwards(void **state)
{
    static const char *const targets[] = { "/services/create", "/services/preview",
                                           "/services/db/update?version=1" };
    struct answer a[SW_ARRAY_LEN(targets)];

    (void)state;
    t.follower = t.loading = true;
    for (size_t i = 0; i < SW_ARRAY_LEN(targets); i++) {
        answer_ask(&a[i], t.router, "POST", targets[i], NEW_SERVICE);
        assert_non_null(a[i].req);
    }
    set_release(a_manager(), SW_RELEASE_PREVIOUS);
    (void)a_database();
    t.loading = false;
    for (size_t i = 0; i < SW_ARRAY_LEN(targets); i++) {
        for (int n = 0; n < 100 && a[i].req != NULL; n++)
            (void)uv_run(&t.loop, UV_RUN_ONCE);
        answer_is(&a[i], 400, MIXED);
    }
}

static void follower_without_a_leader_does_not_judge_by_its_incomplete_view(void **state)
{
    struct answer a;

    (void)state;
    t.follower = t.leaderless = t.loading = true;
    set_release(a_manager(), SW_RELEASE_PREVIOUS);
    answer_ask(&a, t.router, "POST", "/services/create", NEW_SERVICE);
    assert_non_null(a.req);
    api_stop(t.api);
    answer_is(&a, 503, "does not have a leader");
}

static void swarm_shows_its_release(void **state)
{
    struct answer a;

    (void)state;
    set_release(a_manager(), SW_RELEASE_PREVIOUS);
    answer_ask(&a, t.router, "GET", "/swarm", NULL);
    answer_is(&a, 200, "\"Release\":16");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(draining_a_manager_keeps_its_role),
        T(updating_one_swarm_setting_keeps_the_others),
        T(a_service_keeps_its_mode),
        T(unsupported_swarm_settings_are_accepted_except_keys),
        T(swarm_with_a_custom_name_can_be_updated),
        T(service_with_stored_unsupported_fields_can_be_scaled),
        T(changed_subpath_is_applied),
        T(new_volume_plugin_that_no_node_has_gets_a_warning),
        T(changing_a_stored_unsupported_field_is_reported),
        T(unusable_values_are_refused),
        T(unsupported_fields_are_dropped_with_a_warning),
        T(services_are_created_and_changed_only_when_every_node_is_upgraded),
        T(scaling_and_restarts_store_no_new_default_in_a_mixed_cluster),
        T(follower_loads_its_view_and_refuses_before_it_forwards),
        T(follower_without_a_leader_does_not_judge_by_its_incomplete_view),
        T(swarm_shows_its_release),
        T(many_mounts_get_a_warning),
        T(large_specification_gets_a_warning),
        T(repeated_update_changes_previous_spec_but_not_the_rollback_target),
        T(schedule_implies_a_job_mode_but_never_changes_one),
        T(stored_wrong_labels_allow_scaling_and_rollback_but_no_new_ones),
        T(proxy_is_listed_only_for_our_client_or_on_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
