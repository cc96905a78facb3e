/* SPDX-License-Identifier: Apache-2.0
 * Tests each filter with an event that matches and one that does not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/base/event/filter.h"
#include "common/base/macro.h"

static const struct event_attribute of_container[] = { { "com.example.a", "b" },
                                                       { "image", "shop/web:1" },
                                                       { "name", "web.1.x" } };
static const struct event start = { "container", "start", "c0ffee12", of_container,
                                    3,           "local", 1,          false };
static const struct event health = {
    "container", "health_status: healthy", "c0ffee12", of_container, 3, "local", 1, false
};
static const struct event_attribute of_image[] = { { "name", "busybox:1" } };
static const struct event tag = { "image", "tag", "sha256:12ab", of_image, 1, "local", 1, false };
static const struct event_attribute named[] = { { "name", "shop" } };
static const struct event service = { "service", "update", "svc1", named, 1, "swarm", 1, false };
static const struct event node = { "node", "update", "nod1", named, 1, "swarm", 1, false };
static const struct event secret = { "secret", "create", "sec1", named, 1, "swarm", 1, false };
static const struct event config = { "config", "create", "con1", named, 1, "swarm", 1, false };
static const struct event network = { "network", "connect", "net1", named, 1, "local", 1, false };
static const struct event volume = { "volume", "create", "data", NULL, 0, "local", 1, false };
static const struct event reload = { "daemon", "reload", "dae1", named, 1, "local", 1, false };
static const struct event plugin = { "plugin", "enable", "plu1", named, 1, "local", 1, false };

static const struct {
    const char *filters;
    const struct event *yes, *no;
} cases[] = {
    { "{}", &start, NULL },
    { "{\"container\":[\"web.1\"]}", &start, &tag },
    { "{\"container\":[\"c0ffee\"]}", &start, &service },
    { "{\"container\":{\"c0ffee12\":true,\"x\":true}}", &health, &volume },
    { "{\"daemon\":[\"dae\"]}", &reload, &start },
    { "{\"event\":[\"start\",\"die\"]}", &start, &health },
    { "{\"event\":[\"health_status\"]}", &health, &start },
    { "{\"event\":[\"health_status: healthy\"]}", &health, &start },
    { "{\"event\":[\"star\"]}", NULL, &start },
    { "{\"image\":[\"shop/web:1\"]}", &start, &tag },
    { "{\"image\":[\"shop/web\"]}", &start, &tag },
    { "{\"image\":[\"busybox\"]}", &tag, &start },
    { "{\"image\":[\"busybox:1\"]}", &tag, &service },
    { "{\"image\":[\"sha256:12ab\"]}", &tag, &start },
    { "{\"image\":[\"busy\"]}", NULL, &tag },
    { "{\"label\":[\"com.example.a\"]}", &start, &tag },
    { "{\"label\":[\"com.example.a=b\"]}", &start, &tag },
    { "{\"label\":[\"com.example.a=c\"]}", NULL, &start },
    { "{\"label\":[\"com.example.a\",\"other\"]}", NULL, &start },
    { "{\"network\":[\"net1\"]}", &network, &start },
    { "{\"node\":[\"nod\"]}", &node, &start },
    { "{\"plugin\":[\"plu1\"]}", &plugin, &start },
    { "{\"scope\":[\"swarm\"]}", &service, &start },
    { "{\"scope\":[\"local\"]}", &start, &service },
    { "{\"service\":[\"shop\"]}", &service, &start },
    { "{\"secret\":[\"sec1\"]}", &secret, &config },
    { "{\"config\":[\"con1\"]}", &config, &secret },
    { "{\"type\":[\"image\",\"volume\"]}", &tag, &start },
    { "{\"type\":[\"container\"],\"event\":[\"start\"]}", &start, &health },
    { "{\"volume\":[\"data\"]}", &volume, &start },
};

static void each_filter_selects_the_right_events(void **state)
{
    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct docker_filters *f;
        struct sw_err err;

        assert_int_equal(docker_filters_parse(&f, cases[i].filters, NULL, &err), 0);
        if (cases[i].yes != NULL && !event_matches(cases[i].yes, f))
            fail_msg("%s rejects %s %s", cases[i].filters, cases[i].yes->type,
                     cases[i].yes->action);
        if (cases[i].no != NULL && event_matches(cases[i].no, f))
            fail_msg("%s accepts %s %s", cases[i].filters, cases[i].no->type, cases[i].no->action);
        docker_filters_free(f);
    }
}

static void an_image_is_found_by_any_of_its_names(void **state)
{
    static const char *const names[] = {
        "web", "web:1", "docker.io/library/web:1", "docker.io/web@sha256:12", "web:1@sha256:12",
    };
    struct docker_filters *f;
    struct sw_err err;

    (void)state;
    assert_int_equal(docker_filters_parse(&f, "{\"image\":[\"web\"]}", NULL, &err), 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        const struct event_attribute a = { "image", names[i] };
        const struct event e = { "container", "die", "1", &a, 1, "local", 1, false };

        assert_true(event_matches(&e, f));
    }
    docker_filters_free(f);
    assert_int_equal(docker_filters_parse(&f, "{\"image\":[\"host:5000/web\"]}", NULL, &err), 0);
    assert_false(event_matches(&start, f));
    docker_filters_free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_filter_selects_the_right_events),
        cmocka_unit_test(an_image_is_found_by_any_of_its_names),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
