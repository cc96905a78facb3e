/* SPDX-License-Identifier: Apache-2.0
 * What a service specification may say, in Docker's words. Source of the words: SwarmKit's
 * controlapi/service.go and recordings of a real daemon. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/api/control/control.h"
#include "proto/pb.h"

#define ARG "rpc error: code = InvalidArgument desc = "
#define TASK(x)                                                                                    \
    "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:1\"}," x "}}"
#define BOX(x) "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:1\"," x "}}}"
#define REST(x)                                                                                    \
    "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:1\"}}," x "}"
#define NAMED(n)  "{\"Name\":\"" n "\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:1\"}}}"
#define IMAGE(i)  "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"" i "\"}}}"
#define MAX_INT64 "9223372036854775807"

struct row {
    const char *body;
    int code; /* 0: accepted */
    const char *text;
};

static void check(const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        json_t *body = json_loads(rows[i].body, 0, NULL);
        Swarm__V1__ServiceSpec *spec = NULL;
        struct sw_err err = { 0 };

        assert_non_null(body);
        if (codec_decode(&codec_service_spec, body, &spec, &err) < 0)
            fail_msg("%s: %s", rows[i].body, err.msg);
        (void)control_validate_service(spec, NULL, &err);
        if (err.code != rows[i].code || (err.code != 0 && strcmp(err.msg, rows[i].text) != 0))
            fail_msg("%s\n  gave %d \"%s\"\n  not %d \"%s\"", rows[i].body, err.code, err.msg,
                     rows[i].code, rows[i].text != NULL ? rows[i].text : "");
        pb_free(spec);
        json_decref(body);
    }
}

static void names_and_images(void **state)
{
    static const struct row rows[] = {
        { NAMED("web"), 0, NULL },
        { REST("\"Labels\":{\"swarm.prefer-local\":\"yes\",\"swarm.host_ip\":\"\"}"), 0, NULL },
        { NAMED(""), SW_E_INVALID, ARG "meta: name must be provided" },
        { NAMED("a b"), SW_E_INVALID, ARG "name must be valid as a DNS name component" },
        { NAMED("0123456789012345678901234567890123456789012345678901234567890123"), SW_E_INVALID,
          ARG "name must be 63 characters or fewer" },
        { "{\"Name\":\"web\"}", SW_E_INVALID, ARG "TaskSpec: missing runtime" },
        { IMAGE(""), SW_E_INVALID, ARG "ContainerSpec: image reference must be provided" },
        { IMAGE("We b"), SW_E_INVALID,
          ARG "ContainerSpec: \"We b\" is not a valid repository/tag" },
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

static void placeholders(void **state)
{
    static const struct row rows[] = {
        { BOX("\"Hostname\":\"{{.Service.Name}}-{{ .Task.Slot }}\""), 0, NULL },
        { BOX("\"Env\":[\"A={{.Node.Hostname}}\",\"B\"]"), 0, NULL },
        { "{\"Name\":\"web\",\"Labels\":{\"a.b\":\"1\"},\"TaskTemplate\":{\"ContainerSpec\":{"
          "\"Image\":\"web:1\",\"Env\":[\"A={{index .Service.Labels \\\"a.b\\\"}}\"]}}}",
          0, NULL },
        { "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:1\"},"
          "\"LogDriver\":{\"Name\":\"json-file\",\"Options\":{\"tag\":\"{{.Name\"}}}}",
          SW_E_INVALID, ARG "log option tag \"{{.Name\": unclosed action" },
        { BOX("\"Hostname\":\"{{.Foo}}\""), SW_E_INVALID,
          ARG "expanding hostname failed: template \"{{.Foo}}\": no value for \".Foo\"" },
        { BOX("\"Env\":[\"A={{.Node.ID\"]"), SW_E_INVALID,
          ARG "expanding env failed: template in the value of A: unclosed action. Write {{secret "
              "\"NAME\"}} for a secret, or {{\"{{\"}} for two braces" },
        { BOX("\"Env\":[\"A={{index (split .Node.Hostname \\\"-\\\") 3}}\"]"), 0, NULL },
        { BOX("\"Hostname\":\"{{if eq .Task.Slot 1}}a{{end}}\""), SW_E_INVALID,
          ARG "expanding hostname failed: template \"{{if eq .Task.Slot 1}}a{{end}}\": "
              "incompatible types for comparison" },
        { BOX("\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"{{.X}}\",\"Target\":\"/a\"}]"),
          SW_E_INVALID,
          ARG "expanding mount source failed: template \"{{.X}}\": no value for \".X\"" },
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

static void resources(void **state)
{
    static const struct row rows[] = {
        { TASK("\"Resources\":{\"Limits\":{\"NanoCPUs\":1000000,\"MemoryBytes\":4194304}}"), 0,
          NULL },
        { TASK("\"Resources\":{\"Limits\":{\"NanoCPUs\":999999}}"), SW_E_INVALID,
          ARG "invalid cpu value 0.000999999: Must be at least 0.001" },
        { TASK("\"Resources\":{\"Limits\":{\"NanoCPUs\":-1000000000}}"), SW_E_INVALID,
          ARG "invalid cpu value -1: Must be at least 0.001" },
        { TASK("\"Resources\":{\"Limits\":{\"MemoryBytes\":1048576}}"), SW_E_INVALID,
          ARG "invalid memory value 1048576: Must be at least 4MiB" },
        { TASK("\"Resources\":{\"Reservations\":{\"MemoryBytes\":1}}"), SW_E_INVALID,
          ARG "invalid memory value 1: Must be at least 4MiB" },
        { TASK("\"Resources\":{\"Limits\":{\"Pids\":-1}}"), SW_E_INVALID,
          ARG "invalid pids value -1: Must be positive" },
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

static void durations(void **state)
{
    static const struct row rows[] = {
        { TASK("\"RestartPolicy\":{\"Delay\":0,\"Window\":0}"), 0, NULL },
        { TASK("\"RestartPolicy\":{\"Delay\":-1}"), SW_E_INVALID,
          ARG "TaskSpec: restart-delay cannot be negative" },
        { TASK("\"RestartPolicy\":{\"Window\":-1}"), SW_E_INVALID,
          ARG "TaskSpec: restart-window cannot be negative" },
        { REST("\"UpdateConfig\":{\"Delay\":-1}"), SW_E_INVALID,
          ARG "TaskSpec: update-delay cannot be negative" },
        { REST("\"RollbackConfig\":{\"Monitor\":-1}"), SW_E_INVALID,
          ARG "TaskSpec: update-monitor cannot be negative" },
        /* what would overflow when added to the time of day */
        { TASK("\"RestartPolicy\":{\"Delay\":" MAX_INT64 "}"), SW_E_INVALID,
          ARG "TaskSpec: restart-delay cannot be longer than 100 years" },
        { TASK("\"RestartPolicy\":{\"Window\":" MAX_INT64 "}"), SW_E_INVALID,
          ARG "TaskSpec: restart-window cannot be longer than 100 years" },
        { REST("\"UpdateConfig\":{\"Delay\":" MAX_INT64 "}"), SW_E_INVALID,
          ARG "TaskSpec: update-delay cannot be longer than 100 years" },
        { REST("\"UpdateConfig\":{\"Monitor\":" MAX_INT64 "}"), SW_E_INVALID,
          ARG "TaskSpec: update-monitor cannot be longer than 100 years" },
        { BOX("\"OomScoreAdj\":-1000"), 0, NULL },
        { BOX("\"OomScoreAdj\":1001"), SW_E_INVALID,
          ARG "ContainerSpec: OomScoreAdj must be between -1000 and 1000" },
        { BOX("\"StopGracePeriod\":" MAX_INT64), SW_E_INVALID,
          ARG "ContainerSpec: stop-grace-period cannot be longer than 100 years" },
        { BOX("\"Healthcheck\":{\"Interval\":" MAX_INT64 "}"), SW_E_INVALID,
          ARG "ContainerSpec: Interval in HealthConfig cannot be longer than 100 years" },
        { TASK("\"RestartPolicy\":{\"Delay\":3153600000000000000}"), 0, NULL }, /* 100 years */
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

static void updates(void **state)
{
    static const struct row rows[] = {
        { REST("\"UpdateConfig\":{\"MaxFailureRatio\":1,\"FailureAction\":\"rollback\"}"), 0,
          NULL },
        { REST("\"UpdateConfig\":{\"MaxFailureRatio\":1.1}"), SW_E_INVALID,
          ARG "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1" },
        { REST("\"UpdateConfig\":{\"MaxFailureRatio\":-0.1}"), SW_E_INVALID,
          ARG "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1" },
        { REST("\"RollbackConfig\":{\"FailureAction\":\"rollback\"}"), 0, NULL }, /* pauses */
        { REST("\"Mode\":{\"Replicated\":{\"Replicas\":100000}}"), 0, NULL },
        { REST("\"Mode\":{\"Replicated\":{\"Replicas\":1000000000}}"), SW_E_INVALID,
          ARG "Replicas: 1000000000 exceeds the maximum for a service (100000)" },
        { REST("\"Mode\":{\"ReplicatedJob\":{\"MaxConcurrent\":100001}}"), SW_E_INVALID,
          ARG "MaxConcurrent: 100001 exceeds the maximum for a job (100000)" },
        { REST("\"Mode\":{\"ReplicatedJob\":{}},\"UpdateConfig\":{}"), SW_E_INVALID,
          ARG "Jobs may not have an update config" },
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

#define SPREAD   "{\"Spread\":{\"SpreadDescriptor\":\"node.labels.zone\"}}"
#define SPREAD_5 SPREAD "," SPREAD "," SPREAD "," SPREAD "," SPREAD

static void placement(void **state)
{
    static const struct row rows[] = {
        { TASK("\"Placement\":{\"Constraints\":[\"node.role==manager\",\"node.labels.a != b\"]}"),
          0, NULL },
        { TASK("\"Placement\":{\"Constraints\":[\"node.role=manager\"]}"), SW_E_INTERNAL,
          "rpc error: code = Unknown desc = constraint expected one operator from ==, !=" },
        { TASK("\"Placement\":{\"Constraints\":[\"no!de==1\"]}"), SW_E_INTERNAL,
          "rpc error: code = Unknown desc = key 'no!de' is invalid" },
        { TASK("\"Placement\":{\"Constraints\":[\"node.labels.a==x,y\"]}"), SW_E_INTERNAL,
          "rpc error: code = Unknown desc = value 'x,y' is invalid" },
        { TASK("\"Placement\":{\"Preferences\":[" SPREAD_5 "," SPREAD_5 "," SPREAD_5 "]}"), 0,
          NULL },
        { TASK("\"Placement\":{\"Preferences\":[" SPREAD_5 "," SPREAD_5 "," SPREAD_5 "," SPREAD
               "]}"),
          SW_E_INVALID, "a service can have at most 15 placement preferences" },
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

static void containers(void **state)
{
    static const struct row rows[] = {
        { BOX("\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"/a\"},{\"Type\":\"bind\",\"Source\":"
              "\"/b\",\"Target\":\"/b\"}]"),
          0, NULL },
        { BOX("\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"\"}]"), SW_E_INVALID,
          ARG "ContainerSpec: mount target must not be empty" },
        { BOX("\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"/a\"},{\"Type\":\"bind\",\"Source\":"
              "\"/b\",\"Target\":\"/a\"}]"),
          SW_E_INVALID, ARG "ContainerSpec: duplicate mount point: /a" },
        { BOX("\"Mounts\":[{\"Type\":\"volume\",\"Target\":\"/a\",\"VolumeOptions\":{"
              "\"DriverConfig\":{\"Options\":{\"type\":\"nfs\",\"device\":\":/a\","
              "\"o\":\"addr=files.example.com\"}}}}]"),
          0, NULL },
        { BOX("\"Healthcheck\":{\"Timeout\":999999}"), SW_E_INVALID,
          ARG "ContainerSpec: Timeout in HealthConfig cannot be less than 1ms" },
        { BOX("\"Healthcheck\":{\"Retries\":-1}"), SW_E_INVALID,
          ARG "ContainerSpec: Retries in HealthConfig cannot be negative" },
        { BOX("\"Secrets\":[{\"SecretName\":\"a\",\"File\":{\"Name\":\"x\"}},{\"SecretName\":\"b\","
              "\"File\":{\"Name\":\"x\"}}]"),
          SW_E_INVALID, ARG "secret references 'a' and 'b' have a conflicting target: 'x'" },
        { BOX("\"Configs\":[{\"ConfigName\":\"a\",\"File\":{\"Name\":\"x\"}},{\"ConfigName\":\"b\","
              "\"File\":{\"Name\":\"x\"}}]"),
          SW_E_INVALID, ARG "config references 'a' and 'b' have a conflicting target: 'x'" },
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

static void ports(void **state)
{
    static const struct row rows[] = {
        { REST("\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":80,\"PublishedPort\":80},"
               "{\"Protocol\":\"udp\",\"TargetPort\":80,\"PublishedPort\":80}]}"),
          0, NULL },
        { REST("\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":80,\"PublishedPort\":80},"
               "{\"TargetPort\":81,\"PublishedPort\":80}]}"),
          SW_E_INVALID, ARG "EndpointSpec: duplicate published ports provided" },
        { REST("\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":0}]}"), SW_E_INVALID,
          ARG "EndpointSpec: port 0:0 is not between 1 and 65535" },
        { REST("\"EndpointSpec\":{\"Mode\":\"dnsrr\",\"Ports\":[{\"TargetPort\":80}]}"),
          SW_E_INVALID,
          ARG "EndpointSpec: port published with ingress mode can't be used with dnsrr mode" },
        { REST("\"EndpointSpec\":{\"Mode\":\"dnsrr\",\"Ports\":[{\"TargetPort\":80,"
               "\"PublishMode\":\"host\"}]}"),
          0, NULL },
    };

    (void)state;
    check(rows, SW_ARRAY_LEN(rows));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_and_images), cmocka_unit_test(placeholders),
        cmocka_unit_test(resources),        cmocka_unit_test(durations),
        cmocka_unit_test(updates),          cmocka_unit_test(placement),
        cmocka_unit_test(containers),       cmocka_unit_test(ports),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
