/* SPDX-License-Identifier: Apache-2.0
 * driver.c - runs the proxy's plan against a real HAProxy, without a cluster and with a fake clock.
 *
 *   proxy_driver BACKENDS           writes the container's files into the working directory
 *   proxy_driver BACKENDS SOCKET    reads the requests of handle(), one on each line
 *
 * After each request it prints the first line of every command that it has executed, the busy tasks,
 * and "end". */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/https/proxy/container.h"
#include "agent/https/proxy/model/plan.h"
#include "agent/https/proxy/model/stats.h"
#include "agent/https/proxy/runtime.h"
#include "common/base/base64.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/rules/route.h"
#include "proto/pb.h"

static struct proxy_desired desired;
static struct proxy_plan plan;
static int64_t now_ns;
static bool complete;
static int socket_fd;

static void on_change(void *arg, enum proxy_kind kind, const char *key)
{
    proxy_plan_mark(arg, kind, key);
}

static void *decode(const ProtobufCMessageDescriptor *type, const char *base64)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    void *message = NULL;
    struct sw_err err;

    (void)sw_base64_scan(base64, &bytes);
    if (pb_unpack(type, bytes.data, bytes.len, &message, &err) < 0)
        abort();
    return message;
}

static struct proxy_stats *read_stats(void)
{
    SW_CLEANUP(sw_free_ptr) char *reply = NULL;
    struct proxy_stats *stats = proxy_stats_new(&desired.items);
    struct sw_err err;

    if (proxy_runtime_call(socket_fd, PROXY_STATS_COMMAND, &reply, &err) == 0)
        proxy_stats_read(stats, reply);
    return stats;
}

static void print_metrics(void)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct proxy_stats *stats = read_stats();

    proxy_stats_write(stats, &text);
    proxy_stats_free(stats);
    printf("%s", sw_buf_str(&text));
}

/* Those since the first call. */
static void print_requests(void)
{
    static struct proxy_stats *first;
    struct proxy_stats *stats = read_stats();
    Swarm__V1__HttpsRequests *r;

    if (first == NULL)
        first = read_stats();
    for (size_t it = 0; (r = proxy_stats_next_requests(stats, first, &it)) != NULL; pb_free(r))
        printf("%s succeeded=%u other=%u failed=%u unanswered=%u\n", r->route, r->succeeded,
               r->other, r->failed, r->unanswered);
    proxy_stats_free(stats);
}

static void handle(const char *verb, const char *argument)
{
    SW_CLEANUP(pb_free_ptr) void *message = NULL;

    if (strcmp(verb, "update") == 0) {
        message = decode(&swarm__v1__https_update__descriptor, argument);
        for (size_t n = proxy_desired_update(&desired, message); n > 0; n--)
            puts("invalid");
        complete = true;
    } else if (strcmp(verb, "table") == 0) {
        message = decode(&swarm__v1__network_table_diff__descriptor, argument);
        desired.servers.wall_s = (sw_now_ns() + now_ns) / SW_NS_PER_S;
        proxy_desired_on_table(&desired, message);
    } else if (strcmp(verb, "silent") == 0 || strcmp(verb, "answers") == 0) {
        proxy_servers_on_silent(&desired.servers, sw_uint_or(argument, 0), verb[0] == 's');
    } else if (strcmp(verb, "advance") == 0) {
        now_ns += sw_int_or(argument, 0) * SW_NS_PER_MS;
    } else if (strcmp(verb, "metrics") == 0) {
        print_metrics();
    } else if (strcmp(verb, "requests") == 0) {
        print_requests();
    }
}

/* Return: false if there was nothing to do, or it has failed. */
static bool run_batch(void)
{
    SW_CLEANUP(proxy_batch_fini) struct proxy_batch batch = { 0 };
    struct sw_err err = { .msg = "malformed reply" };

    (void)proxy_plan_next(&plan, complete, now_ns, &batch);
    for (size_t i = 0; i < batch.n; i++)
        printf("%.*s\n", (int)strcspn(batch.commands[i].text, "\n"), batch.commands[i].text);
    if (proxy_runtime_run(socket_fd, &batch, &err) == 0 && proxy_plan_done(&plan, &batch, now_ns))
        return !proxy_batch_is_empty(&batch);
    printf("error: %s\n", err.msg);
    proxy_plan_reset(&plan);
    return false;
}

static void settle(void)
{
    SW_CLEANUP(sw_map_fini) struct sw_map busy = { 0 };
    uint64_t task;

    while (run_batch())
        continue;
    proxy_plan_busy_tasks(&plan, &busy);
    for (size_t it = 0; sw_map_next_key(&busy, &it, &task) != NULL;)
        printf("busy %" PRIu64 "\n", task);
    if (plan.actual.rejected.len > 0)
        puts("rejected");
    puts("end");
    (void)fflush(stdout);
}

static bool write_files(const char *backends)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ContainerConfig *config = pb_new(&swarm__v1__container_config__descriptor);
    struct proxy_files *files;
    struct sw_err err;
    bool ok = sw_crypto_init(&err) == 0;

    config->container = pb_new(&swarm__v1__container_spec__descriptor);
    pb_add(&config->container->n_env, &config->container->env,
           sw_asprintf(SW_PROXY_ENV_BACKENDS "=%s", backends));
    files = proxy_files_new(config);
    for (size_t i = 0; ok && i < SW_ARRAY_LEN(files->files); i++) {
        const struct container_file *f = &files->files[i];
        SW_CLEANUP(sw_close_ptr)
        int fd = open(strrchr(f->target, '/') + 1, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

        ok = write(fd, f->data, f->len) == (ssize_t)f->len;
    }
    proxy_files_free(files);
    return ok;
}

int main(int argc, char **argv)
{
    const unsigned backends = (unsigned)sw_uint_or(argv[1], 1);
    char *line = NULL;
    size_t size = 0;

    if (argc < 3)
        return !write_files(argv[1]);
    socket_fd = open(argv[2], O_PATH | O_CLOEXEC);
    proxy_desired_init(&desired, on_change, &plan);
    proxy_plan_init(&plan, &desired, backends);
    while (getline(&line, &size, stdin) > 0) {
        char *argument = line;
        const char *verb = strsep(&argument, " \n");

        handle(verb, argument);
        settle();
    }
    free(line);
    return 0;
}
