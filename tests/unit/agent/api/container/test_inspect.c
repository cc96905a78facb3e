/* SPDX-License-Identifier: Apache-2.0
 * One container as docker ps and docker inspect show it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "agent/api/api_priv.h"
#include "agent/image/image.h"
#include "agent/net/local.h"
#include "common/base/macro.h"
#include "tests/lib/test_clock.h"

#define TEXT(s) ((char[]){ s })
#define S       SW_NS_PER_S
#define NOW     TEST_REAL_NS

static const struct agent_api node = { .hostname = "node1",
                                       .state_dir = "/v",
                                       .images = (struct image_store *)(uintptr_t)16 };
static struct net_result *on_networks; /* NULL: the container is on no network */

static struct {
    struct container_view ctr;
    Swarm__V1__ContainerConfig spec;
    Swarm__V1__ContainerSpec container;
    Swarm__V1__StandaloneOptions options;
} t;

/* ---- fakes for the node's modules ---- */

static struct image_config image = { .id = "sha256:1",
                                     .cmd = (char *[]){ TEXT("serve"), TEXT("-v") },
                                     .n_cmd = 2,
                                     .user = TEXT(""),
                                     .workdir = TEXT("/srv"),
                                     .stop_signal = TEXT("") };

int image_resolve(const struct image_store *s, const char *what, struct image_config **out,
                  struct sw_err *err)
{
    (void)err;
    assert_ptr_equal(s, node.images);
    assert_string_equal(what, image.id);
    *out = &image;
    return 0;
}

int __wrap_image_find(const struct image_store *s, const char *what, const struct image **out,
                      struct sw_err *err);
int __wrap_image_find(const struct image_store *s, const char *what, const struct image **out,
                      struct sw_err *err)
{
    (void)s, (void)out;
    return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %s", what);
}

void image_config_free(struct image_config *c)
{
    (void)c;
}

void container_view_each(const struct agent_api *n,
                         void (*visit)(void *arg, const struct container_view *b), void *arg)
{
    assert_ptr_equal(n, &node);
    visit(arg, &t.ctr);
}

bool container_view_standalone(const struct agent_api *n, const char *id,
                               void (*visit)(void *arg, const struct container_view *b), void *arg)
{
    (void)n;
    (void)id;
    (void)visit;
    (void)arg;
    return false;
}

const struct net_result *__wrap_net_result_of(const struct net *net, const char *container_id);
const struct net_result *__wrap_net_result_of(const struct net *net, const char *container_id)
{
    (void)net;
    (void)container_id;
    return on_networks;
}

const Swarm__V1__NetworkTable *__wrap_net_table_of(const struct net *net, uint64_t key);
const Swarm__V1__NetworkTable *__wrap_net_table_of(const struct net *net, uint64_t key)
{
    (void)net;
    (void)key;
    return NULL;
}

const Swarm__V1__NetworkTable *__wrap_net_table_find(const struct net *net, const char *name);
const Swarm__V1__NetworkTable *__wrap_net_table_find(const struct net *net, const char *name)
{
    (void)net;
    (void)name;
    return NULL;
}

/* ---- tests ----------------------------------------------------------------------------------- */

static int setup(void **state)
{
    static char name[] = "web:1";

    (void)state;
    test_clock_reset();
    memset(&t, 0, sizeof(t));
    swarm__v1__container_config__init(&t.spec);
    swarm__v1__container_spec__init(&t.container);
    swarm__v1__standalone_options__init(&t.options);
    t.spec.container = &t.container;
    t.spec.options = &t.options;
    t.container.image = name;
    t.ctr = (struct container_view){ .spec = &t.spec,
                                     .standalone = true,
                                     .name = "web",
                                     .container_id = "c0ffee",
                                     .image_id = "sha256:1",
                                     .bundle = "/b/c0ffee",
                                     .state = "created",
                                     .error = "",
                                     .created_ns = NOW - 7200 * S };
    on_networks = NULL;
    return 0;
}

static const char *text(const json_t *o, const char *key)
{
    const char *s = json_string_value(json_object_get(o, key));

    return s != NULL ? s : "(none)";
}

/* The container started two hours ago and, where it has exited, did so five minutes ago. */
static void status_shows_the_state_and_its_duration(void **state)
{
    static const struct {
        bool started, running, paused, restarting;
        int code;
        const char *health, *want;
    } rows[] = {
        { false, false, false, false, 0, NULL, "Created" },
        { true, true, false, false, 0, NULL, "Up 2 hours" },
        { true, true, true, false, 0, NULL, "Up 2 hours (Paused)" },
        { true, true, false, false, 0, "starting", "Up 2 hours (health: starting)" },
        { true, true, false, false, 0, "unhealthy", "Up 2 hours (unhealthy)" },
        { true, false, false, false, 3, "unhealthy", "Exited (3) 5 minutes ago" },
        { true, false, false, true, 4, NULL, "Restarting (4) 5 minutes ago" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_t *list;

        t.ctr.started_ns = rows[i].started ? NOW - 7200 * S : 0;
        t.ctr.finished_ns = rows[i].started && !rows[i].running ? NOW - 300 * S : 0;
        t.ctr.running = rows[i].running;
        t.ctr.paused = rows[i].paused;
        t.ctr.restarting = rows[i].restarting;
        t.ctr.exit_code = rows[i].code;
        t.ctr.health = rows[i].health;
        list = api_container_list(&node, true);
        assert_string_equal(text(json_array_get(list, 0), "Status"), rows[i].want);
        json_decref(list);
        list = api_container_list(&node, false);
        assert_int_equal(json_array_size(list), rows[i].running || rows[i].restarting);
        json_decref(list);
    }
}

static void only_a_task_keeps_an_image_name_that_the_node_lacks(void **state)
{
    (void)state;
    for (int standalone = 0; standalone <= 1; standalone++) {
        json_t *list;

        t.ctr.standalone = standalone;
        list = api_container_list(&node, true);
        assert_string_equal(text(json_array_get(list, 0), "Image"),
                            standalone ? "sha256:1" : "web:1");
        json_decref(list);
    }
}

static json_t *inspect(void)
{
    struct sw_err err;
    json_t *o = NULL;

    assert_int_equal(api_container_inspect(&node, "web", &o, &err), 0);
    return o;
}

static void inspect_shows_times_and_exit_status(void **state)
{
    const json_t *s;
    json_t *o;

    (void)state;
    t.ctr.state = "exited";
    t.ctr.started_ns = NOW - 60 * S;
    t.ctr.finished_ns = NOW;
    t.ctr.exit_code = 137;
    t.ctr.oom_killed = true;
    t.ctr.restarts = 2;
    o = inspect();
    s = json_object_get(o, "State");
    assert_string_equal(text(o, "Created"), "2023-11-14T20:13:20Z");
    assert_string_equal(text(s, "StartedAt"), "2023-11-14T22:12:20Z");
    assert_string_equal(text(s, "FinishedAt"), "2023-11-14T22:13:20Z");
    assert_string_equal(text(s, "Status"), "exited");
    assert_int_equal(json_integer_value(json_object_get(s, "ExitCode")), 137);
    assert_int_equal(json_integer_value(json_object_get(s, "Pid")), 0);
    assert_true(json_is_true(json_object_get(s, "OOMKilled")));
    assert_true(json_is_false(json_object_get(s, "Running")));
    assert_int_equal(json_integer_value(json_object_get(o, "RestartCount")), 2);
    assert_string_equal(text(o, "Path"), "serve");
    assert_string_equal(text(o, "Name"), "/web");
    json_decref(o);
}

static void inspect_shows_addresses_and_ports(void **state)
{
    Swarm__V1__PortConfig udp = SWARM__V1__PORT_CONFIG__INIT;
    Swarm__V1__PortConfig tcp = SWARM__V1__PORT_CONFIG__INIT;
    struct net_result r = { .ifaces = { { .addr = 0xac130002,
                                          .prefix_len = 16,
                                          .gateway = 0xac130001,
                                          .mac = { 2, 0x42, 0xac, 0x13, 0, 2 } } },
                            .n_ifaces = 1 };
    const json_t *n;
    const json_t *p;
    json_t *o;

    (void)state;
    udp.protocol = SWARM__V1__PORT_CONFIG__PROTOCOL__UDP;
    udp.target = 53;
    udp.published = 9053;
    udp.ip6 = true;
    tcp.target = 80;
    tcp.published = 8080;
    tcp.host_addr = 0x7f000001;
    t.ctr.running = true;
    t.ctr.state = "running";
    t.ctr.ports = t.ctr.asked = (Swarm__V1__PortConfig *[]){ &udp, &tcp };
    t.ctr.n_ports = t.ctr.n_asked = 2;
    on_networks = &r;
    o = inspect();
    n = json_object_get(o, "NetworkSettings");
    assert_string_equal(text(n, "IPAddress"), "172.19.0.2");
    assert_string_equal(text(n, "Gateway"), "172.19.0.1");
    assert_string_equal(text(n, "MacAddress"), "02:42:ac:13:00:02");
    assert_int_equal(json_integer_value(json_object_get(n, "IPPrefixLen")), 16);
    n = json_object_get(n, "Ports");
    p = json_object_get(n, "53/udp");
    assert_int_equal(json_array_size(p), 2);
    assert_string_equal(text(json_array_get(p, 0), "HostIp"), "0.0.0.0");
    assert_string_equal(text(json_array_get(p, 1), "HostIp"), "::");
    assert_string_equal(text(json_array_get(p, 1), "HostPort"), "9053");
    p = json_object_get(n, "80/tcp");
    assert_int_equal(json_array_size(p), 1);
    assert_string_equal(text(json_array_get(p, 0), "HostIp"), "127.0.0.1");
    assert_string_equal(text(json_array_get(p, 0), "HostPort"), "8080");
    json_decref(o);
}

/* The request is "-v data:/data -v /etc:/e:ro -v cache:/c:rw --mount type=volume,src=more,dst=/m
 * --tmpfs /t -v /anon --mount type=image,src=sha256:1,dst=/i -e GONE --link db --network lan", and
 * the image declares a volume. */
static void inspect_shows_the_requested_configuration(void **state)
{
    char *no_signal = image.stop_signal;
    static char config[] = "{\"Volumes\":{\"/anon\":{}},\"StopSignal\":\"\"}";
    static char host[] = "{\"Binds\":[\"data:/data\",\"/etc:/e:ro\",\"cache:/c:rw\"],"
                         "\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"more\",\"Target\":\"/"
                         "m\"}],\"Tmpfs\":{\"/t\":\"\"},"
                         "\"Links\":[\"db\"],\"NetworkMode\":\"lan\",\"Memory\":8388608}";
    static const struct {
        Swarm__V1__Mount__Type type;
        const char *source, *target, *mode; /* NULL: it is not shown */
    } rows[] = { { SWARM__V1__MOUNT__TYPE__VOLUME, "data", "/data", "z" },
                 { SWARM__V1__MOUNT__TYPE__BIND, "/etc", "/e", "ro" },
                 { SWARM__V1__MOUNT__TYPE__VOLUME, "cache", "/c", "rw" },
                 { SWARM__V1__MOUNT__TYPE__VOLUME, "more", "/m", "z" },
                 { SWARM__V1__MOUNT__TYPE__TMPFS, "", "/t", NULL },
                 { SWARM__V1__MOUNT__TYPE__VOLUME, "", "/anon", "" },
                 { SWARM__V1__MOUNT__TYPE__IMAGE, "sha256:1", "/i", "" },
                 { SWARM__V1__MOUNT__TYPE__VOLUME, "", "/image", "" } };
    Swarm__V1__Mount mount[SW_ARRAY_LEN(rows)];
    Swarm__V1__Mount *mounts[SW_ARRAY_LEN(rows)];
    const json_t *shown;
    size_t n = 0;
    json_t *o;

    (void)state;
    image.volumes = (char *[]){ TEXT("/image") };
    image.n_volumes = 1;
    image.stop_signal = TEXT("SIGQUIT");
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        swarm__v1__mount__init(&mount[i]);
        mount[i].type = rows[i].type;
        mount[i].source = (char *)(uintptr_t)rows[i].source;
        mount[i].target = (char *)(uintptr_t)rows[i].target;
        mounts[i] = &mount[i];
    }
    t.container.mounts = mounts;
    t.container.n_mounts = SW_ARRAY_LEN(rows) - 1;
    t.container.env = (char *[]){ TEXT("GONE") };
    t.container.n_env = 1;
    t.options.config.data = (uint8_t *)config;
    t.options.config.len = strlen(config);
    t.options.host_config.data = (uint8_t *)host;
    t.options.host_config.len = strlen(host);
    o = inspect();
    shown = json_object_get(o, "Mounts");
    assert_int_equal(json_array_size(shown), SW_ARRAY_LEN(rows) - 1);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        const json_t *m = json_array_get(shown, n);

        if (rows[i].mode == NULL)
            continue;
        n++;
        assert_string_equal(text(m, "Destination"), rows[i].target);
        assert_string_equal(text(m, "Mode"), rows[i].mode);
        if (rows[i].type == SWARM__V1__MOUNT__TYPE__IMAGE)
            assert_string_equal(text(m, "Source"), rows[i].source);
    }
    shown = json_object_get(o, "Config");
    assert_string_equal(text(shown, "StopSignal"), "SIGQUIT");
    assert_string_equal(json_string_value(json_array_get(json_object_get(shown, "Env"), 1)),
                        "GONE");
    assert_int_equal(json_object_size(json_object_get(shown, "Volumes")), 2);
    shown = json_object_get(o, "HostConfig");
    assert_true(json_is_null(json_object_get(shown, "Links")));
    assert_int_equal(json_integer_value(json_object_get(shown, "MemorySwap")), 16777216);
    json_decref(o);
    image.n_volumes = 0;
    image.stop_signal = no_signal;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(status_shows_the_state_and_its_duration, setup),
        cmocka_unit_test_setup(only_a_task_keeps_an_image_name_that_the_node_lacks, setup),
        cmocka_unit_test_setup(inspect_shows_times_and_exit_status, setup),
        cmocka_unit_test_setup(inspect_shows_addresses_and_ports, setup),
        cmocka_unit_test_setup(inspect_shows_the_requested_configuration, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
