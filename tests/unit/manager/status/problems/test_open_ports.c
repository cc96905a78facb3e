/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "manager/status/problems/open_ports.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static void label_without_effect_is_found_while_a_port_is_open(void **state)
{
    static const struct {
        const char *key;
        bool on_container;
        const char *host_ip;
        const char *text; /* NULL: no problem */
    } cases[] = {
        { "swarm.hostip", false, "",
          "port 8081 is open on all addresses, because the label \"swarm.hostip\" is not spelt" },
        { "swarm.host_ip.8081", false, "", "is not spelt" },
        { "swarm.host-ip.80", false, "", "names no published port" },
        { "swarm.host-ip", true, "", "is on the container" },
        { "swarm.hostip", false, "127.0.0.1", NULL },
        { "swarm.host-ip", false, "", NULL },
        { "swarm.host-ip.8081", false, "", NULL },
        { "swarm.prefer-locals", false, "", NULL },
        { "example.host-ip", false, "", NULL },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = build_service("web", 1);
        SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
        Swarm__V1__ContainerSpec *c = s->spec->task->container;
        Swarm__V1__Annotations *a = s->spec->annotations;

        build_publish(s, 8081, 80, false);
        pb_set_string(&s->spec->endpoint->ports[0]->host_ip, cases[i].host_ip);
        build_label(s, cases[i].key, "*");
        if (cases[i].on_container)
            pb_add(&c->n_labels, &c->labels, a->labels[--a->n_labels]);
        if (open_ports_find(s->spec, &why) != (cases[i].text != NULL) ||
            (cases[i].text != NULL && strstr(sw_buf_str(&why), cases[i].text) == NULL))
            fail_msg("case %zu: \"%s\"", i, sw_buf_str(&why));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(label_without_effect_is_found_while_a_port_is_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
