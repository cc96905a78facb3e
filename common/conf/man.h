/* SPDX-License-Identifier: Apache-2.0
 * man.h - generate manual pages from the option table. The build runs each program with
 * "--help=man" and "--help=conf" to obtain them. */
#ifndef SWARM_COMMON_CONF_MAN_H
#define SWARM_COMMON_CONF_MAN_H

#include "common/conf/conf.h"

/** sw_conf_man() - append the program's page (section 8). Allocation errors are recorded in
 * @out. */
void sw_conf_man(const struct sw_conf *conf, const char *version, struct sw_buf *out);
/** sw_conf_man_file() - append the page of the program's configuration file (section 5). */
void sw_conf_man_file(const struct sw_conf *conf, const char *version, struct sw_buf *out);

#endif
