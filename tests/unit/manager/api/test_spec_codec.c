/* SPDX-License-Identifier: Apache-2.0
 * Service specifications: JSON in, message, JSON out; what is refused and in which words. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/api/control/control.h"
#include "proto/pb.h"

static json_t *parse(const char *text)
{
    json_t *v = json_loads(text, 0, NULL);

    assert_non_null(v);
    return v;
}

/* What comes back must be @want, member for member. */
static void round_trip(const char *in, const char *want)
{
    json_t *body = parse(in);
    json_t *expected = parse(want);
    Swarm__V1__ServiceSpec *spec;
    struct sw_err err = { 0 };
    json_t *out;

    if (codec_decode(&codec_service_spec, body, &spec, &err) < 0)
        fail_msg("%s: %s", in, err.msg);
    out = codec_write(&codec_service_spec, spec);
    if (!json_equal(out, expected)) {
        char *text = json_dumps(out, JSON_COMPACT | JSON_SORT_KEYS);

        fail_msg("%s\ncame back as\n%s", in, text);
    }
    json_decref(out);
    json_decref(expected);
    json_decref(body);
    pb_free(spec);
}

static void what_was_sent_comes_back(void **state)
{
    (void)state;
    round_trip("{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"web:1\","
               "\"Args\":[\"a\"],\"Env\":[\"A=1\"],\"StopGracePeriod\":1000000000,"
               "\"DNSConfig\":{}},\"Resources\":{\"Limits\":{\"MemoryBytes\":67108864},"
               "\"Reservations\":{}},\"Placement\":{\"Constraints\":[\"node.role == worker\"]},"
               "\"ForceUpdate\":2},\"Mode\":{\"Replicated\":{\"Replicas\":2}},"
               "\"UpdateConfig\":{\"Parallelism\":0,\"FailureAction\":\"rollback\","
               "\"Monitor\":5,\"MaxFailureRatio\":0.5,\"Order\":\"start-first\"}}",
               "{\"Name\":\"web\",\"Labels\":{},\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":"
               "\"web:1\",\"Args\":[\"a\"],\"Env\":[\"A=1\"],\"StopGracePeriod\":1000000000,"
               "\"DNSConfig\":{},\"Isolation\":\"default\"},\"Resources\":{\"Limits\":"
               "{\"MemoryBytes\":67108864},\"Reservations\":{}},\"Placement\":{\"Constraints\":"
               "[\"node.role == worker\"]},\"ForceUpdate\":2},\"Mode\":{\"Replicated\":"
               "{\"Replicas\":2}},\"UpdateConfig\":{\"Parallelism\":0,\"FailureAction\":"
               "\"rollback\",\"Monitor\":5,\"MaxFailureRatio\":0.5,\"Order\":\"start-first\"}}");
}

static void names_in_any_case_null_and_unknown_members_are_fine(void **state)
{
    (void)state;
    round_trip("{\"name\":\"web\",\"mode\":{\"replicated\":{\"REPLICAS\":3}},\"Labels\":null,"
               "\"nosuch\":{\"x\":[1]},\"tasktemplate\":{\"containerspec\":{\"image\":\"a\"}}}",
               "{\"Name\":\"web\",\"Labels\":{},\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":"
               "\"a\",\"Isolation\":\"default\"},\"ForceUpdate\":0},\"Mode\":{\"Replicated\":"
               "{\"Replicas\":3}}}");
}

static Swarm__V1__ServiceSpec *decode(const char *text)
{
    Swarm__V1__ServiceSpec *spec = NULL;
    json_t *body = parse(text);
    struct sw_err err;

    assert_int_equal(codec_decode(&codec_service_spec, body, &spec, &err), 0);
    json_decref(body);
    return spec;
}

/* The mode of an endpoint is shown also when none was sent; sending it back changes no task. */
static void the_mode_of_an_endpoint_is_vip_unless_said(void **state)
{
    Swarm__V1__ServiceSpec *none = decode("{\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":80}]}}");
    Swarm__V1__ServiceSpec *vip =
        decode("{\"EndpointSpec\":{\"Mode\":\"vip\",\"Ports\":[{\"TargetPort\":80}]}}");
    Swarm__V1__ServiceSpec *rr = decode("{\"EndpointSpec\":{\"Mode\":\"dnsrr\"}}");
    json_t *shown = codec_write(&codec_service_spec, none);
    json_t *shown_rr = codec_write(&codec_service_spec, rr);

    (void)state;
    assert_true(pb_equal(none, vip));
    assert_false(pb_equal(none->endpoint, rr->endpoint));
    assert_string_equal(
        json_string_value(json_object_get(json_object_get(shown, "EndpointSpec"), "Mode")), "vip");
    assert_string_equal(
        json_string_value(json_object_get(json_object_get(shown_rr, "EndpointSpec"), "Mode")),
        "dnsrr");
    json_decref(shown);
    json_decref(shown_rr);
    pb_free(none);
    pb_free(vip);
    pb_free(rr);
}

static void a_wrong_type_names_the_path_to_the_member(void **state)
{
    static const struct {
        const char *in;
        const char *want;
    } cases[] = {
        { "[]", "json: cannot unmarshal array into Go value of type ServiceSpec" },
        { "{\"Name\":5}", "json: cannot unmarshal number into Go struct field ServiceSpec.Name of "
                          "type string" },
        { "{\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":5}}}",
          "json: cannot unmarshal number into Go struct field "
          "ContainerSpec.TaskTemplate.ContainerSpec.Image of type string" },
        { "{\"TaskTemplate\":{\"ContainerSpec\":{\"Env\":{\"A\":\"b\"}}}}",
          "json: cannot unmarshal object into Go struct field "
          "ContainerSpec.TaskTemplate.ContainerSpec.Env of type []string" },
        { "{\"TaskTemplate\":{\"ContainerSpec\":{\"Mounts\":[\"x\"]}}}",
          "json: cannot unmarshal string into Go struct field "
          "ContainerSpec.TaskTemplate.ContainerSpec.Mounts of type Mount" },
        { "{\"TaskTemplate\":{\"RestartPolicy\":{\"MaxAttempts\":-1}}}",
          "json: cannot unmarshal number into Go struct field "
          "RestartPolicy.TaskTemplate.RestartPolicy.MaxAttempts of type uint64" },
        /* the path of an earlier error is forgotten */
        { "{\"Labels\":1}", "json: cannot unmarshal number into Go struct field Annotations.Labels "
                            "of type map[string]string" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        json_t *body = parse(cases[i].in);
        Swarm__V1__ServiceSpec *spec;
        struct sw_err err = { 0 };

        assert_int_equal(codec_decode(&codec_service_spec, body, &spec, &err), SW_E_INVALID);
        assert_string_equal(err.msg, cases[i].want);
        json_decref(body);
    }
}

#define TASK(more)                                                                                 \
    "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}" more "}"
#define INVALID "rpc error: code = InvalidArgument desc = "

static void refusals_are_in_dockers_words(void **state)
{
    static const struct {
        const char *in;
        const char *want;
    } cases[] = {
        { TASK("") ",\"EndpointSpec\":{\"Ports\":[{\"TargetPort\":80,\"PublishedPort\":90},"
                   "{\"TargetPort\":81,\"PublishedPort\":90}]}}",
          INVALID "EndpointSpec: duplicate published ports provided" },
        { TASK("") ",\"EndpointSpec\":{\"Mode\":\"dnsrr\",\"Ports\":[{\"TargetPort\":80}]}}",
          INVALID "EndpointSpec: port published with ingress mode can't be used with dnsrr mode" },
        { TASK(",\"Placement\":{\"Constraints\":[\"node.role\"]}") "}",
          "rpc error: code = Unknown desc = constraint expected one operator from ==, !=" },
        { TASK(",\"Placement\":{\"Constraints\":[\"node.labels.a==x,y\"]}") "}",
          "rpc error: code = Unknown desc = value 'x,y' is invalid" },
        { TASK(",\"Resources\":{\"Limits\":{\"MemoryBytes\":-1}}") "}",
          INVALID "invalid memory value -1: Must be at least 4MiB" },
        { TASK(",\"Resources\":{\"Limits\":{\"NanoCPUs\":100}}") "}",
          INVALID "invalid cpu value 1e-07: Must be at least 0.001" },
        { "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"UPPER/Case:1\"}}}",
          INVALID "ContainerSpec: \"UPPER/Case:1\" is not a valid repository/tag" },
        { "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\",\"Mounts\":["
          "{\"Type\":\"tmpfs\",\"Target\":\"/a\"},{\"Type\":\"tmpfs\",\"Target\":\"/a\"}]}}}",
          INVALID "ContainerSpec: duplicate mount point: /a" },
        { "{\"Name\":\"-x\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}}}",
          INVALID "name must be valid as a DNS name component" },
        { TASK(",\"RestartPolicy\":{\"Delay\":-1}") "}",
          INVALID "TaskSpec: restart-delay cannot be negative" },
        { TASK("") ",\"UpdateConfig\":{\"Delay\":-1}}",
          INVALID "TaskSpec: update-delay cannot be negative" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        Swarm__V1__ServiceSpec *spec = decode(cases[i].in);
        struct sw_err err = { 0 };

        assert_true(control_validate_service(spec, NULL, &err) < 0);
        assert_string_equal(err.msg, cases[i].want);
        pb_free(spec);
    }
}

/* docker-py documents templating={"name": ...}. */
static void template_driver_member_is_case_insensitive(void **state)
{
    json_t *body = parse("{\"Name\":\"a\",\"Data\":\"\",\"Templating\":{\"name\":\"golang\"}}");
    Swarm__V1__ConfigSpec *spec = NULL;
    struct sw_err err = { 0 };

    (void)state;
    assert_int_equal(codec_decode(&codec_config_spec, body, &spec, &err), 0);
    assert_string_equal(spec->templating, "golang");
    pb_free(spec);
    json_decref(body);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_sent_comes_back),
        cmocka_unit_test(names_in_any_case_null_and_unknown_members_are_fine),
        cmocka_unit_test(the_mode_of_an_endpoint_is_vip_unless_said),
        cmocka_unit_test(a_wrong_type_names_the_path_to_the_member),
        cmocka_unit_test(refusals_are_in_dockers_words),
        cmocka_unit_test(template_driver_member_is_case_insensitive),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
