PRAGMA journal_mode = WAL;
CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT);
