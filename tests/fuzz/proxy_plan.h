/* SPDX-License-Identifier: Apache-2.0
 * proxy_plan.h - runs the plan of the HTTPS proxy for a fuzzer, and checks the syntax of its commands. */
#ifndef SWARM_TESTS_FUZZ_PROXY_PLAN_H
#define SWARM_TESTS_FUZZ_PROXY_PLAN_H

#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "agent/https/proxy/model/plan.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

#define WORD  " [-A-Za-z0-9._~*/:]+"
#define VALUE " [-A-Za-z0-9._~*/:$=+{}!]+"

struct controller {
    struct proxy_desired desired;
    struct proxy_plan plan;
    char *replies; /* separated by "|"; later ones are empty */
};

static void check_command(const char *text)
{
    static const char syntax[] =
        "^((add|set) map" WORD WORD VALUE "|del map" WORD WORD "|show(" WORD
        ")+|(disable|del|shutdown sessions) server" WORD "|(new|del|abort) ssl cert" WORD
        "|del ssl crt-list" WORD WORD "|commit ssl cert" WORD "; abort ssl cert" WORD
        "|(set ssl cert|add ssl crt-list)" WORD " <<\n([-A-Za-z0-9+/=._* ]+\n)+)\n$";
    static regex_t compiled;
    static bool is_compiled;

    if (!is_compiled && regcomp(&compiled, syntax, REG_EXTENDED | REG_NOSUB) != 0)
        abort();
    is_compiled = true;
    if (regexec(&compiled, text, 0, NULL, 0) != 0)
        abort();
}

static void on_change(void *arg, enum proxy_kind kind, const char *key)
{
    proxy_plan_mark(arg, kind, key);
}

static void controller_init(struct controller *c)
{
    proxy_desired_init(&c->desired, on_change, &c->plan);
    proxy_plan_init(&c->plan, &c->desired, 2);
    c->replies = NULL;
}

/* The last batches are late enough to delete servers and backends. */
static void controller_run(struct controller *c)
{
    for (int64_t round = 0; round < 5; round++) {
        SW_CLEANUP(proxy_batch_fini) struct proxy_batch batch = { 0 };
        const int64_t now_ns = round * (round < 3 ? 1 : 30) * SW_NS_PER_S;

        (void)proxy_plan_next(&c->plan, true, now_ns, &batch);
        for (size_t i = 0; i < batch.n; i++) {
            check_command(batch.commands[i].text);
            batch.commands[i].reply = sw_strdup(c->replies != NULL ? strsep(&c->replies, "|") : "");
        }
        if (!proxy_plan_done(&c->plan, &batch, now_ns))
            proxy_plan_reset(&c->plan);
    }
}

static void controller_fini(struct controller *c)
{
    proxy_desired_fini(&c->desired);
    proxy_plan_fini(&c->plan);
}

#endif
