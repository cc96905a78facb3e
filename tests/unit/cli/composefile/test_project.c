/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/base/text.h"
#include "cli/composefile/request.h"
#include "cli/yaml/unset.h"
#include "common/base/macro.h"

#define WEB "services:\n  web:\n    image: x\n"

static const char *first, *second; /* the files "one" and "two" */
static unsigned reads, warnings;

static const char *lookup(void *arg, const char *name)
{
    (void)arg;
    return strcmp(name, "SET") == 0 ? "val" : NULL;
}

static int read_file(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    const char *const files[][2] = {
        { "one", first },
        { "two", second },
        { "/p/a.env", "A=\"a b\" # why\r\nB=file\r\nSET\r\n" },
        { "/p/sub/.env", "TAG=7\nSET=theirs\n" },
        { "/p/sub/c.yaml",
          "services: {db: {image: 'db:$TAG-$SET', build: {}, volumes: ['./d:/d']}}" },
        { "/p/self.yaml", "include: [self.yaml]" },
        { "/p/db.yaml", "services: {db: {image: other}}" },
        { "/p/two.yaml", "services: {db: {image: other}}\n---\nservices: {db: {user: u}}" },
        { "/p/blank.env", "B=\nBARE\n" },
        { "/p/own.env", "URL=db:${PORT}" },
        { "/p/vars/.env",
          "UNUSED=$NOBODY\nAUTH=u:${password}\nURL=$AUTH@db\nKEY=abc$DEF\nE=$GONE\nE=\n" },
        { "/p/vars/url.yaml", "services: {db: {image: i, command: '$URL $E'}}" },
        { "/p/vars/key.yaml", "services: {db: {image: i, environment: [KEY]}}" },
        { "/p/base.yaml", "services: {a: {image: i, user: $A}, b: {image: i, user: $B}}" },
    };

    (void)arg;
    reads++;
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        if (strcmp(files[i][0], path) == 0) {
            sw_buf_puts(out, files[i][1]);
            return 0;
        }
    }
    return sw_err_set(err, -ENOENT, "no %s", path);
}

static void warn(void *arg, const char *text)
{
    (void)arg;
    (void)text;
    warnings++;
}

static json_t *load(const char *one, const char *two, struct sw_err *err)
{
    static const struct compose_world world = { lookup, read_file, warn, warn, NULL, NULL };
    struct project_options o = { .name = "", .dir = "/p", .world = &world };
    json_auto_t *inactive = NULL;
    json_t *model = NULL;

    reads = warnings = 0;
    first = one;
    second = two;
    text_split(two != NULL ? "one two" : "one", ' ', &o.files);
    *err = (struct sw_err){ 0 };
    (void)project_load(&o, &model, &inactive, err);
    strv_fini(&o.files);
    return model;
}

/* @json: the expected text with its quotes removed; the order of keys matters. */
static void assert_json(const json_t *v, const char *json)
{
    SW_CLEANUP(sw_free_ptr) char *text = json_dumps(v, JSON_COMPACT | JSON_ENCODE_ANY);
    SW_CLEANUP(sw_free_ptr) char *bare = NULL;
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };

    text_split(text != NULL ? text : "absent", '"', &parts);
    bare = strv_join(&parts, "");
    assert_string_equal(bare, json);
}

static void expect(const char *one, const char *two, const char *path, const char *json)
{
    struct sw_err err;
    json_auto_t *model = load(one, two, &err);

    if (model == NULL)
        fail_msg("%s", err.msg);
    assert_json(js_get(js_get(model, "services"), path), json);
}

static void expect_error(const char *one, const char *message)
{
    struct sw_err err;

    assert_null(load(one, NULL, &err));
    assert_string_equal(err.msg, message);
}

static void model_matches_the_json_of_docker_compose(void **state)
{
    (void)state;
    expect(WEB "    tty: no\n    init: false\n    mem_limit: 1k\n    deploy: {}\n    x-a: 1\n",
           NULL, "web",
           "{command:null,deploy:{resources:{},placement:{}},entrypoint:null,image:x,init:false,"
           "mem_limit:1024,networks:{default:null}}");
    expect(WEB "    ports: ['[::1]:80-82:8/udp']", NULL, "web.ports",
           "[{mode:ingress,host_ip:::1,target:8,published:80-82,protocol:udp}]");
    expect(WEB "    ulimits: {nproc: 3}", NULL, "web.ulimits", "{nproc:3}");
    expect(WEB "  b: {image: x, pid: 'service:web'}", NULL, "b.depends_on",
           "{web:{condition:service_started,restart:true,required:true}}");
    expect(WEB "    profiles: [p]\n    env_file: nowhere", NULL, "web", "absent");
}

static void variables_nest_and_environment_overrides_env_file(void **state)
{
    (void)state;
    expect("name: My.App\n" WEB "    user: ${A:-${B:-$SET}} $$1 $ $COMPOSE_PROJECT_NAME", NULL,
           "web.user", "val $1 $ myapp");
    expect(WEB "    env_file: [a.env, {path: no, required: false}]\n    environment: [B=own, C]",
           NULL, "web.environment", "{A:a b,B:own,C:null,SET:val}");
}

static void later_files_merge_by_the_specification(void **state)
{
    (void)state;
    expect(WEB "    dns: a", WEB "    dns: [b, a]", "web.dns", "[a,b]");
    expect(WEB "    dns: a", WEB "    dns: !override [b]", "web.dns", "[b]");
    expect(WEB "    dns: a", WEB "    dns: !reset", "web.dns", "absent");
    expect(WEB "    dns: a", "# nothing", "web.dns", "[a]");
    expect(WEB "    command: a a", WEB "    command: [b, b]", "web.command", "[b,b]");
    expect(WEB "    labels: [a=1, b=2]", WEB "    labels: {a: !reset null, c: 3}", "web.labels",
           "{b:2,c:3}");
    expect(WEB "    volumes: [/d]", WEB "    volumes: ['.:/d/']", "web.volumes",
           "[{type:bind,source:/p,target:/d,bind:{}}]");
}

static void included_and_extended_files_keep_their_directory_and_variables(void **state)
{
    (void)state;
    expect("include: [sub/c.yaml, sub/c.yaml]", NULL, "db.image", "db:7-val");
    expect("include: [sub/c.yaml]", NULL, "db.build.context", "/p/sub");
    expect(WEB "    extends: b\n  b: {extends: {file: sub/c.yaml, service: db}}", NULL,
           "web.volumes", "[{type:bind,source:/p/sub/d,target:/d,bind:{}}]");
}

static void errors_have_file_and_line(void **state)
{
    (void)state;
    expect_error(WEB "    prots: []",
                 "one:4: services.web.prots: additional property prots is not allowed");
    expect_error(
        WEB "    models: [m]",
        "one:4: services.web.models: models is not supported: there is no Docker Model Runner");
    expect_error(WEB "    volumes: ['v:/v']",
                 "one:4: services.web.volumes.0: undefined volume \"v\"");
    expect_error(WEB "    ports: [{published: 1}]",
                 "one:4: services.web.ports.0: target is required");
    expect_error(WEB "    depends_on: [web]",
                 "one:4: services.web.depends_on: dependency cycle detected: web -> web");
    expect_error(WEB "    extends: web",
                 "one:4: services.web.extends: services extend each other in a cycle");
    expect_error("include: [self.yaml]",
                 "/p/self.yaml:1: include.0: files include each other in a cycle");
    expect_error("include: [no.yaml]", "one:1: include.0: no /p/no.yaml");
    expect_error("include: [sub/c.yaml, db.yaml]",
                 "/p/sub/c.yaml:1: services.db: conflicts with the definition at /p/db.yaml:1");
}

static void service_is_converted_to_a_create_request(void **state)
{
    const struct request_names names = { .container = "c", .service = "web" };
    struct sw_err err;
    json_auto_t *model =
        load(WEB "    cpus: 0.3\n    restart: on-failure:2\n    volumes: ['v:/v:ro']\n"
                 "    networks: {a: , b: {priority: 1, aliases: [w]}}\n"
                 "networks: {a: , b: {name: own}}\nvolumes: {v: }",
             NULL, &err);
    json_auto_t *body = NULL;

    (void)state;
    assert_int_equal(request_container(model, js_get(model, "services.web"), &names, &body, &err),
                     0);
    assert_json(js_get(body, "HostConfig"), "{NanoCpus:300000000,Binds:[p_v:/v:ro],NetworkMode:own,"
                                            "RestartPolicy:{Name:on-failure,MaximumRetryCount:2}}");
    assert_json(js_get(body, "NetworkingConfig.EndpointsConfig"),
                "{p_a:{Aliases:[c,web]},own:{Aliases:[c,web,w]}}");
}

static void printed_yaml_loads_to_the_same_model(void **state)
{
    struct sw_err err;
    json_auto_t *model =
        load(WEB "    labels: {a: 'no', b: \"x\\n\\n\", c: '010', d: ''}\n    entrypoint: ''\n"
                 "    blkio_config: {device_read_bps: [{path: /dev/a, rate: 1k}]}",
             NULL, &err);
    json_auto_t *again = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    project_yaml(model, &text);
    again = load(sw_buf_str(&text), NULL, &err);
    assert_true(json_equal(model, again));
}

static void a_command_is_split_as_by_docker_compose(void **state)
{
    static const struct {
        const char *text, *words;
        unsigned warnings;
    } rows[] = {
        { "bot --channel #general --nick ann", "[bot,--channel,#general,--nick,ann]", 0 },
        { "a 'b c'd \"e;f\" '' g\\ h", "[a,b cd,e;f,,g h]", 0 },
        { "a `b c` $$(d e)", "[a,`b c`,$(d e)]", 0 },
        { "a b\\nc 'd\\ne'", "[a,b\\nc,d\\\\ne]", 0 },
        { "a --b=1;", "[a,--b=1]", 0 },
        { "a b && c", "[a,b]", 1 },
        { "a 2>&1", "[a]", 1 },
        { "a > log", "[a]", 1 },
        { "a >log", "[a]", 1 },
        { "a b; c", "[a,b]", 1 },
        { "a --dsn db://h/x?a=1&b=2 --safe", "[a,--dsn,db://h/x?a=1&b=2,--safe]", 1 },
        { "a host=h;port=1; --safe", "[a,host=h;port=1;,--safe]", 1 },
        { "a x||y | b", "[a,x||y]", 2 },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *file = cli_printf(WEB "    command: |\n      %s\n", rows[i].text);

        expect(file, NULL, "web.command", rows[i].words);
        assert_int_equal(warnings, rows[i].warnings);
    }
    expect_error(WEB "    command: a 'b",
                 "one:4: services.web.command: EOF found when expecting closing quote");
}

static void short_forms_are_read_as_by_docker_compose(void **state)
{
    (void)state;
    expect(WEB "    dns: ${UNSET:-}", NULL, "web.dns", "absent");
    expect(WEB "    dns: ['', a]", NULL, "web.dns", "[a]");
    expect(WEB "    extra_hosts: ['h:1.1.1.1,[::1]']", NULL, "web.extra_hosts",
           "[h=1.1.1.1,h=::1]");
    expect(WEB "    devices: ['/dev/a::r']", NULL, "web.devices",
           "[{source:/dev/a,target:/dev/a,permissions:r}]");
    expect(WEB "    gpus: [{driver: n}]", NULL, "web.gpus", "[{driver:n,count:-1}]");
    expect(WEB "    env_file: own.env\n    environment: [PORT=1]", NULL, "web.environment.URL",
           "db:1");
    expect_error(WEB "    environment: [LEVEL = 3]",
                 "one:4: services.web.environment.0: the variable \"LEVEL \" is declared with a "
                 "trailing space");
}

static void the_top_level_keeps_extensions_and_resolves_bound_devices(void **state)
{
    struct sw_err err;
    json_auto_t *model =
        load("x-a: {z: $SET, Name: [{a: 1}, {b: 1.5}]}\n" WEB "    volumes: ['data:/d']\n"
             "volumes: {data: {driver: local, driver_opts: {o: bind, device: ./d}}}",
             NULL, &err);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    assert_json(js_get(model, "volumes.data.driver_opts.device"), "/p/d");
    project_yaml(model, &text);
    assert_true(
        text_suffix(sw_buf_str(&text), "x-a:\n  Name:\n    - a: 1\n    - b: 1.5\n  z: val\n"));
}

static void later_documents_are_merged_like_later_files(void **state)
{
    (void)state;
    expect(WEB "    dns: a\n---\n" WEB "    dns: b\n---\n", WEB "    dns: c", "web.dns", "[a,b,c]");
    expect("include: [two.yaml]", NULL, "db.user", "u");
    expect(WEB "    extends: {file: two.yaml, service: db}", NULL, "web.user", "u");
    expect_error(WEB "---\n[a]", "one:5: top-level object must be a mapping");
}

static void an_extended_file_is_read_once(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;

    (void)state;
    sw_buf_puts(&file, "services:\n");
    for (unsigned i = 0; i < 2500; i++)
        sw_buf_printf(&file, "  s%u: {extends: {file: db.yaml, service: db}}\n", i);
    expect(sw_buf_str(&file), NULL, "s2499.image", "other");
    assert_int_equal(reads, 2);
}

static void extends_cannot_take_all_memory(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    struct sw_err err;

    (void)state;
    sw_buf_printf(&file, WEB "    user: u%04000000d\n", 0);
    for (unsigned i = 0; i < 100; i++)
        sw_buf_printf(&file, "  s%u: {extends: web}\n", i);
    assert_null(load(sw_buf_str(&file), NULL, &err));
    assert_non_null(strstr(err.msg, "extends copies more than 128 MiB"));
}

static void fields_of_api_1_51_reach_the_requests(void **state)
{
    const struct request_names names = { .container = "c" };
    struct sw_err err;
    json_auto_t *model =
        load(WEB "    volumes: [{type: image, source: tools, target: /t, image: {subpath: bin}},\n"
                 "              {type: volume, source: data, target: /d, volume: {subpath: s}}]\n"
                 "    networks: {n: {gw_priority: 2, interface_name: e1, driver_opts: {o: p}}}\n"
                 "networks: {n: {enable_ipv4: false}}\nvolumes: {data: }",
             NULL, &err);
    json_auto_t *network = request_network(js_get(model, "networks.n"));
    json_auto_t *body = NULL;

    (void)state;
    assert_int_equal(request_container(model, js_get(model, "services.web"), &names, &body, &err),
                     0);
    assert_json(js_get(body, "HostConfig.Mounts"),
                "[{Type:image,Target:/t,ImageOptions:{Subpath:bin},Source:tools},"
                "{Type:volume,Target:/d,VolumeOptions:{Subpath:s},Source:p_data}]");
    assert_json(
        js_get(body, "NetworkingConfig.EndpointsConfig.p_n"),
        "{DriverOpts:{o:p,com.docker.network.endpoint.ifname:e1},GwPriority:2,Aliases:[c]}");
    assert_json(js_get(network, "EnableIPv4"), "false");
}

static void expect_unset(const char *one, const char *two, const char *expected)
{
    json_auto_t *table = json_object();
    const struct compose_world world = { lookup, read_file, warn, NULL, NULL, table };
    struct project_options o = { .name = "", .dir = "/p", .for_stack = true, .world = &world };
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *found, *place;
    struct sw_err err;
    const char *name;

    warnings = 0;
    first = one;
    second = two;
    text_split(two != NULL ? "one two" : "one", ' ', &o.files);
    found = unset_found(table, project_load_tree(&o, &paths, &root, &err) == 0);
    strv_fini(&o.files);
    json_object_foreach(found, name, place) sw_buf_printf(&text, "%s %s;", js_text(place), name);
    assert_string_equal(sw_buf_str(&text), expected);
    assert_int_equal(warnings, 0);
}

static void put_uses(struct sw_buf *text, json_t *uses)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };

    js_sorted_keys(uses, &names);
    for (size_t i = 0; i < names.n; i++) {
        json_t *use = json_object_get(uses, names.v[i]);

        sw_buf_printf(text, "%s%s%s%s", text->len > 0 ? " " : "", names.v[i],
                      json_is_string(use) ? "@" : "", js_text(use));
        if (json_is_object(use))
            put_uses(text, use);
    }
}

static void variables_with_a_default_or_a_bare_name_are_listed_if_they_take_effect(void **)
{
    static const char *const rows[][3] = {
        { WEB "    command: ${A:-a} ${SET:-$B} ${C:+c} $$D", NULL, "A@one:4 C@one:4 SET" },
        { WEB "    environment: [A, SET]\n    build: {args: [B]}", NULL, "A@one:4 B@one:5 SET" },
        { WEB "    user: ${A:-a}\n    environment: [B]", WEB "    user: u\n    environment: [B=b]",
          "" },
        { WEB "  tool: {image: i, user: $SET, profiles: [dev]}\nx-a: ${A:-a}", NULL, "" },
        { WEB "    secrets: [s]\nsecrets: {s: {environment: SET}}", NULL, "SET" },
        { "include: [vars/url.yaml]", NULL,
          "AUTH E@/p/vars/url.yaml:1 URL password@/p/vars/.env:2" },
        { WEB "    env_file: [{path: no.env, required: false}]", NULL, "/p/no.env@one:4" },
        { WEB "    env_file: a.env\n    environment: [A=own]", NULL, "SET /p/a.env B SET" },
        { WEB "    env_file: [a.env, blank.env]", NULL,
          "BARE@/p/blank.env:2 SET /p/a.env A B@one:4 SET /p/blank.env B@one:4" },
        { WEB "    env_file: [{path: blank.env, format: raw}]", NULL,
          "BARE@one:4 /p/blank.env B@one:4" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_auto_t *table = json_object();
        const struct compose_world world = { lookup, read_file, warn, NULL, NULL, table };
        struct project_options o = { .name = "", .dir = "/p", .for_stack = true, .world = &world };
        SW_CLEANUP(strv_fini) struct strv paths = { 0 };
        SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        struct sw_err err;

        first = rows[i][0];
        second = rows[i][1];
        text_split(second != NULL ? "one two" : "one", ' ', &o.files);
        assert_int_equal(project_load_tree(&o, &paths, &root, &err), 0);
        strv_fini(&o.files);
        put_uses(&text, unset_uses(table));
        put_uses(&text, unset_file_uses(table));
        assert_string_equal(sw_buf_str(&text), rows[i][2]);
    }
}

static void unset_variables_that_take_effect_are_found(void **state)
{
    (void)state;
    expect_unset(WEB "    command: $A\n    environment: [X=$B]\n    ports: ['80$C:80']\n"
                     "    volumes: ['/a$D:/a']\n    user: ${SET:+${E}}${NO:-$F}\n",
                 NULL, "one:4 A;one:5 B;one:6 C;one:7 D;one:8 E;one:8 F;");
    expect_unset("name: p$A\nservices: {web: {image: i, env_file: own.env$B, volumes: ['v:/v']}}\n"
                 "volumes: {v: {name: v$C}}",
                 NULL, "one:1 A;one:2 B;/p/own.env:1 PORT;one:3 C;");
    expect_unset("x-a: &a {user: $A}\nservices: {web: {image: i, <<: *a}}", NULL, "one:1 A;");
    expect_unset(WEB "    extends: {file: base.yaml, service: a}", NULL, "/p/base.yaml:1 A;");
    expect_unset("include: [vars/url.yaml]", NULL, "/p/vars/.env:2 password;");
    expect_unset("include: [vars/key.yaml]", NULL, "/p/vars/.env:4 the text after \"$\" in KEY;");
    expect_unset("x-a: $A\nservices: {web: {image: $B, user: $C}}", NULL,
                 "one:2 B;one:2 C;"); /* an error */
}

static void unset_variables_without_effect_do_not_count(void **state)
{
    (void)state;
    expect_unset(WEB
                 "    environment: [BARE]\n    command: $$A ${B:-} ${C-} ${SET:-$D} ${E:+$F}\n"
                 "    x-own: $G\n  tool: {image: i, user: $H, profiles: [dev], secrets: [s]}\n"
                 "x-unused: {a: $I}\nvolumes: {unused: {name: v$J}}\nsecrets: {s: {file: ./$K}}",
                 NULL, "");
    expect_unset(WEB "    user: $A\n    ports: ['80$B:80']\n    env_file: own.env",
                 WEB "    user: u\n    ports: !reset []\n    environment: {URL: mine}", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_is_split_as_by_docker_compose),
        cmocka_unit_test(short_forms_are_read_as_by_docker_compose),
        cmocka_unit_test(the_top_level_keeps_extensions_and_resolves_bound_devices),
        cmocka_unit_test(later_documents_are_merged_like_later_files),
        cmocka_unit_test(an_extended_file_is_read_once),
        cmocka_unit_test(extends_cannot_take_all_memory),
        cmocka_unit_test(fields_of_api_1_51_reach_the_requests),
        cmocka_unit_test(model_matches_the_json_of_docker_compose),
        cmocka_unit_test(variables_nest_and_environment_overrides_env_file),
        cmocka_unit_test(later_files_merge_by_the_specification),
        cmocka_unit_test(included_and_extended_files_keep_their_directory_and_variables),
        cmocka_unit_test(errors_have_file_and_line),
        cmocka_unit_test(service_is_converted_to_a_create_request),
        cmocka_unit_test(printed_yaml_loads_to_the_same_model),
        cmocka_unit_test(variables_with_a_default_or_a_bare_name_are_listed_if_they_take_effect),
        cmocka_unit_test(unset_variables_that_take_effect_are_found),
        cmocka_unit_test(unset_variables_without_effect_do_not_count),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
