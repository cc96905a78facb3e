/* SPDX-License-Identifier: Apache-2.0
 * table_journal.h - a network's table on disk: a snapshot and a journal of later differences.
 *
 *   <dir>/<key>.table     the snapshot, an encoded NetworkTable
 *   <dir>/<key>.journal   records: u32 length, u32 CRC-32C of the length and the data, then the
 *                         data; the numbers are little endian
 *
 * The first record holds the length and the CRC of the snapshot, and each further one an encoded
 * NetworkTableDiff. Reading stops at the first record that is incomplete or damaged. If the
 * snapshot is replaced, the first record no longer matches and the journal is ignored.
 *
 * All functions block, and what they write is on the disk when they return. Unless stated
 * otherwise they return 0, -ENOMEM or -errno. One thread at a time for each directory. */
#ifndef SWARM_AGENT_NET_TABLE_JOURNAL_H
#define SWARM_AGENT_NET_TABLE_JOURNAL_H

#include "agent/net/model/replica.h"

#define TABLE_JOURNAL_MIN_BYTES                                                                    \
    (64u << 10) /* a shorter journal is not compacted by table_journal_append() */

/** table_journal_write() - replace the snapshot by the encoded NetworkTable in @table and remove the
 * journal. Creates @dir if necessary. */
[[nodiscard]] int table_journal_write(const char *dir, uint64_t key, const struct sw_buf *table,
                                      struct sw_err *err);
/** table_journal_append() - append the encoded NetworkTableDiff in @diff, and compact the journal if it
 * is then longer than the snapshot. After a failure, call table_journal_write() before appending again.
 * Return: also SW_E_NOT_FOUND if there is no snapshot, and the codes of table_journal_load(). */
[[nodiscard]] int table_journal_append(const char *dir, uint64_t key, const struct sw_buf *diff,
                                       struct sw_err *err);
/** table_journal_remove() - delete the snapshot and the journal, if they exist. */
[[nodiscard]] int table_journal_remove(const char *dir, uint64_t key, struct sw_err *err);

/**
 * table_journal_load() - read the snapshot and apply the journal
 * @out:         returned; release with replica_free()
 * @has_journal: returned; if true, the journal may have a damaged end, so call table_journal_write()
 *               before table_journal_append()
 *
 * Return: also SW_E_NOT_FOUND if there is no snapshot; SW_E_CORRUPT or SW_E_INVALID if it is not a
 * valid table.
 */
[[nodiscard]] int table_journal_load(const char *dir, uint64_t key, struct replica **out,
                                     bool *has_journal, struct sw_err *err);
/** table_journal_replay() - apply the valid records of the file content @journal to @r, which holds the
 * table in @snapshot. Does no I/O. Return: 0 or -ENOMEM. */
[[nodiscard]] int table_journal_replay(struct replica *r, const struct sw_buf *snapshot,
                                       const struct sw_buf *journal, struct sw_err *err);

#endif
