/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/backup.h"

#include <string.h>

#include "common/rules/settings/settings.h"

/* The last two choices exist because parsers of YAML 1.1 turn "on" and "off" into booleans. */
enum sw_backup_mode sw_backup_mode(const char *value)
{
    static const enum sw_backup_mode choices[] = { SW_BACKUP_ON, SW_BACKUP_LIVE, SW_BACKUP_OFF,
                                                   SW_BACKUP_ON, SW_BACKUP_OFF };

    return choices[sw_setting_value(SW_LABEL_BACKUP, value)];
}

bool sw_backup_is_replaced(const char *name)
{
    static const char form[] = ".replaced-00000000-000000";
    const char *suffix = strrchr(name, '.');

    for (size_t i = 0; suffix != NULL && i < sizeof(form); i++) {
        if (form[i] != (suffix[i] >= '0' && suffix[i] <= '9' ? '0' : suffix[i]))
            return false;
    }
    return suffix != NULL;
}

bool sw_backup_is_direct(const char *value, bool is_manager)
{
    if (value == NULL)
        return is_manager;
    return is_manager ? strcmp(value, "false") != 0 : strcmp(value, "true") == 0;
}
