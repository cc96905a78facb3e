/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/text.h"
#include "tests/unit/cli/stackfile/world.h"

static void expect(const char *text, const char *message)
{
    const char *texts[] = { text };
    struct compose c = { 0 };
    struct sw_err err = { 0 };
    json_auto_t *all = NULL;

    if (world_load(&c, &err, 1, texts) == 0 && compose_convert(&c, "st", &world, &all, &err) == 0) {
        if (js_len(all, "refusals") == 0)
            fail_msg("accepted: %s", text);
        (void)sw_err_set(&err, SW_E_INVALID, "%s",
                         js_text(json_array_get(js_get(all, "refusals"), 0)));
    }
    if (strcmp(err.msg, message) != 0)
        fail_msg("%s\n got %s\nwant %s", text, err.msg, message);
    compose_fini(&c);
}

#define WEB "services:\n  web:\n    image: x\n"

static void what_the_format_does_not_allow(void **state)
{
    (void)state;
    expect("", "one.yml:1: top-level object must be a mapping, but the file is empty");
    expect(WEB "    hostname\u00a0: a\n", "one.yml:4: yaml: " SW_TEXT_INVISIBLE);
    expect(WEB "    host\u200bname: a\n",
           "one.yml:4: services.web Additional property host\u200bname is not allowed (" YN_HIDDEN
           ")");
    expect(WEB "    command: a\u00a0b\n", "one.yml:4: services.web.command: " SW_TEXT_INVISIBLE);
    expect(WEB "    hostname:\xc2\xa0"
               "a\n    init: true\n",
           "one.yml:4: yaml: could not find expected ':' (" YN_HIDDEN ")");
    expect("services:\n  web:\n    image: x\u00a0y\n",
           "one.yml:3: services.web.image: invalid image reference: invalid reference format "
           "(" YN_HIDDEN ")");
    expect("[]\n", "one.yml:1: top-level object must be a mapping");
    expect("foo: 1\n", "one.yml:1: (root) Additional property foo is not allowed");
    expect(WEB "    foo: 1\n", "one.yml:4: services.web Additional property foo is not allowed");
    expect("services:\n  web:\n    image: 3\n", "one.yml:3: services.web.image must be a string");
    expect(WEB "    ports: 80\n", "one.yml:4: services.web.ports must be a list");
    expect(WEB "    ports:\n      - 80\n      - target: x\n",
           "one.yml:6: services.web.ports.1.target must be a integer");
    expect(WEB "    ports: [abc]\n",
           "one.yml:4: services.web.ports.0 Does not match format 'ports'");
    expect(WEB "    deploy:\n      replicas: \"2x\"\n",
           "one.yml:5: services.web.deploy.replicas must be a integer");
    expect(WEB "    deploy:\n      replicas: ${SET}\n",
           "one.yml:5: services.web.deploy.replicas must be a integer");
    expect(WEB "    tty: maybe\n", "one.yml:4: services.web.tty must be a boolean");
    expect(WEB "    stop_grace_period: abc\n",
           "one.yml:4: services.web.stop_grace_period Does not match format 'duration'");
    expect(WEB "    environment: {A: {b: 1}}\n",
           "one.yml:4: services.web.environment.A must be a string, number or null");
    expect(WEB "    cap_add: [A, A]\n",
           "one.yml:4: services.web.cap_add items[0,1] must be unique");
    expect("services:\n  web:\n", "one.yml:2: services.web must be a mapping");
    expect("services: {'we b': {image: x}}\n",
           "one.yml:1: services Additional property we b is not allowed");
    expect("version: '2.4'\n" WEB, "one.yml:1: unsupported Compose file version: 2.4");
    expect(WEB "    mem_limit: 1\n    extends: a\n",
           "Compose file contains unsupported options:\n\nextends: Run `compose config` on this "
           "file and deploy its output. (one.yml:5)\n\n"
           "mem_limit: Set resource limits using deploy.resources (one.yml:4)");
}

static void what_makes_no_sense(void **state)
{
    (void)state;
    expect("services:\n  web:\n    command: x\n",
           "one.yml:2: services.web: invalid image reference: no image specified");
    expect("services:\n  web:\n    image: UPPER\n",
           "one.yml:3: services.web.image: invalid image reference: invalid reference format");
    expect(WEB "    networks: [a]\n",
           "one.yml:4: services.web.networks.0: undefined network \"a\"");
    expect(WEB "    volumes: ['data:/x']\n",
           "one.yml:4: services.web.volumes.0: undefined volume \"data\"");
    expect(WEB "    secrets: [s]\n", "one.yml:4: services.web.secrets.0: undefined secret \"s\"");
    expect(WEB "    configs: [s]\n", "one.yml:4: services.web.configs.0: undefined config \"s\"");
    expect(WEB "    healthcheck: {test: a, disable: true}\n",
           "one.yml:4: services.web.healthcheck: test and disable can't be set at the same time");
    expect(WEB "    deploy: {mode: global, replicas: 2}\n",
           "one.yml:4: services.web.deploy.replicas: replicas can only be used with replicated or "
           "replicated-job mode");
    expect(WEB "    deploy: {mode: foo}\n",
           "one.yml:4: services.web.deploy.mode: Unknown mode: foo");
    expect(WEB "    restart: sometimes\n",
           "one.yml:4: services.web.restart: unknown restart policy: sometimes");
    expect(WEB "    deploy: {resources: {limits: {memory: abc}}}\n",
           "one.yml:4: services.web.deploy.resources.limits.memory: invalid size: 'abc'");
    expect(WEB "    deploy: {resources: {reservations: {memory: abc}}}\n",
           "one.yml:4: services.web.deploy.resources.reservations.memory: invalid size: 'abc'");
    expect(WEB "    deploy: {resources: {limits: {cpus: abc}}}\n",
           "one.yml:4: services.web.deploy.resources.limits.cpus: failed to parse abc as a "
           "rational number");
    expect(WEB "    volumes: [':/a']\n",
           "one.yml:4: services.web.volumes.0: invalid spec: :/a: empty section between colons");
    expect(WEB "    volumes: ['a:b:c:d']\n",
           "one.yml:4: services.web.volumes.0: invalid spec: a:b:c:d: too many colons");
    expect(WEB "    volumes: [{type: bind, target: /x}]\n",
           "one.yml:4: services.web.volumes.0: invalid mount config for type \"bind\": field "
           "Source must not be empty");
    expect(WEB "    volumes: [{type: tmpfs, source: s, target: /x}]\n",
           "one.yml:4: services.web.volumes.0: invalid tmpfs source, source must be empty");
    expect(WEB "    volumes: [{type: bind, source: /s, target: /x, tmpfs: {size: 1}}]\n",
           "one.yml:4: services.web.volumes.0: tmpfs options are incompatible with type bind");
    expect(WEB "    credential_spec: {file: a, registry: b}\n",
           "one.yml:4: services.web.credential_spec: invalid credential spec: exactly one of "
           "config, file and registry must be given");
    expect(WEB "    command: \"a 'b\"\n",
           "one.yml:4: services.web.command: EOF found when expecting closing quote");
    expect(WEB "    env_file: nosuch\n",
           "one.yml:4: services.web.env_file: open /proj/nosuch: no such file or directory");
    expect(WEB "    env_file: bad.env\n", "one.yml:4: services.web.env_file: invalid env file "
                                          "(/proj/bad.env:1): not of the form NAME=value");
    expect(WEB "secrets:\n  s: {file: nosuch}\n",
           "one.yml:5: secrets.s.file: open /proj/nosuch: no such file or directory");
    expect(WEB "secrets:\n  s: {labels: {a: b}}\n",
           "one.yml:5: secrets.s: s needs one of file, content, environment and external");
    expect(WEB "secrets:\n  s: {environment: NOT_SET}\n",
           "one.yml:5: secrets.s.environment: the environment variable NOT_SET of s is not set");
    expect(WEB "configs:\n  c: {content: a, environment: SET}\n",
           "one.yml:5: configs.c: c has more than one of file, content and environment");
    expect(WEB "volumes:\n  v: {external: true, driver: d}\n",
           "one.yml:5: volumes.v: conflicting parameters \"external\" and \"driver\" specified for "
           "volume \"v\"");
    expect(WEB "networks:\n  a: {external: {name: z}, name: y}\n",
           "one.yml:5: networks.a.external: network a: network.external.name and network.name "
           "conflict; only use network.name");
    expect("services:\n  web:\n    image: ${A\n",
           "one.yml:3: invalid interpolation format for services.web.image: \"${A\"; you may need "
           "to escape any $ with another $");
}

/* Managers would refuse these only after the stack's networks had been created. */
static void invalid_names_ports_and_mounts_are_refused_before_deploying(void **state)
{
    (void)state;
    expect("services:\n  web:\n    image: <account>.example.com/web:1\n",
           "one.yml:3: services.web.image: invalid image reference: invalid reference format");
    expect("services:\n  web.:\n    image: x\n",
           "one.yml:2: services.web.: \"st_web.\": name must be valid as a DNS name component");
    expect(WEB "    ports: ['80:80', '80:81']\n",
           "one.yml:4: services.web.ports.1: port 80 is published twice, first on line 4");
    expect(WEB "    ports: ['80:80']\n  two:\n    image: x\n    ports: [{target: 1, published: 80, "
               "mode: host}]\n",
           "one.yml:7: services.two.ports.0: port 80 is published twice, first on line 4");
    expect(WEB "    ports: [{target: 0}]\n",
           "one.yml:4: services.web.ports.0: port 0:0 is not between 1 and 65535");
    expect(WEB "    ports: [{target: 80, mode: hots}]\n",
           "one.yml:4: services.web.ports.0.mode: \"hots\" is not one of ingress, host");
    expect(WEB "    ports: ['80']\n    deploy: {endpoint_mode: dnsrr}\n",
           "one.yml:4: services.web.ports.0: port published with ingress mode can't be used with "
           "dnsrr mode");
    expect(WEB "    volumes: ['/a:/x', '/b:/x']\n",
           "one.yml:4: services.web.volumes.1: duplicate mount point: /x, first on line 4");
    expect(WEB "    volumes: ['/a:x']\n", "one.yml:4: services.web.volumes.0: the mount's target "
                                          "\"x\" is not an absolute path");
    expect(WEB "    stop_grace_period: -1s\n",
           "one.yml:4: services.web.stop_grace_period: stop-grace-period cannot be negative");
    expect(WEB "    healthcheck: {interval: 1us}\n",
           "one.yml:4: services.web.healthcheck.interval: ContainerSpec: Interval in HealthConfig "
           "cannot be less than 1ms");
    expect(
        WEB "    ulimits: {nofile: {soft: 2, hard: 1}}\n",
        "one.yml:4: services.web.ulimits.nofile: ulimit soft limit must be less than or equal to "
        "hard limit: 2 > 1");
    expect(WEB "    secrets: [a, {source: b, target: a}]\nsecrets: {a: {external: true}, b: "
               "{external: true}}\n",
           "one.yml:4: services.web.secrets.1: 'a' and 'b' have a conflicting target: 'a'");
    expect(WEB "secrets: {a: {file: empty}}\n",
           "one.yml:4: secrets.a: st_a: secret data must be larger than 0 and less than 512000 "
           "bytes");
}

static void invalid_deploy_settings_are_refused_before_deploying(void **state)
{
    (void)state;
    expect(WEB "    deploy: {resources: {limits: {memory: 1M}}}\n",
           "one.yml:4: services.web.deploy.resources.limits.memory: invalid memory value 1048576: "
           "Must be at least 4MiB");
    expect(WEB "    deploy: {resources: {reservations: {cpus: '0.0001'}}}\n",
           "one.yml:4: services.web.deploy.resources.reservations.cpus: invalid cpu value 0.0001: "
           "Must be at least 0.001");
    expect(WEB "    deploy: {replicas: -1}\n",
           "one.yml:4: services.web.deploy.replicas: must not be negative");
    expect(
        WEB "    deploy:\n      placement:\n        constraints:\n          - node.role = "
            "manager\n",
        "one.yml:7: services.web.deploy.placement.constraints.0: constraint expected one operator "
        "from ==, !=");
    expect(
        WEB "    deploy: {update_config: {order: start}}\n",
        "one.yml:4: services.web.deploy.update_config.order: \"start\" is not one of stop-first, "
        "start-first");
    expect(WEB "    deploy: {rollback_config: {max_failure_ratio: 2}}\n",
           "one.yml:4: services.web.deploy.rollback_config.max_failure_ratio: TaskSpec: "
           "update-maxfailureratio cannot be less than 0 or bigger than 1");
    expect(
        WEB "    deploy: {restart_policy: {condition: always}}\n",
        "one.yml:4: services.web.deploy.restart_policy.condition: \"always\" is not one of none, "
        "on-failure, any");
    expect(WEB "    deploy: {mode: global-job, update_config: {}}\n",
           "one.yml:4: services.web.deploy.update_config: Jobs may not have an update config");
}

#define NETS "    networks: [a, b]\nnetworks:\n"

static void local_drivers_and_invalid_subnets_are_refused(void **state)
{
    (void)state;
    expect(WEB NETS "  a: {driver: bridge}\n  b:\n",
           "one.yml:6: networks.a.driver: a network of driver \"bridge\" is local to one node; "
           "services need \"overlay\"");
    expect(WEB NETS "  a: {ipam: {config: [{subnet: 10.1.0.0}]}}\n  b:\n",
           "one.yml:6: networks.a.ipam.config.0.subnet: \"10.1.0.0\" is not a subnet such as "
           "10.1.0.0/24");
    expect(
        WEB NETS "  a: {ipam: {config: [{subnet: 10.1.0.1/24}]}}\n  b:\n",
        "one.yml:6: networks.a.ipam.config.0.subnet: invalid subnet \"10.1.0.1/24\": it has host "
        "bits set");
    expect(WEB NETS "  a: {ipam: {config: [{subnet: 10.1.0.0/24, gateway: 10.1.1.1}]}}\n  b:\n",
           "one.yml:6: networks.a.ipam.config.0.gateway: gateway \"10.1.1.1\" is not an address of "
           "subnet 10.1.0.0/24");
    expect(WEB NETS "  a: {ipam: {config: [{subnet: 10.1.0.0/16}]}}\n"
                    "  b: {ipam: {config: [{subnet: 10.1.3.0/24}]}}\n",
           "one.yml:7: networks.b.ipam.config.0: the subnet overlaps the subnet on line 6");
}

static void integers_beyond_64_bits_are_refused(void **state)
{
    (void)state;
    expect(WEB "    ports:\n      - target: 9.55556e+38\n",
           "one.yml:5: services.web.ports.0.target must be a integer");
    expect(WEB "    ports:\n      - target: -.inf\n",
           "one.yml:5: services.web.ports.0.target must be a integer");
}

static void stack_names(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(compose_stack_name("my-stack_1", &err), 0);
    assert_int_equal(compose_stack_name("", &err), SW_E_INVALID);
    assert_int_equal(compose_stack_name("  ", &err), SW_E_INVALID);
    assert_int_equal(compose_stack_name("a.b", &err), SW_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_the_format_does_not_allow),
        cmocka_unit_test(what_makes_no_sense),
        cmocka_unit_test(invalid_names_ports_and_mounts_are_refused_before_deploying),
        cmocka_unit_test(invalid_deploy_settings_are_refused_before_deploying),
        cmocka_unit_test(local_drivers_and_invalid_subnets_are_refused),
        cmocka_unit_test(integers_beyond_64_bits_are_refused),
        cmocka_unit_test(stack_names),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
