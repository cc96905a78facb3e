/* SPDX-License-Identifier: Apache-2.0
 * options.h - the options of "swarm deploy", with their defaults. */
#ifndef SWARM_CLI_DEPLOY_OPTIONS_H
#define SWARM_CLI_DEPLOY_OPTIONS_H

#include "cli/cmd/option.h"

/** deploy_options_complete() - the options @typed, after the defaults of the command and the options @remembered,
 * which may be NULL. @out: replaced; release with args_fini(). Return: 0; SW_E_INVALID. */
[[nodiscard]] int deploy_options_complete(const struct args *typed, const struct strv *remembered,
                                          struct args *out, struct sw_err *err);

#endif
