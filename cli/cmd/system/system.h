/* SPDX-License-Identifier: Apache-2.0
 * system.h - info, version, events and inspect of anything. */
#ifndef SWARM_CLI_CMD_SYSTEM_SYSTEM_H
#define SWARM_CLI_CMD_SYSTEM_SYSTEM_H

#include "cli/cmd/common.h"

[[nodiscard]] int system_run_info(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int system_run_version(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int system_run_events(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int system_run_inspect(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int system_run_dial(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int system_run_df(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int system_run_audit(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option system_audit_options[];
extern const struct option system_df_options[];
extern const struct option system_events_options[];
extern const struct option system_inspect_options[];
/* Supplies the value of an absent field; see struct tmpl_options. */
typedef json_t *(*field_zero)(const char *parent, const char *field);
/** system_fill() - append @object formatted by --format ("json" or a template). @zero may be
 * NULL. */
[[nodiscard]] int system_fill(struct sw_buf *out, const char *format, const json_t *object,
                              field_zero zero, struct sw_err *err);
/** system_format() - like system_fill(), but prints to standard output. */
[[nodiscard]] int system_format(const char *format, const json_t *object, struct sw_err *err);

/* adopt.c - "swarm adopt": migrate from dockerd. The migration itself is in cli/adopt. */
extern const struct option adopt_flags[];
extern const char adopt_more[]; /* long description for --help */
[[nodiscard]] int adopt_run(struct cli *cli, const struct args *args, struct sw_err *err);

/* doctor.c - "swarm doctor": collects facts from the daemon, and prints what cli/doctor concludes. */
extern const struct option doctor_options[];
extern const char doctor_more[];

/** doctor_run() - Return: an enum doctor_status; < 0 for invalid arguments. */
[[nodiscard]] int doctor_run(struct cli *cli, const struct args *args, struct sw_err *err);

/* status.c - "swarm status": asks the daemon, and prints what cli/status makes of the responses. */
extern const struct option status_options[];
extern const char status_more[];

/** status_run() - Return: an enum status_result; < 0 for invalid arguments. */
[[nodiscard]] int status_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
