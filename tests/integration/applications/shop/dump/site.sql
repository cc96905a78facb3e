-- The tables of the former site. The pause stands for a large one, and is longer than the health check allows.
CREATE TABLE brands (id int PRIMARY KEY, name text);
INSERT INTO brands SELECT n, md5(n::text) FROM generate_series(1, 1000) n;
CREATE TABLE products (id int PRIMARY KEY, name text);
INSERT INTO products SELECT n, md5(n::text) FROM generate_series(1, 1000) n;
CREATE TABLE customers (id int PRIMARY KEY, name text);
INSERT INTO customers SELECT n, md5(n::text) FROM generate_series(1, 1000) n;
CREATE TABLE coupons (id int PRIMARY KEY, name text);
INSERT INTO coupons SELECT n, md5(n::text) FROM generate_series(1, 1000) n;
SELECT pg_sleep(30);
CREATE TABLE payments (id int PRIMARY KEY, name text);
INSERT INTO payments SELECT n, md5(n::text) FROM generate_series(1, 1000) n;
CREATE TABLE invoices (id int PRIMARY KEY, name text);
INSERT INTO invoices SELECT n, md5(n::text) FROM generate_series(1, 1000) n;
