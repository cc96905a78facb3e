/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/check/check.h"

#include "common/base/alloc.h"
#include "manager/storage/check/parts.h"

void data_answer_fini(struct data_answer *a)
{
    sw_strs_fini(&a->warnings);
}

const char *check_warn(struct data_answer *a, char *line)
{
    if (a->warnings.n > CHECK_LINES_MAX || sw_strs_has(&a->warnings, line)) {
        sw_free(line);
        return NULL;
    }
    if (a->warnings.n == CHECK_LINES_MAX) {
        sw_free(line);
        line = sw_strdup("more data is affected than is listed here: see \"swarm status\"");
    }
    sw_strs_take(&a->warnings, line);
    return line;
}

static void check_service(const struct data_change *request, struct data_answer *a)
{
    Swarm__V1__Annotations named = SWARM__V1__ANNOTATIONS__INIT;
    Swarm__V1__ServiceSpec spec = *request->next;
    struct data_change c = *request;
    char unnamed[] = "(unnamed)";

    if (spec.annotations != NULL)
        named = *spec.annotations;
    if (named.name[0] == '\0')
        named.name = unnamed;
    spec.annotations = &named;
    if (c.service != NULL && spec.mode_case == SWARM__V1__SERVICE_SPEC__MODE__NOT_SET) {
        spec.mode_case = c.service->s->spec->mode_case;
        spec.replicated = c.service->s->spec->replicated; /* or another member of the union */
    }
    c.next = &spec;
    check_former_volumes(&c, a);
    check_constraints(&c, a);
    check_sharing(&c, a);
    check_task_mounts(&c, a);
}

void data_check(const struct data_change *c, struct data_answer *out)
{
    *out = (struct data_answer){ 0 };
    if (c->node != NULL)
        (c->next_node != NULL ? check_node_update : check_node_removal)(c, out);
    else if (c->next != NULL)
        check_service(c, out);
    else
        check_service_removal(c, out);
}
