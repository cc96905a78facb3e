/* SPDX-License-Identifier: Apache-2.0
 * settings.h - Docker's daemon.json as options of swarmd. Pure.
 *
 * Keys that make sense only together are one setting, such as a log driver and its options.
 * Source: dockerd(8), "Daemon configuration file". */
#ifndef SWARM_AGENT_DOCKERD_SETTINGS_H
#define SWARM_AGENT_DOCKERD_SETTINGS_H

#include "common/base/err.h"
#include "common/base/strs.h"

struct dockerd_setting {
    const char *key;        /* the first of its keys that the file has */
    struct sw_strs touches; /* all options of its kind, whether the file has a value or not */
    struct sw_strs words;   /* option, value, option, value ... */
};

struct dockerd_reader {
    /** take() - @s: borrowed for the call. */
    void (*take)(void *arg, const struct dockerd_setting *s);
    /** leave() - the file asks for something that swarmd does not do. Both texts are borrowed. */
    void (*leave)(void *arg, const char *key, const char *why);
    void *arg;
};

/**
 * dockerd_settings_read() - tell @to of each setting in @text, which is clean (sw_text_clean)
 *
 * Nothing is told of a key that asks for what swarmd does anyway.
 * Return: 0; SW_E_INVALID with "line N: " before the cause, and nothing was told; -ENOMEM.
 */
int dockerd_settings_read(const char *text, const struct dockerd_reader *to, struct sw_err *err);

#endif
