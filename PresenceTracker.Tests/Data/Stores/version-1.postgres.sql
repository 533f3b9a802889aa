-- A store of schema version 1, which every later release must open. Do not change it.
CREATE TABLE presence_schema (version integer PRIMARY KEY, cluster bytea NOT NULL);
CREATE TABLE presence_bans (
    key bytea NOT NULL, topic bytea, topic_hash bytea NOT NULL, stamp bigint NOT NULL, until bigint NOT NULL,
    reason bytea NOT NULL, keep_until bigint NOT NULL, unstamped_until bigint NOT NULL, PRIMARY KEY (key, topic_hash));
CREATE TABLE presence_nodes (node bigint PRIMARY KEY, heartbeat bigint NOT NULL);
CREATE TABLE presence_last_seen (key bytea PRIMARY KEY, rank bigint NOT NULL, at bigint NOT NULL, node bigint NOT NULL);
CREATE INDEX presence_last_seen_by_rank ON presence_last_seen (node, rank);
INSERT INTO presence_schema VALUES (1, 'presence');
INSERT INTO presence_bans VALUES
    ('troll😀', NULL, '', 639000000000000000, 1278000000000000000, 'it''s spam', 1278000000000000000, 0),
    ('\x610062', 'room:1', sha256('room:1'), 639000000000000000, 0, '', 639000000000000001, 7);
INSERT INTO presence_nodes VALUES (-3, 639000000000000005);
INSERT INTO presence_last_seen VALUES
    ('left', 639000000000000000, 638999999999999999, 0),
    ('erased', 639000000000000000, 0, 0),
    ('online', 639000000000000000, 639000000000000000, -3);
