/* SPDX-License-Identifier: Apache-2.0
 * spelling.h - find the setting that a misspelt label was meant to be. Pure. */
#ifndef SWARM_COMMON_RULES_SETTINGS_SPELLING_H
#define SWARM_COMMON_RULES_SETTINGS_SPELLING_H

#include "common/rules/settings/settings.h"

/**
 * sw_setting_resembling() - the row whose key is most like @key
 * @suffix: set to the part of @key that stands for the row's '*', or to ""
 *
 * Case, punctuation, blanks and a plural are ignored. If @key begins with "swarm.", so are a few
 * wrong or additional letters.
 * Return: static; NULL if no key is similar.
 */
const struct sw_setting *sw_setting_resembling(const char *key, const char **suffix);

/** sw_spelling_distance() - the number of letters to insert, delete or replace to turn @a into @b.
 * Case, punctuation, blanks and a plural are ignored. */
size_t sw_spelling_distance(const char *a, const char *b);

#endif
