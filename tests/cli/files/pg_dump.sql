--
-- PostgreSQL database dump
--

\restrict pKCmLVvIbeymGKjtnTaC7RkYkJJQKVHvRBktByDYUbfn4AsraZLp5Zeye9mkbrg

-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Data for Name: item; Type: TABLE DATA; Schema: public; Owner: -
--

COPY public.item (id, name, stock, price, paid, at, tags) FROM stdin;
1	C:\\temp\\new	25000	1.125	t	2021-01-02 04:04:05.25+01	{a,"b, c"}
2	"Zoë", a;b|c\td\ne	-9007199254740993	1234.5	f	1969-12-24 19:00:00+01	{}
3	'39	0	1e-07	t	2024-07-01 02:00:00+02	{it's,"x\\"\\\\"}
4	\N	\N	\N	\N	\N	\N
\.


--
-- PostgreSQL database dump complete
--

\unrestrict pKCmLVvIbeymGKjtnTaC7RkYkJJQKVHvRBktByDYUbfn4AsraZLp5Zeye9mkbrg

