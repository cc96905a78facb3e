/* SPDX-License-Identifier: Apache-2.0
 * container_update.c - "container update": change resource limits and the restart policy. */
#include "cli/cmd/common.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/container/container_body.h"
#include "cli/cmd/option_map.h"
#include "cli/render/escape.h"
#include "cli/spec/hostconfig.h"
#include "common/base/macro.h"

static const struct option_map limits[] = {
    { "blkio-weight", "BlkioWeight", AS_INT },
    { "cpu-period", "CpuPeriod", AS_INT },
    { "cpu-quota", "CpuQuota", AS_INT },
    { "cpu-rt-period", "CpuRealtimePeriod", AS_INT },
    { "cpu-rt-runtime", "CpuRealtimeRuntime", AS_INT },
    { "cpu-shares", "CpuShares", AS_INT },
    { "cpus", "NanoCpus", AS_NANO },
    { "cpuset-cpus", "CpusetCpus", AS_STRING },
    { "cpuset-mems", "CpusetMems", AS_STRING },
    { "kernel-memory", "KernelMemory", AS_BYTES },
    { "memory", "Memory", AS_BYTES },
    { "memory-reservation", "MemoryReservation", AS_BYTES },
    { "pids-limit", "PidsLimit", AS_INT },
};

void container_limits(json_t *host, const struct args *args)
{
    struct sw_err checked;
    int64_t swap = 0;

    option_map_apply(host, args, limits, SW_ARRAY_LEN(limits));
    if (args_set(args, "memory-swap") &&
        swap_parse(args_str(args, "memory-swap"), &swap, &checked) == 0)
        js_set_int(host, "MemorySwap", swap);
}

int container_run_update(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();
    json_auto_t *warnings = json_array();
    struct client *c = NULL;
    json_t *policy = NULL;
    const json_t *text;
    int status = 0;
    size_t i;

    if (!args_any(args))
        return sw_err_set(err, SW_E_INVALID,
                          "you must provide one or more flags when using this command");
    container_limits(body, args);
    if (*args_str(args, "restart") != '\0') {
        if (restart_parse(args_str(args, "restart"), &policy, err) < 0)
            return err->code;
        js_set(body, "RestartPolicy", policy);
    }
    if (cli_client(cli, &c, err) < 0)
        return err->code;
    for (i = 0; i < args->pos.n; i++) {
        json_auto_t *answer = NULL;

        if (cmd_call(cli, "POST /containers/{}/update", args->pos.v[i], body, &answer, err) < 0) {
            cli_report(cli, err);
            status = 1;
            continue;
        }
        printf("%s\n", args->pos.v[i]);
        if (js_len(answer, "Warnings") > 0)
            json_array_extend(warnings, js_get(answer, "Warnings"));
    }
    json_array_foreach(warnings, i, text) escape_printf(stdout, "%s\n", json_string_value(text));
    return status;
}

const struct option container_update_options[] = {
    { "blkio-weight", 0, OPT_UINT, "uint16",
      "Block IO (relative weight), between 10 and 1000, or 0 to disable (default 0)", NULL, NULL,
      false },
    OPTION_INT("cpu-period", 0, "Limit CPU CFS (Completely Fair Scheduler) period"),
    OPTION_INT("cpu-quota", 0, "Limit CPU CFS (Completely Fair Scheduler) quota"),
    OPTION_INT("cpu-rt-period", 0, "Limit the CPU real-time period in microseconds"),
    OPTION_INT("cpu-rt-runtime", 0, "Limit the CPU real-time runtime in microseconds"),
    OPTION_INT("cpu-shares", 'c', "CPU shares (relative weight)"),
    { "cpus", 0, OPT_CPUS, NULL, "Number of CPUs", NULL, NULL, false },
    OPTION_STRING("cpuset-cpus", 0, "CPUs in which to allow execution (0-3, 0,1)"),
    OPTION_STRING("cpuset-mems", 0, "MEMs in which to allow execution (0-3, 0,1)"),
    { "kernel-memory", 0, OPT_BYTES, NULL, "Kernel memory limit (deprecated)", NULL, NULL, true },
    { "memory", 'm', OPT_BYTES, NULL, "Memory limit", NULL, NULL, false },
    { "memory-reservation", 0, OPT_BYTES, NULL, "Memory soft limit", NULL, NULL, false },
    { "memory-swap", 0, OPT_STRING, "bytes",
      "Swap limit equal to memory plus swap: -1 to enable unlimited swap", NULL, swap_check,
      false },
    OPTION_INT("pids-limit", 0, "Tune container pids limit (set -1 for unlimited)"),
    OPTION_STRING("restart", 0, "Restart policy to apply when a container exits"),
    OPTION_END,
};
