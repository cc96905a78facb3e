/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/build/buildkit/options.h"
#include "agent/image/ref.h"

#define PAIRS_MAX 16

static struct options o;
static struct sw_err err;
static Buildkit__Pair pairs[PAIRS_MAX];
static Buildkit__Pair *attrs[PAIRS_MAX];

/* @text: "key=value;key=value" */
static size_t pairs_of(const char *text)
{
    static char copy[1024];
    char *rest = copy;
    size_t n = 0;

    (void)snprintf(copy, sizeof(copy), "%s", text);
    for (char *s = strsep(&rest, ";"); s != NULL && *s != '\0'; s = strsep(&rest, ";"), n++) {
        assert_true(n < PAIRS_MAX);
        buildkit__pair__init(&pairs[n]);
        attrs[n] = &pairs[n];
        pairs[n].key = strsep(&s, "=");
        pairs[n].value = s;
    }
    return n;
}

static int read_frontend(const char *frontend, const char *text)
{
    size_t n = pairs_of(text);

    options_fini(&o);
    o = (struct options){ 0 };
    return options_read(&o, frontend, attrs, n, &err);
}

static int read_attrs(const char *text)
{
    return read_frontend("dockerfile.v0", text);
}

static int read_output(const char *type, const char *text)
{
    Buildkit__SolveRequest req = BUILDKIT__SOLVE_REQUEST__INIT;
    char name[32];
    size_t n;

    assert_int_equal(read_attrs(""), 0);
    (void)snprintf(name, sizeof(name), "%s", type);
    n = pairs_of(text);
    req.exporter = name;
    req.exporter_attrs = attrs;
    req.n_exporter_attrs = n;
    return options_read_output(&o, &req, &err);
}

static void refuses(const char *text, const char *why)
{
    assert_int_equal(read_attrs(text), SW_E_UNSUPPORTED);
    assert_string_equal(err.msg, why);
}

static void host_config_is(const char *expected)
{
    char *text = json_dumps(o.build.host_config, JSON_COMPACT);

    assert_string_equal(text, expected);
    free(text);
}

static void empty_attributes_give_the_defaults(void **state)
{
    (void)state;
    assert_int_equal(read_attrs(""), 0);
    assert_string_equal(o.filename, "Dockerfile");
    assert_string_equal(o.dockerfile, "dockerfile");
    assert_string_equal(o.context, "context");
    assert_null(o.build.target);
    assert_null(o.build.host_config);
    assert_null(o.archive);
    assert_false(o.build.no_cache || o.build.pull);
    assert_int_equal(o.output, OPTIONS_IMAGE);
}

static void buildx_attributes_are_parsed(void **state)
{
    (void)state;
    assert_int_equal(
        read_attrs("filename=D2;target=make;build-arg:who=you;label:c.d=e f;no-cache=;"
                   "image-resolve-mode=pull;add-hosts=h=10.0.0.1,g=::1;shm-size=67108864;"
                   "force-network-mode=none;memory=1000000;platform=linux/s390x"),
        0);
    assert_string_equal(o.filename, "D2");
    assert_string_equal(o.build.target, "make");
    assert_string_equal(o.build.args.v[0], "who=you");
    assert_string_equal(o.build.labels.v[0], "c.d=e f");
    assert_string_equal(o.build.platform, "linux/s390x");
    host_config_is("{\"ExtraHosts\":[\"h:10.0.0.1\",\"g:::1\"],\"ShmSize\":67108864,"
                   "\"NetworkMode\":\"none\",\"Memory\":1000000}");
    assert_true(o.build.no_cache && o.build.pull);
}

static void limits_become_a_host_config(void **state)
{
    (void)state;
    assert_int_equal(read_attrs("ulimit=nofile=1:2,core=-1;memswap=-1;cgroup-parent=/x"), 0);
    host_config_is("{\"Ulimits\":[{\"Name\":\"nofile\",\"Soft\":1,\"Hard\":2},"
                   "{\"Name\":\"core\",\"Soft\":-1,\"Hard\":-1}],"
                   "\"MemorySwap\":-1,\"CgroupParent\":\"/x\"}");
    assert_int_equal(read_attrs("ulimit=core=:18446744073709551615"), 0);
    host_config_is("{\"Ulimits\":[{\"Name\":\"core\",\"Soft\":0,\"Hard\":9223372036854775807}]}");
    assert_int_equal(read_attrs("ulimit=nofile"), SW_E_INVALID);
    assert_int_equal(read_attrs("ulimit=nofile=1:"), SW_E_INVALID);
    assert_int_equal(read_attrs("cpushares=1k"), SW_E_INVALID);
}

static void cache_sources_are_listed_once_or_warned_about(void **state)
{
    (void)state;
    assert_int_equal(read_attrs("cache-from=a,b;cache-imports=[{\"Type\":\"gha\"},"
                                "{\"Type\":\"registry\",\"Attrs\":{\"ref\":\"b\"}}]"),
                     0);
    assert_int_equal(o.build.cache_from.n, 2);
    assert_string_equal(o.build.cache_from.v[1], "b");
    assert_string_equal(o.warnings.v[0],
                        "--cache-from type=gha is not supported by swarmd and is not used");
}

static void no_cache_can_name_stages(void **state)
{
    (void)state;
    assert_int_equal(read_attrs("no-cache=make,test"), 0);
    assert_false(o.build.no_cache);
    assert_int_equal(o.build.no_cache_stages.n, 2);
    assert_string_equal(o.build.no_cache_stages.v[1], "test");
}

static void contexts_can_have_other_names_and_sessions(void **state)
{
    (void)state;
    assert_int_equal(read_attrs("contextkey=c2;dockerfilekey=d2;local-sessionid:c2=abc;"
                                "context:more=local:_more;context:base=docker-image://busybox:1"),
                     0);
    assert_string_equal(o.context, "c2");
    assert_string_equal(o.dockerfile, "d2");
    assert_string_equal(options_session(&o, "c2"), "abc");
    assert_null(options_session(&o, "c"));
    assert_int_equal(o.build.contexts.n, 2);
    assert_string_equal(o.build.contexts.v[0], "more=");
    assert_string_equal(o.build.contexts.v[1], "base=busybox:1");
    assert_string_equal(options_folder(&o, "more"), "_more");
    assert_null(options_folder(&o, "base"));
    assert_int_equal(read_attrs("context=http://buildkit-session/xyz"), 0);
    assert_string_equal(o.archive, "http://buildkit-session/xyz");
    assert_null(o.build.remote);
    assert_int_equal(read_attrs("context=https://example.com/x.git#v1"), 0);
    assert_string_equal(o.build.remote, "https://example.com/x.git#v1");
}

static void unsupported_options_are_rejected_by_name(void **state)
{
    (void)state;
    refuses("contextsubdir=a", "contextsubdir of a build is not supported by swarmd");
    refuses("attest:sbom=", "attestations (sbom) of a build are not supported by swarmd");
    refuses("platform=linux/amd64,linux/arm64",
            "more than one platform of a build is not supported by swarmd");
    refuses("context:b=input:b", "the context b of a build as input:b is not supported by swarmd");
    refuses("requestid=frontend.lint",
            "unsupported request frontend.lint: checking a Dockerfile without building it is not "
            "supported by swarmd");
}

static void unknown_attributes_are_kept_for_a_warning(void **state)
{
    (void)state;
    assert_int_equal(read_attrs("vcs:revision=1;sharedkey:localdir:x=y;newest-idea=1"), 0);
    assert_int_equal(o.warnings.n, 1);
    assert_string_equal(o.warnings.v[0],
                        "build option newest-idea is not known to swarmd and is ignored");
}

static void the_official_frontend_is_built_in(void **state)
{
    (void)state;
    assert_int_equal(read_frontend("gateway.v0", "source=docker/dockerfile:1.7"), 0);
    assert_int_equal(read_frontend("gateway.v0", "source=tonistiigi/else"), SW_E_UNSUPPORTED);
    assert_string_equal(err.msg,
                        "building with the frontend tonistiigi/else is not supported by swarmd");
    assert_int_equal(read_frontend("", ""), SW_E_UNSUPPORTED);
}

static void image_names_are_normalized(void **state)
{
    (void)state;
    assert_int_equal(read_output("moby", "name=x,reg.example/y:2;push=true"), 0);
    assert_int_equal(o.build.n_tags, 2);
    assert_string_equal(o.build.tags[0].name, "docker.io/library/x");
    assert_string_equal(o.build.tags[0].tag, "latest");
    assert_string_equal(o.build.tags[1].tag, "2");
    assert_int_equal(read_output("moby", "name=X"), SW_E_INVALID);
    assert_int_equal(read_output("moby", "annotation.a=b"), SW_E_UNSUPPORTED);
    assert_string_equal(err.msg,
                        "annotation.a for the image of a build is not supported by swarmd");
}

static void exporter_type_selects_the_output(void **state)
{
    (void)state;
    assert_int_equal(read_output("", ""), 0);
    assert_int_equal(o.output, OPTIONS_NOTHING);
    assert_int_equal(read_output("local", ""), 0);
    assert_int_equal(o.output, OPTIONS_FOLDER);
    assert_int_equal(read_output("tar", ""), 0);
    assert_int_equal(o.output, OPTIONS_TAR);
    assert_int_equal(read_output("oci", ""), SW_E_UNSUPPORTED);
    assert_string_equal(err.msg, "the output oci of a build is not supported by swarmd");
}

static int end(void **state)
{
    (void)state;
    options_fini(&o);
    o = (struct options){ 0 };
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(empty_attributes_give_the_defaults),
        cmocka_unit_test(buildx_attributes_are_parsed),
        cmocka_unit_test(limits_become_a_host_config),
        cmocka_unit_test(cache_sources_are_listed_once_or_warned_about),
        cmocka_unit_test(no_cache_can_name_stages),
        cmocka_unit_test(contexts_can_have_other_names_and_sessions),
        cmocka_unit_test(unsupported_options_are_rejected_by_name),
        cmocka_unit_test(unknown_attributes_are_kept_for_a_warning),
        cmocka_unit_test(the_official_frontend_is_built_in),
        cmocka_unit_test(image_names_are_normalized),
        cmocka_unit_test(exporter_type_selects_the_output),
    };

    return cmocka_run_group_tests(tests, NULL, end);
}
