-- A view of format 2 that has read two records, and has a dead letter to send.
-- The test puts the ids of its topics in place of INPUT and OUTPUT.
CREATE TABLE _view(name TEXT PRIMARY KEY, value TEXT);
INSERT INTO _view VALUES('format', '2'), ('created with format', '2'),
('definition',
'CREATE TABLE t(k PRIMARY KEY, n)
;
INSERT INTO t SELECT k, count(*) FROM new.golden GROUP BY 1 ON CONFLICT DO UPDATE SET n = n + excluded.n
;'),
('catching up', ''), ('dead letters: published', 'OUTPUT'),
('dead letters: transactional id', 'view.golden.1'),
('dead letters: sequence', '7');
CREATE TABLE _view_objects(type, name);
INSERT INTO _view_objects VALUES('table', 't');
CREATE TABLE _view_topics(topic PRIMARY KEY, id, fields);
INSERT INTO _view_topics VALUES('golden', 'INPUT', '{"k":"integer"}');
CREATE TABLE _view_offsets(kind, topic, part, next, PRIMARY KEY(kind, topic, part));
INSERT INTO _view_offsets VALUES('new', 'golden', 0, 2);
CREATE TABLE _view_marks(topic, part, last, hash, PRIMARY KEY(topic, part));
CREATE TABLE _view_outbox(topic, key, value, fresh, UNIQUE(topic, key));
CREATE TABLE _view_counts(topic, part, records, PRIMARY KEY(topic, part));
INSERT INTO _view_counts VALUES('golden', 0, 2);
CREATE TABLE _view_failed(topic, part INT, pos INT, hash, PRIMARY KEY(topic, part, pos, hash)) WITHOUT ROWID;
INSERT INTO _view_failed VALUES('golden', 0, 1, 5);
CREATE TABLE _view_letters(topic, part INT, pos INT, hash, record, UNIQUE(topic, part, pos, hash));
INSERT INTO _view_letters VALUES('golden', 0, 1, 5, x'12027b7d');
CREATE TABLE t(k PRIMARY KEY, n);
INSERT INTO t VALUES(1, 20);
