CREATE TABLE counts(page PRIMARY KEY, n);
INSERT INTO counts SELECT _key, count(*) FROM new.clicks GROUP BY 1
  ON CONFLICT DO UPDATE SET n = n + excluded.n;
