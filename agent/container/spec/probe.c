/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/spec/probe.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

static int64_t either(int64_t given, int64_t image)
{
    return given != 0 ? given : image;
}

void probe_merge(struct probe_config *out, const Swarm__V1__HealthConfig *given,
                 const struct image_config *image)
{
    static const Swarm__V1__HealthConfig nothing = SWARM__V1__HEALTH_CONFIG__INIT;
    static const struct image_health none = { 0 };
    const Swarm__V1__HealthConfig *g = given != NULL ? given : &nothing;
    const struct image_health *i = image != NULL ? &image->health : &none;

    *out = (struct probe_config){
        .test = g->n_test > 0 ? g->test : i->test,
        .n_test = g->n_test > 0 ? g->n_test : i->n_test,
        .interval_ns = either(g->interval_ns, i->interval_ns),
        .timeout_ns = either(g->timeout_ns, i->timeout_ns),
        .start_period_ns = either(g->start_period_ns, i->start_period_ns),
        .start_interval_ns = either(g->start_interval_ns, i->start_interval_ns),
        .retries = either(g->retries, i->retries),
    };
}

void probe_argv_free(char **argv)
{
    for (size_t i = 0; argv != NULL && argv[i] != NULL; i++)
        sw_free(argv[i]);
    sw_free(argv);
}

/* ["CMD","x"] runs x; ["CMD-SHELL","text"] gives the text to the image's shell. */
char **probe_argv(const struct probe_config *c, const struct image_config *image)
{
    static char sh[] = "/bin/sh";
    static char flag[] = "-c";
    static char *const usual[] = { sh, flag };
    bool own = image != NULL && image->n_shell > 0;
    char *const *shell = own ? image->shell : usual;
    size_t n = own ? image->n_shell : SW_ARRAY_LEN(usual);
    char **argv;

    if (c->n_test < 2 || strcmp(c->test[0], "NONE") == 0)
        return NULL;
    if (strcmp(c->test[0], "CMD-SHELL") != 0)
        n = 0;
    argv = sw_calloc(n + c->n_test, sizeof(*argv));
    for (size_t i = 0; i < n + c->n_test - 1; i++)
        argv[i] = sw_strdup(i < n ? shell[i] : c->test[i - n + 1]);
    return argv;
}
