-- The tables of the former site. The pause stands for a large one, and is longer than the health check allows.
CREATE TABLE authors (id int PRIMARY KEY, name text);
INSERT INTO authors SELECT seq, md5(seq) FROM seq_1_to_1000;
CREATE TABLE categories (id int PRIMARY KEY, name text);
INSERT INTO categories SELECT seq, md5(seq) FROM seq_1_to_1000;
CREATE TABLE subscribers (id int PRIMARY KEY, name text);
INSERT INTO subscribers SELECT seq, md5(seq) FROM seq_1_to_1000;
CREATE TABLE coupons (id int PRIMARY KEY, name text);
INSERT INTO coupons SELECT seq, md5(seq) FROM seq_1_to_1000;
DO SLEEP(30);
CREATE TABLE payments (id int PRIMARY KEY, name text);
INSERT INTO payments SELECT seq, md5(seq) FROM seq_1_to_1000;
CREATE TABLE invoices (id int PRIMARY KEY, name text);
INSERT INTO invoices SELECT seq, md5(seq) FROM seq_1_to_1000;
