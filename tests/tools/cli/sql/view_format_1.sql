-- A view of format 1 that has read two records, and has one change to publish.
-- The test puts the ids of its topics in place of INPUT and OUTPUT.
CREATE TABLE _view(name TEXT PRIMARY KEY, value TEXT);
INSERT INTO _view VALUES('format', '1'), ('definition',
'CREATE TABLE t(k PRIMARY KEY, n);
INSERT INTO t SELECT k, count(*) FROM new.golden GROUP BY 1 ON CONFLICT DO UPDATE SET n = n + excluded.n;'),
('published', 'golden t OUTPUT' || char(10)),
('transactional id', 'view.golden.1'), ('sequence', '7');
CREATE TABLE _view_objects(type, name);
INSERT INTO _view_objects VALUES('table', 't');
CREATE TABLE _view_topics(topic PRIMARY KEY, id, fields);
INSERT INTO _view_topics VALUES('golden', 'INPUT', '["k"]');
CREATE TABLE _view_offsets(kind, topic, part, next, PRIMARY KEY(kind, topic, part));
INSERT INTO _view_offsets VALUES('new', 'golden', 0, 2);
CREATE TABLE _view_marks(topic, part, last, hash, PRIMARY KEY(topic, part));
CREATE TABLE _view_outbox(topic, key, value, fresh, UNIQUE(topic, key));
INSERT INTO _view_outbox VALUES('golden-out', x'61', '{"k":"a","n":20}', 1);
CREATE TABLE t(k PRIMARY KEY, n);
INSERT INTO t VALUES('a', 20);
