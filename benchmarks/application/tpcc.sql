CREATE TABLE item (id int PRIMARY KEY, image int, name text, price int, data text);
CREATE TABLE warehouse (id int PRIMARY KEY, name text, address text[], tax int, ytd bigint);
CREATE TABLE stock (
    warehouse int, item int, quantity int, infos text[], ytd int, orders int, remote_orders int, data text,
    PRIMARY KEY (warehouse, item));
CREATE TABLE district (id int PRIMARY KEY, name text, address text[], tax int, ytd bigint, next_order int);
CREATE TABLE customer (
    district int, id int, first text, middle text, last text, address text[], phone text, since timestamptz, credit text,
    credit_limit bigint, discount int, balance bigint, ytd bigint, payments int, deliveries int, data text,
    PRIMARY KEY (district, id));
CREATE INDEX ON customer (district, last, first);
CREATE TABLE history (customer_district int, customer int, district int, paid timestamptz, amount int, data text);
CREATE TABLE orders (
    district int, id int, customer int, entered timestamptz, carrier int, lines int, all_local boolean,
    PRIMARY KEY (district, id));
CREATE INDEX ON orders (district, customer, id);
CREATE TABLE new_order (district int, id int, PRIMARY KEY (district, id));
CREATE TABLE order_line (
    district int, order_id int, id int, item int, supplier int, delivered timestamptz, quantity int, amount int, info text,
    PRIMARY KEY (district, order_id, id));
