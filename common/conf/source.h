/* SPDX-License-Identifier: Apache-2.0
 * source.h - options from a file's text and from the environment. Private to common/conf. */
#ifndef SWARM_COMMON_CONF_SOURCE_H
#define SWARM_COMMON_CONF_SOURCE_H

#include "common/base/err.h"
#include "common/conf/conf.h"

/** conf_put_extra() - append the choices, unit and default of @row, which follow its help text. */
void conf_put_extra(struct sw_buf *text, const struct sw_opt *row);
/** conf_say() - like sw_conf_set(), and record for sw_conf_said() that the option was set. */
int conf_say(const struct sw_conf *conf, const struct sw_opt *row, const char *value,
             const char *from, void *out, struct sw_err *err);
/** conf_apply_file() - @text is cut up in place and borrowed by strings in @out.
 * Return: 0; SW_E_INVALID with "<name>:<line>: " before the text. */
int conf_apply_file(const struct sw_conf *conf, char *text, const char *name, void *out,
                    struct sw_err *err);
/** conf_apply_env() - @env is borrowed by strings in @out. Return: 0; SW_E_INVALID. */
int conf_apply_env(const struct sw_conf *conf, char *const *env, void *out, struct sw_err *err);

#endif
