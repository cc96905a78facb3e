/* SPDX-License-Identifier: Apache-2.0
 * The engine API of a node, through its router without sockets. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/api/api_priv.h"
#include "agent/cluster/member/member.h"
#include "agent/image/disk.h"
#include "agent/image/peer/locate.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/http/exchange.h"
#include "common/http/server.h"
#include "common/io/timer.h"

typedef void located(void *arg, const struct image_facts *facts, const char *why);

struct fixture {
    uv_loop_t loop;
    char dir[64];
    struct image_store *images;
    struct agent_api api;
    struct image_swarm swarm;
    struct sw_err err;

    struct http_request *req;
    int status;
    char headers[1024];
    struct sw_buf body;
    bool reading;
    bool ended;

    int asked;        /* whether the manager is coming */
    char manager[96]; /* socket of a stand-in for the manager, "" when there is none */
    struct http_router *manager_router;
    struct http_server *manager_server;
    bool in_swarm;
    bool on_overlay; /* the network "front" is in use on this node */
    bool leave_force;
    char joined[64];
    struct sw_timer peers; /* delays the result of image_locate_digest() */
    located *digest_done;
    void *digest_arg;
};

/* ---- the transport --------------------------------------------------------------------------- */

static void on_start(void *t, const struct http_answer_head *head)
{
    struct fixture *f = t;

    f->status = head->status;
    for (size_t i = 0; i < head->n_headers; i++)
        snprintf(f->headers + strlen(f->headers), sizeof(f->headers) - strlen(f->headers),
                 "%s: %s\n", head->headers[i].name, head->headers[i].value);
    sw_buf_add(&f->body, head->body, head->len);
    sw_free(head->body);
}

static size_t on_write(void *t, const void *data, size_t len)
{
    sw_buf_add(&((struct fixture *)t)->body, data, len);
    return 0;
}

static void on_read(void *t, bool on)
{
    ((struct fixture *)t)->reading = on;
}

static void on_end(void *t, enum http_end how)
{
    (void)how;
    ((struct fixture *)t)->ended = true;
}

static const struct http_exchange_ops exchange_ops = { on_start, on_write, on_read, on_end };

/* Ask and wait for the answer. Return: the status. */
static int ask(struct fixture *f, const char *method, const char *target, const char *body,
               size_t len)
{
    struct http_exchange_head head = { .method = method,
                                       .target = target,
                                       .body_len = (int64_t)len };

    sw_buf_clear(&f->body);
    f->headers[0] = '\0';
    f->status = 0;
    f->ended = f->reading = false;
    assert_int_equal(http_exchange_new(&f->req, f->api.router, &head, &exchange_ops, f, &f->err),
                     0);
    if (len > 0 && f->reading && !f->ended) {
        http_exchange_body(f->req, body, len);
        if (!f->ended)
            http_exchange_body_end(f->req);
    }
    while (!f->ended)
        uv_run(&f->loop, UV_RUN_ONCE);
    return f->status;
}

static int get(struct fixture *f, const char *target)
{
    return ask(f, "GET", target, NULL, 0);
}

static const char *text(struct fixture *f)
{
    return sw_buf_str(&f->body);
}

static json_t *json(struct fixture *f)
{
    json_t *v = json_loads(text(f), 0, NULL);

    assert_non_null(v);
    return v;
}

/* ---- the rest of the agent, replaced by --wrap ----------------------------------------------- */

#define FAKE(type, name, ...)                                                                      \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

static struct fixture *current;

static void start_manager(struct fixture *f);

FAKE(void, member_facts, const struct member *m, struct member_facts *out)
{
    (void)m;
    *out = (struct member_facts){ .belongs = current->in_swarm, .trouble = "" };
    if (current->in_swarm)
        strcpy(out->id, "n1");
    if (current->manager[0] != '\0')
        out->manager_socket = current->manager;
}

FAKE(bool, member_manager_is_expected, const struct member *m, struct sw_err *err)
{
    (void)m, (void)err;
    if (++current->asked == 3)
        start_manager(current);
    return true;
}

FAKE(void, member_init, struct member *m, const json_t *body, member_answer *answer, void *arg)
{
    (void)m, (void)body;
    answer(arg, "n1", NULL);
}

FAKE(void, member_join, struct member *m, const json_t *body, member_answer *answer, void *arg)
{
    (void)m;
    snprintf(current->joined, sizeof(current->joined), "%s", docker_json_str(body, "JoinToken"));
    answer(arg, "n1", NULL);
}

FAKE(void, member_leave, struct member *m, bool force, member_answer *answer, void *arg)
{
    const struct sw_err err = { SW_E_PRECONDITION, "This node is not part of a swarm" };

    (void)m;
    current->leave_force = force;
    answer(arg, NULL, &err);
}

FAKE(void, container_view_each, const struct agent_api *a,
     void (*visit)(void *arg, const struct container_view *c), void *arg)
{
    (void)a;
    visit(arg, &(struct container_view){ .container_id = "abc", .name = "web", .running = true });
    visit(arg, &(struct container_view){ .container_id = "def", .name = "old" });
}

FAKE(const char *, ctr_table_log_driver, const struct ctr_table *all)
{
    (void)all;
    return "local";
}

FAKE(const Swarm__V1__Resources *, worker_resources, const struct worker *w)
{
    static const Swarm__V1__Resources none = SWARM__V1__RESOURCES__INIT;

    (void)w;
    return &none;
}

FAKE(int, container_host_cgroup_version, const struct container_host *host)
{
    (void)host;
    return 2;
}

static bool has_memory_cgroup = true;

FAKE(bool, container_host_has, const struct container_host *host, enum container_feature feature)
{
    (void)host;
    return feature == CONTAINER_HAS_MEMORY && has_memory_cgroup;
}

FAKE(bool, container_host_has_apparmor, const struct container_host *host)
{
    (void)host;
    return true;
}

FAKE(bool, container_host_remaps, const struct container_host *host)
{
    (void)host;
    return true;
}

static void on_peers_answer(void *arg)
{
    struct fixture *f = arg;

    f->digest_done(f->digest_arg, &(struct image_facts){ .manifest = "sha256:other" }, NULL);
}

FAKE(int, image_locate_digest, const struct image_swarm *s, const char *name, located *done,
     void *arg, struct sw_err *err)
{
    (void)s;
    if (strcmp(name, "there:1") != 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no such name");
    current->digest_done = done;
    current->digest_arg = arg;
    sw_timer_start(&current->peers, 0);
    return 0;
}

FAKE(int, image_locate, const struct image_swarm *s, const char *name, located *done, void *arg,
     struct sw_err *err)
{
    (void)s, (void)name, (void)done, (void)arg;
    current->asked++;
    return sw_err_set(err, SW_E_NOT_FOUND, "no swarm");
}

FAKE(void, image_names_given, struct image_names *all, const char *name)
{
    (void)all, (void)name;
}

FAKE(json_t *, api_overlay_list, const struct agent_api *a)
{
    (void)a;
    return current->on_overlay ? json_pack("[{s:s, s:s}]", "Name", "front", "Id", "xyz")
                               : json_array();
}

FAKE(void, api_overlay_add_members, const struct agent_api *a, json_t *network)
{
    (void)a;
    (void)json_object_set_new(network, "Containers", json_pack("{s:{}}", "abc"));
}

/* ---- a manager ------------------------------------------------------------------------------- */

static void manager_echo(struct http_request *req, void *arg)
{
    const char *digest = http_header(req, DOCKER_IMAGE_DIGEST_HEADER);
    char line[256];

    (void)arg;
    snprintf(line, sizeof(line), "%s %s %s%s", http_method(req), http_target(req),
             http_body(req, NULL), digest != NULL ? digest : "");
    http_reply(req, 201, "text/x", line, strlen(line));
}

static void manager_info(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_json(req, 200, json_pack("{s:{s:i, s:i}}", "Swarm", "Nodes", 3, "Managers", 1));
}

static void manager_networks(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_json(req, 200, json_pack("[{s:s, s:s}]", "Name", "ingress", "Id", "xyz"));
}

static void manager_fails(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_error(req, 500, "The swarm does not have a leader.");
}

static void manager_network(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_json(req, 200, json_pack("{s:s, s:n}", "Id", "xyz", "Containers"));
}

static const struct http_route manager_routes[] = {
    { "GET", "/networks/one", manager_network, HTTP_BODY_WHOLE, 0 },
    { "GET", "/info", manager_info, HTTP_BODY_WHOLE, 0 },
    { "GET", "/networks", manager_networks, HTTP_BODY_WHOLE, 0 },
    { "*", "/{x:.*}", manager_echo, HTTP_BODY_WHOLE, 0 },
};

static const struct http_route leaderless_routes[] = {
    { "*", "/{x:.*}", manager_fails, HTTP_BODY_WHOLE, 0 },
};

static void start_manager_with(struct fixture *f, const struct http_route *table, size_t n)
{
    struct http_router_options opt = { .engine = true };

    snprintf(f->manager, sizeof(f->manager), "%s/manager.sock", f->dir);
    assert_int_equal(http_router_new(&f->manager_router, &opt, &f->err), 0);
    assert_int_equal(http_router_add(f->manager_router, table, n, NULL, &f->err), 0);
    assert_int_equal(
        http_server_new(&f->manager_server, &f->loop, f->manager_router, NULL, &f->err), 0);
    assert_int_equal(
        http_server_listen_unix(f->manager_server, f->manager, 0600, (gid_t)-1, &f->err), 0);
}

static void start_manager(struct fixture *f)
{
    start_manager_with(f, manager_routes, SW_ARRAY_LEN(manager_routes));
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    struct image_store_options images = { 0 };

    *state = current = f;
    strcpy(f->dir, "/tmp/swarm-test-api-XXXXXX");
    if (mkdtemp(f->dir) == NULL)
        return -1;
    uv_loop_init(&f->loop);
    images.dir = f->dir;
    images.unpack_path = SWARM_UNPACK;
    if (image_store_open(&f->images, &f->loop, &images, &f->err) < 0)
        return -1;
    sw_timer_init(&f->peers, &f->loop, on_peers_answer, f);
    f->api = (struct agent_api){ .loop = &f->loop,
                                 .version = "0.1.0",
                                 .hostname = "node1",
                                 .state_dir = f->dir,
                                 .images = f->images,
                                 .swarm = &f->swarm };
    return agent_api_init(&f->api, &f->err);
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    struct sw_err err;

    sw_timer_fini(&f->peers);
    http_server_close(f->manager_server, NULL, NULL);
    image_store_close(f->images, NULL, NULL);
    uv_run(&f->loop, UV_RUN_DEFAULT);
    http_router_free(f->manager_router);
    agent_api_fini(&f->api);
    sw_buf_fini(&f->body);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    (void)disk_remove_tree(f->dir, &err);
    test_free(f);
    return 0;
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void ping_says_that_there_is_no_buildkit_and_no_swarm(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(get(f, "/v1.24/_ping"), 200);
    assert_string_equal(text(f), "OK");
    assert_non_null(strstr(f->headers, "Builder-Version: 1\n"));
    assert_non_null(strstr(f->headers, "Swarm: inactive\n"));
    assert_non_null(strstr(f->headers, "Api-Version: 1.51\n"));
    assert_non_null(strstr(f->headers, "Server: Docker/1.9.0 (linux)\n"));
    assert_non_null(strstr(f->headers, "Cache-Control: no-cache, no-store, must-revalidate\n"));
    assert_int_equal(ask(f, "HEAD", "/_ping", NULL, 0), 200);
    assert_string_equal(text(f), "");
}

static void version_has_what_clients_print(void **state)
{
    static const char *const keys[] = { "Version", "ApiVersion",    "MinAPIVersion", "GitCommit",
                                        "Os",      "KernelVersion", "GoVersion",     "Arch" };
    struct fixture *f = *state;
    json_t *v;

    assert_int_equal(get(f, "/version"), 200);
    v = json(f);
    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++)
        assert_non_null(json_string_value(json_object_get(v, keys[i])));
    assert_string_equal(json_string_value(json_object_get(
                            json_array_get(json_object_get(v, "Components"), 0), "Name")),
                        "Engine");
    assert_string_equal(json_string_value(json_object_get(v, "Version")), "1.9.0");
    assert_string_equal(json_string_value(json_object_get(
                            json_array_get(json_object_get(v, "Components"), 1), "Version")),
                        "0.1.0");
    json_decref(v);
}

static void info_merges_three_sources(void **state)
{
    struct fixture *f = *state;
    json_t *v, *swarm;

    f->api.labels = (const char *[]){ "zone=a" };
    f->api.warnings = (const char *[]){ "no swap" };
    f->api.n_labels = f->api.n_warnings = 1;
    assert_int_equal(get(f, "/info"), 200);
    v = json(f);
    swarm = json_object_get(v, "Swarm");
    assert_string_equal(json_string_value(json_object_get(swarm, "LocalNodeState")), "inactive");
    assert_true(json_is_null(json_object_get(swarm, "RemoteManagers")));
    assert_int_equal(json_integer_value(json_object_get(v, "Containers")), 2);
    json_decref(v);
    assert_non_null(strstr(text(f), "\"ContainersRunning\":1,"));
    assert_non_null(strstr(text(f), "\"LoggingDriver\":\"local\""));
    assert_non_null(strstr(text(f), "\"Name\":\"node1\""));
    assert_non_null(strstr(text(f), "\"CgroupVersion\":\"2\""));
    assert_non_null(strstr(text(f), "\"Labels\":[\"zone=a\"]"));
    assert_non_null(
        strstr(text(f), "[\"name=apparmor\",\"name=seccomp,profile=default\",\"name=userns\"]"));
    assert_non_null(strstr(text(f), "\"Warnings\":[\"WARNING: no swap\"]"));
    assert_non_null(strstr(text(f), "\"host\",\"ipvlan\",\"macvlan\",\"null\""));
    has_memory_cgroup = false;
    assert_int_equal(get(f, "/info"), 200);
    has_memory_cgroup = true;
    assert_non_null(strstr(text(f), "\"MemoryLimit\":false"));
    assert_non_null(strstr(text(f), "No memory limit support: add cgroup_enable=memory"));
    f->in_swarm = true;
    start_manager(f);
    assert_int_equal(get(f, "/info"), 200);
    v = json(f);
    swarm = json_object_get(v, "Swarm");
    assert_int_equal(json_integer_value(json_object_get(swarm, "Nodes")), 3);
    assert_string_equal(json_string_value(json_object_get(swarm, "NodeID")), "n1");
    json_decref(v);
}

static void swarm_routes_need_a_manager(void **state)
{
    static const char *const targets[] = {
        "/swarm",   "/nodes",   "/nodes/x",   "/services",
        "/tasks/y", "/secrets", "/configs/z", "/services/a/logs"
    };
    struct fixture *f = *state;

    assert_int_equal(get(f, "/swarm"), 503);
    assert_non_null(strstr(text(f), "connect this node to swarm"));
    f->in_swarm = true;
    for (size_t i = 0; i < SW_ARRAY_LEN(targets); i++) {
        assert_int_equal(get(f, targets[i]), 503);
        assert_non_null(strstr(text(f), "Worker nodes can't be used to view or modify"));
    }
    start_manager(f);
    assert_int_equal(ask(f, "POST", "/v1.44/services/create?x=%20", "{\"a\":1}", 7), 201);
    assert_string_equal(text(f), "POST /v1.44/services/create?x=%20 {\"a\":1}");
    assert_non_null(strstr(f->headers, "Content-Type: text/x\n"));
    assert_int_equal(ask(f, "DELETE", "/nodes/n?force=1", NULL, 0), 201);
    assert_string_equal(text(f), "DELETE /nodes/n?force=1 ");
}

/* Clients look there whether this is a manager. */
static void info_waits_for_a_manager_that_is_coming(void **state)
{
    struct fixture *f = *state;

    snprintf(f->manager, sizeof(f->manager), "%s/manager.sock", f->dir);
    assert_int_equal(get(f, "/info"), 200);
    assert_non_null(strstr(text(f), "\"Managers\":1"));
}

#define SERVICE(image) "{\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"" image "\"}}}"

/* What a bare image name means travels beside the specification, which stays as it is. */
static void a_services_image_is_looked_up_on_the_way(void **state)
{
    static const struct {
        const char *target, *body, *digest;
    } rows[] = {
        { "/services/create", SERVICE("there:1"), "sha256:other" },
        { "/services/s/update?version=3", SERVICE("there:1"), "sha256:other" },
        { "/services/create", SERVICE("nowhere:1"), "" },
        { "/services/create", SERVICE("there:1@sha256:x"), "" },
        { "/services/create", "{}", "" },
    };
    struct fixture *f = *state;

    start_manager(f);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        char want[256];

        snprintf(want, sizeof(want), "POST %s %s%s", rows[i].target, rows[i].body, rows[i].digest);
        assert_int_equal(ask(f, "POST", rows[i].target, rows[i].body, strlen(rows[i].body)), 201);
        assert_string_equal(text(f), want);
    }
}

/* When swarmd stops, all clients disconnect, and the call to the leader fails after the image store
 * has closed. */
static void lookup_stops_when_the_client_disconnects(void **state)
{
    static const char empty_tar[1024];
    struct http_exchange_head head = { .method = "GET", .target = "/distribution/there:1/json" };
    struct fixture *f = *state;

    if (geteuid() != 0)
        skip(); /* needs root to confine the archive reader */
    start_manager(f);
    assert_int_equal(ask(f, "POST", "/images/create?fromSrc=-&repo=there:1", empty_tar, 1024), 200);
    assert_int_equal(get(f, head.target), 404);
    assert_int_equal(f->asked, 1);
    assert_int_equal(http_exchange_new(&f->req, f->api.router, &head, &exchange_ops, f, &f->err),
                     0);
    assert_true(sw_timer_is_running(&f->peers));
    http_exchange_gone(f->req);
    while (sw_timer_is_running(&f->peers))
        uv_run(&f->loop, UV_RUN_ONCE);
    assert_int_equal(f->asked, 1);
}

static void joining_and_leaving_are_the_nodes(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(ask(f, "POST", "/swarm/init", "{}", 2), 200);
    assert_string_equal(text(f), "\"n1\"\n");
    assert_int_equal(ask(f, "POST", "/swarm/join", "{\"JoinToken\":\"t\"}", 17), 200);
    assert_string_equal(f->joined, "t");
    assert_int_equal(ask(f, "POST", "/swarm/join", "{", 1), 400);
    assert_int_equal(ask(f, "POST", "/swarm/leave?force=1", NULL, 0), 503);
    assert_true(f->leave_force);
    assert_string_equal(text(f), "{\"message\":\"This node is not part of a swarm\"}\n");
}

/* The node's own networks, and the overlays that its containers use, are listed without the
 * manager. */
static void networks_are_listed_without_a_leader(void **state)
{
    struct fixture *f = *state;
    json_t *v;

    f->on_overlay = true;
    start_manager_with(f, leaderless_routes, SW_ARRAY_LEN(leaderless_routes));
    assert_int_equal(get(f, "/networks"), 200);
    v = json(f);
    assert_int_equal(json_array_size(v), 4);
    json_decref(v);
    assert_int_equal(get(f, "/networks/front"), 200);
    assert_non_null(strstr(text(f), "xyz"));
    assert_int_equal(get(f, "/networks/unknown"), 500);
}

static void networks_are_merged(void **state)
{
    struct fixture *f = *state;
    json_t *v;

    assert_int_equal(get(f, "/networks"), 200);
    v = json(f);
    assert_int_equal(json_array_size(v), 3);
    json_decref(v);
    assert_int_equal(get(f, "/networks?filters=%7B%22name%22%3A%5B%22host%22%5D%7D"), 200);
    v = json(f);
    assert_int_equal(json_array_size(v), 1);
    json_decref(v);
    assert_int_equal(get(f, "/networks/none"), 200);
    assert_int_equal(get(f, "/networks/nosuch"), 404);
    assert_int_equal(ask(f, "DELETE", "/networks/bridge", NULL, 0), 403);
    assert_int_equal(ask(f, "POST", "/networks/create", "{\"Name\":\"x\"}", 12), 501);
    assert_int_equal(
        ask(f, "POST", "/networks/create", "{\"name\":\"x\",\"Driver\":\"overlay\"}", 31), 503);
    start_manager(f);
    assert_int_equal(get(f, "/networks"), 200);
    v = json(f);
    assert_int_equal(json_array_size(v), 4);
    json_decref(v);
    assert_int_equal(
        ask(f, "POST", "/networks/create", "{\"name\":\"x\",\"Driver\":\"overlay\"}", 31), 201);
    assert_string_equal(text(f), "POST /networks/create {\"name\":\"x\",\"Driver\":\"overlay\"}");
    /* The node adds its own containers to the manager's response. */
    assert_int_equal(get(f, "/networks/one"), 200);
    assert_string_equal(text(f),
                        "{\"Id\":\"xyz\",\"Containers\":{\"abc\":{}},\"EnableIPv4\":true}\n");
    assert_int_equal(get(f, "/networks/host"), 200);
    assert_non_null(strstr(text(f), "\"local\""));
    (void)get(f, "/networks/host?scope=swarm"); /* the managers' object */
    assert_non_null(strstr(text(f), "GET /networks/host?scope=swarm"));
}

static void what_is_known_but_absent_names_itself(void **state)
{
    static const struct {
        const char *method, *target, *what;
    } cases[] = {
        { "PUT", "/volumes/x", "updating cluster volumes" },
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(ask(f, cases[i].method, cases[i].target, NULL, 0), 501);
        assert_non_null(strstr(text(f), cases[i].what));
        assert_non_null(strstr(text(f), "not supported by swarmd"));
    }
    assert_int_equal(get(f, "/nosuch"), 404);
    assert_int_equal(ask(f, "PATCH", "/info", NULL, 0), 404);
    /* docker inspect walks these and must get on */
    assert_int_equal(get(f, "/plugins/x/json"), 404);
    assert_int_equal(get(f, "/distribution/a/b:1/json"), 404);
}

static void images_that_are_not_there(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(get(f, "/images/json"), 200);
    assert_string_equal(text(f), "[]\n");
    assert_int_equal(get(f, "/images/nosuch/json"), 404);
    assert_string_equal(text(f),
                        "{\"message\":\"no such image: nosuch: No such image: nosuch:latest\"}\n");
    assert_int_equal(ask(f, "DELETE", "/images/only:1?force=1", NULL, 0), 404);
    assert_string_equal(text(f), "{\"message\":\"No such image: only:1\"}\n");
    assert_int_equal(
        ask(f, "POST", "/images/nosuch/tag?repo=docker.io%2Flibrary%2Fx&tag=1", NULL, 0), 404);
    assert_int_equal(ask(f, "POST", "/images/prune", NULL, 0), 200);
    assert_string_equal(text(f), "{\"ImagesDeleted\":null,\"SpaceReclaimed\":0}\n");
    assert_int_equal(get(f, "/images/json?filters=foo"), 400);
}

static void a_bad_archive_is_told_with_status_200(void **state)
{
    struct fixture *f = *state;

    if (geteuid() != 0)
        skip(); /* needs root to confine the archive reader */
    assert_int_equal(ask(f, "POST", "/v1.44/images/load?quiet=1", "hello", 5), 200);
    assert_non_null(strstr(text(f), "{\"errorDetail\":{\"message\":\""));
    assert_non_null(strstr(text(f), "\"error\":\""));
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(ping_says_that_there_is_no_buildkit_and_no_swarm),
        T(version_has_what_clients_print),
        T(info_merges_three_sources),
        T(swarm_routes_need_a_manager),
        T(info_waits_for_a_manager_that_is_coming),
        T(a_services_image_is_looked_up_on_the_way),
        T(lookup_stops_when_the_client_disconnects),
        T(joining_and_leaving_are_the_nodes),
        T(networks_are_merged),
        T(networks_are_listed_without_a_leader),
        T(what_is_known_but_absent_names_itself),
        T(images_that_are_not_there),
        T(a_bad_archive_is_told_with_status_200),
    };

    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
