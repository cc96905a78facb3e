/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/dockerfile/config.h"
#include "common/dockerfile/expand.h"

static json_t *image;
static bool cmd_set;
static struct sw_err err;

static int change(const char *text)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs env = { 0 };
    const struct expand x = { &env, '\\', 0, NULL, NULL };
    struct instruction in = { 0 };
    struct instruction out = { 0 };
    int r = instruction_read(text, '\\', &in, &err);

    sw_strs_add(&env, "V=1 2");
    if (r == 0)
        r = instruction_check(&in, &err);
    if (r == 0)
        r = instruction_expand(&in, &x, &out, &err);
    if (r == 0)
        r = config_change(image, &out, &cmd_set, &err);
    instruction_fini(&in);
    instruction_fini(&out);
    return r;
}

/* Applies the instruction @text and checks that the member @key of the configuration is
 * @expected. */
static void sets(const char *text, const char *key, const char *expected)
{
    const json_t *config;
    char *found;

    if (change(text) < 0)
        fail_msg("%s: %s", text, err.msg);
    config = json_object_get(image, "config");
    found =
        json_dumps(json_object_get(config, key), JSON_COMPACT | JSON_ENCODE_ANY | JSON_SORT_KEYS);
    assert_string_equal(found != NULL ? found : "none", expected);
    free(found);
}

static int setup(void **state)
{
    (void)state;
    image = json_loads("{\"config\":{\"Env\":[\"PATH=/bin\",\"A=0\"],\"Cmd\":[\"sh\"]}}", 0, NULL);
    cmd_set = false;
    return image != NULL ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(image);
    return 0;
}

static void each_instruction_sets_its_config_field(void **state)
{
    (void)state;
    sets("ENV A=$V B=\"x y\"", "Env", "[\"PATH=/bin\",\"A=1 2\",\"B=x y\"]");
    sets("ENV PATH /x $V", "Env", "[\"PATH=/x 1 2\",\"A=1 2\",\"B=x y\"]");
    sets("LABEL a.b=c \"d e\"=f", "Labels", "{\"a.b\":\"c\",\"d e\":\"f\"}");
    sets("EXPOSE 80 $V/udp 8000-8001/TCP", "ExposedPorts",
         "{\"1/tcp\":{},\"2/udp\":{},\"80/tcp\":{},\"8000/tcp\":{},\"8001/tcp\":{}}");
    sets("VOLUME /a /b", "Volumes", "{\"/a\":{},\"/b\":{}}");
    sets("WORKDIR /a/b/", "WorkingDir", "\"/a/b/\"");
    sets("WORKDIR ../d//e/./f/..", "WorkingDir", "\"/a/d/e\"");
    sets("WORKDIR ../../..", "WorkingDir", "\"/\"");
    sets("USER me:us", "User", "\"me:us\"");
    sets("STOPSIGNAL SIGINT", "StopSignal", "\"SIGINT\"");
    sets("ONBUILD RUN echo $V", "OnBuild", "[\"RUN echo $V\"]");
    sets("HEALTHCHECK --interval=5s --start-interval=1s --retries=3 CMD true $V", "Healthcheck",
         "{\"Interval\":5000000000,\"Retries\":3,\"StartInterval\":1000000000,"
         "\"Test\":[\"CMD-SHELL\",\"true $V\"]}");
    sets("HEALTHCHECK CMD [\"true\"]", "Healthcheck", "{\"Test\":[\"CMD\",\"true\"]}");
    sets("HEALTHCHECK none", "Healthcheck", "{\"Test\":[\"NONE\"]}");
    assert_int_equal(change("MAINTAINER me"), 0);
    assert_string_equal(json_string_value(json_object_get(image, "author")), "me");
}

static void an_entrypoint_drops_the_cmd_of_the_base(void **state)
{
    (void)state;
    sets("ENTRYPOINT run it", "Cmd", "none");
    sets("CMD [\"a\"]", "Cmd", "[\"a\"]");
    sets("ENTRYPOINT [\"b\"]", "Cmd", "[\"a\"]");
    sets("SHELL [\"/bin/bash\",\"-ec\"]", "Shell", "[\"/bin/bash\",\"-ec\"]");
    sets("CMD c d", "Cmd", "[\"/bin/bash\",\"-ec\",\"c d\"]");
    sets("ENTRYPOINT []", "Entrypoint", "null");
}

static void failed_instruction_leaves_the_config_unchanged(void **state)
{
    (void)state;
    assert_int_equal(change("EXPOSE 80 x"), SW_E_INVALID);
    assert_string_equal(err.msg, "invalid containerPort: x");
    assert_null(json_object_get(json_object_get(image, "config"), "ExposedPorts"));
    assert_int_equal(change("EXPOSE 80/foo"), SW_E_INVALID);
    assert_string_equal(err.msg, "invalid proto: foo");
    assert_int_equal(change("EXPOSE 65536"), SW_E_INVALID);
    assert_int_equal(change("EXPOSE 81-80"), SW_E_INVALID);
    assert_int_equal(change("RUN true"), SW_E_UNSUPPORTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_instruction_sets_its_config_field, setup, teardown),
        cmocka_unit_test_setup_teardown(an_entrypoint_drops_the_cmd_of_the_base, setup, teardown),
        cmocka_unit_test_setup_teardown(failed_instruction_leaves_the_config_unchanged, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
