/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/container/policy.h"
#include "agent/storage/plugin/config.h"
#include "agent/storage/plugin/spec.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"

#define BASE                                                                                       \
    "'entrypoint':['/p'], 'interface':{'socket':'p.sock', 'types':['docker.volumedriver/1.0']}"
#define FUSE                                                                                       \
    "'network':{'type':'host'}, 'linux':{'capabilities':['CAP_SYS_ADMIN'], "                       \
    "'devices':[{'path':'/dev/fuse'}]}"
#define SETTABLE                                                                                   \
    "'args':{'name':'args', 'settable':['value'], 'value':['-q']},"                                \
    "'env':[{'name':'A', 'settable':['value'], 'value':'1'}, {'name':'FIXED', 'value':'x'},"       \
    "{'name':'UNSET', 'settable':['value']}],"                                                     \
    "'mounts':[{'name':'key', 'settable':['source'], 'source':'', 'destination':'/k',"             \
    "'type':'bind'}], 'linux':{'devices':[{'name':'disk', 'settable':['path']}]}"

static struct sw_err err;

/* The tests write JSON with single quotes. @text is owned and returned. */
static char *requote(char *text)
{
    for (char *p = text; (p = strchr(p, '\'')) != NULL;)
        *p = '"';
    return text;
}

static json_t *json(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = requote(sw_strdup(text));

    return json_loads(copy, 0, NULL);
}

/* @members replace those of BASE. Return: NULL if the config is refused. */
static json_t *parse(const char *members)
{
    SW_CLEANUP(sw_free_ptr) char *text = requote(sw_asprintf("{" BASE ",%s}", members));
    json_t *config = NULL;

    (void)plugin_config_parse(&config, text, strlen(text), &err);
    return config;
}

static void assert_error(const char *part)
{
    if (strstr(err.msg, part) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", part, err.msg);
}

static void configs_in_the_style_of_published_plugins_are_accepted(void **state)
{
    static const struct {
        const char *members;
        size_t mounts, privileges;
    } cases[] = {
        /* vieux/sshfs */
        { FUSE ", 'propagatedmount':'/mnt', 'mounts':[{'source':'/var/lib/docker/plugins/',"
               "'destination':'/state', 'type':'bind', 'options':['rbind']},"
               "{'source':'', 'destination':'/root/.ssh', 'type':'bind', 'options':['rbind']}]",
          1, 5 },
        /* JuiceFS, with a key that Docker does not know */
        { FUSE ", 'propagatedMount':'/mnt', 'mount':[{'source':'/state'}]", 0, 3 },
        /* Hetzner */
        { "'propagatedmount':'/mnt', 'linux':{'allowAllDevices':true}, 'mounts':[{"
          "'source':'/dev/', 'destination':'/dev', 'type':'bind', 'options':['rbind','rshared']}]",
          1, 2 },
        /* REX-Ray */
        { "'Args':{'Name':'', 'Settable':null, 'Value':null}, 'User':{}, 'WorkDir':'',"
          "'Linux':{'AllowAllDevices':true, 'Devices':null}, 'PropagatedMount':'/mnt',"
          "'Mounts':[{'Source':'/dev', 'Destination':'/dev', 'Type':'bind', 'Options':['rbind']}]",
          1, 2 },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(plugin_spec_fini) struct plugin_spec s = { 0 };
        json_auto_t *config = parse(cases[i].members);
        json_auto_t *privileges = plugin_config_privileges(config);

        assert_string_equal(sw_json_text(config, "PropagatedMount"), "/mnt");
        assert_int_equal(json_array_size(privileges), cases[i].privileges);
        assert_int_equal(plugin_spec_init(&s, config, NULL, &err), 0);
        assert_int_equal(s.container.mounts_len, cases[i].mounts);
        assert_int_equal(s.mounts[0].create_source, i == 0);
    }
}

static void unsupported_and_invalid_fields_are_named(void **state)
{
    static const char *const cases[][2] = {
        { "'interface':{'types':['docker.csinode/1.0']}", "CSI plugins are not supported" },
        { "'interface':{'types':['docker.volumedriver/1.0','docker.authz/1.0']}", "authorization" },
        { "'interface':{'types':['\\u001b']}", "has \\x1b" },
        { "'interface':{}", "Interface.Types" },
        { "'interface':{'types':['docker.volumedriver/1.0'], 'socket':'../x'}",
          "Interface.Socket" },
        { "'interface':{'types':['docker.volumedriver/1.0'], 'protocolScheme':'grpc'}",
          "ProtocolScheme" },
        { "'entrypoint':[]", "Entrypoint is missing" },
        { "'entrypoint':'/p'", "Entrypoint must be of type array of string" },
        { "'env':[null]", "Env must be of type array of object" },
        { "'pidhost':1", "PidHost must be of type boolean" },
        { "'user':{'uid':5}", "User is not supported" },
        { "'workdir':'x'", "WorkDir" },
        { "'propagatedMount':'x'", "PropagatedMount" },
        { "'network':{'type':'overlay'}", "Network.Type" },
        { "'linux':{'capabilities':['ALL']}", "Linux.Capabilities" },
        { "'mounts':[{'destination':'/x', 'type':'nfs'}]", "Mounts.Type" },
        { "'mounts':[{'destination':'/x', 'options':['bind','idmap']}]", "Mounts.Options" },
        { "'mounts':[{'destination':'/x', 'type':'tmpfs', 'options':['x']}]", "Mounts.Options" },
        { "\n'", "line 2" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_null(parse(cases[i][0]));
        assert_error(cases[i][1]);
    }
}

static void settings_replace_the_defaults(void **state)
{
    static const char *const list[] = { "A=2", "A.value=b=c", "args=-v  -x", "key=/k2",
                                        "disk.path=/dev/x" };
    SW_CLEANUP(plugin_spec_fini) struct plugin_spec s = { 0 };
    json_auto_t *config = parse(SETTABLE);
    json_auto_t *values = json("{'FIXED.value':'of an earlier version', 'GONE.value':'1'}");

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(list); i++)
        assert_int_equal(plugin_config_set(config, values, list[i], &err), 0);
    assert_int_equal(plugin_spec_init(&s, config, values, &err), 0);
    assert_string_equal(s.container.env[0], "A=b=c");
    assert_string_equal(s.container.env[1], "FIXED=x");
    assert_null(s.container.env[2]);
    assert_string_equal(s.container.argv[1], "-v");
    assert_string_equal(s.container.argv[2], "-x");
    assert_string_equal(s.container.mounts[0].source, "/k2");
    assert_string_equal(s.container.devices[0].source, "/dev/x");
}

static void only_settable_fields_can_be_set(void **state)
{
    static const char *const cases[][2] = {
        { "FIXED=1", "\"FIXED\" is not settable" },
        { "key.destination=/", "\"key.destination\" is not settable" },
        { "AB=1", "setting \"AB\" not found" },
        { "=1", "setting \"\" not found" },
    };
    json_auto_t *config = parse(SETTABLE);
    json_auto_t *values = json_object();

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(plugin_config_set(config, values, cases[i][0], &err), SW_E_INVALID);
        assert_error(cases[i][1]);
    }
    assert_int_equal(json_object_size(values), 0);
}

static void every_privilege_must_be_granted(void **state)
{
    json_auto_t *config = parse(FUSE ", 'pidhost':true, 'ipchost':true");
    json_auto_t *all =
        json("[{'name':'capabilities', 'value':['CAP_SYS_ADMIN']},"
             "{'Name':'device', 'Value':['/dev/fuse']}, {'Name':'network', 'Value':['host']},"
             "{'Name':'host pid namespace', 'Value':['true']},"
             "{'Name':'host ipc namespace', 'Value':['true']}]");

    (void)state;
    assert_int_equal(plugin_config_check_granted(config, all, &err), 0);
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_auto_t *fewer = json_copy(all);

        json_array_remove(fewer, i);
        assert_int_equal(plugin_config_check_granted(config, fewer, &err), SW_E_INVALID);
    }
}

static void policy_must_allow_every_privilege(void **state)
{
    static const char *const lines[] = { "privileged = true",   "host-pid = true",
                                         "host-ipc = true",     "bind = /srv",
                                         "device = /dev/x",     "capability = CAP_SYS_ADMIN",
                                         "host-network = true", "unconfined = true" };
    SW_CLEANUP(plugin_spec_fini) struct plugin_spec s = { 0 };
    json_auto_t *config =
        parse("'pidhost':true, 'ipchost':true, 'network':{'type':'host'},"
              "'linux':{'allowAllDevices':true, 'capabilities':['CAP_SYS_ADMIN'],"
              "'devices':[{'path':'/dev/x'}]},"
              "'mounts':[{'source':'/srv', 'destination':'/s', 'type':'bind', 'options':['ro']}]");
    char path[] = "/tmp/swarm-policy-XXXXXX";
    SW_CLEANUP(sw_close_ptr) int fd = mkstemp(path);

    (void)state;
    assert_int_equal(plugin_spec_init(&s, config, NULL, &err), 0);
    dprintf(fd, "trusted-plugin = a/b\ntrusted-plugin = docker.io/a/c:1\n");
    assert_int_equal(policy_check_plugin(path, "docker.io/a/b:latest", &s.container, &err), 0);
    assert_int_equal(policy_check_plugin(path, "docker.io/a/c:1", &s.container, &err), 0);
    assert_int_equal(policy_check_plugin(path, "r.test/a/c:1", &s.container, &err), SW_E_INVALID);
    assert_int_equal(policy_check_plugin(path, NULL, &s.container, &err), SW_E_INVALID);
    for (size_t i = 0; i < SW_ARRAY_LEN(lines); i++) {
        assert_int_equal(policy_check_plugin(path, "p:latest", &s.container, &err), SW_E_INVALID);
        assert_error(lines[i]);
        dprintf(fd, "%s\n", lines[i]);
    }
    assert_int_equal(policy_check_plugin(path, "p:latest", &s.container, &err), 0);
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(configs_in_the_style_of_published_plugins_are_accepted),
        cmocka_unit_test(unsupported_and_invalid_fields_are_named),
        cmocka_unit_test(settings_replace_the_defaults),
        cmocka_unit_test(only_settable_fields_can_be_set),
        cmocka_unit_test(every_privilege_must_be_granted),
        cmocka_unit_test(policy_must_allow_every_privilege),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
