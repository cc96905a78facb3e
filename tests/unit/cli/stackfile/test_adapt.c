/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/composefile/project.h"
#include "cli/stackfile/adapt.h"
#include "cli/stackfile/dependencies.h"
#include "common/base/macro.h"

#define TASK      "TaskTemplate."
#define CONTAINER TASK "ContainerSpec."
#define WEB(keys) "services: {web: {image: i, " keys "}}\n"
#define SUBNET    "networks: {n: {driver: bridge, ipam: {config: [{subnet: 10.1.0.0/24}]}}}"

struct result {
    const char *text;
    json_t *wanted;
    struct sw_err err, warning;
};

static void result_fini(struct result *r)
{
    json_decref(r->wanted);
}

static const char *lookup(void *arg, const char *name)
{
    (void)arg;
    return strcmp(name, "HOME") == 0 ? "/home/u" : NULL;
}

static int read_file(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    if (strstr(path, "missing") != NULL)
        return sw_err_set(err, -ENOENT, "no such file");
    sw_buf_puts(out, strcmp(path, "c.yml") == 0 ? ((struct result *)arg)->text : "{}");
    return 0;
}

static void keep_warning(void *arg, const char *text)
{
    (void)sw_err_set(&((struct result *)arg)->warning, SW_E_INVALID, "%s", text);
}

static struct result convert(const char *text)
{
    struct result r = { .text = text };
    const struct compose_world world = { lookup, read_file, keep_warning, NULL, &r, NULL };
    struct project_options o = { .name = "", .dir = "/src/p", .for_stack = true, .world = &world };
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(compose_fini) struct compose c = { 0 };

    strv_add(&o.files, "c.yml");
    if (project_load_tree(&o, &paths, &c.root, &r.err) == 0 &&
        adapt_project(&c, o.dir, &world, &r.err) == 0 && c.refusals.n == 0 &&
        compose_convert(&c, "p", &world, &r.wanted, &r.err) == 0) {
        compose_dependencies(&c, "p", &world, r.wanted);
        js_set(r.wanted, "relative", adapt_relative_mounts(&c, "p", o.dir));
    }
    if (js_len(r.wanted, "refusals") > 0) {
        strv_add(&c.refusals, js_text(json_array_get(js_get(r.wanted, "refusals"), 0)));
        json_decref(sw_steal(r.wanted));
    }
    if (c.refusals.n > 0)
        (void)sw_err_set(&r.err, SW_E_INVALID, "%s", c.refusals.v[0]);
    strv_fini(&o.files);
    return r;
}

/* @expected: JSON with single quotes; "" if there is no value. */
static void assert_json(const json_t *value, const char *expected)
{
    char text[2048] = "";

    (void)json_dumpb(value, text, sizeof(text) - 1,
                     JSON_COMPACT | JSON_ENCODE_ANY | JSON_SORT_KEYS);
    for (char *quote = text; (quote = strchr(quote, '"')) != NULL;)
        *quote = '\'';
    assert_string_equal(text, expected);
}

/* The project converts without a message, and its service number @index has this value. */
static void check_nth(const char *text, size_t index, const char *path, const char *expected)
{
    SW_CLEANUP(result_fini) struct result r = convert(text);

    assert_string_equal(r.err.msg, "");
    assert_string_equal(r.warning.msg, "");
    assert_json(js_get(json_array_get(js_get(r.wanted, "services"), index), path), expected);
}

static void check(const char *text, const char *path, const char *expected)
{
    check_nth(text, 0, path, expected);
}

static void restart_has_the_meaning_of_compose(void **state)
{
    (void)state;
    check(WEB("restart: no"), TASK "RestartPolicy", "{'Condition':'none'}");
    check(WEB("restart: no"), "UpdateConfig.FailureAction", "'continue'");
    check(WEB("restart: no"), "RollbackConfig.FailureAction", "'continue'");
    check(WEB("restart: 'on-failure:3'"), TASK "RestartPolicy",
          "{'Condition':'on-failure','MaxAttempts':3}");
    check(WEB("restart: on-failure, scale: 3"), "UpdateConfig", "");
    check(WEB("restart: no, deploy: {mode: replicated-job}"), "UpdateConfig", "");
    check(WEB("deploy: {restart_policy: {condition: unless-stopped}}"),
          TASK "RestartPolicy.Condition", "'any'");
    check(WEB("deploy: {restart_policy: {condition: no}}"), TASK "RestartPolicy.Condition",
          "'none'");
    check(WEB("tty: true"), TASK "RestartPolicy", "");
    check("services: {a: {image: i, restart: always},\n"
          "  b: {image: i, depends_on: {a: {condition: service_completed_successfully}}}}",
          TASK "RestartPolicy", "{'Condition':'none'}");
}

static void limits_of_version_2_become_resources(void **state)
{
    (void)state;
    check(
        "version: '2'\n" WEB("mem_limit: 8m, memswap_limit: 9m, cpu_quota: 50000, pids_limit: -1"),
        TASK "Resources",
        "{'Limits':{'MemoryBytes':8388608,'NanoCPUs':500000000},'SwapBytes':1048576}");
    check(WEB("ulimits: {nproc: 9}"), CONTAINER "Ulimits", "[{'Hard':9,'Name':'nproc','Soft':9}]");
    check(WEB("scale: 0"), "Mode.Replicated.Replicas", "0");
}

static void settings_of_the_container_are_kept(void **state)
{
    (void)state;
    check(WEB("environment: {A: true, B: '{{.Name}}', C: '{{.Task.Slot}}'}"), CONTAINER "Env",
          "['A=true','B={{\\'{{\\'}}.Name}}','C={{.Task.Slot}}']");
    /* The manager expands or refuses these. */
    check(WEB("environment: {A: '{{secret  `a`}}', B: '{{ Secret a }}', C: '{{secrets.a}}'}"),
          CONTAINER "Env", "['A={{secret  `a`}}','B={{ Secret a }}','C={{secrets.a}}']");
    check(WEB("environment: {A: '{{.Values.secret.name}}'}"), CONTAINER "Env",
          "['A={{\\'{{\\'}}.Values.secret.name}}']");
    check(WEB("environment: {A: '{{.clientSecret}} secret `a`', B: '{{secret_key}}'}"),
          CONTAINER "Env",
          "['A={{\\'{{\\'}}.clientSecret}} secret `a`','B={{\\'{{\\'}}secret_key}}']");
    check(WEB("entrypoint: ''"), CONTAINER "Command", "['']");
    check(WEB("group_add: [44]"), CONTAINER "Groups", "['44']");
    check(WEB("dns_opt: [use-vc]"), CONTAINER "DNSConfig", "{'Options':['use-vc']}");
    check(WEB("hostname: mail, domainname: a.test"), CONTAINER "Hostname", "'mail.a.test'");
    check(WEB("healthcheck: {test: x, disable: true}"), CONTAINER "Healthcheck.Test", "['NONE']");
    check(WEB("security_opt: ['no-new-privileges:true']"), CONTAINER "Privileges.NoNewPrivileges",
          "true");
    check(WEB("security_opt: [seccomp=p.json]"), CONTAINER "Privileges.Seccomp",
          "{'Mode':'custom','Profile':'e30='}");
    check(WEB("secrets: [{source: s, mode: 0440}]") "secrets: {s: {file: f}}", CONTAINER "Secrets",
          "[{'File':{'GID':'0','Mode':288,'Name':'s','UID':'0'},'SecretName':'p_s'}]");
    check(WEB("volumes: [{type: tmpfs, target: /t, tmpfs: {size: 1k}}]"), CONTAINER "Mounts",
          "[{'Target':'/t','TmpfsOptions':{'SizeBytes':1024},'Type':'tmpfs'}]");
    check(WEB("expose: ['80:80'], attach: false, cpu_shares: 9, runtime: runc, cpuset: ''"), "Name",
          "'p_web'");
}

static void every_name_of_a_service_resolves(void **state)
{
    const char *text = "services: {web: {image: i, links: ['My.db:sql']},\n"
                       "  My.db: {image: i, container_name: c, network_mode: bridge}}";

    (void)state;
    check(text, "Name", "'p_My-db'");
    check(text, TASK "Networks", "[{'Aliases':['sql','c','My.db','My-db'],'Target':'p_default'}]");
    check("services: {a123456789b123456789c123456789XXd123456789e123456789f123456789g: {image: i}}",
          "Name", "'p_a123456789b123456789c123456789d123456789e123456789f123456789g'");
    check(WEB("network_mode: host, container_name: c"), TASK "Networks", "[{'Target':'host'}]");
}

static void ports_keep_their_address(void **state)
{
    (void)state;
    check(WEB("ports: ['127.0.0.1:81-85:80/udp']"), "EndpointSpec.Ports",
          "[{'HostIP':'127.0.0.1','Protocol':'udp','PublishMode':'ingress','PublishedPort':81,'"
          "TargetPort':80}]");
    check(WEB("ports: ['80:80'], network_mode: host"), "EndpointSpec.Ports", "");
}

static void static_address_becomes_the_vip(void **state)
{
    SW_CLEANUP(result_fini)
    struct result r = convert(WEB("networks: {n: {ipv4_address: 10.1.0.2}}") SUBNET);
    const json_t *labels = js_get(json_array_get(js_get(r.wanted, "services"), 0), "Labels");

    (void)state;
    assert_string_equal(r.warning.msg, "");
    assert_json(json_object_get(labels, "swarm.vip"), "'10.1.0.2'");
    assert_json(js_get(json_array_get(js_get(r.wanted, "networks"), 0), "IPAM.Config"),
                "[{'Subnet':'10.1.0.0/24'}]");
}

static void durations_have_days_and_weeks(void **state)
{
    (void)state;
    check(WEB("stop_grace_period: 1d, pull_policy: every_2w"), CONTAINER "StopGracePeriod",
          "86400000000000");
    check(WEB("stop_grace_period: 1w0.5d1s, pull_policy: daily"), CONTAINER "StopGracePeriod",
          "648001000000000");
}

static void built_image_has_a_tag_of_its_stack(void **state)
{
    const char *text = "services: {Web: {build: ., image: app}, worker: {image: 'app:latest'}}";
    SW_CLEANUP(result_fini) struct result r = convert(WEB("build: missing"));

    (void)state;
    check_nth(text, 0, CONTAINER "Image", "'p-web:p'");
    check_nth(text, 1, CONTAINER "Image", "'p-web:p'");
    check(WEB("build: ., pull_policy: always"), CONTAINER "Image", "'i'");
    assert_non_null(strstr(r.warning.msg, "so i is pulled and not built"));
}

static void only_secrets_of_services_and_routes_are_stored(void **state)
{
    SW_CLEANUP(result_fini)
    struct result r = convert(WEB("build: {secrets: [token]}, deploy: {labels: {swarm.route: "
                                  "'a.test,auth=staff'}}") "secrets: {token: {file: f}, staff: "
                                                           "{file: f}, old: {file: missing}}");

    (void)state;
    assert_int_equal(js_len(r.wanted, "secrets"), 1);
    assert_string_equal(js_str(json_array_get(js_get(r.wanted, "secrets"), 0), "Name"), "p_staff");
}

static void relative_mounts_are_listed_also_after_volumes_from(void **state)
{
    SW_CLEANUP(result_fini)
    struct result r =
        convert("services:\n  b: {image: i, volumes_from: ['a:ro'], volumes: ['/x:/1']}\n"
                "  a: {image: i, volumes: [/0, '../x:/1', '/src/p/x:/2', '/src/px:/3', '~/x:/4']}");
    const json_t *shared = json_array_get(
        js_get(json_array_get(js_get(r.wanted, "services"), 1), CONTAINER "Mounts"), 1);

    (void)state;
    assert_json(js_get(r.wanted, "relative"),
                "{'p_a':{'/1':'c.yml:3','/2':'c.yml:3'},'p_b':{'/2':'c.yml:3'}}");
    assert_string_equal(js_str(shared, "Source"), "p_a-0");
    assert_true(js_bool(shared, "ReadOnly"));
}

static void what_cannot_work_is_refused_by_name(void **state)
{
    static const char *const cases[][2] = {
        { WEB("cpuset: '0'"), "c.yml:1: services.web.cpuset: not supported in a cluster" },
        { WEB("post_start: [{command: x}]"), "web.post_start: not" },
        { WEB("command: 'pg_dump db > /backup/db.sql'"), "web.command: no shell runs the command" },
        { WEB("entrypoint: 'migrate && serve'"), "c.yml:1: services.web.entrypoint: no shell" },
        { WEB("use_api_socket: yes"), "web.use_api_socket: not" },
        { WEB("network_mode: 'container:x'"), "web.network_mode: not" },
        { WEB("pid: 'container:x'"), "web.pid:" },
        { WEB("volumes_from: ['container:x']"), "web.volumes_from.0: not" },
        { WEB("external_links: ['a:b']"), "web.external_links.0: not" },
        { WEB("security_opt: [apparmor=mine]"), "web.security_opt.0: not" },
        { WEB("tmpfs: '/t:uid=5,mode=0700'"), "web.tmpfs: not" },
        { WEB("logging: {driver: splunk}"), "web.logging:" },
        { WEB("memswap_limit: 1g"), "needs a mem_limit" },
        { WEB("networks: {default: {ipv4_address: 10.1.0.2}}"), "must be in a subnet" },
        { WEB("networks: {n: {ipv4_address: 10.1.0.1}}") SUBNET, "not be its gateway" },
        { "services: {a: &a {image: i, networks: {n: {ipv4_address: 10.1.0.2}}}, b: *a}\n" SUBNET,
          "the same address" },
        { WEB("pull_policy: every_day"), "valid values" },
        { WEB("stop_grace_period: 1d1w"), "not a duration" },
        { WEB("stop_grace_period: 99999999w"), "not a duration" },
        { WEB("tty: true") "networks: {default: {enable_ipv4: false}}", "enable_ipv4: not" },
        { "services: {a.b: {image: i}, a-b: {image: i}}", "its name is a-b" },
        { "services: {a: {image: i, links: ['b:a']}, b: {image: i}}", "also a name of service a" },
        { WEB("profiles: [x]"), "no services" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(result_fini) struct result r = convert(cases[i][0]);

        if (r.wanted != NULL || strstr(r.err.msg, cases[i][1]) == NULL)
            fail_msg("%s: \"%s\"", cases[i][0], r.err.msg);
    }
}

static void entry_of_pre_start_becomes_a_step(void **state)
{
    static const char text[] =
        "services:\n"
        "  db: {image: d}\n"
        "  web:\n"
        "    image: i\n"
        "    restart: always\n"
        "    user: app\n"
        "    ports: ['80:80']\n"
        "    labels: {a: b}\n"
        "    environment: {A: '1', B: '2'}\n"
        "    volumes: ['/srv:/data:ro']\n"
        "    depends_on: [db]\n"
        "    networks: {default: {aliases: [www]}}\n"
        "    deploy:\n"
        "      replicas: 3\n"
        "      placement: {constraints: [node.role==worker]}\n"
        "      labels: {swarm.route: a.test, swarm.mount./data: shared}\n"
        "    pre_start:\n"
        "      - {command: migrate, environment: [B=3, HOME], per_replica: false}\n"
        "      - {image: j, user: !reset null, volumes: ['/srv:/data']}\n";

    (void)state;
    check_nth(text, 1, "Name", "'p_web-pre-start-1'");
    check_nth(text, 1, CONTAINER "Image", "'i'");
    check_nth(text, 1, CONTAINER "Args", "['migrate']");
    check_nth(text, 1, CONTAINER "User", "'app'");
    check_nth(text, 1, CONTAINER "Env", "['A=1','B=3','HOME=/home/u']");
    check_nth(text, 1, CONTAINER "Labels", "{'com.docker.stack.namespace':'p'}");
    check_nth(text, 1, CONTAINER "Healthcheck.Test", "['NONE']");
    check_nth(text, 1, TASK "RestartPolicy", "{'Condition':'none'}");
    check_nth(text, 1, TASK "Placement.Constraints", "['node.role==worker']");
    check_nth(text, 1, TASK "Networks", "[{'Aliases':['web-pre-start-1'],'Target':'p_default'}]");
    check_nth(text, 1, "EndpointSpec.Ports", "");
    check_nth(text, 1, "Mode.Replicated.Replicas", "");
    check_nth(text, 2, CONTAINER "User", "");
    check_nth(text, 2, CONTAINER "Mounts", "[{'Source':'/srv','Target':'/data','Type':'bind'}]");
    check_nth(text, 2, "Labels",
              "{'com.docker.stack.image':'j','com.docker.stack.namespace':'p',"
              "'swarm.depends-on':'p_db:started,p_web-pre-start-1:completed','swarm.mount./"
              "data':'shared',"
              "'swarm.resume-after-reboot':'false'}");
    check_nth(text, 3, "Name", "'p_web'");
    check_nth(WEB("scale: 0, pre_start: [{command: c}]"), 1, "Name", "");
}

static void replicas_have_the_limit_of_a_service(void **state)
{
    SW_CLEANUP(result_fini) struct result r = convert(WEB("scale: 100001"));

    (void)state;
    check(WEB("deploy: {replicas: 100000}"), "Mode.Replicated.Replicas", "100000");
    assert_non_null(strstr(r.err.msg, "exceeds the maximum for a service (100000)"));
}

static void name_alias_can_be_left_out(void **state)
{
    static const char text[] =
        "networks: {a: {}, b: {}}\n"
        "services: {my.db: {image: i, umask: 022, networks: "
        "{a: {use_service_name_alias: false, aliases: [x]}, b: {use_service_name_alias: true}}}}";

    (void)state;
    check(text, TASK "Networks",
          "[{'Aliases':['x'],'Target':'p_a'},{'Aliases':['my.db','my-db'],'Target':'p_b'}]");
}

static void refusal_of_a_recent_key_says_what_to_write(void **state)
{
    static const char *const cases[][2] = {
        { WEB("umask: 027"), "command: [sh, -c, \"umask 027 && exec PROGRAM\"]" },
        { WEB("umask: '0'"), "only 022 is supported" },
        { WEB("pull_refresh_after: 1h"), "every_12h" },
        { WEB("") "jobs: {j: {image: i, triggers: {manual: true}}}",
          "\"swarm compose run NAME\"." },
        { WEB("pre_start: [{per_replica: true}]"), "pre_start.0.per_replica: a step runs once" },
        { WEB("pre_start: [{ports: [80]}]"), "only a service can have this key" },
        { WEB("pre_start: [{pre_start: [{}]}]"), "only a service can have this key" },
        { WEB("pre_start: [{comand: c}]"), "additional property comand" },
        { WEB("per_replica: true"), "only an entry of pre_start" },
        { "services: {a: {image: i, pre_start: [{}]}, a-pre-start-1: {image: i}}", "rename" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(result_fini) struct result r = convert(cases[i][0]);

        if (r.wanted != NULL || strstr(r.err.msg, cases[i][1]) == NULL)
            fail_msg("%s: \"%s\"", cases[i][0], r.err.msg);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restart_has_the_meaning_of_compose),
        cmocka_unit_test(limits_of_version_2_become_resources),
        cmocka_unit_test(settings_of_the_container_are_kept),
        cmocka_unit_test(every_name_of_a_service_resolves),
        cmocka_unit_test(ports_keep_their_address),
        cmocka_unit_test(static_address_becomes_the_vip),
        cmocka_unit_test(durations_have_days_and_weeks),
        cmocka_unit_test(built_image_has_a_tag_of_its_stack),
        cmocka_unit_test(only_secrets_of_services_and_routes_are_stored),
        cmocka_unit_test(relative_mounts_are_listed_also_after_volumes_from),
        cmocka_unit_test(what_cannot_work_is_refused_by_name),
        cmocka_unit_test(entry_of_pre_start_becomes_a_step),
        cmocka_unit_test(replicas_have_the_limit_of_a_service),
        cmocka_unit_test(name_alias_can_be_left_out),
        cmocka_unit_test(refusal_of_a_recent_key_says_what_to_write),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
