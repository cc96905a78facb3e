/* SPDX-License-Identifier: Apache-2.0
 * Which credentials swarm-registry receives. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/image/registry/helper_setup.h"

static bool is_sent(const char *server, const char *host)
{
    json_auto_t *setup =
        setup_json(&(struct registry_settings){ .config_dir = "" }, host,
                   json_pack("{s:s, s:s, s:s, s:s*}", "password", "p", "identitytoken", "i",
                             "registrytoken", "r", "ServerAddress", server));

    assert_non_null(setup);
    return json_object_size(json_object_get(setup, "auth")) > 0;
}

static void login_is_sent_only_to_its_registry(void **state)
{
    (void)state;
    assert_false(is_sent("https://index.docker.io/v1/", "registry.example"));
    assert_false(is_sent("registry.example", "docker.io"));
    assert_false(is_sent("registry.example:5000", "registry.example:5001"));
    assert_true(is_sent("https://index.docker.io/v1/", "docker.io"));
    assert_true(is_sent("https://index.docker.io/v1/", "registry-1.docker.io"));
    assert_true(is_sent("http://Registry.example:5000/v2/", "registry.example:5000"));
    assert_true(is_sent("", "registry.example"));
    assert_true(is_sent(NULL, "registry.example"));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(login_is_sent_only_to_its_registry) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
